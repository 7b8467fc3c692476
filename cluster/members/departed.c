/* Remembers removed members, so that no leader readmits one on a delayed request to join. Memory is enough: a request
 * cannot reach a process that started after it was sent. A member knows the last DEPARTED_MAX ids, and after a restart
 * those in the configurations that its log still has. */
#include "cluster/state.h"

static bool is_noted(const struct cluster *cluster, uint64_t id)
{
	for (size_t i = 0; i < DEPARTED_MAX; i++)
		if (cluster->members.departed[i] == id)
			return true;
	return false;
}

void departed_note(struct cluster *cluster, const struct machine_members *earlier)
{
	for (size_t i = 0; i < earlier->count; i++) {
		const uint64_t id = earlier->members[i].id;
		if (!machine_members_has(&cluster->machine.members, id) && !is_noted(cluster, id))
			cluster->members.departed[cluster->members.departed_count++ % DEPARTED_MAX] = id;
	}
}

void departed_load(struct cluster *cluster)
{
	uint64_t entries[DEPARTED_MAX], entry = cluster->machine.before.entry;
	size_t count = 0;
	while (count < DEPARTED_MAX && entry > 1 && (entry = log_configuration(cluster->log, entry - 1)) != 0)
		entries[count++] = entry;
	/* Add the oldest configuration first, so that the ring evicts in order. Skip unreadable ones. */
	while (count > 0) {
		struct machine_members earlier;
		struct log_frame *frame = NULL;
		if (log_read_frame(cluster->log, entries[--count], &frame, NULL) == 0 &&
		    machine_members_decode(&earlier, frame) == 0)
			departed_note(cluster, &earlier);
		log_frame_unref(frame);
	}
}

bool departed_has(const struct cluster *cluster, uint64_t id)
{
	return is_noted(cluster, id) || machine_members_has(&cluster->machine.before, id);
}
