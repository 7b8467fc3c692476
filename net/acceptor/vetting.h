/* vetting: holds a local user's connection back until errands have checked whether its process can see the member's
 * data folder, and have looked up the user's name. The handshake's timeout limits the wait. */
#ifndef CLOG_NET_ACCEPTOR_VETTING_H
#define CLOG_NET_ACCEPTOR_VETTING_H

#include "net/acceptor/acceptor.h"

/* Call this for each newly accepted client. For a local socket, it sets client->sight before the channel opens. */
void vetting_start(struct acceptor_client *client, struct channel *channel);
/* Cancels any checks that are still running for the client. */
void vetting_stop(struct acceptor_client *client);

#endif
