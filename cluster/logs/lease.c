#include "cluster/state.h"

#include <errno.h>

#define FULL_MS 2000u /* between two entries for a reader on a full disk, where they use the reserve */

static bool has_lapsed(const struct cluster *cluster, const struct readers_row *row)
{
	const uint64_t heard_ms = row->heard_ms > cluster->logs.lease.since_ms ? row->heard_ms
	                                                                       : cluster->logs.lease.since_ms;
	return MUTANT(LEASE_IGNORED) ||
	       cluster_now(cluster) >= heard_ms + (uint64_t)LEASE_AT_LEADER * cluster->election_ms;
}

/* Changes a reader's place by a wish. True when it did. */
static bool fulfil(struct cluster *cluster, struct readers_row *row, const struct readers_place *wish,
                   struct readers_place *place)
{
	const struct catalog_row *log = catalog_row(&cluster->machine.logs, row->reader.log);
	const struct readers_place before = *place;
	const bool own = place->holder == wish->holder;
	if (log == NULL || wish->holder == 0 ||
	    (!own && (wish->wish != READERS_WANT || (place->holder != 0 && !has_lapsed(cluster, row)))))
		return false;
	row->heard_ms = cluster_now(cluster);
	if (!own || place->grant == 0) {
		place->holder = wish->holder;
		place->grant = cluster->machine.entry + 1;
	} else if ((wish->grant == place->grant || MUTANT(OLD_GRANT_COUNTS)) &&
	           (wish->offset > place->offset || MUTANT(PLACE_GOES_BACK))) {
		place->offset = wish->offset < log->log.next_offset ? wish->offset : log->log.next_offset;
	}
	if (wish->wish == READERS_DROP)
		place->holder = place->grant = 0;
	return place->holder != before.holder || place->grant != before.grant || place->offset != before.offset;
}

/* A reader that retention waits for must get on when the disk is full, however busy the others are. */
static int admit(struct cluster *cluster, const struct readers_place *places, uint32_t count)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	const uint64_t now_ms = cluster_now(cluster);
	bool due = false;
	if (!room_is_short(cluster))
		return 0;
	for (uint32_t i = 0; i < count; i++)
		due = due || now_ms >= readers_row(readers, places[i].reader)->full_ms;
	for (uint32_t i = 0; due && i < count; i++)
		readers_row(readers, places[i].reader)->full_ms = now_ms + FULL_MS;
	return due ? room_admit(cluster, CONTROL_SIZE + count * CONTROL_PLACE_SIZE) : -ENOSPC;
}

int lease_take(struct cluster *cluster, const struct control *wishes)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	struct readers_place places[READERS_PLACES_MAX];
	uint32_t count = 0;
	if (cluster->logs.lease.term != cluster->term)
		cluster->logs.lease = (struct lease){.term = cluster->term, .since_ms = cluster_now(cluster)};
	for (size_t i = 0; i < wishes->value_size / CONTROL_PLACE_SIZE; i++) {
		const struct readers_place wish = readers_place_of(wishes, i);
		struct readers_row *row = readers_row(readers, wish.reader);
		if (row == NULL)
			continue;
		places[count] = (struct readers_place){wish.reader, READERS_SET, row->holder, row->grant,
		                                       row->reader.offset};
		if (fulfil(cluster, row, &wish, &places[row->planned > 0 ? row->planned - 1 : count]) &&
		    row->planned == 0)
			row->planned = ++count;
	}
	if (count == 0)
		return 0;
	const int rc = admit(cluster, places, count);
	for (uint32_t i = 0; i < count; i++) {
		readers_row(readers, places[i].reader)->planned = 0;
		places[i] = readers_swap(places[i]);
	}
	const struct control control = {
		.type = CONTROL_PLACES, .value = places, .value_size = count * sizeof places[0]};
	return rc == 0 ? command_propose(cluster, &control) : rc;
}
