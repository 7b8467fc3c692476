/* A reader's delay=. Records go out in the order of their times, so only the one at the cursor is checked, and those
 * after it cost nothing.
 *
 * The age of a record of this term goes by the monotonic clock, and that of an earlier one by the time of day. A clock
 * that was far ahead must not hold records back for good, so they are also old enough once this leader has known of
 * them for the whole delay. A record that cannot be read always waits that long. */
#include "cluster/queue/ticket.h"

#include <errno.h>

#define TIME_UNKNOWN UINT64_MAX

int delay_check(struct queue *queue, uint64_t now_ms)
{
	struct cluster *cluster = queue->cluster;
	const int64_t delay_ms = queue->agenda.rule.delay_ms;
	if (delay_ms == 0 || MUTANT(DELAY_IGNORED))
		return 0;
	const struct service_log *log = &catalog_row(&cluster->logs.served, queue->log)->log;
	struct log_record *record = &queue->delay.record;
	if (queue->cursor >= queue->delay.end) {
		queue->delay.end = log->next_offset;
		queue->delay.end_ms = now_ms;
	}
	if (now_ms - queue->delay.end_ms > (uint64_t)delay_ms)
		return 0;
	if (record->time_ns == 0 || queue->delay.offset != queue->cursor) {
		struct lookup_answer found;
		const int rc = lookup_record(cluster, LOG_READ_STAT, queue->log, queue->cursor, &found);
		if (rc == VERDICT_WAIT) {
			cluster->queues.dispatch.awaits_lookup = true;
			return rc;
		}
		queue->delay.offset = queue->cursor;
		*record = rc == 0 ? found.record : (struct log_record){.time_ns = TIME_UNKNOWN};
	}
	if (record->time_ns == TIME_UNKNOWN)
		return -EAGAIN;
	const int64_t appended_ms = record->term == cluster->term
	                                    ? clock_proposed_ms(cluster, record->entry, record->time_ns)
	                                    : (int64_t)(record->time_ns / NS_PER_MS) + 1 - queue->agenda.rule.skew_ms;
	return appended_ms + delay_ms <= (int64_t)now_ms ? 0 : -EAGAIN;
}
