#include "tests/sim/queue/waiting.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "tests/sim/sim.h"

#define SECOND_US ((uint64_t)WORLD_SECOND)
#define SECOND_NS UINT64_C(1000000000)
#define REPEATED_US (3 * SECOND_US) /* for so long after its answer, a copy of a request may arrive */
#define FAR_WAKES_MAX 16U           /* for one reader at a time */

struct call {
	struct service_command command;
	struct node *node;
	uint64_t life;
	uint64_t since; /* the last entry that was committed when it began */
	uint64_t sent_us;
	uint32_t attempts; /* that its reader allowed then */
	struct service_failing rows[];
};

static void ask(struct node *node, struct service_command command, void (*cb)(struct service_command *, void *))
{
	const bool lists = command.kind != SERVICE_WAKE;
	struct call *call = world_allocate(NULL, sizeof *call + (lists ? SERVICE_FAILING_MAX * sizeof *call->rows : 0));
	*call = (struct call){.command = command,
	                      .node = node,
	                      .life = node->life,
	                      .since = node->sim->check.last,
	                      .sent_us = node->sim->world.now_us};
	call->command.log = node->sim->check.readers[command.reader].log;
	call->attempts = node->sim->check.readers[command.reader].delivery.attempts;
	if (lists)
		call->command.failing = call->rows;
	if (service_command(node->service, &call->command, cb, call) != SERVICE_PENDING)
		free(call);
	node_after(node);
}

/* Whether the call has succeeded, and the checker knows as much of its reader as the member did. */
static bool can_judge(const struct call *call)
{
	struct node *node = call->node;
	const struct service_command *command = &call->command;
	world_trace(&node->sim->world, "%s answers command %d for reader %u with %d and %" PRIu64, node->name,
	            (int)command->kind, command->reader, command->status, command->value);
	if (node_mute(node) || node->life != call->life || command->status != 0)
		return false;
	check_member(node);
	return !check_lags(node->sim) && check_reader_exists(node->sim, command->reader) &&
	       node->sim->check.readers[command->reader].placed <= call->since;
}

/* Whether the job has been open, with the same slip and mark, since before the call. */
static bool is_unchanged(const struct call *call, const struct check_reader *reader, uint64_t offset)
{
	return offset >= check_first_open(call->node->sim, reader) && offset < reader->job_count &&
	       !reader->jobs[offset].acknowledged && reader->jobs[offset].changed <= call->since;
}

static bool may_have_moved(const struct call *call, const struct check_reader *reader)
{
	return reader->move_entry > call->since;
}

/* Whether an entry that is not committed yet may have finished the job. */
static bool may_be_done(const struct call *call, const struct check_reader *reader, uint64_t offset)
{
	const struct check_job *job = &reader->jobs[offset];
	return job->end_entry > call->since || offset < reader->handled || may_have_moved(call, reader) ||
	       excuses_trimmed(call->node->sim, reader->log, offset);
}

/* The jobs that a call concerns. They are one case, or a single call about many jobs could outweigh all others. */
struct concerned {
	bool any;
	bool judged; /* at least one of them has no excuse */
};

/* ---- Listings ---- */

/* A leader lists what it has proposed, too. */
static const char *why_wrong_row(const struct call *call, struct check_reader *reader,
                                 const struct service_failing *row)
{
	struct sim *sim = call->node->sim;
	const struct check_job *job = check_job(reader, row->offset);
	const struct agenda_slip *slip = agenda_slip(job);
	if (row->attempts > job->failed)
		return "with an attempt in which no worker has failed";
	if (row->attempts == 0 &&
	    (call->command.kind == SERVICE_FIND_FAILING ||
	     !(job->released || times_may_be_due(&sim->check.logs[reader->log].records[row->offset]))))
		return "although it has no cause to wait";
	if (job->acknowledged && job->changed <= call->since && !may_have_moved(call, reader))
		return "although it is done";
	if (!is_unchanged(call, reader, row->offset) || may_have_moved(call, reader))
		return NULL;
	if (row->attempts < job->failures)
		return "with fewer attempts than it has had";
	if (slip == NULL || job->failed > slip->failures || job->released || agenda_may_be_woken(reader, job))
		return NULL;
	const uint64_t time_ns = row->since_ns + row->pause_ns;
	if (row->cause != slip->cause || agenda_is_shortened(sim, slip, time_ns) ||
	    agenda_is_lengthened(sim, slip, time_ns))
		return "with another wait than its slip has";
	const bool judged = slip->reason[0] == '\0' ||
	                    shares_judge(sim, SHARE_REASON, excuses_blind_since(sim, call->sent_us));
	if (judged && strcmp(row->reason, slip->reason) != 0)
		return "without the reason in its slip";
	return NULL;
}

static bool must_be_listed(const struct call *call, const struct check_reader *reader, uint64_t offset)
{
	return is_unchanged(call, reader, offset) &&
	       (reader->jobs[offset].failures > 0 ||
	        (call->command.kind == SERVICE_FIND_WAITING && reader->jobs[offset].slip.entry != 0));
}

static void check_listing(const struct call *call)
{
	struct sim *sim = call->node->sim;
	const struct service_command *command = &call->command;
	struct check_reader *reader = &sim->check.readers[command->reader];
	const struct service_failing *row = call->rows, *end = row + command->failing_count;
	const char *why = NULL;
	struct concerned waiting = {0};
	uint64_t offset = command->failing_from;
	for (; why == NULL && offset < sim->check.logs[reader->log].next_offset; offset++) {
		const bool must = must_be_listed(call, reader, offset);
		const bool judged = must && !may_be_done(call, reader, offset);
		waiting = (struct concerned){waiting.any || must, waiting.judged || judged};
		if (row < end && row->offset == offset)
			why = why_wrong_row(call, reader, row++);
		else if (judged)
			why = "nowhere, although it waits";
	}
	if (waiting.any)
		shares_judge(sim, SHARE_LISTED, !waiting.judged);
	if (why != NULL)
		world_break(&sim->world, "%s lists record %" PRIu64 " of reader %u %s", call->node->name, offset - 1,
		            command->reader, why);
	else if (row < end)
		world_break(&sim->world, "%s lists record %" PRIu64 " of reader %u out of order", call->node->name,
		            row->offset, command->reader);
	sim->counts.events[SIM_LISTED] += command->failing_count;
	pairs_use(sim, reader->log, FEATURE_LISTINGS);
}

static void on_listing(struct service_command *command, void *arg)
{
	if (can_judge(arg))
		check_listing(arg);
	free(arg);
}

static void fire_listing(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	struct node *node = sim_any_up(sim);
	const uint32_t id = holder_any_reader(sim);
	const struct check_reader *reader = &sim->check.readers[id];
	if (node != NULL && !node_asleep(node) && holder_knows(node, id) &&
	    (sim->schedule.calm || !sim->schedule.hushed)) {
		struct service_command command = {
			.kind = world_chance(world, 700) ? SERVICE_FIND_WAITING : SERVICE_FIND_FAILING, .reader = id};
		command.failing_from = world_chance(world, 700) ? 0 : reader->offset + world_between(world, 0, 8);
		ask(node, command, on_listing);
	}
	world_after(world, world_between(world, 1, 2 * SECOND_US), fire_listing, sim, token);
}

/* ---- Wakes ---- */

static struct times_wakes *wakes_of(struct check_reader *reader, uint64_t offset)
{
	return offset == SERVICE_WAKE_ALL ? &reader->wakes : &check_job(reader, offset)->wakes;
}

void waiting_note_wake(struct node *node, uint32_t reader, uint64_t offset)
{
	struct check_reader *known = &node->sim->check.readers[reader];
	if (offset != SERVICE_WAKE_ALL && offset >= known->job_count)
		return;
	struct times_wakes *wakes = wakes_of(known, offset);
	if (wakes->open > 0 || wakes->until_us > node->sim->world.now_us)
		wakes->done_us = node->sim->world.now_us;
}

static bool is_spent(const struct check_job *job, uint32_t attempts)
{
	return attempts != 0 && (job->failed >= attempts || job->given_up);
}

/* Whether the job's slip still has it wait for far longer than clocks differ. */
static bool sleeps_on(const struct call *call, const struct check_reader *reader, uint64_t offset,
                      struct concerned *woken)
{
	struct sim *sim = call->node->sim;
	if (offset < check_first_open(sim, reader) || offset >= reader->job_count || reader->jobs[offset].acknowledged)
		return false;
	const struct agenda_slip *slip = agenda_slip(&reader->jobs[offset]);
	if (slip == NULL || (call->command.offset == SERVICE_WAKE_ALL && !agenda_is_failure(slip->cause)))
		return false;
	/* A job that is to become a dead letter stays as it is. On a full disk only the leader remembers a wake. */
	const struct check_job *job = &reader->jobs[offset];
	if (is_spent(job, call->attempts) || is_spent(job, reader->delivery.attempts))
		return false;
	const bool excused = excuses_short_since(sim, call->sent_us) || excuses_set_back(sim, slip->entry) ||
	                     (reader->delivery_entry > call->since && is_spent(job, reader->proposed_attempts));
	const bool sleeps = is_unchanged(call, reader, offset) && !agenda_is_woken(reader, slip) &&
	                    slip->time_ns > times_leader_ns(sim, call->sent_us) + 3 * SECOND_NS;
	*woken = (struct concerned){true, woken->judged || !excused};
	return sleeps && !excused;
}

static void check_wake(const struct call *call)
{
	struct sim *sim = call->node->sim;
	const struct service_command *command = &call->command;
	const struct check_reader *reader = &sim->check.readers[command->reader];
	const bool all = command->offset == SERVICE_WAKE_ALL;
	struct concerned woken = {0};
	for (uint64_t at = all ? 0 : command->offset; at < (all ? reader->job_count : command->offset + 1); at++)
		if (sleeps_on(call, reader, at, &woken))
			world_break(&sim->world,
			            "%s confirms a wake of record %" PRIu64 " of reader %u, which still waits",
			            call->node->name, at, command->reader);
	if (woken.any)
		shares_judge(sim, SHARE_WAKE, !woken.judged);
	sim->counts.events[all ? SIM_WOKEN_ALL : SIM_WOKEN] += command->woken_count > 0;
	pairs_use(sim, reader->log, FEATURE_WAKE);
}

static void on_wake(struct service_command *command, void *arg)
{
	struct call *call = arg;
	struct sim *sim = call->node->sim;
	if (can_judge(call)) {
		struct times_wakes *wakes = wakes_of(&sim->check.readers[command->reader], command->offset);
		wakes->open--;
		wakes->until_us = sim->world.now_us + REPEATED_US;
		check_wake(call);
	}
	free(call);
}

static void wake(struct sim *sim, uint32_t id, uint64_t offset)
{
	struct node *node = sim_any_up(sim);
	if (node == NULL || node_asleep(node) || !holder_knows(node, id))
		return;
	struct times_wakes *wakes = wakes_of(&sim->check.readers[id], offset);
	wakes->open++;
	wakes->until_us = MAX(wakes->until_us, sim->world.now_us);
	world_trace(&sim->world, "%s is asked to wake record %" PRId64 " of reader %u", node->name, (int64_t)offset,
	            id);
	ask(node, (struct service_command){.kind = SERVICE_WAKE, .reader = id, .offset = offset}, on_wake);
}

/* Mostly a job that waits. */
static void wake_any(struct sim *sim, uint32_t id)
{
	const struct check_reader *reader = &sim->check.readers[id];
	const uint64_t end = sim->check.logs[reader->log].next_offset;
	uint64_t offset = reader->offset + world_between(&sim->world, 0, 8);
	while (offset < MIN(end, reader->job_count) && reader->jobs[offset].acknowledged)
		offset++;
	if (world_chance(&sim->world, 200))
		wake(sim, id, SERVICE_WAKE_ALL);
	else if (offset < end)
		wake(sim, id, offset);
}

static void wake_far(struct sim *sim, uint32_t id)
{
	struct check_reader *reader = &sim->check.readers[id];
	const struct check_log *log = &sim->check.logs[reader->log];
	unsigned count = 0;
	for (uint64_t at = check_first_open(sim, reader); at < log->next_offset && count < FAR_WAKES_MAX; at++) {
		const struct check_job *job = check_job(reader, at);
		if (job->acknowledged || !times_is_far(sim, &log->records[at], job) ||
		    job->wakes.until_us > sim->world.now_us)
			continue;
		count++;
		wake(sim, id, at);
	}
}

static void fire_wake(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	const uint32_t any = holder_any_reader(sim);
	for (uint32_t id = 1; sim->schedule.calm && id < CHECK_READERS_MAX; id++)
		if (check_reader_lags(sim, id, UINT32_MAX, sim->check.last))
			wake_far(sim, id);
	if (features_on(sim, FEATURE_WAKE) && !sim->schedule.calm && !sim->schedule.hushed && any != 0)
		wake_any(sim, any);
	world_after(&sim->world, world_between(&sim->world, 1, 2 * SECOND_US), fire_wake, sim, token);
}

void waiting_start(struct sim *sim)
{
	struct world *world = &sim->world;
	const bool redrives_dates = features_on(sim, FEATURE_REDRIVE) && features_level(sim) >= SERVICE_AGENDA_LEVEL;
	if (features_on(sim, FEATURE_LISTINGS))
		world_after(world, SECOND_US, fire_listing, sim, 0);
	if (features_on(sim, FEATURE_WAKE))
		world_after(world, world_between(world, 0, sim->schedule.end_us / 2), fire_wake, sim, 0);
	else if (redrives_dates && schedule_happens(sim, FAULT_CLOCK)) /* by a wrong clock they are years away */
		world_after(world, sim->schedule.end_us, fire_wake, sim, 0);
}
