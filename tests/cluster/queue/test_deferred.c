/* Updates that a new leader defers while it loads a reader's agenda. */
#include "tests/cluster/queue/jobs.h"
#include "tests/service/say_ok.h"

#define WORKER 1U
#define LEADER 2U

static const struct queue_session *worker_session(void)
{
	const struct cluster *cluster = several_cluster(&several, LEADER);
	const struct dispatch *dispatch = &cluster->queues.dispatch;
	return &dispatch->sessions[session_table_find(&dispatch->ends, &cluster->machine.members,
	                                              several.nodes[WORKER].id)];
}

static bool stall_once_ready(struct several *all, size_t from, size_t to, struct message *message)
{
	all->stalled[LEADER] = cluster_ready(several_cluster(all, LEADER));
	return false;
}

/* Gives a worker a record, and then elects a leader whose disk does not deliver the agenda. */
static struct service_take *take_and_elect(void)
{
	jobs_found(3, 2);
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_AGENDA_LEVEL), SERVICE_AGENDA_LEVEL);
	JOBS_DELIVER(.in_flight = 2);
	assert_int_equal(jobs_say(WORKER, jobs_take(WORKER, 0, 1), "retry 1h"), 0);
	struct service_take *take = jobs_take(WORKER, 1, 1);
	several_agree(&several);
	memory_disk_set_resident(several_member(&several, LEADER)->memory, 0, 0);
	several.filter = stall_once_ready;
	several_elect(&several, LEADER);
	several_pass(&several, (uint64_t)3 * CHECK_MS);
	several.filter = NULL;
	assert_int_equal(worker_session()->deferred_count, 1);
	return take;
}

/* Sends a report in the worker's name, which repeats one update about a take that does not exist. */
static void forge(uint32_t count)
{
	struct session_member *session = &several_cluster(&several, WORKER)->queues.takes.session;
	struct session_rows rows = {0};
	for (uint32_t i = 0; i < count; i++)
		updates_add(&rows, &(struct update){.kind = UPDATE_UNSEEN, .id = 999, .reader = jobs_reader});
	struct message message = {.type = MESSAGE_TAKES, .term = session->term, .round = session->epoch};
	message.size = session_rows_close(&rows, &(struct session_head){.number = ++session->sent});
	message.data = rows.bytes.data;
	several_forge(&several, WORKER, LEADER, &message);
	session_rows_finish(&rows);
}

static void a_take_defers_one_update_for_each_change_and_none_for_renewals(void **state)
{
	jobs_end(WORKER, take_and_elect(), SERVICE_TAKE_STAY);
	several_pass(&several, (uint64_t)4 * CLUSTER_ELECTION_MS);
	assert_int_equal(worker_session()->deferred_count, 2);
	several.stalled[LEADER] = false;
	assert_int_equal(jobs_ok(0, jobs_take(0, 1, 1)), 0);
	assert_int_equal(worker_session()->deferred_count, 0);
}

static void too_many_updates_begin_a_new_epoch_and_no_acknowledgement_is_lost(void **state)
{
	struct service_take *take = take_and_elect();
	const uint64_t epoch = worker_session()->end.epoch;
	say_ok(many_service(WORKER), take);
	several_settle(&several);
	while (worker_session()->deferred_count + SERVICE_TAKES_MAX <= DISPATCH_DEFERRED_MAX)
		forge(SERVICE_TAKES_MAX);
	forge(DISPATCH_DEFERRED_MAX - worker_session()->deferred_count);
	assert_int_equal(worker_session()->deferred_count, DISPATCH_DEFERRED_MAX);
	assert_int_equal(worker_session()->end.epoch, epoch);
	forge(1);
	several_settle(&several);
	assert_true(worker_session()->end.epoch > epoch);
	assert_int_equal(worker_session()->deferred_count, 1);
	several.stalled[LEADER] = false;
	assert_int_equal(jobs_outcome(take), 0);
	assert_int_equal(jobs_seen(0).handled, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_take_defers_one_update_for_each_change_and_none_for_renewals),
		several_test(too_many_updates_begin_a_new_epoch_and_no_acknowledgement_is_lost),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
