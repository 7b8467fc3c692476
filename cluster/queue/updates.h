/* The data of MESSAGE_TAKES and MESSAGE_TAKES_RESULT: a head, then one update for each take that has changed.
 * docs/internals/protocol.md has the bytes.
 *
 * A member and its leader talk in *epochs*. Within one, each side numbers its messages from 1, and the member's first
 * message describes all its takes. A lost message is not sent again: the member notices the gap, or the leader tells it
 * of one, and it begins a new epoch. So an election, a lost message and a lapsed lease all end in the same way. */
#ifndef CLOG_CLUSTER_QUEUE_UPDATES_H
#define CLOG_CLUSTER_QUEUE_UPDATES_H

#include "base/buffer/buffer.h"
#include "service/readers/queue.h"

enum {
	UPDATES_ASKS = 1,     /* the member wants an answer, also an empty one */
	UPDATES_COMPLETE = 2, /* it has run long enough that no take of its previous process can still come back */
};

struct updates_head {
	uint64_t number;   /* 0 from the leader: it does not know the epoch, or has missed a message */
	uint64_t stamp_ms; /* the member's clock when it sent this; a leader that is sure of its term repeats it */
	uint64_t flags;
};

enum update_kind {
	/* From the member. All but the first two name a record, so that a leader that does not know the take can adopt
	 * it. */
	UPDATE_WANTS = 1,
	UPDATE_WANTS_NOW, /* service_take.at_once */
	UPDATE_HAS,       /* a worker has the record; it wins over another take with the same token */
	UPDATE_STAYS,     /* no worker is attached, but one may come back with the token */
	UPDATE_OK,
	UPDATE_FAILED,
	UPDATE_UNSEEN, /* with attempt 0 it withdraws a take that has no record; with a pause it is `release TIME` */
	/* From the leader. */
	UPDATE_GIVEN,
	UPDATE_OVER, /* ends every take. -EALREADY: the record is acknowledged, perhaps by another worker */
	/* In the answer to CONTROL_HOLDERS. token is the member's id, and attempt 0 stands for the whole reader. */
	UPDATE_HOLDER,
	/* In the answer to CONTROL_FAILING or CONTROL_WAITING. since_ns is when the record may come again. id, token
	 * and grant are the cause, since_ns and pause_ns of its slip. */
	UPDATE_FAILING,
};
_Static_assert(UPDATE_FAILING == 11, "other versions use these numbers: add new ones at the end");

struct update {
	enum update_kind kind;
	uint32_t id; /* of the take at its member; those that exist at one time differ modulo SERVICE_TAKES_MAX */
	uint32_t reader, attempt;
	uint64_t token, offset;
	uint64_t grant; /* of the reader to the workers (readers_row) when the record was given; 0: not known */
	uint64_t since_ns;
	/* -ESTALE from a member: the take comes from a doubtful receipt, and counts only if its token is known */
	int status;
	struct service_worker worker;
	/* The details of a failure or an UPDATE_UNSEEN, which only members of SERVICE_JOBS_LEVEL can read. */
	const char *reason; /* borrowed, and without a NUL at its end; NULL: there are no details */
	size_t reason_size; /* below SERVICE_FAILURE_SIZE */
	uint64_t pause_ns;  /* as in struct service_mark */
	bool presumed;      /* the worker has not handed the record back itself, and may yet say `ok` */
};

/* Whether it says `release TIME`. */
static inline bool update_puts_off(const struct update *update)
{
	return update->kind == UPDATE_UNSEEN && update->pause_ns != 0;
}

/* A message that is being written. All zeros at first. */
struct updates {
	struct buffer bytes; /* empty while there is no update */
	bool failed;         /* there was no memory for one */
};

void updates_add(struct updates *updates, const struct update *update);
/* Puts the head before the updates, and returns the message's size; 0 if memory has run out. The data is valid until
 * the next update, which begins a new message. */
size_t updates_close(struct updates *updates, const struct updates_head *head);
void updates_finish(struct updates *updates);

/* Checks a whole message and gives its head. -EBADMSG. */
int updates_open(const void *data, size_t size, struct updates_head *head);
/* Goes through a checked message: *position is 0 at first. False at the end. */
bool updates_next(const void *data, size_t size, size_t *position, struct update *update);

#endif
