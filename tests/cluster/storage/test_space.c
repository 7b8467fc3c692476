/* Whatever frees space fits on a full disk, and the space returns: whoever filled it, at both levels, alone or not. */
#include "log/space.h"
#include "tests/cluster/many.h"
#include "tests/disk/memory.h"

#define SEGMENT_SIZE (256u << 10)
#define RECORD_SIZE 10000u
#define DISK_SIZE (CLUSTER_RESERVE_SIZE + 16 * SEGMENT_SIZE)
#define ALL 7u /* a bit for each member */

/* Whose disks fill, and how. */
struct scene {
	size_t count;
	unsigned limited; /* a bit for each member; 0 leads at first */
	bool foreign;     /* another program takes every byte that is free */
	bool one_log;
};

static struct scene scene;
static uint32_t kept, flood;
static uint64_t taken_at[3]; /* bytes that a member had when the other program took the rest */

static struct memory_disk *disk_of(size_t at)
{
	return several_member(&several, at)->memory;
}

static bool is_limited(size_t at)
{
	return (scene.limited >> at & 1) != 0;
}

/* Another program takes what is free on the limited disks. */
static void take_the_rest(void)
{
	for (size_t i = 0; i < scene.count; i++)
		if (is_limited(i))
			memory_disk_set_capacity(disk_of(i), taken_at[i] = memory_disk_used(disk_of(i)));
}

/* Appends at the leader what many_expect_filled expects. */
static int append(uint32_t log, uint32_t size)
{
	static unsigned char bytes[RECORD_SIZE];
	const size_t leader = several_lead(&several);
	const uint64_t offset = many_log(leader, log).next_offset;
	struct sent sent;
	memset(bytes, (unsigned char)(log * 37 + offset), size);
	many_send(leader, &sent, (struct service_target){log, offset}, bytes, size);
	const int status = several_answer(&several, &sent);
	several_settle(&several);
	return status;
}

/* Appends until the refusals last. Among many logs every fourth record is one that stays. */
static void fill(void)
{
	for (unsigned count = 0, refusals = 0; refusals < 3; count++) {
		const int status = append(count % 4 == 0 ? kept : flood, RECORD_SIZE);
		assert_true(count < 2000 && (status == 0 || status == -ENOSPC));
		refusals = status == 0 ? 0 : refusals + 1;
		several_pass(&several, status == 0 ? 0 : 700);
	}
}

static void found(struct scene wanted)
{
	scene = wanted;
	several.options.segment_size = SEGMENT_SIZE;
	several_found(&several, scene.count);
	kept = scene.one_log ? SERVICE_DEFAULT_LOG : many_create(0, "kept");
	flood = scene.one_log ? SERVICE_DEFAULT_LOG : many_create(0, "flood");
	for (size_t i = 0; i < scene.count; i++)
		if (is_limited(i))
			memory_disk_set_capacity(disk_of(i), DISK_SIZE);
}

/* The oldest segments are all alive, so that nothing goes without being copied. */
static void fill_disks(void)
{
	many_fill(0, kept, 60, RECORD_SIZE);
	if (scene.foreign) {
		many_fill(0, flood, 150, RECORD_SIZE);
		several_pass(&several, 200);
		take_the_rest();
	}
	fill();
}

#define AT_LEADER(KIND, ...) MANY(several_lead(&several), KIND, __VA_ARGS__)

static uint64_t end_of(uint32_t log)
{
	return many_log(several_lead(&several), log).next_offset;
}

/* Two segments' worth is appended again, and everybody has all. */
static void expect_room(void)
{
	several_pass(&several, 8000);
	/* What is left free for others is far more than these logs. It is given back once their space has returned. */
	for (size_t i = 0; i < scene.count; i++) {
		if (!scene.foreign || !is_limited(i))
			continue;
		assert_true(memory_disk_used(disk_of(i)) + SEGMENT_SIZE < taken_at[i]);
		memory_disk_set_capacity(disk_of(i), taken_at[i] + CLUSTER_RESERVE_SIZE);
	}
	several_pass(&several, 2000);
	for (unsigned i = 0; i < 2 * SEGMENT_SIZE / RECORD_SIZE; i++)
		assert_int_equal(append(kept, RECORD_SIZE), 0);
	several_agree(&several);
	for (size_t i = 0; i < scene.count; i++) {
		assert_int_equal(several_cluster(&several, i)->failure, 0);
		many_expect_filled(i, kept);
	}
}

static void restart_all(void)
{
	for (size_t i = 0; i < scene.count; i++) {
		several_kill(&several, i);
		several_open(&several, i);
		several_pass(&several, 2000);
	}
}

/* Runs a story in every scene. */
static void in_scenes(void (*story)(void), bool also_one_log)
{
	static const struct scene disks[] = {{1, 1}, {3, ALL}, {3, ALL & ~1u}};
	for (unsigned i = 0; i < (also_one_log ? 12 : 6); i++) {
		const struct scene each = {disks[i % 3].count, disks[i % 3].limited, i / 3 % 2 == 1, i >= 6};
		print_message("%zu members, full %u, foreign %d, one log %d\n", each.count, each.limited, each.foreign,
		              each.one_log);
		found(each);
		story();
		expect_room();
		several_finish(&several);
		several_init(&several);
	}
}

static void trim_and_remove(void)
{
	fill_disks();
	restart_all();
	fill();
	assert_true(AT_LEADER(TRIM, .log = flood, .offset = end_of(flood)) >= 0);
	if (!scene.one_log)
		assert_int_equal(AT_LEADER(REMOVE_LOG, .log = flood), 0);
}

static void a_trim_frees_a_full_disk_also_after_restarts_and_elections(void **state)
{
	in_scenes(trim_and_remove, true);
}

static void limit(void)
{
	fill_disks();
	assert_true(AT_LEADER(RETAIN, .log = flood, .retain.bytes = RECORD_SIZE) >= 0);
}

static void a_new_retention_frees_a_full_disk(void **state)
{
	in_scenes(limit, true);
}

static uint32_t fill_behind_a_reader(void)
{
	const uint32_t reader = (uint32_t)MANY(0, CREATE_READER, .log = flood, .name = "slow");
	assert_int_equal(MANY(0, KEEP_READER, .log = flood, .reader = reader, .on = true), 0);
	assert_int_equal(MANY(0, RETAIN, .log = flood, .retain.bytes = RECORD_SIZE), 0);
	fill_disks();
	return reader;
}

static void remove_reader(void)
{
	const uint32_t reader = fill_behind_a_reader();
	assert_int_equal(AT_LEADER(REMOVE_READER, .log = flood, .reader = reader), 0);
}

static void move_reader(void)
{
	const uint32_t reader = fill_behind_a_reader();
	assert_int_equal(AT_LEADER(MOVE_READER, .log = flood, .reader = reader, .offset = end_of(flood)), 0);
}

static void removing_or_moving_a_keep_reader_frees_a_full_disk(void **state)
{
	in_scenes(remove_reader, false);
	in_scenes(move_reader, false);
}

static void ignore(struct service_hold *hold, void *arg)
{
}

/* Its first steps free nothing, and there are more of them than the end of a segment has room for. */
static void read_slowly(void)
{
	static struct service_hold hold;
	many_fill(0, flood, 300, 1);
	hold = (struct service_hold){.token = 1, .reader = fill_behind_a_reader()};
	assert_int_equal(service_hold(many_service(0), &hold, ignore, NULL), 0);
	several_pass(&several, 3000);
	for (uint64_t offset = 1; offset <= 300; offset++) {
		assert_true(hold.held);
		service_acknowledge(many_service(0), &hold, offset);
		several_pass(&several, 2100);
	}
	service_acknowledge(many_service(0), &hold, end_of(flood));
}

static void a_keep_reader_frees_a_full_disk_by_reading_however_slowly(void **state)
{
	in_scenes(read_slowly, false);
}

static void a_busy_reader_does_not_keep_another_from_saving_its_place(void **state)
{
	static struct service_hold busy, slow;
	found((struct scene){3, ALL});
	many_fill(0, kept, 400, 1);
	busy = (struct service_hold){.token = 1,
	                             .reader = (uint32_t)MANY(0, CREATE_READER, .log = kept, .name = "busy")};
	slow = (struct service_hold){.token = 2, .reader = fill_behind_a_reader()};
	const size_t leader = several_lead(&several), other = (leader + 1) % 3;
	assert_int_equal(service_hold(many_service(leader), &busy, ignore, NULL), 0);
	assert_int_equal(service_hold(many_service(other), &slow, ignore, NULL), 0);
	for (uint64_t offset = 1; offset <= 400; offset++) {
		if (busy.held)
			service_acknowledge(many_service(leader), &busy, offset);
		if (slow.held)
			service_acknowledge(many_service(other), &slow, end_of(flood));
		several_pass(&several, 8);
	}
	assert_true(busy.offset > 0);
	assert_int_equal(slow.offset, end_of(flood));
	expect_room();
}

/* They take more than the reserve has, and nothing is dead. */
static void command_without_end(void)
{
	fill_disks();
	for (unsigned i = 0; i < 4 * SEGMENT_SIZE / 128; i++) {
		assert_int_equal(AT_LEADER(RETAIN, .log = kept, .retain.bytes = UINT32_MAX), 0);
		several_pass(&several, i % 32 == 0 ? 300 : 0);
	}
	assert_int_equal(AT_LEADER(TRIM, .log = flood, .offset = end_of(flood)), 0);
}

static void the_room_that_commands_take_returns(void **state)
{
	in_scenes(command_without_end, false);
}

static void it_also_returns_under_a_quota(void **state)
{
	found((struct scene){1});
	memory_disk_set_room(disk_of(0), 16 * SEGMENT_SIZE);
	command_without_end();
	expect_room();
}

/* On a disk that can hold no reserve, as when another program has taken it. */
static void retention_leaves_room_for_a_trim(void **state)
{
	uint32_t logs[40];
	found((struct scene){1, 1});
	for (size_t i = 0; i < 40; i++) {
		const char name[] = {(char)('a' + i / 10), (char)('0' + i % 10), '\0'};
		logs[i] = many_create(0, name);
		assert_int_equal(MANY(0, RETAIN, .log = logs[i], .retain.time_ns = 40000000000u), 0);
	}
	several_kill(&several, 0);
	several_member(&several, 0)->host.door.disk->resize = NULL;
	several_open(&several, 0);
	many_fill(0, flood, 100, RECORD_SIZE);
	for (unsigned i = 0; i < 14 * 40; i++) {
		many_fill(0, logs[i % 40], 1, 1);
		several_pass(&several, i % 40 == 0 ? 2500 : 0);
	}
	while (append(flood, RECORD_SIZE) == 0)
		assert_true(end_of(flood) < 1000);
	several_pass(&several, 60000);
	assert_true(many_log(0, logs[39]).first_offset < end_of(logs[39]));
	assert_int_equal(MANY(0, TRIM, .log = flood, .offset = end_of(flood)), 0);
	expect_room();
	assert_int_equal(many_log(0, logs[39]).first_offset, end_of(logs[39]));
}

static void count_answer(struct service_append *append, void *arg)
{
	++*(unsigned *)arg;
}

/* The worst case: indexes as large as their stores are still to be written, and all their records stay. */
static void the_reserve_suffices_for_segments_of_tiny_records(void **state)
{
	static const unsigned char bytes[1000];
	uint32_t sizes[1000];
	struct sent sent;
	found((struct scene){1, 1, .foreign = true});
	many_fill(0, kept, 30, RECORD_SIZE);
	many_fill(0, flood, 150, RECORD_SIZE);
	const uint32_t tiny = many_create(0, "tiny");
	several_pass(&several, 200);
	take_the_rest();
	for (size_t i = 0; i < 1000; i++)
		sizes[i] = 1;
	do {
		const struct service_batch batch = {bytes, sizes, 1000};
		sent = (struct sent){0};
		service_append_to(many_service(0), &sent.append, &(struct service_target){tiny, SERVICE_ANYWHERE},
		                  &batch, count_answer, &sent.answers);
	} while (several_answer(&several, &sent) == 0 && end_of(tiny) < 1000000);
	assert_in_range(end_of(tiny), SEGMENT_SIZE / 10, 3 * SEGMENT_SIZE / 9);
	for (unsigned i = 0; i < 4 * SEGMENT_SIZE / 128; i++) {
		assert_int_equal(MANY(0, RETAIN, .log = kept, .retain.bytes = UINT32_MAX), 0);
		several_pass(&several, i % 32 == 0 ? 300 : 0);
	}
	struct log_span span = {tiny, 0, end_of(tiny)};
	assert_false(log_archive_lacks(several_cluster(&several, 0)->log, &span));
	assert_int_equal(MANY(0, TRIM, .log = flood, .offset = end_of(flood)), 0);
	expect_room();
}

static void a_leader_runs_no_further_ahead_than_a_full_follower_can_follow(void **state)
{
	static const unsigned char bytes[1000000];
	static struct sent sent[40];
	struct log_tail tail;
	found((struct scene){3});
	several_append(&several, 0, "opens the session");
	several.stalled[1] = several.stalled[2] = true;
	for (size_t i = 0; i < 40; i++) {
		many_send(0, &sent[i], (struct service_target){flood, SERVICE_ANYWHERE}, bytes, sizeof bytes);
		several_settle(&several);
	}
	log_tail(several_cluster(&several, 0)->log, &tail);
	assert_in_range(tail.stream_size, ROOM_AHEAD_SIZE_MAX, ROOM_AHEAD_SIZE_MAX + sizeof bytes);
	several.stalled[1] = several.stalled[2] = false;
	assert_int_equal(several_answer(&several, &sent[39]), 0);
}

/* Their entries cannot go while the records before them stay. */
static void sessions_leave_room_for_a_trim_of_the_only_log(void **state)
{
	unsigned sessions = 0;
	found((struct scene){1, 1, .foreign = true, .one_log = true});
	fill_disks();
	while (MANY(0, OPEN_SESSION, .session_key = ++sessions) > 0)
		several_settle(&several);
	assert_in_range(sessions, 500, 5000);
	assert_true(log_overflow_spent(several_cluster(&several, 0)->log));
	assert_true(MANY(0, TRIM, .offset = end_of(0)) >= 0);
	expect_room();
}

static void dead_records_in_packs_return_though_most_are_alive(void **state)
{
	struct log_archive_stat stat;
	found((struct scene){1, 1});
	const uint32_t other = many_create(0, "other");
	const uint32_t logs[] = {other, flood, kept, kept};
	for (unsigned i = 0; append(logs[i % 4], RECORD_SIZE) == 0; i++)
		assert_true(i < 1000);
	assert_int_equal(MANY(0, TRIM, .log = other, .offset = end_of(other)), 0);
	several_pass(&several, 8000);
	while (append(kept, RECORD_SIZE) == 0)
		assert_true(end_of(kept) < 1000);
	log_archive_stat(several_cluster(&several, 0)->log, &stat);
	assert_true(stat.alive_bytes > 2 * end_of(flood) * RECORD_SIZE);
	assert_int_equal(MANY(0, TRIM, .log = flood, .offset = end_of(flood)), 0);
	several_pass(&several, 8000);
	log_archive_stat(several_cluster(&several, 0)->log, &stat);
	assert_true(stat.bytes - stat.alive_bytes < SEGMENT_SIZE * 2 / 3);
	many_fill(0, kept, SEGMENT_SIZE / RECORD_SIZE, RECORD_SIZE);
	many_expect_filled(0, kept);
}

/* The leader, which keeps its segments, sends no base; the trim lies behind records that do not fit the member. */
static void a_full_member_that_the_others_do_without_learns_of_trims_and_catches_up(void **state)
{
	for (unsigned one_log = 0; one_log < 2; one_log++) {
		found((struct scene){3, 1u << 2, .one_log = one_log});
		many_fill(0, kept, 130, RECORD_SIZE);
		many_fill(0, flood, 120, RECORD_SIZE);
		while (many_log(2, kept).next_offset + 5 > end_of(kept))
			assert_int_equal(append(kept, RECORD_SIZE), 0);
		assert_true(MANY(0, TRIM, .log = flood, .offset = 120) >= 0);
		expect_room();
		several_finish(&several);
		several_init(&several);
	}
}

static void a_leader_that_is_full_alone_frees_its_disk_as_a_follower(void **state)
{
	found((struct scene){3, 1});
	many_fill(0, kept, 60, RECORD_SIZE);
	while (several_lead(&several) == 0)
		append(flood, RECORD_SIZE);
	for (unsigned i = 0; i < 20; i++)
		assert_int_equal(append(flood, RECORD_SIZE), 0);
	assert_int_equal(AT_LEADER(TRIM, .log = flood, .offset = end_of(flood)), 0);
	expect_room();
}

static bool hide_full(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type == MESSAGE_APPEND_RESULT)
		message->append_result.full = false;
	return false;
}

/* The leader hears too late that the followers are full: its last records are in the way of every command. */
static void records_that_cannot_commit_otherwise_go_into_the_overflow_store(void **state)
{
	found((struct scene){3, ALL & ~1u});
	several.filter = hide_full;
	while (room_for_records(several_cluster(&several, 1), RECORD_SIZE + 200))
		assert_int_equal(append(flood, RECORD_SIZE), 0);
	for (unsigned i = 0; i < 9; i++)
		assert_int_equal(append(flood, RECORD_SIZE), 0);
	several.filter = NULL;
	assert_int_equal(AT_LEADER(TRIM, .log = flood, .offset = end_of(flood)), 0);
	expect_room();
}

static void a_full_member_and_one_that_is_away_are_a_majority_without_room(void **state)
{
	found((struct scene){3, 1u << 1});
	several_kill(&several, 2);
	several_pass(&several, 8000);
	fill_disks();
	assert_int_equal(AT_LEADER(TRIM, .log = flood, .offset = end_of(flood)), 0);
	several_open(&several, 2);
	expect_room();
}

static size_t reserve_size(void)
{
	char path[128];
	size_t size;
	snprintf(path, sizeof path, "%s/log/reserve", several_cluster(&several, 0)->data);
	assert_non_null(memory_disk_bytes(disk_of(0), path, &size));
	return size;
}

/* It takes whatever is free between any two jobs. */
static void a_program_that_keeps_the_disk_full_does_not_get_the_reserve(void **state)
{
	found((struct scene){1, 1, .foreign = true});
	several_pass(&several, 200);
	const size_t whole = reserve_size();
	assert_true(whole > 2 * SEGMENT_SIZE);
	fill_disks();
	const uint64_t before = memory_disk_used(disk_of(0));
	struct told told = {.command = {.kind = SERVICE_TRIM, .log = flood, .offset = end_of(flood)}};
	several_tell(&several, 0, &told);
	for (unsigned i = 0; i < 100; i++) {
		do
			take_the_rest();
		while (several_step(&several));
		several_pass(&several, 100);
	}
	assert_int_equal(told.command.status, 0);
	assert_true(memory_disk_used(disk_of(0)) < before - 100 * RECORD_SIZE);
	assert_in_range(reserve_size(), whole - SEGMENT_SIZE / 8, 2 * whole);
	many_expect_filled(0, kept);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_trim_frees_a_full_disk_also_after_restarts_and_elections),
		several_test(a_new_retention_frees_a_full_disk),
		several_test(removing_or_moving_a_keep_reader_frees_a_full_disk),
		several_test(a_keep_reader_frees_a_full_disk_by_reading_however_slowly),
		several_test(a_busy_reader_does_not_keep_another_from_saving_its_place),
		several_test(the_room_that_commands_take_returns),
		several_test(it_also_returns_under_a_quota),
		several_test(retention_leaves_room_for_a_trim),
		several_test(the_reserve_suffices_for_segments_of_tiny_records),
		several_test(a_leader_runs_no_further_ahead_than_a_full_follower_can_follow),
		several_test(sessions_leave_room_for_a_trim_of_the_only_log),
		several_test(dead_records_in_packs_return_though_most_are_alive),
		several_test(a_full_member_that_the_others_do_without_learns_of_trims_and_catches_up),
		several_test(a_leader_that_is_full_alone_frees_its_disk_as_a_follower),
		several_test(records_that_cannot_commit_otherwise_go_into_the_overflow_store),
		several_test(a_full_member_and_one_that_is_away_are_a_majority_without_room),
		several_test(a_program_that_keeps_the_disk_full_does_not_get_the_reserve),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
