/* refresh: a client's rounds of service/refresh.h. A part of private.h. */
#ifndef CLOG_CLIENT_REFRESH_H
#define CLOG_CLIENT_REFRESH_H

#include <stddef.h>
#include <stdint.h>

struct client;
struct service;

struct client_refresh {
	uint64_t led_ms;   /* when a leader was last known, and the client was not behind */
	uint64_t round_ms; /* when the last round began */
	size_t questions;  /* of that round, without an answer yet */
};

/* The service's `refresh`. */
int refresh_prepare(struct service *service);
/* Ends and begins rounds. Answers all refreshes once there is a client_refusal. */
void refresh_turn(struct client *client);

#endif
