#include "cmd/daemon/open_files.h"

#include "base/channel/channel.h"
#include "base/observe/observe.h"
#include "cluster/cluster.h"

#include <stdint.h>
#include <sys/resource.h>

#define RESERVED (CLUSTER_LOG_DESCRIPTORS + CLUSTER_PEER_DESCRIPTORS)
#define WANTED (RESERVED + CHANNELS_DESCRIPTORS)
static_assert(CHANNELS_LENT_DESCRIPTORS <= CLUSTER_PEER_DESCRIPTORS, "clients never get the log's descriptors");

static void tell_refused(uint64_t count)
{
	observe_event(OBSERVE_WARNING, "connections_refused", OBSERVE_NUMBER("count", count),
	              OBSERVE_TEXT("reason", "too many open files; raise the limit (ulimit -n, LimitNOFILE=)"));
}

void open_files_prepare(void)
{
	struct rlimit limit;
	channels_spare(NULL, RESERVED);
	channels_tell_refused(tell_refused);
	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return;
	limit.rlim_cur = limit.rlim_max;
	if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
		getrlimit(RLIMIT_NOFILE, &limit);
	if (limit.rlim_cur < WANTED)
		observe_event(OBSERVE_WARNING, "few_open_files", OBSERVE_NUMBER("limit", limit.rlim_cur),
		              OBSERVE_NUMBER("wanted", WANTED),
		              OBSERVE_TEXT("reason", "raise the limit (ulimit -n, LimitNOFILE=)"));
}
