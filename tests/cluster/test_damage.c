/* Each file of a data folder is damaged in turn, on one member and on three; and what nobody can repair costs only itself. */
#include "log/scrub.h"
#include "observe/metrics.h"
#include "tests/cluster/many.h"

#define RECORDS_MAX 512u
#define FILES_MAX 64u
#define PATH_SIZE 128u
#define PERIOD_MS 1000u
#define PASSES_MS 6000u /* for a whole pass, and the repairs that follow */
#define FRAMES 4096u    /* position of a store's first frame */

/* ---- A cluster with files of all kinds ---- */

static uint32_t quiet, busy; /* both the default log, if there is no other */

static struct cluster *cluster_at(size_t at)
{
	return several_cluster(&several, at);
}

static void scrub_often(size_t at)
{
	several_member(&several, at)->host.door.scrub_ms = PERIOD_MS;
	cluster_at(at)->scrub.due_ms = cluster_at(at)->scrub.checkpoint_ms = 0;
}

static void churn(unsigned rounds)
{
	for (unsigned i = 0; i < rounds; i++) {
		many_fill(0, quiet, 1, 20);
		many_fill(0, busy, 3, 2000);
		several_pass(&several, 200);
	}
}

static void found(size_t count, bool many)
{
	several_found(&several, count);
	quiet = many ? many_create(0, "quiet") : 0;
	busy = many ? many_create(0, "busy") : 0;
	if (many)
		assert_int_equal(MANY(0, RETAIN, .log = busy, .bytes = 4000), 0);
	churn(12);
	if (!many)
		assert_int_equal(several_trim(&several, 0, 24), 0);
	many_fill(0, quiet, 9, 2000);
	several_pass(&several, 500);
}

static void restart(size_t at)
{
	several_close(&several, at);
	several_open(&several, at);
	several_lead(&several);
}

static void start_again(void)
{
	several_finish(&several);
	several_init(&several);
}

/* ---- Its files ---- */

struct files {
	const char *folder;
	char paths[FILES_MAX][PATH_SIZE];
	size_t count;
};

static int add_file(const char *name, void *arg)
{
	struct files *files = arg;
	assert_true(files->count < FILES_MAX);
	if (strcmp(name, "log") != 0)
		(void)snprintf(files->paths[files->count++], PATH_SIZE, "%s/%s", files->folder, name);
	return 0;
}

static int by_name(const void *left, const void *right)
{
	return strcmp(left, right);
}

static void list_files(size_t at, struct files *files)
{
	struct log_disk *disk = memory_disk_door(several_member(&several, at)->memory);
	char log[PATH_SIZE];
	(void)snprintf(log, sizeof log, "%s/log", cluster_at(at)->data);
	*files = (struct files){.folder = cluster_at(at)->data};
	assert_int_equal(disk->list(disk, files->folder, add_file, files), 0);
	files->folder = log;
	assert_int_equal(disk->list(disk, log, add_file, files), 0);
	files->folder = NULL;
	qsort(files->paths, files->count, PATH_SIZE, by_name);
}

/* The first file whose path has the text. Valid until the next call. */
static const char *find_file(size_t at, const char *text)
{
	static struct files files;
	list_files(at, &files);
	for (size_t i = 0; i < files.count; i++)
		if (strstr(files.paths[i], text) != NULL)
			return files.paths[i];
	fail_msg("there is no %s", text);
	return "";
}

/* Flips a bit; a negative position counts from the end. False when the file has no such byte. */
static bool flip(size_t at, const char *path, long position)
{
	struct memory_disk *memory = several_member(&several, at)->memory;
	size_t size = 0;
	const unsigned char *bytes = memory_disk_bytes(memory, path, &size);
	const size_t place = position < 0 ? size - (size_t)-position : (size_t)position;
	if (bytes == NULL || place >= size)
		return false;
	const unsigned char flipped = bytes[place] ^ 1;
	memory_disk_poke(memory, path, place, &flipped, 1);
	return true;
}

/* How many things clog verify would find. */
static size_t audit(size_t at)
{
	struct log_disk *disk = memory_disk_door(several_member(&several, at)->memory);
	char path[PATH_SIZE];
	struct cluster_findings findings = {0};
	const struct log_damage *damage;
	struct log *log;
	(void)snprintf(path, sizeof path, "%s/log", cluster_at(at)->data);
	assert_int_equal(log_open(&log, &(struct log_options){.disk = disk, .path = path, .read_only = true}, NULL), 0);
	assert_int_equal(cluster_audit(log, disk, cluster_at(at)->data, &findings, NULL), 0);
	const size_t count = findings.files + findings.refused + log_damage(log, &damage);
	log_close(log);
	return count;
}

/* ---- Its records ---- */

static struct {
	struct service_log log;
	uint32_t checksums[RECORDS_MAX];
} kept;

static void note_records(size_t at)
{
	kept.log = many_log(at, quiet);
	assert_true(kept.log.next_offset <= RECORDS_MAX);
	for (uint64_t offset = kept.log.first_offset; offset < kept.log.next_offset; offset++) {
		struct service_read read = {.kind = SERVICE_RECORD, .log = quiet, .offset = offset};
		assert_int_equal(many_read(at, &read), 0);
		kept.checksums[offset] = read.record.crc32c;
	}
}

/* Each record that was noted is right, or EIO. Returns how many are that. */
static unsigned count_lost(size_t at)
{
	unsigned lost = 0;
	assert_int_equal(many_log(at, quiet).first_offset, kept.log.first_offset);
	for (uint64_t offset = kept.log.first_offset; offset < kept.log.next_offset; offset++) {
		struct service_read read = {.kind = SERVICE_RECORD, .log = quiet, .offset = offset};
		const int status = many_read(at, &read);
		assert_true(status == -EIO || (status == 0 && read.record.crc32c == kept.checksums[offset]));
		lost += status != 0;
	}
	return lost;
}

static void expect_appends(size_t at)
{
	struct sent sent;
	const uint64_t next = many_log(at, quiet).next_offset;
	assert_true(next >= kept.log.next_offset);
	many_send_text(at, &sent, quiet, "next");
	several_answer(&several, &sent);
	member_expect_done(&sent, next);
}

/* The damage goes with its records, and the space comes back. */
static void expect_trimmed_away(size_t at)
{
	struct log_stat stat;
	for (int round = 0; round < 2; round++) {
		churn(6);
		assert_true(MANY(0, TRIM, .log = quiet, .offset = many_log(0, quiet).next_offset) >= 0);
		several_pass(&several, 1500);
	}
	log_stat(cluster_at(at)->log, &stat);
	assert_in_range(stat.segments, 1, 4);
	assert_false(mend_damaged(cluster_at(at)));
	assert_int_equal(audit(at), 0);
}

/* ---- Each file ---- */

static void damage_one(size_t count, const char *path, long position, bool stopped)
{
	const bool has_records = strstr(path, ".pack") != NULL || (strstr(path, ".store") != NULL && position > 1536);
	note_records(0);
	scrub_often(0);
	if (stopped)
		several_close(&several, 0);
	const bool flipped = flip(0, path, position);
	if (stopped)
		several_open(&several, 0);
	if (!flipped)
		return;
	/* No read has to meet it. */
	several_pass(&several, PASSES_MS);
	several_lead(&several);
	const struct log_damage *damage;
	const bool seen = audit(0) > 0, told = mend_damaged(cluster_at(0));
	const bool damaged = told || log_damage(cluster_at(0)->log, &damage) > 0;
	const unsigned lost = count_lost(0);
	const unsigned most = strstr(path, ".pack") != NULL ? 12 : 1; /* a block, or a frame */
	if (damaged != seen || (damaged && (count > 1 || !has_records)) || lost > (told ? most : 0))
		fail_msg("%s at %ld, %s: damaged %d, found %d, %u lost", path, position,
		         stopped ? "stopped" : "running", damaged, seen, lost);
	expect_appends(0);
	if (!damaged)
		return;
	restart(0);
	assert_in_range(count_lost(0), lost, most);
	expect_appends(0);
	expect_trimmed_away(0);
}

static void damage_each(size_t count, bool many)
{
	/* Heads, a cell's second slot, a frame's header, its items or runs, a block, a state, and trailers. */
	static const long positions[] = {20, 600, FRAMES + 20, FRAMES + 100, 200, -170, -1};
	static const char *const kinds[] = {"/identity", "/vote",       "/base",  ".store", ".index",
	                                    ".state",    "/checkpoint", "/scrub", ".pack"};
	struct files files = {0};
	for (size_t i = 0; i == 0 || i < files.count; i++) {
		for (size_t k = 0; k < 2 * sizeof positions / sizeof positions[0]; k++) {
			/* Three take longer, and meet each position in one of the two ways. */
			if (count > 1 && (k + k / 2 + i) % 2 != 0)
				continue;
			found(count, many);
			scrub_often(0);
			several_pass(&several, PERIOD_MS + 200);
			list_files(0, &files);
			for (size_t kind = 0; kind < sizeof kinds / sizeof kinds[0] - !many; kind++)
				find_file(0, kinds[kind]);
			damage_one(count, files.paths[i], positions[k / 2], k % 2 != 0);
			start_again();
		}
	}
}

static void on_one_member_each_damaged_file_costs_at_most_its_records(void **state)
{
	damage_each(1, false);
	damage_each(1, true);
}

static void on_three_members_each_damaged_file_is_repaired(void **state)
{
	damage_each(3, false);
	damage_each(3, true);
}

static void a_cell_that_has_lost_both_slots_is_saved_again(void **state)
{
	static const char *const names[] = {"/identity", "/vote", "/base"};
	found(1, false);
	note_records(0);
	for (size_t i = 0; i < 3; i++)
		assert_true(flip(0, find_file(0, names[i]), 20) && flip(0, find_file(0, names[i]), 532));
	scrub_often(0);
	several_pass(&several, PASSES_MS);
	assert_false(mend_damaged(cluster_at(0)));
	restart(0);
	assert_int_equal(count_lost(0), 0);
}

/* ---- The scrub ---- */

static void a_member_that_restarts_often_finishes_a_pass_and_then_rests(void **state)
{
	unsigned lives = 0;
	found(1, true);
	for (; metrics_value(OBSERVE_SCRUB_SECONDS) == 0; lives++) {
		assert_true(lives < 30);
		several_kill(&several, 0);
		several_open(&several, 0);
		several_pass(&several, SCRUB_DELAY_MS + 2 * SCRUB_PAUSE_MS);
	}
	assert_true(lives > 2);
	const int64_t passed = metrics_value(OBSERVE_SCRUB_SECONDS);
	restart(0);
	several_pass(&several, SCRUB_DELAY_MS + 1000);
	const int64_t bytes = metrics_value(OBSERVE_SCRUBBED_BYTES);
	several_pass(&several, 6 * SCRUB_DELAY_MS);
	assert_int_equal(metrics_value(OBSERVE_SCRUBBED_BYTES), bytes);
	assert_int_equal(metrics_value(OBSERVE_SCRUB_SECONDS), passed);
}

static void a_pass_that_could_not_read_a_file_does_not_count(void **state)
{
	found(1, false);
	faulty_disk_fail(several_member(&several, 0)->faulty, FAULTY_OPEN, 1, -EACCES, FAULTY_ONWARD);
	scrub_often(0);
	several_pass(&several, PASSES_MS);
	assert_int_equal(metrics_value(OBSERVE_SCRUB_SECONDS), 0);
	faulty_disk_fail(several_member(&several, 0)->faulty, FAULTY_OPEN, 0, 0, FAULTY_ONCE);
	several_pass(&several, PASSES_MS);
	assert_int_equal(cluster_at(0)->failure, 0);
	assert_true(metrics_value(OBSERVE_SCRUB_SECONDS) > 0);
}

static void one_read_has_all_of_a_lost_pack_fetched(void **state)
{
	found(3, true);
	many_fill(0, 0, 2, 100);
	churn(20);
	several_pass(&several, SCRUB_DELAY_MS);
	note_records(1);
	struct log_disk *disk = memory_disk_door(several_member(&several, 1)->memory);
	assert_int_equal(disk->remove(disk, find_file(1, ".pack")), 0);
	assert_int_equal(many_read(1, &(struct service_read){SERVICE_RECORD, quiet}), -EIO);
	several_pass(&several, 2500);
	assert_int_equal(count_lost(1), 0);
	assert_int_equal(audit(1), 0);
}

static void a_full_disk_is_repaired_too(void **state)
{
	found(3, false);
	note_records(1);
	struct memory_disk *memory = several_member(&several, 1)->memory;
	memory_disk_set_capacity(memory, (uint64_t)1 << 30);
	restart(1);
	several_pass(&several, 1000);
	memory_disk_set_capacity(memory, memory_disk_used(memory));
	assert_true(flip(1, find_file(1, ".store"), FRAMES + 100));
	scrub_often(1);
	several_pass(&several, PASSES_MS);
	assert_false(mend_damaged(cluster_at(1)));
	assert_int_equal(audit(1), 0);
}

static void a_store_that_was_deleted_under_a_member_is_fetched(void **state)
{
	found(3, false);
	note_records(1);
	struct log_disk *disk = memory_disk_door(several_member(&several, 1)->memory);
	assert_int_equal(disk->remove(disk, find_file(1, ".store")), 0);
	scrub_often(1);
	several_pass(&several, PASSES_MS);
	restart(1);
	assert_int_equal(count_lost(1), 0);
	assert_int_equal(audit(1), 0);
}

/* ---- What nobody has ---- */

static void rot_record(bool many, const char *suffix, size_t distance)
{
	struct sent sent;
	found(1, many);
	many_send_text(0, &sent, quiet, "precious");
	assert_int_equal(several_answer(&several, &sent), 0);
	if (strcmp(suffix, ".pack") == 0)
		churn(30);
	many_fill(0, quiet, 3, 20);
	note_records(0);
	many_rot(0, suffix, "precious", distance);
}

static bool is_voter(struct several *all, void *arg)
{
	return several_role(all, 0, 1) == SERVICE_VOTER;
}

/* The new member gets all that the first one can read, and knows whether it lacks something. */
static void expect_join(void)
{
	const unsigned lost = count_lost(0);
	several_open_at(&several, 1, 0);
	for (int i = 0; i < 30 && !is_voter(&several, NULL); i++)
		several_pass(&several, 1000);
	several_await_role(&several, 0, 1, SERVICE_VOTER);
	several_pass(&several, 3000);
	for (size_t at = 0; at < 2; at++) {
		assert_int_equal(count_lost(at), lost);
		assert_int_equal(mend_damaged(cluster_at(at)), lost > 0);
	}
	expect_appends(1);
	expect_trimmed_away(1);
	start_again();
}

static void a_lost_record_does_not_block_a_join(void **state)
{
	for (int many = 0; many < 2; many++) {
		rot_record(many, ".store", 0);
		assert_int_equal(count_lost(0), 1);
		expect_join();
	}
	rot_record(true, ".pack", 0);
	assert_in_range(count_lost(0), 1, 20);
	expect_join();
}

static void a_lost_record_does_not_keep_its_segment(void **state)
{
	struct log_stat stat;
	rot_record(true, ".store", 0);
	churn(80);
	log_stat(cluster_at(0)->log, &stat);
	assert_in_range(stat.segments, 1, 5);
	assert_int_equal(count_lost(0), 1);
	assert_true(mend_damaged(cluster_at(0)));
}

static void corrupt_reads_are_all_counted_and_few_are_told(void **state)
{
	rot_record(false, ".store", 0);
	const int64_t before = metrics_value(OBSERVE_CORRUPT_READS);
	for (unsigned i = 0; i < 3 * SCRUB_READS_TOLD_MAX; i++)
		assert_int_equal(count_lost(0), 1);
	assert_int_equal(metrics_value(OBSERVE_CORRUPT_READS) - before, 3 * SCRUB_READS_TOLD_MAX);
	assert_int_equal(cluster_at(0)->scrub.told_reads, SCRUB_READS_TOLD_MAX);
	several_pass(&several, SCRUB_TELL_MS);
	count_lost(0);
	assert_int_equal(cluster_at(0)->scrub.told_reads, 1);
}

static void damage_to_trimmed_records_of_the_only_log_does_not_count(void **state)
{
	rot_record(false, ".store", 0);
	restart(0);
	assert_true(mend_damaged(cluster_at(0)));
	assert_int_equal(several_trim(&several, 0, kept.log.next_offset - 3), 0);
	assert_false(mend_damaged(cluster_at(0)));
}

static void the_checkpoint_has_the_offsets_that_damaged_runs_hide(void **state)
{
	rot_record(true, ".store", strlen("precious"));
	restart(0);
	assert_int_equal(count_lost(0), 1);
	assert_false(mend_refuses_appends(cluster_at(0)));
	expect_appends(0);
	expect_join();
}

static void without_it_a_lone_member_says_that_it_refuses_appends(void **state)
{
	rot_record(true, ".store", strlen("precious"));
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 0);
	several_open(&several, 0);
	several_lead(&several);
	assert_true(mend_refuses_appends(cluster_at(0)) && mend_damaged(cluster_at(0)));
}

static void a_member_without_the_state_at_its_base_starts_and_can_be_joined(void **state)
{
	for (int many = 0; many < 2; many++) {
		found(1, many);
		note_records(0);
		char index[PATH_SIZE], copy[PATH_SIZE];
		(void)snprintf(index, sizeof index, "%s", find_file(0, ".index"));
		(void)snprintf(copy, sizeof copy, "%s", find_file(0, ".state"));
		several_close(&several, 0);
		assert_true(flip(0, index, -170) && flip(0, copy, -170));
		several_open(&several, 0);
		several_pass(&several, 500);
		assert_true(mend_damaged(cluster_at(0)));
		assert_int_equal(audit(0), 1);
		expect_join();
	}
}

static void voters_that_have_all_lost_an_entry_elect_a_leader(void **state)
{
	struct sent sent;
	found(3, true);
	many_send_text(0, &sent, quiet, "precious");
	assert_int_equal(several_answer(&several, &sent), 0);
	churn(1);
	note_records(0);
	for (size_t at = 0; at < 3; at++) {
		many_rot(at, ".store", "precious", 0);
		assert_int_equal(count_lost(at), 1);
	}
	for (size_t at = 0; at < 3; at++)
		several_close(&several, at);
	for (size_t at = 0; at < 3; at++)
		several_open(&several, at);
	several_pass(&several, (MEND_VAIN + 5) * FETCH_MS);
	expect_appends(several_lead(&several));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(on_one_member_each_damaged_file_costs_at_most_its_records),
		several_test(on_three_members_each_damaged_file_is_repaired),
		several_test(a_cell_that_has_lost_both_slots_is_saved_again),
		several_test(a_member_that_restarts_often_finishes_a_pass_and_then_rests),
		several_test(a_pass_that_could_not_read_a_file_does_not_count),
		several_test(one_read_has_all_of_a_lost_pack_fetched),
		several_test(a_store_that_was_deleted_under_a_member_is_fetched),
		several_test(damage_to_trimmed_records_of_the_only_log_does_not_count),
		several_test(corrupt_reads_are_all_counted_and_few_are_told),
		several_test(a_full_disk_is_repaired_too),
		several_test(a_lost_record_does_not_block_a_join),
		several_test(a_lost_record_does_not_keep_its_segment),
		several_test(the_checkpoint_has_the_offsets_that_damaged_runs_hide),
		several_test(without_it_a_lone_member_says_that_it_refuses_appends),
		several_test(a_member_without_the_state_at_its_base_starts_and_can_be_joined),
		several_test(voters_that_have_all_lost_an_entry_elect_a_leader),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
