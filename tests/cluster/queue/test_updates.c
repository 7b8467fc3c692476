/* Updates are untrusted. Workers, elections and commands keep a queue busy, while the leader and the members get random
 * well-formed updates: forged, late, repeated, and of other terms and epochs. No assertion may fail, and the queue
 * works afterwards. CLOG_SEED replays, CLOG_SOAK=1 takes more seeds. */
#include "cluster/queue/take.h"
#include "cluster/queue/ticket.h"
#include "tests/cluster/queue/jobs.h"
#include "tests/disk/dice.h"
#include "tests/service/say_ok.h"

#define MEMBERS 3u
#define WORKERS 12u /* worker i is at member i % MEMBERS */
#define RECORDS 40u
#define STEPS 1500u
#define KEPT 32u

static struct dice dice;
static struct service_take workers[WORKERS];
static bool busy[WORKERS];
static struct update kept[KEPT];          /* updates that members have really sent */
static uint32_t takes_seen, tickets_seen; /* sets of states */

static uint64_t below(uint64_t limit)
{
	return dice_below(&dice, limit);
}

/* Mostly the right value; otherwise a neighbour or an extreme. */
static uint64_t bend(uint64_t right)
{
	const uint64_t wrong[] = {0, 1, right - 1, right + 1, right + SERVICE_TAKES_MAX, below(RECORDS), UINT64_MAX};
	return dice_once_in(&dice, 10) ? wrong[below(sizeof wrong / sizeof *wrong)] : right;
}

static void collect_states(void)
{
	for (size_t i = 0; i < MEMBERS; i++) {
		const struct queues *queues = &several_cluster(&several, i)->queues;
		for (const struct take *take = TAILQ_FIRST(&queues->takes.all); take != NULL;
		     take = TAILQ_NEXT(take, link))
			takes_seen |= STATE(take->state);
		const struct queue *queue = TAILQ_FIRST(&queues->dispatch.all);
		for (unsigned state = 0; queue != NULL && state < TICKET_STATES; state++)
			tickets_seen |= queue->counts[state] > 0 ? STATE(state) : 0;
	}
}

/* Keeps real updates for later, and loses some. */
static bool overhear(struct several *all, size_t from, size_t to, struct message *message)
{
	struct update update;
	if (message->type != MESSAGE_TAKES && message->type != MESSAGE_TAKES_RESULT)
		return false;
	for (size_t position = 0; updates_next(message->data, message->size, &position, &update);)
		kept[below(KEPT)] = update;
	return dice_once_in(&dice, 20);
}

/* An earlier update or one about a present take, perhaps of another kind and with wrong fields. */
static struct update make_update(const struct takes *takes, bool to_leader)
{
	struct update update = kept[below(KEPT)];
	const struct take *take = TAILQ_FIRST(&takes->all);
	for (uint64_t skip = below(takes->pool.total + 1); skip > 0; skip--)
		take = TAILQ_NEXT(take, link);
	if (take != NULL)
		update = take->update;
	if (update.kind == 0 || !dice_once_in(&dice, 4))
		update.kind = (enum update_kind)(UPDATE_WANTS + below(UPDATE_FAILING));
	if (!to_leader && dice_once_in(&dice, 2))
		update.kind = UPDATE_GIVEN;
	if (update.attempt == 0 && dice_once_in(&dice, 2)) {
		update.attempt = 1;
		update.offset = below(RECORDS + 10);
	}
	static const int statuses[] = {-ESTALE, -EALREADY, -ECANCELED, -EIDRM, -4095};
	update.status = dice_once_in(&dice, 3) ? statuses[below(sizeof statuses / sizeof *statuses)] : 0;
	update.id = (uint32_t)bend(update.id);
	update.reader = (uint32_t)bend(jobs_reader);
	update.attempt = (uint32_t)bend(update.attempt);
	update.token = bend(update.token);
	update.offset = bend(update.offset);
	update.grant = bend(update.grant);
	static const char reason[UINT8_MAX] = "\xff\n and zeros";
	update.reason = dice_once_in(&dice, 3) ? reason : NULL;
	update.reason_size = below(sizeof reason);
	update.pause_ns = dice_once_in(&dice, 3) ? SERVICE_PAUSE_FINAL - below(2) : below(1000000000);
	return update;
}

/* Forges a message between a follower and the leader. Most fit the epoch and its numbers, so that they are read. */
static void forge(size_t member, size_t leader, bool to_leader)
{
	struct cluster *cluster = several_cluster(&several, member);
	struct takes *takes = &cluster->queues.takes;
	struct session_rows updates = {0};
	for (uint64_t count = below(4); count > 0; count--) {
		const struct update update = make_update(takes, to_leader);
		updates_add(&updates, &update);
	}
	const struct session_head head = {bend(to_leader ? ++takes->session.sent : takes->session.received + 1),
	                                  bend(cluster_now(cluster)), below(4)};
	struct message message = {.type = to_leader ? MESSAGE_TAKES : MESSAGE_TAKES_RESULT,
	                          .term = cluster->term - dice_once_in(&dice, 20),
	                          .round = takes->session.epoch - dice_once_in(&dice, 20),
	                          .size = session_rows_close(&updates, &head)};
	message.data = updates.bytes.data;
	for (unsigned copies = 1 + dice_once_in(&dice, 20); copies > 0; copies--)
		several_forge(&several, to_leader ? member : leader, to_leader ? leader : member, &message);
	session_rows_finish(&updates);
}

static void changed(struct service_take *take, void *arg)
{
	assert_true(take->state == SERVICE_TAKE_OVER || (take->state == SERVICE_TAKE_IN_HAND && take->attempt != 0));
}

/* A worker takes, resumes any worker's receipt, acknowledges, or ends its take. */
static void work(size_t i)
{
	struct service *service = many_service(i % MEMBERS);
	struct service_take *take = &workers[i];
	if (!busy[i]) {
		const struct service_take old = dice_once_in(&dice, 4) ? workers[below(WORKERS)]
		                                                       : (struct service_take){0};
		*take = (struct service_take){.reader = jobs_reader,
		                              .token = old.token != 0 ? old.token : dice_next(&dice) | 1,
		                              .offset = old.offset,
		                              .attempt = old.attempt,
		                              .at_once = dice_once_in(&dice, 4)};
		busy[i] = service_take(service, take, changed, NULL) == 0;
	} else if (take->state == SERVICE_TAKE_IN_HAND && dice_once_in(&dice, 2)) {
		say_ok(service, take);
	} else if (take->state == SERVICE_TAKE_IN_HAND || take->state == SERVICE_TAKE_OVER || dice_once_in(&dice, 4)) {
		service_take_end(service, take, (enum service_take_end)below(SERVICE_TAKE_VANISHED + 1));
		busy[i] = false;
	}
}

/* Returns the leader. */
static size_t step(size_t leader)
{
	const size_t follower = (leader + 1 + below(MEMBERS - 1)) % MEMBERS;
	const uint64_t what = below(200);
	if (what < 80) {
		work(below(WORKERS));
	} else if (what < 120) {
		forge(follower, leader, what < 108);
	} else if (what < 180) {
		for (uint64_t count = below(20); count > 0 && several_step(&several); count--)
			collect_states();
	} else if (what < 196) {
		several_pass(&several, what == 180 ? 4000 : below(200));
	} else if (what < 198) {
		several_elect(&several, leader = follower);
	} else if (what == 198) {
		assert_int_equal(MANY(leader, MOVE_READER, .log = jobs_log, .reader = jobs_reader), 0);
	} else {
		assert_int_equal(MANY(leader, REMOVE_READER, .log = jobs_log, .reader = jobs_reader), 0);
		jobs_reader = (uint32_t)MANY(leader, CREATE_READER, .log = jobs_log, .name = "resize");
		JOBS_DELIVER(.in_flight = 1 + (uint32_t)below(8), .attempts = 1 + (uint32_t)below(3),
		             .dead_letter = jobs_failed, .timeout_ns = below(3) * 1000000000);
	}
	collect_states();
	return leader;
}

static void live(uint64_t seed)
{
	size_t leader = 0;
	printf("updates: CLOG_SEED=%llu\n", (unsigned long long)seed);
	fflush(stdout);
	dice_init(&dice, seed);
	memset(workers, 0, sizeof workers);
	memset(busy, 0, sizeof busy);
	memset(kept, 0, sizeof kept);
	jobs_found(MEMBERS, RECORDS);
	JOBS_DELIVER(.in_flight = 6, .attempts = 2, .dead_letter = jobs_failed);
	several.filter = overhear;
	for (unsigned i = 0; i < STEPS; i++)
		leader = step(leader);
	several.filter = NULL;
	for (size_t i = 0; i < WORKERS; i++)
		if (busy[i])
			service_take_end(many_service(i % MEMBERS), &workers[i], SERVICE_TAKE_UNSEEN);
	/* The next leader knows nothing of the forged takes. */
	several_elect(&several, leader = (leader + 1) % MEMBERS);
	assert_int_equal(MANY(leader, MOVE_READER, .log = jobs_log, .reader = jobs_reader), 0);
	several_agree(&several);
	assert_int_equal(jobs_ok(1, jobs_take(1, 0, 1)), 0);
	several_agree(&several);
	several_expect_equal(&several);
}

static void random_updates_reach_no_assertion(void **state)
{
	const uint64_t seed = dice_seed("updates");
	for (unsigned i = 0; i < (dice_soak() ? 2000 : 40); i++) {
		live(seed + i);
		several_tear_down(state);
		several_set_up(state);
	}
	/* The test proves little unless it has met the states. A ticket is NEW only within a call, and DEFERRED is
	 * rare. */
	assert_int_equal(takes_seen, STATE(TAKE_STATES) - 1);
	assert_int_equal(tickets_seen | STATE(TICKET_NEW) | STATE(TICKET_DEFERRED), STATE(TICKET_STATES) - 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {several_test(random_updates_reach_no_assertion)};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
