/* Trims the records that are past a limit. The leader takes the logs in turns, and searches each for its first record
 * to keep, with reads that do not block. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <sys/param.h>

#define SEARCHES_MAX 256u    /* the most logs that are searched in one tick */
#define STEP_MS_MIN 1000u    /* the least time between two checks of a log's age */
#define STEP_MS_MAX 3600000u /* the longest time between two checks of a log's age */
#define PART_AGE_FACTOR 4u   /* with whole_parts, a part is cut once a record is this many spans old */

/* Whether a record is past the age limit. WRONG: the record cannot be read, or a wrong clock gave it its time. */
enum verdict { PAST, FRESH, WRONG };

static uint64_t step_ms(uint64_t limit_ns)
{
	const uint64_t ms = (limit_ns / NS_PER_MS + 1) / 16;
	return MIN(MAX(ms, STEP_MS_MIN), STEP_MS_MAX);
}

/* Whether the wall clock is steady enough to judge records from before this member's start by their timestamps. */
static bool trusts_clock(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	if (clock_steady(cluster) || MUTANT(AGE_BY_ANY_CLOCK))
		return !cluster->clock.far && cluster->clock.time_ns >= CLOCK_SET_NS;
	if (expiry->told_steady_ms != cluster->clock.steady_ms)
		observe_event(
			OBSERVE_INFO, "retention_waits",
			OBSERVE_TEXT("reason", "existing records will not be trimmed by age for an hour, because clogd "
			                       "has just started or the clock has jumped"));
	expiry->told_steady_ms = cluster->clock.steady_ms;
	return false;
}

/* The first entry that this member has not had for longer than limit_ns; 0 if it has had none for that long. */
static uint64_t first_young(const struct cluster *cluster, uint64_t limit_ns)
{
	return age_older(&cluster->expiry.age, limit_ns / NS_PER_MS + 1, cluster_now(cluster));
}

/* The receipts of append ids never go by their timestamps, since a wrong clock must not shorten the window. */
static enum verdict judge(struct cluster *cluster, const struct service_log *log, uint64_t entry, uint64_t time_ns)
{
	const struct expiry *expiry = &cluster->expiry;
	const uint64_t limit_ns = log->retain_ns;
	const bool of_receipts = log->id != SERVICE_DEFAULT_LOG && log->id == cluster->logs.served.receipts;
	if (entry < first_young(cluster, limit_ns))
		return PAST;
	if (entry > expiry->start_entry || (of_receipts && !MUTANT(RECEIPTS_GO_BY_CLOCK)) || !trusts_clock(cluster))
		return FRESH;
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	if (time_ns < CLOCK_SET_NS || time_ns > now_ns + CLOCK_FAR_NS)
		return WRONG;
	return time_ns < now_ns && now_ns - time_ns > limit_ns ? PAST : FRESH;
}

/* Narrows the search for the first record to keep, by the result of expiry->read. */
static void take(struct cluster *cluster, int status)
{
	struct expiry *expiry = &cluster->expiry;
	const struct log_read *read = &expiry->read;
	if (status != 0)
		disk_read_failed(cluster, read, status);
	if (read->kind == LOG_READ_LOCATE) {
		/* If the record is damaged, trim nothing now. As the log grows, the search will hit another record. */
		expiry->trim.offset = status == 0 ? read->record.offset : 0;
		expiry->trim.position = read->record_stream;
		expiry->low = expiry->high;
		return;
	}
	const enum verdict verdict = status == 0
	                                     ? judge(cluster, &expiry->log, read->record.entry, read->record.time_ns)
	                                     : WRONG;
	const uint64_t overdue_ns = PART_AGE_FACTOR * service_part_span_ns(&expiry->log);
	/* Ignore the timestamp: the rest of the part may be as old, but seem young as it came after the start. */
	if (verdict == PAST && overdue_ns != 0 && read->record.size > 0 &&
	    read->record.entry < first_young(cluster, overdue_ns))
		expiry->overdue = true;
	/* A part whose timestamps stand still has them ahead of the clock, not far behind it. */
	if (verdict == FRESH)
		expiry->late = read->record.time_ns + overdue_ns / 2 < cluster->host->time_ns(cluster->host);
	if (verdict == FRESH)
		expiry->high = read->offset;
	else
		expiry->low = read->offset + 1;
	if (verdict == PAST) {
		expiry->trim.offset = read->offset + 1;
		expiry->trim.position = read->record_stream + read->record.size;
	}
	expiry->read.offset = expiry->low + (expiry->high - expiry->low) / 2;
}

/* Sets up the search for a log's first record to keep, and returns true, if a check by age or size is due. By age it
 * reads the first record first: if that is not past the limit, none is. */
static bool begin(struct cluster *cluster, struct catalog_row *row, uint64_t now_ms)
{
	struct expiry *expiry = &cluster->expiry;
	const struct service_log *log = &row->log;
	const bool aged = log->retain_ns > 0 && now_ms >= row->look_ms && log->first_offset < log->next_offset;
	if (!aged && (!service_log_has_grown(log) || row->sized_end == log->stream_end))
		return false;
	if (aged)
		row->look_ms = now_ms + step_ms(log->retain_ns);
	expiry->log = *log;
	expiry->overdue = expiry->late = false;
	expiry->low = expiry->read.offset = log->first_offset;
	expiry->high = log->next_offset;
	expiry->trim = (struct control){.type = CONTROL_TRIM_LOG, .log = log->id};
	expiry->read.kind = aged ? LOG_READ_STAT : LOG_READ_LOCATE;
	expiry->read.position = log->stream_end - log->retain_bytes;
	expiry->read.viewed = row != &expiry->only;
	expiry->read.log = log->id;
	return true;
}

static bool may_trim(const struct cluster *cluster)
{
	const struct catalog *table = &cluster->machine.logs;
	return cluster->failure == 0 && !cluster->stopping && cluster_ready(cluster) &&
	       (!catalog_active(table) || (!table->lost && !cluster->logs.served.lost));
}

static void trim_only(struct cluster *cluster, uint64_t offset)
{
	const struct control trim = {.type = CONTROL_TRIM, .offset = offset};
	if (offset > cluster->machine.first_offset && offset <= cluster->applied.next_offset)
		propose_check(cluster, propose_control(cluster, &trim));
}

/* Proposes the trim by age at level 1. Records of unknown age go with their segment, or when the whole log is old. */
static void propose_only(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	struct log_oldest oldest;
	struct log_tail head;
	if (catalog_active(&cluster->machine.logs) || cluster->machine.retain_ns != expiry->log.retain_ns)
		return;
	if (expiry->high > expiry->log.first_offset && log_oldest(cluster->log, &oldest) &&
	    oldest.next_offset == expiry->high) {
		if (log_head(cluster->log, &head) && judge(cluster, &expiry->log, head.entry, oldest.time_ns) == PAST)
			expiry->trim.offset = expiry->high;
		/* The next segment may be past the limit, too, so check again at the next tick. */
		if (expiry->trim.offset == expiry->high)
			expiry->only.look_ms = 0;
	}
	const bool all = cluster->applied.entry < first_young(cluster, expiry->log.retain_ns);
	trim_only(cluster, all ? cluster->applied.next_offset : expiry->trim.offset);
}

static int cut_part(struct cluster *cluster, struct control *trim, const struct service_log *log, bool found)
{
	int rc = found ? 0 : border_find_position(cluster, trim, log);
	if (rc == 0)
		rc = propose_control(cluster, trim);
	if (rc == 0)
		border_report_cut(log, trim->offset);
	return rc;
}

static void propose(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, expiry->log.id);
	struct catalog_row *served = catalog_row(&cluster->logs.served, expiry->log.id);
	if (row == NULL || served == NULL || row->log.retain_bytes != expiry->log.retain_bytes ||
	    row->log.retain_ns != expiry->log.retain_ns)
		return;
	if (expiry->read.kind == LOG_READ_LOCATE && expiry->trim.offset <= served->log.first_offset)
		served->sized_end = expiry->log.stream_end;
	uint64_t kept = MUTANT(KEEP_IGNORED) ? UINT64_MAX : readers_kept(&cluster->machine.logs.readers, row->log.id);
	if (!service_log_spares_keys(&row->log))
		kept = aside_spares(cluster, &row->log, MIN(kept, expiry->trim.offset));
	const bool found = expiry->trim.offset <= kept;
	if (!found) {
		/* A reader holds up the trim, and a full disk may wait for it. Check again soon, not in an hour. */
		const uint64_t soon_ms = cluster_now(cluster) + STEP_MS_MIN;
		served->look_ms = MIN(served->look_ms, soon_ms);
		expiry->trim.offset = kept;
	}
	if (service_log_spares_keys(&row->log) && !MUTANT(RETENTION_DROPS_KEYS)) {
		plan_offer(cluster, row->log.id, expiry->trim.offset);
		return;
	}
	struct control exact = expiry->trim;
	int rc = room_admit(cluster, CONTROL_SIZE);
	if (rc == 0)
		rc = border_trim(cluster, &expiry->trim, &row->log, found);
	/* Cut inside a part if it cannot end: the cap stops it from growing, or its timestamps are wrong. */
	const bool urgent = expiry->read.kind == LOG_READ_LOCATE
	                            ? border_is_beyond_cap(&row->log) && !MUTANT(PART_BLOCKS_WRITERS)
	                            : found && expiry->overdue && !expiry->late;
	if (rc == 0 && urgent && row->log.first_offset == expiry->log.first_offset &&
	    exact.offset > row->log.first_offset)
		rc = cut_part(cluster, &exact, &row->log, found);
	propose_check(cluster, rc);
}

static void read_done(void *arg, struct log_read *read);

/* Continues the search for the first record to keep, until a read has to wait. At its end, proposes the trim. */
static void search(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	while (expiry->low < expiry->high) {
		const int rc = log_read_begin(cluster->log, &expiry->read);
		expiry->out = rc == 0 && !disk_read(cluster, &expiry->read, read_done);
		if (expiry->out)
			return;
		take(cluster, rc == 0 ? log_read_end(cluster->log, &expiry->read) : rc);
	}
	if (expiry->read.viewed)
		propose(cluster);
	else
		propose_only(cluster);
}

/* Applies retention at level 1, which has one log and no catalog. By size it drops whole segments, with no search. */
static void look_at_only(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	struct catalog_row *row = &expiry->only;
	struct log_oldest oldest;
	struct log_stat stat;
	const bool several = log_oldest(cluster->log, &oldest);
	log_stat(cluster->log, &stat);
	if (row->log.retain_ns != cluster->machine.retain_ns)
		row->look_ms = 0;
	row->log = (struct service_log){.first_offset = stat.first_offset,
	                                .next_offset = cluster->applied.next_offset,
	                                .retain_ns = cluster->machine.retain_ns};
	if (several && cluster->machine.retain_bytes > 0 && stat.bytes - oldest.bytes >= cluster->machine.retain_bytes)
		trim_only(cluster, oldest.next_offset);
	if (expiry->out || !may_trim(cluster) || !begin(cluster, row, cluster_now(cluster)))
		return;
	/* When judging by timestamps, search only the oldest segment, so that a wrong time further on cannot trim fresh
	 * records. */
	if (several && first_young(cluster, row->log.retain_ns) == 0 && oldest.next_offset > expiry->low &&
	    oldest.next_offset < expiry->high)
		expiry->high = oldest.next_offset;
	search(cluster);
}

static void go_on(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	const struct catalog *table = &cluster->logs.served;
	const uint64_t now_ms = cluster_now(cluster);
	while (expiry->turn < table->count && expiry->left > 0 && !expiry->out && may_trim(cluster)) {
		if (!begin(cluster, table->rows[expiry->turn++], now_ms))
			continue;
		expiry->left--;
		search(cluster);
	}
}

bool expiry_wanted(const struct cluster *cluster)
{
	if (catalog_active(&cluster->machine.logs))
		return cluster->machine.logs.retained > 0;
	return cluster->machine.retain_bytes > 0 || cluster->machine.retain_ns > 0;
}

void expiry_start(struct cluster *cluster)
{
	cluster->expiry.start_entry = cluster->applied.entry;
	age_note(&cluster->expiry.age, cluster->applied.entry + 1, cluster_now(cluster));
}

void expiry_look(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	age_note(&expiry->age, cluster->applied.entry + 1, cluster_now(cluster));
	if (!catalog_active(&cluster->machine.logs) && expiry_wanted(cluster) && may_trim(cluster))
		look_at_only(cluster);
	expiry->left = cluster->logs.served.retained > 0 ? SEARCHES_MAX : 0;
	if (expiry->turn >= cluster->logs.served.count)
		expiry->turn = 0;
	go_on(cluster);
}

bool expiry_awaits(struct cluster *cluster, uint32_t log, const struct service_record *record)
{
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, log);
	if (row == NULL || record->offset != readers_kept(&cluster->machine.logs.readers, log))
		return false;
	return service_log_has_grown(&row->log) ||
	       (row->log.retain_ns > 0 && judge(cluster, &row->log, record->entry, record->time_ns) != FRESH);
}

static void read_done(void *arg, struct log_read *read)
{
	struct cluster *cluster = arg;
	cluster->expiry.out = false;
	take(cluster, log_read_end(cluster->log, read));
	if (may_trim(cluster))
		search(cluster);
	go_on(cluster);
	cluster->host->wake_soon(cluster->host);
}
