#include "tests/sim/excuses/shares.h"

#include <inttypes.h>

#include "tests/sim/sim.h"

#define SHARES_PROMISE(name, promise) promise,
static const char *const promises[SHARE_COUNT] = {SHARES(SHARES_PROMISE)};

bool shares_judge(struct sim *sim, enum share share, bool excused)
{
	sim->counts.shares.cases[share]++;
	sim->counts.shares.judged[share] += !excused;
	return !excused;
}

void shares_weigh(struct shares *life)
{
	for (unsigned i = 0; i < SHARE_COUNT; i++) {
		if (life->cases[i] <= SHARES_LIFE_MAX)
			continue;
		life->judged[i] = life->judged[i] * SHARES_LIFE_MAX / life->cases[i];
		life->cases[i] = SHARES_LIFE_MAX;
	}
}

void shares_add(struct shares *total, const struct shares *shares)
{
	for (unsigned i = 0; i < SHARE_COUNT; i++) {
		total->cases[i] += shares->cases[i];
		total->judged[i] += shares->judged[i];
	}
}

unsigned shares_report(const struct shares *shares, FILE *file)
{
	unsigned failed = 0;
	(void)fprintf(file, "  judged   of cases  check\n");
	for (unsigned i = 0; i < SHARE_COUNT; i++) {
		/* Rounded down, so that a share that fails never prints as the minimum. */
		const uint64_t cases = (uint64_t)shares->cases[i];
		const uint64_t of_1000 = cases == 0 ? 0 : (uint64_t)(shares->judged[i] * 1000 / shares->cases[i]);
		const bool fails = of_1000 / 10 < SHARES_PERCENT_MIN;
		failed += fails;
		(void)fprintf(file, "%4" PRIu64 ".%" PRIu64 " %% %10" PRIu64 "  %s%s\n", of_1000 / 10, of_1000 % 10,
		              cases, promises[i], fails ? ": judged too rarely" : "");
	}
	return failed;
}
