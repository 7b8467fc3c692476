#include "tests/sim/goals.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

#include "log/writing/job.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define OVERTAKEN_MAX 3U /* chores in a row */

void goals_start(struct sim *sim, const char *stage, uint64_t bound_us)
{
	sim->goals = (struct goals){.stage = stage, .bound_us = bound_us};
}

void goals_wait(struct sim *sim, struct goal *goal, uint64_t progress, const char *format, ...)
{
	if (progress > goal->progress)
		*goal = (struct goal){.progress = progress};
	goal->waited_us += GOALS_TICK_US;
	if (goal->waited_us <= sim->goals.bound_us)
		return;
	char sentence[CLOG_ERROR_TEXT_SIZE];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(sentence, sizeof sentence, format, arguments);
	va_end(arguments);
	world_break(&sim->world, "%s: after %" PRIu64 " s %s", sim->goals.stage, sim->goals.bound_us / WORLD_SECOND,
	            sentence);
}

uint64_t goals_fetch_progress(const struct sim *sim)
{
	uint64_t lacking = 0;
	for (const struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++)
		lacking += node_up(node) ? look_fetches(node->cluster) : 0;
	return lacking > 0 ? UINT64_MAX - lacking : 0;
}

bool goals_scrub(struct sim *sim, unsigned node, uint64_t position)
{
	struct scrub_goal *scrub = &sim->goals.scrubs[node];
	struct goal *goal = &sim->goals.members[node];
	scrub->passes += position < scrub->position;
	const bool advances = position != scrub->position && scrub->passes <= 1;
	scrub->position = position;
	if (advances)
		goal->waited_us = MIN(goal->waited_us, sim->goals.bound_us - GOALS_SCRUB_US);
	return advances;
}

bool goals_readers(struct sim *sim, unsigned nodes, uint64_t entry)
{
	bool reached = true;
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++) {
		const struct check_reader *reader = &sim->check.readers[id];
		if (!check_reader_lags(sim, id, nodes, entry))
			continue;
		reached = false;
		/* Workers take a backlog record by record. A holder has to get through all of it within the bound. */
		goals_wait(sim, &sim->goals.readers[id], reader->for_workers ? reader->offset : 0,
		           "reader %u is still at %" PRIu64, id, reader->offset);
	}
	return reached;
}

bool goals_pass(struct sim *sim, uint32_t log, uint64_t offset)
{
	if (keys_compacted(sim, NULL, log, offset))
		return true;
	/* A pass has few keys and tiny steps here, so each cut counts as progress. */
	goals_wait(sim, &sim->goals.logs[log], sim->check.logs[log].first_offset, "log %u is not compacted", log);
	return false;
}

void goals_chore_begins(struct node *node, const struct log_job *job)
{
	node->sim->trial.sealed[node->index] += job->kind == JOB_SEAL;
	/* Repairs and the scrub may go first. */
	const bool routine = job->kind == JOB_PREPARE || job->kind == JOB_SEAL || job->kind == JOB_TRIM;
	const bool overtakes = routine && node_up(node) && look_reclaim_ready(node->cluster);
	node->reclaim_overtaken = overtakes ? node->reclaim_overtaken + 1 : 0;
	if (node->reclaim_overtaken > OVERTAKEN_MAX)
		world_break(&node->sim->world, "%s starves its reclaim: %u chores in a row have overtaken it",
		            node->name, node->reclaim_overtaken);
}
