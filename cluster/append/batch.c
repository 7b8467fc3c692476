/* Batches, and their states. batch.h draws the moves. */
#include "cluster/state.h"

#include "base/state/state.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#define QUEUED (STATE(BATCH_DONE) - STATE(BATCH_WAITING))
/* The states to which any waiting batch can move: it is retried, expires, or is given up. */
#define SETBACKS (STATE(BATCH_WAITING) | STATE(BATCH_DONE) | STATE(BATCH_NONE))

static const uint32_t moves[BATCH_STATES] = {
	[BATCH_NONE] = STATE(BATCH_WAITING),
	[BATCH_WAITING] = STATE(BATCH_FORWARDED) | STATE(BATCH_GATHERED) | STATE(BATCH_DOUBTFUL) |
	                  STATE(BATCH_SETTLED) | SETBACKS,
	[BATCH_FORWARDED] = STATE(BATCH_SETTLED) | SETBACKS,
	[BATCH_GATHERED] = STATE(BATCH_PROPOSED) | STATE(BATCH_DOUBTFUL) | STATE(BATCH_SETTLED) | STATE(BATCH_WAITING) |
	                   STATE(BATCH_NONE),
	[BATCH_PROPOSED] = STATE(BATCH_DONE) | STATE(BATCH_SETTLED) | SETBACKS,
	[BATCH_DOUBTFUL] = STATE(BATCH_CONFIRMING) | SETBACKS,
	[BATCH_CONFIRMING] = STATE(BATCH_SETTLED) | SETBACKS,
	[BATCH_SETTLED] = STATE(BATCH_DONE) | STATE(BATCH_SETTLED) | SETBACKS,
	[BATCH_DONE] = STATE(BATCH_NONE),
};

struct batch *batch_create(void)
{
	struct batch *batch = calloc(1, sizeof *batch);
	if (batch == NULL)
		return NULL;
	if (log_frame_create(&batch->frame) != 0) {
		free(batch);
		return NULL;
	}
	batch->last = &batch->first;
	batch->runs = &batch->only_run;
	batch->run_capacity = 1;
	batch->expected = SERVICE_ANYWHERE;
	return batch;
}

void batch_destroy(struct cluster *cluster, struct batch *batch)
{
	if (batch->state != BATCH_NONE)
		batch_move(cluster, batch, BATCH_NONE, NULL);
	log_frame_unref(batch->frame);
	if (batch->runs != &batch->only_run)
		free(batch->runs);
	free(batch->parts);
	free(batch->traced);
	free(batch);
}

int batch_reserve_parts(struct batch *batch, uint32_t count)
{
	if (count <= batch->part_capacity)
		return 0;
	const uint32_t capacity = 2 * batch->part_capacity + count;
	struct part *parts = realloc(batch->parts, capacity * sizeof *parts);
	if (parts == NULL)
		return -ENOMEM;
	batch->parts = parts;
	batch->part_capacity = capacity;
	return 0;
}

size_t batch_payload(const struct batch *batch)
{
	return log_frame_data_size(batch->frame) + log_frame_attributes_size(batch->frame);
}

int batch_add_records(struct batch *batch, const struct service_batch *records, size_t size, size_t attributes_size)
{
	if (attributes_size == 0)
		return log_frame_add_many(batch->frame, records->data, records->sizes, records->count);
	const char *value = records->data, *encoded = records->attributes;
	int rc = log_frame_reserve(batch->frame, size, records->count, attributes_size);
	for (uint32_t i = 0; rc == 0 && i < records->count; i++) {
		const uint32_t value_size = records->sizes[i], encoded_size = records->attribute_sizes[i];
		const bool newline = service_attributes_newline((struct service_bytes){encoded, encoded_size});
		rc = (newline ? log_frame_add_line : log_frame_add)(batch->frame, value, value_size);
		if (rc == 0)
			rc = log_frame_add_attributes(batch->frame, (struct log_bytes){encoded, encoded_size});
		assert(rc == 0);
		value = value_size > 0 ? value + value_size : value; /* NULL if all records are empty */
		encoded += encoded_size;
	}
	return rc;
}

/* Makes two batches neighbours in a list. NULL stands for the list's beginning or end. */
static void join(struct batch_list *list, struct batch *earlier, struct batch *later)
{
	*(earlier != NULL ? &earlier->next : &list->first) = later;
	*(later != NULL ? &later->previous : &list->last) = earlier;
}

/* Asserts only what this member has set or checked itself: a SETTLED batch's answer may come from a faulty peer. */
static void assert_invariants(const struct cluster *cluster, const struct batch *batch)
{
	const enum batch_state state = batch->state;
	assert(batch->next == NULL || batch->next->state == state);
	assert(batch->exposed || !batch->exposed_before);
	/* An empty batch gets no further than WAITING. */
	assert(state == BATCH_WAITING || (batch->origin == 0) == (batch->append_count > 0));
	if (state == BATCH_FORWARDED)
		assert(batch->origin == 0 && batch->exposed && !level_lacks(cluster, batch->level));
	/* Unless this is the only member, a later leader must be able to recognise a repeated batch. */
	if (state == BATCH_GATHERED)
		assert((batch->session != 0 || batch_has_parts(batch) || cluster_alone(cluster)) &&
		       !level_lacks(cluster, batch->level));
	if (state == BATCH_PROPOSED)
		assert(batch->exposed && batch->status == 0 &&
		       (batch->previous == NULL || batch->previous->entry <= batch->entry));
	/* Only refusals wait for a confirmed term, and batches whose answers are in their parts. */
	if (state == BATCH_DOUBTFUL)
		assert(batch->status != 0 || batch_has_parts(batch));
}

void batch_move(struct cluster *cluster, struct batch *batch, enum batch_state state, struct batch *before)
{
	struct appends *appends = &cluster->appends;
	struct batch_list *list = &appends->lists[state];
	if (before == batch)
		before = batch->next;
	if (batch->state != BATCH_NONE)
		join(&appends->lists[batch->state], batch->previous, batch->next);
	if (STATE_IN(batch->state, QUEUED) && !STATE_IN(state, QUEUED)) {
		service_backlog_remove(batch->first);
		pool_release(&batch->forwarded);
	}
	STATE_MOVE(moves, batch->state, state);
	if (state == BATCH_NONE)
		return;
	join(list, before != NULL ? before->previous : list->last, batch);
	join(list, batch, before);
	assert_invariants(cluster, batch);
}

void batch_move_all(struct cluster *cluster, enum batch_state from, enum batch_state to)
{
	struct batch *front = BATCH_FIRST(cluster, to);
	while (BATCH_FIRST(cluster, from) != NULL)
		batch_move(cluster, BATCH_FIRST(cluster, from), to, front);
}
