/* refresh: a client's rounds of service/refresh.h. A part of private.h. */
#ifndef CLOG_CLIENT_REFRESH_H
#define CLOG_CLIENT_REFRESH_H

#include <stddef.h>
#include <stdint.h>

struct client;
struct service;

struct client_refresh {
	uint64_t led_ms;   /* when a leader was last known, and the client was not behind */
	uint64_t round_ms; /* when the last round of queries began */
	size_t questions;  /* queries of that round that are still unanswered */
};

/* Implements service_ops.refresh: PENDING, or -EHOSTUNREACH if the client is unusable or has long known no leader. */
int refresh_prepare(struct service *service);
/* Ends a finished round of queries to the leader, and begins the next. A client_refusal answers all refreshes. */
void refresh_turn(struct client *client);

#endif
