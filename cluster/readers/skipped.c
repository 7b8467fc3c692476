/* Reports unread records that trims and retention have taken from readers. machine/marks.c counts them. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#define QUIET_MS 60000u /* the least time between two events of a reader, which retention may pass constantly */
#define ROUND_MS 1000u
#define EVENTS_MAX 10u /* the most events in each ROUND_MS */

static void report(const struct cluster *cluster, const struct readers_row *row)
{
	struct service_log log = {0};
	served_log(cluster, row->reader.log, &log);
	observe_event(OBSERVE_WARNING, "records_skipped", OBSERVE_TEXT("log", log.name),
	              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_NUMBER("records", row->unreported),
	              OBSERVE_NUMBER("total", row->reader.skipped));
}

bool skipped_busy(const struct cluster *cluster)
{
	return cluster->readers.skipped_ms != 0;
}

void skipped_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	const struct readers *readers = &cluster->logs.served.readers;
	unsigned sent = 0;
	if (cluster->readers.skipped_ms == 0 || now_ms < cluster->readers.skipped_ms)
		return;
	cluster->readers.skipped_ms = 0;
	for (uint32_t i = 0; i < readers->count; i++) {
		struct readers_row *row = readers->rows[i];
		if (row->unreported == 0)
			continue;
		cluster->readers.skipped_ms = now_ms + ROUND_MS;
		if (sent == EVENTS_MAX || now_ms < row->quiet_ms)
			continue;
		report(cluster, row);
		row->unreported = 0;
		row->quiet_ms = now_ms + QUIET_MS;
		sent++;
	}
}

void skipped_follow(struct cluster *cluster)
{
	const uint64_t count = cluster->logs.served.readers.newly_skipped;
	if (count == 0)
		return;
	observe_add(OBSERVE_SKIPPED_RECORDS, count);
	if (cluster->readers.skipped_ms == 0)
		cluster->readers.skipped_ms = 1;
	skipped_look(cluster);
}
