/* When a worker that takes and does not follow the log is done. It waits for records that other workers have, for
 * retries and for the reader's delay. It does not wait for a due time or for the end of a `release TIME`. */
#include "cmd/consume/job.h"

#include "base/clock/clock.h"
#include "cmd/tool/remote.h"

#include <stdlib.h>
#include <sys/param.h>

static bool is_for_later(const struct service_failing *row, uint64_t now_ns)
{
	return row->next_ns > now_ns && (row->cause == SERVICE_CAUSE_RELEASE || row->cause == SERVICE_CAUSE_DUE ||
	                                 row->cause == SERVICE_CAUSE_DUE_AT);
}

/* Counts the waiting records below the end. False if one of them is not for later, or they cannot be listed. */
static bool count_later(const struct jobs_source *source, struct service_failing *rows, uint64_t *count)
{
	for (uint64_t from = 0; *source->stop_signal == 0; from = rows[SERVICE_FAILING_MAX - 1].offset + 1) {
		struct service_command command = {.kind = SERVICE_FIND_WAITING,
		                                  .log = source->reader.log,
		                                  .reader = source->reader.id,
		                                  .failing = rows,
		                                  .failing_from = from};
		if (remote_command(source->remote, &command) != 0)
			return false;
		const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
		size_t i = 0;
		for (; i < command.failing_count && rows[i].offset < source->end; i++)
			if (rows[i].offset < from || !is_for_later(&rows[i], now_ns))
				return false;
		*count += i;
		if (i < SERVICE_FAILING_MAX)
			return true;
	}
	return false;
}

static bool none_is_in_hand(const struct jobs_source *source, struct service_holder *rows)
{
	struct service_command command = {
		.kind = SERVICE_FIND_HOLDERS, .log = source->reader.log, .reader = source->reader.id, .holders = rows};
	return remote_command(source->remote, &command) == 0 &&
	       (command.holder_count == 0 || rows[0].offset >= source->end);
}

/* `handled` may include records past the end. New records go out in order, so all below the end have gone out then, and
 * one that is neither done nor waiting is in a worker's hand. */
static bool is_rest_for_later(const struct jobs_source *source, const struct service_reader *reader, uint64_t span)
{
	uint64_t later = 0;
	if (reader->waiting == 0 || reader->handled + reader->waiting < span)
		return false;
	union service_rows *rows = malloc(sizeof *rows);
	const bool is = rows != NULL && count_later(source, rows->failing, &later) && later > 0 &&
	                reader->handled + later >= span && none_is_in_hand(source, rows->holders);
	free(rows);
	return is;
}

bool job_end_is_reached(struct jobs *jobs)
{
	const struct jobs_source *source = jobs->source;
	struct service_reader reader;
	if (jobs_find_reader(jobs, &reader) != 0)
		return false;
	const uint64_t first = MAX(reader.offset, remote_log(source->remote).first_offset);
	return reader.paused || first >= source->end || is_rest_for_later(source, &reader, source->end - first);
}
