/* claims: a client's holds on readers (service/readers/readers.h). A part of private.h. */
#ifndef CLOG_CLIENT_CLAIMS_H
#define CLOG_CLIENT_CLAIMS_H

#include "service/readers/readers.h"

struct client;

struct claims {
	struct claim *first;
	struct pool pool;  /* one unit for each claim */
	uint64_t close_ms; /* until when a closing client waits for its releases; 0: it is not closing */
};

int claims_hold(struct service *service, struct service_hold *hold);
void claims_acknowledge(struct service *service, struct service_hold *hold, uint64_t offset);
void claims_commit(struct service *service, struct service_hold *hold);
void claims_check(struct service *service, struct service_hold *hold);
void claims_busy(struct service *service, struct service_hold *hold, bool busy);
uint64_t claims_unhandled(struct service *service, const struct service_hold *hold, uint64_t offset, uint64_t *end);
void claims_release(struct service *service, struct service_hold *hold, bool stay);
/* Renews holds, and suspends those that were not renewed in time. */
void claims_tick(struct client *client, uint64_t now_ms);
/* Ends all holds. False while a server has yet to learn of a release: call it again later. */
bool claims_close(struct client *client);

#endif
