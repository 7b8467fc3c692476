/* retries: adds a log's failed jobs to the backup of a client below SERVICE_AGENDA_LEVEL, which can store them only as
 * marks.
 *
 * The jobs are fetched from the leader first, and then added to an answer to SERVICE_FIND_READERS, whose offsets and
 * marks show which are still unfinished. That answer keeps all its own marks, and the jobs fill the remaining space. */
#ifndef CLOG_NET_RPC_METHODS_RETRIES_H
#define CLOG_NET_RPC_METHODS_RETRIES_H

#include "base/buffer/buffer.h"
#include "service/readers/queue.h"

struct call;

/* The failed jobs that are being collected for an old client's backup. Private; initialize it with zeros. */
struct retries {
	bool incomplete;   /* some jobs were not fetched, or did not fit into the answer */
	struct call *call; /* NULL until fetching begins */
	void (*ask_again)(struct call *call);
	struct service_command find;
	struct service_reader reader; /* the reader whose jobs are being fetched */
	uint64_t until_ms;
	struct buffer marks; /* the jobs fetched so far, as struct service_reader_mark */
};

/* Adds the failed jobs to the marks of a call's answer, and warns if the backup is incomplete. Returns false if they
 * must be fetched first. It then calls ask_again later, unless the call is done, and releases the call. */
bool retries_complete(struct retries *retries, struct call *call, struct service_command *answer,
                      void (*ask_again)(struct call *call));
void retries_finish(struct retries *retries);

#endif
