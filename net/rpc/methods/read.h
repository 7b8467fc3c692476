/* read: does one service_read for a client, within the memory budget for answers. Read, GetKey and ListKeys use it. */
#ifndef CLOG_NET_RPC_METHODS_READ_H
#define CLOG_NET_RPC_METHODS_READ_H

#include "net/rpc/private.h"

/* The call->state of Read, GetKey and ListKeys. */
struct read {
	/* Set by the method. */
	struct service_read read;
	uint64_t least_offset; /* wait until this member has the log up to this offset */
	bool attributes;       /* the client supports record attributes */
	uint32_t limit;        /* ListKeys: the most keys to return */
	/* Sends the answer, after the read has succeeded or has found that a key has no value. */
	void (*give)(struct call *call);
	/* Private. */
	struct service_command command;
	struct service_watch watch;
	bool waits;    /* waiting for an answer from the service */
	bool watching; /* waiting for more records */
	bool told_end; /* the leader has confirmed that least_offset is not past the log's end */
};

/* Copies the read's key and prefix, which point into the request. Returns false if it has failed the call. */
bool read_save_keys(struct call *call);
/* Reads and answers, as soon as there is output space and this member has the log up to least_offset. */
void read_serve(struct call *call);

/* The fields of a struct method that all reads share: everything but `path` and `message`. */
#define READ_METHOD                                                                                                    \
	.leave = METHOD_LOG, .action = AUTH_READ, .timeout_ms = RPC_ANSWER_MS, .state_size = sizeof(struct read),      \
	.more = read_more, .drain = read_drain, .stop = read_stop
void read_more(struct call *call);
void read_drain(struct call *call);
void read_stop(struct call *call);

#endif
