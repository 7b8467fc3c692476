/* retries: the failed jobs of a log for a backup below SERVICE_AGENDA_LEVEL, which knows them only as failed marks.
 *
 * They are fetched from the leader first, and then added to an answer to SERVICE_FIND_READERS, whose places and marks
 * decide which of them are still open. The marks of that answer all stay, and the jobs get the room that is left. */
#ifndef CLOG_NET_RPC_METHODS_RETRIES_H
#define CLOG_NET_RPC_METHODS_RETRIES_H

#include "base/buffer/buffer.h"
#include "service/readers/queue.h"

struct call;

/* Private, and all zeros at first. */
struct retries {
	bool incomplete;   /* some were not fetched, or found no room */
	struct call *call; /* NULL until they are fetched */
	void (*ask_again)(struct call *call);
	struct service_command find;
	struct service_reader reader; /* that is being asked about */
	uint64_t until_ms;
	struct buffer marks; /* as struct service_reader_mark */
};

/* Adds them to the marks of a call's answer, and warns of what the backup lacks. False if they have to be fetched
 * first: then it calls ask_again later, unless the call is done, and releases the call. */
bool retries_complete(struct retries *retries, struct call *call, struct service_command *answer,
                      void (*ask_again)(struct call *call));
void retries_finish(struct retries *retries);

#endif
