/* The data of MESSAGE_LOCKS and MESSAGE_LOCKS_RESULT: a head, then one row for each lock that has changed.
 * docs/internals/protocol.md has the bytes.
 *
 * A member and its leader talk in *epochs*, as they do about takes (queue/updates.h). Each side numbers its messages
 * from 1, and the member's first one describes all its locks. After a gap the member begins a new epoch. */
#ifndef CLOG_CLUSTER_LOCKS_LOCK_ROWS_H
#define CLOG_CLUSTER_LOCKS_LOCK_ROWS_H

#include "base/buffer/buffer.h"
#include "service/locks.h"

#define LOCK_COMPLETE 1U /* the member has run so long that no lock of its previous process can still be resumed */
#define LOCK_ASKS 2U     /* it has locks, and wants an answer: that renews its lease, or shows that it has missed one */

struct lock_head {
	uint64_t number;   /* 0 from the leader: the member has to begin a new epoch */
	uint64_t stamp_ms; /* the member's clock; the leader repeats it once its term is confirmed */
	uint64_t flags;
};

enum lock_kind {
	/* From the member. */
	LOCK_WANTS = 1,
	LOCK_TRIES,   /* it does not wait */
	LOCK_RESUMES, /* it has a grant from its caller, which no leader has confirmed to this member */
	LOCK_HAS,
	LOCK_UNLOCKS,
	LOCK_LEAVES, /* it has ended without a grant, and its caller may hold the lock through another claim */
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
};
_Static_assert(LOCK_WAITER == 14, "other versions use these numbers: add new ones at the end");

struct lock_row {
	enum lock_kind kind;
	enum service_lock_mode mode;
	uint32_t log;
	uint64_t id; /* of the claim at its member. A token may come again, after a broken connection */
	uint64_t token, grant, since_ns;
	struct service_bytes key; /* borrowed */
	struct service_worker holder;
};

/* A message that is being written. All zeros at first. */
struct lock_rows {
	struct buffer bytes; /* empty while there is no row */
	bool failed;         /* there was no memory for one */
};

void lock_rows_add(struct lock_rows *rows, const struct lock_row *row);
bool lock_rows_pending(const struct lock_rows *rows);
/* Puts the head before the rows, and returns the message's size; 0 if memory has run out. The data is valid until the
 * next row, which begins a new message. */
size_t lock_rows_close(struct lock_rows *rows, const struct lock_head *head);
void lock_rows_finish(struct lock_rows *rows);

/* Checks a whole message and gives its head. -EBADMSG. */
int lock_rows_open(const void *data, size_t size, struct lock_head *head);
/* Goes through a checked message: *position is 0 at first. False at the end. */
bool lock_rows_next(const void *data, size_t size, size_t *position, struct lock_row *row);

#endif
