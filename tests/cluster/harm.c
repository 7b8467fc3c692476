#include "tests/cluster/harm.h"

#define RECORDS_MAX 512u

/* ---- A cluster with files of all kinds ---- */

uint32_t harm_quiet;
static uint32_t busy;

struct cluster *harm_cluster(size_t at)
{
	return several_cluster(&several, at);
}

void harm_scrub_often(size_t at)
{
	several_member(&several, at)->host.door.scrub_ms = HARM_PERIOD_MS;
	harm_cluster(at)->scrub.due_ms = harm_cluster(at)->scrub.checkpoint_ms = 0;
}

void harm_churn(unsigned rounds)
{
	for (unsigned i = 0; i < rounds; i++) {
		many_fill(0, harm_quiet, 1, 20);
		many_fill(0, busy, 3, 2000);
		several_pass(&several, 200);
	}
}

void harm_found(size_t count, bool many)
{
	several_found(&several, count);
	harm_quiet = many ? many_create(0, "quiet") : 0;
	busy = many ? many_create(0, "busy") : 0;
	if (many)
		assert_int_equal(MANY(0, RETAIN, .log = busy, .retain.bytes = 4000), 0);
	harm_churn(12);
	if (!many)
		assert_int_equal(several_trim(&several, 0, 24), 0);
	many_fill(0, harm_quiet, 9, 2000);
	several_pass(&several, 500);
}

void harm_restart(size_t at)
{
	several_close(&several, at);
	several_open(&several, at);
	several_lead(&several);
}

void harm_start_again(void)
{
	several_finish(&several);
	several_init(&several);
}

/* ---- Its files ---- */

static int add_file(const char *name, void *arg)
{
	struct harm_files *files = arg;
	assert_true(files->count < HARM_FILES_MAX);
	if (strcmp(name, "log") != 0)
		(void)snprintf(files->paths[files->count++], HARM_PATH_SIZE, "%s/%s", files->folder, name);
	return 0;
}

static int by_name(const void *left, const void *right)
{
	return strcmp(left, right);
}

void harm_list(size_t at, struct harm_files *files)
{
	struct log_disk *disk = memory_disk_door(several_member(&several, at)->memory);
	char log[HARM_PATH_SIZE];
	(void)snprintf(log, sizeof log, "%s/log", harm_cluster(at)->data);
	*files = (struct harm_files){.folder = harm_cluster(at)->data};
	assert_int_equal(disk->list(disk, files->folder, add_file, files), 0);
	files->folder = log;
	assert_int_equal(disk->list(disk, log, add_file, files), 0);
	files->folder = NULL;
	qsort(files->paths, files->count, HARM_PATH_SIZE, by_name);
}

const char *harm_find(size_t at, const char *text)
{
	static struct harm_files files;
	harm_list(at, &files);
	for (size_t i = 0; i < files.count; i++)
		if (strstr(files.paths[i], text) != NULL)
			return files.paths[i];
	fail_msg("there is no %s", text);
	return "";
}

const char *harm_last_store(size_t at)
{
	static struct harm_files files;
	size_t last = 0;
	harm_list(at, &files);
	for (size_t i = 0; i < files.count; i++)
		last = strstr(files.paths[i], ".store") != NULL && strstr(files.paths[i], "/0") != NULL ? i : last;
	return files.paths[last];
}

bool harm_flip(size_t at, const char *path, long position)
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

size_t harm_audit(size_t at)
{
	struct log_disk *disk = memory_disk_door(several_member(&several, at)->memory);
	char path[HARM_PATH_SIZE];
	struct cluster_findings findings = {0};
	const struct log_damage *damage;
	struct log *log;
	(void)snprintf(path, sizeof path, "%s/log", harm_cluster(at)->data);
	assert_int_equal(log_open(&log, &(struct log_options){.disk = disk, .path = path, .read_only = true}, NULL), 0);
	assert_int_equal(cluster_audit(log, disk, harm_cluster(at)->data, &findings, NULL), 0);
	const size_t count = findings.files + findings.refused + log_damage(log, &damage);
	log_close(log);
	return count;
}

/* ---- Its records ---- */

static struct {
	struct service_log log;
	uint32_t checksums[RECORDS_MAX];
} kept;

void harm_note_records(size_t at)
{
	kept.log = many_log(at, harm_quiet);
	assert_true(kept.log.next_offset <= RECORDS_MAX);
	for (uint64_t offset = kept.log.first_offset; offset < kept.log.next_offset; offset++) {
		struct service_read read = {.kind = SERVICE_RECORD, .log = harm_quiet, .offset = offset};
		assert_int_equal(many_read(at, &read), 0);
		kept.checksums[offset] = read.record.crc32c;
	}
}

unsigned harm_count_lost(size_t at)
{
	unsigned lost = 0;
	assert_int_equal(many_log(at, harm_quiet).first_offset, kept.log.first_offset);
	for (uint64_t offset = kept.log.first_offset; offset < kept.log.next_offset; offset++) {
		struct service_read read = {.kind = SERVICE_RECORD, .log = harm_quiet, .offset = offset};
		const int status = many_read(at, &read);
		assert_true(status == -EIO || (status == 0 && read.record.crc32c == kept.checksums[offset]));
		lost += status != 0;
	}
	return lost;
}

void harm_expect_appends(size_t at)
{
	struct sent sent;
	const uint64_t next = many_log(at, harm_quiet).next_offset;
	assert_true(next >= kept.log.next_offset);
	many_send_text(at, &sent, harm_quiet, "next");
	several_answer(&several, &sent);
	member_expect_done(&sent, next);
}

void harm_expect_trimmed_away(size_t at)
{
	struct log_stat stat;
	for (int round = 0; round < 2; round++) {
		harm_churn(6);
		assert_true(MANY(0, TRIM, .log = harm_quiet, .offset = many_log(0, harm_quiet).next_offset) >= 0);
		several_pass(&several, 1500);
	}
	log_stat(harm_cluster(at)->log, &stat);
	assert_in_range(stat.segments, 1, 4);
	assert_false(mend_damaged(harm_cluster(at)));
	assert_int_equal(harm_audit(at), 0);
}
