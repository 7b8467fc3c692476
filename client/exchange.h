/* exchange: one call on one connection. */
#ifndef CLOG_CLIENT_EXCHANGE_H
#define CLOG_CLIENT_EXCHANGE_H

#include "base/channel/framing.h"
#include "client/denial.h"
#include "client/outcome.h"

struct client;
struct server;
struct exchange;

struct exchange_kind {
	const char *path;
	const char *older;      /* describes the versions that lack this method, for the user; NULL: all have it */
	bool sends;             /* it has no body, but any number of messages, by exchange_send */
	size_t answer_size_max; /* bytes of a message from the server */
	/* A message has come, borrowed for the call. NULL: there is to be one, which waits in the exchange until its
	 * end. */
	void (*message)(struct exchange *exchange, const void *data, size_t size);
	/* It is over; its outcome says how. It may be started anew. */
	void (*ended)(struct exchange *exchange);
};

/* In the owner's memory, all zero at first. */
struct exchange {
	const struct exchange_kind *kind;
	struct client *client;
	struct server *server;               /* NULL: it is not under way there */
	struct exchange *next, **place;      /* in server->exchanges */
	struct exchange *ripe, **ripe_place; /* in client->ripe, when something is to be told; else place is NULL */
	int32_t stream;
	const unsigned char *body; /* the message with its head, borrowed until the end */
	size_t body_size, body_given;
	uint64_t begun_ms;
	struct framing input, output;
	bool sent_all; /* of one that sends */
	bool is_owed;  /* set by its owner: the end of this stream would leave an outcome unknown */
	bool closed;   /* the end is to be told */
	struct outcome outcome;
	struct denial denial;
};

/* Begins a call at a server that is open. -ENOMEM, -EHOSTUNREACH (the server takes no more). timeout_ms 0: none. */
int exchange_start(struct exchange *exchange, const struct exchange_kind *kind, struct server *server,
                   const unsigned char *body, size_t body_size, uint64_t timeout_ms);
/* Sends a copy of a message with its head; size 0 closes this side of the call. Without memory the call breaks. */
void exchange_send(struct exchange *exchange, const void *data, size_t size);
/* Whether it was started and its end was not told yet. */
bool exchange_active(const struct exchange *exchange);
/* Whether all of it was given away, so that the server may have it. */
bool exchange_sent(const struct exchange *exchange);
/* Ends it without a word. */
void exchange_cancel(struct exchange *exchange);
/* Frees what it holds; not under way. */
void exchange_finish(struct exchange *exchange);
/* The one message of a call that has ended well. -EPROTO where there is not just one. Borrowed. */
int exchange_answer(const struct exchange *exchange, const unsigned char **data, size_t *size);
/* What frames.c tells of it: bytes have come; its stream is over, by an error of HTTP/2's or none. */
void exchange_data(struct exchange *exchange, const void *data, size_t size);
void exchange_closed(struct exchange *exchange, uint32_t error);
/* Its connection is over. */
void exchange_broken(struct exchange *exchange, const struct clog_error *cause);
/* Makes its failure, at the server with that serial, the client's cause. */
void exchange_say(const struct exchange *exchange, uint64_t server);
/* Has exchanges_settle look at it, unless it waits in client->denied. */
void exchange_ripen(struct exchange *exchange);
/* Tells what is to be told. */
void exchanges_settle(struct client *client);

#endif
