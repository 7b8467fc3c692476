#include "net/kafka/records/rewind.h"

#include <stdlib.h>
#include <string.h>

static void end_watch(struct rewind_table *table, struct rewind_watch *watch)
{
	free((char *)watch->last.topic);
	*watch = table->watches[--table->count];
}

/* Finds the watch for a batch, and ends any idle watches that the search passes. */
static struct rewind_watch *find(struct rewind_table *table, const struct rewind_batch *batch, uint64_t now_ms)
{
	for (uint32_t i = table->count; i-- > 0;) {
		struct rewind_watch *const watch = &table->watches[i];
		const struct rewind_batch *const last = &watch->last;
		if (now_ms >= watch->used_ms + REWIND_IDLE_MS)
			end_watch(table, watch);
		else if (last->producer.id == batch->producer.id && last->producer.epoch == batch->producer.epoch &&
		         last->connection == batch->connection && last->partition == batch->partition &&
		         strcmp(last->topic, batch->topic) == 0)
			return watch;
	}
	return NULL;
}

void rewind_watch(struct rewind_table *table, const struct rewind_batch *refused, uint64_t now_ms)
{
	if (find(table, refused, now_ms) != NULL || table->count == REWIND_WATCHES_MAX)
		return;
	struct rewind_watch *const watch = &table->watches[table->count];
	*watch = (struct rewind_watch){.last = *refused, .used_ms = now_ms};
	watch->last.topic = strdup(refused->topic);
	table->count += watch->last.topic != NULL;
}

bool rewind_arrive(struct rewind_table *table, const struct rewind_batch *batch, uint64_t now_ms)
{
	struct rewind_watch *const watch = find(table, batch, now_ms);
	if (watch == NULL)
		return false;
	/* Sequences wrap at 2^31. */
	const uint32_t behind = (watch->last.producer.sequence - batch->producer.sequence) & INT32_MAX;
	if (watch->seen && behind <= INT32_MAX / 2) {
		end_watch(table, watch);
		return true;
	}
	watch->last.producer.sequence = batch->producer.sequence;
	watch->seen = true;
	watch->used_ms = now_ms;
	return false;
}

void rewind_finish(struct rewind_table *table)
{
	while (table->count > 0)
		end_watch(table, table->watches);
}
