/* Logs of members and backups, compared with each other, and each with its own checksums.
 *
 * Folders are compared record by record, and digests in ranges of DIGEST_RANGE offsets. A log that only one source has
 * is not an error, because the other may be behind. The compacted part of a log is compared only within one cluster,
 * and the report numbers its records in storage order, not by offset. */
#include "cmd/tool/clog.h"

#include "base/error/error.h"
#include "cluster/cluster.h"
#include "cmd/backup/backup.h"
#include "cmd/backup/digest.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"
#include "cmd/tool/syntax.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SOURCES_MAX 16 /* as many as a cluster has members */

static FILE *report; /* stdout, or what collects the sentences for --json */

struct source {
	const char *name;
	struct digest digest;
	uint64_t records;
	size_t logs; /* 0: it was not read */
};

/* What follows offsets in a sentence: nothing for the default log. Valid until the next call. */
static const char *of(const struct digest_log *log)
{
	static char text[sizeof " in the waiting-job data of the log ''" + SERVICE_LOG_NAME_SIZE];
	if (strcmp(log->name, CLUSTER_RECEIPTS_NAME) == 0)
		return " in the list of recent append ids";
	const char *const hidden = cluster_is_agenda(log->name)      ? " in the waiting-job data"
	                           : cluster_is_companion(log->name) ? " in the compacted part"
	                                                             : "";
	snprintf(text, sizeof text, "%s of the log '%.*s'", hidden, (int)strcspn(log->name, "/"), log->name);
	return log->id == SERVICE_DEFAULT_LOG ? "" : text;
}

static bool tell_damage(const struct source *source)
{
	const struct digest *const digest = &source->digest;
	if (digest->damage > 0)
		fprintf(report, "%s: found %" PRIu64 " damaged place%s\n", source->name, digest->damage,
		        digest->damage == 1 ? "" : "s");
	for (const struct digest_log *log = digest->logs; log < digest->logs + digest->count; log++)
		for (size_t i = 0; i < log->count; i++)
			if (log->ranges[i].damaged > 0)
				fprintf(report,
				        "%s: found %" PRIu32 " damaged record%s between offsets %" PRIu64
				        " and %" PRIu64 "%s\n",
				        source->name, log->ranges[i].damaged, log->ranges[i].damaged == 1 ? "" : "s",
				        log->ranges[i].first, log->ranges[i].next - 1, of(log));
	return digest->damage > 0;
}

/* Compares record by record what both folders have. Returns how many differ. */
static uint64_t compare_records(const struct source *a, const struct source *b, const struct digest_log *log,
                                uint64_t first, uint64_t next)
{
	uint64_t differ = 0;
	for (uint64_t offset = first; offset < next; offset++) {
		uint32_t one = 0, two = 0;
		const int left = digest_record(&a->digest, log->id, offset, &one);
		const int right = digest_record(&b->digest, log->id, offset, &two);
		if (left == right && one == two && (left == 0 || left == -EBADMSG))
			continue;
		fprintf(report, "%s and %s differ in record %" PRIu64 "%s\n", a->name, b->name, offset, of(log));
		differ++;
	}
	return differ;
}

/* Compares what both have of one stretch of DIGEST_RANGE offsets. Adds to *compared, and returns whether it is the
 * same. */
static bool compare_range(const struct source *a, const struct digest_range *left, const struct source *b,
                          const struct digest_range *right, const struct digest_log *log, uint64_t *compared)
{
	const uint64_t first = left->first > right->first ? left->first : right->first;
	const uint64_t next = left->next < right->next ? left->next : right->next;
	if (first >= next)
		return true;
	const bool whole = left->first == right->first && left->next == right->next;
	const bool folders = a->digest.log != NULL && b->digest.log != NULL;
	if (!whole && !folders) {
		fprintf(report,
		        "%s and %s: records %" PRIu64 " to %" PRIu64
		        "%s were not compared: their checksums were computed over different ranges\n",
		        a->name, b->name, first, next - 1, of(log));
		return true;
	}
	*compared += cluster_is_internal(log->name) ? 0 : next - first;
	if (whole && left->checksum == right->checksum && left->damaged == right->damaged)
		return true;
	if (folders)
		return compare_records(a, b, log, first, next) == 0;
	fprintf(report, "%s and %s differ in records %" PRIu64 " to %" PRIu64 "%s\n", a->name, b->name, first, next - 1,
	        of(log));
	return false;
}

static bool compare_log(const struct source *a, const struct digest_log *log, const struct source *b,
                        const struct digest_log *other, uint64_t *compared)
{
	/* Without a committed record, its creation may not be committed either. */
	bool same = log->count == 0 || other->count == 0 || strcmp(log->name, other->name) == 0;
	if (!same)
		fprintf(report, "%s and %s have different names for the same log: %s and %s\n", a->name, b->name,
		        log->name, other->name);
	for (size_t i = 0, j = 0; i < log->count && j < other->count;) {
		const struct digest_range *const left = &log->ranges[i], *const right = &other->ranges[j];
		const uint64_t one = left->first / DIGEST_RANGE, two = right->first / DIGEST_RANGE;
		if (one == two && !compare_range(a, left, b, right, log, compared))
			same = false;
		i += one <= two;
		j += two <= one;
	}
	return same;
}

/* The id of the log at *i, after skipping companions if they are not wanted; UINT64_MAX at the end. */
static uint64_t id_at(const struct digest *digest, size_t *i, bool companions)
{
	while (!companions && *i < digest->count && cluster_is_companion(digest->logs[*i].name))
		++*i;
	return *i < digest->count ? digest->logs[*i].id : UINT64_MAX;
}

static bool compare(const struct source *a, const struct source *b, bool any_cluster)
{
	bool same = true;
	uint64_t compared = 0;
	if (!any_cluster && a->digest.cluster != b->digest.cluster && a->digest.cluster != 0 &&
	    b->digest.cluster != 0) {
		fprintf(report,
		        "%s and %s belong to different clusters (%" PRIu64 " and %" PRIu64
		        "), so they were not compared; see --any-cluster\n",
		        a->name, b->name, a->digest.cluster, b->digest.cluster);
		return false;
	}
	/* Each backup numbers its copies of kept records in its own way, and each restore its slips. */
	const bool companions = a->digest.cluster == b->digest.cluster && a->digest.cluster != 0;
	for (size_t i = 0, j = 0;;) {
		const uint64_t one = id_at(&a->digest, &i, companions), two = id_at(&b->digest, &j, companions);
		const struct digest_log *const left = &a->digest.logs[i], *const right = &b->digest.logs[j];
		if (one == UINT64_MAX && two == UINT64_MAX)
			break;
		const char *const name = one < two ? left->name : right->name;
		if (one != two && !cluster_is_companion(name)) /* one of the two is behind */
			fprintf(report, "%s and %s: only %s has the log %s\n", a->name, b->name,
			        one < two ? a->name : b->name, name);
		else if (one == two && !compare_log(a, left, b, right, &compared))
			same = false;
		i += one <= two;
		j += two <= one;
	}
	fprintf(report, "%s and %s: %" PRIu64 " records compared, %s\n", a->name, b->name, compared,
	        same ? "the same" : "not the same");
	return same;
}

/* One source, compared with nothing but its checksums. */
static void tell_whole(const char *name, uint64_t records, size_t logs, bool compacted, uint64_t first)
{
	if (logs > 1 || compacted)
		fprintf(report, "%s: %" PRIu64 " records in %zu log%s, all whole\n", name, records, logs,
		        logs > 1 ? "s" : "");
	else
		fprintf(report, "%s: %" PRIu64 " records from offset %" PRIu64 " on, all whole\n", name, records,
		        first);
}

static uint64_t count_records(const struct digest *digest)
{
	uint64_t count = 0;
	if (digest->log != NULL)
		return digest->records;
	for (size_t i = 0; i < digest->count; i++)
		count += cluster_is_internal(digest->logs[i].name) ? 0 : digest->logs[i].next - digest->logs[i].first;
	return count;
}

static int pass_over(void *arg, const struct fill_record *item, struct clog_error *err)
{
	progress_add(1, item->record.size);
	return 0;
}

static int check_stream(struct source *source, struct clog_error *err)
{
	struct backup_reader reader;
	progress_begin("verifying", 0);
	const bool whole = backup_reader_open(&reader, "-", err) == 0 &&
	                   backup_reader_run(&reader, pass_over, NULL, err) == 0;
	progress_end();
	if (whole) {
		source->logs = backup_count(&reader.state, &source->records);
		backup_print_fragments(&reader.state, reader.path, stderr);
		tell_whole(reader.path, source->records, source->logs, backup_is_compacted(reader.state.logs),
		           reader.state.logs->first_offset);
	}
	backup_reader_close(&reader);
	return whole ? CLOG_OK : CLOG_FAILED;
}

static int compare_all(struct source *sources, int count, bool any_cluster, struct clog_error *err)
{
	bool same = true, compacted = false;
	if (count == 1 && strcmp(sources->name, "-") == 0)
		return check_stream(sources, err);
	for (int i = 0; i < count; i++) {
		if (digest_open(&sources[i].digest, sources[i].name, report, err) < 0)
			return CLOG_FAILED;
		sources[i].records = count_records(&sources[i].digest);
		for (size_t k = 0; k < sources[i].digest.count; k++) {
			const char *const name = sources[i].digest.logs[k].name;
			sources[i].logs += !cluster_is_companion(name);
			compacted = compacted || (cluster_is_companion(name) && !cluster_is_internal(name));
		}
		if (tell_damage(&sources[i]))
			same = false;
	}
	if (count == 1 && same)
		tell_whole(sources->name, sources->records, sources->logs, compacted, sources->digest.logs->first);
	for (int i = 1; i < count; i++)
		if (!compare(&sources[0], &sources[i], any_cluster))
			same = false;
	return same ? CLOG_OK : CLOG_FAILED;
}

static int print_json(const struct source *sources, int count, bool ok, const char *text, struct clog_error *err)
{
	struct json_out json = json_out_begin();
	json_out_bool(&json, "ok", ok);
	json_out_array(&json, "sources");
	for (const struct source *source = sources; source < sources + count && source->logs > 0; source++) {
		json_out_object(&json, NULL);
		json_line_text(&json, "name", source->name, strlen(source->name));
		json_out_number(&json, "logs", source->logs);
		json_out_number(&json, "records", source->records);
		json_out_number(&json, "damage", source->digest.damage);
		json_out_end(&json);
	}
	json_out_end(&json);
	json_line_lines(&json, "report", text);
	return json_line_finish(&json, err);
}

static int compare_in_json(struct source *sources, int count, bool any_cluster, struct clog_error *err)
{
	char *text = NULL;
	size_t size;
	report = open_memstream(&text, &size);
	if (report == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	const int status = compare_all(sources, count, any_cluster, err);
	fputs(err->text, report);
	const int printed = fclose(report) == 0 ? print_json(sources, count, status == CLOG_OK, text, err)
	                                        : clog_fail(err, -ENOMEM, "out of memory");
	free(text);
	return printed == CLOG_OK && output_flush(err) == CLOG_OK ? status : CLOG_FAILED;
}

static int print_digest(struct source *source, struct clog_error *err)
{
	if (digest_open(&source->digest, source->name, stderr, err) < 0)
		return CLOG_FAILED;
	digest_print(&source->digest, stdout);
	return source->digest.damage == 0 ? CLOG_OK : CLOG_FAILED;
}

int clog_verify(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	(void)target;
	struct source sources[SOURCES_MAX] = {0};
	bool digest = false, any_cluster = false, json = false;
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_VERIFY, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		digest = digest || found == OPTION_VERIFY_DIGEST;
		any_cluster = any_cluster || found == OPTION_VERIFY_ANY_CLUSTER;
		json = json || found == OPTION_VERIFY_JSON;
	}
	const int count = argc - optind;
	if (digest ? count != 1 || any_cluster || json : count < 1 || count > SOURCES_MAX)
		return clog_refuse(err, "specify the sources to verify (at most %d), or use '--digest DIR' on its own",
		                        SOURCES_MAX);
	for (int i = 0; i < count; i++)
		sources[i].name = argv[optind + i];
	report = stdout;
	int status = digest ? print_digest(&sources[0], err)
	                    : (json ? compare_in_json : compare_all)(sources, count, any_cluster, err);
	if ((fflush(stdout) != 0 || ferror(stdout)) && err->text[0] == '\0') {
		clog_error_set(err, -errno, "cannot write to stdout: %s", strerror(errno));
		status = CLOG_FAILED;
	}
	for (int i = 0; i < count; i++)
		digest_close(&sources[i].digest);
	return status;
}
