/* admission: counts the connections of a listener, and the sockets of the process, in their pools. acceptor.h has the
 * rules. */
#ifndef CLOG_NET_ACCEPTOR_ADMISSION_H
#define CLOG_NET_ACCEPTOR_ADMISSION_H

#include "net/acceptor/acceptor.h"

/* Sets up the pool and the overflow of a new acceptor. */
void admission_init(struct acceptor *acceptor);
/* Whether new connections should stay in the kernel's backlog for now. */
bool admission_is_paused(const struct acceptor *acceptor);
/* Whether a new connection would displace none from the overflow. */
bool admission_has_room(const struct acceptor *acceptor);
/* Whether the client has kept the listener waiting for that long since it arrived. */
bool admission_is_late(const struct acceptor_client *client, uint64_t limit_ms);
/* Counts a new connection, or adds it to the overflow. May refuse other connections, also of other listeners. */
void admission_start(struct acceptor_client *client, const struct channel *channel);
/* Call when the client's principal is set. False if the connection was refused. */
bool admission_identify(struct acceptor_client *client);
/* Gives up the connection's place, and passes it to a waiting connection. */
void admission_stop(struct acceptor_client *client);
/* Admits the waiting connections that fit, and refuses those in the overflow that have made no request in time. */
void admission_tick(struct acceptor *acceptor);

/* acceptor.c: counts a refusal, and has the interface close the connection. */
void acceptor_refuse(struct acceptor_client *client, enum observe_refusal refusal, const char *reason);

/* For channels_pace. A connection can grow without asking any pool, as by a handshake or an unfinished header. So it is
 * closed at its next input while the ceiling has next to nothing left, if its user has many. */
const char *admission_shed(void *connection);

#endif
