/* read: one service_read for a client, within the answers' budget. Read, GetKey and ListKeys share it. */
#ifndef CLOG_NET_RPC_METHODS_READ_H
#define CLOG_NET_RPC_METHODS_READ_H

#include "net/rpc/private.h"

/* call->state. */
struct read {
	/* Set by the method. */
	struct service_read read;
	uint64_t least_offset; /* up to where the log has to be here */
	bool attributes;       /* the client knows them */
	uint32_t limit;        /* of the keys in a listing */
	/* Answers the call from a read that has succeeded, or has found that a key has no value. */
	void (*give)(struct call *call);
	/* Private. */
	struct service_command command;
	struct service_watch watch;
	bool waits;    /* for an answer of the service */
	bool watching; /* for more records */
	bool told_end; /* least_offset is not past the log's end, by the leader's word */
};

/* Replaces the read's key and prefix, which point into the message, with copies. False: the call is finished. */
bool read_save_keys(struct call *call);
/* Reads as soon as there is room and the log is here, and answers. */
void read_serve(struct call *call);

/* All of a method but its path and its message. */
#define READ_METHOD                                                                                                    \
	.leave = METHOD_LOG, .action = AUTH_READ, .timeout_ms = RPC_ANSWER_MS, .begin = read_begin,                    \
	.more = read_more, .drain = read_drain, .stop = read_stop, .finish = read_finish
int read_begin(struct call *call);
void read_more(struct call *call);
void read_drain(struct call *call);
void read_stop(struct call *call);
void read_finish(struct call *call);

#endif
