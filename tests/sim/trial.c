#include "tests/sim/trial.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define SECONDS(n) ((n) * (uint64_t)WORLD_SECOND)
#define TICK_US (100 * (uint64_t)WORLD_MS)
#define APPEND_US SECONDS(10) /* without an append, at a member that is healthy or says so */
#define GOALS_BOUNDS 3u       /* commands, readers and reclaim have that many times as long */
#define CRAWL_SYNCS 15u       /* on crawling disks the time of so many syncs is added */
#define ELECTIONS_MAX 3u      /* in a trial, besides one for each impaired member */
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

/* From now on all members have to make progress. */
static void count_all_healthy(struct sim *sim)
{
	struct trial *trial = &sim->trial;
	trial->healthy = (1u << sim->node_count) - 1;
	trial->since_us = sim->world.now_us;
	trial->least_us = trial->since_us + SECONDS(2);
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

/* The new member on its machine is slower than the others, but installs a base before retention has overtaken it. */
static void replace(struct node *node)
{
	struct world *world = &node->sim->world;
	sim_count(node->sim, FAULT_REPLACE);
	node_wipe(node);
	schedule_mark_damaged(node, 0);
	waits_crawl(node, world_between(world, 1, 80) * WORLD_MS, HANG_US);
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
	client_give(node, NULL, append);
	node_after(node);
}

/* Trims or compacts the logs to where they ended when the trial began. True when that is done. */
static bool trim(struct sim *sim, struct node *node)
{
	bool done = true;
	if (sim->schedule.keep_ns != 0 || sim->trial.fault == FAULT_TIGHT)
		return true;
	for (uint32_t id = 0; id < sim->check.log_count; id++) {
		const struct check_log *log = &sim->check.logs[id];
		const struct service_command command = {
			.kind = SERVICE_TRIM, .log = id, .offset = check_end_at(log, sim->trial.entry)};
		if (log->era.compact && !log->expire_keys) {
			/* The steps of a pass are tiny here, and each takes a commit. */
			done = (keys_compacted(sim, node, id, command.offset) || sim->trial.fault == FAULT_CRAWL) &&
			       done;
			continue;
		}
		if (log->removed != 0 || log->owner != NULL || log->first_offset >= command.offset)
			continue;
		done = false;
		if (node != NULL && node_up(node))
			client_command(node, &command);
	}
	return done;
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
	if (trial->ticks++ % (sim->deadline_ms * WORLD_MS / TICK_US + 1) != 0)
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
 * commits. */
static uint64_t idle_since_us(const struct node *node)
{
	const struct trial *trial = &node->sim->trial;
	const uint64_t us = trial->fault == FAULT_CRAWL ? node->committed_us : node->acknowledged_us;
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
	if (idle && is_healthy(node))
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

/* A replacement's slow disk frees these tiny segments hardly faster than they fill. So there it is enough to have freed
 * all that existed when the goals were set. The rest must follow after the trial. */
static bool has_reclaimed(const struct node *node)
{
	const struct trial *trial = &node->sim->trial;
	struct log_tail base;
	log_base(look_log(node->cluster), &base);
	return check_reclaimed(node) || (trial->fault == FAULT_REPLACE && base.entry >= trial->read_entry);
}

/* What has not happened yet; NULL when all has. */
static const char *missing(struct sim *sim)
{
	struct trial *trial = &sim->trial;
	if (trial->space.filling)
		return "the space is not freed";
	if (trial->stops)
		return "not all members say ok";
	if (trial->command_entries == 0 || !trim(sim, NULL))
		return "a command is not committed";
	/* Where a commit takes longer than a lease lasts, nobody holds a reader. And packs are tiny here and take two
	 * syncs each, so that reclaim falls behind. Both must recover when the trial is over. */
	if (trial->fault == FAULT_CRAWL)
		return NULL;
	if (trial->read_entry == 0)
		trial->read_entry = sim->check.last;
	if (!check_readers_reached(sim, trial->healthy, trial->read_entry))
		return "a reader makes no progress";
	for (unsigned i = 0; i < sim->node_count; i++)
		if (is_healthy(&sim->nodes[i]) && !has_reclaimed(&sim->nodes[i]))
			return "a healthy member keeps dead records";
	return NULL;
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

/* When the time for the goals began. A pass has few keys and tiny steps here, and workers may have a long backlog, so
 * each step towards a goal renews it. */
static uint64_t goals_since_us(struct sim *sim)
{
	struct trial *trial = &sim->trial;
	uint64_t passed = 0;
	for (uint32_t id = 0; id < sim->check.log_count; id++) {
		const struct check_log *log = &sim->check.logs[id];
		passed += log->era.compact ? MIN(log->first_offset, check_end_at(log, trial->entry)) : 0;
	}
	for (uint32_t id = 1; id < CHECK_READERS_MAX && trial->read_entry != 0; id++) {
		const struct check_reader *reader = &sim->check.readers[id];
		if (reader->for_workers)
			passed += MIN(reader->offset, check_end_at(&sim->check.logs[reader->log], trial->read_entry));
	}
	if (passed > trial->passed)
		trial->passed_us = sim->world.now_us;
	trial->passed = MAX(trial->passed, passed);
	return MAX(trial->since_us, trial->passed_us);
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct trial *trial = &sim->trial;
	for (unsigned i = 0; i < sim->node_count; i++)
		check_appends(&sim->nodes[i]);
	check_waste(sim);
	if (trial->stops)
		stop_if_all_ok(sim);
	if (trial->space.filling && trial_space_tick(sim))
		count_all_healthy(sim);
	const char *why = trial->reached ? NULL : missing(sim);
	trial->reached = why == NULL;
	if (why != NULL && !trial->space.filling &&
	    sim->world.now_us > goals_since_us(sim) + GOALS_BOUNDS * trial->bound_us)
		world_break(&sim->world, "trial %s: after %" PRIu64 " s %s", fault_name(trial->fault),
		            GOALS_BOUNDS * trial->bound_us / WORLD_SECOND, why);
	if (world_broken(&sim->world))
		settle_trace(sim);
	if (why == NULL && all_decided(sim)) {
		trial_end(sim);
		return;
	}
	use(sim);
	world_after(&sim->world, TICK_US, fire, sim, token);
}

/* ---- Beginning ---- */

/* Two voters cannot spare one; and a new member votes only if the cluster wants so many voters. */
static bool bears(const struct sim *sim, enum fault fault)
{
	/* That trial would take the copies of a pass for an append that is sent twice. */
	if (fault == FAULT_NARROW)
		return sim->node_count > 1 && !sim->keyed;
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
		    schedule_damaged(node) || look_damaged(node->cluster))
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
	*trial = (struct trial){.begun = true,
	                        .fault = draw(sim),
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
	/* Those who wait for a reader do so at healthy members. */
	for (unsigned i = 0; i < sim->holder_count; i++)
		if (holder_asks(&sim->holders[i]) && !sim->holders[i].hold.held && trial->healthy != 0)
			holder_move(&sim->holders[i], any_healthy(sim, false), sim->holders[i].hold.reader);
	world_after(world, 0, fire, sim, 0);
	return true;
}
