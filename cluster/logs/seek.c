/* Finds a log's first record at or after a time, by binary search.
 *
 * If timestamps have jumped forward and back, the result is too early, never too late. An unreadable record may lie on
 * either side of the time, so the search tries below it, and then above. It fails with -EIO unless it finds a readable
 * record on both sides of the border: a guess would cut a period short. */
#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>

struct seek {
	struct cluster *cluster;
	struct service_read *asked, probe;
	uint64_t low, high; /* the records that are still to be searched */
	uint64_t position;  /* the end of the last record that is known to be too old */
	uint64_t limit;     /* the first record that is known not to be; above `high` if that one is unreadable */
	bool is_hidden;     /* the records just below `low` are unreadable, and may include the one that is sought */
};

static void take(struct seek *seek, int status)
{
	const struct service_read *probe = &seek->probe;
	if (status == 0 && probe->record.time_ns < seek->asked->time_ns) {
		seek->low = probe->offset + 1;
		seek->position = probe->record_position + probe->record.size + probe->record.newline;
		seek->is_hidden = false;
	} else if (status == 0) {
		seek->high = seek->limit = probe->offset;
	} else if (status == -EIO && seek->is_hidden) {
		seek->low = probe->offset + 1;
	} else if (status == -EIO) {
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
			seek->is_hidden = false;
		}
		if (seek->low >= seek->high && seek->high < seek->limit) {
			seek->is_hidden = seek->low == seek->high; /* or a trim has removed the unreadable record */
			seek->low += seek->is_hidden;
			seek->high = seek->limit;
		}
		if (seek->low >= seek->high) {
			asked->status = seek->is_hidden ? -EIO : 0;
			break;
		}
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
	const uint64_t high = asked->time_ns > 0 ? log.next_offset : log.first_offset; /* no record is older than 0 */
	*seek = (struct seek){cluster, asked, .low = log.first_offset, .high = high, .position = log.stream_begin,
	                      .limit = high};
	return go_on(seek);
}
