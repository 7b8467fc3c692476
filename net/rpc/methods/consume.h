/* consume: sends a log's records to a client, for Consume, ConsumeStream and ConsumeReader. */
#ifndef CLOG_NET_RPC_METHODS_CONSUME_H
#define CLOG_NET_RPC_METHODS_CONSUME_H

#include "net/rpc/private.h"
#include "service/cursor.h"

/* The state of a call that sends records. It must be the first member of call->state. */
struct consume {
	struct service_cursor cursor;
	struct service_command command;
	struct service_watch watch;
	uint64_t credit; /* how many more records may be sent */
	/* Optional. Called after the cursor has passed a sent record, or trimmed ones. May advance it further. */
	void (*moved)(struct call *call, bool sent);
	bool streams;
	bool skips;    /* skip trimmed records instead of failing, and read kept ones */
	bool waits;    /* waiting for an answer from the service */
	bool watching; /* waiting for more records */
	bool awaited;  /* Consume only: the leader confirmed that the record exists; it will reach this member soon */
};

/* Sets up the cursor. Call it after the call's log was looked up. */
void consume_start(struct call *call, uint64_t offset);
/* Sends records while there is credit and output space, and then waits for more. */
void consume_serve(struct call *call);
void consume_stop(struct call *call);

#endif
