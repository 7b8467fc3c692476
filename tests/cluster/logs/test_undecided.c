/* Reads of records that a member had when it started, before it knows whether they are committed. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

/* A read and what became of it. */
struct question {
	struct service_read read;
	int rc;
	unsigned answers;
};

static void on_read(struct service_read *read, void *arg)
{
	struct question *asked = arg;
	asked->answers++;
	service_read_end(several_member(&several, 1)->service, read);
}

static void ask(struct question *asked, enum service_read_kind kind, uint64_t at)
{
	*asked = (struct question){.read = {.kind = kind, .offset = at, .position = at, .size = 100}};
	asked->rc = service_read(several_member(&several, 1)->service, &asked->read, on_read, asked);
}

static bool settled(void)
{
	struct service_state state;
	service_state(several_member(&several, 1)->service, &state);
	return state.settled;
}

/* The second of three members is restarted while it is cut off; it has acknowledged a record at offset 0. */
static int set_up(void **state)
{
	several_set_up(state);
	several_found(&several, 3);
	assert_int_equal(several_append(&several, 1, "acknowledged"), 0);
	assert_true(settled());
	several_kill(&several, 1);
	several_isolate(&several, 1, true);
	several_open(&several, 1);
	several_settle(&several);
	assert_false(settled());
	return 0;
}

static void an_acknowledged_record_is_waited_for_and_never_said_to_be_missing(void **state)
{
	struct question record, stat, stream, later;
	ask(&record, SERVICE_RECORD, 0);
	ask(&stat, SERVICE_STAT, 0);
	ask(&stream, SERVICE_STREAM, 3);
	ask(&later, SERVICE_RECORD, 1);
	assert_int_equal(record.rc, SERVICE_PENDING);
	assert_int_equal(stat.rc, SERVICE_PENDING);
	assert_int_equal(stream.rc, SERVICE_PENDING);
	assert_int_equal(later.rc, -ENOENT);
	several_isolate(&several, 1, false);
	several_pass(&several, 3000);
	assert_true(settled());
	assert_int_equal(record.answers, 1);
	assert_int_equal(record.read.status, 0);
	assert_int_equal(record.read.data_size, strlen("acknowledged"));
	assert_int_equal(stat.answers, 1);
	assert_int_equal(stat.read.record.size, strlen("acknowledged"));
	assert_int_equal(stream.answers, 1);
	assert_int_equal(stream.read.status, 0);
	assert_int_equal(stream.read.data_size, strlen("acknowledged") - 3);
}

static void who_waits_for_too_long_hears_that_it_is_not_known(void **state)
{
	struct question asked;
	ask(&asked, SERVICE_RECORD, 0);
	several_pass(&several, CLUSTER_DEADLINE_MS - 1000);
	assert_int_equal(asked.answers, 0);
	several_pass(&several, 2000);
	assert_int_equal(asked.answers, 1);
	assert_int_equal(asked.read.status, -ETIMEDOUT);
}

static void on_stopped(void *arg)
{
}

static void who_waits_is_told_that_the_member_stops(void **state)
{
	struct question asked;
	ask(&asked, SERVICE_RECORD, 0);
	cluster_stop(several_cluster(&several, 1), on_stopped, NULL);
	several_settle(&several);
	assert_int_equal(asked.answers, 1);
	assert_int_equal(asked.read.status, -ESHUTDOWN);
	ask(&asked, SERVICE_RECORD, 0);
	assert_int_equal(asked.rc, -ESHUTDOWN);
}

/* What was in one log alone is cut off by the next leader. */
static void a_record_that_was_never_committed_turns_out_to_be_missing(void **state)
{
	struct question asked;
	struct sent sent = {0};
	several_isolate(&several, 1, false);
	several_pass(&several, 3000);
	several_elect(&several, 1);
	/* Its session has to be committed before its appends are in any log. */
	assert_int_equal(several_append(&several, 1, "everybody has this"), 1);
	several_isolate(&several, 1, true);
	member_send_text(several_member(&several, 1), &sent, "nobody else has this");
	several_settle(&several);
	several_kill(&several, 1);
	several_pass(&several, 3000);
	several_append(&several, 0, "and this they have");
	several_open(&several, 1);
	ask(&asked, SERVICE_RECORD, 2);
	assert_int_equal(asked.rc, SERVICE_PENDING);
	several_isolate(&several, 1, false);
	several_pass(&several, 3000);
	assert_int_equal(asked.answers, 1);
	assert_int_equal(asked.read.status, -ENOENT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(an_acknowledged_record_is_waited_for_and_never_said_to_be_missing,
	                                        set_up, several_tear_down),
		cmocka_unit_test_setup_teardown(who_waits_for_too_long_hears_that_it_is_not_known, set_up,
	                                        several_tear_down),
		cmocka_unit_test_setup_teardown(who_waits_is_told_that_the_member_stops, set_up, several_tear_down),
		cmocka_unit_test_setup_teardown(a_record_that_was_never_committed_turns_out_to_be_missing, set_up,
	                                        several_tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
