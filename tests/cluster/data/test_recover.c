/* A majority is gone for good, and one of the members that are left becomes a cluster of its own. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/data/origin.h"
#include "tests/cluster/crashes.h"
#include "tests/cluster/several_fixture.h"

#define RANDOM 77u

static uint64_t seed;

/* ---- What the tests do again and again ---- */

static struct cluster_recovery *open_disk(struct memory_disk *disk)
{
	struct cluster_recovery *recovery = NULL;
	struct clog_error err = {0};
	if (cluster_recovery_open(&recovery, memory_disk_door(disk), MEMBER_DATA, &err) != 0)
		fail_msg("%s", err.text);
	assert_string_equal(err.text, "");
	return recovery;
}

static void recover_disk(struct memory_disk *disk)
{
	struct cluster_recovery *recovery = open_disk(disk);
	struct clog_error err = {0};
	if (cluster_recovery_finish(recovery, 1, RANDOM, &err) != 0)
		fail_msg("%s", err.text);
	cluster_recovery_close(recovery);
}

static struct memory_disk *disk_of(size_t i)
{
	return several_member(&several, i)->memory;
}

/* A cluster of so many with three records, all of them dead but for their disks. */
static void lose(size_t count)
{
	several_found(&several, count);
	several_append(&several, 0, "a");
	several_append(&several, 1, "b");
	several_append(&several, 0, "c");
	several_agree(&several);
	several_pass(&several, CLUSTER_IDLE_MS); /* a log that is opened read-only ends at its mark */
	for (size_t i = 0; i < count; i++)
		several_kill(&several, i);
}

static void expect_alone(size_t i)
{
	const struct cluster *cluster = several_cluster(&several, i);
	assert_true(cluster_leads(cluster) && cluster_alone(cluster));
	assert_true(origin_is_recovered(cluster->machine.cluster));
	assert_int_equal(cluster->failure, 0);
}

/* ---- The way out ---- */

static void one_member_goes_on_with_all_it_has(void **state)
{
	for (size_t count = 2; count <= 3; count++) {
		lose(count);
		recover_disk(disk_of(1));
		several_open(&several, 1);
		several_settle(&several);
		expect_alone(1);
		assert_int_equal(several_append(&several, 1, "d"), 3);
		member_expect_text(several_member(&several, 1), 0, "a");
		member_expect_text(several_member(&several, 1), 2, "c");
		several_finish(&several);
		several_init(&several);
	}
}

static void what_no_majority_had_stays(void **state)
{
	struct sent sent = {0};
	several_found(&several, 2);
	several_elect(&several, 1);
	several_append(&several, 1, "both");
	several_kill(&several, 0);
	member_send_text(several_member(&several, 1), &sent, "alone");
	several_settle(&several);
	member_expect_pending(&sent);
	several_kill(&several, 1);

	struct cluster_recovery *recovery = open_disk(disk_of(1));
	const struct cluster_remains *remains = cluster_recovery_remains(recovery);
	assert_int_equal(remains->next_offset, 2);
	assert_true(remains->commit < remains->last_entry);
	cluster_recovery_close(recovery);
	recover_disk(disk_of(1));
	several_open(&several, 1);
	several_settle(&several);
	member_expect_text(several_member(&several, 1), 1, "alone");
}

/* Of three two come back, and are a majority: they are the old cluster, and nothing passes between the two. */
static void old_members_that_come_back_do_not_mix_in(void **state)
{
	lose(3);
	recover_disk(disk_of(2));
	several_open(&several, 2);
	several_settle(&several);
	several_append(&several, 2, "new");
	several_open(&several, 0);
	several_open(&several, 1);
	several_pass(&several, SEVERAL_LONG_MS);
	expect_alone(2);
	assert_int_equal(several_append(&several, 2, "newer"), 4);
	assert_int_equal(member_next(several_member(&several, 0)), 3);
	assert_int_equal(member_next(several_member(&several, 1)), 3);
	assert_int_equal(several_cluster(&several, 0)->machine.members.count, 3);
	member_expect_text(several_member(&several, 2), 3, "new");
}

static void they_join_again_with_an_empty_folder(void **state)
{
	lose(3);
	recover_disk(disk_of(1));
	several_open(&several, 1);
	several_settle(&several);
	several_append(&several, 1, "new");
	for (size_t i = 0; i < 3; i += 2) {
		several_wipe(&several, i);
		several_join(&several, i);
	}
	several_append(&several, 0, "newer");
	several_agree(&several);
	several_expect_equal(&several);
	member_expect_text(several_member(&several, 0), 0, "a");
	assert_int_equal(several_cluster(&several, 0)->machine.members.count, 3);
}

/* Of the log only the first entry gets to node 0. */
static bool lose_later_entries(struct several *all, size_t from, size_t to, struct message *message)
{
	struct log_header header;
	if (to != 0 || message->type != MESSAGE_APPEND || message->append.count == 0)
		return false;
	assert_int_equal(log_frame_peek(message->data, message->size, &header), 0);
	message->append.count = 1;
	message->size = header.size;
	return header.entry > 1;
}

static bool has_some(struct several *all, void *arg)
{
	const struct machine *machine = &several_cluster(all, 0)->machine;
	return machine->cluster != 0 && !origin_is_recovered(machine->cluster);
}

/* Until it has got to the recovery, a new member's own log says that it belongs to the old cluster. */
static void a_new_member_that_restarts_before_the_recovery_catches_up(void **state)
{
	lose(2);
	recover_disk(disk_of(1));
	several_open(&several, 1);
	several_settle(&several);
	several_wipe(&several, 0);
	several.filter = lose_later_entries;
	several_open_at(&several, 0, 1);
	several_await(&several, has_some, NULL, "a part of the log");
	several_kill(&several, 0);
	several.filter = NULL;
	several_open_at(&several, 0, 1);
	several_await_role(&several, 1, 0, SERVICE_VOTER);
	several_agree(&several);
	several_expect_equal(&several);
}

static void a_standby_votes_once_it_is_alone(void **state)
{
	several_found(&several, 2);
	assert_int_equal(several_set_role(&several, 0, 1, SERVICE_STANDBY), 0);
	several_agree(&several);
	several_kill(&several, 0);
	several_kill(&several, 1);
	recover_disk(disk_of(1));
	several_open(&several, 1);
	several_settle(&several);
	expect_alone(1);
	assert_int_equal(several_role(&several, 1, 1), SERVICE_VOTER);
}

static void a_recovered_cluster_can_be_recovered(void **state)
{
	lose(2);
	recover_disk(disk_of(1));
	several_open(&several, 1);
	several_wipe(&several, 0);
	several_join(&several, 0);
	const uint64_t first = several_cluster(&several, 0)->machine.cluster;
	several_kill(&several, 1);
	several_kill(&several, 0);
	recover_disk(disk_of(0));
	several_open(&several, 0);
	several_open(&several, 1);
	several_pass(&several, SEVERAL_LONG_MS);
	expect_alone(0);
	assert_true(origin_follows(several_cluster(&several, 0)->machine.cluster, first));
	assert_false(cluster_leads(several_cluster(&several, 1)));
}

static void no_member_can_ask_for_a_recovery(void **state)
{
	unsigned char data[CONTROL_SIZE];
	several_found(&several, 2);
	const uint64_t cluster = several_cluster(&several, 0)->machine.cluster;
	const struct control control = {.type = CONTROL_RECOVER, .cluster = origin_recovered(cluster, RANDOM)};
	const struct message message = {.type = MESSAGE_CONTROL,
	                                .term = core_term(several_cluster(&several, 0)->core),
	                                .request = {.number = 1000},
	                                .data = data,
	                                .size = control_encode(&control, data)};
	several_forge(&several, 1, 0, &message);
	several_settle(&several);
	assert_int_equal(several_cluster(&several, 0)->machine.cluster, cluster);
	assert_int_equal(several_cluster(&several, 0)->failure, 0);
}

/* ---- What is shown, and what is refused ---- */

static void it_shows_what_the_member_has(void **state)
{
	struct log_tail tail;
	several_found(&several, 3);
	several_append(&several, 0, "a");
	several_agree(&several);
	const struct cluster *cluster = several_cluster(&several, 2);
	log_tail(cluster->log, &tail);
	const uint64_t time_ns = cluster->applied.time_ns;
	several_kill(&several, 2);
	memory_disk_put(disk_of(2), MEMBER_DATA "/heard", "01797566279\n", 12);

	struct cluster_recovery *recovery = open_disk(disk_of(2));
	const struct cluster_remains *remains = cluster_recovery_remains(recovery);
	assert_string_equal(remains->name, "m2");
	assert_string_equal(remains->cluster, "clog");
	assert_int_equal(remains->member_count, 3);
	assert_string_equal(remains->members[remains->self].name, "m2");
	assert_int_equal(remains->last_entry, tail.entry);
	assert_int_equal(remains->last_term, tail.term);
	assert_int_equal(remains->next_offset, 1);
	assert_int_equal(remains->time_ns, time_ns);
	assert_int_equal(remains->heard_s, 1797566279);
	assert_int_equal(remains->damage, 0);
	assert_false(remains->unfinished);
	cluster_recovery_close(recovery);

	/* What a power cut may leave of that file is no time. */
	static const char *const texts[] = {"", "0179", "0179756627\n\n", "\0\0\0\0\0\0\0\0\0\0\0\0", "-1797566279\n"};
	for (size_t i = 0; i < 5; i++) {
		memory_disk_put(disk_of(2), MEMBER_DATA "/heard", texts[i], i == 3 ? 12 : strlen(texts[i]));
		recovery = open_disk(disk_of(2));
		assert_int_equal(cluster_recovery_remains(recovery)->heard_s, 0);
		cluster_recovery_close(recovery);
	}
}

static void damage_is_told_of_before_anything_is_done(void **state)
{
	lose(2);
	size_t size;
	const char *store = MEMBER_DATA "/log/00000000000000000001.store";
	const unsigned char *bytes = memory_disk_bytes(disk_of(1), store, &size);
	const unsigned char *record = memmem(bytes, size, "m0", 2);
	assert_non_null(record);
	const unsigned char other = record[0] ^ 1;
	memory_disk_poke(disk_of(1), store, (size_t)(record - bytes), &other, 1);
	struct cluster_recovery *recovery = open_disk(disk_of(1));
	assert_int_equal(cluster_recovery_check(recovery, NULL), 0);
	assert_true(cluster_recovery_remains(recovery)->damage > 0);
	cluster_recovery_close(recovery);
}

static void a_member_on_probation_is_told_of(void **state)
{
	struct vote vote = {0};
	lose(2);
	struct log_disk *door = memory_disk_door(disk_of(1));
	assert_int_equal(vote_load(&vote, door, MEMBER_DATA, NULL), 0);
	vote.probation = true;
	assert_int_equal(vote_save(&vote, door, MEMBER_DATA, NULL), 0);
	struct cluster_recovery *recovery = open_disk(disk_of(1));
	assert_true(cluster_recovery_remains(recovery)->probation);
	cluster_recovery_close(recovery);
	recover_disk(disk_of(1));
	several_open(&several, 1);
	several_settle(&several);
	expect_alone(1);
	assert_false(probation_on(several_cluster(&several, 1)));
}

static void expect_refused(struct memory_disk *disk, const char *data, int status, const char *words)
{
	struct cluster_recovery *recovery;
	struct clog_error err = {0};
	const uint64_t before = memory_disk_hash(disk);
	assert_int_equal(cluster_recovery_open(&recovery, memory_disk_door(disk), data, &err), status);
	assert_non_null(strstr(err.text, words));
	assert_int_equal(memory_disk_hash(disk), before);
}

static void a_folder_that_is_in_use_or_has_nothing_is_refused(void **state)
{
	several_found(&several, 1);
	expect_refused(disk_of(0), MEMBER_DATA, -EBUSY, "in use by clogd; stop it first");
	expect_refused(disk_of(0), "elsewhere", -ENOENT, "is not a clog data folder");
	/* One that never got to its cluster. */
	several_isolate(&several, 1, true);
	several_open_at(&several, 1, 0);
	several_settle(&several);
	several_kill(&several, 1);
	expect_refused(disk_of(1), MEMBER_DATA, -ENODATA, "empty");
}

/* ---- Crashes and faults ---- */

struct watched {
	struct dice dice;
	struct log_tail before; /* the log's end before the recovery */
	unsigned ends, old, half, done;
};

/* Gives the disk of the one that is left, whose name is a lone member's. */
static struct memory_disk *lose_one_of_two(void)
{
	several_add(&several);
	several_add(&several);
	snprintf(several.nodes[1].name, sizeof several.nodes[1].name, MEMBER_NAME);
	lose(2);
	return disk_of(1);
}

/* Takes the disk. */
static void expect_recoverable(struct memory_disk *disk)
{
	struct member member;
	member_init_on(&member, disk, 4);
	recover_disk(disk);
	member_open(&member);
	host_settle(&member.host);
	assert_true(cluster_leads(member.cluster) && cluster_alone(member.cluster));
	assert_int_equal(member_next(&member), 3);
	member_expect_text(&member, 2, "c");
	assert_int_equal(member_append_text(&member, "d"), 3);
	member_finish(&member);
}

/* Whatever is left is the old member with its old log, or does not start, or is the new cluster; and can be
 * recovered. */
static void check_end(struct memory_disk *disk, const char *how, void *arg)
{
	struct watched *watched = arg;
	struct member member;
	struct clog_error err = {0};
	struct log_tail tail;
	member_init_on(&member, memory_disk_clone(disk), 3);
	const int rc = member_try_open(&member, &err);
	if (rc != 0) {
		assert_int_equal(rc, -EBADMSG);
		assert_non_null(strstr(err.text, "clog recover"));
		watched->half++;
	} else if (cluster_leads(member.cluster)) {
		assert_true(cluster_alone(member.cluster) && origin_is_recovered(member.cluster->machine.cluster));
		watched->done++;
	} else {
		log_tail(member.cluster->log, &tail);
		assert_int_equal(tail.entry, watched->before.entry);
		assert_int_equal(tail.chain, watched->before.chain);
		assert_int_equal(member.cluster->machine.members.count, 2);
		watched->old++;
	}
	member_finish(&member);
	expect_recoverable(memory_disk_clone(disk));
}

static void watch(struct memory_disk *disk, enum memory_call call, const char *path, void *arg)
{
	struct watched *watched = arg;
	watched->ends += crashes_each(disk, &watched->dice, 0, check_end, watched);
}

static void a_recovery_that_is_interrupted_anywhere_can_be_run_again(void **state)
{
	struct watched watched = {0};
	dice_init(&watched.dice, seed);
	struct memory_disk *disk = lose_one_of_two();
	struct cluster_recovery *recovery = open_disk(disk);
	memory_disk_settle(disk);
	struct log *log;
	const struct log_options options = {
		.disk = memory_disk_door(disk), .path = MEMBER_DATA "/log", .read_only = true};
	assert_int_equal(log_open(&log, &options, NULL), 0);
	log_tail(log, &watched.before);
	log_close(log);
	memory_disk_watch(disk, watch, &watched);
	assert_int_equal(cluster_recovery_finish(recovery, 1, RANDOM, NULL), 0);
	memory_disk_watch(disk, NULL, NULL);
	cluster_recovery_close(recovery);
	watched.ends += crashes_each(disk, &watched.dice, 0, check_end, &watched);
	printf("recover: %u ends: %u old, %u half, %u done\n", watched.ends, watched.old, watched.half, watched.done);
	assert_true(watched.old > 0 && watched.half > 0 && watched.done > 0);
}

/* What was told to be done is done, also after a power cut. */
static void expect_done(struct memory_disk *disk)
{
	struct watched watched = {0};
	dice_init(&watched.dice, seed);
	const unsigned ends = crashes_each(disk, &watched.dice, 0, check_end, &watched);
	assert_true(ends > 0);
	assert_int_equal(watched.done, ends);
}

/* Returns whether there was such a call. */
static bool fail_call(const struct memory_disk *left, unsigned nth, unsigned *failed)
{
	struct memory_disk *disk = memory_disk_clone(left);
	struct faulty_disk *faulty = faulty_disk_create(memory_disk_door(disk));
	struct cluster_recovery *recovery = NULL;
	struct clog_error err = {0};
	faulty_disk_lose_synced(faulty, memory_disk_fail_sync);
	faulty_disk_fail(faulty, FAULTY_ANY, nth, -EIO, FAULTY_ONCE);
	int rc = cluster_recovery_open(&recovery, faulty_disk_door(faulty), MEMBER_DATA, &err);
	if (rc == 0)
		rc = cluster_recovery_finish(recovery, 1, RANDOM, &err);
	cluster_recovery_close(recovery);
	const bool fired = faulty_disk_fired(faulty);
	assert_int_equal(memory_disk_handles(disk), 0);
	faulty_disk_destroy(faulty);
	if (rc == 0) {
		expect_done(disk);
	} else {
		assert_true(fired);
		assert_string_not_equal(err.text, "");
		++*failed;
	}
	expect_recoverable(disk);
	return fired;
}

static void a_recovery_whose_disk_fails_once_can_be_run_again(void **state)
{
	const struct memory_disk *left = lose_one_of_two();
	unsigned nth = 1, failed = 0;
	while (fail_call(left, nth, &failed))
		nth++;
	printf("recover: %u calls, %u of them needed\n", nth - 1, failed);
	assert_true(failed > 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(one_member_goes_on_with_all_it_has),
		several_test(what_no_majority_had_stays),
		several_test(old_members_that_come_back_do_not_mix_in),
		several_test(they_join_again_with_an_empty_folder),
		several_test(a_new_member_that_restarts_before_the_recovery_catches_up),
		several_test(a_standby_votes_once_it_is_alone),
		several_test(a_recovered_cluster_can_be_recovered),
		several_test(no_member_can_ask_for_a_recovery),
		several_test(it_shows_what_the_member_has),
		several_test(damage_is_told_of_before_anything_is_done),
		several_test(a_member_on_probation_is_told_of),
		several_test(a_folder_that_is_in_use_or_has_nothing_is_refused),
		several_test(a_recovery_that_is_interrupted_anywhere_can_be_run_again),
		several_test(a_recovery_whose_disk_fails_once_can_be_run_again),
	};
	seed = dice_seed("recover");
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
