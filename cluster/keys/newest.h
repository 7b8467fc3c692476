/* Finds the newest record of each key in a sequence of any length, in bounded memory. The records are numbered from 0.
 *
 * It works in *rounds*. A round notes the records from some number to the end. It takes keys into a table until that is
 * full, and then follows only these. Afterwards it can judge all records before the first one that found no room, where
 * the next round begins.
 *
 * A round also leaves its verdicts on later records, as *marks* of two bits. The next rounds pass over these, so a key
 * takes room in only one round, however many records it has. Marks only save work: a record too far ahead to get one is
 * judged again.
 *
 * The table holds whole keys. Their hash only chooses a slot, and is seeded so that no writer can choose slow keys. */
#ifndef CLOG_CLUSTER_KEYS_NEWEST_H
#define CLOG_CLUSTER_KEYS_NEWEST_H

#include "service/attributes.h"

#ifndef CLOG_SIMULATED
#define NEWEST_KEYS_MAX (1U << 21)  /* of a round. Their slots take 16 MiB */
#define NEWEST_MARKS_MAX (1U << 26) /* records from a round's beginning on. Their marks take 16 MiB */
#else                               /* A simulation (mutant.h) has few records. */
#define NEWEST_KEYS_MAX 4U
#define NEWEST_MARKS_MAX 64U
#endif
#define NEWEST_ROWS_SIZE_MAX (48U << 20) /* bytes for the keys of a round; each takes 8 to 11 besides its own */

struct newest {
	uint32_t seed;
	/* The table, with linear probing. At least half of the slots are free. */
	uint32_t *slots, slot_count;
	char *rows;
	uint32_t rows_size, key_count;
	uint64_t end; /* the first record that found no room in this round, or UINT64_MAX */
	uint8_t *marks;
	size_t marks_size;
	uint64_t first_marked; /* the record that the first mark is for */
};

/* Begins the first round over so many records. -ENOMEM. Needs newest_finish in either case. */
int newest_init(struct newest *newest, uint64_t count, uint64_t random);
/* Frees its memory. All zeros is a finished one. */
void newest_finish(struct newest *newest);
/* Notes a record. Within a round the numbers must rise. Returns whether it replaces a record of this round. */
bool newest_note(struct newest *newest, uint64_t number, struct service_bytes key);
/* Whether a later record with the same key was noted. It is for the records from the round's beginning up to `end`. */
bool newest_is_replaced(const struct newest *newest, uint64_t number, struct service_bytes key);
/* Begins the next round, at `end`. */
void newest_next_round(struct newest *newest);

#endif
