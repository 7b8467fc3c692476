/* consume: sends a log's records to a client, for Consume, ConsumeStream and ConsumeReader. */
#ifndef CLOG_NET_RPC_CONSUME_H
#define CLOG_NET_RPC_CONSUME_H

#include "net/rpc/private.h"

/* The first thing in call->state. */
struct consume {
	struct service_read read;
	struct service_command command;
	struct service_watch watch;
	uint64_t offset;     /* of the next record */
	uint64_t credit;     /* how many more may be sent */
	uint64_t skipped_to; /* where it last went on after a trim */
	uint64_t since_ns;
	uint32_t last_size; /* of the last record: a guess at the next ones' */
	bool streams;
	bool seeks;    /* the offset has yet to be found by since_ns */
	bool skips;    /* trimmed records are no error */
	bool damaged;  /* a range has failed, but its first record may be intact */
	bool waits;    /* for an answer of the service */
	bool watching; /* for more records */
	bool awaited;  /* of Consume: the log's end is past the offset, by the leader's word; it will be here soon */
};

/* Sends records while there is credit and room, and waits for more. */
void consume_serve(struct call *call);
void consume_stop(struct call *call);

#endif
