/* Finds a log's first record at or after a time, by binary search.
 *
 * If timestamps have jumped forward and back, or a record is unreadable, the result is too early, never too late. */
#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>

struct seek {
	struct cluster *cluster;
	struct service_read *asked, probe;
	uint64_t low, position; /* all records below `low` are too old; `position` is where that record begins */
	uint64_t high;
};

static void take(struct seek *seek, int status)
{
	const struct service_read *probe = &seek->probe;
	if (status == 0 && probe->record.time_ns < seek->asked->time_ns) {
		seek->low = probe->offset + 1;
		seek->position = probe->record_position + probe->record.size + probe->record.newline;
	} else if (status == 0 || status == -EIO) {
		seek->high = probe->offset;
	} else if (status != -ESTALE) {
		seek->asked->status = status;
	}
}

static void probed(struct service_read *probe, void *arg);

/* Continues the search. Returns SERVICE_PENDING while a read runs, or SERVICE_DONE after freeing `seek`. */
static int go_on(struct seek *seek)
{
	struct service *service = &seek->cluster->service;
	struct service_read *asked = seek->asked;
	struct service_log log;
	while (asked->status == 0) {
		if (!served_log(seek->cluster, asked->log, &log)) {
			asked->status = -EIDRM;
			break;
		}
		if (seek->low <= log.first_offset) {
			seek->low = log.first_offset;
			seek->position = log.stream_begin;
		}
		if (seek->low >= seek->high)
			break;
		seek->probe = (struct service_read){.kind = SERVICE_POSITION,
		                                    .log = asked->log,
		                                    .offset = seek->low + (seek->high - seek->low) / 2};
		const int rc = service_read(service, &seek->probe, probed, seek);
		if (rc == SERVICE_PENDING)
			return rc;
		if (rc == SERVICE_DONE)
			service_read_end(service, &seek->probe);
		take(seek, rc < 0 ? rc : seek->probe.status);
	}
	asked->record = (struct service_record){.offset = seek->low};
	asked->record_position = seek->position;
	free(seek);
	return SERVICE_DONE;
}

static void probed(struct service_read *probe, void *arg)
{
	struct seek *seek = arg;
	struct service_read *asked = seek->asked;
	service_read_end(&seek->cluster->service, probe);
	take(seek, probe->status);
	if (go_on(seek) == SERVICE_DONE)
		asked->cb(asked, asked->arg);
}

int seek_op(struct cluster *cluster, struct service_read *asked)
{
	struct service_log log;
	if (!served_log(cluster, asked->log, &log))
		return served_absence(cluster, asked->log);
	struct seek *seek = malloc(sizeof *seek);
	if (seek == NULL)
		return -ENOMEM;
	*seek = (struct seek){cluster, asked, .low = log.first_offset, .position = log.stream_begin,
	                      .high = log.next_offset};
	return go_on(seek);
}
