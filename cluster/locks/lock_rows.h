/* The rows of MESSAGE_LOCKS and MESSAGE_LOCKS_RESULT (session/session.h): one for each lock that has changed.
 * docs/internals/protocol.md has the bytes. */
#ifndef CLOG_CLUSTER_LOCKS_LOCK_ROWS_H
#define CLOG_CLUSTER_LOCKS_LOCK_ROWS_H

#include "cluster/session/rows.h"
#include "service/locks.h"

enum lock_kind {
	/* From the member. */
	LOCK_WANTS = 1,
	LOCK_TRIES,   /* as LOCK_WANTS, but the caller does not wait if there is a conflict */
	LOCK_RESUMES, /* the caller brings a grant, which no leader has confirmed to this member */
	LOCK_HAS,
	LOCK_UNLOCKS,
	LOCK_LEAVES, /* the claim has ended without a grant; its caller may hold the lock through another one */
	/* From the leader. */
	LOCK_GRANTED,
	LOCK_REGRANTED, /* a lock that has a grant gets a new one */
	LOCK_BUSY,
	LOCK_LOST,
	LOCK_NO_MEMORY,
	LOCK_DAMAGED, /* damage at the leader hides the floor */
	/* In the answer to CONTROL_LOCKS, where `id` is the member's. */
	LOCK_HOLDER,
	LOCK_WAITER,
	/* From the leader, and only to a member that has LOCKS_KNOWS_BREAKS in its reports. */
	LOCK_BROKEN,
};
static_assert(LOCK_BROKEN == 15, "other versions use these numbers: add new ones at the end");

struct lock_row {
	enum lock_kind kind;
	enum service_lock_mode mode;
	uint32_t log;
	uint64_t id; /* of the claim at its member. After a broken connection, a new claim may have the same token */
	uint64_t token, grant, since_ns;
	struct service_bytes key; /* borrowed. Of LOCK_GRANTED: service_lock.log_end in 8 bytes, or empty */
	struct service_worker holder;
	/* The holder's host name, or "". It travels as the key of an extra row, a LOCK_HOLDER with the id 0.
	 * Version 0.5.0 ignores that row in a report, but would count it in a listing. */
	char machine[SERVICE_MACHINE_SIZE];
};

/* As session_rows_add, session_rows_open and session_rows_next, for the rows of locks. */
void lock_rows_add(struct session_rows *rows, const struct lock_row *row);
int lock_rows_open(const void *data, size_t size, struct session_head *head);
bool lock_rows_next(const void *data, size_t size, size_t *position, struct lock_row *row);

#endif
