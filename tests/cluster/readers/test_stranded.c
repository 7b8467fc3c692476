/* Consumers at a member that has fallen behind on a full disk. */
#include "tests/cluster/queue/jobs.h"

#define FULL 2 /* the node */
#define RECORD_SIZE 20000U

static uint64_t left, end_here;
static struct service_hold one, other;

static int say_space(struct log_disk *disk, const char *path, uint64_t *size)
{
	*size = left;
	return 0;
}

static void strand(void)
{
	jobs_found(3, 10);
	JOBS_DELIVER(.in_flight = 4);
	several_agree(&several);
	left = 10 << 20;
	several_member(&several, FULL)->host.door.disk->space = say_space;
	many_fill(0, jobs_log, 20, RECORD_SIZE);
	several_pass(&several, 5000);
	end_here = many_log(FULL, jobs_log).next_offset;
	assert_in_range(end_here, 10, 25);
}

static void recover(void)
{
	left = UINT64_MAX;
	several_expect_equal(&several);
	several_pass(&several, 2000);
}

static void changed(struct service_hold *hold, void *arg)
{
}

static void ask(size_t at, struct service_hold *hold, uint64_t token)
{
	*hold = (struct service_hold){.reader = jobs_reader, .token = token};
	assert_int_equal(service_hold(many_service(at), hold, changed, NULL), 0);
	several_pass(&several, 300);
}

static void acknowledge(uint64_t offset)
{
	service_acknowledge(many_service(FULL), &one, offset);
	several_pass(&several, 300);
	assert_int_equal(one.offset, offset);
	assert_int_equal(jobs_seen(0).offset, offset);
}

static void pass_with_one_holder(unsigned ms)
{
	for (unsigned passed = 0; passed < ms; passed += 20) {
		several_pass(&several, 20);
		assert_false(one.held && other.held);
	}
}

static void a_holder_gets_the_records_that_its_member_has(void **state)
{
	strand();
	ask(FULL, &one, 1);
	assert_true(one.held);
	ask(1, &other, 2);
	acknowledge(4);
	pass_with_one_holder(10000);
	assert_true(one.held);
	const uint64_t grant = one.grant;
	recover();
	assert_true(one.held && one.grant == grant && one.offset == 4);
	assert_false(several_cluster(&several, FULL)->readers.holds.stranded.has_table);
}

static void at_the_end_of_those_another_member_goes_on(void **state)
{
	strand();
	ask(FULL, &one, 1);
	ask(1, &other, 2);
	acknowledge(end_here);
	pass_with_one_holder(5000);
	assert_true(other.held);
	assert_int_equal(other.offset, end_here);
}

static void a_holder_goes_by_what_has_happened_since_its_member_fell_behind(void **state)
{
	uint64_t end = UINT64_MAX;
	strand();
	assert_int_equal(jobs_ok(0, jobs_take(0, 0, 1)), 0);
	struct service_take *const unfinished = jobs_take(0, 1, 1);
	assert_int_equal(jobs_ok(0, jobs_take(0, 2, 1)), 0);
	jobs_end(0, unfinished, SERVICE_TAKE_UNSEEN);
	ask(FULL, &one, 1);
	several_pass(&several, 2000);
	assert_true(one.held);
	assert_int_equal(one.offset, 1);
	assert_int_equal(service_hold_unhandled(many_service(FULL), &one, 2, &end), 3);

	assert_true(MANY(0, PAUSE_READER, .log = jobs_log, .reader = jobs_reader, .on = true) >= 0);
	several_pass(&several, 1000);
	assert_true(one.paused);
	assert_true(MANY(0, MOVE_READER, .log = jobs_log, .reader = jobs_reader, .offset = 28) >= 0);
	several_pass(&several, 1000);
	assert_false(one.held);
}

static void a_holder_does_not_get_a_reader_that_another_has_taken_unseen(void **state)
{
	strand();
	ask(1, &other, 2);
	ask(FULL, &one, 1);
	pass_with_one_holder(5000);
	assert_true(other.held);
	service_acknowledge(many_service(1), &other, 3);
	service_release(many_service(1), &other, false);
	several_pass(&several, 1500);
	assert_true(one.held);
	assert_int_equal(one.offset, 3);
}

static void without_the_table_the_lease_lapses_and_it_returns_after_an_election(void **state)
{
	strand();
	ask(FULL, &one, 1);
	several_lose(&several, 0, MESSAGE_REFILL_RESULT, 1000);
	several_pass(&several, 2500);
	assert_false(one.held);
	several_elect(&several, 1);
	several_pass(&several, 5000);
	assert_true(one.held);
	acknowledge(2);
}

static void a_worker_gets_those_records_and_leaves_the_rest_to_others(void **state)
{
	strand();
	for (uint64_t offset = 0; offset < end_here; offset++)
		assert_int_equal(jobs_ok(FULL, jobs_take(FULL, offset, 1)), 0);
	struct service_take *const waiting = jobs_ask(FULL);
	several_pass(&several, 500);
	assert_int_equal(jobs_ok(0, jobs_take(0, end_here, 1)), 0);
	several_pass(&several, 10000);
	assert_int_equal(waiting->state, SERVICE_TAKE_WAITING);
	recover();
	jobs_expect(waiting, end_here + 1, 1);
}

static void a_question_for_the_readers_fails_at_once(void **state)
{
	struct told told = {.command = {.kind = SERVICE_FIND_READERS}};
	strand();
	told.command.log = jobs_log;
	several_tell(&several, FULL, &told);
	several_pass(&several, 200);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, -EHOSTUNREACH);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_holder_gets_the_records_that_its_member_has),
		several_test(at_the_end_of_those_another_member_goes_on),
		several_test(a_holder_goes_by_what_has_happened_since_its_member_fell_behind),
		several_test(a_holder_does_not_get_a_reader_that_another_has_taken_unseen),
		several_test(without_the_table_the_lease_lapses_and_it_returns_after_an_election),
		several_test(a_worker_gets_those_records_and_leaves_the_rest_to_others),
		several_test(a_question_for_the_readers_fails_at_once),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
