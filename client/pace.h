/* pace: changes the pace of a running Watch, because a new Watch would report all logs again.
 *
 * If the server does not confirm the change, as members of 0.6.0 and older cannot, this cancels the Watch, and view.c
 * starts one with the new pace. */
#ifndef CLOG_CLIENT_PACE_H
#define CLOG_CLIENT_PACE_H

#include "client/client.h"

/* Call it before each new Watch. Returns the id for its request, or 0 if its pace cannot be changed. */
uint64_t pace_begin(struct client *client);
/* Moves the running Watch towards that pace; call it in each turn. False: the Watch has to start again instead. */
bool pace_keep(struct client *client, enum client_pace pace);
/* Cancels a change, and frees the memory. */
void pace_end(struct client *client);

#endif
