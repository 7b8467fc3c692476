/* Reports the records that trims and retention take from readers. machine/marks.c counts them. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#define QUIET_MS 60000u /* between two events about a reader: retention may overtake it all the time */
#define ROUND_MS 1000u
#define EVENTS_MAX 10u /* in a round */

static void report(const struct cluster *cluster, const struct readers_row *row)
{
	struct service_log log = {0};
	served_log(cluster, row->reader.log, &log);
	observe_event(OBSERVE_WARNING, "records_skipped", OBSERVE_TEXT("log", log.name),
	              OBSERVE_TEXT("reader", row->reader.name), OBSERVE_NUMBER("records", row->unreported),
	              OBSERVE_NUMBER("total", row->reader.skipped));
}

void skipped_look(struct cluster *cluster, uint64_t now_ms)
{
	const struct readers *readers = &cluster->logs.served.readers;
	unsigned sent = 0;
	if (cluster->logs.skipped_ms == 0 || now_ms < cluster->logs.skipped_ms)
		return;
	cluster->logs.skipped_ms = 0;
	for (uint32_t i = 0; i < readers->count; i++) {
		struct readers_row *row = readers->rows[i];
		if (row->unreported == 0)
			continue;
		cluster->logs.skipped_ms = now_ms + ROUND_MS;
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
	struct readers *readers = &cluster->logs.served.readers;
	if (readers->newly_skipped == 0)
		return;
	observe_add(OBSERVE_SKIPPED_RECORDS, readers->newly_skipped);
	readers->newly_skipped = 0;
	if (cluster->logs.skipped_ms == 0)
		cluster->logs.skipped_ms = 1;
	skipped_look(cluster, cluster_now(cluster));
}
