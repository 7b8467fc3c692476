#include "fs/alias.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PREFIX ".ap"
#define DIGITS 3
#define PERIOD_MS 100u
#define BUSY_READS 50u /* reads of the link in one period that make it count as busy */

void alias_choose(struct aliases *aliases, uint64_t now_ms, char path[static ALIAS_PATH_SIZE])
{
	const uint64_t period = now_ms / PERIOD_MS;
	if (period != aliases->period) {
		aliases->earlier = period == aliases->period + 1 ? aliases->reads : 0;
		aliases->reads = 0;
		aliases->period = period;
	}
	if (++aliases->reads < BUSY_READS && aliases->earlier < BUSY_READS)
		return;
	for (uint32_t tried = 0; tried < ALIAS_COUNT; tried++) {
		const uint32_t alias = aliases->next++ % ALIAS_COUNT;
		if (aliases->open[alias] == 0) {
			snprintf(path, ALIAS_PATH_SIZE, "log/" PREFIX "%0*x", DIGITS, alias);
			return;
		}
	}
}

uint64_t alias_find(const char *name)
{
	if (strncmp(name, PREFIX, strlen(PREFIX)) != 0)
		return 0;
	const char *digits = name + strlen(PREFIX);
	if (strspn(digits, "0123456789abcdef") != DIGITS || digits[DIGITS] != '\0')
		return 0;
	return node_id(NODE_APPEND, NODE_NUMBER_MAX - strtoul(digits, NULL, 16));
}

void alias_count(struct aliases *aliases, uint64_t node, int change)
{
	if (node_is_plain(node) && NODE_NUMBER_MAX - node_number(node) < ALIAS_COUNT)
		aliases->open[NODE_NUMBER_MAX - node_number(node)] += (uint32_t)change;
}
