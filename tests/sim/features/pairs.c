/* Counts the features that meet by what is committed, and not by what the dice have said. */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim.h"

#define IF(condition, kind) ((uint64_t)((condition) != 0) << FEATURE_##kind)

static uint64_t of_reader(const struct check_reader *reader)
{
	const struct service_delivery *delivery = &reader->delivery;
	return IF(!reader->of_group, READERS) | IF(reader->of_group, GROUPS) | IF(reader->keep, KEEP) |
	       IF(reader->paused_us, PAUSED) | IF(reader->for_workers, WORKERS) |
	       IF(delivery->in_flight > 1, IN_FLIGHT) | IF(delivery->timeout_ns, TIMEOUT) |
	       IF(delivery->retry_ns, RETRY) | IF(delivery->delay_ns, DELAY) | IF(reader->agenda, AGENDA);
}

static uint64_t of_log(const struct sim *sim, const struct check_log *log)
{
	uint64_t set = log->features_used | IF(log->era.compact, COMPACT) |
	               IF(log->era.compact && log->expire_keys, EXPIRE_KEYS) | IF(log->retain_bytes, BYTES) |
	               IF(log->retain_ns, AGE) | IF(log->cap, CAP) |
	               IF(check_has_flag(log, SERVICE_WHOLE_PARTS), WHOLE_PARTS) |
	               IF(check_has_flag(log, SERVICE_APPEND_TIME), APPEND_TIME) |
	               IF(sim->space.compresses, COMPRESSION);
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++)
		if (&sim->check.logs[sim->check.readers[id].log] == log && check_reader_exists(sim, id))
			set |= of_reader(&sim->check.readers[id]);
	return set;
}

void pairs_use(struct sim *sim, uint32_t log, enum feature feature)
{
	sim->check.logs[log].features_used |= FEATURE_BIT(feature);
}

void pairs_note(struct sim *sim, const struct check_log *log)
{
	const uint64_t set = log->owner == NULL ? of_log(sim, log) : 0;
	for (unsigned i = 0; i < FEATURE_COUNT; i++) {
		if (!(set & FEATURE_BIT(i)) || (set & ~sim->features.met[i]) == 0)
			continue;
		sim->features.met[i] |= set;
		for (unsigned k = 0; k < FEATURE_COUNT; k++)
			sim->counts.pairs[i][k] |= set >> k & 1;
	}
}

/* The columns have the order of the rows, and each row ends with the feature alone. */
static void print_table(const uint64_t lives[FEATURE_COUNT][FEATURE_COUNT])
{
	printf("lives in which two features have met on a log:\n");
	for (unsigned i = 0; i < FEATURE_COUNT; i++) {
		for (unsigned k = 0; k <= i; k++)
			printf("%5" PRIu64, lives[i][k]);
		printf(" %s\n", features_name(i));
	}
}

unsigned pairs_report(const struct sim_counts *counts, bool all)
{
	const uint64_t(*lives)[FEATURE_COUNT] = counts->pairs;
	unsigned count = 0, missing = 0, row = 1, column = 0;
	if (all)
		print_table(lives);
	for (unsigned i = 1; i < FEATURE_COUNT; i++) {
		for (unsigned k = 0; k < i; k++, count++) {
			missing += lives[i][k] == 0;
			if (all && lives[i][k] == 0)
				printf("never met: %s and %s\n", features_name(k), features_name(i));
			if (lives[i][k] < lives[row][column]) {
				row = i;
				column = k;
			}
		}
	}
	printf("pairs of features: %u of %u have met; %s and %s in the fewest lives, %" PRIu64 "\n", count - missing,
	       count, features_name(column), features_name(row), lives[row][column]);
	return missing;
}
