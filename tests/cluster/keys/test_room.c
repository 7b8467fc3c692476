/* Passes that meet readers, caps and full disks. */
#include "service/readers/readers.h"
#include "tests/cluster/keys/keyed.h"
#include "tests/disk/memory.h"

#define VALUE_SIZE 1000U
#define SEGMENT_SIZE (512U << 10) /* from this size on, an overflow store is an eighth of a segment */
#define LARGE_SIZE 20000U
#define SETTLED_MS (PLAN_GRACE_MS + PLAN_LOOK_MS)

static struct service_log log_now(void)
{
	return many_log(several_lead(&several), keyed_log);
}

static uint64_t skipped(uint32_t id)
{
	struct service_reader reader;
	assert_int_equal(service_reader(many_service(0), id, &reader), 0);
	return reader.skipped;
}

static void set_cap(uint64_t values)
{
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain.cap = values * VALUE_SIZE), 0);
}

static void overwrite(unsigned times)
{
	for (unsigned i = 0; i < times; i++)
		keyed_put_many(0, 0, 1, VALUE_SIZE, 'v');
}

/* Puts so many bytes into k<number>, or removes it for 0. Returns the status. */
static int change(size_t at, unsigned number, uint32_t size)
{
	static char value[LARGE_SIZE];
	char key[16];
	snprintf(key, sizeof key, "k%u", number);
	const int64_t rc = size > 0 ? CHANGE(at, PUT, key, .version = SERVICE_VERSION_ANY, .value = {value, size})
	                            : CHANGE(at, REMOVE, key, .version = SERVICE_VERSION_SOME);
	return rc < 0 ? (int)rc : 0;
}

/* ---- Commands ---- */

static void a_command_spares_every_reader(void **state)
{
	keyed_found(1);
	keyed_put_many(0, 0, 6, 1, 'j');
	const uint32_t reader = keyed_add_reader("worker", 2);
	assert_int_equal(keyed_compact(0), 2);
	assert_int_equal(skipped(reader), 0);
}

static void the_last_record_replaces_older_ones(void **state)
{
	keyed_found(1);
	keyed_put(0, "a", "secret");
	keyed_put(0, "b", "secret");
	keyed_put(0, "a", NULL);
	keyed_compact(0);
	keyed_expect_records(0, "1:b=secret 2:a");
	keyed_put(0, "b", "public");
	keyed_compact(0);
	keyed_expect_records(0, "2:a 3:b=public");
}

static void a_command_also_drops_what_an_interrupted_pass_has_copied(void **state)
{
	keyed_found(1);
	keyed_put_many(0, 0, 60, 200, 'a');
	keyed_compact(0);
	keyed_put(0, "last", "");
	assert_int_equal(MANY(0, COMPACT_NOW, .log = keyed_log, .offset = 60), 60);
	struct cluster *cluster = several_cluster(&several, 0);
	const uint64_t entry = cluster->machine.entry;
	plan_look(cluster);
	while (cluster->applied.entry < entry + 3)
		assert_true(several_step(&several));
	several_kill(&several, 0);
	several_open(&several, 0);
	keyed_put(0, "k0", NULL);
	assert_int_equal(log_now().first_offset, 59);
	assert_int_equal(keyed_compact(0), 61);
	assert_int_equal(log_now().kept_size, 59 * 200);
}

/* ---- Caps ---- */

static void near_the_cap_a_pass_waits_for_half_of_the_room(void **state)
{
	keyed_found(1);
	for (unsigned i = 0; i < 140; i++)
		keyed_put_many(0, i, 1, 100 * VALUE_SIZE, 'a');
	keyed_compact(0);
	set_cap(18000);
	for (unsigned i = 0; i < 22; i++) {
		keyed_put_many(0, i, 1, 100 * VALUE_SIZE, 'b');
		several_pass(&several, i == 17 ? SETTLED_MS : 0);
	}
	assert_int_equal(log_now().first_offset, 139);
	several_pass(&several, SETTLED_MS);
	assert_int_equal(log_now().first_offset, 161);
}

static void at_the_cap_only_the_forgotten_reader_is_overtaken(void **state)
{
	keyed_found(3);
	overwrite(100);
	const uint32_t forgotten = keyed_add_reader("forgotten", 0), working = keyed_add_reader("working", 30);
	set_cap(100);
	several_pass(&several, PLAN_GRACE_MS - 1000);
	assert_int_equal(change(1, 0, 1), -EDQUOT);
	several_pass(&several, PLAN_LOOK_MS);
	assert_int_equal(change(1, 0, 1), 0);
	assert_int_equal(skipped(forgotten), 30);
	assert_int_equal(skipped(working), 0);
}

static void a_reader_loses_no_more_than_frees_half_of_the_cap(void **state)
{
	keyed_found(1);
	overwrite(100);
	const uint32_t reader = keyed_add_reader("slow", 0);
	set_cap(100);
	several_pass(&several, 2 * (uint64_t)SETTLED_MS);
	assert_int_equal(skipped(reader), 51);
}

static void a_reader_that_lags_a_little_is_never_overtaken(void **state)
{
	keyed_found(1);
	keyed_put_many(0, 1, 90, VALUE_SIZE, 'j');
	overwrite(10);
	keyed_add_reader("forgotten", 0);
	const uint32_t working = keyed_add_reader("working", 95);
	set_cap(100);
	several_pass(&several, SETTLED_MS);
	assert_int_equal(skipped(working), 0);
}

static void a_reader_with_keep_is_never_overtaken(void **state)
{
	keyed_found(1);
	overwrite(100);
	keyed_add_reader("plain", 0);
	const uint32_t keeper = keyed_add_reader("keeper", 2);
	assert_int_equal(MANY(0, KEEP_READER, .log = keyed_log, .reader = keeper, .on = true), 0);
	set_cap(100);
	several_pass(&several, SETTLED_MS);
	assert_int_equal(log_now().first_offset, 0);
}

static void a_full_queue_keeps_its_jobs_and_frees_those_that_are_done(void **state)
{
	keyed_found(1);
	keyed_put_many(0, 0, 100, VALUE_SIZE, 'j');
	const uint32_t reader = keyed_add_reader("worker", 0);
	set_cap(100);
	assert_int_equal(change(0, 80, 0), 0); /* which is not worth 80 jobs */
	assert_int_equal(MANY(0, MOVE_READER, .log = keyed_log, .reader = reader, .offset = 20), 0);
	several_pass(&several, SETTLED_MS);
	assert_int_equal(change(0, 100, 1), -EDQUOT);
	assert_int_equal(change(0, 3, 0), 0);
	several_pass(&several, PLAN_LOOK_MS);
	assert_int_equal(change(0, 100, 1), 0);
	assert_int_equal(skipped(reader), 0);
}

static void a_retention_does_not_keep_a_log_at_its_cap(void **state)
{
	keyed_found(1);
	overwrite(10);
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain = {.bytes = 1000000, .cap = 10000}), 0);
	several_pass(&several, PLAN_LOOK_MS);
	assert_int_equal(change(0, 0, 1), 0);
}

static void a_limit_that_is_lifted_overtakes_nobody_any_more(void **state)
{
	keyed_found(1);
	overwrite(10);
	const uint32_t reader = keyed_add_reader("slow", 0);
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain.bytes = 1), 0);
	plan_offer(several_cluster(&several, 0), keyed_log, 9);
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log), 0);
	several_pass(&several, PLAN_LOOK_MS);
	assert_int_equal(skipped(reader), 0);
}

static bool has_pass(void)
{
	return pass_has(several_cluster(&several, 0), keyed_log);
}

/* Steps until a pass has begun, and no further. */
static void await_pass(void)
{
	for (unsigned ms = 0; !has_pass(); ms += 10) {
		assert_in_range(ms, 0, 2 * SETTLED_MS);
		host_pass(&several_member(&several, 0)->host, 10);
		while (!has_pass() && several_step(&several))
			continue;
	}
}

static void a_log_at_its_cap_gets_another_pass_if_a_new_limit_stops_one(void **state)
{
	keyed_found(1);
	overwrite(10);
	keyed_add_reader("forgotten", 0);
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain = {.bytes = 1000000, .cap = 10000}), 0);
	await_pass();
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain.bytes = 2000000), 0);
	assert_int_equal(log_now().first_offset, 0);
	several_pass(&several, 2 * SETTLED_MS);
	assert_int_equal(change(0, 0, 1), 0);
}

static void a_log_at_its_cap_gets_another_pass_if_a_new_reader_stops_one(void **state)
{
	keyed_found(1);
	overwrite(10);
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain = {.bytes = 1000000, .cap = 10000}), 0);
	await_pass();
	keyed_add_reader("forgotten", 0);
	assert_int_equal(log_now().first_offset, 0);
	several_pass(&several, 2 * SETTLED_MS);
	assert_int_equal(change(0, 0, 1), 0);
}

/* ---- Full disks ---- */

/* Fills the disks of the members from `first` on, with values for so many keys. */
static void fill(size_t count, size_t first, unsigned keys, uint32_t *reader)
{
	several.options.segment_size = several.options.reserve_size = SEGMENT_SIZE;
	keyed_found(count);
	if (reader != NULL)
		*reader = keyed_add_reader("forgotten", 0);
	for (size_t i = first; i < count; i++)
		memory_disk_set_capacity(several_member(&several, i)->memory, (uint64_t)10 * SEGMENT_SIZE);
	unsigned number = 0;
	for (unsigned refusals = 0; refusals < 3;) {
		const int status = change(0, number % keys, LARGE_SIZE);
		assert_true(number < 1000 && (status == 0 || status == -ENOSPC));
		number += status == 0;
		refusals = status == 0 ? 0 : refusals + 1;
		several_pass(&several, status == 0 ? 0 : 3000);
	}
	while (change(0, number++, 1) == 0)
		continue;
}

static void expect_room(void)
{
	several_pass(&several, 2 * (uint64_t)SETTLED_MS);
	for (unsigned i = 0; i < SEGMENT_SIZE / 2 / LARGE_SIZE; i++)
		assert_int_equal(change(0, i, LARGE_SIZE), 0);
	several_expect_equal(&several);
}

static void removals_free_a_full_disk(void **state)
{
	for (size_t scene = 0; scene < 3; scene++) {
		fill(scene == 0 ? 1 : 3, scene == 2, UINT_MAX, NULL);
		for (size_t i = scene == 2; i < several.count; i++) { /* another program takes the rest */
			struct memory_disk *disk = several_member(&several, i)->memory;
			memory_disk_set_capacity(disk, memory_disk_used(disk));
		}
		for (unsigned i = 0; i < 100; i++) {
			assert_int_equal(change(scene == 0 ? 0 : i % 3, i, 0), 0);
			several_pass(&several, CHECK_MS); /* so that passes run in between */
		}
		expect_room();
		several_finish(&several);
		several_init(&several);
	}
}

static void removals_are_not_refused_with_the_puts_beside_them(void **state)
{
	struct changed changes[12];
	fill(3, 0, UINT_MAX, NULL);
	for (size_t i = 0; i < 12; i++)
		keyed_begin(i / 4, &changes[i],
		            (struct service_key_change){.action = i % 2 ? SERVICE_KEY_REMOVE : SERVICE_KEY_PUT,
		                                        .key = TEXT("k1"),
		                                        .version = SERVICE_VERSION_ANY,
		                                        .value = TEXT(i % 2 ? "" : "value")});
	for (size_t i = 0; i < 12; i++)
		assert_true(i % 2 ? keyed_answer(&changes[i]) >= 0 : keyed_answer(&changes[i]) == -ENOSPC);
}

static void endless_removals_leave_the_room_for_a_pass(void **state)
{
	static char key[4000];
	int64_t rc = 0;
	uint32_t keeper;
	fill(1, 0, UINT_MAX, &keeper);
	assert_int_equal(MANY(0, KEEP_READER, .log = keyed_log, .reader = keeper, .on = true), 0);
	for (unsigned i = 0; i < 90; i++)
		assert_int_equal(change(0, i, 0), 0);
	for (unsigned i = 0; rc >= 0; i++) {
		assert_in_range(i, 0, 1000);
		snprintf(key, sizeof key, "%3900u", i);
		rc = CHANGE(0, REMOVE, key, .version = SERVICE_VERSION_ANY);
	}
	assert_int_equal(rc, -ENOSPC);
	assert_int_equal(MANY(0, REMOVE_READER, .log = keyed_log, .reader = keeper), 0);
	expect_room();
}

static void a_full_disk_overtakes_a_reader_only_to_make_room(void **state)
{
	uint32_t reader;
	fill(1, 0, UINT_MAX, &reader);
	several_pass(&several, SETTLED_MS);
	assert_int_equal(skipped(reader), 0);
	several_finish(&several);
	several_init(&several);
	fill(1, 0, 1, &reader);
	expect_room();
	assert_true(skipped(reader) > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_command_spares_every_reader),
		several_test(the_last_record_replaces_older_ones),
		several_test(a_command_also_drops_what_an_interrupted_pass_has_copied),
		several_test(near_the_cap_a_pass_waits_for_half_of_the_room),
		several_test(at_the_cap_only_the_forgotten_reader_is_overtaken),
		several_test(a_reader_loses_no_more_than_frees_half_of_the_cap),
		several_test(a_reader_that_lags_a_little_is_never_overtaken),
		several_test(a_reader_with_keep_is_never_overtaken),
		several_test(a_full_queue_keeps_its_jobs_and_frees_those_that_are_done),
		several_test(a_retention_does_not_keep_a_log_at_its_cap),
		several_test(a_limit_that_is_lifted_overtakes_nobody_any_more),
		several_test(a_log_at_its_cap_gets_another_pass_if_a_new_limit_stops_one),
		several_test(a_log_at_its_cap_gets_another_pass_if_a_new_reader_stops_one),
		several_test(removals_free_a_full_disk),
		several_test(removals_are_not_refused_with_the_puts_beside_them),
		several_test(endless_removals_leave_the_room_for_a_pass),
		several_test(a_full_disk_overtakes_a_reader_only_to_make_room),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
