#include "cmd/tool/reader.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static void advance(struct reader *reader);

static struct reader_slot *slot_of(struct reader *reader, uint64_t offset)
{
	return &reader->slots[offset % READER_WINDOW];
}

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

static void take_answer(struct service_read *read, void *arg)
{
	struct reader_slot *const slot = arg;
	(void)read;
	slot->state = READER_ANSWERED;
	slot->reader->outstanding--;
	advance(slot->reader);
}

static void take_more(void *arg)
{
	advance(arg);
}

static void ask(struct reader *reader, uint64_t offset)
{
	struct reader_slot *const slot = slot_of(reader, offset);
	*slot = (struct reader_slot){.read = {.kind = SERVICE_RECORD, .log = reader->remote->log, .offset = offset},
	                             .reader = reader};
	if (!reader->singly && reader->end - offset > 1) {
		slot->read.kind = SERVICE_RANGE;
		slot->read.size = READER_RANGE_SIZE;
	}
	uv_update_time(&reader->remote->loop);
	const int rc = service_read(reader->remote->service, &slot->read, take_answer, slot);
	if (rc == SERVICE_PENDING) {
		slot->state = READER_ASKED;
		reader->outstanding++;
	} else if (rc == SERVICE_DONE) {
		slot->state = READER_ANSWERED;
	} else {
		slot->state = READER_REFUSED;
		slot->read.status = rc;
	}
}

static void end_read(struct reader *reader, struct reader_slot *slot)
{
	if (slot->state == READER_ANSWERED)
		service_read_end(reader->remote->service, &slot->read);
	slot->state = READER_IDLE;
}

static void explain(const struct reader *reader, int status)
{
	char what[64];
	const struct service_log log = remote_log(reader->remote);
	if (status == -ESTALE) {
		clog_error_set(reader->err, status,
		               "record %" PRIu64 " was trimmed: the first that is kept is %" PRIu64, reader->offset,
		               log.first_offset);
	} else if (status == -ENOENT) {
		clog_error_set(reader->err, status, "there is no record %" PRIu64 " yet: the next one will be %" PRIu64,
		               reader->offset, log.next_offset);
	} else {
		snprintf(what, sizeof what, "record %" PRIu64 " cannot be read", reader->offset);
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

static int give_answer(struct reader *reader, const struct service_read *read)
{
	struct service_read one = {.kind = SERVICE_RECORD, .log = read->log};
	int status = CLOG_OK;
	if (read->kind == SERVICE_RECORD) {
		status = reader->give(reader, read);
		reader->offset++;
		return status;
	}
	for (uint32_t at = 0; status == CLOG_OK && reader->offset < reader->end &&
	                      service_read_next(read, &at, &one.record, &one.data);) {
		one.offset = reader->offset;
		one.data_size = one.record.size;
		status = reader->give(reader, &one);
		reader->asked = ++reader->offset;
	}
	return status;
}

/* Gives what is there, in order. */
static void give(struct reader *reader)
{
	while (!reader->stopping && !reader->failed && reader->offset < reader->asked) {
		struct reader_slot *const slot = slot_of(reader, reader->offset);
		if (slot->state == READER_ASKED)
			return;
		if (slot->read.kind == SERVICE_RANGE && (slot->read.status == -EINVAL || slot->read.status == -EIO)) {
			end_read(reader, slot);
			reader->singly = true;
			reader->asked = reader->offset;
			return;
		}
		if (slot->read.status != 0) {
			fail(reader, slot->read.status);
			return;
		}
		const int status = give_answer(reader, &slot->read);
		end_read(reader, slot);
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
	const uint64_t end = follows(reader) ? log.next_offset : reader->end;
	const uint64_t before = reader->asked;
	while (reader->asked < end && reader->asked - reader->offset < (reader->singly ? READER_WINDOW : 1))
		ask(reader, reader->asked++);
	return reader->asked != before;
}

static void take_time(uv_timer_t *timer)
{
	struct reader *const reader = timer->data;
	const struct service_log log = remote_log(reader->remote);
	if (log.first_offset > reader->offset) {
		fprintf(stderr, "clog: records %" PRIu64 " to %" PRIu64 " were trimmed before they were read\n",
		        reader->offset, log.first_offset - 1);
		reader->offset = log.first_offset;
	}
	reader->asked = reader->offset;
	reader->failed = false;
	advance(reader);
}

/* Nothing is under way any more of what was asked for before a failure, or the end. */
static void settle(struct reader *reader)
{
	for (size_t i = 0; i < READER_WINDOW; i++)
		end_read(reader, &reader->slots[i]);
	if (reader->stopping)
		reader->over = true;
	else
		uv_timer_start(&reader->again, take_time, READER_AGAIN_MS, 0);
}

/* Called when something has come about: an answer, more records, or the time to try again. */
static void advance(struct reader *reader)
{
	if (reader->over)
		return;
	do
		give(reader);
	while (!reader->stopping && !reader->failed && fill(reader));
	if (reader->stopping || reader->failed) {
		if (reader->outstanding == 0 && !uv_is_active((uv_handle_t *)&reader->again))
			settle(reader);
		return;
	}
	reader->over = reader->offset == reader->end;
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

static void take_closed(uv_handle_t *handle)
{
	*(bool *)handle->data = true;
}

static void close_handle(struct reader *reader, uv_handle_t *handle)
{
	bool closed = false;
	handle->data = &closed;
	uv_close(handle, take_closed);
	remote_wait(reader->remote, &closed);
}

int reader_run(struct reader *reader, struct remote *remote)
{
	reader->remote = remote;
	reader->asked = reader->offset;
	uv_timer_init(&remote->loop, &reader->again);
	reader->again.data = reader;
	uv_prepare_init(&remote->loop, &reader->waiting);
	reader->waiting.data = reader;
	uv_prepare_start(&reader->waiting, take_waiting);
	service_watch(remote->service, &reader->watch, take_more, reader);
	advance(reader);
	remote_wait(remote, &reader->over);
	service_unwatch(remote->service, &reader->watch);
	uv_prepare_stop(&reader->waiting);
	close_handle(reader, (uv_handle_t *)&reader->waiting);
	close_handle(reader, (uv_handle_t *)&reader->again);
	return reader->status;
}
