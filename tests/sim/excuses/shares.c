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
		const uint64_t of_1000 = shares->cases[i] == 0 ? 0 : shares->judged[i] * 1000 / shares->cases[i];
		const bool fails = of_1000 / 10 < SHARES_PERCENT_MIN;
		failed += fails;
		(void)fprintf(file, "%4" PRIu64 ".%" PRIu64 " %% %10" PRIu64 "  %s%s\n", of_1000 / 10, of_1000 % 10,
		              shares->cases[i], promises[i], fails ? ": judged too rarely" : "");
	}
	return failed;
}
