/* Space comes back among many logs, and the archive stays whole. */
#include "base/observe/metrics.h"
#include "tests/cluster/many.h"
#include "tests/disk/dice.h"

#include <endian.h>

#define SEGMENT_SIZE (64u << 10)

static uint32_t quiet, busy;

static struct log_archive_stat archive_of(size_t at)
{
	struct log_archive_stat stat;
	log_archive_stat(several_cluster(&several, at)->log, &stat);
	return stat;
}

static struct log_stat stores_of(size_t at)
{
	struct log_stat stat;
	log_stat(several_cluster(&several, at)->log, &stat);
	return stat;
}

static void found(size_t count)
{
	several_found(&several, count);
	many_fill(0, 0, 3, 50);
	quiet = many_create(0, "quiet");
	busy = many_create(0, "busy");
	assert_int_equal(MANY(0, RETAIN, .log = busy, .retain.bytes = 4000), 0);
}

static void churn(unsigned rounds)
{
	for (unsigned i = 0; i < rounds; i++) {
		many_fill(0, quiet, 1, 20);
		many_fill(0, busy, 3, 2000);
		several_pass(&several, 200);
	}
	several_pass(&several, 1000);
}

static void expect_all(size_t at)
{
	const uint32_t logs[] = {0, quiet, busy};
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(many_log(at, logs[i]).first_offset, many_log(0, logs[i]).first_offset);
		assert_int_equal(many_log(at, logs[i]).next_offset, many_log(0, logs[i]).next_offset);
		many_expect_filled(at, logs[i]);
	}
}

static void a_quiet_log_does_not_keep_the_segments_of_a_busy_one(void **state)
{
	found(3);
	churn(60);
	several_kill(&several, 1);
	several_open(&several, 1);
	several_agree(&several);
	for (size_t i = 0; i < 3; i++) {
		assert_in_range(stores_of(i).segments, 1, 5);
		assert_int_equal(many_log(i, quiet).first_offset, 0);
		expect_all(i);
	}
	assert_int_equal(MANY(0, TRIM, .log = quiet, .offset = 60), 0);
	assert_int_equal(several_trim(&several, 0, 3), 0);
	several_pass(&several, 500);
	assert_int_equal(archive_of(1).packs, 0);
}

static void a_member_that_was_away_and_a_new_one_get_the_archive(void **state)
{
	found(3);
	churn(10);
	several_kill(&several, 2);
	churn(40);
	several_open(&several, 2);
	several_lose(&several, 0, MESSAGE_REFILL_RESULT, 1);
	several_join(&several, 3);
	several_agree(&several);
	for (size_t i = 2; i < 4; i++) {
		assert_true(several.nodes[i].received[MESSAGE_REFILL_RESULT] > 0);
		expect_all(i);
	}
}

/* Before each message, node 2 gets a part of an answer about damaged entries. Loses lost_count about the archive. */
static bool answer_in_parts(struct several *all, size_t from, size_t to, struct message *message)
{
	struct message part = *message;
	part.type = MESSAGE_FETCH_RESULT;
	if (to == 2)
		cluster_arriving(several_cluster(all, to), &part);
	const bool lost = message->type == MESSAGE_REFILL_RESULT && all->lost_count > 0;
	all->lost_count -= lost;
	return lost;
}

static void other_answers_do_not_keep_it_from_asking_again(void **state)
{
	found(3);
	several_kill(&several, 2);
	churn(40);
	several.lost_count = 1;
	several.filter = answer_in_parts;
	several_open(&several, 2);
	several_agree(&several);
	assert_int_equal(several.lost_count, 0);
	expect_all(2);
}

static void damage_is_repaired_from_the_archive_of_another_member(void **state)
{
	struct sent sent;
	found(3);
	const uint32_t rare = many_create(0, "rare");
	many_send_text(0, &sent, rare, "precious");
	several_answer(&several, &sent);
	/* One member finds it only when it archives, and the others have no frames any more. */
	many_rot(2, ".store", "precious", 0);
	several_lose(&several, 2, MESSAGE_FETCH, 1000);
	churn(30);
	many_rot(1, ".pack", "precious", 0);
	assert_int_equal(many_read(1, &(struct service_read){SERVICE_RECORD, rare}), -EIO);
	several_pass(&several, 3000);
	for (size_t i = 1; i < 3; i++) {
		many_expect_text(i, rare, 0, "precious");
		assert_in_range(stores_of(i).segments, 1, 5);
	}
}

/* Each disk has room for so many segments besides its reserve. */
static int say_space(struct log_disk *disk, const char *path, uint64_t *size)
{
	size_t at = 0;
	while (several_member(&several, at)->host.door.disk != disk)
		at++;
	*size = CLUSTER_RESERVE_SIZE + (6 - (uint64_t)stores_of(at).segments) * several.options.segment_size -
	        archive_of(at).bytes;
	return 0;
}

static void ignore(struct service_hold *hold, void *arg)
{
}

static void a_reader_that_has_filled_the_disks_frees_them_by_reading(void **state)
{
	static const char record[10000];
	static struct service_hold hold = {.token = 1};
	struct sent sent;
	several.options.segment_size = 4 * SEGMENT_SIZE;
	found(3);
	hold.reader = (uint32_t)MANY(0, CREATE_READER, .log = busy, .name = "slow");
	assert_int_equal(MANY(0, KEEP_READER, .log = busy, .reader = hold.reader, .on = true), 0);
	for (size_t i = 0; i < 3; i++)
		several_member(&several, i)->host.door.disk->space = say_space;
	do
		many_send(0, &sent, (struct service_target){busy, SERVICE_ANYWHERE}, record, sizeof record);
	while (several_answer(&several, &sent) == 0 && sent.append.first_offset < 1000);
	member_expect_status(&sent, -ENOSPC);
	assert_int_equal(MANY(0, CREATE_LOG, .name = "more"), -ENOSPC);
	assert_int_equal(service_hold(many_service(1), &hold, ignore, NULL), 0);
	several_pass(&several, 1000);
	assert_true(hold.held);
	service_acknowledge(many_service(1), &hold, 40);
	several_pass(&several, 4000);
	assert_int_equal(many_log(2, busy).first_offset, 40);
	many_fill(0, quiet, 5, sizeof record);
	many_expect_filled(2, 0);
}

/* ---- Shapes of load ---- */

struct load {
	struct {
		uint32_t id, weight, size;
	} logs[12];
	size_t count;
	uint64_t weights, written;
};

static void shape(struct load *load, struct dice *dice)
{
	*load = (struct load){.count = 2 + dice_below(dice, 11)};
	for (size_t i = 0; i < load->count; i++) {
		const char name[] = {(char)('a' + i), '\0'};
		load->logs[i].id = many_create(0, name);
		load->logs[i].size = 1000 + (uint32_t)dice_below(dice, 3000);
		load->weights += load->logs[i].weight = 1u << dice_below(dice, 9);
		if (!dice_once_in(dice, 4))
			MANY(0, RETAIN, .log = load->logs[i].id, .retain.bytes = 4096u << dice_below(dice, 9));
	}
}

/* Returns how many times what is alive the disk held at most, beyond three segments. */
static double run(struct load *load, struct dice *dice)
{
	double worst = 0;
	for (unsigned round = 1; round <= 3000; round++) {
		size_t i = 0;
		for (uint64_t pick = dice_below(dice, load->weights); pick >= load->logs[i].weight; i++)
			pick -= load->logs[i].weight;
		many_fill(0, load->logs[i].id, 1, load->logs[i].size);
		load->written += load->logs[i].size;
		if (dice_once_in(dice, 1000))
			MANY(0, TRIM, .log = load->logs[i].id, .offset = many_log(0, load->logs[i].id).next_offset);
		if (round % 20 != 0)
			continue;
		several_pass(&several, 400);
		uint64_t alive = 1;
		for (i = 0; i < load->count; i++)
			alive += many_log(0, load->logs[i].id).stream_end - many_log(0, load->logs[i].id).stream_begin;
		const double held = ((double)(stores_of(0).bytes + archive_of(0).bytes) - 3 * SEGMENT_SIZE) /
		                    (double)alive;
		worst = held > worst ? held : worst;
	}
	return worst;
}

static void the_disk_holds_twice_what_is_alive_at_most_and_old_bytes_are_copied_about_once(void **state)
{
	struct dice dice;
	double most_held = 0, most_copied = 0, all_copied = 0;
	const unsigned shapes = dice_soak() ? 100 : 12;
	dice_init(&dice, dice_seed("reclaim"));
	for (unsigned i = 0; i < shapes; i++) {
		struct load load;
		const uint64_t before = (uint64_t)metrics_value(OBSERVE_ARCHIVED_BYTES);
		several.options.segment_size = SEGMENT_SIZE;
		several_found(&several, 1);
		shape(&load, &dice);
		const double held = run(&load, &dice);
		const double copied = (double)((uint64_t)metrics_value(OBSERVE_ARCHIVED_BYTES) - before) /
		                      (double)load.written;
		for (size_t k = 0; k < load.count; k++)
			many_expect_filled(0, load.logs[k].id);
		most_held = held > most_held ? held : most_held;
		most_copied = copied > most_copied ? copied : most_copied;
		all_copied += copied;
		several_finish(&several);
		several_init(&several);
	}
	print_message(
		"%u shapes: held at most %.2f times what is alive; copied %.2f of what was written, at most %.2f\n",
		shapes, most_held, all_copied / shapes, most_copied);
	assert_true(most_held <= 2);
	assert_true(most_copied <= 1 && all_copied > 0);
}

/* Lets the stalled follower write all that it has, but do only one chore. */
static void do_one_chore(size_t at)
{
	struct host *host = &several_member(&several, at)->host;
	several_pass(&several, 200);
	while ((host_run_write(host) && host_end_write(host)) || (host_run_read(host, 0) && host_end_read(host, 0)))
		several_settle(&several);
	if (host_run_chore(host))
		host_end_chore(host);
}

static void a_disk_that_always_has_a_segment_to_seal_still_archives(void **state)
{
	found(3);
	churn(2);
	assert_int_equal(archive_of(2).packs, 0);
	several.stalled[2] = true;
	for (unsigned i = 0; i < 40; i++) {
		many_fill(0, busy, 1, i % 2 == 0 ? several.options.segment_size : 1);
		do_one_chore(2);
	}
	several.stalled[2] = false;
	assert_int_not_equal(archive_of(2).packs, 0);
}

static bool is_fetching(struct several *all, void *arg)
{
	return all->nodes[2].received[MESSAGE_REFILL_RESULT] > 0;
}

/* Nothing on the leader's disk says that its last entry is committed, and it needs the other member to find out. */
static void a_restarted_leader_does_not_offer_records_that_its_last_trim_has_deleted(void **state)
{
	found(3);
	several_kill(&several, 2);
	churn(20);
	assert_int_equal(MANY(0, TRIM, .log = quiet, .offset = 20), 0);
	several_pass(&several, 1000);
	several_kill(&several, 1);
	several_kill(&several, 0);
	several_open(&several, 0);
	several_open(&several, 2);
	several_await(&several, is_fetching, NULL, "the leader's answer about its archive");
	several_pass(&several, RECLAIM_AGAIN_MS);
	assert_true(cluster_ready(several_cluster(&several, 0)));
	assert_false(mend_damaged(several_cluster(&several, 2)));
	expect_all(2);
}

static void but_an_unreadable_pack_does_not_prove_that_trim(void **state)
{
	struct told trim = {.command = {.kind = SERVICE_TRIM, .offset = 20}};
	found(3);
	several_kill(&several, 2);
	churn(20);
	several_kill(&several, 1);
	trim.command.log = quiet;
	several_tell(&several, 0, &trim);
	several_pass(&several, 100);
	several_kill(&several, 0);
	memory_disk_fail_reads(several_member(&several, 0)->memory, ".pack");
	several_open(&several, 0);
	several_open(&several, 2);
	several_await(&several, is_fetching, NULL, "the leader's answer about its archive");
	const struct catalog_row *row = catalog_row(&several_cluster(&several, 2)->storage.refill.floors, quiet);
	assert_true(row != NULL && row->log.first_offset == 0);
}

/* Node 2 gets entries, but learns of no commit, and gets only one answer about the archive. */
static bool withhold_commits(struct several *all, size_t from, size_t to, struct message *message)
{
	if (to == 2 && message->type == MESSAGE_APPEND)
		message->append.commit = 0;
	return to == 2 && (message->type == MESSAGE_RESULT ||
	                   (message->type == MESSAGE_REFILL_RESULT && is_fetching(all, NULL)));
}

static void the_leaders_trim_covers_what_a_member_applies_while_its_snapshot_waits(void **state)
{
	struct log_tail tail;
	several.options.voters = 5; /* among three, a follower sees a commit by itself */
	found(5);
	several_agree(&several);
	several.filter = withhold_commits;
	many_fill(0, quiet, 5, 20);
	several_pass(&several, 200);
	several_isolate(&several, 2, true);
	assert_int_equal(MANY(0, TRIM, .log = quiet, .offset = 5), 0);
	churn(20);
	several_isolate(&several, 2, false);
	several_await(&several, is_fetching, NULL, "the leader's answer about its archive");
	assert_int_equal(many_log(2, quiet).next_offset, 0);
	struct cluster *const cluster = several_cluster(&several, 2);
	log_tail(cluster->log, &tail);
	cluster->commit = tail.entry; /* as a command's result tells it */
	several_pass(&several, RECLAIM_AGAIN_MS);
	assert_int_equal(many_log(2, quiet).next_offset, 5);
	assert_int_equal(many_log(2, quiet).first_offset, 5);
}

static uint64_t base_of(size_t at)
{
	struct log_tail base;
	log_base(several_cluster(&several, at)->log, &base);
	return base.entry;
}

/* Node 2 gets the leader's heartbeats, and nothing that would tell it of a trim. */
static bool withhold_entries(struct several *all, size_t from, size_t to, struct message *message)
{
	return to == 2 && (message->type == MESSAGE_INSTALL || message->type == MESSAGE_REFILL_RESULT ||
	                   (message->type == MESSAGE_APPEND && message->append.count > 0));
}

/* A member that lags asks the leader what is trimmed, and forgets the answer when it restarts. */
static void segments_that_go_after_a_restart_for_the_leaders_trims_are_no_damage(void **state)
{
	found(3);
	many_fill(0, 0, 50, 2000);
	many_fill(0, quiet, 30, 2000);
	assert_int_equal(several_trim(&several, 0, 53), 0);
	several.filter = withhold_entries;
	assert_int_equal(MANY(0, TRIM, .log = quiet, .offset = 30), 0);
	/* It has given up all sealed segments, and dies when it has deleted the first. */
	struct log *log = several_cluster(&several, 2)->log;
	struct log_tail head;
	while (log_head(log, &head))
		assert_int_equal(log_trim(log, head.next_offset, NULL), 0);
	host_pass(&several_member(&several, 2)->host, 100);
	for (const uint64_t base = base_of(2); base_of(2) == base;)
		assert_true(several_step(&several));
	host_run_chore(&several_member(&several, 2)->host);
	several_kill(&several, 2);
	several_open(&several, 2);
	/* The notes of rosters can keep the other segments for a while, in which it finds its archive complete. */
	struct cluster *cluster = several_cluster(&several, 2);
	cluster->logs.rosters.kept = 0;
	cluster->logs.rosters.next_applied = UINT64_MAX;
	several_pass(&several, RECLAIM_AGAIN_MS);
	assert_false(cluster->storage.refill.doubt);
	cluster->logs.rosters.next_applied = 0;
	several_pass(&several, RECLAIM_AGAIN_MS);
	assert_int_equal(stores_of(2).segments, 1);
	assert_false(mend_damaged(cluster));
	several.filter = NULL;
	several_agree(&several);
	expect_all(2);
}

static void a_full_disk_frees_a_segment_with_few_records_although_none_is_dead(void **state)
{
	several.options.segment_size = 1 << 20;
	found(1);
	many_fill(0, quiet, 10, 2000);
	struct cluster *cluster = several_cluster(&several, 0);
	struct memory_disk *disk = several_member(&several, 0)->memory;
	const uint64_t entry = cluster->machine.entry;
	memory_disk_set_capacity(disk, memory_disk_used(disk));
	assert_true(log_roll(cluster->log, entry));
	churn(1);
	assert_int_equal(stores_of(0).first_entry, entry + 1);
	expect_all(0);
}

static void a_follower_without_room_for_the_live_records_is_full_until_its_disk_grows(void **state)
{
	const unsigned size = 10000, count = 80;
	several.options.segment_size = 4 * SEGMENT_SIZE;
	found(3);
	several_pass(&several, 200);
	struct memory_disk *disk = several_member(&several, 2)->memory;
	const uint64_t least = memory_disk_used(disk) + several.options.segment_size + CLUSTER_RESERVE_SIZE;
	memory_disk_set_capacity(disk, least);
	many_fill(0, busy, 2 * count, size);
	many_fill(0, quiet, count, size);
	several_pass(&several, 8000);
	assert_true(several_cluster(&several, 2)->storage.full);
	assert_true(many_log(2, quiet).next_offset < count);
	memory_disk_set_capacity(disk, least + (uint64_t)count * size);
	several_agree(&several);
	many_expect_filled(2, quiet);
}

static int append_large(uint32_t log)
{
	static const unsigned char bytes[10000];
	struct sent sent;
	many_send(0, &sent, (struct service_target){log, many_log(0, log).next_offset}, bytes, sizeof bytes);
	const int status = several_answer(&several, &sent);
	several_settle(&several);
	return status;
}

/* Only a log of up to a quarter of a segment may spend its reserve on a segment. Here its packs are larger than that,
 * by dead records that are too few to be merged. */
static void a_disk_too_small_for_the_reserve_recovers_once_little_is_alive(void **state)
{
	several.options.reserve_size = several.options.segment_size = 4 * SEGMENT_SIZE;
	several_found(&several, 1);
	quiet = many_create(0, "quiet");
	busy = many_create(0, "busy");
	memory_disk_set_capacity(several_member(&several, 0)->memory, 4 * several.options.segment_size);
	many_fill(0, quiet, 13, 10000);
	while (append_large(busy) == 0)
		continue;
	assert_int_equal(MANY(0, TRIM, .log = busy, .offset = many_log(0, busy).next_offset), 0);
	several_pass(&several, 8000);
	assert_int_equal(MANY(0, TRIM, .log = quiet, .offset = 7), 0);
	several_pass(&several, 8000);
	assert_int_equal(log_room(several_cluster(&several, 0)->log, LOG_SEGMENT_SIZE_MAX), 0);
	assert_int_equal(append_large(busy), 0);
}

/* Gives a table readers with long names, and all the ranges that it may have. */
static void inflate(struct catalog *table)
{
	char metadata[SERVICE_METADATA_OWN_SIZE + 1] = "";
	memset(metadata, 'm', sizeof metadata - 1);
	for (uint32_t id = 1; id <= SERVICE_READERS_MAX; id++) {
		struct readers_row row = {.reader.id = id};
		snprintf(row.reader.name, sizeof row.reader.name, "%0255u", id);
		assert_int_equal(readers_add(table, &row), 0);
		assert_int_equal(readers_set_metadata(&table->readers, readers_row(&table->readers, id), metadata), 0);
	}
	struct readers_row *row = readers_row(&table->readers, 1);
	while (marks_add(&table->readers, row, (struct service_mark){row->ranges.end + UINT32_MAX, 1U << 30}) == 0)
		continue;
}

static void a_large_table_leaves_fewer_records_in_an_answer(void **state)
{
	several.options.segment_size = LOG_SEGMENT_SIZE_DEFAULT;
	several_found(&several, 2);
	quiet = many_create(0, "quiet");
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_AGENDA_LEVEL), SERVICE_AGENDA_LEVEL);
	many_fill(0, quiet, 160, 60000);
	inflate(&several_cluster(&several, 0)->logs.served);
	const uint64_t row[] = {htole64(quiet), 0, htole64(160)};
	several_forge(&several, 1, 0,
	              &(struct message){.type = MESSAGE_REFILL, .round = 1, .data = row, .size = sizeof row});
	several_settle(&several);
	assert_int_equal(several.nodes[1].received[MESSAGE_REFILL_RESULT], 1);
	assert_in_range(several.biggest, MESSAGE_SIZE_MAX - RECLAIM_PACK_SIZE / 2, MESSAGE_SIZE_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_quiet_log_does_not_keep_the_segments_of_a_busy_one),
		several_test(a_member_that_was_away_and_a_new_one_get_the_archive),
		several_test(other_answers_do_not_keep_it_from_asking_again),
		several_test(damage_is_repaired_from_the_archive_of_another_member),
		several_test(a_reader_that_has_filled_the_disks_frees_them_by_reading),
		several_test(the_disk_holds_twice_what_is_alive_at_most_and_old_bytes_are_copied_about_once),
		several_test(a_disk_that_always_has_a_segment_to_seal_still_archives),
		several_test(a_restarted_leader_does_not_offer_records_that_its_last_trim_has_deleted),
		several_test(but_an_unreadable_pack_does_not_prove_that_trim),
		several_test(the_leaders_trim_covers_what_a_member_applies_while_its_snapshot_waits),
		several_test(segments_that_go_after_a_restart_for_the_leaders_trims_are_no_damage),
		several_test(a_full_disk_frees_a_segment_with_few_records_although_none_is_dead),
		several_test(a_follower_without_room_for_the_live_records_is_full_until_its_disk_grows),
		several_test(a_disk_too_small_for_the_reserve_recovers_once_little_is_alive),
		several_test(a_large_table_leaves_fewer_records_in_an_answer),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
