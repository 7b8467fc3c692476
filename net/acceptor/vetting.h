/* vetting: keeps a local user's connection from opening until errands have found out whether its process sees the
 * member's folder, and what the user is called. It stays a stranger meanwhile, which limits the wait. */
#ifndef CLOG_NET_ACCEPTOR_VETTING_H
#define CLOG_NET_ACCEPTOR_VETTING_H

#include "net/acceptor/acceptor.h"

/* For each client that was just accepted. Sets its `sight` before the channel opens. */
void vetting_start(struct acceptor_client *client, struct channel *channel);
/* The client leaves. */
void vetting_stop(struct acceptor_client *client);

#endif
