/* Finds the newest record of each key in a sequence of any length, in bounded memory. The records are numbered from 0.
 *
 * It works in *rounds*. A round notes the records from some number to the end. It takes keys into a table until that is
 * full, and then follows only these. Afterwards it can judge all records before the first one that found no room, where
 * the next round begins.
 *
 * A round also leaves its verdicts on later records, as *marks* of two bits. The next rounds skip marked records, so a
 * key takes room in only one round, however many records it has. Marks only save work: a record too far ahead to get
 * one is judged again.
 *
 * The table holds whole keys. Their hash only chooses a slot, and is seeded so that no writer can choose slow keys. */
#ifndef CLOG_CLUSTER_KEYS_NEWEST_H
#define CLOG_CLUSTER_KEYS_NEWEST_H

#include "service/attributes.h"

#ifndef CLOG_SIMULATED
#define NEWEST_KEYS_MAX (1U << 21)  /* keys in one scan of a compaction; their slots take 16 MiB */
#define NEWEST_MARKS_MAX (1U << 26) /* records ahead that get a two-bit mark; the marks take 16 MiB */
#else                               /* The simulator (mutant.h) has few records, so it needs low limits. */
#define NEWEST_KEYS_MAX 4U
#define NEWEST_MARKS_MAX 64U
#endif
#define NEWEST_ROWS_SIZE_MAX (48U << 20) /* bytes for the keys of one scan; each takes 8 to 11 extra */

struct newest {
	uint32_t seed;
	/* A hash table with linear probing. At least half of the slots are free. */
	uint32_t *slots, slot_count;
	char *rows;
	uint32_t rows_size, rows_capacity, key_count;
	uint64_t end; /* the number of the first record whose key did not fit in this round, or UINT64_MAX */
	uint8_t *marks;
	size_t marks_size;
	uint64_t first_marked; /* the number of the record to which the first mark in `marks` belongs */
};

/* Sets up a search for each key's newest record among `count` records. Call newest_finish even after -ENOMEM. */
int newest_init(struct newest *newest, uint64_t count, uint64_t random);
/* Frees the memory. It is safe on a zeroed struct, and leaves one. */
void newest_finish(struct newest *newest);
/* Notes a record's key. Within a round the numbers must rise. Returns whether the round has seen the key before. */
bool newest_note(struct newest *newest, uint64_t number, struct service_bytes key);
/* Whether this round's table has the key. */
bool newest_has(const struct newest *newest, struct service_bytes key);
/* Whether a later record with the same key was noted. `number` must be in this round, and below newest->end. */
bool newest_is_replaced(const struct newest *newest, uint64_t number, struct service_bytes key);
/* Empties the table for the next round, which starts at newest->end: the first record whose key did not fit. */
void newest_next_round(struct newest *newest);

#endif
