/* The table of rosters (service/readers/rosters.h), and the *notes* that change it.
 *
 * A note is the item of a barrier. Older versions replicate barriers without looking into them, so notes need no level.
 * For the same reason the table is not part of the encoded machine: a member rebuilds it from the notes in its log,
 * each of which names the one before it.
 *
 * Two rules keep a roster from being outdated:
 *
 * 1. A term that does not begin with a note empties the table. Its leader may form groups without storing them.
 * 2. A table lacks rosters only from the old end. Each note says where its leader's table begins, and members drop what
 *    is older. So whoever takes all notes from some entry on has the leader's table, or its newer part. */
#ifndef CLOG_CLUSTER_MACHINE_ROSTERS_H
#define CLOG_CLUSTER_MACHINE_ROSTERS_H

#include "log/log.h"
#include "service/readers/rosters.h"

#define ROSTERS_NOTE_SIZE 32u /* bytes without the name and the data */

struct rosters_note {
	uint64_t previous; /* the entry of the note before; 0: none counts */
	uint64_t oldest;   /* the rosters of entries below this one are gone */
	uint64_t life;     /* the generation of its leader's vote, which each start raises */
	const char *name;  /* without a NUL */
	size_t name_size;  /* 0: the note is a *mark*, which changes no roster by name */
	const void *data;
	size_t size; /* 0: the roster is removed */
};

struct rosters_row {
	uint64_t entry; /* of its note */
	struct service_roster roster;
	char bytes[];
};

/* All zeros is an empty one. */
struct rosters {
	struct rosters_row **rows; /* oldest first */
	uint32_t count;
	size_t size;                /* bytes that count towards SERVICE_ROSTERS_SIZE_MAX */
	uint64_t entry, term, life; /* of the last note; entry 0: there is none in the current term */
};

/* Encodes into ROSTERS_NOTE_SIZE bytes plus those of name and data. Returns the size. */
size_t rosters_encode(const struct rosters_note *note, void *bytes);
/* Gives a frame's note, which borrows from it. False if it has none. */
bool rosters_decode(const struct log_frame *frame, struct rosters_note *note);

/* NULL if there is none. */
const struct rosters_row *rosters_find(const struct rosters *rosters, const char *name, size_t name_size);
/* Whether the limits allow a group a roster of that size. */
bool rosters_fit(const struct rosters *rosters, const char *name, size_t name_size, size_t size);
/* Takes the next note in, or any other frame. Returns whether it was a note or has emptied the table. It cannot fail:
 * without memory, or beyond a limit, the table becomes empty. */
bool rosters_take(struct rosters *rosters, const struct log_frame *frame);
/* Removes all rosters, and keeps the place of the last note. */
void rosters_clear(struct rosters *rosters);
void rosters_finish(struct rosters *rosters);

#endif
