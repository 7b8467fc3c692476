/* batches: a client's appends. batches.c gathers and sends them, and layout.c lays one batch out as a message. */
#ifndef CLOG_CLIENT_BATCHES_H
#define CLOG_CLIENT_BATCHES_H

#include "service/backlog.h"
#include "service/service.h"

struct batch;
struct client;

struct batches {
	struct batch *waiting, **waiting_last;
	struct batch *under_way, **under_way_last; /* oldest first */
	size_t under_way_count;
	struct service_backlog backlog;
	uint64_t answered_ms;  /* when the last one was, or the session was opened */
	uint64_t session_term; /* in which the session was opened, or else got its first batch; 0: not known yet */
	uint64_t second_size;  /* bytes that the link carries in a second, at least, judging by the last answer */
	uint64_t old_term;     /* a term whose leader does not know SERVICE_AFTER_PREVIOUS */
	struct batch *newest[SERVICE_LOG_SLOTS]; /* by its log's slot, while it waits and was never sent */
};

void batches_init(struct client *client);
int batches_append(struct service *service, struct service_append *append, const struct service_batch *records);
/* Sends what waits, as far as it may be sent now. */
void batches_turn(struct client *client);
void batches_tick(struct client *client, uint64_t now_ms);
/* Refuses all that was not sent. */
void batches_refuse(struct client *client, int status);

#endif
