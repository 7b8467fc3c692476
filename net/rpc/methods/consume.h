/* consume: sends a log's records to a client, for Consume, ConsumeStream and ConsumeReader. */
#ifndef CLOG_NET_RPC_METHODS_CONSUME_H
#define CLOG_NET_RPC_METHODS_CONSUME_H

#include "net/rpc/private.h"
#include "service/cursor.h"

/* The first thing in call->state. */
struct consume {
	struct service_cursor cursor;
	struct service_command command;
	struct service_watch watch;
	uint64_t credit;     /* how many more may be sent */
	uint64_t skipped_to; /* where it last went on after a trim */
	/* The cursor has moved past a record that was sent, or past trimmed ones. It may be moved further. Optional. */
	void (*moved)(struct call *call, bool sent);
	bool streams;
	bool skips;    /* trimmed records are no error */
	bool waits;    /* for an answer of the service */
	bool watching; /* for more records */
	bool awaited;  /* of Consume: the log's end is past the offset, by the leader's word; it will be here soon */
};

/* Sets the cursor up, once the call's log is found. */
void consume_start(struct call *call, uint64_t offset);
/* Sends records while there is credit and room, and waits for more. */
void consume_serve(struct call *call);
void consume_stop(struct call *call);

#endif
