#include "cluster/machine/names.h"

#include "base/parse/parse.h"
#include "service/service.h"

#include <string.h>

#define GENERATION_SHIFT 48
#define GENERATION_MAX 0xffffu
#define RANDOM_SHIFT 24
#define FOUNDER_MASK 0xffffffu

bool origin_is_recovered(uint64_t cluster)
{
	return cluster >> GENERATION_SHIFT != 0;
}

uint64_t origin_recovered(uint64_t cluster, uint64_t random)
{
	const uint64_t generation = cluster >> GENERATION_SHIFT;
	/* Never 0, because the low 48 bits of a cluster's id must not be all zero. */
	const uint64_t part = random % FOUNDER_MASK + 1;
	return (generation < GENERATION_MAX ? generation + 1 : generation) << GENERATION_SHIFT | part << RANDOM_SHIFT |
	       (cluster & FOUNDER_MASK);
}

bool origin_follows(uint64_t cluster, uint64_t older)
{
	return cluster >> GENERATION_SHIFT > older >> GENERATION_SHIFT && ((cluster ^ older) & FOUNDER_MASK) == 0;
}

bool identity_name_ok(const char *name)
{
	return parse_is_name(name, strlen(name), SERVICE_NAME_SIZE);
}
