#include "cluster/state.h"

#include "base/observe/observe.h"
#include "service/readers/excess.h"
#include "service/readers/queue.h"

#include <stdlib.h>
#include <sys/param.h>

#define ROUND_MS 1000U    /* the rest between two rounds */
#define VISITS_MAX 4U     /* the most readers that are measured in one tick */
#define ASK_MS 10000U     /* the least time between two requests for one reader's waiting jobs */
#define QUIET_MS 3600000U /* the least time between two events of a reader */

static struct readers_row *visited(const struct cluster *cluster)
{
	return readers_row(&cluster->logs.served.readers, cluster->excess.reader);
}

/* ---- Results ---- */

static void report(struct cluster *cluster, struct readers_row *row, const struct service_log *log)
{
	const uint64_t now_ms = cluster_now(cluster);
	char reason[SERVICE_EXCESS_TEXT_SIZE];
	if (now_ms < row->excess_quiet_ms || now_ms < cluster->excess.event_ms)
		return;
	row->excess_quiet_ms = now_ms + QUIET_MS;
	cluster->excess.event_ms = now_ms + CHECK_MS;
	observe_event(OBSERVE_WARNING, "retention_blocked", OBSERVE_TEXT("log", log->name),
	              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_NUMBER("offset", row->reader.excess.offset),
	              OBSERVE_NUMBER("bytes", row->reader.excess.size),
	              OBSERVE_TEXT("reason", service_excess_print(log, &row->reader, reason)),
	              OBSERVE_TEXT("advice", service_excess_advice(&row->reader)));
}

/* Stores a visit's result. For the disk, the readers with at least half of the largest excess share the blame. */
static void judge(struct cluster *cluster, struct readers_row *row, const struct service_log *log)
{
	const struct excess *excess = &cluster->excess;
	const uint64_t size = excess->cut - MIN(excess->cut, excess->head);
	const uint64_t stored = service_log_size(log);
	const bool urgent = (excess->fills_disk && size > excess->sum.largest / 2) ||
	                    (log->cap != 0 && service_excess_is_urgent(size, stored, log->cap - MIN(log->cap, stored)));
	const bool waits = row->reader.waiting > 0 && row->excess_due_offset == excess->offset &&
	                   row->excess_due_ns > cluster->host->time_ns(cluster->host);
	row->reader.excess = (struct service_excess){size, excess->offset, waits ? row->excess_due_ns : 0, urgent};
	if (urgent)
		report(cluster, row, log);
}

/* Adds up a round, and judges the sum against the room on the disk. */
static void end_round(struct cluster *cluster)
{
	const struct catalog *table = &cluster->logs.served;
	struct excess_sum sum = {0};
	struct service_state state;
	uint64_t of_log = 0;
	uint64_t stored = 0;
	for (uint32_t i = 0; i < table->readers.count; i++) {
		const struct service_reader *reader = &table->readers.rows[i]->reader;
		if (i > 0 && reader->log != table->readers.rows[i - 1]->reader.log)
			of_log = 0;
		sum.size += reader->excess.size - MIN(reader->excess.size, of_log);
		of_log = MAX(of_log, reader->excess.size);
		if (reader->excess.size > sum.largest)
			sum = (struct excess_sum){sum.size, reader->excess.size, reader->id};
	}
	for (uint32_t i = 0; sum.size > 0 && i < table->count; i++)
		stored += table->rows[i]->log.stream_end - table->rows[i]->log.stream_begin;
	service_state(&cluster->service, &state);
	const bool matters = sum.size >= SERVICE_EXCESS_DISK_SIZE && service_excess_is_urgent(sum.size, stored, 0);
	const uint64_t free_size = cluster->service.disk_free_size != 0 ? cluster->service.disk_free_size : UINT64_MAX;
	const uint64_t room = state.full ? 0 : free_size - MIN(free_size, CLUSTER_RESERVE_SIZE);
	cluster->excess.sum = sum;
	cluster->excess.fills_disk = matters && service_excess_is_urgent(sum.size, stored, room);
	cluster->excess.turn = 0;
	cluster->excess.round_ms = cluster_now(cluster) + ROUND_MS;
	service_tell_disk_reader(&cluster->service, matters ? sum.reader : 0);
}

/* ---- A visit ---- */

/* The timestamp before which a record is past the log's age limit; 0 without a limit. */
static uint64_t oldest_ns(const struct cluster *cluster, const struct service_log *log)
{
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	return log->retain_ns == 0 ? 0 : now_ns - MIN(now_ns, log->retain_ns);
}

/* Takes the result of excess->read. If the reader's first record is unreadable, its position is known only if it is
 * also the log's first. */
static void take_read(struct cluster *cluster, int status)
{
	struct excess *excess = &cluster->excess;
	const struct service_read *read = &excess->read;
	struct service_log log;
	excess->step = EXCESS_DUE;
	if (!served_log(cluster, read->log, &log))
		return;
	if (read->kind == SERVICE_SEEK) {
		excess->cut = MAX(excess->cut, read->record_position);
		return;
	}
	if (status != 0 && read->offset != log.first_offset)
		return;
	excess->head = status == 0 ? read->record_position : log.stream_begin;
	const uint64_t head_end = excess->head + (status == 0 ? read->record.size : 0);
	if (log.retain_bytes != 0 && log.stream_end - head_end >= log.retain_bytes)
		excess->cut = log.stream_end - log.retain_bytes;
	if ((status == 0 ? read->record.time_ns : 0) < oldest_ns(cluster, &log))
		excess->step = EXCESS_CUT;
}

static void visit(struct cluster *cluster);

static void read_done(struct service_read *read, void *arg)
{
	struct cluster *cluster = arg;
	cluster->excess.out = false;
	take_read(cluster, read->status);
	service_read_end(&cluster->service, read);
	visit(cluster);
}

static void begin_read(struct cluster *cluster, const struct service_log *log)
{
	struct excess *excess = &cluster->excess;
	excess->read = (struct service_read){.kind = excess->step == EXCESS_HEAD ? SERVICE_POSITION : SERVICE_SEEK,
	                                     .log = log->id,
	                                     .offset = excess->offset,
	                                     .time_ns = oldest_ns(cluster, log)};
	const int rc = service_read(&cluster->service, &excess->read, read_done, cluster);
	excess->out = rc == SERVICE_PENDING;
	if (!excess->out)
		take_read(cluster, rc < 0 ? rc : excess->read.status);
	if (rc == SERVICE_DONE)
		service_read_end(&cluster->service, &excess->read);
}

/* Takes the due time from the leader's list of waiting jobs. After a failure the earlier answer stays. */
static void listed(struct service_command *command, void *arg)
{
	struct cluster *cluster = arg;
	struct readers_row *row = visited(cluster);
	if (row != NULL && command->status == 0) {
		const bool waits = command->failing_count > 0 && command->failing[0].offset == cluster->excess.offset;
		row->excess_due_offset = cluster->excess.offset;
		row->excess_due_ns = waits ? command->failing[0].next_ns : 0;
	}
	excess_finish(cluster);
	cluster->excess.out = false;
}

static void ask_due(struct cluster *cluster, struct readers_row *row)
{
	struct excess *excess = &cluster->excess;
	const uint64_t now_ms = cluster_now(cluster);
	excess->step = EXCESS_JUDGE;
	if (excess->cut <= excess->head || row->reader.waiting == 0 || cluster->leader == 0 ||
	    now_ms < row->excess_ask_ms)
		return;
	row->excess_ask_ms = now_ms + ASK_MS;
	excess->command = (struct service_command){
		.kind = cluster->logs.served.level < SERVICE_AGENDA_LEVEL ? SERVICE_FIND_FAILING : SERVICE_FIND_WAITING,
		.log = row->reader.log,
		.reader = row->reader.id,
		.failing = malloc(SERVICE_FAILING_MAX * sizeof(struct service_failing)),
		.failing_from = excess->offset};
	excess->out = excess->command.failing != NULL &&
	              service_command(&cluster->service, &excess->command, listed, cluster) == SERVICE_PENDING;
	if (!excess->out)
		excess_finish(cluster);
}

/* Continues the visit until it ends, or has to wait. */
static void visit(struct cluster *cluster)
{
	struct excess *excess = &cluster->excess;
	struct service_log log;
	while (excess->reader != 0 && !excess->out) {
		struct readers_row *row = visited(cluster);
		if (row == NULL || cluster->stopping || cluster->failure != 0 ||
		    !served_log(cluster, row->reader.log, &log)) {
			excess->reader = 0;
		} else if (excess->step == EXCESS_JUDGE) {
			judge(cluster, row, &log);
			excess->reader = 0;
		} else if (excess->step == EXCESS_DUE) {
			ask_due(cluster, row);
		} else {
			begin_read(cluster, &log);
		}
	}
}

/* Begins a visit and returns true, unless the reader cannot have an excess. */
static bool begin_visit(struct cluster *cluster, struct readers_row *row)
{
	struct excess *excess = &cluster->excess;
	const struct catalog_row *found = row->reader.keep ? catalog_row(&cluster->logs.served, row->reader.log) : NULL;
	if (found == NULL || (found->log.retain_bytes == 0 && found->log.retain_ns == 0) ||
	    MAX(row->reader.offset, found->log.first_offset) >= found->log.next_offset) {
		row->reader.excess = (struct service_excess){0};
		return false;
	}
	excess->reader = row->reader.id;
	excess->step = EXCESS_HEAD;
	excess->offset = MAX(row->reader.offset, found->log.first_offset);
	excess->head = excess->cut = 0;
	visit(cluster);
	return true;
}

bool excess_wanted(const struct cluster *cluster)
{
	return cluster->logs.served.retained > 0 || cluster->excess.sum.size > 0 || cluster->excess.turn > 0;
}

void excess_look(struct cluster *cluster)
{
	struct excess *excess = &cluster->excess;
	const struct readers *readers = &cluster->logs.served.readers;
	visit(cluster);
	if (!excess_wanted(cluster) || cluster_now(cluster) < excess->round_ms)
		return;
	for (unsigned visits = 0; excess->reader == 0 && excess->turn < readers->count && visits < VISITS_MAX;)
		visits += begin_visit(cluster, readers->rows[excess->turn++]);
	if (excess->reader == 0 && excess->turn >= readers->count)
		end_round(cluster);
}

void excess_finish(struct cluster *cluster)
{
	free(cluster->excess.command.failing);
	cluster->excess.command.failing = NULL;
}
