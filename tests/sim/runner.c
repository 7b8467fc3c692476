#include "tests/sim/runner.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/observe/observe.h"

#define PROCESSES_MAX 16u
#define SEED_S_MAX 300U /* of processor time: a seed that takes longer hangs */

/* What a process shares with the one that started it. */
struct process {
	pid_t pid;
	struct process *all; /* so many, this one among them */
	unsigned count;
	uint64_t next, step, end; /* seeds: the one that it is at, and so on */
	struct runner_result result;
};

static void note(struct runner_result *result, uint64_t seed, const char *sentence)
{
	if (result->failures == 0 || seed < result->failed_seed) {
		result->failed_seed = seed;
		snprintf(result->sentence, sizeof result->sentence, "%s", sentence);
	}
	/* Last: other processes look at it. */
	__atomic_add_fetch(&result->failures, 1, __ATOMIC_RELEASE);
}

/* A simulation never waits, so only its processor time counts, and a busy machine fails no seed. */
static void limit_time(unsigned seconds)
{
	setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = seconds}, NULL);
}

static bool fails(const struct sim_options *options)
{
	struct sim_counts counts = {0};
	struct clog_error broken;
	uint64_t us, hash;
	limit_time(SEED_S_MAX);
	return !sim_live(options, &counts, &broken, &us, &hash);
}

void runner_shrink(struct sim_options *options)
{
	for (unsigned i = 0; i < FAULT_COUNT; i++) {
		struct sim_options fewer = *options;
		fewer.faults &= ~FAULT_BIT(i);
		if (fewer.faults != options->faults && fails(&fewer))
			*options = fewer;
	}
	for (unsigned i = 0; i < FEATURE_COUNT; i++) {
		struct sim_options fewer = *options;
		fewer.features_off |= FEATURE_BIT(i);
		if (!(features_draw(options) & FEATURE_BIT(i)) || fails(&fewer))
			*options = fewer;
	}
}

/* Prints an option whose value is a set of faults or features. */
static void print_set(const char *option, uint64_t set, const char *(*name_at)(unsigned i))
{
	printf(" %s %s", option, set == 0 ? "none" : "");
	for (unsigned i = 0; name_at(i) != NULL; i++)
		if (set >> i & 1)
			printf("%s%s", name_at(i), set >> i > 1 ? "," : "");
}

/* Prints the command that lives through the same life again. */
static void print_replay(const struct sim_options *options, uint64_t seed)
{
	static const char *const logs[] = {[SIM_BY_SEED] = "",
	                                   [SIM_ONE_LOG] = " --logs one",
	                                   [SIM_MANY_LOGS] = " --logs many",
	                                   [SIM_KEYED_LOGS] = " --logs keys"};
	printf("  replay: CLOG_TRACE=1 dev/sim%s", logs[options->logs]);
	if (options->aim != AIM_BY_SEED)
		printf(" --aim %s", options->aim == AIM_ALWAYS ? "always" : "never");
	if (options->mutant != NULL)
		printf(" --mutant %s", options->mutant->name);
	if (options->members != 0)
		printf(" --members %u", options->members);
	if (options->faults != FAULTS_ALL)
		print_set("--faults", options->faults, fault_name);
	if (options->forced != 0)
		print_set("--force", options->forced, fault_name);
	if (options->features_off != 0)
		print_set("--features", FEATURES_ALL & ~options->features_off, features_name);
	if (options->features_forced != 0)
		print_set("--force", options->features_forced, features_name);
	for (unsigned i = 0; i < SIM_CHECK_COUNT; i++)
		if (options->skipped & 1U << i)
			printf(" --skip %s", sim_check_name(i));
	printf(" 1 %" PRIu64 "\n", seed);
}

static void tell_failure(const struct sim_options *options, const struct clog_error *broken, uint64_t us)
{
	printf("seed %" PRIu64 " fails at %" PRIu64 ".%06" PRIu64 " s: %s\n", options->seed, us / WORLD_SECOND,
	       us % WORLD_SECOND, broken->text);
	print_replay(options, options->seed);
	fflush(stdout);
}

static void tell_needs(const struct sim_options *options)
{
	struct sim_options least = *options;
	runner_shrink(&least);
	printf("  seed %" PRIu64 " fails already with", options->seed);
	print_set("--faults", least.faults, fault_name);
	print_set("--features", features_draw(&least), features_name);
	printf("\n");
	fflush(stdout);
}

static void live(struct process *worker, const struct runner_options *options)
{
	struct sim_options sim = options->sim;
	struct clog_error broken;
	uint64_t us, hash, again;
	sim.seed = worker->next;
	limit_time(SEED_S_MAX);
	bool kept = sim_live(&sim, &worker->result.counts, &broken, &us, &hash);
	if (options->digests) {
		printf("digest %" PRIu64 " %016" PRIx64 "\n", sim.seed, hash);
		fflush(stdout);
	}
	if (kept && options->twice) {
		struct sim_counts counts = {0};
		kept = sim_live(&sim, &counts, &broken, &us, &again) && again == hash;
		if (!kept)
			clog_error_set(&broken, -1, "the second time it is another life");
	}
	if (kept)
		return;
	note(&worker->result, sim.seed, broken.text);
	if (options->quiet)
		return;
	tell_failure(&sim, &broken, us);
	if (!options->brief)
		tell_needs(&sim);
}

/* Whether any process has found a failure below the worker's next seed. */
static bool is_overtaken(const struct process *worker)
{
	for (unsigned i = 0; i < worker->count; i++)
		if (__atomic_load_n(&worker->all[i].result.failures, __ATOMIC_ACQUIRE) > 0 &&
		    worker->all[i].result.failed_seed < worker->next)
			return true;
	return false;
}

static void work(struct process *worker, const struct runner_options *options)
{
	while (worker->next < worker->end && !(options->stops && is_overtaken(worker))) {
		live(worker, options);
		worker->next += worker->step;
	}
	fflush(stdout);
}

static void start(struct process *worker, const struct runner_options *options)
{
	fflush(stdout);
	/* The worker is shared: the child must not write its own idea of its number there. */
	pid_t pid = fork();
	if (pid == 0) {
		work(worker, options);
		/* As any process ends: it has its coverage counted then, and is asked for leaks. */
		exit(0);
	}
	if (pid < 0) {
		perror("sim: fork");
		exit(2);
	}
	worker->pid = pid;
}

/* Waits for the process; one that died is followed by another one, for the seeds after the one that it died at. */
static void finish(struct process *worker, const struct runner_options *options)
{
	for (;;) {
		int status;
		char sentence[64];
		while (waitpid(worker->pid, &status, 0) < 0)
			continue;
		if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
			return;
		snprintf(sentence, sizeof sentence, "the process ended with %s %d",
		         WIFSIGNALED(status) ? "signal" : "status",
		         WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
		note(&worker->result, worker->next, sentence);
		if (!options->quiet) {
			printf("seed %" PRIu64 " fails: %s\n", worker->next, sentence);
			print_replay(&options->sim, worker->next);
		}
		worker->next += worker->step;
		if (options->stops || worker->next >= worker->end)
			return;
		start(worker, options);
	}
}

static void add(struct runner_result *total, const struct runner_result *result)
{
	sim_add(&total->counts, &result->counts);
	if (result->failures == 0)
		return;
	if (total->failures == 0 || result->failed_seed < total->failed_seed) {
		total->failed_seed = result->failed_seed;
		memcpy(total->sentence, result->sentence, sizeof total->sentence);
	}
	total->failures += result->failures;
}

void runner_run(const struct runner_options *options, struct runner_result *result)
{
	unsigned count = options->processes < PROCESSES_MAX ? options->processes : PROCESSES_MAX;
	size_t size = count * sizeof(struct process);
	struct process *workers = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (workers == MAP_FAILED) {
		perror("sim: mmap");
		exit(2);
	}
	memset(result, 0, sizeof *result);
	for (unsigned i = 0; i < count; i++) {
		workers[i] = (struct process){.all = workers,
		                             .count = count,
		                             .next = options->first + i,
		                             .step = count,
		                             .end = options->first + options->count};
		start(&workers[i], options);
	}
	for (unsigned i = 0; i < count; i++) {
		finish(&workers[i], options);
		add(result, &workers[i].result);
	}
	munmap(workers, size);
}

bool runner_trace(const struct runner_options *options)
{
	struct sim_options sim = options->sim;
	struct sim_counts counts = {0};
	struct clog_error broken;
	uint64_t us, hash;
	sim.seed = options->first;
	sim.traced = true;
	/* What members complain of stands where it happened. */
	observe_output(stdout, OBSERVE_DEBUG);
	bool kept = sim_live(&sim, &counts, &broken, &us, &hash);
	FILE *nowhere = kept || options->brief ? NULL : fopen("/dev/null", "w");
	if (nowhere == NULL)
		return kept;
	observe_output(nowhere, OBSERVE_ERROR);
	sim.traced = false;
	tell_failure(&sim, &broken, us);
	tell_needs(&sim);
	observe_output(stderr, OBSERVE_INFO);
	fclose(nowhere);
	return false;
}
