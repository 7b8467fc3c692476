/* changes: what a Watch has yet to report of the logs besides the default one.
 *
 * Watches of all logs share one copy of the table, in which each row has the version of its last change. A watch goes
 * over it in passes, a page per message, and itself keeps only a bit per slot. */
#ifndef CLOG_NET_RPC_METHODS_CHANGES_H
#define CLOG_NET_RPC_METHODS_CHANGES_H

#include "net/rpc/methods/list.h"
#include "net/rpc/private.h"

/* All zero: no log is watched. */
struct changes {
	bool begun;     /* something was reported */
	uint64_t entry; /* logs_entry when the last pass began */
	/* One log. */
	char name[SERVICE_LOG_NAME_SIZE];
	struct service_log told; /* id 0: it does not exist, or is hidden */
	/* All logs. */
	bool all, long_names;
	uint32_t slot;         /* where the pass goes on; 0: none is under way */
	uint64_t since, until; /* the table's versions when the last complete pass and this one began */
	uint8_t shown[SERVICE_LOG_SLOTS / 8];
};

struct changes_report {
	Clog__V1__LogChanges message;
	struct list_page page;
	uint32_t vacated[LIST_PAGE_COUNT];
};

/* Whether a watcher that knows one needs no report of the other. */
bool changes_same_log(const struct service_log *a, const struct service_log *b);
/* Begins to watch what the request names. False: the call was finished. */
bool changes_start(struct changes *changes, struct call *call, const Clog__V1__WatchRequest *request);
void changes_stop(struct changes *changes, struct rpc *rpc);
/* Makes the next report, which the caller must send. False: there is nothing new. */
bool changes_next(struct changes *changes, const struct call *call, struct changes_report *report);
/* Catches up on changes that came too fast, and on those of the access rules. */
void changes_tick(struct rpc *rpc);

#endif
