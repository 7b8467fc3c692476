/* Decides when a worker that uses takes without --follow is done. It waits for records that other workers have, for
 * retries and for the reader's delay. It does not wait for a due time or for the end of a `release TIME`. */
#include "cmd/consume/job.h"

#include "base/clock/clock.h"
#include "cmd/tool/remote.h"

#include <sys/param.h>

static bool is_for_later(const struct service_failing *row, uint64_t now_ns)
{
	return row->next_ns > now_ns && (row->cause == SERVICE_CAUSE_RELEASE || row->cause == SERVICE_CAUSE_DUE ||
	                                 row->cause == SERVICE_CAUSE_DUE_AT);
}

/* Counts the waiting records between `from` and source->end. Returns false if the listing fails, or if one of them is
 * worth waiting for because it is not postponed to a future time. */
static bool count_later(struct jobs *jobs, uint64_t from, uint64_t *count)
{
	const struct jobs_source *source = jobs->source;
	struct service_failing *const rows = service_shared_rows()->failing;
	for (*count = 0; *source->stop_signal == 0; from = rows[SERVICE_FAILING_MAX - 1].offset + 1) {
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
			if (rows[i].offset < from || !is_for_later(&rows[i], now_ns)) {
				jobs->taking.awaited = rows[i].offset;
				return false;
			}
		*count += i;
		if (i < SERVICE_FAILING_MAX)
			return true;
	}
	return false;
}

static bool none_is_in_hand(const struct jobs_source *source)
{
	struct service_holder *const rows = service_shared_rows()->holders;
	struct service_command command = {
		.kind = SERVICE_FIND_HOLDERS, .log = source->reader.log, .reader = source->reader.id, .holders = rows};
	return remote_command(source->remote, &command) == 0 &&
	       (command.holder_count == 0 || rows[0].offset >= source->end);
}

/* Whether all unfinished records below source->end are postponed. First checks from the record that blocked the last
 * check, which most likely still does. Ignores the reader's count `waiting`, which a full disk may keep at 0.
 *
 * `handled` may include records past the end. But new records are delivered in order, so then all below the end have
 * been delivered, and any that is neither done nor waiting is with a worker. */
static bool is_rest_for_later(struct jobs *jobs, uint64_t handled, uint64_t span)
{
	uint64_t later;
	if (jobs->taking.awaited != 0 && !count_later(jobs, jobs->taking.awaited, &later))
		return false;
	jobs->taking.awaited = 0;
	return count_later(jobs, 0, &later) && later > 0 && handled + later >= span && none_is_in_hand(jobs->source);
}

bool job_end_is_reached(struct jobs *jobs)
{
	const struct jobs_source *source = jobs->source;
	struct service_reader reader;
	if (jobs->kind->find_reader(jobs, &reader) != 0)
		return false;
	const uint64_t first = MAX(reader.offset, remote_log(source->remote).first_offset);
	return reader.paused || first >= source->end || is_rest_for_later(jobs, reader.handled, source->end - first);
}
