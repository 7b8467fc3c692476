/* The rows of MESSAGE_TAKES and MESSAGE_TAKES_RESULT (session/session.h): one *update* for each take that has changed.
 * docs/internals/protocol.md has the bytes.
 *
 * The grant is 0 until a leader has answered a take, which distinguishes a worker's new request from a take that is
 * only described again. UPDATE_STAYS never displaces another take with the same token. */
#ifndef CLOG_CLUSTER_QUEUE_UPDATES_H
#define CLOG_CLUSTER_QUEUE_UPDATES_H

#include "cluster/session/rows.h"
#include "service/readers/queue.h"

enum update_kind {
	/* Sent by the member. All but the first two name a record, so a leader can adopt an unknown take. */
	UPDATE_WANTS = 1,
	UPDATE_WANTS_NOW, /* as UPDATE_WANTS, but the take does not wait for records to come */
	UPDATE_HAS,       /* a worker has the record; this take replaces another one with the same token */
	UPDATE_STAYS,     /* no worker is attached, but one may come back with the token */
	UPDATE_OK,
	UPDATE_FAILED,
	UPDATE_UNSEEN, /* gives the record back and counts no attempt; with a pause, it is `release TIME`.
	                * With attempt 0, it withdraws a take that has no record */
	/* Sent by the leader. */
	UPDATE_GIVEN,
	UPDATE_OVER, /* the last update of every take. -EALREADY: some worker has acknowledged the record */
	/* A row of the answer to CONTROL_HOLDERS. token is the member's id; attempt 0 means the whole reader. */
	UPDATE_HOLDER,
	/* In the answer to CONTROL_FAILING or CONTROL_WAITING. since_ns is when the record may come again. id, token
	 * and grant are the cause, since_ns and pause_ns of its slip. */
	UPDATE_FAILING,
};
static_assert(UPDATE_FAILING == 11, "other versions use these numbers: add new ones at the end");

struct update {
	enum update_kind kind;
	uint32_t id; /* the take's id at its member; the ids of live takes differ modulo TAKE_SLOTS */
	uint32_t reader, attempt;
	uint64_t token, offset;
	uint64_t grant; /* the reader's grant (readers_row) at the time when the record was given; 0: unknown */
	uint64_t since_ns;
	/* From a member, -ESTALE means that the receipt may be outdated, so the leader must know the take's token. */
	int status;
	struct service_worker worker;
	/* The details of a failure or an UPDATE_UNSEEN, which only members of SERVICE_JOBS_LEVEL can read. */
	const char *reason; /* borrowed, and without a NUL at its end; NULL: there are no details */
	size_t reason_size; /* below SERVICE_FAILURE_SIZE */
	uint64_t pause_ns;  /* the pause that the worker asks for; 0: none; SERVICE_PAUSE_FINAL: no retry */
	bool presumed;      /* the member took the record back, so the worker may still say `ok` */
};

/* Whether the update is a worker's `release TIME`. */
static inline bool update_puts_off(const struct update *update)
{
	return update->kind == UPDATE_UNSEEN && update->pause_ns != 0;
}

/* Add an update to a message; check a received message; decode its next update. See session/rows.h. */
void updates_add(struct session_rows *rows, const struct update *update);
int updates_open(const void *data, size_t size, struct session_head *head);
bool updates_next(const void *data, size_t size, size_t *position, struct update *update);

#endif
