/* locker: service/locks.h over clog.v1.Clog/Lock. A part of private.h.
 *
 * All locks share one call, so the leader gets them in order. When the call breaks or its server is unusable, the next
 * call, at any server, repeats the unlocks that the leader may have missed, and then resumes or asks for every lock.
 *
 * Each request carries this client's clock, and each answer returns the last such time with the lease that is left.
 * Their sum is a time until which the locks of that call are safe, however long the answer was under way. A lock is
 * held only until the latest such time. */
#ifndef CLOG_CLIENT_LOCKER_H
#define CLOG_CLIENT_LOCKER_H

#include "service/locks.h"

struct client;

int locker_lock(struct service *service, struct service_lock *lock);
void locker_unlock(struct service *service, struct service_lock *lock, bool stay);
uint32_t locker_safe_ms(struct service *service, const struct service_lock *lock);
/* Starts the gRPC call that carries the locks, if one is needed and the pause between attempts is over. */
void locker_turn(struct client *client);
/* Periodic work: confirms the locks, ends those whose time has passed, and moves the call to a better server. */
void locker_tick(struct client *client, uint64_t now_ms);
/* Whether the client has locks or pending unlocks, and so needs locker_tick. */
bool locker_is_busy(const struct client *client);
/* Ends all locks. Returns false while unlocks have yet to reach a server: call it again later. */
bool locker_close(struct client *client);

#endif
