/* Starting libraft from what the disk holds. */
#include "cluster/raft/raft_core.h"

#include "log/log.h"

#include <assert.h>
#include <errno.h>

int core_learn(struct core *core, const struct log_term *terms, size_t count)
{
	struct raft_trail *trail = &core->raft.trail;
	while (count > 0 && terms[0].last_entry <= trail->offset) {
		terms++;
		count--;
	}
	if (count == 0)
		return 0;
	/* A ring of one more than it holds, or full would look like empty. */
	void *records = raft_calloc(count + 1, sizeof *trail->records);
	if (records == NULL)
		return -ENOMEM;
	raft_free(trail->records);
	trail->records = records;
	trail->size = (unsigned)count + 1;
	trail->front = 0;
	for (trail->back = 0; trail->back < count; trail->back++) {
		trail->records[trail->back].index = terms[trail->back].last_entry;
		trail->records[trail->back].term = terms[trail->back].term;
	}
	return 0;
}

/* The core is started without entries: what RAFT_START would have made of an array of them is filled in. */
static int fill_log(struct core *core, const struct core_state *state)
{
	assert(core->raft.trail.records == NULL && core->raft.trail.offset == state->base_entry);
	if (state->term_count > 0 && state->terms[state->term_count - 1].last_entry > state->base_entry)
		core->raft.last_stored = state->terms[state->term_count - 1].last_entry;
	return core_learn(core, state->terms, state->term_count);
}

static int replace_configuration(struct raft_configuration *configuration, const struct machine_members *members)
{
	raft_configuration_close(configuration);
	return core_make_configuration(configuration, members);
}

/* The last configuration may not be committed yet; the one before it is, or it could not have been followed. That of
 * entry 1 is the same everywhere and committed from the start. */
static int fill_configurations(struct core *core, const struct core_state *state)
{
	struct raft *raft = &core->raft;
	const struct machine_members *last = state->last;
	if (last == NULL || last->entry <= state->base_entry)
		return 0;
	const struct machine_members *committed = last->entry == 1 ? last : state->before;
	int rc = replace_configuration(&raft->configuration, last);
	if (rc == 0 && committed != NULL && committed->entry > raft->configuration_committed_index) {
		rc = replace_configuration(&raft->configuration_committed, committed);
		raft->configuration_committed_index = committed->entry;
	}
	if (last->entry > 1)
		raft->configuration_uncommitted_index = last->entry;
	if (raft->commit_index < raft->configuration_committed_index)
		raft->commit_index = raft->configuration_committed_index;
	return rc;
}

uint64_t core_members_entry(const struct core *core)
{
	const struct raft *raft = &core->raft;
	return raft->configuration_uncommitted_index != 0 ? raft->configuration_uncommitted_index
	                                                  : raft->configuration_committed_index;
}

int core_learn_members(struct core *core, uint64_t now_ms, const struct machine_members *last,
                       const struct machine_members *before)
{
	struct raft *raft = &core->raft;
	/* A leader has a row for each member of the configuration that it was elected in. */
	assert(core_role(core) == CORE_FOLLOWER);
	if (last->entry == 0)
		return 0;
	raft->configuration_committed_index = raft->configuration_uncommitted_index = 0;
	const int rc = fill_configurations(core, &(struct core_state){.last = last, .before = before});
	if (rc != 0)
		return rc;
	core->ops->commit(core->arg, raft_commit_index(raft));
	return core_confirm_committed(core, now_ms);
}

/* RAFT_START with the base alone. An only voter must not be elected before the rest is filled in: it is given a base
 * without members first. */
static int start_at_base(struct core *core, uint64_t now_ms, const struct core_state *state)
{
	struct raft_snapshot_metadata metadata = {.index = state->base_entry, .term = state->base_term};
	struct raft_event event = {.type = RAFT_START};
	event.start.term = state->term;
	event.start.voted_for = state->vote;
	event.start.start_index = state->base_entry + 1;
	if (state->base_entry == 0)
		return core_step_once(core, now_ms, &event);
	metadata.configuration_index = state->base->entry;
	raft_configuration_init(&metadata.configuration);
	event.start.metadata = &metadata;
	int rc = core_step_once(core, now_ms, &event);
	if (rc == 0)
		rc = replace_configuration(&core->raft.configuration, state->base);
	return rc == 0 ? replace_configuration(&core->raft.configuration_committed, state->base) : rc;
}

int core_start(struct core *core, uint64_t now_ms, const struct core_state *state)
{
	int rc = start_at_base(core, now_ms, state);
	if (rc == 0)
		rc = fill_log(core, state);
	if (rc == 0)
		rc = fill_configurations(core, state);
	if (rc != 0)
		return rc;
	if (core_only_voter(&core->raft) && !state->waits) {
		/* Nobody else can be elected: it need not wait to see whether there is a leader. */
		core->raft.follower_state.randomized_election_timeout = 0;
		rc = core_timeout(core, now_ms);
	}
	/* What was filled in by hand no update has told of. */
	if (rc == 0)
		core->ops->commit(core->arg, raft_commit_index(&core->raft));
	return rc;
}
