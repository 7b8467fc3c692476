#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <sys/param.h>

#define RECORD_WEIGHT 64U /* bytes that a record counts for besides its value */
#define AGE_PASSES 4U     /* within the time of a retention */
#define SIZE_SLACK 8U     /* as for a retention of any log */
#define NS_PER_MS 1000000U

/* What an earlier term has planned may be wrong by now. */
static struct catalog_plan *plan_of(const struct cluster *cluster, struct catalog_row *row)
{
	if (row->plan.term != cluster->term)
		row->plan = (struct catalog_plan){.term = cluster->term};
	return &row->plan;
}

static void want(struct catalog_plan *plan, uint64_t cut, bool forced)
{
	plan->forced = MAX(plan->due ? plan->forced : 0, forced ? cut : 0);
	plan->cut = plan->due ? MAX(plan->cut, cut) : cut;
	plan->due = true;
}

/* Whether the machine has a log's passes and trims as they are served, so that none of them is under way. */
static bool is_at_rest(const struct cluster *cluster, const struct catalog_row *row)
{
	const struct catalog_row *const ahead = catalog_row(&cluster->machine.logs, row->log.id);
	const struct catalog_row *const companion = kept_companion(&cluster->logs.served, row);
	if (ahead == NULL || companion == NULL || pass_has(cluster, row->log.id))
		return false;
	const struct catalog_row *const other = kept_companion(&cluster->machine.logs, ahead);
	return ahead->log.first_offset == row->log.first_offset && other->kept.start == companion->kept.start &&
	       other->kept.turn == companion->kept.turn && other->log.first_offset == companion->log.first_offset &&
	       other->log.next_offset == companion->log.next_offset;
}

/* ---- Cuts ---- */

static uint64_t limit_cut(const struct cluster *cluster, const struct service_log *log, uint64_t cut)
{
	const uint64_t last = log->next_offset > 0 ? log->next_offset - 1 : 0;
	return MAX(log->first_offset, MIN(MIN(cut, last), pass_limit(cluster, log->id)));
}

/* The lowest place of the readers that would not see kept records. */
static uint64_t first_needed(const struct readers *readers, uint32_t log)
{
	uint64_t least = UINT64_MAX;
	const struct readers_row *row;
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++)
		if (!marks_reads_kept(row) && !MUTANT(PASS_OVERTAKES_READERS))
			least = MIN(least, row->reader.offset);
	return least;
}

uint64_t plan_limit(const struct cluster *cluster, uint32_t log)
{
	const uint64_t forced = catalog_known(&cluster->logs.served, log)->plan.forced;
	return MIN(pass_limit(cluster, log), MAX(forced, first_needed(&cluster->machine.logs.readers, log)));
}

/* The cut that is due, as far as the readers allow it now. */
static uint64_t due_cut(const struct cluster *cluster, const struct catalog_row *row)
{
	return limit_cut(cluster, &row->log, MIN(row->plan.cut, plan_limit(cluster, row->log.id)));
}

/* Lowers a cut to the first record that is not old. Returns as lookup_record. A wrong clock only changes how much
 * history stays, so the records' times will do. */
static int spare_young(struct cluster *cluster, const struct service_log *log, uint64_t *cut)
{
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	for (uint64_t low = log->first_offset; low < *cut;) {
		const uint64_t middle = low + (*cut - low) / 2;
		struct lookup_answer found;
		const int rc = lookup_record(cluster, LOG_READ_STAT, log->id, middle, &found);
		if (rc == VERDICT_WAIT)
			return rc;
		/* An unreadable record is old only if a later one is. The pass then meets it, and reports it. */
		if ((rc == 0 && found.record.time_ns + (uint64_t)PLAN_HISTORY_MS * NS_PER_MS <= now_ns) ||
		    MUTANT(PASS_TAKES_YOUNG))
			low = middle + 1;
		else
			*cut = middle;
	}
	return 0;
}

/* ---- Reasons ---- */

static double weight(uint64_t count, uint64_t size)
{
	return (double)count * RECORD_WEIGHT + (double)size;
}

/* The disk is full, or nearly. Its last bytes may never be taken, since large records no longer fit. So this is the
 * measure by which a follower reports a full disk, which also lets a pass begin before appends are refused. The
 * same goes for a log that has three quarters of its cap. */
static bool is_filling(const struct cluster *cluster, const struct service_log *log)
{
	return room_is_short(cluster) || !room_for_records(cluster, cluster->retention.reclaim.segment_size / 2) ||
	       (log->cap != 0 && service_log_size(log) >= log->cap - log->cap / 4);
}

/* The weight of history below which no pass is worth it. At its cap a log has nothing else to wait for. */
static double least_weight(const struct service_log *log)
{
	if (log->cap == 0)
		return PLAN_WEIGHT_MIN;
	return service_log_size(log) >= log->cap ? 0 : MIN(PLAN_WEIGHT_MIN, (double)log->cap / SIZE_SLACK);
}

/* Whether the records below the cut are worth a pass. They count as of average size. */
static bool outweighs(const struct cluster *cluster, const struct service_log *log, uint64_t cut, double least)
{
	const uint64_t count = log->next_offset - log->first_offset;
	if (cut <= log->first_offset)
		return false;
	const double history = weight(count, log->stream_end - log->stream_begin) *
	                       ((double)(cut - log->first_offset) / (double)count);
	return history >= least && (history >= weight(log->kept_count, log->kept_size) || is_filling(cluster, log));
}

static bool age_calls(const struct cluster *cluster, const struct service_log *log, const struct catalog_plan *plan)
{
	const uint64_t pause_ms = plan->passed_ms != 0 ? log->retain_ns / NS_PER_MS / AGE_PASSES : 0;
	return log->retain_ns > 0 && cluster_now(cluster) - plan->passed_ms >= pause_ms;
}

/* The oldest kept record stays if it is larger than the excess, so the same excess calls only once. */
static bool size_calls(const struct service_log *log, struct catalog_plan *plan)
{
	const uint64_t size = service_log_size(log), limit = log->retain_bytes;
	if (limit == 0 || log->kept_size == 0 || size <= limit || size - limit <= limit / SIZE_SLACK ||
	    (size - limit == plan->excess && service_log_start(log) == plan->excess_start))
		return false;
	plan->excess = size - limit;
	plan->excess_start = service_log_start(log);
	return true;
}

static bool kept_expire(const struct cluster *cluster, const struct service_log *log, struct catalog_plan *plan)
{
	if (!log->expire_keys || log->kept_count == 0 || pass_limit(cluster, log->id) <= service_log_start(log))
		return false;
	return size_calls(log, plan) || (age_calls(cluster, log, plan) && clock_is_trusted(cluster));
}

void plan_offer(struct cluster *cluster, uint32_t log, uint64_t offset)
{
	struct catalog_row *const row = catalog_known(&cluster->logs.served, log);
	struct catalog_plan *const plan = plan_of(cluster, row);
	const uint64_t cut = limit_cut(cluster, &row->log, offset);
	if (row->log.compact && cut > row->log.first_offset && is_at_rest(cluster, row) &&
	    (outweighs(cluster, &row->log, cut, 0) || age_calls(cluster, &row->log, plan)))
		want(plan, cut, true);
}

/* Plans by the reasons that no retention offers. Returns as lookup_record. */
static int consider(struct cluster *cluster, const struct service_log *log, struct catalog_plan *plan)
{
	if (kept_expire(cluster, log, plan))
		want(plan, log->first_offset, false);
	if (!log->expire_keys && (log->retain_bytes > 0 || log->retain_ns > 0))
		return 0;
	uint64_t cut = limit_cut(cluster, log, first_needed(&cluster->machine.logs.readers, log->id));
	const bool searches = outweighs(cluster, log, cut, least_weight(log)) && !is_filling(cluster, log);
	const int rc = searches ? spare_young(cluster, log, &cut) : 0;
	if (rc == 0 && outweighs(cluster, log, cut, least_weight(log)))
		want(plan, cut, false);
	return rc;
}

/* ---- Looking ---- */

static void look_at(struct cluster *cluster, struct catalog_row *row)
{
	const struct service_log *const log = &row->log;
	struct catalog_plan *const plan = plan_of(cluster, row);
	const uint64_t now_ms = cluster_now(cluster);
	if (!log->compact)
		*plan = (struct catalog_plan){.term = plan->term};
	if (plan->status != 0)
		cluster->keys.plans.stuck = log->id;
	if (!is_at_rest(cluster, row))
		return;
	if (log->compacted == 0 && (pass_drop_copies(cluster, row) != 0 || !is_at_rest(cluster, row)))
		return;
	if (log->compact && now_ms >= plan->look_ms && consider(cluster, log, plan) == 0)
		plan->look_ms = now_ms + PLAN_LOOK_MS;
	if (plan->due && now_ms >= plan->retry_ms && cluster->keys.pass.state == PASS_IDLE) {
		pass_begin(cluster, row, due_cut(cluster, row));
		cluster->keys.plans.turn++;
	}
}

void plan_look(struct cluster *cluster)
{
	const struct catalog *const table = &cluster->logs.served;
	const uint32_t first = cluster->keys.plans.turn;
	for (uint32_t i = 0; table->companions > 0 && i < table->count && pass_may_run(cluster); i++) {
		struct catalog_row *const row = table->rows[(first + i) % table->count];
		if (cluster->keys.pass.state == PASS_IDLE)
			cluster->keys.plans.turn = (first + i) % table->count;
		if (row->companion != 0)
			look_at(cluster, row);
	}
}

void plan_conclude(struct cluster *cluster, uint32_t log, int status, uint64_t first_offset)
{
	struct catalog_row *const row = catalog_known(&cluster->logs.served, log);
	struct catalog_plan *const plan = plan_of(cluster, row);
	if (status != 0 && status != plan->status)
		observe_event(OBSERVE_ERROR, "compaction_failed", OBSERVE_TEXT("log", row->log.name),
		              OBSERVE_TEXT("error", status == -EIO ? "a record is damaged" : strerror(-status)));
	plan->status = status;
	plan->retry_ms = status != 0 ? cluster_now(cluster) + PLAN_LOOK_MS : 0;
	if (status != 0) {
		cluster->keys.plans.stuck = log;
		return;
	}
	plan->passed_ms = cluster_now(cluster);
	plan->due = due_cut(cluster, row) > first_offset;
}

void plan_report(const struct cluster *cluster, struct service_state *state)
{
	const struct catalog_row *const row = catalog_row(&cluster->logs.served, cluster->keys.plans.stuck);
	if (row == NULL || cluster->role != CORE_LEADER || row->plan.term != cluster->term || row->plan.status == 0)
		return;
	state->uncompacted = row->log.name;
	state->compaction_status = row->plan.status;
}

/* ---- Commands ---- */

int plan_take(struct cluster *cluster, const struct control *control, uint64_t *value)
{
	const struct catalog_row *const ahead = catalog_row(&cluster->machine.logs, control->log);
	struct catalog_row *const row = catalog_row(&cluster->logs.served, control->log);
	if (ahead == NULL && control->log != SERVICE_DEFAULT_LOG)
		return -EIDRM;
	if (ahead == NULL || !ahead->log.compact)
		return -EMEDIUMTYPE;
	if (row == NULL || !row->log.compact)
		return VERDICT_IGNORE; /* the flag is not applied yet */
	struct catalog_plan *const plan = plan_of(cluster, row);
	*value = limit_cut(cluster, &row->log, control->offset);
	if (*value <= ahead->log.first_offset)
		return 0;
	want(plan, *value, true);
	return plan->status;
}

int plan_set_flag(struct cluster *cluster, const struct control *control, uint64_t *value)
{
	const struct catalog *const table = &cluster->machine.logs;
	if (!control->on)
		return table->level < SERVICE_KEYS_LEVEL ? 0 : command_propose(cluster, control);
	const bool adds = control->flag == service_command_row(SERVICE_COMPACT)->bit &&
	                  catalog_known(table, control->log)->companion == 0;
	const struct control companion = {
		.type = CONTROL_COMPANION, .log = control->log, .companion = adds ? catalog_free_id(table) : 0};
	if (adds && companion.companion == 0)
		return -EMLINK;
	int rc = command_prepare(cluster, SERVICE_KEYS_LEVEL, value);
	if (rc == 0 && adds)
		rc = command_propose(cluster, &companion);
	return rc == 0 ? command_propose(cluster, control) : rc;
}
