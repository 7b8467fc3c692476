/* changes: tracks the changes that a Watch call has yet to report, for logs other than the default one.
 *
 * Watches of all logs share one copy of the table of logs, in which each row has the version of its last change. A
 * watch scans it in passes, one page per message, and itself stores only one bit per slot. A commit updates only the
 * rows that it may have changed, and a pass skips unchanged blocks of rows, so neither costs more with more logs. */
#ifndef CLOG_NET_RPC_METHODS_CHANGES_H
#define CLOG_NET_RPC_METHODS_CHANGES_H

#include "net/rpc/methods/list.h"
#include "net/rpc/private.h"

/* One watch's progress. All zeros means that it watches no log. */
struct changes {
	bool begun;     /* the first report was made */
	uint64_t entry; /* the service's logs_entry when the last pass began */
	/* For a watch of one log. */
	char name[SERVICE_LOG_NAME_SIZE];
	struct service_log told; /* the log as last reported; id 0: it does not exist, or is hidden from the caller */
	/* For a watch of all logs. */
	bool all, long_names;
	struct call *call;
	struct changes *next, **place; /* among the table's watches */
	bool hides;                    /* the caller lacked a right on some log since the last pass that rechecked */
	bool rechecks;         /* this pass checks the rights on all logs, because the access rules have changed */
	uint32_t slot;         /* the slot at which the current pass continues; 0: no pass is running */
	uint64_t since, until; /* the table's version at the start of the last complete pass, and of this one */
	uint8_t shown[SERVICE_LOG_SLOTS / 8];
};

struct changes_report {
	Clog__V1__LogChanges message;
	struct list_page page;
	uint32_t vacated[LIST_PAGE_COUNT];
};

/* Whether two states of a log are equal in every field whose change a watcher must be sent. */
bool changes_same_log(const struct service_log *a, const struct service_log *b);
/* Begins to watch the logs that the request names. Returns false if it has finished the call with an error. */
bool changes_start(struct changes *changes, struct call *call, const Clog__V1__WatchRequest *request);
void changes_stop(struct changes *changes, struct rpc *rpc);
/* Builds the next report, which the caller must send. Returns false if there is nothing new. */
bool changes_next(struct changes *changes, const struct call *call, struct changes_report *report);
/* Looks for changes that the service does not announce in a part of the table, and for new access rules. */
void changes_tick(struct rpc *rpc);

#endif
