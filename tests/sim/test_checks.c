/* The simulator's own checks excuse no fault. Lives fail and readers lag here as a test says. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/param.h>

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

/* After how many seconds a member's goal fails, if its scrub takes a step at each tick, and stops after `steps`. */
static uint64_t scrub_fails_after_s(uint64_t files, uint64_t steps)
{
	static struct sim sim;
	uint64_t tick = 0;
	memset(&sim, 0, sizeof sim);
	goals_start(&sim, "test", 120 * (uint64_t)WORLD_SECOND);
	for (; !world_broken(&sim.world); tick++) {
		goals_scrub(&sim, 0, MIN(tick, steps) % files);
		goals_wait(&sim, &sim.goals.members[0], 0, "a flaw stays");
	}
	return tick * GOALS_TICK_US / WORLD_SECOND;
}

static void a_scrub_has_time_for_the_rest_of_its_pass_and_one_more(void **state)
{
	assert_int_equal(scrub_fails_after_s(100, UINT64_MAX), 120);
	assert_int_equal(scrub_fails_after_s(700, UINT64_MAX), 2 * 70 + 10);
	assert_int_equal(scrub_fails_after_s(700, 1000), 120);
}

/* ---- Clocks ---- */

constexpr int64_t SECOND_NS = 1000000000;

static void a_date_has_come_only_by_the_clock_of_the_term(void **state)
{
	static struct sim sim = {.world.now_us = 30 * WORLD_SECOND};
	struct shift rows[] = {{1, 5 * WORLD_SECOND, 100 * SECOND_NS},
	                       {2, 9 * WORLD_SECOND, 3 * SECOND_NS},
	                       {2, 10 * WORLD_SECOND, 0}};
	sim.excuses.shifts = (struct shifts){rows, 3};
	/* It does not matter how much later a follower shows that the leader's entry is committed. */
	assert_true(agenda_is_near(shifts_shown_ns(&sim, 2), shifts_true_ns(12 * WORLD_SECOND)));
	assert_int_equal(shifts_shown_ns(&sim, 3), 0);
}

static void a_timestamp_counts_as_a_clock_only_for_a_failure_that_it_has_dated(void **state)
{
	static struct sim sim;
	const uint64_t stamp_ns = shifts_true_ns(2 * WORLD_SECOND) + 5000 * SECOND_NS;
	struct check_entry entries[4] = {[1] = {.time_ns = stamp_ns, .seen_us = 2 * WORLD_SECOND},
	                                 [2] = {.time_ns = stamp_ns - 5000 * SECOND_NS, .seen_us = 2 * WORLD_SECOND}};
	struct shift rows[] = {{1, 2 * WORLD_SECOND, SECOND_NS}, {2, 4 * WORLD_SECOND, 0}};
	struct agenda_slip slip = {.entry = 3, .from_ns = stamp_ns, .since_us = WORLD_SECOND};
	sim.check.entries = entries;
	sim.excuses.shifts = (struct shifts){rows, 2};
	slip.cause = SERVICE_CAUSE_RELEASE;
	assert_int_equal(agenda_behind_ns(&sim, &slip), SECOND_NS);
	slip.cause = SERVICE_CAUSE_FAILURE;
	assert_int_equal(agenda_behind_ns(&sim, &slip), 5000 * SECOND_NS);
	slip.from_ns += SECOND_NS;
	assert_int_equal(agenda_behind_ns(&sim, &slip), SECOND_NS);
}

/* ---- Excuses ---- */

/* Gives the report, which the caller frees. Returns how many checks fail the demand. */
static unsigned report(const struct sim_counts *counts, char **text)
{
	size_t size;
	FILE *file = open_memstream(text, &size);
	const unsigned failed = shares_report(&counts->shares, file);
	assert_int_equal(fclose(file), 0);
	return failed;
}

static void each_check_must_judge_nine_cases_in_ten(void **state)
{
	static struct sim sim;
	static struct sim_counts total;
	char *text;
	assert_int_equal(report(&total, &text), SHARE_COUNT);
	free(text);
	for (unsigned share = 0; share < SHARE_COUNT; share++)
		for (unsigned i = 0; i < 1000; i++)
			assert_int_equal(shares_judge(&sim, share, i < 100), i >= 100);
	sim_add(&total, &sim.counts);
	assert_int_equal(report(&total, &text), 0);
	free(text);
	shares_judge(&sim, SHARE_WAKE, true);
	sim_add(&total, &sim.counts);
	assert_int_equal(report(&total, &text), 1);
	assert_non_null(strstr(text, "89.9 %       2001  a confirmed wake is stored: judged too rarely\n"));
	free(text);
	shares_weigh(&sim.counts.shares);
	assert_int_equal(report(&sim.counts, &text), 1);
	assert_non_null(strstr(text, "89.9 %          8  a confirmed wake is stored: judged too rarely\n"));
	free(text);
}

/* Whether the checker accepts an entry in which a pass of that log drops a job. Log 1 was urged up to entry 5. */
static bool accepts_lost_job(uint32_t log, uint64_t entry)
{
	static struct sim sim;
	memset(&sim, 0, sizeof sim);
	sim.counts.faults[FAULT_FULL] = sim.counts.faults[FAULT_TIGHT] = 1;
	sim.excuses.urged_entries[1][EXCUSES_OVERTAKES] = 5;
	sim.check.readers[1] = (struct check_reader){.log = log, .placed = 1};
	sim.check.last = entry;
	check_skipped(&sim, log, 1, true);
	assert_int_equal(sim.counts.shares.cases[SHARE_PASS_JOBS], 1);
	assert_int_equal(sim.counts.shares.judged[SHARE_PASS_JOBS], world_broken(&sim.world));
	return !world_broken(&sim.world);
}

static void a_full_disk_excuses_only_the_pass_that_it_has_urged(void **state)
{
	assert_true(accepts_lost_job(1, 5));
	assert_false(accepts_lost_job(1, 6));
	assert_false(accepts_lost_job(2, 5));
}

static void a_lost_disk_excuses_only_the_entries_that_it_had(void **state)
{
	static struct sim sim;
	static struct check_entry entries[7] = {[4].term = 2, [5].term = 1, [6].term = 1};
	struct log_term terms[] = {{.last_entry = 6, .term = 1}};
	sim.check.entries = entries;
	sim.check.machine.members = (struct machine_members){.count = 1, .members = {{.id = 9, .role = SERVICE_VOTER}}};
	excuses_lose(&(struct node){.sim = &sim, .id = 8, .durable_terms = terms, .durable_term_count = 1}, 6);
	excuses_lose(&(struct node){.sim = &sim, .id = 9, .durable_terms = terms, .durable_term_count = 1}, 5);
	assert_true(check_durable(&sim, 5, SHARE_COMMIT_DURABLE));
	assert_false(check_durable(&sim, 6, SHARE_COMMIT_DURABLE));
	assert_int_equal(sim.counts.shares.cases[SHARE_COMMIT_DURABLE], 2);
	assert_int_equal(sim.counts.shares.judged[SHARE_COMMIT_DURABLE], 1);
	assert_false(check_durable(&sim, 4, SHARE_COMMIT_DURABLE)); /* it had another entry there */
	excuses_regain(&sim, 9);
	assert_false(check_durable(&sim, 5, SHARE_COMMIT_DURABLE));
	excuses_finish(&sim);
}

static void the_excuse_of_a_limited_disk_ends_soon_after_the_limit(void **state)
{
	static struct sim sim = {
		.node_count = 2, .voters = 1, .segment_size = LOG_SEGMENT_SIZE_MIN, .deadline_ms = 1000};
	struct node *node = &sim.nodes[0];
	world_init(&sim.world, 0, false);
	net_init(&sim);
	check_init(&sim);
	node_init(node, &sim, 0);
	node_init(&sim.nodes[1], &sim, 1);
	schedule_limit(node, 100 * (uint64_t)sim.segment_size);
	node_open(node);
	schedule_heal(&sim);
	assert_true(excuses_cramped(node));
	assert_false(excuses_cramped(&sim.nodes[1]));
	sim.world.now_us += EXCUSES_ROOM_US;
	assert_false(excuses_cramped(node));
	assert_false(world_broken(&sim.world));
	node_finish(node);
	node_finish(&sim.nodes[1]);
	net_finish(&sim);
	excuses_finish(&sim);
	check_finish(&sim);
	world_finish(&sim.world);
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
		cmocka_unit_test(a_scrub_has_time_for_the_rest_of_its_pass_and_one_more),
		cmocka_unit_test(a_date_has_come_only_by_the_clock_of_the_term),
		cmocka_unit_test(a_timestamp_counts_as_a_clock_only_for_a_failure_that_it_has_dated),
		cmocka_unit_test(each_check_must_judge_nine_cases_in_ten),
		cmocka_unit_test(a_full_disk_excuses_only_the_pass_that_it_has_urged),
		cmocka_unit_test(a_lost_disk_excuses_only_the_entries_that_it_had),
		cmocka_unit_test(the_excuse_of_a_limited_disk_ends_soon_after_the_limit),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
