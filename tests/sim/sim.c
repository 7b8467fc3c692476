/* The simulator: `sim SEEDS [FIRST]` lives through that many seeds and tells what it saw. Exit status 1 when a promise
 * was broken. With CLOG_TRACE=1 in the environment one seed tells all that happens in it. */
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/hash/hash.h"
#include "base/observe/observe.h"
#include "tests/sim/hunt.h"
#include "tests/sim/runner.h"

static const char usage[] =
	"usage: sim [OPTIONS] SEEDS [FIRST]\n"
	"  --members N      clusters of N members; else the seed says\n"
	"  --logs KIND      one, many, or many with keys: keys; else the seed says\n"
	"  --aim WHEN       always or never: short lives that aim at crashes with damage; else one seed in three\n"
	"  --coverage       fails unless each trial, each counted event and each pair of features has happened,\n"
	"                   and each check has judged 90 % of its cases\n"
	"  --faults A,B...  only these kinds of faults, or none\n"
	"  --features A,... only these features, or none\n"
	"  --without A,B... all faults and features but these\n"
	"  --force A,B...   these faults in every life, and these features in each with many logs\n"
	"  --skip A,B...    without the checks of progress, health or loop\n"
	"  --processes N    at once; else as many as there are processors\n"
	"  --brief          does not search for the faults and features that a failure needs\n"
	"  --twice          each seed is lived through twice, and must give the same both times\n"
	"  --digests        prints a digest of each life: a change that keeps the behaviour keeps them\n"
	"  --mutant NAME    with one thing wrong in the cluster\n"
	"  --mutants        each mutant, or the one of --mutant, until it is caught or its bound is reached\n"
	"SEEDS is not needed for mutants; it bounds them further.\n";

struct arguments {
	struct runner_options runner;
	const struct mutant *mutant;
	bool mutants, coverage;
};

static void refuse(const char *why, const char *what)
{
	fprintf(stderr, "sim: %s%s\n%s", why, what, usage);
	exit(2);
}

static uint64_t number(const char *text)
{
	char *end;
	uint64_t value = strtoull(text, &end, 10);
	if (*text < '0' || *text > '9' || *end != '\0')
		refuse("no number: ", text);
	return value;
}

/* The bit of a name with so many bytes, by its number; 0 if there is no such name. */
static uint64_t bit_of(const char *text, size_t size, const char *(*name_at)(unsigned i))
{
	for (unsigned i = 0; name_at(i) != NULL; i++)
		if (strlen(name_at(i)) == size && strncmp(name_at(i), text, size) == 0)
			return UINT64_C(1) << i;
	return 0;
}

/* Reads names between commas, as bits. Unless `features` is NULL, those may be among them, and are added there. */
static uint64_t set_of(const char *text, const char *(*name_at)(unsigned i), uint64_t *features)
{
	uint64_t set = 0;
	while (*text != '\0' && strcmp(text, "none") != 0) {
		const size_t size = strcspn(text, ",");
		if (bit_of(text, size, name_at) != 0)
			set |= bit_of(text, size, name_at);
		else if (features != NULL && bit_of(text, size, features_name) != 0)
			*features |= bit_of(text, size, features_name);
		else
			refuse("unknown name: ", text);
		text += text[size] == ',' ? size + 1 : size;
	}
	return set;
}

static enum sim_logs logs_of(const char *text)
{
	if (strcmp(text, "keys") == 0)
		return SIM_KEYED_LOGS;
	if (strcmp(text, "one") != 0 && strcmp(text, "many") != 0)
		refuse("not one, many or keys: ", text);
	return strcmp(text, "one") == 0 ? SIM_ONE_LOG : SIM_MANY_LOGS;
}

static enum aim_choice aim_of(const char *text)
{
	if (strcmp(text, "always") != 0 && strcmp(text, "never") != 0)
		refuse("not always or never: ", text);
	return strcmp(text, "always") == 0 ? AIM_ALWAYS : AIM_NEVER;
}

static const char *value_of(int argc, char **argv, int *i)
{
	if (*i + 1 >= argc)
		refuse("a value is wanted after ", argv[*i]);
	return argv[++*i];
}

static void parse(struct arguments *arguments, int argc, char **argv)
{
	struct runner_options *runner = &arguments->runner;
	unsigned numbers = 0;
	runner->sim.faults = FAULTS_ALL;
	runner->processes = (unsigned)sysconf(_SC_NPROCESSORS_ONLN);
	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--members") == 0)
			runner->sim.members = (unsigned)number(value_of(argc, argv, &i));
		else if (strcmp(argv[i], "--logs") == 0)
			runner->sim.logs = logs_of(value_of(argc, argv, &i));
		else if (strcmp(argv[i], "--aim") == 0)
			runner->sim.aim = aim_of(value_of(argc, argv, &i));
		else if (strcmp(argv[i], "--features") == 0)
			runner->sim.features_off |= ~set_of(value_of(argc, argv, &i), features_name, NULL);
		else if (strcmp(argv[i], "--coverage") == 0)
			arguments->coverage = true;
		else if (strcmp(argv[i], "--faults") == 0)
			runner->sim.faults = set_of(value_of(argc, argv, &i), fault_name, NULL);
		else if (strcmp(argv[i], "--without") == 0)
			runner->sim.faults &= ~set_of(value_of(argc, argv, &i), fault_name, &runner->sim.features_off);
		else if (strcmp(argv[i], "--force") == 0)
			runner->sim.forced |= set_of(value_of(argc, argv, &i), fault_name, &runner->sim.features_forced);
		else if (strcmp(argv[i], "--skip") == 0)
			runner->sim.skipped |= set_of(value_of(argc, argv, &i), sim_check_name, NULL);
		else if (strcmp(argv[i], "--processes") == 0)
			runner->processes = (unsigned)number(value_of(argc, argv, &i));
		else if (strcmp(argv[i], "--brief") == 0)
			runner->brief = true;
		else if (strcmp(argv[i], "--twice") == 0)
			runner->twice = true;
		else if (strcmp(argv[i], "--digests") == 0)
			runner->digests = true;
		else if (strcmp(argv[i], "--mutants") == 0)
			arguments->mutants = true;
		else if (strcmp(argv[i], "--mutant") == 0)
			arguments->mutant = mutant_find(value_of(argc, argv, &i));
		else if (argv[i][0] == '-')
			refuse("no option: ", argv[i]);
		else if (numbers++ == 0)
			runner->count = number(argv[i]);
		else
			runner->first = number(argv[i]);
		if (strcmp(argv[i - 1], "--mutant") == 0 && arguments->mutant == NULL)
			refuse("no mutant: ", argv[i]);
	}
	if (numbers == 0 && arguments->mutants)
		runner->count = UINT64_MAX;
	else if (numbers == 0)
		refuse("how many seeds?", "");
	if (numbers > 2 || runner->processes == 0 || runner->sim.members > NET_NODES_MAX)
		refuse("that cannot be", "");
}

static double seconds(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static const char *const event_names[SIM_EVENT_COUNT] = {[SIM_RAISED] = "raised",
                                                         [SIM_EARLY] = "early",
                                                         [SIM_CREATED] = "created",
                                                         [SIM_REMOVED] = "removed",
                                                         [SIM_VOID] = "void",
                                                         [SIM_EXPIRED] = "expired",
                                                         [SIM_ARCHIVED] = "archived",
                                                         [SIM_MERGED] = "merged",
                                                         [SIM_REPAIRED] = "repaired",
                                                         [SIM_FETCHED] = "fetched",
                                                         [SIM_INSTALLED] = "installed",
                                                         [SIM_PACK_ROT] = "pack_rot",
                                                         [SIM_NEAR_ROT] = "near_rot",
                                                         [SIM_NEAR_LOST] = "near_lost",
                                                         [SIM_GRANTED] = "granted",
                                                         [SIM_LAPSED] = "lapsed",
                                                         [SIM_ADVANCED] = "advanced",
                                                         [SIM_KEPT] = "kept",
                                                         [SIM_COMMITTED] = "committed",
                                                         [SIM_IDLED] = "idled",
                                                         [SIM_ROSTER_STORED] = "roster_stored",
                                                         [SIM_ROSTER_RENEWED] = "roster_renewed",
                                                         [SIM_WORKED] = "worked",
                                                         [SIM_PASSED] = "passed",
                                                         [SIM_FAILED] = "failed",
                                                         [SIM_RESUMED] = "resumed",
                                                         [SIM_POSTPONED] = "postponed",
                                                         [SIM_RELEASED] = "released",
                                                         [SIM_SLIP] = "slip",
                                                         [SIM_SLIP_COPIED] = "slip_copied",
                                                         [SIM_SLIPPED] = "slipped",
                                                         [SIM_AGENDA_TRIMMED] = "agenda_trimmed",
                                                         [SIM_AGENDA_REMOVED] = "agenda_removed",
                                                         [SIM_WOKEN] = "woken",
                                                         [SIM_WOKEN_ALL] = "woken_all",
                                                         [SIM_LISTED] = "listed",
                                                         [SIM_RESCUED] = "rescued",
                                                         [SIM_LATE_OK] = "late_ok",
                                                         [SIM_SKIPPED_ONE] = "skipped_one",
                                                         [SIM_SET_ASIDE] = "set_aside",
                                                         [SIM_REDRIVEN] = "redriven",
                                                         [SIM_MOVED_PAST] = "moved_past",
                                                         [SIM_HUNG] = "hung",
                                                         [SIM_SKIPPED] = "skipped",
                                                         [SIM_PRODUCED] = "produced",
                                                         [SIM_REPEATED] = "repeated",
                                                         [SIM_TOO_OLD] = "too_old",
                                                         [SIM_GAP] = "gap",
                                                         [SIM_FENCED] = "fenced",
                                                         [SIM_EVICTED] = "evicted",
                                                         [SIM_COMPACTED] = "compacted",
                                                         [SIM_SELF_BEGUN] = "self_begun",
                                                         [SIM_RECOPIED] = "recopied",
                                                         [SIM_FORGOTTEN] = "forgotten",
                                                         [SIM_KEY_EXPIRED] = "key_expired",
                                                         [SIM_KEPT_VALUE] = "kept_value",
                                                         [SIM_GAP_READ] = "gap_read",
                                                         [SIM_SWAPPED] = "swapped",
                                                         [SIM_CONFLICT] = "conflict",
                                                         [SIM_RENAMED] = "renamed",
                                                         [SIM_COMPRESSED] = "compressed",
                                                         [SIM_PART_TRIMMED] = "part_trimmed",
                                                         [SIM_PART_COMPACTED] = "part_compacted",
                                                         [SIM_INCREMENTED] = "incremented",
                                                         [SIM_LOCK_BUSY] = "lock_busy",
                                                         [SIM_LOCK_RESUMED] = "lock_resumed",
                                                         [SIM_LOCK_LOST] = "lock_lost",
                                                         [SIM_LOCK_TOKEN] = "lock_token",
                                                         [SIM_LOCK_BROKEN] = "lock_broken",
                                                         [SIM_LOCK_FENCED] = "lock_fenced",
                                                         [SIM_IDENTIFIED] = "identified",
                                                         [SIM_ID_REPEATED] = "id_repeated",
                                                         [SIM_ID_EXPIRED] = "id_expired",
                                                         [SIM_AIMED] = "aimed",
                                                         [SIM_PAST_MARK] = "past_mark",
                                                         [SIM_LOST_WRITE] = "lost_write",
                                                         [SIM_MISDIRECTED] = "misdirected",
                                                         [SIM_RELAPSE] = "relapse",
                                                         [SIM_RELAPSE_JOINED] = "relapse_joined",
                                                         [SIM_PAIR_ROT] = "pair_rot",
                                                         [SIM_BLACKOUT] = "blackout",
                                                         [SIM_BLACKOUT_TORN] = "blackout_torn",
                                                         [SIM_BLACKOUT_REUSED] = "blackout_reused",
                                                         [SIM_CAPPED] = "capped"};

static void check_coverage(struct runner_result *result)
{
	for (unsigned i = 0; i < SIM_EVENT_COUNT; i++) {
		if (result->counts.events[i] > 0)
			continue;
		printf("never happened: %s\n", event_names[i]);
		result->failures++;
	}
	for (size_t i = 0; i < trial_kind_count; i++) {
		if (result->counts.trials[trial_kinds[i]] > 0)
			continue;
		printf("never happened: the trial %s\n", fault_name(trial_kinds[i]));
		result->failures++;
	}
}

static void report(const struct runner_result *result, double took)
{
	const struct sim_counts *counts = &result->counts;
	printf("seeds: %" PRIu64 "\n", counts->seeds);
	printf("steps: %" PRIu64 "\n", counts->steps);
	printf("virtual seconds: %" PRIu64 "\n", counts->virtual_us / WORLD_SECOND);
	printf("faults:");
	for (unsigned i = 0; i < FAULT_COUNT; i++)
		printf(" %s %" PRIu64, fault_name((enum fault)i), counts->faults[i]);
	printf("\nmany logs:");
	for (unsigned i = 0; i < SIM_EVENT_COUNT; i++)
		printf(" %s %" PRIu64, event_names[i], counts->events[i]);
	printf("\ntrials:");
	for (unsigned i = 0; i < FAULT_COUNT; i++)
		if (counts->trials[i] > 0)
			printf(" %s %" PRIu64, fault_name((enum fault)i), counts->trials[i]);
	printf("\nwaits on the event loop:");
	for (unsigned i = 0; waits_caller(i) != NULL; i++)
		printf(" %s %" PRIu64, waits_caller(i), counts->waits[i]);
	printf("\nlives of members: %" PRIu64 "\n", counts->lives);
	printf("commits: %" PRIu64 " entries, %" PRIu64 " records\n", counts->commits, counts->records);
	printf("appends: %" PRIu64 " acknowledged, %" PRIu64 " refused, %" PRIu64 " unknown\n", counts->acknowledged,
	       counts->refused, counts->unknown);
	printf("reads: %" PRIu64 "\n", counts->reads);
	printf("elections: %" PRIu64 "\n", counts->elections);
	printf("speed: %.0f steps/s, %.0f commits/s, %.1f ms a seed\n", (double)counts->steps / took,
	       (double)counts->commits / took, counts->seeds == 0 ? 0 : took * 1000 / (double)counts->seeds);
	printf("failures: %" PRIu64 "\n", result->failures);
}

int main(int argc, char **argv)
{
	struct arguments arguments = {0};
	struct runner_result result;
	const char *trace = getenv("CLOG_TRACE");
	parse(&arguments, argc, argv);
	hash_set_key(0, 0);
	FILE *nowhere = fopen("/dev/null", "w");
	bool traced = trace != NULL && strcmp(trace, "1") == 0;
	if (!traced && nowhere != NULL)
		observe_output(nowhere, OBSERVE_ERROR);
	if (arguments.mutants)
		return hunt_all(&arguments.runner, arguments.mutant) > 0;
	if (arguments.mutant != NULL)
		hunt_prepare(arguments.mutant, &arguments.runner.sim);
	if (traced)
		return !runner_trace(&arguments.runner);
	double begun = seconds();
	runner_run(&arguments.runner, &result);
	const unsigned unmet = pairs_report(&result.counts, arguments.coverage);
	if (arguments.coverage) {
		result.failures += unmet + shares_report(&result.counts.shares, stdout);
		check_coverage(&result);
	}
	report(&result, seconds() - begun);
	if (nowhere != NULL)
		fclose(nowhere);
	return result.failures > 0;
}
