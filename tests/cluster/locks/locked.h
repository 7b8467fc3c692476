/* locked: locks in the log of keyed.h, at the members of the fixture's cluster. */
#ifndef CLOG_TESTS_CLUSTER_LOCKS_LOCKED_H
#define CLOG_TESTS_CLUSTER_LOCKS_LOCKED_H

#include "service/locks.h"
#include "tests/cluster/keys/keyed.h"

#define LOCKED_LEASE_MS ((uint64_t)LOCKS_LEASE_AT_LEADER * CLUSTER_ELECTION_MS)

/* Founds a cluster that has the level of locks, and has run for a lease. */
void locked_found(size_t count);

/* Asks for a lock, with success, and does not wait. It gets the log, and a token if it has none. */
void locked_ask(size_t at, struct service_lock *lock, struct service_lock wanted);
#define ASK(at, lock, name, MODE, ...)                                                                                 \
	locked_ask(at, lock, (struct service_lock){.key = TEXT(name), .mode = SERVICE_LOCK_##MODE, __VA_ARGS__})
/* Waits until it is held or over, and returns its status. */
int locked_answer(struct service_lock *lock);
/* Takes an exclusive lock on the key "k", with success. */
void locked_take(size_t at, struct service_lock *lock);
/* Asks for a lock again with the token and grant of a copy, and returns its answer. */
int locked_resume(size_t at, struct service_lock *lock, struct service_lock before);
/* The answer to a lock that does not wait, and is ended at once. */
int locked_try(size_t at, const char *key, enum service_lock_mode mode);
/* Unlocks, and lets the cluster come to rest. */
void locked_end(size_t at, struct service_lock *lock);
/* Sets the key "k" under a lock: 0, or the error. */
int locked_put(size_t at, const struct service_lock *lock, const char *value);
/* Asks a member for the lock's fencing token. Returns it, or the error. */
int64_t locked_fence(size_t at, const struct service_lock *lock);
/* Cuts a node off, and returns the leader that the others then have. */
size_t locked_lead_without(size_t node);

#endif
