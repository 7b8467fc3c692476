/* Some clients, such as kafkajs, join again whenever the coordinator changes, and forget their positions. In a
 * partition without a committed offset they then ask for "latest" once more, and would skip the records that arrived
 * since their last read.
 *
 * So they get the first record since their group began to read. That holds only for a group that this coordinator has
 * just loaded, on the connection that has just received an assignment, and for partitions in which the group has no
 * offset. A group that never commits would read everything again, so the result goes back by at most one rebalance
 * timeout. */
#include "net/kafka/groups/coordinator.h"

#include "base/clock/clock.h"
#include "service/readers/readers.h"

#include <stdio.h>
#include <sys/param.h>

#define MS_NS UINT64_C(1000000)

void coordinator_note_sync(struct request *request, const char *name, const struct group_member *member)
{
	struct group *group = group_find(&request->kafka->coordinator->table, name);
	struct connection_rejoin *rejoin = &request->connection->rejoin;
	const uint64_t now_ms = listener_now(request->kafka);
	/* A client that has restarted meanwhile waits for its old session to end, and then for the other members. */
	if (group->loaded_ms != 0 && group->reading_ns != 0 &&
	    now_ms < group->loaded_ms + member->session_ms + member->rebalance_ms) {
		*rejoin = (struct connection_rejoin){now_ms + member->session_ms, group->reading_ns,
		                                     member->rebalance_ms * MS_NS};
		snprintf(rejoin->name, sizeof rejoin->name, "%s", name);
		return;
	}
	rejoin->until_ms = 0;
	/* The Raft entry with these assignments comes later, so no record after it has an earlier time. */
	if (group->unsaved)
		group->reading_ns = clock_ns(CLOCK_REALTIME);
}

bool coordinator_latest_since(const struct request *request, const struct service_log *log, uint64_t *time_ns)
{
	const struct connection_rejoin *rejoin = &request->connection->rejoin;
	struct service_reader reader;
	*time_ns = MAX(rejoin->since_ns, log->time_ns - MIN(log->time_ns, rejoin->span_ns));
	return listener_now(request->kafka) < rejoin->until_ms && log->time_ns >= rejoin->since_ns &&
	       service_reader_find(request->kafka->service, log->id, rejoin->name, &reader) != 0;
}
