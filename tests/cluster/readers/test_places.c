/* What may change a reader's place, and when a group's idle reader goes. */
#include "tests/cluster/many.h"

static void found(size_t count)
{
	several_found(&several, count);
	many_fill(0, SERVICE_DEFAULT_LOG, 20, 100);
}

/* Returns the offset of the reader "r" at the leader, or the error. */
static int64_t place(void)
{
	struct service_reader reader;
	const int rc = service_reader_find(many_service(0), SERVICE_DEFAULT_LOG, "r", &reader);
	return rc != 0 ? rc : (int64_t)reader.offset;
}

static void changed(struct service_hold *hold, void *arg)
{
}

static void an_acknowledgement_from_before_a_move_does_not_undo_it(void **state)
{
	static struct service_hold hold = {.token = 1};
	found(3);
	hold.reader = (uint32_t)MANY(1, CREATE_READER, .name = "r", .offset = 10);
	assert_int_equal(service_hold(many_service(1), &hold, changed, NULL), 0);
	several_pass(&several, 200);
	assert_true(hold.held);
	/* The holder learns of neither the move nor its new grant, and repeats its request to the next leader. */
	several.cut[0][1] = true;
	assert_int_equal(MANY(0, MOVE_READER, .reader = hold.reader, .offset = 2), 0);
	service_acknowledge(many_service(1), &hold, 15);
	several_pass(&several, 200);
	several_elect(&several, 2);
	several_pass(&several, 1000);
	assert_int_equal(place(), 2);
	assert_int_equal(hold.offset, 2);
}

static void pass_hours(unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		host_pass(&several_member(&several, 0)->host, GROUPS_HOUR_MS - 2 * GROUPS_SWEEP_MS);
		several_pass(&several, 2 * GROUPS_SWEEP_MS);
	}
}

static void a_groups_reader_expires_after_an_idle_week_and_no_sooner(void **state)
{
	struct service_commit row = {.offset = 7};
	found(1);
	const uint64_t term = several_cluster(&several, 0)->term;
	assert_int_equal(MANY(0, COMMIT, .name = "r", .commit = {.term = term, .rows = &row, .count = 1}), 0);
	pass_hours(GROUPS_IDLE_HOURS_MAX);
	assert_int_equal(place(), 7);
	pass_hours(3);
	assert_int_equal(place(), -ENOENT);
}

static void a_pause_saves_a_reader_that_is_about_to_expire(void **state)
{
	struct service_commit row = {.offset = 7};
	found(1);
	struct cluster *cluster = several_cluster(&several, 0);
	assert_int_equal(MANY(0, COMMIT, .name = "r", .commit = {.term = cluster->term, .rows = &row, .count = 1}), 0);
	struct readers_row *reader = cluster->machine.logs.readers.rows[0];
	assert_int_equal(MANY(0, PAUSE_READER, .reader = reader->reader.id, .on = true), 0);
	reader->idle_hours = GROUPS_IDLE_HOURS_MAX + 1; /* as if a sweep had left it for the next one */
	pass_hours(1);
	assert_int_equal(place(), 7);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(an_acknowledgement_from_before_a_move_does_not_undo_it),
		several_test(a_groups_reader_expires_after_an_idle_week_and_no_sooner),
		several_test(a_pause_saves_a_reader_that_is_about_to_expire),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
