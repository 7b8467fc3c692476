/* The current values that a compacted log keeps from below its first offset.
 *
 * Offsets have no gaps, since a hole means damage. So these records live in a hidden *companion*: an ordinary row of
 * the catalog, which the archive, repair and the scrub treat like any log. Each of its records is a *copy*: the
 * original's value and attributes, and after the attributes its origin.
 *
 * A pass of compaction (keys/pass.h) treats the companion as a queue. It appends the surviving copies to the end, trims
 * the ones that it has read from the beginning, and then goes on with the log itself:
 *
 *     companion                                            log
 *     first         turn              next                 first                  next
 *       | old part   | new part        |                     |                     |
 *         (2)          (1)                                     (3)
 *
 * The numbers give the order of the original offsets. Between passes the old part is empty. So a pass needs no space
 * for a second set, and one that is interrupted loses no work. Its last steps may have appended copies without trimming
 * the originals. These copies are valid and in the right order, and the next pass goes on after them. */
#ifndef CLOG_CLUSTER_MACHINE_KEPT_H
#define CLOG_CLUSTER_MACHINE_KEPT_H

#include "service/attributes.h"

struct catalog;
struct catalog_row;
struct control;

/* The replicated state of a companion: the hidden log with the records that compaction has kept of another log. */
struct kept {
	uint32_t owner;     /* the id of the compacted log */
	uint64_t start;     /* an offset in the owner: records below it were trimmed, not compacted */
	uint64_t turn;      /* an offset in the companion: where the current pass began to append copies */
	uint64_t forgotten; /* an offset in the owner: tombstones below it may have been dropped */
};

/* ---- Copies ---- */

#define KEPT_ORIGIN_SIZE 21U /* bytes that a copy adds to the original's attributes */

struct kept_origin {
	uint64_t offset, time_ns;
	/* For a tombstone: since when it has been its key's only record, in seconds since 1970; 0 if unknown. */
	uint32_t alone_s;
};

/* Writes a copy's attributes: the original's, followed by the origin in KEPT_ORIGIN_SIZE bytes. */
void kept_encode(struct service_bytes attributes, const struct kept_origin *origin, void *to);
/* Splits a copy's attributes into the original's and the origin. False, with no change, if they are not a copy's. */
bool kept_decode(struct service_bytes *attributes, struct kept_origin *origin);

/* ---- The catalog ---- */

/* Creates an empty companion with an unused id, for a log that has no companion. -EBADMSG, -ENOMEM. */
int kept_add(struct catalog *table, uint32_t owner, uint32_t id);
/* The hidden log with the records that compaction has kept of `owner`, or NULL. */
struct catalog_row *kept_companion(const struct catalog *table, const struct catalog_row *owner);
/* Updates the owner's figures on compacted and kept records. Call it whenever the log or its companion changes. */
void kept_show(const struct catalog *table, struct catalog_row *owner);
/* After decoding a catalog, links each log to its companion. Returns false if the two are inconsistent. */
bool kept_link(struct catalog *table);
/* The parts of catalog_check and catalog_apply for CONTROL_COMPANION and CONTROL_PASS. */
bool kept_fits(const struct catalog *table, const struct control *control);
int kept_apply(struct catalog *table, const struct control *control);
/* Call this after a log was trimmed to `offset`: it also drops the kept records below that offset. */
void kept_trim(struct catalog *table, struct catalog_row *owner, uint64_t offset);

#endif
