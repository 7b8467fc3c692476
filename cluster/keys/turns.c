#include "cluster/state.h"

#include "base/pool/ceiling.h"

#include <stdlib.h>

static size_t table_size(const struct pass *pass)
{
	const struct newest *const newest = &pass->newest;
	/* Only the pages of `rows` that were used take memory. After the first round, assume that all of them were. */
	const size_t rows = pass->round.number > 0 ? NEWEST_ROWS_SIZE_MAX : newest->rows_size;
	return newest->slot_count * sizeof *newest->slots + rows + newest->marks_size;
}

static bool has_room(const struct cluster *cluster)
{
	size_t count = 1, size = table_size(&cluster->keys.pass);
	for (const struct pass *paused = cluster->keys.paused; paused != NULL; paused = paused->next) {
		count++;
		size += table_size(paused);
	}
	return count <= PASS_PAUSED_MAX && size <= ceiling_part(PASS_PAUSED_SIZE_MAX, CEILING_CACHE_PARTS);
}

static void drop(struct pass **at)
{
	struct pass *const paused = *at;
	*at = paused->next;
	newest_finish(&paused->newest);
	free(paused);
}

bool turns_ask(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	pass->yields = pass->state != PASS_IDLE && cluster_now(cluster) >= pass->slice_ms;
	return pass->state == PASS_IDLE && !pass->reading;
}

bool turns_continue(struct cluster *cluster, uint32_t log)
{
	struct pass **at = &cluster->keys.paused;
	while (*at != NULL && (*at)->log.id != log)
		at = &(*at)->next;
	struct pass *const paused = *at;
	if (paused == NULL || !turns_ask(cluster))
		return false;
	*at = paused->next;
	paused->slice_ms = cluster_now(cluster) + PASS_SLICE_MS;
	cluster->keys.pass = *paused;
	free(paused);
	cluster->host->wake_soon(cluster->host);
	return true;
}

void turns_advance(struct cluster *cluster)
{
	struct pass *const pass = &cluster->keys.pass;
	for (struct pass **at = &cluster->keys.paused; *at != NULL;)
		if (pass_is_intact(cluster, *at))
			at = &(*at)->next;
		else
			drop(at);
	if (!pass->yields || pass->reading || pass->frame != NULL ||
	    (pass->state != PASS_SCANNING && pass->state != PASS_COPYING))
		return;
	pass->yields = false;
	struct pass *const paused = has_room(cluster) ? malloc(sizeof *paused) : NULL;
	if (paused == NULL)
		return;
	*paused = *pass;
	paused->next = cluster->keys.paused;
	cluster->keys.paused = paused;
	*pass = (struct pass){.state = PASS_IDLE};
}

void turns_finish(struct cluster *cluster)
{
	while (cluster->keys.paused != NULL)
		drop(&cluster->keys.paused);
}
