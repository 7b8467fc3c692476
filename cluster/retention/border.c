/* The parts of a log that begin by age (service_part_span_ns), as a trim needs them. fs/files/parts.c shows the same
 * ones. */
#include "cluster/state.h"

#define PARTS_PER_TRIM 256u /* so that the search has a bound; the next trim goes on */

/* Moves the trim to the beginning of the next part, if that is below the offset end. Returns 1 if it did, else as
 * lookup_record. */
static int pass_part(struct cluster *cluster, struct control *trim, uint64_t span_ns, uint64_t end)
{
	struct lookup_answer first, probe;
	int rc = lookup_record(cluster, LOG_READ_LOCATE, trim->log, trim->position, &first);
	if (rc != 0)
		return rc;
	uint64_t low = first.record.offset + 1, high = end, position = 0;
	while (low < high) {
		const uint64_t middle = low + (high - low) / 2;
		rc = lookup_record(cluster, LOG_READ_STAT, trim->log, middle, &probe);
		if (rc != 0)
			return rc;
		if (probe.record.time_ns < first.record.time_ns + span_ns) {
			low = middle + 1;
		} else {
			high = middle;
			position = probe.position;
		}
	}
	if (high == end)
		return 0;
	trim->offset = high;
	trim->position = position;
	return 1;
}

int border_advance(struct cluster *cluster, struct control *trim, const struct service_log *log, uint64_t limit)
{
	const uint64_t span_ns = service_part_span_ns(log);
	struct service_log served;
	if (span_ns == 0 || !served_log(cluster, log->id, &served))
		return 0;
	if (trim->offset <= log->first_offset) {
		trim->offset = log->first_offset;
		trim->position = log->stream_begin;
	}
	const uint64_t end = limit < served.next_offset ? limit + 1 : served.next_offset;
	int rc = 1;
	for (unsigned i = 0; i < PARTS_PER_TRIM && rc == 1 && trim->position < served.stream_end; i++)
		rc = pass_part(cluster, trim, span_ns, end);
	return rc == 1 ? 0 : rc;
}
