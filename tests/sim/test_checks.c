/* The simulator's own checks excuse no fault. Lives fail and readers lag here as a test says. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cluster/machine/control.h"
#include "tests/sim/hunt.h"

bool __wrap_sim_live(const struct sim_options *options, struct sim_counts *counts, struct clog_error *broken,
                     uint64_t *broken_us, uint64_t *hash);
bool __wrap_check_reader_lags(const struct sim *sim, uint32_t id, unsigned nodes, uint64_t entry);

/* ---- Hunts ---- */

#define CATCHING_SEED 6
static uint64_t faulty_seed; /* fails also without a mutant */
static bool crashes;
#define MEETING_SEED 1001 /* fails where a cap, redrives and rot meet */

bool __wrap_sim_live(const struct sim_options *options, struct sim_counts *counts, struct clog_error *broken,
                     uint64_t *broken_us, uint64_t *hash)
{
	*broken_us = *hash = 0;
	clog_error_set(broken, -1, "a promise is broken");
	if (options->seed == MEETING_SEED)
		return !(options->faults & FAULT_BIT(FAULT_ROT)) ||
		       (~features_draw(options) & (FEATURE_BIT(FEATURE_CAP) | FEATURE_BIT(FEATURE_REDRIVE)));
	if (options->seed == faulty_seed && crashes)
		raise(SIGKILL);
	return options->seed != faulty_seed && (options->seed != CATCHING_SEED || options->mutant == NULL);
}

static unsigned failed_hunts(uint64_t count)
{
	return hunt_all(&(struct runner_options){.count = count, .processes = 2}, mutant_find("no_sync"));
}

static void a_hunt_succeeds_only_if_it_catches_its_mutant(void **state)
{
	faulty_seed = UINT64_MAX;
	assert_int_equal(failed_hunts(CATCHING_SEED), 1);
	assert_int_equal(failed_hunts(CATCHING_SEED + 1), 0);
}

static void a_real_fault_on_the_way_fails_the_hunt(void **state)
{
	faulty_seed = 3;
	assert_int_equal(failed_hunts(100), 1);
	crashes = true;
	assert_int_equal(failed_hunts(100), 1);
}

/* ---- Features ---- */

static void a_failure_shrinks_to_the_features_and_faults_that_it_needs(void **state)
{
	struct sim_options options = {.seed = MEETING_SEED, .faults = FAULTS_ALL, .features_forced = FEATURES_ALL};
	runner_shrink(&options);
	assert_int_equal(options.faults, FAULT_BIT(FAULT_ROT));
	assert_int_equal(features_draw(&options),
	                 FEATURE_BIT(FEATURE_CAP) | FEATURE_BIT(FEATURE_READERS) | FEATURE_BIT(FEATURE_WORKERS) |
	                         FEATURE_BIT(FEATURE_DEAD_LETTERS) | FEATURE_BIT(FEATURE_REDRIVE));
}

static void features_meet_only_on_the_same_log(void **state)
{
	static struct sim sim;
	struct check_log *logs = sim.check.logs;
	const unsigned all = FEATURE_COUNT * (FEATURE_COUNT - 1) / 2;
	logs[0].cap = logs[1].retain_ns = 1;
	pairs_note(&sim, &logs[0]);
	pairs_note(&sim, &logs[1]);
	assert_int_equal(pairs_report(&sim.counts, false), all);
	logs[1].cap = 1;
	pairs_note(&sim, &logs[1]);
	assert_int_equal(pairs_report(&sim.counts, false), all - 1);
}

static void a_refused_command_explains_no_entry(void **state)
{
	static struct sim sim;
	const size_t call = refusals_ask(&sim, &(struct service_command){.kind = SERVICE_COMPRESS, .on = true});
	sim.check.last++;
	refusals_take(&sim, &(struct control){.type = CONTROL_COMPRESS, .on = true});
	refusals_answer(&sim, call, -ETIMEDOUT);
	refusals_check_finally(&sim);
	assert_false(world_broken(&sim.world));
	refusals_answer(&sim, call, -ENOSPC);
	refusals_check_finally(&sim);
	assert_non_null(strstr(sim.world.broken.text, "which was refused"));
	refusals_finish(&sim);
}

/* ---- Goals ---- */

bool __wrap_check_reader_lags(const struct sim *sim, uint32_t id, unsigned nodes, uint64_t entry)
{
	return sim->check.readers[id].for_workers;
}

static void a_busy_queue_does_not_excuse_a_starved_one(void **state)
{
	static struct sim sim;
	struct check_reader *busy = &sim.check.readers[1], *starved = &sim.check.readers[2];
	goals_start(&sim, "test", 10 * GOALS_TICK_US);
	busy->for_workers = true;
	/* The second reader has workers only at every other tick, which must not set its clock back either. */
	for (; !world_broken(&sim.world) && busy->offset < 100; busy->offset++) {
		starved->for_workers = busy->offset % 2 == 1;
		assert_false(goals_readers(&sim, UINT32_MAX, 0));
	}
	assert_string_equal(sim.world.broken.text, "test: after 1 s reader 2 is still at 0");
	assert_int_equal(busy->offset, 22);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_hunt_succeeds_only_if_it_catches_its_mutant),
		cmocka_unit_test(a_real_fault_on_the_way_fails_the_hunt),
		cmocka_unit_test(a_failure_shrinks_to_the_features_and_faults_that_it_needs),
		cmocka_unit_test(features_meet_only_on_the_same_log),
		cmocka_unit_test(a_refused_command_explains_no_entry),
		cmocka_unit_test(a_busy_queue_does_not_excuse_a_starved_one),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
