/* Reads and writes a digest as text. Version 2 has only the default log; version 3 counts and lists the others too. */
#include "cmd/backup/digest.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "cluster/cluster.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_FORMAT "%s %" PRIu64 "\n"
#define RANGE_FORMAT "%" PRIu64 " %" PRIu64 " %08" PRIx32 " %" PRIu32 "\n"
#define NAME_PREFIX "name "
#define LINE_SIZE (SERVICE_LOG_NAME_SIZE + 16) /* the longest line in bytes, including its NUL */

enum { ONE_LOG = 2, MANY_LOGS = 3 };

/* ---- Reading ---- */

/* Reads one complete line. Returns false if it is too long or has no newline: digest_print writes no such line. */
static bool read_line(FILE *file, char line[LINE_SIZE])
{
	if (fgets(line, LINE_SIZE, file) == NULL)
		return false;
	const char *const end = strchr(line, '\n');
	return end != NULL && end[1] == '\0';
}

static bool read_number(FILE *file, const char *name, uint64_t *number)
{
	char line[LINE_SIZE], again[LINE_SIZE];
	if (!read_line(file, line) || strlen(line) <= strlen(name))
		return false;
	*number = strtoull(line + strlen(name), NULL, 10);
	snprintf(again, sizeof again, NUMBER_FORMAT, name, *number);
	return strcmp(line, again) == 0;
}

static bool read_ends(FILE *file, struct digest_log *log)
{
	return read_number(file, "first", &log->first) && read_number(file, "next", &log->next) &&
	       log->first <= log->next;
}

static bool read_head(FILE *file, struct digest *digest, uint64_t *logs)
{
	uint64_t version;
	if (!read_number(file, "clog digest", &version) || !read_number(file, "cluster", &digest->cluster) ||
	    !read_ends(file, digest->logs) || !read_number(file, "entry", &digest->entry) ||
	    !read_number(file, "damage", &digest->damage))
		return false;
	return version == ONE_LOG ||
	       (version == MANY_LOGS && read_number(file, "logs", logs) && *logs <= SERVICE_LOGS_MAX);
}

/* Validates a log name that ends with a newline. A companion's is two names and a slash; the first may be truncated. */
static bool is_name(const char *name)
{
	const size_t size = strlen(name) - 1, stem = strcspn(name, "/");
	if (!cluster_is_companion(name))
		return service_log_name_flaw(name, size) == NULL;
	return size < SERVICE_LOG_NAME_SIZE && service_log_name_flaw(name + stem + 1, size - stem - 1) == NULL &&
	       strspn(name, PARSE_NAME_BYTES "@") == stem;
}

static bool read_log_head(FILE *file, struct digest_log *log)
{
	char line[LINE_SIZE];
	const char *const name = line + strlen(NAME_PREFIX);
	uint64_t id;
	if (!read_number(file, "log", &id) || id <= log[-1].id || id > UINT32_MAX || !read_line(file, line) ||
	    strncmp(line, NAME_PREFIX, strlen(NAME_PREFIX)) != 0 || !is_name(name))
		return false;
	log->id = (uint32_t)id;
	memcpy(log->name, name, strlen(name) - 1);
	return read_ends(file, log);
}

static bool read_range(FILE *file, struct digest_range *range)
{
	char line[LINE_SIZE], again[LINE_SIZE], *at = line;
	if (!read_line(file, line))
		return false;
	range->first = strtoull(at, &at, 10);
	range->next = strtoull(at, &at, 10);
	range->checksum = (uint32_t)strtoul(at, &at, 16);
	range->damaged = (uint32_t)strtoul(at, &at, 10);
	snprintf(again, sizeof again, RANGE_FORMAT, range->first, range->next, range->checksum, range->damaged);
	return strcmp(line, again) == 0;
}

/* Reads a log's ranges, which must cover its offsets in aligned steps of DIGEST_RANGE. *count totals all logs'. */
static int read_ranges(FILE *file, struct digest_log *log, size_t *count)
{
	struct digest_range read;
	for (uint64_t first = log->first; first < log->next; first = read.next) {
		const uint64_t room = DIGEST_RANGE - first % DIGEST_RANGE;
		const uint64_t size = log->next - first < room ? log->next - first : room;
		if (!read_range(file, &read) || read.first != first || read.next != first + size || read.damaged > size)
			return -EBADMSG;
		struct digest_range *const range = (*count)++ < DIGEST_RANGES_MAX ? digest_range_of(log, first) : NULL;
		if (range == NULL)
			return -ENOMEM;
		*range = read;
	}
	return 0;
}

static int read_text(struct digest *digest, FILE *file, const char *source, struct clog_error *err)
{
	uint64_t logs = 0;
	size_t count = 0;
	if (!read_head(file, digest, &logs))
		return clog_error_as(err, REFUSAL_NOTHING_TO_VERIFY, "%s: not a data folder or a digest file", source);
	int rc = read_ranges(file, digest->logs, &count);
	while (rc == 0 && digest->count <= logs) {
		struct digest_log *const log = &digest->logs[digest->count++];
		rc = read_log_head(file, log) ? read_ranges(file, log, &count) : -EBADMSG;
	}
	if (rc == -ENOMEM)
		return clog_error_set(err, rc, "%s: the digest is too large to load", source);
	if (rc != 0 || getc(file) != EOF)
		return clog_error_set(err, -EBADMSG,
		                      "%s: the digest file is truncated or corrupt (%zu checksums were read)", source,
		                      count);
	return 0;
}

int digest_load(struct digest *digest, const char *source, struct clog_error *err)
{
	FILE *const file = fopen(source, "re");
	if (file == NULL)
		return clog_error_path(err, -errno, "%s", source);
	int status = read_text(digest, file, source, err);
	if (ferror(file))
		status = clog_error_set(err, -EIO, "%s: %s", source, strerror(errno));
	fclose(file);
	return status;
}

/* ---- Writing ---- */

void digest_print(const struct digest *digest, FILE *file)
{
	fprintf(file, "clog digest %d\n", digest->count > 1 ? MANY_LOGS : ONE_LOG);
	fprintf(file, NUMBER_FORMAT, "cluster", digest->cluster);
	fprintf(file, NUMBER_FORMAT NUMBER_FORMAT, "first", digest->logs->first, "next", digest->logs->next);
	fprintf(file, NUMBER_FORMAT NUMBER_FORMAT, "entry", digest->entry, "damage", digest->damage);
	if (digest->count > 1)
		fprintf(file, "logs %zu\n", digest->count - 1);
	for (const struct digest_log *log = digest->logs; log < digest->logs + digest->count; log++) {
		if (log->id != SERVICE_DEFAULT_LOG)
			fprintf(file, "log %" PRIu32 "\n" NAME_PREFIX "%s\n" NUMBER_FORMAT NUMBER_FORMAT, log->id,
			        log->name, "first", log->first, "next", log->next);
		for (size_t i = 0; i < log->count; i++) {
			const struct digest_range *const range = &log->ranges[i];
			fprintf(file, RANGE_FORMAT, range->first, range->next, range->checksum, range->damaged);
		}
	}
}
