#include "service/cursor.h"

#include <errno.h>
#include <sys/param.h>

bool service_cursor_asks_kept(const struct service_log *log)
{
	return log->compact || log->compacted > 0;
}

uint64_t service_cursor_kept_ahead(const struct service_log *log, uint64_t offset)
{
	return offset < log->first_offset ? MIN(log->first_offset - offset, log->kept_count) : 0;
}

static void on_read(struct service_read *read, void *arg)
{
	struct service_cursor *cursor = arg;
	cursor->waiting = false;
	cursor->answered = cursor->borrowed = true;
	if (cursor->share != NULL && !service_share_keep(cursor->share) && !cursor->singly && !cursor->seeks)
		service_cursor_drop(cursor);
	cursor->cb(cursor->arg);
}

static void fetch(struct service_cursor *cursor, uint64_t wanted)
{
	struct service_read *read = &cursor->read;
	/* Estimates the size of each record in a range from that of the last record. */
	const struct service_record *last = &cursor->record;
	const uint32_t more = last->attributes.size > 0 ? last->newline + 4 + last->attributes.size : 0;
	const size_t each = service_range_size(last->size + more);
	*read = (struct service_read){.kind = SERVICE_RECORD, .log = cursor->log, .offset = cursor->offset};
	struct service_log log;
	/* Only a range read finds records that survived compaction. */
	read->kept = cursor->kept && service_log(cursor->service, cursor->log, &log) == 0 &&
	             service_cursor_asks_kept(&log);
	if (cursor->seeks) {
		read->kind = SERVICE_SEEK;
		read->time_ns = cursor->since_ns;
	} else if (read->kept && wanted == 1) {
		read->kind = SERVICE_RANGE;
		read->size = 1;
	} else if (wanted > 1 && !cursor->rangeless) {
		read->kind = SERVICE_RANGE;
		read->size = wanted < cursor->range_size / each ? (uint32_t)(wanted * each) : cursor->range_size;
		if (cursor->share != NULL && service_share_has_turn(cursor->share))
			read->size = MIN(read->size, SERVICE_TURN_READ_SIZE);
	}
	read->user = cursor->user;
	const int rc = service_read(cursor->service, read, on_read, cursor);
	cursor->waiting = rc == SERVICE_PENDING;
	cursor->answered = !cursor->waiting;
	cursor->borrowed = rc == SERVICE_DONE;
	if (rc < 0)
		read->status = rc;
	if (cursor->share != NULL && !cursor->waiting)
		service_share_keep(cursor->share);
}

/* Finds the cursor's offset in the result of the last fetch. SERVICE_CURSOR_EMPTY: another fetch is needed. */
static int find(struct service_cursor *cursor)
{
	const struct service_read *read = &cursor->read;
	if (read->status != 0)
		return read->offset == cursor->offset ? read->status : SERVICE_CURSOR_EMPTY;
	if (read->kind == SERVICE_SEEK) {
		cursor->offset = read->record.offset;
		cursor->seeks = false;
		return SERVICE_CURSOR_EMPTY;
	}
	if (read->kind == SERVICE_RECORD) {
		cursor->record = read->record;
		cursor->data = read->data;
	}
	while (read->kind == SERVICE_RANGE && (cursor->position == 0 || cursor->record.offset < cursor->offset)) {
		cursor->gap = cursor->position == 0 ? read->offset : cursor->record.offset + 1;
		if (!service_read_next(read, &cursor->position, &cursor->record, &cursor->data))
			return SERVICE_CURSOR_EMPTY;
	}
	if (read->kept && cursor->offset >= cursor->gap)
		cursor->offset = cursor->record.offset;
	return cursor->record.offset == cursor->offset ? SERVICE_DONE : SERVICE_CURSOR_EMPTY;
}

int service_cursor_peek(struct service_cursor *cursor, uint64_t wanted)
{
	while (!cursor->waiting) {
		const int rc = cursor->answered ? find(cursor) : SERVICE_CURSOR_EMPTY;
		/* The first record of a damaged range may be intact, and the first release has no ranges. */
		const bool singly = (rc == -EIO || rc == -EINVAL) && cursor->read.kind == SERVICE_RANGE &&
		                    !(cursor->read.kept && cursor->read.size == 1);
		if (rc != SERVICE_CURSOR_EMPTY && !singly)
			return rc;
		service_cursor_drop(cursor);
		if (wanted == 0 && !singly)
			return rc;
		if (cursor->share != NULL && !singly && !cursor->seeks &&
		    !service_share_ask(cursor->share, SERVICE_TURN_SIZE))
			return SERVICE_CURSOR_NO_ROOM;
		cursor->singly = singly;
		cursor->rangeless |= rc == -EINVAL;
		fetch(cursor, singly ? 1 : wanted);
	}
	return SERVICE_PENDING;
}

void service_cursor_drop(struct service_cursor *cursor)
{
	if (cursor->borrowed)
		service_read_end(cursor->service, &cursor->read);
	cursor->answered = cursor->borrowed = false;
	cursor->position = 0;
}

uint64_t service_cursor_skip(struct service_cursor *cursor)
{
	struct service_log log;
	const uint64_t before = cursor->offset;
	if (service_log(cursor->service, cursor->log, &log) == 0)
		cursor->offset = MAX(before, cursor->kept ? service_log_start(&log) : log.first_offset);
	return cursor->offset - before;
}

uint64_t service_cursor_reach(const struct service_cursor *cursor, uint64_t count)
{
	struct service_record last = cursor->record, next;
	uint32_t position = cursor->position;
	const void *data;
	while (count-- > 1 && cursor->read.kind == SERVICE_RANGE &&
	       service_read_next(&cursor->read, &position, &next, &data))
		last = next;
	return last.offset + 1;
}
