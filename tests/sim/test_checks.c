/* The simulator's own checks excuse no fault. Lives fail and readers lag here as a test says. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/sim/hunt.h"

bool __wrap_sim_live(const struct sim_options *options, struct sim_counts *counts, struct clog_error *broken,
                     uint64_t *broken_us, uint64_t *hash);
bool __wrap_check_reader_lags(const struct sim *sim, uint32_t id, unsigned nodes, uint64_t entry);

/* ---- Hunts ---- */

#define CATCHING_SEED 6
static uint64_t faulty_seed; /* fails also without a mutant */
static bool crashes;

bool __wrap_sim_live(const struct sim_options *options, struct sim_counts *counts, struct clog_error *broken,
                     uint64_t *broken_us, uint64_t *hash)
{
	*broken_us = *hash = 0;
	clog_error_set(broken, -1, "a promise is broken");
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
		cmocka_unit_test(a_busy_queue_does_not_excuse_a_starved_one),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
