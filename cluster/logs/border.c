/* Chooses where a log begins after a trim or compaction, so that the files in parts/ (fs/files/parts.c) stay whole. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#define PARTS_PER_TRIM 256u /* bounds the search for a part's beginning; the next trim continues it */

int border_find_position(struct cluster *cluster, struct control *control, const struct service_log *log)
{
	struct lookup_answer found;
	struct service_log served;
	if (control->offset == log->first_offset || control->offset == log->next_offset) {
		control->position = control->offset == log->first_offset ? log->stream_begin : log->stream_end;
		return 0;
	}
	/* The record is not applied yet, so ignore the command; its sender will repeat it. */
	if (!served_log(cluster, control->log, &served) || control->offset > served.next_offset)
		return VERDICT_IGNORE;
	control->position = served.stream_end;
	if (control->offset == served.next_offset)
		return 0;
	const int rc = lookup_record(cluster, LOG_READ_STAT, control->log, control->offset, &found);
	control->position = found.position;
	return rc;
}

/* Moves a trim back to the last record that begins a part by size: the one that contains a multiple of
 * SERVICE_PART_SIZE. That may be the trim's own record. Without one, the offset becomes 0. */
static int round_to_part(struct cluster *cluster, struct control *control, const struct service_log *log)
{
	struct service_log served = {0};
	served_log(cluster, log->id, &served);
	uint64_t border = (control->position + SERVICE_RECORD_SIZE_MAX) / SERVICE_PART_SIZE * SERVICE_PART_SIZE;
	for (; border > log->stream_begin; border -= SERVICE_PART_SIZE) {
		struct lookup_answer found;
		if (border >= served.stream_end)
			continue;
		const int rc = lookup_record(cluster, LOG_READ_LOCATE, log->id, border, &found);
		if (rc != 0)
			return rc;
		if (found.record.offset <= control->offset) {
			control->offset = found.record.offset;
			control->position = found.position;
			return 0;
		}
	}
	control->offset = 0;
	return 0;
}

/* Moves the trim forward to the first record that is span_ns younger, which begins the next part, if that is below the
 * offset `end`. Returns 1 if it did, otherwise as lookup_record. */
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

/* Moves a trim forward over parts that ended by age, to the last part that begins at or below the offset `limit`. */
static int advance(struct cluster *cluster, struct control *trim, const struct service_log *log, uint64_t limit)
{
	const uint64_t span_ns = service_part_span_ns(log);
	struct service_log served;
	if (span_ns == 0 || !served_log(cluster, log->id, &served))
		return 0;
	const uint64_t end = limit < served.next_offset ? limit + 1 : served.next_offset;
	int rc = 1;
	for (unsigned i = 0; i < PARTS_PER_TRIM && rc == 1 && trim->position < served.stream_end; i++)
		rc = pass_part(cluster, trim, span_ns, end);
	return rc == 1 ? 0 : rc;
}

int border_round(struct cluster *cluster, struct control *trim, const struct service_log *log)
{
	const uint64_t asked = trim->offset;
	if (!log->whole_parts || asked >= log->next_offset)
		return 0;
	const int rc = round_to_part(cluster, trim, log);
	if (trim->offset <= log->first_offset) {
		trim->offset = log->first_offset;
		trim->position = log->stream_begin;
	}
	return rc == 0 ? advance(cluster, trim, log, asked) : rc;
}

int border_trim(struct cluster *cluster, struct control *control, const struct service_log *log, bool found)
{
	if (control->offset <= log->first_offset)
		return 0;
	control->type = CONTROL_TRIM_LOG;
	int rc = found ? 0 : border_find_position(cluster, control, log);
	if (rc == 0 && control->position < log->stream_end) /* a trim of all bytes needs no rounding */
		rc = border_round(cluster, control, log);
	/* Even if no whole part can be trimmed, older records that compaction has spared still can. */
	return rc == 0 && control->offset > service_log_start(log) ? propose_control(cluster, control) : rc;
}

bool border_is_beyond_cap(const struct service_log *log)
{
	/* If the settings make it certain that the cap will be hit, act at three quarters, before writers fail. */
	const bool certain = log->retain_ns == 0 && log->cap <= SERVICE_PART_SIZE + log->retain_bytes + log->kept_size;
	return log->cap != 0 && service_log_size(log) >= log->cap - (certain ? log->cap / 4 : 0);
}

void border_report_cut(const struct service_log *log, uint64_t offset)
{
	observe_event(OBSERVE_WARNING, "part_cut", OBSERVE_TEXT("log", log->name), OBSERVE_NUMBER("offset", offset));
}
