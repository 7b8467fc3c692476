#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <sys/param.h>

#define AGE_PASSES 4U     /* compactions for age within one retention period */
#define SIZE_SLACK 8U     /* a log may exceed its size limit by one part in this many */
#define FILLING_FACTOR 8U /* on a filling disk, compact if kept records are at most this times the history */
#define CAP_SHARE 16U     /* overtaking readers must free cap/16, and spares those that lag by no more */
#define REST_FACTOR 2U    /* after a try to free space, wait this many times as long as it took */
#define REST_MS_MIN (PLAN_LOOK_MS / 5)

/* Returns a log's compaction plan. A plan from an earlier term may be wrong by now, so it is reset first. */
static struct catalog_plan *plan_of(const struct cluster *cluster, struct catalog_row *row)
{
	if (row->plan.term != cluster->term)
		row->plan = (struct catalog_plan){.term = cluster->term};
	return &row->plan;
}

static void want(struct catalog_plan *plan, const struct service_log *log, uint64_t cut)
{
	plan->to_last = (plan->due && plan->to_last) || cut + 1 == log->next_offset;
	plan->cut = plan->due ? MAX(plan->cut, cut) : cut;
	plan->due = true;
}

/* The offset up to which compaction may overtake readers; 0 if a user has changed the log's limits since. */
static uint64_t forced_cut(const struct catalog_plan *plan, const struct service_log *log)
{
	const struct service_retention *const limits = &plan->limits;
	const bool same = limits->bytes == log->retain_bytes && limits->time_ns == log->retain_ns &&
	                  limits->cap == log->cap;
	return same ? plan->forced : 0;
}

static void force(struct catalog_plan *plan, const struct service_log *log, uint64_t cut)
{
	plan->forced = MAX(forced_cut(plan, log), cut);
	plan->limits = (struct service_retention){
		.bytes = log->retain_bytes, .time_ns = log->retain_ns, .cap = log->cap};
	want(plan, log, cut);
}

/* Whether a log has no compaction in progress, and no trim or compaction entry that is proposed but not applied. */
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

/* The lowest offset, at or above `from`, of the log's readers that would miss compacted records; or UINT64_MAX. */
static uint64_t first_needed(const struct cluster *cluster, uint32_t log, uint64_t from)
{
	const struct readers *const readers = &cluster->machine.logs.readers;
	uint64_t least = UINT64_MAX;
	const struct readers_row *row;
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++)
		if (row->reader.offset >= from && !marks_reads_kept(row) && !MUTANT(PASS_OVERTAKES_READERS))
			least = MIN(least, row->reader.offset);
	return least;
}

/* The highest offset up to which the log can be compacted without overtaking a reader. */
static uint64_t harmless_cut(const struct cluster *cluster, const struct service_log *log)
{
	return limit_cut(cluster, log, first_needed(cluster, log->id, 0));
}

uint64_t plan_limit(const struct cluster *cluster, uint32_t log)
{
	const struct catalog_row *const ahead = catalog_row(&cluster->machine.logs, log);
	const struct catalog_plan *const plan = &catalog_known(&cluster->logs.served, log)->plan;
	const uint64_t forced = ahead != NULL ? forced_cut(plan, &ahead->log) : 0;
	return MIN(pass_limit(cluster, log), MAX(forced, first_needed(cluster, log, 0)));
}

uint64_t plan_horizon(const struct catalog_row *row, uint64_t cut)
{
	if (row->plan.thorough)
		return row->log.next_offset;
	return row->plan.to_last && cut == row->plan.cut && !MUTANT(LAST_RECORD_UNSEEN) ? cut + 1 : cut;
}

/* The offset up to which the planned compaction can go, as far as the readers allow it now. */
static uint64_t due_cut(const struct cluster *cluster, const struct catalog_row *row)
{
	return limit_cut(cluster, &row->log, MIN(row->plan.cut, plan_limit(cluster, row->log.id)));
}

int plan_spare_part(struct cluster *cluster, const struct service_log *log, uint64_t *cut)
{
	struct control trim = {.log = log->id, .offset = *cut};
	if (!log->whole_parts || *cut == log->first_offset || MUTANT(PASS_CUTS_PARTS))
		return 0;
	int rc = border_find_position(cluster, &trim, log);
	if (rc == 0)
		rc = border_round(cluster, &trim, log);
	*cut = trim.offset;
	return rc;
}

/* Lowers *cut to the first record that is too young to compact. Returns 0 or VERDICT_WAIT. It can trust the records'
 * times, since a wrong clock only changes how much history stays. */
static int spare_young(struct cluster *cluster, const struct service_log *log, uint64_t *cut)
{
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	const uint64_t lag_ns = MAX((uint64_t)PLAN_HISTORY_MS * NS_PER_MS, configs_lag_ns(&cluster->machine.logs, log));
	for (uint64_t low = log->first_offset; low < *cut;) {
		const uint64_t middle = low + (*cut - low) / 2;
		struct lookup_answer found;
		const int rc = lookup_record(cluster, LOG_READ_STAT, log->id, middle, &found);
		if (rc == VERDICT_WAIT)
			return rc;
		/* An unreadable record counts as old only if a later one is. Compaction then reaches and reports it. */
		if ((rc == 0 && found.record.time_ns + lag_ns <= now_ns) || MUTANT(PASS_TAKES_YOUNG))
			low = middle + 1;
		else
			*cut = middle;
	}
	return 0;
}

/* ---- Reasons ---- */

static double weight(uint64_t count, uint64_t size)
{
	return (double)count * PLAN_RECORD_WEIGHT + (double)size;
}

static bool is_near_cap(const struct service_log *log)
{
	return log->cap != 0 && service_log_size(log) >= log->cap - log->cap / 4;
}

static bool is_at_cap(const struct service_log *log)
{
	return log->cap != 0 && service_log_size(log) >= log->cap;
}

static bool retains_history(const struct service_log *log)
{
	return !log->expire_keys && (log->retain_bytes > 0 || log->retain_ns > 0);
}

/* The least amount of history, in weighted bytes, that is worth a compaction. */
static double least_weight(const struct service_log *log)
{
	return log->cap == 0 ? PLAN_WEIGHT_MIN : MIN(PLAN_WEIGHT_MIN, (double)log->cap / SIZE_SLACK);
}

/* Whether the records below `cut` are worth compacting. It assumes that they have the log's average size. */
static bool outweighs(const struct cluster *cluster, const struct service_log *log, uint64_t cut, double least)
{
	const uint64_t count = log->next_offset - log->first_offset, size = log->stream_end - log->stream_begin;
	if (cut <= log->first_offset)
		return false;
	const double share = (double)(cut - log->first_offset) / (double)count, history = weight(count, size) * share;
	/* Near the cap, compact once the history equals the space left. Waiting saves little, and fails writers. */
	const bool crowds = is_near_cap(log) && !is_at_cap(log) &&
	                    ((double)size * share >= (double)(log->cap - service_log_size(log)) ||
	                     MUTANT(PASS_FOR_EACH_MIB));
	const double factor = room_is_filling(cluster) ? FILLING_FACTOR : 1;
	return history >= least && (crowds || history * factor >= weight(log->kept_count, log->kept_size));
}

static bool age_calls(const struct cluster *cluster, const struct service_log *log, const struct catalog_plan *plan)
{
	const uint64_t pause_ms = plan->passed_ms != 0 ? log->retain_ns / NS_PER_MS / AGE_PASSES : 0;
	return log->retain_ns > 0 && cluster_now(cluster) - plan->passed_ms >= pause_ms;
}

/* Whether the log's size calls for expiring kept records. The same excess counts once, since a large record stays. */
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
		force(plan, &row->log, cut);
}

/* Plans a compaction if kept records have expired, or the history has grown enough. Returns 0 or VERDICT_WAIT. */
static int consider(struct cluster *cluster, const struct service_log *log, struct catalog_plan *plan)
{
	if (kept_expire(cluster, log, plan)) {
		plan->expires = true;
		want(plan, log, log->first_offset);
	}
	if (retains_history(log))
		return 0;
	uint64_t cut = harmless_cut(cluster, log);
	const bool searches = outweighs(cluster, log, cut, least_weight(log)) && !is_near_cap(log) &&
	                      !room_is_filling(cluster);
	const int rc = searches ? spare_young(cluster, log, &cut) : 0;
	if (rc == 0 && outweighs(cluster, log, cut, least_weight(log)))
		want(plan, log, cut);
	return rc;
}

/* ---- Freeing space in a full log ---- */

/* Whether the disks refuse large records. If only the leader's disk is full, it hands over leadership instead. */
static bool disk_is_full(const struct cluster *cluster)
{
	const uint32_t size = MIN(LOG_RECORD_SIZE_MAX, cluster->storage.reclaim.segment_size / 2);
	return members_full(cluster) ||
	       (machine_voters(&cluster->machine.members) == 1 && !room_for_records(cluster, size));
}

/* Sets how many bytes a compaction should free in a log that refuses appends. False if the log accepts appends. */
static bool find_goal(const struct cluster *cluster, const struct service_log *log, struct estimate_goal *goal)
{
	const uint64_t segment = cluster->storage.reclaim.segment_size;
	const bool full = disk_is_full(cluster);
	/* A disk frees whole segments, but a smaller goal is useful because the gains of many logs add up. */
	*goal = (struct estimate_goal){.useful = retains_history(log) ? segment / 2 : MIN(PLAN_WEIGHT_MIN, segment / 2),
	                               .least = segment,
	                               .ample = 2 * segment,
	                               .lag = segment / CAP_SHARE,
	                               .on_disk = true};
	if (!is_at_cap(log))
		return full;
	const uint64_t excess = service_log_size(log) - log->cap + 1;
	*goal = (struct estimate_goal){.useful = full ? MIN(goal->useful, excess) : excess,
	                               .least = MAX(excess, log->cap / CAP_SHARE),
	                               .ample = excess + log->cap / 2,
	                               .lag = log->cap / CAP_SHARE};
	return true;
}

static void rest(const struct cluster *cluster, struct catalog_plan *plan, uint64_t begun_ms)
{
	plan->rest_ms = cluster_now(cluster) + MAX(REST_MS_MIN, REST_FACTOR * (cluster_now(cluster) - begun_ms));
}

void plan_take_estimate(struct cluster *cluster, uint32_t log, const struct catalog_estimate *estimate,
                        uint64_t begun_ms)
{
	struct catalog_plan *const plan = plan_of(cluster, catalog_known(&cluster->logs.served, log));
	plan->estimate = *estimate;
	rest(cluster, plan, begun_ms);
}

static void make_room(struct cluster *cluster, const struct service_log *log, struct catalog_plan *plan)
{
	const struct catalog_estimate *const estimate = &plan->estimate;
	const uint64_t now_ms = cluster_now(cluster);
	struct estimate_goal goal;
	if (!find_goal(cluster, log, &goal)) {
		plan->overtake_ms = plan->estimate.needed = 0;
		return;
	}
	if (plan->overtake_ms == 0)
		plan->overtake_ms = now_ms + PLAN_GRACE_MS;
	const bool valid = estimate->needed == goal.useful && estimate->first_offset == log->first_offset &&
	                   estimate->kept_size == log->kept_size;
	const uint64_t cut = harmless_cut(cluster, log);
	if (valid && estimate->useful <= cut) {
		want(plan, log, cut);
	} else if (!valid || estimate->next_offset != log->next_offset) {
		/* Estimate again first: keys that were deleted since then may make it needless to overtake readers. */
		if (now_ms >= plan->rest_ms)
			estimate_begin(cluster, log, &goal);
	} else if (estimate->least <= limit_cut(cluster, log, UINT64_MAX) && now_ms >= plan->overtake_ms &&
	           !MUTANT(READER_BLOCKS_WRITERS)) {
		force(plan, log, MIN(estimate->ample, first_needed(cluster, log->id, estimate->least)));
	}
	plan->thorough = plan->due;
}

/* ---- The periodic check ---- */

/* Lowers a planned compaction's end to the beginning of a part, unless writers cannot wait for a whole part.
 * VERDICT_IGNORE if that leaves nothing to do; otherwise returns as plan_spare_part. */
static int fit_to_parts(struct cluster *cluster, struct catalog_row *row)
{
	struct catalog_plan *const plan = &row->plan;
	const uint64_t wanted = due_cut(cluster, row);
	uint64_t cut = wanted;
	const int rc = plan_spare_part(cluster, &row->log, &cut);
	const bool urgent = (plan->thorough && disk_is_full(cluster)) || border_is_beyond_cap(&row->log);
	plan->cuts_part = urgent && cut < wanted && cut == row->log.first_offset;
	if (rc != 0 || cut == wanted || plan->cuts_part)
		return rc;
	plan->cut = cut;
	plan->to_last = false;
	plan->due = cut > row->log.first_offset || plan->expires || plan->status != 0;
	return plan->due ? 0 : VERDICT_IGNORE;
}

static void begin(struct cluster *cluster, struct catalog_row *row)
{
	const struct catalog_row *const companion = kept_companion(&cluster->logs.served, row);
	/* Space may have been freed in another way while this compaction waited or failed. Then overtake no readers. */
	if (row->plan.thorough && !is_at_cap(&row->log) && !disk_is_full(cluster))
		row->plan.forced = 0;
	int rc = letters_protect(cluster, row->log.id);
	if (rc == 0)
		rc = fit_to_parts(cluster, row);
	if (propose_is_fatal(rc))
		propose_check(cluster, rc);
	else if (rc < 0)
		plan_conclude(cluster, row->log.id, rc, 0);
	if (rc != 0)
		return;
	const uint64_t cut = due_cut(cluster, row);
	/* Resuming an interrupted pass needs a second one. Stop one record short, so that callers wait for that. */
	row->plan.again = companion->kept.turn > companion->log.first_offset && plan_horizon(row, cut) > cut;
	pass_begin(cluster, row, cut - (row->plan.again && cut > row->log.first_offset && !row->log.whole_parts));
}

static void look_at(struct cluster *cluster, struct catalog_row *row)
{
	const struct service_log *const log = &row->log;
	struct catalog_plan *const plan = plan_of(cluster, row);
	const uint64_t now_ms = cluster_now(cluster);
	if (!log->compact)
		*plan = (struct catalog_plan){.term = plan->term};
	if (plan->status != 0)
		cluster->keys.plans.stuck = log->id;
	if (turns_continue(cluster, log->id))
		cluster->keys.plans.turn++;
	if (!is_at_rest(cluster, row))
		return;
	if (log->compacted == 0 && (pass_drop_copies(cluster, row) != 0 || !is_at_rest(cluster, row)))
		return;
	if (log->compact && now_ms >= plan->look_ms && consider(cluster, log, plan) == 0)
		plan->look_ms = now_ms + PLAN_LOOK_MS;
	if (log->compact && !plan->due)
		make_room(cluster, log, plan);
	if (plan->due && now_ms >= plan->retry_ms && turns_ask(cluster)) {
		begin(cluster, row);
		cluster->keys.plans.turn++;
	}
}

bool keys_busy(const struct cluster *cluster)
{
	return cluster->logs.served.companions > 0 || !LIST_EMPTY(&cluster->keys.indexes.all);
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
	if (plan->cuts_part)
		border_report_cut(&row->log, first_offset);
	plan->passed_ms = cluster_now(cluster);
	plan->due = plan->again || due_cut(cluster, row) > first_offset;
	if (plan->due)
		return;
	if (plan->thorough) {
		/* Another pass would free no more, unless a reader or a new limit has stopped this one short. */
		plan->estimate.useful = plan->estimate.least = ESTIMATE_NONE;
		if (first_offset < plan->cut)
			plan->estimate.needed = 0;
		rest(cluster, plan, cluster->keys.pass.begun_ms);
	}
	plan->thorough = plan->expires = false;
	plan->forced = plan->overtake_ms = 0;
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
		return VERDICT_IGNORE; /* the log's flag `compact` is not applied yet */
	struct catalog_plan *const plan = plan_of(cluster, row);
	int rc = letters_protect(cluster, control->log);
	if (rc != 0)
		return rc;
	if (MUTANT(COMMAND_OVERTAKES_READERS) &&
	    limit_cut(cluster, &row->log, control->offset) > ahead->log.first_offset)
		force(plan, &row->log, limit_cut(cluster, &row->log, control->offset));
	*value = limit_cut(cluster, &row->log, MIN(control->offset, plan_limit(cluster, control->log)));
	rc = plan_spare_part(cluster, &row->log, value);
	if (rc != 0 || *value <= ahead->log.first_offset)
		return rc;
	want(plan, &row->log, *value);
	return plan->status;
}
