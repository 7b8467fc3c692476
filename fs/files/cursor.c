#include "fs/files/cursor.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A range has a head for each record, so more is fetched than a read takes; and enough for one who reads byte by byte. */
#define FETCH_FACTOR 8u
#define FETCH_SIZE_MIN (16u << 10)

static struct keep_reader *place_of(const struct cursor *cursor)
{
	return &cursor->handle->kept->reader;
}

static void drop_range(struct cursor *cursor)
{
	free(cursor->range);
	cursor->range = NULL;
	cursor->range_size = cursor->range_position = 0;
}

static void report_handled(struct cursor *cursor)
{
	const struct keep_reader *place = place_of(cursor);
	struct service_hold *hold = &cursor->hold;
	if (cursor->asked && hold->status == 0 && hold->grant == place->grant && place->handled > hold->offset)
		service_acknowledge(cursor->handle->fs->service, hold, place->handled);
}

static void hold_changed(struct service_hold *hold, void *arg)
{
	struct cursor *cursor = arg;
	(void)hold;
	report_handled(cursor); /* the process before this one may not have committed it */
	cursor->changed(cursor->handle);
}

static void ask(struct cursor *cursor)
{
	struct fs *fs = cursor->handle->fs;
	cursor->hold.reader = (uint32_t)node_log_number(&fs->keep, cursor->handle->kept->node);
	cursor->hold.token = place_of(cursor)->token;
	const int rc = service_hold(fs->service, &cursor->hold, hold_changed, cursor);
	cursor->asked = rc == 0;
	/* Just after a restart the member may not know the reader yet. */
	if (rc != 0 && settle_done(fs))
		cursor->hold.status = rc;
}

void cursor_init(struct cursor *cursor, struct handle *handle, void (*changed)(void *handle))
{
	*cursor = (struct cursor){.handle = handle, .changed = changed};
	struct keep_reader *place = place_of(cursor);
	while (place->token == 0)
		arc4random_buf(&place->token, sizeof place->token);
}

void cursor_finish(struct cursor *cursor)
{
	const struct fs *fs = cursor->handle->fs;
	if (cursor->asked)
		service_release(fs->service, &cursor->hold, fs->leaving);
	cursor->asked = false;
	drop_range(cursor);
}

static void acknowledge(struct cursor *cursor)
{
	place_of(cursor)->handled = place_of(cursor)->offset;
	report_handled(cursor);
}

static void retract(struct cursor *cursor, uint64_t request)
{
	if (keep_retract(cursor->handle->kept, &place_of(cursor)->offset, request))
		drop_range(cursor);
}

void cursor_acknowledge(struct cursor *cursor, uint64_t request)
{
	retract(cursor, request);
	acknowledge(cursor);
}

/* Passes over records that nobody gets. With none in hand they count as handled. */
static void skip_to(struct cursor *cursor, uint64_t offset)
{
	struct keep_reader *place = place_of(cursor);
	const bool idle = place->handled == place->offset;
	place->offset = offset;
	if (idle)
		acknowledge(cursor);
}

bool cursor_ready(struct cursor *cursor)
{
	const struct fs *fs = cursor->handle->fs;
	struct keep_reader *place = place_of(cursor);
	struct service_log log;
	if (fs->leaving)
		return false;
	if (!cursor->asked)
		ask(cursor);
	if (cursor->hold.status != 0)
		return true;
	if (!cursor->hold.held || logs_of(fs, cursor->handle->kept->node, &log) != 0)
		return false;
	/* A record that is begun is finished first: else its head would be joined to another record. */
	if (place->taken == 0 && place->grant != cursor->hold.grant) {
		place->answered = 0;
		place->handled = place->offset = cursor->hold.offset;
		place->grant = cursor->hold.grant;
		drop_range(cursor);
	}
	if (place->taken == 0 && place->offset < log.first_offset) {
		skip_to(cursor, log.first_offset);
		drop_range(cursor);
	}
	return place->offset < log.next_offset;
}

bool cursor_needs(const struct cursor *cursor, uint32_t size, struct service_read *read)
{
	*read = (struct service_read){.kind = SERVICE_RANGE,
	                              .log = node_log(&cursor->handle->fs->keep, cursor->handle->kept->node),
	                              .offset = place_of(cursor)->offset,
	                              .size = MIN(FETCH_SIZE_MIN + size * FETCH_FACTOR, SERVICE_READ_SIZE_MAX)};
	return cursor->hold.status == 0 && cursor->range == NULL;
}

int cursor_fill(struct cursor *cursor, const struct service_read *read, int status)
{
	struct keep_reader *place = place_of(cursor);
	cursor_ready(cursor);
	if (read->offset != place->offset)
		return 0; /* it was moved meanwhile, or a trim has overtaken it */
	if (status == -ESTALE)
		place->taken = 0;
	if (status != 0 || read->data_size == 0)
		return status != 0 ? status : -EIO;
	cursor->range = malloc(read->data_size);
	if (cursor->range == NULL)
		return -ENOMEM;
	memcpy(cursor->range, read->data, read->data_size);
	cursor->range_size = read->data_size;
	return 0;
}

/* Copies whole records, or else one piece of a record, and moves the place and the position past them. Returns the bytes. */
static uint32_t gather(const struct cursor *cursor, struct keep_reader *place, uint32_t *position, char *out,
                       uint32_t room)
{
	const struct service_read range = {.data = cursor->range, .data_size = cursor->range_size};
	const bool begun = place->taken > 0;
	struct service_record record;
	const void *data;
	uint32_t used = 0;
	for (uint32_t next = *position; service_read_next(&range, &next, &record, &data);) {
		const uint32_t left = record.size - MIN(place->taken, record.size), piece = MIN(left, room - used);
		if (used > 0 && (begun || piece < left))
			return used;
		memcpy(out + used, (const char *)data + (record.size - left), piece);
		used += piece;
		place->taken += piece;
		if (piece < left)
			return used;
		place->taken = 0;
		place->offset++;
		*position = next;
	}
	*position = cursor->range_size;
	return used;
}

bool cursor_answer(struct cursor *cursor, struct pending *pending, uint64_t request, uint32_t size)
{
	if (cursor->hold.status != 0) {
		reply_error(pending_end(pending), cursor->hold.status);
		cursor_finish(cursor); /* the next read asks again */
		return true;
	}
	/* The kernel cuts a large read(2) into requests that are larger than any record, and sends the next if one is filled.
	 * That one would acknowledge records that the program has not seen. */
	const uint32_t room = MIN(size, SERVICE_RECORD_SIZE_MAX);
	char *out = malloc(MIN(room, cursor->range_size));
	if (out == NULL) {
		reply_error(pending_end(pending), -ENOMEM);
		return true;
	}
	struct keep_reader after = *place_of(cursor);
	uint32_t position = cursor->range_position;
	const uint32_t used = gather(cursor, &after, &position, out, room);
	if (used == 0) {
		skip_to(cursor, after.offset);
	} else {
		keep_advance(cursor->handle->kept, &place_of(cursor)->offset, request, after.offset, after.taken);
		cursor->range_position = position;
		if (!reply_data(pending_end(pending), out, used))
			retract(cursor, request);
	}
	free(out);
	if (used == 0 || cursor->range_position == cursor->range_size)
		drop_range(cursor);
	return used > 0;
}
