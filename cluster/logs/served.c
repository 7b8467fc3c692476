/* The logs that this member serves: the catalog as of the last applied entry. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/data/origin.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

bool served_by_views(const struct cluster *cluster)
{
	struct log_span span;
	return catalog_active(&cluster->logs.served) || log_archive_first(cluster->log, 0, &span);
}

/* Describes the default log before there is a catalog. A member that lags may have its oldest records archived. */
static void plain_log(const struct cluster *cluster, struct service_log *log)
{
	struct log_span span;
	*log = (struct service_log){.name = SERVICE_DEFAULT_LOG_NAME,
	                            .next_offset = cluster->applied.next_offset,
	                            .stream_end = cluster->applied.stream_size,
	                            .time_ns = cluster->applied.time_ns,
	                            .retain_bytes = cluster->machine.retain_bytes,
	                            .retain_ns = cluster->machine.retain_ns};
	log_begin(cluster->log, &log->first_offset, &log->stream_begin);
	if (log_archive_first(cluster->log, 0, &span) && span.log == 0 && span.offset < log->first_offset) {
		log->first_offset = span.offset;
		log->stream_begin = span.position;
	}
}

/* If damage hides the entry that created the catalog, all earlier records seem to be the default log's. So this limits
 * that log to the records before the damage, until its next record corrects its end and gives it a time.
 *
 * If all later entries are lost too, there is no catalog. A leader or sole member then appends to the default log after
 * all those records, so there the end needs no limit. */
static void limit_to_known(const struct cluster *cluster, struct service_log *log)
{
	const struct hidden_level *hidden = &cluster->hidden_level;
	if (hidden->entry == 0 || hidden->entry > cluster->applied.entry || !cluster->logs.served.lost)
		return;
	if (catalog_active(&cluster->logs.served) ? log->time_ns != 0
	                                          : cluster_alone(cluster) || cluster->role == CORE_LEADER)
		return;
	log->next_offset = MAX(log->first_offset, hidden->before.next_offset);
	log->stream_end = MAX(log->stream_begin, hidden->before.stream_size);
}

bool served_knows_ends(const struct cluster *cluster)
{
	const struct catalog *served = &cluster->logs.served;
	const bool hidden = cluster->hidden_level.entry != 0 || cluster->guesses.end_entry == cluster->applied.entry;
	return !served->lost || (!catalog_active(served) && (!hidden || cluster->role == CORE_LEADER));
}

bool served_log(const struct cluster *cluster, uint32_t id, struct service_log *log)
{
	const struct catalog_row *row = catalog_row(&cluster->logs.served, id);
	if (row != NULL)
		service_log_copy(log, &row->log);
	else if (id == SERVICE_DEFAULT_LOG)
		plain_log(cluster, log);
	if (id == SERVICE_DEFAULT_LOG)
		limit_to_known(cluster, log);
	return row != NULL || id == SERVICE_DEFAULT_LOG;
}

int served_absence(const struct cluster *cluster, uint32_t id)
{
	if (cluster->logs.served.lost)
		return -EUCLEAN;
	/* A higher id may come from a member that has applied more entries than this one, even if this one leads. */
	return id < cluster->logs.served.next_id || (cluster_alone(cluster) && cluster_ready(cluster)) ? -EIDRM
	                                                                                          : -EHOSTUNREACH;
}

int served_reader_status(const struct cluster *cluster, uint32_t reader)
{
	const struct catalog *table = &cluster->logs.served;
	if (!cluster->started || cluster->stopping || cluster->failure != 0 || cluster->members.removed)
		return -ESHUTDOWN;
	if (service_is_stray(&cluster->service))
		return -ESHUTDOWN;
	if (cluster->members.spare)
		return -EHOSTUNREACH;
	if (readers_row(&table->readers, reader) != NULL)
		return 0;
	const bool known = reader <= table->readers.last_id || (cluster_alone(cluster) && cluster_ready(cluster));
	return known && !table->lost ? -EIDRM : -EHOSTUNREACH;
}

bool served_at_op(struct service *service, uint32_t slot, struct service_log *log)
{
	const struct cluster *cluster = (const struct cluster *)service;
	const struct catalog *table = &cluster->logs.served;
	const struct catalog_row *row = catalog_active(table) ? table->slots[slot] : NULL;
	return (row != NULL ? !catalog_hides(row) : slot == 0) &&
	       served_log(cluster, row != NULL ? row->log.id : SERVICE_DEFAULT_LOG, log);
}

const struct service_log *served_named_op(struct service *service, const char *name)
{
	const struct catalog_row *row = catalog_named(&((struct cluster *)service)->logs.served, name, strlen(name));
	return row == NULL || catalog_hides(row) ? NULL : &row->log;
}

const struct service_reader *served_reader_op(struct service *service, uint32_t id)
{
	const struct readers_row *row = readers_row(&((struct cluster *)service)->logs.served.readers, id);
	return row == NULL ? NULL : &row->reader;
}

const struct service_reader *served_reader_from_op(struct service *service, uint32_t log, const char *name, bool after)
{
	const struct readers_row *row = readers_from(&((struct cluster *)service)->logs.served.readers, log, name,
	                                             after);
	return row == NULL ? NULL : &row->reader;
}

void served_trim_only(struct cluster *cluster, uint64_t offset)
{
	struct clog_error err;
	uint64_t first_offset, stream_begin;
	if (offset > cluster->applied.next_offset)
		offset = cluster->applied.next_offset;
	int rc = log_trim(cluster->log, offset, &err);
	if (rc != 0 && offset != cluster->logs.failed_trim)
		observe_event(OBSERVE_WARNING, "trim_failed", OBSERVE_TEXT("error", err.text));
	if (offset >= cluster->logs.failed_trim)
		cluster->logs.failed_trim = rc != 0 ? offset : 0;
	log_begin(cluster->log, &first_offset, &stream_begin);
	if (first_offset == offset)
		log_archive_trim(cluster->log, SERVICE_DEFAULT_LOG, first_offset, stream_begin);
}

/* As catalog_floor, but never past the end that this member shows, which limit_to_known may have lowered. */
static uint64_t floor_of(const struct cluster *cluster, const struct catalog *table, uint32_t id, uint64_t *position)
{
	struct service_log shown;
	const uint64_t offset = catalog_floor(table, id, position);
	if (id != SERVICE_DEFAULT_LOG || !served_log(cluster, id, &shown) || offset <= shown.next_offset)
		return offset;
	*position = shown.stream_end;
	return shown.next_offset;
}

void served_trim(struct cluster *cluster, const struct catalog *table)
{
	uint64_t position;
	if (catalog_active(table) && !catalog_active(&cluster->logs.served))
		served_trim_only(cluster, floor_of(cluster, table, SERVICE_DEFAULT_LOG, &position));
	for (uint32_t i = 0; i < cluster->logs.served.count; i++) {
		struct catalog_row *row = cluster->logs.served.rows[i];
		const uint64_t offset = floor_of(cluster, table, row->log.id, &position);
		catalog_trim(row, offset, position);
		kept_show(&cluster->logs.served, row);
	}
	origin_trim_archive(cluster->log, table);
}

int served_load(struct cluster *cluster)
{
	struct catalog source = cluster->machine.logs, table = {.lost = source.lost};
	/* If damage hides a raise of the level, the catalog may have settings that its own level cannot encode. */
	if (source.lost)
		source.level = CATALOG_LEVEL_MAX;
	const int rc = catalog_decode(&table, cluster->machine_code, catalog_encode(&source, cluster->machine_code));
	if (rc != 0)
		return rc;
	table.level = cluster->machine.logs.level;
	marks_set_level(&table.readers, table.level);
	catalog_finish(&cluster->logs.served);
	cluster->logs.served = table;
	cluster->hooks->applied(cluster, NULL);
	service_mark_logs(&cluster->service);
	served_trim(cluster, &cluster->logs.served);
	refill_loaded(cluster);
	return 0;
}

/* A compacted log shows how much its companion keeps, so it changes with that. */
static void mark_changed(struct cluster *cluster, uint32_t id)
{
	const struct catalog_row *row = catalog_row(&cluster->logs.served, id);
	service_mark_log(&cluster->service, id);
	if (row != NULL && row->is_companion && row->agenda.reader == 0)
		service_mark_log(&cluster->service, row->kept.owner);
}

static void mark_grown(struct cluster *cluster, const struct catalog_change *change)
{
	if (change == NULL) {
		service_mark_log(&cluster->service, SERVICE_DEFAULT_LOG);
		return;
	}
	const struct log_run *runs = change->data;
	for (size_t i = 0; change->header.type == LOG_RECORDS && i < change->size / sizeof *runs; i++)
		mark_changed(cluster, runs[i].log);
}

static void follow_command(struct cluster *cluster, const struct control *control)
{
	cluster->hooks->applied(cluster, control);
	cluster->logs.served.readers.newly_skipped = 0;
	if (cluster->logs.served.slips_dropped) {
		cluster->logs.served.slips_dropped = false;
		origin_trim_archive(cluster->log, &cluster->logs.served);
		reclaim_soon(cluster, CHECK_MS);
	}
	if (!control_row(control->type).wakes_log)
		return;
	uint64_t position;
	const uint64_t offset = catalog_floor(&cluster->logs.served, control->log, &position);
	log_archive_trim(cluster->log, control->log, offset, position);
	mark_changed(cluster, control->log);
	if (control->type == CONTROL_CREATE_LOG || control->type == CONTROL_REMOVE_LOG)
		service_mark_list(&cluster->service);
	if (control->type == CONTROL_LEVEL)
		refill_loaded(cluster);
	reclaim_soon(cluster, CHECK_MS);
}

/* Identifies an entry by the low 32 bits of its number and its chained checksum. Both share one word, because the
 * process may be killed between two stores. */
static uint64_t mark_of(uint64_t entry, uint32_t chain)
{
	return entry << 32 | chain;
}

uint64_t served_resume(struct cluster *cluster, uint64_t commit, const struct log_tail *tail)
{
	struct log_frame *frame;
	if (cluster->host->applied == NULL)
		return commit;
	const uint64_t mark = *cluster->host->applied;
	const uint32_t behind = (uint32_t)(tail->entry - (mark >> 32));
	if (behind >= tail->entry - commit || log_read_frame(cluster->log, tail->entry - behind, &frame, NULL) != 0)
		return commit;
	const bool same = mark == mark_of(tail->entry - behind, log_frame_header(frame)->chain);
	log_frame_unref(frame);
	return same ? tail->entry - behind : commit;
}

int served_apply(struct cluster *cluster, struct step *step)
{
	if (cluster->host->applied != NULL)
		*cluster->host->applied = mark_of(step->after.entry, step->after.chain);
	struct catalog_change *change = step->change;
	struct control control;
	const int rc = change == NULL ? 0 : catalog_apply(&cluster->logs.served, change);
	cluster->logs.served.lost = cluster->logs.served.lost || step->lost || rc != 0;
	if (rc == 0 && change != NULL && change->header.type == LOG_CONTROL &&
	    control_decode(change->data, change->size, &control) == 0)
		follow_command(cluster, &control);
	mark_grown(cluster, change);
	free(change);
	step->change = NULL;
	return rc == -ENOMEM ? rc : 0;
}
