#include "tests/sim/features/features.h"

#include <sys/param.h>

#include "tests/sim/sim.h"

/* In a life with one log, the fault `retain` decides about these. */
#define RETENTIONS (FEATURE_BIT(FEATURE_BYTES) | FEATURE_BIT(FEATURE_AGE))

#define ROW(kind, name, chance, needs, level) {name, chance, FEATURE_##needs, level},
static const struct {
	const char *name;
	unsigned chance;
	enum feature needs; /* itself, or an earlier row */
	unsigned level;
} rows[FEATURE_COUNT] = {FEATURES(ROW)};

const char *features_name(unsigned i)
{
	return i < FEATURE_COUNT ? rows[i].name : NULL;
}

bool features_many_logs(const struct sim_options *options)
{
	return options->logs == SIM_BY_SEED ? options->seed % 2 == 1 : options->logs != SIM_ONE_LOG;
}

uint64_t features_draw(const struct sim_options *options)
{
	uint64_t on = options->features_forced | (options->logs == SIM_KEYED_LOGS ? FEATURE_BIT(FEATURE_COMPACT) : 0);
	struct dice dice;
	dice_init(&dice, options->seed ^ 0xfea7);
	for (unsigned i = FEATURE_COUNT; i-- > 0;)
		on |= on & FEATURE_BIT(i) ? FEATURE_BIT(rows[i].needs) : 0;
	for (unsigned i = 0; i < FEATURE_COUNT; i++)
		on |= dice_below(&dice, 1000) < rows[i].chance ? FEATURE_BIT(i) : 0;
	if (!features_many_logs(options))
		on = RETENTIONS | (on & FEATURE_BIT(FEATURE_MISTAKES));
	on &= ~options->features_off;
	for (unsigned i = 0; i < FEATURE_COUNT; i++)
		if (!(on & FEATURE_BIT(rows[i].needs)))
			on &= ~FEATURE_BIT(i);
	return on;
}

bool features_on(const struct sim *sim, enum feature feature)
{
	return sim->features.on & FEATURE_BIT(feature);
}

unsigned features_level(const struct sim *sim)
{
	unsigned level = sim->many ? CATALOG_LEVEL : 1;
	for (unsigned i = 0; i < FEATURE_COUNT; i++)
		level = features_on(sim, i) ? MAX(level, rows[i].level) : level;
	return level;
}
