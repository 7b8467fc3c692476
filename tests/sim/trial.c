#include "tests/sim/trial.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define SECONDS(n) ((n) * (uint64_t)WORLD_SECOND)
#define APPEND_US SECONDS(10) /* without an append, at a member that is healthy or says so */
#define GOALS_BOUNDS 3u       /* commands, readers and reclaim have that many times as long */
#define CRAWL_SYNCS 15u       /* on crawling disks the time of so many syncs is added */
#define ELECTIONS_MAX 3u      /* in a trial, besides one for each impaired member */
#define SEGMENT_SYNCS 5u      /* to create, fill and seal one */
#define LAG_MAX 5u            /* entries */
#define HANG_US SECONDS(60)   /* longer than any trial of a hung disk */

const enum fault trial_kinds[] = {FAULT_HANG, FAULT_FULL,  FAULT_ONE_WAY, FAULT_REPLACE,
                                  FAULT_STOP, FAULT_CRAWL, FAULT_TIGHT,   FAULT_NARROW};
const size_t trial_kind_count = sizeof trial_kinds / sizeof trial_kinds[0];

const char *trial_health(const struct node *node)
{
	struct service_state state;
	struct service_health health;
	service_state(node->service, &state);
	service_health(&state, &health);
	return health.name;
}

static bool says_ok(const struct node *node)
{
	return node_up(node) && strcmp(trial_health(node), "ok") == 0;
}

static bool is_healthy(const struct node *node)
{
	return (node->sim->trial.healthy & 1u << node->index) && node_up(node) && check_has_log(node);
}

static unsigned count_voters(const struct sim *sim)
{
	unsigned voters = 0;
	for (unsigned i = 0; i < sim->node_count; i++)
		voters += check_votes(&sim->nodes[i]);
	return voters;
}

/* A healthy member, by the dice: a voter or any; often the leader. NULL when there is none. */
static struct node *any_healthy(struct sim *sim, bool voter)
{
	const bool leader = world_chance(&sim->world, 500);
	const uint64_t first = world_between(&sim->world, 0, sim->node_count - 1);
	struct node *found = NULL;
	for (unsigned i = 0; i < sim->node_count; i++) {
		struct node *node = &sim->nodes[(first + i) % sim->node_count];
		if (is_healthy(node) && (!voter || check_votes(node)) &&
		    (found == NULL || (leader && look_leads(node->cluster))))
			found = node;
	}
	return found;
}

struct node *trial_any_member(struct sim *sim)
{
	struct node *node = sim_any_up(sim);
	return node != NULL && check_has_log(node) && node->checked + LAG_MAX >= sim->check.last ? node : NULL;
}

static void start_goals(struct sim *sim)
{
	goals_start(sim, fault_name(sim->trial.fault), GOALS_BOUNDS * sim->trial.bound_us);
}

/* From now on all members have to make progress. */
static void count_all_healthy(struct sim *sim)
{
	struct trial *trial = &sim->trial;
	trial->healthy = (1u << sim->node_count) - 1;
	trial->since_us = sim->world.now_us;
	trial->least_us = trial->since_us + SECONDS(2);
	start_goals(sim);
}

/* ---- The faults ---- */

/* Messages are lost in one direction: on all links of the node, or, of a follower, only on that with the leader. */
static void cut_one_way(struct node *node)
{
	struct sim *sim = node->sim;
	const bool inward = world_chance(&sim->world, 500);
	const bool all = look_leads(node->cluster) || world_chance(&sim->world, 600);
	sim_count(sim, FAULT_ONE_WAY);
	world_trace(&sim->world, "%s %s %s", node->name, inward ? "does not hear" : "is not heard by",
	            all ? "the others" : "the leader");
	for (unsigned i = 0; i < sim->node_count; i++)
		if (all || look_leads(sim->nodes[i].cluster))
			sim->net.links[inward ? i : node->index][inward ? node->index : i].cut = true;
}

static void stop(struct node *node)
{
	sim_count(node->sim, FAULT_STOP);
	node->sim->trial.healthy &= ~(1u << node->index);
	node->away = true;
	node_stop(node);
}

/* The longest sync with which a replacement can write all segments in half of the time that it has to catch up: those
 * that existed, and those that the others fill in that time. Passes can make these far more than users append. */
static uint64_t longest_sync_us(const struct sim *sim)
{
	const struct trial *trial = &sim->trial;
	const uint64_t time_us = GOALS_BOUNDS * APPEND_US;
	uint64_t sealed = 0;
	for (unsigned i = 0; i < sim->node_count; i++)
		sealed = trial->healthy & 1u << i ? MAX(sealed, trial->sealed[i]) : sealed;
	const uint64_t coming = sealed * time_us / MAX(sim->world.now_us - trial->since_us, SECONDS(5));
	return time_us / 2 / SEGMENT_SYNCS / (trial->segments + 1 + coming);
}

/* Speeds the replacement's disk up, if it is too slow for the load. */
static void fit_to_load(struct sim *sim)
{
	struct waits *waits = &sim->trial.replaced->waits;
	waits->sync_us = MIN(waits->sync_us, longest_sync_us(sim));
}

/* The new member on its machine is slower than the others, but installs a base before retention has overtaken it. */
static void replace(struct node *node)
{
	struct world *world = &node->sim->world;
	struct log_stat stat;
	log_stat(look_log(node->cluster), &stat);
	node->sim->trial.replaced = node;
	node->sim->trial.segments = stat.segments;
	sim_count(node->sim, FAULT_REPLACE);
	node_wipe(node);
	schedule_mark_damaged(node, 0);
	const uint64_t sync_us = world_between(world, 1, 80) * WORLD_MS;
	waits_crawl(node, MIN(sync_us, longest_sync_us(node->sim)), HANG_US);
	node->sim->trial.stops = true;
}

static void impair_minority(struct sim *sim)
{
	struct trial *trial = &sim->trial;
	const bool one = trial->fault == FAULT_REPLACE || trial->fault == FAULT_STOP;
	const uint64_t count = one ? 1 : world_between(&sim->world, 1, (count_voters(sim) - 1) / 2);
	for (uint64_t i = 0; i < count; i++) {
		struct node *node = any_healthy(sim, true);
		trial->healthy &= ~(1u << node->index);
		trial->elections++;
		if (trial->fault == FAULT_HANG)
			waits_hang(node, HANG_US);
		else if (trial->fault == FAULT_FULL)
			schedule_fill(node);
		else if (trial->fault == FAULT_ONE_WAY)
			cut_one_way(node);
		else if (trial->fault == FAULT_REPLACE)
			replace(node);
		else
			stop(node);
	}
}

/* One disk or all of them are slow, and count as healthy. Sometimes a new leader has to be elected on them. */
static void crawl(struct sim *sim)
{
	struct world *world = &sim->world;
	const uint64_t sync_us = world_between(world, 300, 2500) * WORLD_MS;
	struct node *chosen = any_healthy(sim, true);
	const bool all = world_chance(world, 700);
	sim->trial.bound_us += CRAWL_SYNCS * sync_us;
	sim->trial.least_us += 4 * sync_us;
	for (unsigned i = 0; i < sim->node_count; i++)
		if (all || &sim->nodes[i] == chosen)
			waits_crawl(&sim->nodes[i], sync_us, UINT64_MAX / 2);
	if (count_voters(sim) >= 3 && schedule_happens(sim, FAULT_STOP) && world_chance(world, 300))
		stop(chosen);
}

void trial_end(struct sim *sim)
{
	world_trace(&sim->world, "the trial is over");
	sim->counts.trials[sim->trial.fault]++;
	schedule_call_back(sim);
	schedule_heal(sim);
	settle_start(sim);
}

/* ---- What users do ---- */

static void append(struct node *node)
{
	struct sim *sim = node->sim;
	struct check_append *append = check_new_append(sim, node, schedule_log(node), SERVICE_ANYWHERE);
	append->sure = false;
	/* A full disk shows only when the last segment is used up. */
	if (sim->trial.fault == FAULT_FULL && sim->trial.ticks < 30)
		append->sizes[0] = CHECK_RECORD_SIZE_MAX;
	/* A new segment costs three syncs. With usual records each slow round would overflow these tiny segments,
	 * and so gather even more for the next round. They would also fill a freed disk again. */
	if (sim->trial.fault == FAULT_CRAWL || (sim->trial.fault == FAULT_TIGHT && !sim->trial.space.filling)) {
		append->count = 1;
		append->sizes[0] = CHECK_RECORD_SIZE_MIN;
	}
	client_give(node, NULL, append);
	node_after(node);
}

/* The offset up to which users trim or compact a log: its end when the trial began. 0: they leave it alone. */
static uint64_t trim_target(const struct sim *sim, const struct check_log *log)
{
	if (sim->schedule.keep_ns != 0 || sim->trial.fault == FAULT_TIGHT || log->removed != 0 || log->owner != NULL)
		return 0;
	return check_end_at(log, sim->trial.entry);
}

static bool needs_pass(const struct check_log *log)
{
	return log->era.compact && !log->expire_keys;
}

static void trim(struct sim *sim, struct node *node)
{
	for (uint32_t id = 0; id < sim->check.log_count; id++) {
		const struct check_log *log = &sim->check.logs[id];
		const struct service_command command = {
			.kind = SERVICE_TRIM, .log = id, .offset = trim_target(sim, log)};
		if (needs_pass(log))
			keys_compacted(sim, node, id, command.offset);
		else if (log->first_offset < command.offset && node_up(node))
			client_command(node, &command);
	}
}

static void use(struct sim *sim)
{
	struct trial *trial = &sim->trial;
	for (unsigned i = 0; i < sim->node_count; i++) {
		struct node *node = &sim->nodes[i];
		if ((trial->ticks + i) % 4 == 0 && node_up(node) && check_has_log(node) && !node_asleep(node))
			append(node);
	}
	/* Commands are given again when their time is up. */
	if (trial->ticks++ % (sim->deadline_ms * WORLD_MS / GOALS_TICK_US + 1) != 0)
		return;
	struct node *node = any_healthy(sim, false);
	if (node == NULL)
		return;
	if (trial->command_entries == 0) {
		trial->commands++;
		client_command(node, &(struct service_command){
					     .kind = SERVICE_SET, .set = {TRIAL_KEY, "x", 1}});
	}
	trim(sim, node);
}

/* ---- What must hold ---- */

/* Since when the member has taken no append. On crawling disks deadlines pass, and it is enough that the append
 * commits. There votes often split, so the election has a bound of its own; ELECTIONS_MAX limits their number. */
static uint64_t idle_since_us(const struct node *node)
{
	const struct trial *trial = &node->sim->trial;
	const bool crawls = trial->fault == FAULT_CRAWL;
	const uint64_t us = crawls ? MAX(node->committed_us, trial->elected_us) : node->acknowledged_us;
	return us > trial->since_us ? us : trial->since_us;
}

static void check_appends(struct node *node)
{
	struct sim *sim = node->sim;
	struct trial *trial = &sim->trial;
	uint64_t *ok_since_us = &trial->ok_since_us[node->index];
	const uint64_t now_us = sim->world.now_us;
	const bool idle = now_us > idle_since_us(node) + trial->bound_us;
	/* A member that is blocked does not answer the question either. */
	if (!says_ok(node) || node_asleep(node) || !check_has_log(node) || !sim_checks(sim, SIM_CHECK_HEALTH))
		*ok_since_us = 0;
	else if (*ok_since_us == 0)
		*ok_since_us = now_us;
	if (idle && is_healthy(node) && !excuses_outrun(node))
		world_break(&sim->world, "trial %s: %s is healthy, and has taken no append for %" PRIu64 " s",
		            fault_name(trial->fault), node->name, trial->bound_us / WORLD_SECOND);
	if (idle && *ok_since_us != 0 && now_us > *ok_since_us + trial->bound_us)
		world_break(&sim->world, "trial %s: %s says ok, and has taken no append for %" PRIu64 " s",
		            fault_name(trial->fault), node->name, trial->bound_us / WORLD_SECOND);
	if (*ok_since_us != 0 && look_applied(node->cluster) < trial->entry)
		world_break(&sim->world, "trial %s: %s says ok, and has not caught up", fault_name(trial->fault),
		            node->name);
}

static void check_waste(struct sim *sim)
{
	const struct trial *trial = &sim->trial;
	if (sim->counts.elections > trial->elections + ELECTIONS_MAX)
		world_break(&sim->world, "trial %s: leaders keep changing", fault_name(trial->fault));
	/* Each new leader is asked again. */
	if (trial->fault == FAULT_CRAWL &&
	    trial->command_entries > trial->commands * (1 + sim->counts.elections - trial->elections))
		world_break(&sim->world, "trial crawl: %u commands have made %u entries", trial->commands,
		            trial->command_entries);
}

/* As an operator who restarts the members one by one. */
static void stop_if_all_ok(struct sim *sim)
{
	struct trial *trial = &sim->trial;
	for (unsigned i = 0; i < sim->node_count; i++)
		if (!node_up(&sim->nodes[i]) || !check_is_well(&sim->nodes[i]))
			return;
	trial->stops = false;
	count_all_healthy(sim);
	trial->elections++;
	if (sim_checks(sim, SIM_CHECK_HEALTH))
		stop(any_healthy(sim, true));
}

static bool await_commands(struct sim *sim)
{
	bool done = sim->trial.command_entries > 0;
	for (const struct check_log *log = sim->check.logs; log < sim->check.logs + sim->check.log_count; log++)
		done = done && (needs_pass(log) || log->first_offset >= parts_floor(log, trim_target(sim, log)));
	if (!done)
		goals_wait(sim, &sim->goals.command, 0, "a command is not committed");
	return done;
}

static bool await_passes(struct sim *sim)
{
	bool done = true;
	for (uint32_t id = 0; id < sim->check.log_count; id++)
		if (needs_pass(&sim->check.logs[id]))
			done = goals_pass(sim, id, trim_target(sim, &sim->check.logs[id])) && done;
	return done;
}

/* A replacement's slow disk may free these tiny segments no faster than they fill. So for that member it is enough to
 * have freed all that existed at the trim. The rest must follow after the trial. */
static bool has_reclaimed(const struct node *node)
{
	const uint64_t entry = node->sim->trial.read_entry;
	const bool slow = node->waits.crawl_until_us > node->sim->world.now_us;
	struct log_tail base;
	log_base(look_log(node->cluster), &base);
	return check_reclaimed(node) || (slow && entry != 0 && base.entry >= entry);
}

/* trimmed: the trial's trims and passes are done. */
static bool await_reclaim(struct node *node, bool trimmed)
{
	struct sim *sim = node->sim;
	struct goal *goal = &sim->goals.members[node->index];
	if (!is_healthy(node) || has_reclaimed(node)) {
		*goal = (struct goal){0};
		sim->trial.reclaimed |= trimmed ? 1u << node->index : 0;
	} else {
		goals_wait(sim, goal, 0, "%s is healthy, and keeps dead records", node->name);
	}
	return sim->trial.reclaimed & 1u << node->index;
}

/* Lets the clocks of the open goals run. True when there is none. */
static bool await_goals(struct sim *sim)
{
	struct trial *trial = &sim->trial;
	if (trial->stops)
		goals_wait(sim, &sim->goals.health, goals_fetch_progress(sim), "not all members say ok");
	if (trial->stops || trial->space.filling)
		return false;
	const bool commanded = await_commands(sim);
	/* Where a commit takes longer than a lease lasts, nobody holds a reader. And the steps of passes and reclaim
	 * are tiny here, and each takes its syncs. All must recover when the trial is over. */
	if (trial->fault == FAULT_CRAWL)
		return commanded;
	if (commanded && trial->read_entry == 0)
		trial->read_entry = sim->check.last;
	const bool trimmed = await_passes(sim) && commanded;
	bool done = goals_readers(sim, trial->healthy, commanded ? trial->read_entry : sim->check.last) && trimmed;
	for (unsigned i = 0; i < sim->node_count; i++)
		done = await_reclaim(&sim->nodes[i], trimmed) && done;
	return done;
}

/* Whether no member is on its way to break a promise of check_appends. */
static bool all_decided(const struct sim *sim)
{
	const struct trial *trial = &sim->trial;
	for (unsigned i = 0; i < sim->node_count; i++) {
		const struct node *node = &sim->nodes[i];
		if ((is_healthy(node) || trial->ok_since_us[i] != 0) && idle_since_us(node) < trial->least_us)
			return false;
	}
	return true;
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct trial *trial = &sim->trial;
	for (unsigned i = 0; i < sim->node_count; i++)
		check_appends(&sim->nodes[i]);
	check_waste(sim);
	if (trial->stops) {
		fit_to_load(sim);
		stop_if_all_ok(sim);
	}
	if (trial->space.filling && trial_space_tick(sim))
		count_all_healthy(sim);
	trial->reached = trial->reached || await_goals(sim);
	if (world_broken(&sim->world))
		settle_trace(sim);
	if (trial->reached && all_decided(sim)) {
		trial_end(sim);
		return;
	}
	use(sim);
	world_after(&sim->world, GOALS_TICK_US, fire, sim, token);
}

/* ---- Beginning ---- */

/* Two voters cannot spare one; and a new member votes only if the cluster wants so many voters. */
static bool bears(const struct sim *sim, enum fault fault)
{
	/* That trial would take the copies of a pass for an append that is sent twice. */
	if (fault == FAULT_NARROW)
		return sim->node_count > 1 && !features_on(sim, FEATURE_COMPACT);
	return fault == FAULT_CRAWL || (count_voters(sim) >= 3 && (fault != FAULT_REPLACE || sim->voters >= 3));
}

/* One of this life's kinds of faults that the cluster bears; FAULT_COUNT: none. */
static enum fault draw(struct sim *sim)
{
	enum fault drawn = FAULT_COUNT;
	uint64_t count = 0;
	if (sim->schedule.fills)
		return FAULT_TIGHT;
	for (size_t i = 0; i < trial_kind_count; i++) {
		const enum fault kind = trial_kinds[i];
		if (kind != FAULT_TIGHT && schedule_happens(sim, kind) && bears(sim, kind) &&
		    world_between(&sim->world, 0, count++) == 0)
			drawn = kind;
	}
	/* Small clusters have no other trial, and this one is the longest. */
	return drawn == FAULT_CRAWL && count == 1 && world_chance(&sim->world, 600) ? FAULT_COUNT : drawn;
}

static bool all_well(const struct sim *sim)
{
	for (unsigned i = 0; i < sim->node_count; i++) {
		const struct node *node = &sim->nodes[i];
		if (!says_ok(node) || !check_is_member(node) || node->troubled || node_asleep(node) ||
		    schedule_damaged(node) || look_damaged(node->cluster) ||
		    (check_has_log(node) && look_applied(node->cluster) < look_commit(node->cluster)))
			return false;
	}
	return sim->schedule.commands == 0;
}

bool trial_start(struct sim *sim)
{
	struct world *world = &sim->world;
	struct trial *trial = &sim->trial;
	if (trial->begun || !sim_checks(sim, SIM_CHECK_PROGRESS) || !all_well(sim))
		return false;
	const enum fault fault = draw(sim);
	*trial = (struct trial){.begun = true,
	                        .fault = fault,
	                        .healthy = (1u << sim->node_count) - 1,
	                        .since_us = world->now_us,
	                        .least_us = world->now_us + world_between(world, SECONDS(3), SECONDS(8)),
	                        .bound_us = APPEND_US,
	                        .entry = sim->check.last,
	                        .elections = sim->counts.elections};
	if (trial->fault == FAULT_COUNT)
		return false;
	world_trace(world, "the trial %s begins", fault_name(trial->fault));
	if (trial->fault == FAULT_NARROW) {
		narrow_trial(sim);
		return true;
	}
	if (trial->fault == FAULT_CRAWL)
		crawl(sim);
	else if (trial->fault == FAULT_TIGHT)
		trial_space_start(sim);
	else
		impair_minority(sim);
	start_goals(sim);
	/* Those who wait for a reader do so at healthy members. */
	for (unsigned i = 0; i < sim->holder_count; i++)
		if (holder_asks(&sim->holders[i]) && !sim->holders[i].hold.held && trial->healthy != 0)
			holder_move(&sim->holders[i], any_healthy(sim, false), sim->holders[i].hold.reader);
	world_after(world, 0, fire, sim, 0);
	return true;
}
