/* What a compacted log keeps of the records below its first one.
 *
 * Offsets have no gaps, so these records live in a hidden *companion*: an ordinary row of the catalog, which the
 * archive, repair and the scrub treat like any log. Each of its records is a *copy*: the original's value and
 * attributes, and after the attributes its origin.
 *
 * A pass (keys/pass.h) works through the companion like through a queue. It appends the copies that stay to its
 * end, trims what it has read from its beginning, and then goes on with the log itself:
 *
 *     companion                                            log
 *     first         turn              next                 first                  next
 *       | old part   | new part        |                     |                     |
 *         (2)          (1)                                     (3)
 *
 * The numbers give the order of the original offsets. Between passes the old part is empty. So a pass needs no room for
 * a second set, and one that is interrupted loses no work. Its last steps may have left copies without their trim.
 * These are true records in their true order, and the next pass goes on after them. */
#ifndef CLOG_CLUSTER_MACHINE_KEPT_H
#define CLOG_CLUSTER_MACHINE_KEPT_H

#include "service/attributes.h"

struct catalog;
struct catalog_row;
struct control;

/* The replicated state of a companion. */
struct kept {
	uint32_t owner;     /* the compacted log */
	uint64_t start;     /* in the owner: records below it were trimmed, and not compacted */
	uint64_t turn;      /* in the companion */
	uint64_t forgotten; /* in the owner: tombstones below it may be gone */
};

/* ---- Copies ---- */

#define KEPT_ORIGIN_SIZE 21U /* bytes that a copy's attributes have more than the original's */

struct kept_origin {
	uint64_t offset, time_ns;
	/* Of a tombstone: since when no older record of its key exists, in seconds since 1970. 0: not known. */
	uint32_t alone_s;
};

/* Writes a copy's attributes: the original's, and KEPT_ORIGIN_SIZE bytes. */
void kept_encode(struct service_bytes attributes, const struct kept_origin *origin, void *to);
/* Turns a copy's attributes into the original's. False, and nothing is changed, if they are not a copy's. */
bool kept_decode(struct service_bytes *attributes, struct kept_origin *origin);

/* ---- The catalog ---- */

/* Adds an empty companion to a log that has none, with an id that is free. -EBADMSG, -ENOMEM. */
int kept_add(struct catalog *table, uint32_t owner, uint32_t id);
/* The companion of a log, or NULL. */
struct catalog_row *kept_companion(const struct catalog *table, const struct catalog_row *owner);
/* Updates what users see of the companion in its owner's row. Needed after any change of the two. */
void kept_show(const struct catalog *table, struct catalog_row *owner);
/* Gives a decoded table's logs their companions. False if these do not fit together. */
bool kept_link(struct catalog *table);
/* For CONTROL_COMPANION and CONTROL_PASS: as catalog_check, and as catalog_apply. */
bool kept_fits(const struct catalog *table, const struct control *control);
int kept_apply(struct catalog *table, const struct control *control);
/* A log was trimmed to an offset, which may lie among its kept records. These go, too. */
void kept_trim(struct catalog *table, struct catalog_row *owner, uint64_t offset);

#endif
