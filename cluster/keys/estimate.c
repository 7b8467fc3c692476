#include "cluster/state.h"

#include "base/pool/ceiling.h"

#include <errno.h>
#include <sys/param.h>

void estimate_begin(struct cluster *cluster, const struct service_log *log, const struct estimate_goal *goal)
{
	struct estimate *const estimate = &cluster->keys.estimate;
	if (estimate->state != ESTIMATE_IDLE)
		return;
	*estimate = (struct estimate){.state = ESTIMATE_NOTING_LOG,
	                              .term = cluster->term,
	                              .begun_ms = cluster_now(cluster),
	                              .log = *log,
	                              .goal = *goal,
	                              .offset = log->first_offset,
	                              .end = log->next_offset,
	                              .lag = log->stream_end - log->stream_begin,
	                              .freed = log->kept_size,
	                              .result = {.first_offset = log->first_offset,
	                                         .next_offset = log->next_offset,
	                                         .kept_size = log->kept_size,
	                                         .needed = goal->useful,
	                                         .useful = ESTIMATE_NONE,
	                                         .least = ESTIMATE_NONE}};
	cluster->host->wake_soon(cluster->host);
}

void estimate_finish(struct cluster *cluster)
{
	table_finish(&cluster->keys.estimate.table);
	cluster->keys.estimate.state = ESTIMATE_IDLE;
}

static void end(struct estimate *estimate)
{
	table_remove_below(&estimate->table, UINT64_MAX);
	estimate->state = ESTIMATE_FREEING;
}

/* ---- Records ---- */

static void count(struct estimate *estimate, const struct service_record *record, bool replaced)
{
	const struct estimate_goal *const goal = &estimate->goal;
	struct catalog_estimate *const result = &estimate->result;
	const uint64_t size = record->size + record->newline, before = estimate->freed;
	const uint64_t overhead = goal->on_disk ? record->attributes.size + PLAN_RECORD_WEIGHT : 0;
	/* `freed` starts with all kept bytes, since reads hide trimmed copies. So subtract each copy that stays. */
	if (record->offset < estimate->log.first_offset) {
		estimate->freed = replaced ? before + overhead : before - MIN(before, size);
		return;
	}
	if (before >= goal->useful)
		result->useful = MIN(result->useful, record->offset);
	estimate->freed += replaced ? size + overhead : 0;
	if (estimate->freed > before && estimate->freed >= goal->least && estimate->lag > goal->lag) {
		result->least = MIN(result->least, record->offset + 1);
		result->ample = before < goal->ample ? record->offset + 1 : MAX(result->ample, result->least);
	}
	estimate->lag -= size;
}

static void take_record(struct estimate *estimate, const struct service_record *record)
{
	struct table_place place;
	bool removes;
	const struct service_bytes key = service_attributes_key(record->attributes, &removes);
	struct table_row *row = key.data != NULL ? table_find(&estimate->table, key, &place) : NULL;
	if (estimate->state == ESTIMATE_COUNTING) {
		count(estimate, record, row != NULL && row->offset > record->offset);
		return;
	}
	if (row == NULL && key.data != NULL &&
	    estimate->table.size < ceiling_part(ESTIMATE_TABLE_SIZE_MAX, CEILING_CACHE_PARTS))
		row = table_add(&estimate->table, key, place);
	if (row != NULL)
		row->offset = MAX(row->offset, record->offset);
	else if (key.data != NULL)
		estimate->incomplete = true;
}

/* ---- Reading ---- */

static void take_range(struct cluster *cluster, int status)
{
	struct estimate *const estimate = &cluster->keys.estimate;
	struct service_record record;
	const void *value;
	for (uint32_t position = 0; status == 0 && service_read_next(&estimate->read, &position, &record, &value);) {
		if (record.offset < estimate->end)
			take_record(estimate, &record);
		estimate->offset = record.offset + 1;
	}
	service_read_end(&cluster->service, &estimate->read);
	if (status == -EIO) {
		estimate->incomplete = true;
		estimate->state = ESTIMATE_COUNTING;
		estimate->offset = estimate->end;
		estimate->result.next_offset = 0; /* so that the estimate is repeated after the repair */
	} else if (status != 0) {
		end(estimate);
	}
}

static void read_done(struct service_read *read, void *arg)
{
	struct cluster *const cluster = arg;
	cluster->keys.estimate.reading = false;
	take_range(cluster, read->status);
	cluster->host->wake_soon(cluster->host);
}

static void read_range(struct cluster *cluster)
{
	struct estimate *const estimate = &cluster->keys.estimate;
	estimate->read = (struct service_read){.kind = SERVICE_RANGE,
	                                       .log = estimate->log.id,
	                                       .offset = estimate->offset,
	                                       .size = KEYS_READ_SIZE,
	                                       .kept = true};
	const int rc = service_read(&cluster->service, &estimate->read, read_done, cluster);
	estimate->reading = rc == SERVICE_PENDING;
	if (!estimate->reading)
		take_range(cluster, rc < 0 ? rc : estimate->read.status);
}

void estimate_turn(struct cluster *cluster)
{
	struct estimate *const estimate = &cluster->keys.estimate;
	const struct service_log *const log = &estimate->log;
	if (estimate->state == ESTIMATE_IDLE || estimate->reading)
		return;
	const struct catalog_row *const row = catalog_row(&cluster->logs.served, log->id);
	if (estimate->state == ESTIMATE_FREEING) {
		table_sweep(&estimate->table, TABLE_SWEEP_ROWS);
		if (table_is_swept(&estimate->table))
			estimate_finish(cluster);
	} else if (!pass_may_run(cluster) || cluster->term != estimate->term || row == NULL ||
	           row->log.first_offset != log->first_offset || pass_has(cluster, log->id)) {
		end(estimate);
	} else if (estimate->offset < estimate->end) {
		read_range(cluster);
	} else if (estimate->state != ESTIMATE_COUNTING) {
		estimate->state++;
		estimate->offset = service_log_start(log);
		estimate->end = estimate->state == ESTIMATE_COUNTING ? log->next_offset : log->first_offset;
	} else {
		/* If the estimate is incomplete, try a compaction that overtakes no reader. It reports damage. */
		if (estimate->incomplete)
			estimate->result.useful = MIN(estimate->result.useful, log->first_offset + 1);
		plan_take_estimate(cluster, log->id, &estimate->result, estimate->begun_ms);
		end(estimate);
	}
	cluster->host->wake_soon(cluster->host);
}
