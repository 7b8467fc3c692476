#include "cluster/state.h"

#include <errno.h>
#include <sys/param.h>

/* ---- The scan ---- */

static void end_scan(struct leftover *scan, int status)
{
	newest_finish(&scan->newest);
	scan->state = LEFTOVER_OVER;
	scan->status = status;
}

void leftover_finish(struct cluster *cluster)
{
	newest_finish(&cluster->keys.leftover.newest);
}

static void begin_scan(struct cluster *cluster, const struct service_log *log, uint64_t end)
{
	struct leftover *const scan = &cluster->keys.leftover;
	newest_finish(&scan->newest);
	*scan = (struct leftover){
		.state = LEFTOVER_SCANNING, .log = *log, .end = end, .begun_ms = cluster_now(cluster)};
	if (newest_init(&scan->newest, log->kept_count + end - log->first_offset, cluster->host->random(cluster->host)))
		end_scan(scan, -ENOMEM);
	cluster->host->wake_soon(cluster->host);
}

/* Notes a record, and returns whether it replaces or removes a value. A tombstone is no value, so it is not noted. */
static bool replaces(struct newest *newest, const struct service_record *record)
{
	bool removes;
	const struct service_bytes key = service_attributes_key(record->attributes, &removes);
	return key.data != NULL && (removes ? newest_has(newest, key) : newest_note(newest, record->offset, key));
}

static void take_range(struct cluster *cluster, int status)
{
	struct leftover *const scan = &cluster->keys.leftover;
	struct service_record record;
	const void *value;
	for (uint32_t position = 0; status == 0 && service_read_next(&scan->read, &position, &record, &value);) {
		scan->offset = record.offset + 1;
		if (record.offset < scan->end && replaces(&scan->newest, &record))
			status = -ETXTBSY;
	}
	service_read_end(&cluster->service, &scan->read);
	/* After a trim, the next read begins at the log's new start. */
	if (status != 0 && status != -ESTALE)
		end_scan(scan, status);
	cluster->host->wake_soon(cluster->host);
}

static void read_done(struct service_read *read, void *arg)
{
	struct cluster *const cluster = arg;
	cluster->keys.leftover.reading = false;
	take_range(cluster, read->status);
}

void leftover_turn(struct cluster *cluster)
{
	struct leftover *const scan = &cluster->keys.leftover;
	struct service_log log;
	if (scan->state != LEFTOVER_SCANNING || scan->reading || cluster->stopping)
		return;
	if (scan->offset >= scan->end && scan->newest.end != UINT64_MAX) {
		scan->offset = scan->newest.end;
		newest_next_round(&scan->newest);
	}
	if (!served_log(cluster, scan->log.id, &log) || MAX(scan->offset, service_log_start(&log)) >= scan->end) {
		end_scan(scan, 0);
		return;
	}
	scan->read = (struct service_read){.kind = SERVICE_RANGE,
	                                   .log = log.id,
	                                   .offset = MAX(scan->offset, service_log_start(&log)),
	                                   .size = KEYS_READ_SIZE,
	                                   .kept = true};
	const int rc = service_read(&cluster->service, &scan->read, read_done, cluster);
	scan->reading = rc == SERVICE_PENDING;
	if (!scan->reading)
		take_range(cluster, rc < 0 ? rc : scan->read.status);
}

/* Returns the result of a scan of the log's records below `end`, or VERDICT_WAIT. Starts that scan if it can. */
static int scan_result(struct cluster *cluster, const struct service_log *log, uint64_t end)
{
	struct leftover *const scan = &cluster->keys.leftover;
	const uint64_t now_ms = cluster_now(cluster);
	const bool same = scan->state != LEFTOVER_IDLE && scan->log.id == log->id && scan->end == end;
	/* A pass or a trim may have dropped the leftover since. */
	const bool outdated = scan->status != 0 &&
	                      (scan->log.first_offset != log->first_offset || scan->log.kept_count != log->kept_count);
	if (!same && scan->state != LEFTOVER_IDLE && (scan->reading || now_ms < scan->asked_ms + LEFTOVER_IDLE_MS))
		return VERDICT_WAIT;
	if (!same || outdated)
		begin_scan(cluster, log, end);
	scan->asked_ms = now_ms;
	return scan->state == LEFTOVER_OVER ? scan->status : VERDICT_WAIT;
}

/* ---- The verdict ---- */

/* The slowest of the log's readers that keep a pass from reaching `cut`, or NULL. */
static const struct readers_row *find_obstacle(const struct cluster *cluster, uint32_t log, uint64_t cut)
{
	const struct readers *const readers = &cluster->logs.served.readers;
	const struct readers_row *row, *slowest = NULL;
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++)
		if ((row->reader.keep || !marks_reads_kept(row)) &&
		    row->reader.offset < (slowest != NULL ? slowest->reader.offset : cut))
			slowest = row;
	return slowest;
}

/* Returns the command's status, or a verdict if the caller has to ask again. */
static int judge(struct cluster *cluster, struct service_command *command, const struct service_log *log)
{
	struct leftover *const scan = &cluster->keys.leftover;
	/* Without readers, a pass would reach `cut`. It would also look at the log's last record, if it stops there. */
	const uint64_t end = MIN(command->offset, log->next_offset);
	const uint64_t wanted = MAX(log->first_offset, end - (end > 0 && end == log->next_offset));
	uint64_t cut = wanted;
	int rc = plan_spare_part(cluster, log, &cut);
	if (rc != 0 || cut == log->first_offset)
		return rc;
	rc = scan_result(cluster, log, cut < wanted ? cut : end);
	const struct readers_row *const obstacle = rc == -ETXTBSY ? find_obstacle(cluster, log->id, cut) : NULL;
	if (rc == VERDICT_WAIT ||
	    (obstacle != NULL && obstacle->holder != 0 && cluster_now(cluster) < scan->begun_ms + LEFTOVER_GRACE_MS))
		return VERDICT_WAIT;
	scan->state = LEFTOVER_IDLE;
	if (obstacle != NULL)
		command->obstacle = obstacle->reader.id;
	else if (rc == -ETXTBSY)
		command->check = SERVICE_CHECK_COMPACT_AGAIN;
	return rc == -ETXTBSY && obstacle == NULL ? 0 : rc;
}

void leftover_answer(struct cluster *cluster, struct service_command *command)
{
	struct service_log log;
	command->check = SERVICE_CHECK_PASSED;
	const int rc = !served_log(cluster, command->log, &log) ? -EIDRM
	               : log.compact                            ? judge(cluster, command, &log)
	                                                        : -EMEDIUMTYPE;
	command->status = MIN(rc, 0);
	if (rc > 0)
		command->check = SERVICE_CHECK_RUNNING;
}
