/* ceiling: keeps a process within a limit on its memory, above all its pools.
 *
 * The pools add up to more than a small container has, and much memory is in no pool. So the ceiling does not add them
 * up. It *measures* the process, and adds what pools have granted but the measurement cannot show yet. From the limit
 * downwards there are three bands:
 *
 *   margin    For the kernel, the program's pages and the page cache. No pool grants anything here, except for a few
 *             reads (service/budget.h). Just below it, the listeners close connections of those who have many.
 *   reserve   A user gets memory here only while it holds at most a quarter of what is left, counted in each pool by
 *             itself. So a flood of one kind keeps out neither other users nor other kinds of work.
 *   the rest  Anybody gets what the pools allow.
 *
 * A pool whose rule has `bytes` asks the ceiling by itself (pool.h). Caches, which ask nobody, take their size from
 * ceiling_part. Without a limit, which is the state at first, every function answers at once and allows everything.
 *
 * A process has one ceiling, which belongs to the thread of its loop. */
#ifndef CLOG_BASE_POOL_CEILING_H
#define CLOG_BASE_POOL_CEILING_H

#include <stddef.h>

#define CEILING_LIMIT_MIN (64U << 20) /* the least limit under which a member can serve every kind of request */
#define CEILING_BAND_SIZE (24U << 20) /* the least margin and the least reserve, but at most a quarter of the limit */
#define CEILING_MARGIN_PARTS 8U       /* the margin is the limit divided by this, */
#define CEILING_RESERVE_PARTS 16U     /* and the reserve by this */
#define CEILING_SMALL_SIZE (4U << 10) /* whoever holds much still gets so many bytes, in most of the reserve */
#define CEILING_CACHE_PARTS 16U       /* the usual argument of ceiling_part */

/* Sets the limit in bytes; 0: none. measure() returns the bytes that the process uses. It is called often, but with
 * is_short only if the last figure was near the reserve: it should then give free memory back first. */
void ceiling_set(size_t limit, size_t (*measure)(bool is_short));
size_t ceiling_limit(void);
/* The bytes that count against the limit now; 0 without one. */
size_t ceiling_used(void);

/* The most bytes that a user may get now, who holds `own` bytes of the pool. */
size_t ceiling_room(size_t own);
/* The bytes that are left below the margin. */
size_t ceiling_left(void);
/* Whether anybody may get CEILING_SMALL_SIZE bytes, whatever ceiling_room says. */
bool ceiling_allows_small(void);
/* The size for a cache or a window: `size`, or the limit divided by `parts` if that is less. */
size_t ceiling_part(size_t size, unsigned parts);
/* The most bytes for a table that stays for long, so that requests still have room beside it. */
size_t ceiling_table_size(void);

/* For pool.c: `granted` bytes are about to be used, and the bytes that no measurement shows have changed by `unseen`,
 * modulo SIZE_MAX + 1. */
void ceiling_note(size_t granted, size_t unseen);
/* For pool.c: the sentence of a refusal. */
const char *ceiling_sentence(void);

#endif
