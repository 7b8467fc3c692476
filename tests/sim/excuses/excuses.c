#include "tests/sim/excuses/excuses.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "log/writing/job.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define RECOVERY_US (30 * (uint64_t)WORLD_SECOND) /* by when a member has found that a failed read was no damage */

static struct excuses_node *of(const struct node *node)
{
	return &node->sim->excuses.nodes[node->index];
}

/* Returns whether it may have held in the step since the last call. */
static bool note(const struct sim *sim, struct spell *spell, bool holds)
{
	const bool lately = holds || spell->holds;
	spell->holds = holds;
	if (lately)
		spell->until_us = MAX(sim->world.now_us, 1);
	return lately;
}

static bool since(const struct spell *spell, uint64_t us)
{
	return spell->holds || (spell->until_us != 0 && spell->until_us >= us);
}

static uint64_t ago(const struct sim *sim, uint64_t us)
{
	return sim->world.now_us - MIN(us, sim->world.now_us);
}

/* Whether what a node believes can have decided the answer to a call at another. */
static bool decides(const struct node *other, const struct node *node, uint64_t us)
{
	return other == node || since(&of(other)->leads, us);
}

/* ---- Room ---- */

static bool is_limited(const struct node *node)
{
	return node->full || memory_disk_is_limited(node->memory);
}

bool excuses_cramped(const struct node *node)
{
	return is_limited(node) || node->sim->world.now_us < of(node)->cramped_until_us;
}

static bool installs(const struct node *node)
{
	return node->write != NULL && node->write->kind == JOB_INSTALL;
}

bool excuses_starves(const struct node *node)
{
	return node->full || of(node)->starves;
}

/* Whether a job from the time when its disk crawled is still out. */
static bool awaits_syncs(const struct node *node)
{
	const uint64_t soon_us = node->sim->world.now_us + 10 * (uint64_t)WORLD_MS;
	return (node->write != NULL && node->write_due_us > soon_us) ||
	       (node->chore != NULL && node->chore_due_us > soon_us);
}

/* A member finds room when it next prepares a segment. Its time for that runs only while its process and disk work. */
static void look_at_room(struct node *node)
{
	struct excuses_node *noted = of(node);
	const uint64_t now_us = node->sim->world.now_us;
	const bool limited = is_limited(node), lacks = look_lacks_room(node->cluster);
	const bool hindered = node->stopping || node_asleep(node) || waits_hangs(node) ||
	                      node->waits.crawl_until_us > now_us || node->slow_until_us > now_us ||
	                      faulty_disk_fired(node->faulty) || awaits_syncs(node);
	noted->doubts_room = (excuses_cramped(node) || noted->doubts_room) && look_doubts_room(node->cluster);
	if (limited || (hindered && excuses_cramped(node)) || (noted->doubts_room && lacks && !noted->lacks_room))
		noted->cramped_until_us = MAX(now_us, node_wakes_us(node)) + EXCUSES_ROOM_US;
	noted->lacks_room = lacks;
	noted->starves = (limited && (node->full || installs(node))) ||
	                 (noted->starves && (node->write != NULL || node->failure.code != 0));
	if (lacks && !excuses_cramped(node))
		world_break(&node->sim->world, "%s lacks room long after its disk has got some", node->name);
}

/* Whether the followers' reports make the leader refuse records, and one of them has cause. A change of members may
 * have ended that in the same step. operate/disks.md: appends work "while a majority of the voters has room". */
static bool followers_are_full(const struct node *node)
{
	const struct sim *sim = node->sim;
	if (!look_followers_full(node->cluster) &&
	    look_machine(node->cluster)->members.entry <= sim->excuses.nodes[node->index].entry)
		return false;
	for (const struct node *other = sim->nodes; other < sim->nodes + sim->node_count; other++)
		if (other != node && excuses_cramped(other))
			return true;
	return false;
}

bool excuses_outrun(const struct node *node)
{
	const uint64_t lag_entries = 300;
	return node->waits.crawl_until_us > node->sim->world.now_us &&
	       node->sim->check.last > log_durable(look_log(node->cluster)) + lag_entries;
}

bool excuses_short_since(const struct sim *sim, uint64_t us)
{
	for (unsigned i = 0; i < sim->node_count; i++)
		if (since(&sim->excuses.nodes[i].short_of_room, us))
			return true;
	return false;
}

bool excuses_roster_refused(const struct sim *sim)
{
	return sim->check.last <= sim->excuses.roster_entry;
}

bool excuses_filling(const struct sim *sim)
{
	return sim->check.last <= sim->excuses.filling_entry;
}

bool excuses_capped(const struct sim *sim, uint32_t log)
{
	return sim->check.last <= sim->excuses.capped_entries[log];
}

bool excuses_urged_since(const struct sim *sim, const struct check_log *log, enum excuses_urge urge, uint64_t entry)
{
	return entry <= sim->excuses.urged_entries[log - sim->check.logs][urge];
}

bool excuses_urged(const struct sim *sim, const struct check_log *log, enum excuses_urge urge)
{
	return excuses_urged_since(sim, log, urge, sim->check.last);
}

/* ---- Damage ---- */

bool excuses_hidden(const struct sim *sim)
{
	return sim->schedule.damaged != 0 && sim->excuses.commit > sim->check.last;
}

static bool has_failed_a_call(const struct node *node)
{
	const uint64_t fired_us = of(node)->fired_us;
	return faulty_disk_fired(node->faulty) && (fired_us == 0 || node->sim->world.now_us < fired_us + RECOVERY_US);
}

/* After its disk has failed reads, a member goes on refusing only what it holds for damaged. Nobody repairs trimmed
 * records, and a start shows them again until it has applied their trim. operate/disks.md: "reads fail with EIO". */
bool excuses_unreadable(const struct node *node)
{
	return schedule_damaged(node) || (node->whole_us != 0 && node_up(node) && look_replays(node->cluster)) ||
	       ((has_failed_a_call(node) || waits_outage(node)) &&
	        since(&of(node)->blind, ago(node->sim, EXCUSES_STALE_US))) ||
	       node->waits.outage_until_us > node->sim->world.now_us ||
	       (faulty_disk_fired(node->faulty) && of(node)->fired_us == 0);
}

bool excuses_harmed(const struct node *node)
{
	return excuses_unreadable(node) || since(&of(node)->harmed, ago(node->sim, EXCUSES_STALE_US));
}

bool excuses_read_waited(const struct node *node)
{
	const uint64_t began_us = ago(node->sim, node->sim->deadline_ms * (uint64_t)WORLD_MS + WORLD_SECOND);
	return schedule_damaged(node) || node->whole_us > began_us;
}

void excuses_meets_outage(const struct node *node)
{
	note(node->sim, &of(node)->blind, true);
}

static void look_at_damage(struct node *node)
{
	const struct sim *sim = node->sim;
	struct excuses_node *noted = of(node);
	const bool fires = faulty_disk_fired(node->faulty) && noted->fired_us == 0;
	if (fires)
		noted->fired_us = MAX(sim->world.now_us, 1);
	const bool has_cause = schedule_damaged(node) || has_failed_a_call(node) || waits_outage(node);
	const bool fails = fires || (noted->blind.holds && node->waits.outage_until_us > sim->world.now_us);
	note(sim, &noted->blind, fails || (has_cause && look_knows_damage(node->cluster)));
	note(sim, &noted->broken, has_cause && look_lacks_entries(node->cluster));
	/* A member that is paused or stopping does not notice that it is whole again. */
	const bool unaware = (node_asleep(node) || node->stopping) && excuses_harmed(node);
	note(sim, &noted->harmed, schedule_damaged(node) || schedule_flawed(node) || unaware);
}

bool excuses_blind_since(const struct sim *sim, uint64_t us)
{
	us -= MIN(us, EXCUSES_STALE_US);
	for (const struct excuses_node *noted = sim->excuses.nodes; noted < sim->excuses.nodes + sim->node_count;
	     noted++)
		if (since(&noted->leads, us) && since(&noted->blind, us))
			return true;
	return false;
}

bool excuses_blind(const struct sim *sim)
{
	return sim->check.last <= sim->excuses.blind_entry;
}

bool excuses_broken_since(const struct node *node, uint64_t us)
{
	const struct sim *sim = node->sim;
	for (const struct node *other = sim->nodes; other < sim->nodes + sim->node_count; other++)
		if (decides(other, node, us) && since(&of(other)->broken, us))
			return true;
	return false;
}

/* ---- Rosters ---- */

bool excuses_roster(const struct node *node, uint64_t entry)
{
	return entry <= of(node)->rosters_entry;
}

void excuses_lose_rosters(struct node *node)
{
	excuses_raise(&of(node)->rosters_entry, look_machine(node->cluster)->entry);
}

/* Only a full disk or damage moves a base past the note of a roster. An install passes that on. */
static void look_at_rosters(struct node *node)
{
	const struct sim *sim = node->sim;
	struct excuses_node *noted = of(node);
	struct log_tail base;
	log_base(look_log(node->cluster), &base);
	if (look_lacks_room(node->cluster) || noted->blind.holds)
		excuses_raise(&noted->unkept_entry, MAX(base.entry, look_applied(node->cluster)));
	excuses_raise(&noted->rosters_entry, MIN(base.entry, noted->unkept_entry));
	if (look_rosters_unread(node->cluster) && excuses_unreadable(node))
		excuses_lose_rosters(node);
	for (unsigned i = 0; installs(node) && i < sim->node_count; i++)
		excuses_raise(&noted->rosters_entry, MIN(node->write->base.entry, sim->excuses.nodes[i].rosters_entry));
}

/* ---- Settings and commands ---- */

static bool has_reached(const struct service_log *log, uint64_t size)
{
	return log->cap != 0 && service_log_size(log) >= size;
}

static void look_at_settings(struct node *node, bool leads)
{
	const struct sim *sim = node->sim;
	struct excuses_node *noted = of(node);
	for (uint32_t id = 0; id < sim->check.log_count; id++) {
		struct service_log served = look_served(node->cluster, id);
		/* At level 1 the only log has no row. */
		if (id == SERVICE_DEFAULT_LOG && look_level(node->cluster) < CATALOG_LEVEL)
			service_log(node->service, id, &served);
		const struct service_log ahead = leads ? look_proposed(node->cluster, id) : served;
		struct spell *rules = noted->rules[id];
		/* A trim, or a change of the cap, may have followed the refusal within the step. */
		struct service_log most = ahead;
		most.stream_begin = MIN(served.stream_begin, ahead.stream_begin);
		most.kept_size = MAX(served.kept_size, ahead.kept_size);
		const bool at_cap = has_reached(&served, served.cap) || has_reached(&most, most.cap) ||
		                    (served.cap != 0 && service_log_size(&most) >= served.cap);
		if (note(sim, &rules[EXCUSES_AT_CAP], at_cap) && leads)
			excuses_raise(&node->sim->excuses.capped_entries[id], look_machine(node->cluster)->entry);
		note(sim, &rules[EXCUSES_COMPACT], served.compact || ahead.compact);
		note(sim, &rules[EXCUSES_AGE], served.retain_ns != 0 || ahead.retain_ns != 0);
		if (leads)
			excuses_raise(&node->sim->excuses.trimmed[id], ahead.first_offset);
	}
	for (unsigned level = 2; level <= SERVICE_LEVEL_MAX; level++)
		note(sim, &noted->below[level], look_level(node->cluster) < level);
}

bool excuses_rule_since(const struct node *node, uint32_t log, enum excuses_rule rule, uint64_t us)
{
	const struct sim *sim = node->sim;
	for (const struct node *other = sim->nodes; other < sim->nodes + sim->node_count; other++)
		if (decides(other, node, us) && since(&of(other)->rules[log][rule], us))
			return true;
	return false;
}

bool excuses_below_since(const struct node *node, unsigned level, uint64_t us)
{
	const struct sim *sim = node->sim;
	for (const struct node *other = sim->nodes; other < sim->nodes + sim->node_count; other++)
		if (decides(other, node, us) && since(&of(other)->below[level], us))
			return true;
	return false;
}

/* A member answers an append once it has applied the entry. docs/reference/health.md promises "appends work" only for
 * `ok`. Of `catching_up` it says "it is over a second behind the leader", with the advice "wait". */
bool excuses_fetching(const struct node *node)
{
	return since(&of(node)->fetches, ago(node->sim, WORLD_SECOND));
}

static void look_at_session(struct node *node)
{
	struct excuses_node *noted = of(node);
	const uint64_t session = look_session(node->cluster);
	if (noted->session != 0 && session != noted->session && node->sim->excuses.evict_entry > noted->session)
		noted->evicted_us = node->sim->world.now_us;
	noted->session = session;
}

bool excuses_evicted_since(const struct node *node, uint64_t us)
{
	return of(node)->evicted_us != 0 && of(node)->evicted_us >= us;
}

/* A start, a snapshot and damage empty a member's table of sessions, and a full table drops some. */
static void look_at_dedup(struct node *node, bool leads)
{
	struct excuses_node *noted = of(node);
	const uint64_t now_us = node->sim->world.now_us, term = look_term(node->cluster);
	const bool starts = noted->seen_term == 0;
	if (starts || installs(node) || excuses_harmed(node) || look_lacks_entries(node->cluster) ||
	    look_dedup_is_full(node->cluster))
		excuses_raise(&noted->sessions_entry, look_machine(node->cluster)->entry);
	if (!noted->leads.holds || term != noted->seen_term)
		noted->elected_us = now_us;
	note(node->sim, &noted->settled,
	     (leads || noted->leads.holds) && now_us >= noted->elected_us + EXCUSES_GRACE_US);
	noted->seen_term = term;
}

bool excuses_forgotten_since(const struct sim *sim, uint64_t session, uint64_t us)
{
	for (const struct node *other = sim->nodes; other < sim->nodes + sim->node_count; other++)
		if (since(&of(other)->leads, us) && session <= of(other)->sessions_entry)
			return true;
	return false;
}

bool excuses_settled_since(const struct sim *sim, uint64_t us)
{
	for (unsigned i = 0; i < sim->node_count; i++)
		if (since(&sim->excuses.nodes[i].settled, us))
			return true;
	return false;
}

bool excuses_trimmed(const struct sim *sim, uint32_t log, uint64_t offset)
{
	return offset < sim->excuses.trimmed[log];
}

/* ---- Looking ---- */

static void look_at_passes(struct node *node, uint64_t entry, bool is_short)
{
	struct sim *sim = node->sim;
	/* A leader whose followers have room hands over instead. */
	const bool refuses = is_short &&
	                     (followers_are_full(node) || machine_voters(&look_machine(node->cluster)->members) == 1);
	for (uint32_t id = 0; id < sim->check.log_count; id++) {
		if (sim->check.logs[id].owner != NULL || sim->check.logs[id].removed != 0)
			continue;
		const struct service_log log = look_served(node->cluster, id);
		const bool causes[EXCUSES_URGES] = {[EXCUSES_OVERTAKES] = (refuses || has_reached(&log, log.cap)) &&
		                                                          look_pass_forced(node->cluster, id),
		                                    [EXCUSES_FILLING] = is_short && look_filling(node->cluster),
		                                    [EXCUSES_NEAR_CAP] = has_reached(&log, log.cap - log.cap / 4),
		                                    [EXCUSES_RETAINS] = log.retain_bytes != 0 || log.retain_ns != 0};
		for (unsigned i = 0; i < EXCUSES_URGES; i++) {
			bool *urged = &of(node)->urges[id][i];
			if (*urged || causes[i])
				excuses_raise(&sim->excuses.urged_entries[id][i], entry);
			*urged = causes[i] || (*urged && look_pass_pending(node->cluster, id));
		}
	}
}

/* It leads, or did when its step began. */
static void look_at_leader(struct node *node, bool leads)
{
	struct sim *sim = node->sim;
	struct excuses_node *noted = of(node);
	const uint64_t entry = look_machine(node->cluster)->entry;
	const bool is_short = leads && (look_lacks_room(node->cluster) || followers_are_full(node));
	if (note(sim, &noted->short_of_room, is_short) && sim->coordinator.rosters.node == node)
		excuses_raise(&sim->excuses.roster_entry, entry);
	if (note(sim, &noted->filling, is_short && look_filling(node->cluster)))
		excuses_raise(&sim->excuses.filling_entry, entry);
	if (since(&noted->blind, ago(sim, EXCUSES_STALE_US)))
		excuses_raise(&sim->excuses.blind_entry, entry);
	look_at_passes(node, entry, is_short);
	for (uint64_t at = noted->entry + 1; at <= entry; at++) {
		const struct log_frame *frame = log_pending_frame(look_log(node->cluster), at);
		if (frame != NULL)
			excuses_take_proposal(node, frame);
	}
	if (leads) {
		excuses_look_at_clock(node, entry);
		noted->term = look_term(node->cluster);
	}
	shifts_look(node, noted->term);
}

void excuses_look(struct node *node)
{
	struct sim *sim = node->sim;
	struct excuses_node *noted = of(node);
	const bool leads = look_leads(node->cluster), led = noted->leads.holds;
	const uint64_t applied = look_applied(node->cluster), entry = look_machine(node->cluster)->entry;
	if (excuses_hidden(sim))
		sim->excuses.hidden_entry = sim->excuses.commit;
	excuses_raise(&sim->excuses.commit, look_commit(node->cluster));
	look_at_room(node);
	look_at_damage(node);
	look_at_rosters(node);
	note(sim, &noted->fetches, look_fetches(node->cluster) > 0);
	look_at_session(node);
	look_at_dedup(node, leads);
	if (leads || led)
		look_at_leader(node, leads);
	if (applied != noted->applied || entry != noted->entry || leads != led || excuses_harmed(node))
		look_at_settings(node, leads || led);
	note(sim, &noted->leads, leads);
	noted->applied = applied;
	noted->entry = entry;
}

void excuses_dies(struct node *node)
{
	struct excuses_node *noted = of(node);
	note(node->sim, &noted->leads, false);
	note(node->sim, &noted->short_of_room, false);
	note(node->sim, &noted->filling, false);
	memset(noted->urges, 0, sizeof noted->urges);
	note(node->sim, &noted->settled, false);
	noted->fired_us = noted->session = noted->seen_term = 0;
	noted->applied = UINT64_MAX;
	/* Its next start may find the damage, and drop what follows. */
	if (schedule_damaged(node))
		excuses_lose(node, log_durable(look_log(node->cluster)));
}

void excuses_finish(struct sim *sim)
{
	excuses_regain(sim, 0);
	free(sim->excuses.losses);
	free(sim->excuses.shifts.rows);
}
