/* A batch has records for any number of logs, in runs, so that many logs cost no more entries, messages or results of
 * sessions than one. The leader gives each run its offset. A run whose log was removed meanwhile stays in the entry,
 * and is void. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

static bool continues(const struct batch *batch, const struct service_append *append)
{
	return batch->run_count > 0 && batch->runs[batch->run_count - 1].log == append->log && !batch_has_parts(batch);
}

static int grow(struct batch *batch, uint32_t capacity)
{
	struct log_run *runs = realloc(batch->run_capacity > 1 ? batch->runs : NULL, capacity * sizeof *runs);
	if (runs == NULL)
		return -ENOMEM;
	if (batch->run_capacity == 1)
		runs[0] = batch->only_run;
	batch->runs = runs;
	batch->run_capacity = capacity;
	return 0;
}

int place_reserve(struct batch *batch, const struct service_append *append)
{
	if ((append->producer.id != 0 || append->id != NULL) && batch_reserve_parts(batch, batch->run_count + 1) != 0)
		return -ENOMEM;
	if (batch->run_count < batch->run_capacity || continues(batch, append))
		return 0;
	return grow(batch, 2 * batch->run_count + 30);
}

void place_add(struct batch *batch, struct service_append *append, uint32_t size)
{
	if (!continues(batch, append))
		batch->runs[batch->run_count++] = (struct log_run){.log = append->log};
	append->run = batch->run_count - 1;
	append->place = batch->runs[append->run].count;
	batch->runs[append->run].count += append->count;
	batch->runs[append->run].size += size;
}

int place_receive(const struct cluster *cluster, struct batch *batch)
{
	const struct log_run *runs;
	const uint32_t count = log_frame_runs(batch->frame, &runs);
	if (count > (catalog_active(&cluster->machine.logs) ? PLACE_RUNS_MAX : 0) ||
	    (log_frame_attributes_size(batch->frame) > 0 &&
	     catalog_level(&cluster->machine.logs) < LEVEL_OF_ATTRIBUTES))
		return -EBADMSG;
	if (count > 1 && grow(batch, count) != 0)
		return -ENOMEM;
	batch->run_count = count > 0 ? count : 1;
	batch->runs[0] = (struct log_run){.count = log_frame_count(batch->frame),
	                                  .size = (uint32_t)log_frame_data_size(batch->frame)};
	if (count > 0)
		memcpy(batch->runs, runs, count * sizeof *runs);
	return 0;
}

bool place_is_plain(const struct batch *batch)
{
	return batch->run_count == 1 && batch->runs[0].log == SERVICE_DEFAULT_LOG;
}

bool place_is_capped(const struct catalog_row *row, size_t size)
{
	return row != NULL && service_log_refuses(&row->log, size) && !MUTANT(CAP_IGNORED);
}

void place_batch(struct cluster *cluster, struct batch *batch)
{
	for (uint32_t i = 0; i < batch->run_count; i++) {
		catalog_prefetch(&cluster->machine.logs, batch->runs, i, batch->run_count);
		catalog_place(&cluster->machine.logs, &batch->runs[i]);
	}
}

void place_undo(struct cluster *cluster)
{
	for (const struct batch *batch = BATCH_FIRST(cluster, BATCH_GATHERED); batch != NULL; batch = batch->next)
		for (uint32_t i = 0; i < batch->run_count; i++)
			catalog_unplace(&cluster->machine.logs, &batch->runs[i]);
}

static uint64_t *outcome_of(const struct batch *batch, uint32_t run)
{
	return batch_has_parts(batch) ? &batch->parts[run].outcome : &batch->runs[run].offset;
}

uint64_t place_outcome(const struct batch *batch, uint32_t run)
{
	return *outcome_of(batch, run);
}

static bool recall_from(const struct log_frame *frame, struct batch *batch)
{
	const struct log_run *runs;
	const uint32_t count = log_frame_runs(frame, &runs);
	uint32_t before = 0, first = 0;
	for (uint32_t i = 0; i < log_frame_sessions(frame); i++) {
		struct log_session row;
		log_frame_session(frame, i, &row);
		if (row.session == batch->session && row.sequence == batch->sequence)
			break;
		before += row.count;
	}
	for (uint32_t passed = 0; first < count && passed < before; first++)
		passed += runs[first].count;
	if (count - first < batch->run_count)
		return false;
	for (uint32_t i = 0; i < batch->run_count; i++)
		batch->runs[i].offset = runs[first + i].offset;
	return true;
}

/* Only a batch with several runs needs its entry read, since the state machine remembers the first run's offset. */
int place_recall(struct cluster *cluster, struct batch *batch, uint64_t entry)
{
	struct log_frame *frame = log_pending_frame(cluster->log, entry);
	struct lookup_answer stored;
	size_t used;
	if (batch->run_count == 1 || MUTANT(RUNS_NOT_RECALLED))
		return 0;
	if (frame != NULL)
		return recall_from(frame, batch) ? 0 : -ENOENT;
	int rc = lookup(cluster, (struct lookup_question){.kind = LOG_READ_FRAMES, .number = entry}, &stored);
	if (rc == 0)
		rc = log_frame_parse(&frame, stored.data, stored.size, &used);
	if (rc == 0 && !recall_from(frame, batch))
		rc = -ENOENT;
	log_frame_unref(frame);
	return rc;
}

size_t place_result_size(const struct batch *batch)
{
	return (batch->run_count - 1) * sizeof(uint64_t);
}

void place_answer(struct cluster *cluster, const struct batch *batch, int status, bool early)
{
	const struct message_result result = {
		.number = batch->number, .status = status, .value = batch->first_offset, .entry = batch->entry};
	const uint32_t count = status == 0 ? batch->run_count - 1 : 0;
	uint64_t *offsets = count == 0 ? NULL : malloc(count * sizeof *offsets);
	if (count > 0 && !batch_has_parts(batch))
		reclaim_keep_recent(cluster);
	/* Without memory there is no answer, and the sender asks again. */
	if (count > 0 && offsets == NULL)
		return;
	for (uint32_t i = 0; i < count; i++)
		offsets[i] = htole64(place_outcome(batch, i + 1));
	(early ? request_send_early : request_send_result)(cluster, batch->origin, &result, offsets,
	                                                   count * sizeof *offsets);
	free(offsets);
}

bool place_result(struct cluster *cluster, const struct message *message)
{
	struct batch *batch = forward_find(cluster, message->result.number);
	uint64_t offset;
	if (batch == NULL || message->result.status != 0)
		return true;
	if (message->size != place_result_size(batch))
		return false;
	for (uint32_t i = 1; i < batch->run_count; i++) {
		memcpy(&offset, (const char *)message->data + (i - 1) * sizeof offset, sizeof offset);
		*outcome_of(batch, i) = le64toh(offset);
	}
	return true;
}

/* A part's refusal is an unknown outcome if an earlier attempt may have been appended, say before the disk filled. */
static int part_status(const struct batch *batch, int status)
{
	const bool unknown = batch->exposed_before && status != 0 && status != -EALREADY && status != -ECONNABORTED;
	return unknown ? -ETIMEDOUT : status;
}

void place_finish(const struct batch *batch, struct service_append *append, int status)
{
	const uint64_t offset = append->run == 0 ? batch->first_offset : place_outcome(batch, append->run);
	append->status = status;
	if (status == 0 && offset >= LOG_RUN_VOID && !MUTANT(VOID_ACKNOWLEDGED))
		append->status = offset == LOG_RUN_VOID ? -EIDRM : -(int)(offset & INT_MAX);
	if (batch_has_parts(batch))
		append->status = part_status(batch, append->status);
	append->repeated = append->status == 0 && batch->identified && (offset & PART_REPEATED) != 0;
	append->first_offset = append->status == 0 ? offset - (append->repeated ? PART_REPEATED : 0) + append->place
	                                           : 0;
	if (append->repeated)
		observe_add(OBSERVE_REPEATED_APPENDS, 1);
	if (status == 0 && append->status != 0)
		observe_refused_appends(append->status, 1);
}
