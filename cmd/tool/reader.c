#include "cmd/tool/reader.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/ranges.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

static void advance(void *arg);

static bool follows(const struct reader *reader)
{
	return reader->end == READER_END;
}

static void stop(struct reader *reader, int status)
{
	if (!reader->stopping)
		reader->status = status;
	reader->stopping = true;
}

static struct service_cursor *cursor_at(struct reader *reader, uint64_t offset)
{
	if (!reader->cursors[0].rangeless)
		reader->ring_offset = offset;
	struct service_cursor *const cursor = &reader->cursors[(offset - reader->ring_offset) % READER_WINDOW];
	cursor->offset = offset;
	return cursor;
}

static void explain(const struct reader *reader, int status)
{
	char what[64];
	const struct service_log log = remote_log(reader->remote);
	if (status == -ESTALE && reader->offset >= service_log_start(&log) && reader->offset < log.first_offset) {
		clog_error_set(reader->err, status,
		               "cannot read record %" PRIu64 ": records before offset %" PRIu64
		               " have been compacted; use 'clog read --kept' to read the ones that remain",
		               reader->offset, log.first_offset);
	} else if (status == -ESTALE) {
		clog_error_as(reader->err, REFUSAL_TRIMMED,
		              "record %" PRIu64 " was trimmed: the log now starts at offset %" PRIu64, reader->offset,
		              reader->remote->kept ? service_log_start(&log) : log.first_offset);
	} else if (status == -ENOENT) {
		clog_error_as(reader->err, REFUSAL_NO_RECORD_YET,
		              "record %" PRIu64 " does not exist yet: the next offset is %" PRIu64, reader->offset,
		              log.next_offset);
	} else {
		snprintf(what, sizeof what, "cannot read record %" PRIu64, reader->offset);
		remote_fail(reader->remote, status, what, reader->err);
	}
}

/* A record cannot be had. Who follows starts over after a while. */
static void fail(struct reader *reader, int status)
{
	explain(reader, status);
	if (!follows(reader) || status == -EACCES || status == -EIO || status == -EBADMSG || status == -EPROTO ||
	    status == -EIDRM || status == -EREMCHG) {
		stop(reader, CLOG_FAILED);
		return;
	}
	reader->failed = true;
	if (status != -ESTALE && status != -ENOENT && !reader->complained) {
		fprintf(stderr, "clog: %s; trying again\n", reader->err->text);
		reader->complained = true;
	}
	*reader->err = (struct clog_error){0};
}

/* Gives what is there, in order. */
static void give(struct reader *reader)
{
	while (!reader->stopping && !reader->failed && reader->offset < reader->end) {
		struct service_cursor *const cursor = cursor_at(reader, reader->offset);
		const int rc = service_cursor_peek(cursor, 0);
		if (rc < 0)
			fail(reader, rc);
		if (rc != SERVICE_DONE)
			return;
		reader->offset = MIN(cursor->offset, reader->end); /* past a gap between kept records */
		if (reader->offset == reader->end) {
			reader->asked = reader->end;
			return;
		}
		const struct service_read one = {
			.record = cursor->record, .data = cursor->data, .data_size = cursor->record.size};
		const int status = reader->give(reader, &one);
		if (++reader->offset > reader->asked)
			reader->asked = reader->offset;
		reader->given = true;
		reader->complained = false;
		if (status != CLOG_OK)
			stop(reader, status);
	}
}

/* Asks for what there is room for. False when there is nothing to ask for. */
static bool fill(struct reader *reader)
{
	const struct service_log log = remote_log(reader->remote);
	if (follows(reader) && log.id != reader->remote->log)
		fail(reader, -EIDRM);
	else if (follows(reader) && remote_replaced(reader->remote))
		fail(reader, -EREMCHG);
	else if (follows(reader) && service_withholds_log(reader->remote->service, log.id))
		fail(reader, -EACCES);
	const uint64_t end = follows(reader) ? log.next_offset : reader->end;
	const uint64_t before = reader->asked;
	const bool singly = reader->cursors[0].rangeless || reader->end - reader->offset == 1;
	uv_update_time(&reader->remote->loop);
	while (reader->asked < end && reader->asked - reader->offset < (singly ? READER_WINDOW : 1))
		service_cursor_peek(cursor_at(reader, reader->asked++), singly ? 1 : UINT64_MAX);
	return reader->asked != before;
}

static void take_time(uv_timer_t *timer)
{
	struct reader *const reader = timer->data;
	const uint64_t trimmed = service_cursor_skip(cursor_at(reader, reader->offset));
	if (trimmed > 0)
		fprintf(stderr, "clog: records %" PRIu64 " to %" PRIu64 " were trimmed before they could be read\n",
		        reader->offset, reader->offset + trimmed - 1);
	reader->offset += trimmed;
	reader->asked = reader->offset;
	reader->failed = false;
	advance(reader);
}

/* After a failure, or at the end: goes on once no fetch is under way. */
static void settle(struct reader *reader)
{
	for (size_t i = 0; i < READER_WINDOW; i++) {
		if (reader->cursors[i].waiting)
			return;
		service_cursor_drop(&reader->cursors[i]);
	}
	if (reader->stopping)
		reader->over = true;
	else
		uv_timer_start(&reader->again, take_time, READER_AGAIN_MS, 0);
}

/* Called when something has come about: an answer, more records, or the time to try again. */
static void advance(void *arg)
{
	struct reader *const reader = arg;
	if (reader->over)
		return;
	do
		give(reader);
	while (!reader->stopping && !reader->failed && fill(reader));
	if (reader->offset == reader->end)
		stop(reader, CLOG_OK);
	if ((reader->stopping || reader->failed) && !uv_is_active((uv_handle_t *)&reader->again))
		settle(reader);
}

static void take_waiting(uv_prepare_t *prepare)
{
	struct reader *const reader = prepare->data;
	if (!reader->given || reader->stopping)
		return;
	reader->given = false;
	const int status = reader->pause(reader);
	if (status == CLOG_OK)
		return;
	stop(reader, status);
	advance(reader);
	uv_stop(&reader->remote->loop); /* it would wait, although this may have been the last thing to come */
}

static int give_range(struct ranges *ranges, const struct service_read *read)
{
	struct reader *const reader = ranges->arg;
	struct service_read one = {0};
	int status = CLOG_OK;
	for (uint32_t position = 0; status == CLOG_OK && reader->offset < reader->end &&
	                            service_read_next(read, &position, &one.record, &one.data);
	     reader->offset++) {
		one.data_size = one.record.size;
		status = reader->give(reader, &one);
	}
	ranges->end = reader->end < ranges->end ? reader->end : ranges->end;
	return status == CLOG_OK ? reader->pause(reader) : status;
}

/* A block's records are larger than their bytes alone, so these fit into as much room. */
static int give_block(struct ranges *ranges, struct ranges_block *block)
{
	struct reader *const reader = ranges->arg;
	struct log_cursor *const cursor = &block->cursor;
	uint64_t offset = ranges->offset;
	if (buffer_reserve(&reader->joined, block->head.plain_size) != 0)
		return -ENOMEM;
	char *const begin = reader->joined.data, *at = begin;
	for (; offset < ranges->end && log_cursor_next(cursor); offset++)
		at = mempcpy(at, cursor->data, cursor->record.size);
	reader->offset = ranges->offset = offset;
	return reader->give_joined(reader, begin, (size_t)(at - begin));
}

/* Gives the records that are there already, if they are many. A read that fails is left to the cursors, which know what to do. */
static int catch_up(struct reader *reader)
{
	const uint64_t there = remote_log(reader->remote).next_offset;
	struct ranges ranges = {.remote = reader->remote,
	                        .log = reader->remote->log,
	                        .offset = reader->offset,
	                        .end = reader->end < there ? reader->end : there,
	                        .size = RANGES_SIZE,
	                        .take = give_range,
	                        .take_block = reader->give_joined != NULL ? give_block : NULL,
	                        .arg = reader};
	if (ranges.offset >= ranges.end || ranges.end - ranges.offset < READER_MANY)
		return CLOG_OK;
	const int status = ranges_run(&ranges);
	buffer_finish(&reader->joined);
	return status < 0 ? CLOG_OK : status;
}

int reader_run(struct reader *reader, struct remote *remote)
{
	reader->remote = remote;
	const int status = catch_up(reader);
	if (status != CLOG_OK)
		return status;
	reader->asked = reader->offset;
	for (size_t i = 0; i < READER_WINDOW; i++)
		reader->cursors[i] = (struct service_cursor){.service = remote->service,
		                                             .log = remote->log,
		                                             .range_size = READER_RANGE_SIZE,
		                                             .kept = remote->kept,
		                                             .cb = advance,
		                                             .arg = reader};
	uv_timer_init(&remote->loop, &reader->again);
	reader->again.data = reader;
	uv_prepare_init(&remote->loop, &reader->waiting);
	reader->waiting.data = reader;
	uv_prepare_start(&reader->waiting, take_waiting);
	service_watch(remote->service, &reader->watch, advance, reader);
	advance(reader);
	remote_wait(remote, &reader->over);
	service_unwatch(remote->service, &reader->watch);
	uv_prepare_stop(&reader->waiting);
	remote_close_handle(remote, (uv_handle_t *)&reader->waiting);
	remote_close_handle(remote, (uv_handle_t *)&reader->again);
	return reader->status;
}
