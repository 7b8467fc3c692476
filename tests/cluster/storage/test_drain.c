/* Consumers drain a full disk: at full speed, past records that need a dead letter, and also if they start only
 * then. */
#include "log/space.h"
#include "tests/cluster/many.h"
#include "tests/disk/memory.h"
#include "tests/service/say_ok.h"

#define SEGMENT_SIZE (512u << 10) /* from this size on, an overflow store is an eighth of a segment */
#define DISK_SIZE ((uint64_t)10 * SEGMENT_SIZE)
#define RECORD_SIZE 20000u
#define WORKERS 8u
#define ALL 7u

struct scene {
	size_t count;
	unsigned limited; /* a bit for each member; 0 leads at first */
	bool foreign;     /* another program takes what clog leaves free */
};

/* The workers of one reader. */
struct team {
	uint32_t reader;
	unsigned poison; /* every so-manyth record fails, from the first one on; 0: none */
	struct service_take takes[WORKERS];
};

static struct scene scene;
static uint32_t jobs, dead;
static uint64_t last_token;

#define AT_LEADER(KIND, ...) MANY(several_lead(&several), KIND, __VA_ARGS__)

static struct service_log log_of(uint32_t log)
{
	return many_log(several_lead(&several), log);
}

static uint64_t place_of(uint32_t id)
{
	struct service_reader reader;
	assert_int_equal(service_reader(many_service(several_lead(&several)), id, &reader), 0);
	return reader.offset;
}

static uint64_t now_ms(void)
{
	return cluster_now(several_cluster(&several, 0));
}

/* A record begins with its offset. */
static int append(uint32_t log, uint32_t size)
{
	static uint64_t bytes[RECORD_SIZE / sizeof(uint64_t)];
	struct sent sent;
	bytes[0] = log_of(log).next_offset;
	many_send(several_lead(&several), &sent, (struct service_target){log, bytes[0]}, bytes, size);
	const int status = several_answer(&several, &sent);
	several_settle(&several);
	return status;
}

static void limit_disks(bool to_what_is_used)
{
	for (size_t i = 0; i < scene.count; i++) {
		struct memory_disk *disk = several_member(&several, i)->memory;
		if ((scene.limited >> i & 1) != 0)
			memory_disk_set_capacity(disk, to_what_is_used ? memory_disk_used(disk) : DISK_SIZE);
	}
}

static void fill(uint32_t log)
{
	for (unsigned count = 0, refusals = 0; refusals < 3; count++) {
		const int status = append(log, RECORD_SIZE);
		assert_true(count < 1000 && (status == 0 || status == -ENOSPC));
		refusals = status == 0 ? 0 : refusals + 1;
		several_pass(&several, status == 0 ? 0 : 700);
	}
	while (append(log, 1000) == 0)
		continue;
	limit_disks(scene.foreign);
}

static void create_logs(void)
{
	jobs = many_create(0, "jobs");
	dead = many_create(0, "dead");
	assert_int_equal(MANY(0, RETAIN, .log = jobs, .retain.bytes = 1), 0);
}

static uint32_t create_reader(const char *name, bool keep)
{
	const int64_t id = AT_LEADER(CREATE_READER, .log = jobs, .name = name);
	assert_true(id > 0);
	assert_int_equal(AT_LEADER(KEEP_READER, .log = jobs, .reader = (uint32_t)id, .on = keep), 0);
	return (uint32_t)id;
}

static void create_team(struct team *team, const char *name, bool keep, unsigned poison)
{
	*team = (struct team){.reader = create_reader(name, keep), .poison = poison};
	assert_int_equal(AT_LEADER(DELIVERY, .log = jobs, .reader = team->reader,
	                           .delivery = {.in_flight = WORKERS, .attempts = 1, .dead_letter = dead}),
	                 0);
}

static void ignore_take(struct service_take *take, void *arg)
{
}

/* Each worker takes its next step, at its own member. */
static void work(struct team *team)
{
	for (size_t i = WORKERS; i-- > 0;) {
		struct service *service = many_service(i % scene.count);
		struct service_take *take = &team->takes[i];
		const bool in_hand = take->token != 0 && take->state == SERVICE_TAKE_IN_HAND;
		if (in_hand && (team->poison == 0 || take->offset % team->poison != 0)) {
			say_ok(service, take);
		} else if (take->token == 0 || in_hand || take->state == SERVICE_TAKE_OVER) {
			if (take->token != 0)
				service_take_end(service, take, SERVICE_TAKE_FAILED);
			*take = (struct service_take){.reader = team->reader, .token = ++last_token};
			assert_int_equal(service_take(service, take, ignore_take, NULL), 0);
		}
	}
	several_settle(&several);
}

/* Until neither reader has moved for 5 s. The second team may be NULL. */
static void drain(struct team *team, struct team *other)
{
	for (uint64_t before = 0, moved_ms = now_ms(); now_ms() < moved_ms + 5000; several_pass(&several, 20)) {
		work(team);
		if (other != NULL)
			work(other);
		const uint64_t places = place_of(team->reader) + (other != NULL ? place_of(other->reader) : 0);
		moved_ms = places != before ? now_ms() : moved_ms;
		before = places;
	}
}

/* Every member has each poison record in the dead-letter log, so many times. */
static void expect_dead_letters(unsigned poison, unsigned times)
{
	several_agree(&several);
	for (size_t at = 0; at < scene.count; at++) {
		unsigned copies[1000] = {0};
		for (uint64_t offset = 0; offset < log_of(dead).next_offset; offset++) {
			struct service_read read = {.kind = SERVICE_RECORD, .log = dead, .offset = offset};
			uint64_t original;
			assert_int_equal(many_read(at, &read), 0);
			memcpy(&original, read.data, sizeof original);
			assert_true(original < 1000);
			copies[original]++;
		}
		for (uint64_t offset = 0; offset < log_of(jobs).next_offset; offset++)
			assert_int_equal(copies[offset], offset % poison == 0 ? times : 0);
	}
}

static void expect_room(void)
{
	several_pass(&several, 8000);
	for (unsigned i = 0; i < SEGMENT_SIZE / RECORD_SIZE; i++)
		assert_int_equal(append(SERVICE_DEFAULT_LOG, RECORD_SIZE), 0);
	several_agree(&several);
}

static void trim(uint32_t log)
{
	assert_true(AT_LEADER(TRIM, .log = log, .offset = log_of(log).next_offset) >= 0);
}

static void found(struct scene wanted)
{
	scene = wanted;
	print_message("%zu members, full %u, foreign %d\n", scene.count, scene.limited, scene.foreign);
	several.options.segment_size = several.options.reserve_size = SEGMENT_SIZE;
	several_found(&several, scene.count);
	limit_disks(false);
}

static void in_scenes(void (*story)(void))
{
	static const struct scene disks[] = {{1, 1}, {3, ALL}, {3, ALL & ~1u}};
	for (unsigned i = 0; i < 6; i++) {
		found((struct scene){disks[i % 3].count, disks[i % 3].limited, i >= 3});
		story();
		several_finish(&several);
		several_init(&several);
	}
}

/* ---- Dead letters ---- */

static void some_poison(void)
{
	static struct team team;
	create_logs();
	create_team(&team, "work", true, 20);
	fill(jobs);
	drain(&team, NULL);
	expect_dead_letters(20, 1);
	expect_room();
}

static void workers_free_a_full_disk_past_poison_records(void **state)
{
	in_scenes(some_poison);
}

static void a_leader_whose_reserve_is_too_small_for_dead_letters_hands_over(void **state)
{
	static const char rest[SEGMENT_SIZE / 4];
	static struct team team;
	found((struct scene){3, ALL, true});
	create_logs();
	create_team(&team, "work", true, 1);
	fill(jobs);
	/* Another program has taken most of the leader's reserve. */
	const size_t leader = several_lead(&several);
	several_kill(&several, leader);
	memory_disk_put(several_member(&several, leader)->memory, "data/log/reserve", rest, sizeof rest);
	limit_disks(true);
	several_open(&several, leader);
	several_elect(&several, leader);
	/* Not at once: a reserve that moves have used up comes back, and an election would interrupt them. */
	for (unsigned waited_ms = 0; waited_ms < CLUSTER_DEADLINE_MS / 2; waited_ms += 20) {
		work(&team);
		assert_int_equal(several_lead(&several), leader);
		several_pass(&several, 20);
	}
	drain(&team, NULL);
	assert_int_not_equal(several_lead(&several), leader);
	assert_int_equal(place_of(team.reader), log_of(jobs).next_offset);
}

static void only_poison(void)
{
	static struct team team;
	create_logs();
	create_team(&team, "work", true, 1);
	fill(jobs);
	assert_true(log_of(jobs).stream_end > (uint64_t)4 * SEGMENT_SIZE);
	drain(&team, NULL);
	expect_dead_letters(1, 1);
	trim(dead);
	expect_room();
}

static void far_more_dead_letters_than_the_reserve_holds_are_all_made(void **state)
{
	in_scenes(only_poison);
}

static void by_age(void)
{
	static struct team team;
	create_logs();
	create_team(&team, "work", true, 1);
	assert_int_equal(MANY(0, RETAIN, .log = jobs, .retain.time_ns = 160000000000u), 0);
	fill(jobs);
	several_pass(&several, 200000);
	drain(&team, NULL);
	expect_dead_letters(1, 1);
}

/* Retention looks at such a limit every 10 s, unless a reader holds it back. */
static void retention_by_age_follows_the_reader_at_once(void **state)
{
	found((struct scene){1, 1, true});
	by_age();
}

static void idle_copies_first(void)
{
	static struct team audit, team;
	create_logs();
	create_team(&audit, "audit", false, 1);
	create_team(&team, "work", true, 1);
	fill(jobs);
	drain(&audit, NULL);
	assert_in_range(log_of(dead).next_offset, 1, log_of(jobs).next_offset / 2);
	assert_int_equal(AT_LEADER(REMOVE_READER, .log = jobs, .reader = audit.reader), 0);
	drain(&team, NULL);
	assert_int_equal(place_of(team.reader), log_of(jobs).next_offset);
}

static void dead_letters_that_free_nothing_leave_room_for_those_that_do(void **state)
{
	in_scenes(idle_copies_first);
}

/* Each record needs two copies, which no disk of this size can hold. */
static void twice_the_disk(void)
{
	static struct team one, other;
	create_logs();
	create_team(&one, "one", true, 1);
	create_team(&other, "other", true, 1);
	fill(jobs);
	drain(&one, &other);
	assert_true(place_of(one.reader) < log_of(jobs).next_offset);
	assert_int_equal(log_of(dead).next_offset, place_of(one.reader) + place_of(other.reader));
	for (unsigned i = 0; i < SEGMENT_SIZE / 128; i++) {
		assert_int_equal(AT_LEADER(RETAIN, .log = dead, .retain.bytes = UINT32_MAX), 0);
		several_pass(&several, i % 32 == 0 ? 300 : 0);
	}
	for (unsigned i = 0; i < 3; i++) {
		trim(dead);
		drain(&one, &other);
	}
	assert_int_equal(log_of(dead).next_offset, 2 * log_of(jobs).next_offset);
}

static void dead_letters_never_take_the_room_that_commands_need(void **state)
{
	in_scenes(twice_the_disk);
}

static void dead_letters_go_on_over_restarts_and_elections(void **state)
{
	static struct team team;
	found((struct scene){3, ALL, true});
	create_logs();
	create_team(&team, "work", true, 1);
	fill(jobs);
	for (size_t at = 0; at < 3; at++) {
		for (unsigned i = 0; i < 10; i++) {
			work(&team);
			several_pass(&several, 20);
		}
		several_elect(&several, at);
		several_kill(&several, at);
		for (size_t i = at; i < WORKERS; i += 3)
			team.takes[i].token = 0;
		several_open(&several, at);
		several_pass(&several, 4000);
	}
	assert_in_range(place_of(team.reader), 1, log_of(jobs).next_offset - 1);
	drain(&team, NULL);
	expect_dead_letters(1, 1);
}

static bool hide_headroom(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type == MESSAGE_APPEND_RESULT)
		message->append_result.headroom = 0;
	return false;
}

static void full_followers_of_the_last_version_get_no_dead_letters(void **state)
{
	static struct team team;
	found((struct scene){3, ALL & ~1u});
	several.filter = hide_headroom;
	create_logs();
	create_team(&team, "work", true, 1000);
	fill(jobs);
	drain(&team, NULL);
	assert_int_equal(log_of(dead).next_offset, 0);
	several.filter = NULL;
	drain(&team, NULL);
	expect_dead_letters(1000, 1);
}

/* ---- Speed: time stands still while these consumers work ---- */

static void ignore_hold(struct service_hold *hold, void *arg)
{
}

static void take_some(uint32_t reader)
{
	static struct team team;
	team = (struct team){.reader = reader};
	for (unsigned i = 0; i < 100 && place_of(reader) == 0; i++) {
		work(&team);
		several_pass(&several, 20);
	}
	for (unsigned i = 0; i < 40; i++)
		work(&team);
	assert_true(place_of(reader) >= 20);
}

static void hold_some(uint32_t reader)
{
	static struct service_hold hold;
	struct service *service = many_service(scene.count - 1);
	hold = (struct service_hold){.token = 1, .reader = reader};
	assert_int_equal(service_hold(service, &hold, ignore_hold, NULL), 0);
	several_pass(&several, 100);
	for (uint64_t offset = 1; offset <= 20; offset++) {
		service_acknowledge(service, &hold, offset);
		service_commit_place(service, &hold);
		several_settle(&several);
		assert_int_equal(place_of(reader), offset);
	}
}

static void commit_some(void)
{
	for (uint64_t offset = 1; offset <= 20; offset++) {
		struct service_commit commit = {.log = jobs, .offset = offset};
		struct service_state state;
		service_state(many_service(several_lead(&several)), &state);
		assert_true(AT_LEADER(COMMIT, .name = "group", .commit = {&commit, 1, state.term}) >= 0);
		assert_int_equal(commit.status, 0);
	}
}

static void fill_at_level_1(void)
{
	jobs = SERVICE_DEFAULT_LOG;
	fill(jobs);
	/* Commands take what was too little for a record. */
	for (unsigned i = 0; i < 20; i++)
		assert_true(AT_LEADER(RETAIN, .log = jobs) >= 0);
	assert_int_equal(AT_LEADER(CREATE_LOG, .name = "new"), -ENOSPC);
	assert_int_equal(AT_LEADER(NEW_PRODUCER, .log = 0), -ENOSPC);
	assert_int_equal(catalog_level(&several_cluster(&several, 0)->machine.logs), 1);
}

static void readers_start(void)
{
	fill_at_level_1();
	hold_some(create_reader("hold", true));
	take_some(create_reader("take", true));
}

static void holds_and_takes_start_on_a_full_disk_at_level_1_and_are_not_slowed(void **state)
{
	in_scenes(readers_start);
}

static void group_starts(void)
{
	fill_at_level_1();
	commit_some();
}

static void a_group_starts_on_a_full_disk_at_level_1_and_no_commit_is_refused(void **state)
{
	in_scenes(group_starts);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(workers_free_a_full_disk_past_poison_records),
		several_test(a_leader_whose_reserve_is_too_small_for_dead_letters_hands_over),
		several_test(far_more_dead_letters_than_the_reserve_holds_are_all_made),
		several_test(retention_by_age_follows_the_reader_at_once),
		several_test(dead_letters_that_free_nothing_leave_room_for_those_that_do),
		several_test(dead_letters_never_take_the_room_that_commands_need),
		several_test(dead_letters_go_on_over_restarts_and_elections),
		several_test(full_followers_of_the_last_version_get_no_dead_letters),
		several_test(holds_and_takes_start_on_a_full_disk_at_level_1_and_are_not_slowed),
		several_test(a_group_starts_on_a_full_disk_at_level_1_and_no_commit_is_refused),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
