#include "net/kafka/records/gather.h"

#include "base/state/state.h"
#include "net/kafka/private.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define READ_SIZE (192U << 10) /* bytes per read: few enough to stay in the CPU cache until packed */
#define AHEAD_PARTS_MAX 64U    /* the most parts to prefetch; adoption compares all pairs */

enum ahead_state { AHEAD_PLANNED, AHEAD_GATHERING, AHEAD_READY };

struct ahead {
	enum ahead_state state;
	uint64_t until_ms;
	struct gather gather;
	struct gather_part parts[AHEAD_PARTS_MAX];
};

static bool is_ahead(const struct gather *gather)
{
	return gather->connection->ahead != NULL && gather == &gather->connection->ahead->gather;
}

/* Charges the memory of a gather that has to wait to its connection. */
static void count(struct gather *gather, size_t size)
{
	struct connection *connection = gather->connection;
	*(is_ahead(gather) ? &connection->ahead_size : &connection->gathered_size) = size;
	conn_count(connection);
}

/* ---- Gathering ---- */

/* Packs a part's records. False while a read is pending. */
static bool gather_part(struct gather *gather, struct gather_part *part)
{
	struct service_cursor *cursor = &gather->cursor;
	struct batch_packer *packer = &gather->packer;
	const size_t all_max = part->begin + (gather->size_max > gather->size ? gather->size_max - gather->size : 0);
	const size_t size_max = MIN(part->begin + part->size_max, all_max);
	int rc = 0;
	while (rc == 0 && cursor->offset < part->end) {
		const size_t room = size_max > packer->size ? size_max - packer->size : 0;
		const bool first = packer->count == 0;
		/* Another read to fill the last bit of space would mostly be wasted. */
		const bool reads = !gather->short_of_memory &&
		                   (first ? !gather->starved : room > MIN((size_max - part->begin) / 2, READ_SIZE / 2));
		cursor->range_size = room < READ_SIZE ? (uint32_t)room + 1 : READ_SIZE;
		rc = service_cursor_peek(cursor, reads ? UINT64_MAX : 0);
		if (rc == SERVICE_PENDING)
			return false;
		gather->short_of_memory = gather->short_of_memory || rc == SERVICE_CURSOR_NO_ROOM;
		if (rc == SERVICE_DONE)
			rc = batch_pack(packer, &cursor->record, cursor->data,
			                !first ? size_max : gather->size == 0 ? SIZE_MAX : all_max);
		cursor->offset += rc == 0;
	}
	/* After some records, ignore the error: the client's next request starts at that offset and gets it. */
	if (rc < 0 && rc != -ENOBUFS && packer->count == 0) {
		part->status = rc;
	} else if (rc != 0 && packer->count == 0 && !gather->starved) {
		gather->starved = true;
		if (!is_ahead(gather))
			gather->connection->fetch_turn = (uint32_t)(part - gather->parts);
	}
	gather->urgent = gather->urgent || rc != 0;
	service_cursor_drop(cursor);
	batch_close(packer);
	part->next_offset = cursor->offset;
	part->size = (uint32_t)(packer->size - part->begin);
	gather->size += part->size;
	return true;
}

static void go_on(void *arg)
{
	struct gather *gather = arg;
	for (; gather->visited < gather->count; gather->visited++) {
		struct gather_part *part = &gather->parts[(gather->turn + gather->visited) % gather->count];
		if (part->offset == part->end || part->size > 0)
			continue;
		if (!gather->begun) {
			part->begin = gather->packer.size;
			gather->packer.most = gather->size_max;
			gather->packer.append_time = part->append_time;
			gather->cursor = (struct service_cursor){gather->connection->kafka->service,
			                                         part->log,
			                                         .offset = part->offset,
			                                         .kept = true,
			                                         .cb = go_on,
			                                         .arg = gather,
			                                         .share = &gather->connection->answers};
		}
		gather->begun = !gather_part(gather, part);
		if (gather->begun) {
			gather->paused = true;
			count(gather, gather->packer.capacity);
			return;
		}
	}
	assert(!gather->begun && gather->packer.count == 0 && gather->size <= gather->packer.size);
	gather->done(gather->arg);
}

/* ---- Ahead ---- */

static void move(struct ahead *ahead, enum ahead_state next)
{
	static const uint32_t moves[] = {
		[AHEAD_PLANNED] = STATE(AHEAD_GATHERING), [AHEAD_GATHERING] = STATE(AHEAD_READY), [AHEAD_READY] = 0};
	STATE_MOVE(moves, ahead->state, next);
	assert(is_ahead(&ahead->gather));
	assert(ahead->gather.visited == (next == AHEAD_READY ? ahead->gather.count : 0));
}

static void drop_ahead(struct connection *connection)
{
	assert(connection->ahead->state != AHEAD_GATHERING); /* a pending read would use the freed cursor */
	free(connection->ahead->gather.packer.data);
	count(&connection->ahead->gather, 0);
	free(connection->ahead);
	connection->ahead = NULL;
}

static void adopt_part(struct gather *gather, struct gather_part *part, const struct gather_part *ready)
{
	if (ready->size == 0 || part->size > 0 || ready->log != part->log || ready->offset != part->offset ||
	    part->offset == part->end || ready->append_time != part->append_time || ready->size_max != part->size_max)
		return;
	part->begin = ready->begin;
	part->size = ready->size;
	part->next_offset = ready->next_offset;
	gather->size += ready->size;
	gather->urgent = gather->urgent || ready->next_offset < ready->end;
}

/* Takes over the prefetched batches. Each goes to at most one part, so their total stays within the size limit. */
static void adopt(struct gather *gather, struct gather *ahead)
{
	for (const struct gather_part *ready = ahead->parts; ready < ahead->parts + ahead->count; ready++) {
		const size_t before = gather->size;
		for (uint32_t i = 0; i < gather->count && ready->size > 0 && gather->size == before; i++)
			adopt_part(gather, &gather->parts[i], ready);
	}
	if (gather->size == 0)
		return;
	gather->packer = ahead->packer;
	ahead->packer = (struct batch_packer){0};
}

void gather_start(struct gather *gather)
{
	struct connection *connection = gather->connection;
	struct ahead *ahead = connection->ahead;
	if (ahead != NULL && ahead->state == AHEAD_READY && ahead->gather.size_max == gather->size_max)
		adopt(gather, &ahead->gather);
	if (ahead != NULL && ahead->state != AHEAD_GATHERING)
		drop_ahead(connection);
	gather->turn = connection->fetch_turn;
	go_on(gather);
}

static void on_ready(void *arg)
{
	struct ahead *ahead = arg;
	move(ahead, AHEAD_READY);
	ahead->until_ms = listener_now(ahead->gather.connection->kafka) + GATHER_AHEAD_MS;
	count(&ahead->gather, ahead->gather.packer.capacity);
}

static bool has_memory(const struct connection *connection)
{
	const struct service_budget *budget = &connection->kafka->service->budgets[SERVICE_ANSWERS];
	return budget->size < budget->size_max / 4;
}

void gather_plan_ahead(const struct gather *last)
{
	struct connection *connection = last->connection;
	const bool wanted = last->urgent && last->size > 0 && connection->ahead == NULL && has_memory(connection);
	struct ahead *ahead = wanted ? calloc(1, sizeof *ahead) : NULL;
	if (ahead == NULL)
		return;
	struct gather *next = &ahead->gather;
	*next = (struct gather){connection, ahead->parts, 0, last->size_max, on_ready, ahead};
	/* Start at the same partition as the next Fetch will. */
	for (uint32_t i = 0; i < last->count && next->count < AHEAD_PARTS_MAX; i++) {
		const struct gather_part *part = &last->parts[(connection->fetch_turn + i) % last->count];
		const uint64_t offset = part->size > 0 ? part->next_offset : part->offset;
		if (offset < part->end && part->status == 0)
			next->parts[next->count++] = (struct gather_part){part->log, part->append_time, offset,
			                                                  part->end, part->size_max};
	}
	connection->ahead = ahead;
}

void gather_look_ahead(struct connection *connection)
{
	struct ahead *ahead = connection->ahead;
	if (ahead == NULL || ahead->state == AHEAD_GATHERING)
		return;
	if (connection->channel == NULL || listener_stopping(connection->kafka) ||
	    (ahead->state == AHEAD_READY ? listener_now(connection->kafka) >= ahead->until_ms
	                                 : !has_memory(connection))) {
		drop_ahead(connection);
	} else if (ahead->state == AHEAD_PLANNED && channel_backlog(connection->channel) == 0) {
		move(ahead, AHEAD_GATHERING);
		go_on(&ahead->gather);
	}
}
