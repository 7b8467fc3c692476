#include "cmd/backup/backup_fetch.h"

#include "base/error/error.h"
#include "cluster/cluster.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/ranges.h"
#include "cmd/tool/reader.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <sys/param.h>

#define PROBES_MAX 32u /* records read in parallel to find where damage ends */

int backup_fetch_compare(struct backup_fetch *fetch, const struct fill_record *item)
{
	struct remote_question question;
	const struct backup_state *const state = &fetch->backup.state;
	remote_ask(fetch->remote, &question, SERVICE_RECORD, backup_origin(state, backup_log(state, item->log)),
	           item->record.offset, 0);
	const int status = remote_await(fetch->remote, &question);
	struct service_record theirs = question.read.record;
	service_record_store(&theirs, true);
	const struct log_record ours = item->record;
	remote_forget(fetch->remote, &question);
	const bool same = ours.entry == theirs.entry && ours.term == theirs.term && ours.size == theirs.size &&
	                  ours.crc32c == theirs.crc32c;
	return status != 0 || (ours.time_ns == theirs.time_ns && (same || ours.term == 0)) ? status : -EEXIST;
}

int backup_fetch_position(struct backup_fetch *fetch, uint32_t log, uint64_t offset, uint64_t *position)
{
	struct remote_question question;
	remote_ask(fetch->remote, &question, SERVICE_POSITION, log, offset, 0);
	const int rc = remote_await(fetch->remote, &question);
	remote_forget(fetch->remote, &question);
	*position = question.read.record_position;
	return rc;
}

/* ---- Records ---- */

struct copying {
	struct backup_fetch *fetch;
	uint32_t id;
	bool unwritten; /* the failure was in writing the backup, not in reading from the cluster */
};

/* Adds a read's records to the backup. At the first record past fetch->last_entry, it ends the whole range. */
static int add_range(struct ranges *ranges, const struct service_read *read)
{
	const struct copying *const to = ranges->arg;
	struct backup_fetch *const fetch = to->fetch;
	struct service_record record;
	const void *data;
	for (uint32_t position = 0;
	     service_read_next(read, &position, &record, &data) && record.offset < ranges->end;) {
		if (record.entry > fetch->last_entry)
			ranges->end = record.offset;
		else if (backup_add(&fetch->backup, to->id, &record, data, fetch->err) == 0)
			fetch->count++;
		else
			return CLOG_FAILED;
	}
	return CLOG_OK;
}

static int add_block(struct ranges *ranges, struct ranges_block *block)
{
	const struct copying *const to = ranges->arg;
	struct backup_fetch *const fetch = to->fetch;
	const int rc = backup_add_block(&fetch->backup, to->id, block, ranges->end, fetch->last_entry, fetch->err);
	const uint64_t next = backup_log(&fetch->backup.state, to->id)->next_offset;
	fetch->count += next - ranges->offset;
	ranges->offset = next;
	if (block->cursor.record.offset == next && block->cursor.record.entry > fetch->last_entry)
		ranges->end = next;
	return rc == 0 ? CLOG_OK : CLOG_FAILED;
}

static int add_one(struct reader *reader, const struct service_read *read)
{
	struct copying *const to = reader->arg;
	to->fetch->count++;
	to->unwritten = backup_add(&to->fetch->backup, to->id, &read->record, read->data, to->fetch->err) != 0;
	return to->unwritten ? CLOG_FAILED : CLOG_OK;
}

static int go_on(struct reader *reader)
{
	(void)reader;
	return CLOG_OK;
}

/* Copies records one by one, because members of version 0.1.0 cannot read ranges. */
static int copy_singly(struct backup_fetch *fetch, uint32_t id, uint64_t next, uint64_t end)
{
	struct copying to = {.fetch = fetch, .id = id};
	struct reader reader = {
		.offset = next, .end = end, .give = add_one, .pause = go_on, .arg = &to, .err = fetch->err};
	const int status = reader_run(&reader, fetch->remote);
	if (status == CLOG_OK || to.unwritten)
		return status;
	const int rc = fetch->err->code;
	*fetch->err = (struct clog_error){0};
	return rc;
}

bool backup_fetch_passes(int status)
{
	return status == -EHOSTUNREACH || status == -ESHUTDOWN || status == -EAGAIN || service_unknown(status);
}

/* One damaged record fails a whole range, so after -EIO this retries with ranges that grow from a single record. */
int backup_fetch_records(struct backup_fetch *fetch, const struct service_log *log, uint64_t end)
{
	struct copying to = {.fetch = fetch, .id = log->id};
	struct ranges ranges = {.remote = fetch->remote,
	                        .log = backup_origin(&fetch->backup.state, log),
	                        .offset = log->next_offset,
	                        .end = end,
	                        .size = RANGES_SIZE,
	                        .take = add_range,
	                        .take_block = add_block,
	                        .arg = &to};
	for (unsigned failures = 0;;) {
		const uint64_t before = ranges.offset;
		const int rc = ranges_run(&ranges);
		failures = ranges.offset == before ? failures : 0;
		if (rc == -EINVAL && ranges.log == SERVICE_DEFAULT_LOG)
			return copy_singly(fetch, log->id, ranges.offset, ranges.end);
		if (rc == -EIO ? ranges.size == 1 : !backup_fetch_passes(rc) || ++failures == BACKUP_FAILURES_MAX)
			return rc;
		ranges.size = rc == -EIO ? 1 : ranges.size;
	}
}

/* ---- Damage ---- */

/* Reads a few records from *offset, and moves *offset past the leading damaged ones. Returns the status of the first
 * undamaged record's read, or -EIO if all are damaged. */
static int probe(struct backup_fetch *fetch, uint32_t log, uint64_t *offset, uint64_t end)
{
	struct remote_question questions[PROBES_MAX];
	const size_t count = end - *offset < PROBES_MAX ? (size_t)(end - *offset) : PROBES_MAX;
	int status = -EIO;
	for (size_t i = 0; i < count; i++)
		remote_ask(fetch->remote, &questions[i], SERVICE_RECORD, log, *offset + i, 0);
	for (size_t i = 0; i < count; i++) {
		const int rc = remote_await(fetch->remote, &questions[i]);
		remote_forget(fetch->remote, &questions[i]);
		status = status == -EIO ? rc : status;
		*offset += status == -EIO;
	}
	return status;
}

int backup_fetch_damage(struct backup_fetch *fetch, struct log_span *span)
{
	for (uint64_t offset = span->offset + 1; offset < span->next_offset;) {
		const int rc = probe(fetch, span->log, &offset, span->next_offset);
		if (rc == -EIO)
			continue;
		if (rc != 0)
			return rc;
		span->next_offset = offset;
		return backup_fetch_position(fetch, span->log, offset, &span->next_position);
	}
	return 0;
}

/* ---- Records that compaction has kept ---- */

/* Reads a range that includes compacted records, retrying transient errors. The caller must call remote_forget. */
static int read_kept(struct remote *remote, struct remote_question *question, uint32_t log, uint64_t offset,
                     uint32_t size)
{
	for (unsigned failures = 0;; remote_forget(remote, question)) {
		*question = (struct remote_question){
			.read = {.kind = SERVICE_RANGE, .log = log, .offset = offset, .size = size, .kept = true}};
		remote_begin(remote, question);
		const int rc = remote_await(remote, question);
		if (!backup_fetch_passes(rc) || ++failures == BACKUP_FAILURES_MAX)
			return rc;
	}
}

/* Copies a record that compaction kept into the backup's hidden log. A constant entry, term and time save space. */
static int add_copy(struct backup_fetch *fetch, const struct service_log *companion, struct service_record record,
                    const void *data)
{
	static unsigned char attributes[SERVICE_ATTRIBUTES_SIZE_MAX + CLUSTER_ORIGIN_SIZE];
	if (record.attributes.size > SERVICE_ATTRIBUTES_SIZE_MAX)
		return -EBADMSG;
	record.attributes = cluster_copy_encode(&record, attributes);
	record.offset = companion->next_offset;
	record.entry = record.term = record.time_ns = 1;
	fetch->count++;
	return backup_add(&fetch->backup, companion->id, &record, data, fetch->err) == 0 ? CLOG_OK : CLOG_FAILED;
}

/* One damaged record fails a whole range, so after -EIO the read size drops to one record and then doubles. */
int backup_fetch_kept(struct backup_fetch *fetch, uint32_t log, const struct service_log *companion, uint64_t *offset,
                      uint64_t end)
{
	struct remote_question question;
	struct service_record record;
	const void *data;
	for (uint32_t size = RANGES_SIZE; *offset < end;) {
		int rc = read_kept(fetch->remote, &question, log, *offset, size);
		for (uint32_t at = 0;
		     rc == 0 && *offset < end && service_read_next(&question.read, &at, &record, &data);) {
			rc = record.offset < end ? add_copy(fetch, companion, record, data) : CLOG_OK;
			*offset = MIN(record.offset + 1, end);
		}
		remote_forget(fetch->remote, &question);
		if (rc != 0 && (rc != -EIO || size == 1))
			return rc;
		size = rc == -EIO ? 1 : MIN(2 * size, RANGES_SIZE);
	}
	return CLOG_OK;
}

/* Compaction leaves gaps, and a read at any of the possibly millions of offsets in the gap before a damaged record
 * fails too. So the step doubles until a read succeeds, then restarts at 1 from the last failure. */
int backup_fetch_kept_damage(struct backup_fetch *fetch, uint32_t log, uint64_t *offset, uint64_t end)
{
	struct remote_question question;
	for (uint64_t failed = *offset, step = 1;;) {
		int rc = 0;
		if (step < end - failed) {
			rc = read_kept(fetch->remote, &question, log, failed + step, 1);
			remote_forget(fetch->remote, &question);
		}
		*offset = failed + 1;
		if (rc != -EIO && (rc != 0 || step == 1))
			return rc;
		failed += rc == -EIO ? step : 0;
		step = rc == -EIO ? 2 * step : 1;
	}
}
