#include "cmd/search/lanes.h"

#include "client/client.h"
#include "cmd/search/packed.h"
#include "cmd/tool/ranges.h"
#include "log/blocks.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define BUFFER_SIZE_MAX PACKED_SIZE_MAX /* bytes: a lane needs no more to be fast */

static uint32_t buffer_size(const struct lanes *lanes)
{
	return (uint32_t)MIN(LANES_MEMORY_SIZE / 2 / lanes->count, BUFFER_SIZE_MAX);
}

static void drop(struct lane_buffer *buffer)
{
	free(buffer->bytes);
	*buffer = (struct lane_buffer){0};
}

/* ---- Filling a buffer ---- */

/* Adds a record to the lane's next buffer. Returns 0 if that may take a further one, 1 if not, or -ENOMEM. */
static int put(struct lane *lane, uint32_t capacity, const struct service_record *record, const void *data)
{
	struct lane_buffer *const next = &lane->next;
	const struct service_record stub = {
		.offset = record->offset, .entry = record->entry, .time_ns = record->time_ns};
	if (record->offset >= lane->end) {
		lane->fetched = lane->end;
		return 1;
	}
	const size_t size = packed_size(record);
	if (next->size > 0 && next->size + size > capacity)
		return 1;
	if (next->bytes == NULL)
		next->bytes = malloc(lane->wants_whole ? MAX(size, capacity) : capacity);
	if (next->bytes == NULL)
		return -ENOMEM;
	next->is_stub = size > capacity && !lane->wants_whole;
	packed_put(next->bytes + next->size, next->is_stub ? &stub : record, data);
	next->size += (uint32_t)(next->is_stub ? packed_size(&stub) : size);
	lane->fetched = record->offset + !next->is_stub;
	return next->is_stub;
}

static int take_block(struct lane *lane, const struct service_read *read)
{
	const uint32_t capacity = buffer_size(lane->lanes);
	struct log_block head;
	struct log_cursor cursor;
	if (log_block_decode(&head, read->data, read->data_size) != 0 || read->offset - head.offset >= head.count)
		return -EBADMSG;
	int rc = log_block_open(&cursor, &head, (const char *)read->data + LOG_BLOCK_HEAD_SIZE, &lane->lanes->room);
	while (rc == 0 && log_cursor_next(&cursor)) {
		struct service_record record = {.offset = cursor.record.offset,
		                                .entry = cursor.record.entry,
		                                .time_ns = cursor.record.time_ns,
		                                .size = cursor.record.size};
		if (cursor.attributes.size > 0)
			service_record_show(
				&record, (struct service_bytes){cursor.attributes.data, cursor.attributes.size}, false);
		if (record.offset >= read->offset)
			rc = put(lane, capacity, &record, cursor.data);
	}
	return rc < 0 ? rc : lane->next.size > 0 ? 0 : -EBADMSG;
}

static int take_range(struct lane *lane, const struct service_read *read)
{
	const uint32_t capacity = buffer_size(lane->lanes);
	struct service_record record;
	const void *data;
	int rc = 0;
	for (uint32_t position = 0; rc == 0 && service_read_next(read, &position, &record, &data);)
		rc = put(lane, capacity, &record, data);
	return MIN(rc, 0);
}

/* ---- Reads ---- */

static void ask_queued(struct lanes *lanes);

static void conclude(struct lanes_read *slot, int status)
{
	struct lane *const lane = slot->lane;
	if (status == 0)
		status = (slot->read.kind == SERVICE_BLOCK ? take_block : take_range)(lane, &slot->read);
	else
		client_recall(lane->lanes->remote->clients[0], &slot->cause);
	lane->status = status;
	lane->state = LANE_ANSWERED;
	slot->lane = NULL;
}

static void on_answer(struct service_read *read, void *arg)
{
	struct lanes_read *const slot = arg;
	struct lanes *const lanes = slot->lane->lanes;
	conclude(slot, read->status);
	service_read_end(lanes->remote->service, read);
	ask_queued(lanes);
}

static void ask(struct lanes_read *slot, struct lane *lane)
{
	struct service *const service = lane->lanes->remote->service;
	const bool by_blocks = lane->method == LANE_BLOCKS && !lane->kept;
	/* Records take more room in a buffer than in a block. */
	const uint32_t size = MIN(buffer_size(lane->lanes) / 4 * 3, RANGES_SIZE);
	slot->read = (struct service_read){.kind = by_blocks ? SERVICE_BLOCK : SERVICE_RANGE,
	                                   .log = lane->log,
	                                   .offset = lane->fetched,
	                                   .size = lane->method == LANE_RECORDS ? 1 : size,
	                                   .kept = lane->kept,
	                                   .cause = &slot->cause};
	slot->cause.code = 0;
	slot->lane = lane;
	lane->state = LANE_ASKED;
	const int rc = service_read(service, &slot->read, on_answer, slot);
	if (rc != SERVICE_PENDING)
		conclude(slot, rc < 0 ? rc : slot->read.status);
	if (rc == SERVICE_DONE)
		service_read_end(service, &slot->read);
}

static void ask_queued(struct lanes *lanes)
{
	uv_update_time(&lanes->remote->loop);
	for (struct lanes_read *slot = lanes->reads; slot < lanes->reads + LANES_READS_MAX; slot++) {
		while (slot->lane == NULL && !STAILQ_EMPTY(&lanes->queue)) {
			struct lane *const lane = STAILQ_FIRST(&lanes->queue);
			STAILQ_REMOVE_HEAD(&lanes->queue, link);
			ask(slot, lane);
		}
	}
}

/* Starts filling the next buffer. */
static void fetch(struct lane *lane)
{
	lane->state = LANE_QUEUED;
	STAILQ_INSERT_TAIL(&lane->lanes->queue, lane, link);
	ask_queued(lane->lanes);
}

static int await(struct lane *lane)
{
	while (lane->state != LANE_ANSWERED)
		uv_run(&lane->lanes->remote->loop, UV_RUN_ONCE);
	lane->state = LANE_IDLE;
	return lane->status;
}

static bool needs_next_method(int status)
{
	return status == -EINVAL || status == -EPROTONOSUPPORT || status == -EIO || status == -EBADMSG;
}

/* Replaces the current buffer with the next one, and starts filling another. */
static enum lane_result refill(struct lane *lane)
{
	drop(&lane->current);
	lane->position = 0;
	if (lane->state == LANE_IDLE)
		return LANE_END;
	int rc = await(lane);
	/* A read ahead can time out while nobody reads stdout, so only the failure of a new read counts. */
	for (bool is_new = false; rc != 0; is_new = true) {
		if (needs_next_method(rc) && lane->method != LANE_RECORDS)
			lane->method++;
		else if (is_new)
			return LANE_FAILED;
		fetch(lane);
		rc = await(lane);
	}
	lane->current = lane->next;
	lane->next = (struct lane_buffer){0};
	lane->wants_whole = false;
	if (lane->fetched < lane->end && !lane->current.is_stub) {
		fetch(lane);
		remote_send(lane->lanes->remote);
	}
	return lane->current.size > 0 ? LANE_RECORD : LANE_END;
}

/* ---- A lane ---- */

void lane_begin(struct lane *lane)
{
	lane->fetched = lane->offset;
	if (lane->offset < lane->end)
		fetch(lane);
}

void lane_finish(struct lane *lane)
{
	lane->state = LANE_IDLE;
	lane->position = 0;
	drop(&lane->current);
	drop(&lane->next);
}

bool lane_is_ready(const struct lane *lane)
{
	return lane->position < lane->current.size || lane->state == LANE_IDLE ||
	       (lane->state == LANE_ANSWERED && lane->status == 0);
}

enum lane_result lane_peek(struct lane *lane)
{
	const enum lane_result result = lane->position < lane->current.size ? LANE_RECORD : refill(lane);
	if (result == LANE_RECORD)
		lane->data = packed_take(lane->current.bytes + lane->position, &lane->record);
	else if (result == LANE_END)
		lane->offset = MAX(lane->offset, lane->end);
	return result;
}

enum lane_result lane_load(struct lane *lane)
{
	if (!lane->current.is_stub)
		return LANE_RECORD;
	lane->position = lane->current.size;
	lane->wants_whole = true;
	fetch(lane);
	const enum lane_result result = lane_peek(lane);
	lane->wants_whole = false;
	return result;
}

void lane_pop(struct lane *lane)
{
	lane->position += (uint32_t)packed_size(&lane->record);
	lane->offset = lane->record.offset + 1;
}

/* ---- All lanes ---- */

void lanes_init(struct lanes *lanes, struct remote *remote)
{
	*lanes = (struct lanes){.remote = remote};
	STAILQ_INIT(&lanes->queue);
}

void lanes_stop(struct lanes *lanes)
{
	STAILQ_INIT(&lanes->queue);
	for (const struct lanes_read *slot = lanes->reads; slot < lanes->reads + LANES_READS_MAX; slot++)
		if (slot->lane != NULL)
			await(slot->lane);
	buffer_finish(&lanes->room);
}
