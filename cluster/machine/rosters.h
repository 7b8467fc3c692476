/* The table of rosters, which list a consumer group's members and assignments (service/readers/rosters.h), and the
 * *notes* that change it.
 *
 * A note is the payload of a barrier entry. Older versions replicate barriers without looking into them, so notes need
 * no level. For the same reason the table is not part of the encoded machine: a member rebuilds it from the notes in
 * its log, each of which names the one before it.
 *
 * Two rules keep a roster from being outdated:
 *
 * 1. A term that does not begin with a note empties the table. Its leader may form groups without storing them.
 * 2. A table can lack only its oldest rosters. Each note says where its leader's table begins, and members drop older
 *    rosters. So a member that applies all notes from some entry on has the leader's table, or its newer part. */
#ifndef CLOG_CLUSTER_MACHINE_ROSTERS_H
#define CLOG_CLUSTER_MACHINE_ROSTERS_H

#include "log/log.h"
#include "service/readers/rosters.h"

#define ROSTERS_NOTE_SIZE 32u /* bytes of an encoded note, without the name and the data */

struct rosters_note {
	uint64_t previous; /* the entry of the previous note; 0: no earlier note applies */
	uint64_t oldest;   /* rosters stored by entries below this one are dropped */
	uint64_t life;     /* the generation of the leader's vote file, which rises with each start */
	const char *name;  /* the consumer group's name, without a NUL */
	size_t name_size;  /* 0: the note names no group, and stores no roster */
	const void *data;
	size_t size; /* bytes of the roster in `data`; 0 removes the roster */
};

struct rosters_row {
	uint64_t entry; /* the Raft entry that stored this roster */
	struct service_roster roster;
	char bytes[];
};

/* A zeroed struct is an empty table. */
struct rosters {
	struct rosters_row **rows; /* oldest first */
	uint32_t count;
	size_t size;                /* bytes that count towards SERVICE_ROSTERS_SIZE_MAX */
	uint64_t entry, term, life; /* from the last note applied; `entry` is 0 if the current term has no note */
};

/* Encodes a note into ROSTERS_NOTE_SIZE bytes plus its name and data. Returns the size. */
size_t rosters_encode(const struct rosters_note *note, void *bytes);
/* Decodes a frame's roster note, which borrows the frame's bytes. Returns false if it has no valid note. */
bool rosters_decode(const struct log_frame *frame, struct rosters_note *note);

/* Finds a consumer group's roster by name, or returns NULL. */
const struct rosters_row *rosters_find(const struct rosters *rosters, const char *name, size_t name_size);
/* Whether the limits allow storing a roster of `size` bytes for this group. */
bool rosters_fit(const struct rosters *rosters, const char *name, size_t name_size, size_t size);
/* Applies the log's next frame, of any type. Returns whether it was a note, or emptied the table. It cannot fail: if
 * memory runs out or a limit is exceeded, the table becomes empty. */
bool rosters_take(struct rosters *rosters, const struct log_frame *frame);
/* Removes all rosters, but remembers the last note's entry, term and life. */
void rosters_clear(struct rosters *rosters);
void rosters_finish(struct rosters *rosters);

#endif
