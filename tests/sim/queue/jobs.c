#include "tests/sim/queue/jobs.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "cluster/machine/control.h"
#include "tests/sim/sim.h"

#define US_NS 1000U
#define SECOND_US ((uint64_t)WORLD_SECOND)
/* For so long after a commit, a leader that is deposed may still hand records out. */
#define STALE_US (3 * SECOND_US)

/* ---- Workers and operators ---- */

void jobs_add_times(const struct sim *sim, uint32_t reader, struct service_delivery *delivery)
{
	if (features_on(sim, FEATURE_RETRY) && reader % 4 != 2) {
		delivery->retry_ns = SECOND_US * US_NS;
		delivery->retry_most_ns = 2 * delivery->retry_ns;
	}
	if (features_on(sim, FEATURE_DELAY) && reader % 4 != 3)
		delivery->delay_ns = 2 * SECOND_US * US_NS;
}

static void say(struct worker *worker, struct service_word word)
{
	struct node *node = worker->node;
	if (service_take_say(node->service, &worker->take, &word) == 0)
		worker->word = word;
	worker->said = times_now(worker->sim);
	worker->said_entry = worker->sim->check.last;
	worker->stored = worker->sim->check.machine.logs.level >= SERVICE_JOBS_LEVEL;
	node_after(node);
}

static void skip(struct worker *worker)
{
	const struct service_take *take = &worker->take;
	struct check_reader *reader = &worker->sim->check.readers[take->reader];
	const uint64_t offset = take->offset + world_between(&worker->sim->world, 0, 1);
	if (!holder_knows(worker->node, take->reader))
		return;
	check_job(reader, offset)->skip_asked = true;
	client_command(worker->node,
	               &(struct service_command){
			       .kind = SERVICE_SKIP, .log = reader->log, .reader = take->reader, .offset = offset});
}

bool jobs_answer(struct worker *worker)
{
	struct world *world = &worker->sim->world;
	const uint64_t dice = features_on(worker->sim, FEATURE_WORDS) ? world_between(world, 0, 99) : 99;
	struct check_job *job = check_job(&worker->sim->check.readers[worker->take.reader], worker->take.offset);
	struct service_word word = {.kind = SERVICE_WORD_RETRY, .reason = JOBS_REASON};
	if (features_on(worker->sim, FEATURE_RELEASE) && world_chance(world, 300)) {
		word.kind = SERVICE_WORD_RELEASE;
		word.pause_ns = times_draw_ns(worker->sim);
		job->released = true;
		job->far = job->far || word.pause_ns == TIMES_FAR_NS;
		say(worker, word);
		return true;
	}
	if (dice >= 85)
		return false;
	if (dice >= 70) {
		skip(worker);
		return true;
	}
	if (dice < 35)
		word.pause_ns = times_draw_ns(worker->sim);
	else if (dice < 60)
		word.kind = dice < 45 ? SERVICE_WORD_RELEASE : SERVICE_WORD_FAIL;
	if (word.kind != SERVICE_WORD_RELEASE)
		check_failed(worker);
	job->given_up = job->given_up || word.kind == SERVICE_WORD_FAIL;
	job->far = job->far || word.pause_ns == TIMES_FAR_NS;
	say(worker, word);
	return true;
}

bool jobs_say_late_ok(struct worker *worker)
{
	const struct service_take *take = &worker->take;
	if (!features_on(worker->sim, FEATURE_WORDS) || take->status != -ECANCELED || take->attempt == 0 ||
	    worker->said.us != 0)
		return false;
	worker->late = true;
	check_worked(worker);
	say(worker, (struct service_word){.kind = SERVICE_WORD_OK});
	return true;
}

/* Pauses each reader once, and resumes it after a while. */
static void operate(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	const bool quiet = sim->schedule.calm || sim->schedule.hushed;
	struct node *node = sim_any_up(sim);
	for (uint32_t id = 1; node != NULL && node_up(node) && id < CHECK_READERS_MAX; id++) {
		struct check_reader *reader = &sim->check.readers[id];
		if (!check_reader_exists(sim, id) || reader->own || !holder_knows(node, id))
			continue;
		const bool resumes = reader->paused_us != 0 &&
		                     (quiet || world->now_us > reader->paused_us + 2 * STALE_US);
		const bool pauses = !quiet && !reader->pause_asked && world_chance(world, 50);
		reader->pause_asked = reader->pause_asked || pauses;
		reader->resume_asked = reader->resume_asked || resumes;
		if (pauses || resumes)
			client_command(node, &(struct service_command){.kind = SERVICE_PAUSE_READER,
			                                               .log = reader->log,
			                                               .reader = id,
			                                               .on = pauses && !resumes});
	}
	world_after(world, world_between(world, 1, SECOND_US), operate, sim, token);
}

void jobs_start(struct sim *sim)
{
	if (features_on(sim, FEATURE_PAUSED))
		world_after(&sim->world, SECOND_US, operate, sim, 0);
}

/* ---- Checks ---- */

void jobs_take_skip(struct sim *sim, const struct control *control)
{
	struct check_reader *reader = &sim->check.readers[control->reader];
	struct check_job *job = check_job(reader, control->offset);
	check_advance(reader, sim->check.logs[reader->log].first_offset);
	if (!job->skip_asked || job->acknowledged || control->offset < reader->offset)
		world_break(&sim->world, "record %" PRIu64 " of reader %u is skipped %s", control->offset,
		            control->reader, job->skip_asked ? "although it is done" : "unasked");
	job->acknowledged = true;
	job->changed = sim->check.last;
	reader->skipped++;
	sim->counts.events[SIM_SKIPPED_ONE]++;
	check_advance(reader, 0);
}

void jobs_check_word(const struct worker *worker)
{
	struct sim *sim = worker->sim;
	const struct service_take *take = &worker->take;
	struct check_reader *reader = &sim->check.readers[take->reader];
	struct check_job *job = check_job(reader, take->offset);
	const bool fails = worker->word.kind != SERVICE_WORD_RELEASE;
	const uint64_t pause_us = worker->word.pause_ns / US_NS;
	pairs_use(sim, reader->log, fails || pause_us == 0 ? FEATURE_WORDS : FEATURE_RELEASE);
	if ((!fails && pause_us == 0) || job->acknowledged || take->offset < check_first_open(sim, reader))
		return;
	if (job->failures < take->attempt && (fails || job->slip.entry <= worker->said_entry))
		world_break(&sim->world,
		            "%s confirms attempt %u of record %" PRIu64 " of reader %u, and that is not committed",
		            worker->node->name, take->attempt, take->offset, take->reader);
	if (pause_us == 0 || (fails && !worker->stored))
		return;
	job->wait = (struct times_wait){worker->said, pause_us, sim->world.now_us, take->attempt + fails, fails};
	sim->counts.events[fails ? SIM_POSTPONED : SIM_RELEASED]++;
}

/* Why a worker must not have got its record yet, or NULL. */
static const char *why_early(const struct worker *worker, struct check_reader *reader)
{
	struct sim *sim = worker->sim;
	const struct service_take *take = &worker->take;
	const struct check_job *job = check_job(reader, take->offset);
	const struct check_record *record = &sim->check.logs[reader->log].records[take->offset];
	if (reader->paused_us != 0 && !reader->resume_asked && worker->asked_us > reader->paused_us + STALE_US)
		return "while the reader is paused";
	/* A wake also ends the delay of a job that has a due time. */
	const bool woken = job->wakes.done_us != 0 && times_may_be_due(record);
	if (!woken && reader->delayed_us != 0 && worker->asked_us > reader->delayed_us + STALE_US &&
	    take->attempt == 1 && shares_judge(sim, SHARE_DELAY, false) &&
	    times_is_too_young(worker, record, reader->delivery.delay_ns))
		return "before its delay is over";
	return times_why_early(worker, reader, job);
}

void jobs_check_given(const struct worker *worker)
{
	struct sim *sim = worker->sim;
	const char *why = worker->resumes ? NULL : why_early(worker, &sim->check.readers[worker->take.reader]);
	if (why != NULL)
		world_break(&sim->world, "record %" PRIu64 " of reader %u comes %s", worker->take.offset,
		            worker->take.reader, why);
}
