#include "cmd/backup/backup_fetch.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/reader.h"
#include "cmd/tool/remote.h"

#include <errno.h>

#define RANGE_SIZE (256u << 10) /* asked for at once: more would keep a member from its appends for longer */
#define PROBES_MAX 32u          /* records that are tried at once behind a damaged one */
#define FAILURES_MAX 6u         /* one after the other, each of which takes a client 10 s at most */

/* ---- One question ---- */

struct question {
	struct service_read read;
	int status; /* service_read's */
	bool done;
};

static void take_answer(struct service_read *read, void *arg)
{
	(void)read;
	((struct question *)arg)->done = true;
}

static void ask(struct backup_fetch *fetch, struct question *question, enum service_read_kind kind, uint32_t log,
                uint64_t offset, uint32_t size)
{
	*question = (struct question){.read = {.kind = kind, .log = log, .offset = offset, .size = size}};
	uv_update_time(&fetch->remote->loop);
	question->status = service_read(fetch->remote->service, &question->read, take_answer, question);
	question->done = question->status != SERVICE_PENDING;
}

/* Waits for the answer. forget comes after it, also when it is an error. */
static int await(struct backup_fetch *fetch, struct question *question)
{
	if (question->status < 0)
		return question->status;
	remote_wait(fetch->remote, &question->done);
	return question->read.status;
}

static void forget(struct backup_fetch *fetch, struct question *question)
{
	if (question->status >= 0)
		service_read_end(fetch->remote->service, &question->read);
	question->status = -ECANCELED;
}

int backup_fetch_compare(struct backup_fetch *fetch, const struct fill_record *item)
{
	struct question question;
	const struct backup_state *const state = &fetch->backup.state;
	ask(fetch, &question, SERVICE_RECORD, backup_origin(state, backup_log(state, item->log)), item->record.offset,
	    0);
	const int status = await(fetch, &question);
	struct service_record theirs = question.read.record;
	service_record_store(&theirs, true);
	const struct log_record ours = item->record;
	forget(fetch, &question);
	const bool same = ours.entry == theirs.entry && ours.term == theirs.term && ours.time_ns == theirs.time_ns &&
	                  ours.size == theirs.size && ours.crc32c == theirs.crc32c;
	return status != 0 || same ? status : -EEXIST;
}

/* ---- Records ---- */

/* Lowers *end where the records of later entries begin. */
static int add_range(struct backup_fetch *fetch, uint32_t id, const struct service_read *read, uint64_t *end)
{
	struct service_record record;
	const void *data;
	for (uint32_t position = 0; service_read_next(read, &position, &record, &data) && record.offset < *end;) {
		if (record.entry > fetch->last_entry)
			*end = record.offset;
		else if (backup_add(&fetch->backup, id, &record, data, fetch->err) == 0)
			fetch->count++;
		else
			return CLOG_FAILED;
	}
	return CLOG_OK;
}

struct singly {
	struct backup_fetch *fetch;
	uint32_t id;
	bool unwritten; /* the backup has failed, not a read */
};

static int add_one(struct reader *reader, const struct service_read *read)
{
	struct singly *const to = reader->arg;
	to->fetch->count++;
	to->unwritten = backup_add(&to->fetch->backup, to->id, &read->record, read->data, to->fetch->err) != 0;
	return to->unwritten ? CLOG_FAILED : CLOG_OK;
}

static int go_on(struct reader *reader)
{
	(void)reader;
	return CLOG_OK;
}

/* From members of the first version, which know no ranges. */
static int copy_singly(struct backup_fetch *fetch, uint32_t id, uint64_t next, uint64_t end)
{
	struct singly to = {.fetch = fetch, .id = id};
	struct reader reader = {
		.offset = next, .end = end, .give = add_one, .pause = go_on, .arg = &to, .err = fetch->err};
	const int status = reader_run(&reader, fetch->remote);
	if (status == CLOG_OK || to.unwritten)
		return status;
	const int rc = fetch->err->code;
	*fetch->err = (struct clog_error){0};
	return rc;
}

static uint64_t after(const struct service_read *read)
{
	struct service_record record = {0};
	const void *data;
	for (uint32_t position = 0; service_read_next(read, &position, &record, &data);)
		;
	return record.offset + 1;
}

/* Whether it may be better next time: another member leads, say. */
static bool passes(int status)
{
	return status == -EHOSTUNREACH || status == -ESHUTDOWN || status == -EAGAIN || service_unknown(status);
}

/* One range is asked for while the one before it is written. Damage fails a whole range: then they grow again from one record. */
int backup_fetch_records(struct backup_fetch *fetch, const struct service_log *log, uint64_t end)
{
	struct question questions[2] = {{.status = -ECANCELED}, {.status = -ECANCELED}};
	const uint32_t origin = backup_origin(&fetch->backup.state, log);
	uint64_t next = log->next_offset;
	uint32_t size = RANGE_SIZE;
	unsigned turn = 0, failures = 0;
	int status = CLOG_OK;
	if (next < end)
		ask(fetch, &questions[turn], SERVICE_RANGE, origin, next, size);
	while (status == CLOG_OK && next < end) {
		struct question *const question = &questions[turn];
		const int rc = await(fetch, question);
		if (rc == -EINVAL && origin == SERVICE_DEFAULT_LOG) {
			forget(fetch, question);
			return copy_singly(fetch, log->id, next, end);
		}
		if (rc == 0) {
			failures = 0;
			size = size < RANGE_SIZE ? 2 * size : size;
			next = after(&question->read);
			turn = !turn;
			if (next < end)
				ask(fetch, &questions[turn], SERVICE_RANGE, origin, next, size);
			status = add_range(fetch, log->id, &question->read, &end);
			forget(fetch, question);
		} else if (rc == -EIO ? size > 1 : passes(rc) && ++failures < FAILURES_MAX) {
			size = rc == -EIO ? 1 : size;
			forget(fetch, question);
			ask(fetch, question, SERVICE_RANGE, origin, next, size);
		} else {
			status = rc;
		}
	}
	for (size_t i = 0; i < 2; i++) {
		await(fetch, &questions[i]);
		forget(fetch, &questions[i]);
	}
	return status;
}

/* ---- Damage ---- */

/* Moves *offset past those of the next few records that are damaged. Returns the status of the first other one, or -EIO. */
static int probe(struct backup_fetch *fetch, uint32_t log, uint64_t *offset, uint64_t end)
{
	struct question questions[PROBES_MAX];
	const size_t count = end - *offset < PROBES_MAX ? (size_t)(end - *offset) : PROBES_MAX;
	int status = -EIO;
	for (size_t i = 0; i < count; i++)
		ask(fetch, &questions[i], SERVICE_RECORD, log, *offset + i, 0);
	for (size_t i = 0; i < count; i++) {
		const int rc = await(fetch, &questions[i]);
		forget(fetch, &questions[i]);
		status = status == -EIO ? rc : status;
		*offset += status == -EIO;
	}
	return status;
}

int backup_fetch_damage(struct backup_fetch *fetch, struct log_span *span)
{
	struct question question;
	for (uint64_t offset = span->offset + 1; offset < span->next_offset;) {
		int rc = probe(fetch, span->log, &offset, span->next_offset);
		if (rc == -EIO)
			continue;
		if (rc != 0)
			return rc;
		ask(fetch, &question, SERVICE_POSITION, span->log, offset, 0);
		rc = await(fetch, &question);
		forget(fetch, &question);
		span->next_offset = offset;
		span->next_position = question.read.record_position;
		return rc;
	}
	return 0;
}
