/* A reader's delay=. Records go out in the order of their times, so only the one at the cursor is checked, and those
 * after it cost nothing.
 *
 * A record's age is the leader's time of day less the time of its entry. For one that cannot be read, the log's last
 * record stands in. A clock that was far ahead must not hold records back for good, so they are also old enough once
 * this leader has known of them for the whole delay. */
#include "cluster/queue/ticket.h"

#include <errno.h>

static bool is_old(struct cluster *cluster, uint64_t time_ns, uint64_t delay_ns)
{
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	return !cluster->clock.far && now_ns >= time_ns && now_ns - time_ns >= delay_ns;
}

int delay_check(struct queue *queue, const struct readers_row *row, uint64_t now_ms)
{
	struct cluster *cluster = queue->cluster;
	const uint64_t delay_ns = row->reader.delivery.delay_ns;
	if (delay_ns == 0 || MUTANT(DELAY_IGNORED))
		return 0;
	const struct service_log *log = &catalog_row(&cluster->logs.served, queue->log)->log;
	if (queue->cursor >= queue->delay.end) {
		queue->delay.end = log->next_offset;
		queue->delay.end_ms = now_ms;
	}
	if (now_ms - queue->delay.end_ms > delay_ns / NS_PER_MS + 1 ||
	    (log->time_ns != 0 && is_old(cluster, log->time_ns, delay_ns)))
		return 0;
	if (queue->delay.time_ns == 0 || queue->delay.offset != queue->cursor) {
		struct lookup_answer found;
		const int rc = lookup_record(cluster, LOG_READ_STAT, queue->log, queue->cursor, &found);
		if (rc == VERDICT_WAIT) {
			cluster->queues.dispatch.awaits_lookup = true;
			return rc;
		}
		queue->delay.offset = queue->cursor;
		queue->delay.time_ns = rc == 0 ? found.record.time_ns : log->time_ns;
	}
	return is_old(cluster, queue->delay.time_ns, delay_ns) ? 0 : -EAGAIN;
}
