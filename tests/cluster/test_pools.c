/* A member's pools: one principal reaches each limit, and cannot lock out the others. */
#include "tests/cluster/queue/jobs.h"

#include "cluster/state.h"

#include <errno.h>
#include <string.h>

#define CROWD 100U /* principals that together exhaust any reserve */

static const struct pool_user hog = {.id = 1, .name = "token:hog"}, other = {.id = 2, .name = "token:other"},
			      owner = {.id = 3, .owner = true};

/* The requests of a test. They stay in place until its cluster has stopped. */
static union {
	struct service_append append;
	struct service_command command;
	struct service_hold hold;
	struct service_take take;
} requests[POOL_CAPACITY(CLUSTER_QUEUE_COUNT_MAX) + CROWD + 2];
static size_t request_count;

static void appended(struct service_append *append, void *arg)
{
}

static int append_bytes(const struct pool_user *user, uint32_t size)
{
	static const char data[SERVICE_RECORD_SIZE_MAX];
	const struct service_target target = {.expected = SERVICE_ANYWHERE, .user = *user};
	const struct service_batch batch = {.data = data, .sizes = &size, .count = 1};
	return service_append_to(many_service(1), &requests[request_count++].append, &target, &batch, appended, NULL);
}

static int append_small(const struct pool_user *user)
{
	return append_bytes(user, 1);
}

static int append_large(const struct pool_user *user)
{
	return append_bytes(user, SERVICE_RECORD_SIZE_MAX);
}

static void answered(struct service_command *command, void *arg)
{
}

static int ask(const struct pool_user *user)
{
	struct service_command *command = &requests[request_count++].command;
	*command = (struct service_command){.kind = SERVICE_END, .user = *user};
	return service_command(many_service(1), command, answered, NULL);
}

static void hold_changed(struct service_hold *hold, void *arg)
{
}

static int hold(const struct pool_user *user)
{
	struct service_hold *asked = &requests[request_count++].hold;
	*asked = (struct service_hold){.reader = jobs_reader, .token = request_count, .user = *user};
	return service_hold(many_service(1), asked, hold_changed, NULL);
}

static void take_changed(struct service_take *take, void *arg)
{
}

static int take_from(uint32_t reader, const struct pool_user *user)
{
	struct service_take *asked = &requests[request_count++].take;
	*asked = (struct service_take){.reader = reader, .token = request_count, .user = *user};
	return service_take(many_service(1), asked, take_changed, NULL);
}

static int take(const struct pool_user *user)
{
	return take_from(jobs_reader, user);
}

static char leader_version[SERVICE_VERSION_SIZE];

static bool add_version(struct several *all, size_t from, size_t to, struct message *message)
{
	message->version = leader_version;
	return false;
}

static void set_leader_version(const char *version)
{
	snprintf(leader_version, sizeof leader_version, "%s", version);
	several.filter = add_version;
	several_pass(&several, 500);
}

static void found(const char *version)
{
	request_count = 0;
	jobs_found(2, 2);
	set_leader_version(version);
}

static void check_pool(int (*request)(const struct pool_user *user), size_t limit, const char *sentence)
{
	char text[POOL_REASON_SIZE];
	found(CLOG_VERSION);
	for (size_t i = 0; i < limit; i++)
		assert_int_equal(request(&hog), 0);
	assert_int_equal(request(&hog), -EAGAIN);
	assert_string_equal(pool_reason(&hog, -EAGAIN, false, text), sentence);
	assert_int_equal(request(&other), 0);
	for (unsigned i = 0; i < CROWD; i++)
		while (request(&(struct pool_user){.id = 10 + i}) == 0)
			;
	assert_int_equal(request(&other), -EAGAIN);
	assert_int_equal(request(&owner), 0);
}

#define HOG "; 'token:hog' uses the most"

static void appends_have_a_reserve(void **state)
{
	check_pool(append_small, CLUSTER_QUEUE_COUNT_MAX,
	           "too many appends waiting at this member (at most 65,536)" HOG);
}

static void the_bytes_of_appends_have_a_reserve(void **state)
{
	check_pool(append_large, CLUSTER_QUEUE_SIZE_MAX / SERVICE_RECORD_SIZE_MAX,
	           "too much data waiting to be appended at this member (at most 64 MiB)" HOG);
}

static void commands_have_a_reserve(void **state)
{
	check_pool(ask, COMMANDS_MAX, "too many commands in progress at this member (at most 1,024)" HOG);
}

static void holds_have_a_reserve(void **state)
{
	check_pool(hold, SERVICE_HOLDS_MAX,
	           "too many consumers hold or await a reader at this member (at most 16,384)" HOG);
}

static void takes_have_a_reserve(void **state)
{
	check_pool(take, SERVICE_TAKES_MAX, "too many takes in progress at this member (at most 16,384)" HOG);
}

static void a_full_queue_at_the_leader_takes_another_members_appends(void **state)
{
	found(CLOG_VERSION);
	struct pool *const queue = &several_cluster(&several, 0)->appends.backlog.size;
	struct pool_charge charge = {0};
	struct sent sent = {0};
	pool_force(queue, &hog, &charge, CLUSTER_QUEUE_SIZE_MAX);
	member_send_text(several_member(&several, 1), &sent, "x");
	assert_int_equal(several_answer(&several, &sent), 0);
	pool_release(&charge);
}

/* Fills the member's takes on one reader, and returns another reader of the log. */
static uint32_t fill_takes(const char *version)
{
	found(version);
	const int64_t reader = MANY(0, CREATE_READER, .log = jobs_log, .name = "other");
	several_pass(&several, 500);
	for (size_t i = 0; i < SERVICE_TAKES_MAX; i++)
		assert_int_equal(take(&hog), 0);
	return (uint32_t)reader;
}

static void a_take_from_the_reserve_gets_its_job_and_displaces_no_other(void **state)
{
	assert_int_equal(take_from(fill_takes(CLOG_VERSION), &other), 0);
	struct service_take *const extra = &requests[request_count - 1].take;
	jobs_expect(extra, 0, 1);
	uint32_t tickets = 0;
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++)
		tickets += several_cluster(&several, 0)->queues.dispatch.sessions[i].count;
	assert_int_equal(tickets, SERVICE_TAKES_MAX + 1);
	assert_int_equal(jobs_ok(1, extra), 0);
}

static void an_older_leader_gets_no_take_from_the_reserve(void **state)
{
	const uint32_t reader = fill_takes(CLOG_VERSION);
	assert_int_equal(take_from(reader, &other), 0);
	assert_int_equal(take(&other), 0);
	struct service_take *const working = &requests[request_count - 2].take;
	struct service_take *const waiting = &requests[request_count - 1].take;
	jobs_expect(working, 0, 1);
	set_leader_version("0.5.0");
	assert_int_equal(jobs_outcome(working), -ECANCELED);
	assert_int_equal(jobs_outcome(waiting), -EHOSTUNREACH);
	assert_int_equal(take(&other), -EAGAIN);
	assert_int_equal(several_cluster(&several, 1)->queues.takes.pool.total, SERVICE_TAKES_MAX);
}

static void a_limit_of_the_replicated_state_is_reported(void **state)
{
	static const char value[SERVICE_VALUE_SIZE_MAX];
	char text[POOL_REASON_SIZE];
	found(CLOG_VERSION);
	assert_true(MANY(1, SET, .user = hog, .set = {"a", value, sizeof value}) > 0);
	assert_int_equal(MANY(1, SET, .user = hog, .set = {"b", value, sizeof value}), -ENOSPC);
	assert_string_equal(pool_reason(&hog, -ENOSPC, false, text), refusal_row(REFUSAL_SETTINGS_FULL)->sentence);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(appends_have_a_reserve),
		several_test(the_bytes_of_appends_have_a_reserve),
		several_test(commands_have_a_reserve),
		several_test(holds_have_a_reserve),
		several_test(takes_have_a_reserve),
		several_test(a_full_queue_at_the_leader_takes_another_members_appends),
		several_test(a_take_from_the_reserve_gets_its_job_and_displaces_no_other),
		several_test(an_older_leader_gets_no_take_from_the_reserve),
		several_test(a_limit_of_the_replicated_state_is_reported),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
