/* The data of MESSAGE_TAKES and MESSAGE_TAKES_RESULT: a head, then notes about single takes. docs/protocol.md has the bytes.
 *
 * A member and its leader talk in *epochs*. Within one, each side numbers its messages from 1, and the member's first message
 * describes all its takes. A lost message is not sent again: the member notices the gap, or the leader tells it of one, and it
 * begins a new epoch. So an election, a lost message and a lapsed lease all end in the same way. */
#ifndef CLOG_CLUSTER_QUEUE_NOTES_H
#define CLOG_CLUSTER_QUEUE_NOTES_H

#include "service/queue.h"

enum {
	NOTES_ASKS = 1,     /* the member wants an answer, also an empty one */
	NOTES_COMPLETE = 2, /* it has run long enough that no take of its previous process can still come back */
};

struct notes_head {
	uint64_t number; /* 0 from the leader: it does not know the epoch, or has missed a message */
	uint64_t
		stamp_ms; /* when the member sent this, by its own clock; a leader that is sure of its term repeats it */
	uint64_t flags;
};

enum note_kind {
	/* From the member. All but the first two name a record, so that a leader that does not know the take can adopt it. */
	NOTE_WANTS = 1,
	NOTE_WANTS_NOW, /* service_take.at_once */
	NOTE_HAS,       /* a worker has the record; it wins over another take with the same token */
	NOTE_STAYS,     /* no worker is attached, but one may come back with the token */
	NOTE_OK,
	NOTE_FAILED,
	NOTE_UNSEEN, /* also withdraws a wish: then the attempt is 0 */
	/* From the leader. */
	NOTE_GIVEN,
	NOTE_OVER, /* the last word about every take. -EALREADY: the record is acknowledged, perhaps by another worker */
	/* In the answer to CONTROL_HOLDERS. token is the member's id, and attempt 0 stands for the whole reader. */
	NOTE_HOLDER,
};

struct note {
	enum note_kind kind;
	uint32_t id; /* of the take at its member; those that exist at one time differ modulo SERVICE_TAKES_MAX */
	uint32_t reader, attempt;
	uint64_t token, offset;
	uint64_t grant; /* of the reader to the workers (readers_row) when the record was given; 0: not known */
	uint64_t since_ns;
	int status; /* -ESTALE from a member: the take comes from a doubtful receipt, and counts only if its token is known */
	struct service_worker worker;
};

/* A message that is being written. All zeros at first. */
struct notes {
	unsigned char *data;
	size_t size, capacity; /* size is 0 while there is no note */
	bool failed;           /* there was no memory for one */
};

void notes_add(struct notes *notes, const struct note *note);
/* Puts the head before the notes, and returns the message's size; 0 if memory has run out. The data is valid until the next note,
 * which begins a new message. */
size_t notes_close(struct notes *notes, const struct notes_head *head);
void notes_finish(struct notes *notes);

/* Checks a whole message and gives its head. -EBADMSG. */
int notes_open(const void *data, size_t size, struct notes_head *head);
/* Goes through a checked message: *position is 0 at first. False at the end. */
bool notes_next(const void *data, size_t size, size_t *position, struct note *note);

#endif
