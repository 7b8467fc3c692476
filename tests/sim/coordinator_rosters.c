/* The coordinator's rosters. The truth is what the committed notes say; each member's table is compared with it. */
#include "tests/sim/coordinator.h"

#include <inttypes.h>
#include <string.h>

#include "cluster/machine/machine.h"
#include "cluster/machine/rosters.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

static const char *const names[COORDINATOR_GROUPS] = {"a", "b", "c", "d"};

/* A roster begins with its version, which rises from command to command. */
static uint64_t version_of(const void *data, size_t size)
{
	uint64_t version = 0;
	if (size >= sizeof version)
		memcpy(&version, data, sizeof version);
	return version;
}

/* The only voter cannot tell a start that committed nothing from one of an older version. */
static bool has_started_twice(const struct node *node)
{
	return node_up(node) && machine_voters(&look_machine(node->cluster)->members) == 1 &&
	       (node->life > node->sim->coordinator.rosters.noted_lives[node->index] + 1 || node->copied);
}

/* ---- The truth ---- */

/* An entry that is not about the group may drop its roster only if the leader misses it, or has no room. */
static void pass_over(struct sim *sim, unsigned group, const struct log_header *header, bool drops)
{
	struct coordinator_roster *roster = &sim->coordinator.rosters.truth[group];
	if (roster->version == 0)
		return;
	const struct check_leader *leader = check_leader_of(sim, header->term);
	const bool misses = leader != NULL && excuses_roster(&sim->nodes[leader->node], roster->entry);
	if (shares_judge(sim, SHARE_ROSTER_KEPT, misses || excuses_roster_refused(sim)) && drops)
		world_break(&sim->world, "entry %" PRIu64 " drops the roster of %s", header->entry, names[group]);
	if (drops)
		roster->version = 0;
}

void coordinator_check_note(struct sim *sim, const struct log_frame *frame)
{
	struct coordinator_rosters *rosters = &sim->coordinator.rosters;
	const struct log_header *header = log_frame_header(frame);
	struct rosters_note note = {0};
	const bool noted = rosters_decode(frame, &note);
	if (!noted && header->term == rosters->term)
		return;
	rosters->term = header->term;
	/* A note of an earlier life may be committed only by this start. */
	for (unsigned i = 0; i < sim->node_count; i++)
		if (has_started_twice(&sim->nodes[i]))
			excuses_lose_rosters(&sim->nodes[i]);
	for (unsigned i = 0; i < COORDINATOR_GROUPS; i++) {
		struct coordinator_roster *roster = &rosters->truth[i];
		const uint64_t version = version_of(note.data, note.size);
		if (note.name_size == 0 || note.name[0] != names[i][0]) {
			pass_over(sim, i, header, !noted || roster->entry < note.oldest);
			continue;
		}
		if (version != 0 && version != roster->version && version <= roster->highest)
			world_break(&sim->world, "entry %" PRIu64 " brings an old roster of %s back", header->entry,
			            names[i]);
		sim->counts.events[SIM_ROSTER_RENEWED] += version != 0 && version == roster->version;
		*roster = (struct coordinator_roster){header->entry, version, version != 0 ? version : roster->highest};
	}
	for (unsigned i = 0; i < sim->node_count; i++)
		rosters->noted_lives[i] = sim->nodes[i].life;
}

/* ---- The members ---- */

static uint64_t version_at(const struct node *node, const char *name)
{
	struct service_roster roster;
	for (uint32_t i = 0; service_roster(node->service, i, &roster); i++)
		if (strcmp(roster.name, name) == 0)
			return version_of(roster.data, roster.size);
	return 0;
}

void coordinator_check_member(struct node *node)
{
	struct sim *sim = node->sim;
	struct coordinator_rosters *rosters = &sim->coordinator.rosters;
	struct log_tail tail;
	log_tail(look_log(node->cluster), &tail);
	if (has_started_twice(node))
		excuses_lose_rosters(node);
	if (rosters->version == 0 || tail.entry != sim->check.last || tail.term != sim->check.entries[tail.entry].term)
		return;
	for (unsigned i = 0; i < COORDINATOR_GROUPS; i++) {
		const uint64_t version = version_at(node, names[i]);
		const struct coordinator_roster *truth = &rosters->truth[i];
		const bool judged = truth->version == 0 ||
		                    shares_judge(sim, SHARE_ROSTER_HELD, excuses_roster(node, truth->entry));
		if (version != truth->version && (version != 0 || judged))
			world_break(&sim->world,
			            "%s has version %" PRIu64 " of the roster of %s, and %" PRIu64 " is committed",
			            node->name, version, names[i], truth->version);
	}
}

/* ---- Storing ---- */

static void on_stored(struct service_command *command, void *arg)
{
	struct sim *sim = arg;
	struct coordinator_rosters *rosters = &sim->coordinator.rosters;
	const struct service_roster *row = &rosters->row;
	const struct coordinator_roster *truth = &rosters->truth[row->name[0] - 'a'];
	struct node *node = rosters->node;
	rosters->node = NULL;
	if (command->status != 0 || node_mute(node))
		return;
	check_member(node);
	/* A deposed leader confirms a removal that needs no entry, while its successor may have stored the roster. */
	if (row->status != 0 || row->size == 0)
		return;
	sim->counts.events[SIM_ROSTER_STORED]++;
	/* The checker has not seen an entry that has rotted on the only member that has committed it. */
	if (truth->highest != rosters->version && node->checked >= look_commit(node->cluster))
		world_break(&sim->world,
		            "%s has stored version %" PRIu64 " of the roster of %s, and %" PRIu64 " is committed",
		            node->name, rosters->version, row->name, truth->highest);
}

static void store(struct sim *sim, struct node *node)
{
	struct coordinator_rosters *rosters = &sim->coordinator.rosters;
	struct world *world = &sim->world;
	struct service_state state;
	service_state(node->service, &state);
	rosters->version++;
	memcpy(rosters->data, &rosters->version, sizeof rosters->version);
	/* The later groups change rarely, so their rosters outlive segments. */
	const uint64_t group = world_between(world, 0, world_chance(world, 800) ? 0 : COORDINATOR_GROUPS - 1);
	rosters->row = (struct service_roster){names[group], rosters->data};
	if (world_chance(world, 850))
		rosters->row.size = (uint32_t)world_between(world, sizeof rosters->version, sizeof rosters->data);
	rosters->command = (struct service_command){
		.kind = SERVICE_ROSTERS, .rosters = {&rosters->row, 1, state.term}};
	rosters->life = node->life;
	rosters->node = service_command(node->service, &rosters->command, on_stored, sim) == SERVICE_PENDING ? node
	                                                                                                     : NULL;
	node_after(node);
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	const struct coordinator_rosters *rosters = &sim->coordinator.rosters;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	struct node *node = coordinator_find(sim);
	if (node != NULL && (rosters->node == NULL || !node_up(rosters->node) || rosters->node->life != rosters->life))
		store(sim, node);
	world_after(world, world_between(world, 1, world_chance(world, 50) ? 10 * WORLD_SECOND : 500 * WORLD_MS), fire,
	            sim, token);
}

void coordinator_start_rosters(struct sim *sim)
{
	if (sim->many ? features_on(sim, FEATURE_GROUPS) : world_chance(&sim->world, 500))
		world_after(&sim->world, world_between(&sim->world, 0, WORLD_SECOND), fire, sim, 0);
}
