/* A shipper knows a part by its first offset. If a log comes to begin in the middle of a part, the rest of that part is
 * a new file, and is sent again. */
#include <inttypes.h>

#include "tests/sim/sim.h"

static bool begins_by_size(const struct check_record *record)
{
	const uint64_t border = (record->position + SERVICE_PART_SIZE - 1) / SERVICE_PART_SIZE * SERVICE_PART_SIZE;
	return border < record->position + record->size;
}

static uint64_t span_of(const struct check_log *log)
{
	return service_part_span_ns(&(struct service_log){.whole_parts = true, .retain_ns = log->retain_ns});
}

static bool begins_part(const struct check_log *log, uint64_t offset)
{
	const uint64_t span_ns = span_of(log);
	const struct check_record *head = NULL; /* has the part's first byte */
	bool begins = false;
	for (uint64_t at = log->first_offset; at <= offset; at++) {
		const struct check_record *record = &log->records[at];
		begins = begins_by_size(record) ||
		         (span_ns != 0 && head != NULL && record->time_ns >= head->time_ns + span_ns);
		if (begins || head == NULL)
			head = record->size > 0 ? record : NULL;
	}
	return begins;
}

uint64_t parts_floor(const struct check_log *log, uint64_t offset)
{
	if (!log->whole_parts_asked || offset > log->next_offset)
		return offset;
	/* The record at the offset may have come after the trim. */
	offset -= offset > 0;
	/* Empty records before the log's first byte belong to its first part. */
	const uint64_t begin = check_position(log, log->era.start);
	while (offset > 0 && (!begins_by_size(&log->records[offset]) || log->records[offset].position == begin))
		offset--;
	return offset;
}

/* Whether a slow disk has committed a record much later than its time and its predecessor's suggest. */
static bool is_late(const struct check_log *log, uint64_t offset)
{
	const struct check_record *record = &log->records[offset], *before = record - 1;
	return (record->seen_us - before->seen_us) * 1000 > record->time_ns - before->time_ns + span_of(log);
}

/* Whether a wrong clock has made the times of the log's records go back, or stand still before the offset. */
static bool is_mistimed(const struct sim *sim, const struct check_log *log, uint64_t offset)
{
	const struct check_record *first = &log->records[log->first_offset], *record = &log->records[offset];
	if (!excuses_mistimed(sim, first->entry))
		return false;
	for (uint64_t at = log->first_offset + 1; at < log->next_offset; at++)
		if (log->records[at].time_ns < log->records[at - 1].time_ns)
			return true;
	return (record->seen_us - first->seen_us) * 1000 > record->time_ns - first->time_ns + span_of(log) / 2;
}

/* Retention also counts the records that were not committed yet when it proposed the trim. By now they are. */
static bool is_near_cap(const struct sim *sim, const struct check_log *log, bool by_pass)
{
	const uint64_t size = log->stream_size - check_position(log, log->first_offset);
	return excuses_urged(sim, log, EXCUSES_NEAR_CAP) ||
	       (!by_pass && log->cap != 0 && size >= log->cap - log->cap / 4);
}

void parts_check_cut(struct sim *sim, const struct check_log *log, uint64_t offset, bool by_pass)
{
	if (!check_has_flag(log, SERVICE_WHOLE_PARTS) || offset <= log->first_offset ||
	    check_position(log, offset) == log->stream_size)
		return;
	/* Wrong times may hide the end of a part. And writers who are refused cannot wait for that end. */
	const bool mistimed = log->retain_ns != 0 && (is_mistimed(sim, log, offset) || is_late(log, offset));
	const bool capped = (by_pass || log->retain_bytes != 0) && is_near_cap(sim, log, by_pass);
	const bool judged = !capped && shares_judge(sim, SHARE_PARTS,
	                                            mistimed || (by_pass && excuses_urged(sim, log, EXCUSES_FILLING)));
	if (begins_part(log, offset))
		sim->counts.events[by_pass ? SIM_PART_COMPACTED : SIM_PART_TRIMMED]++;
	else if (judged)
		world_break(&sim->world,
		            "a %s cuts a part of log %td at %" PRIu64 ", so a shipper sends the rest twice",
		            by_pass ? "pass" : "trim", log - sim->check.logs, offset);
}
