/* waits: how long a member waits for its disk, and on which thread.
 *
 * A disk may hang, or crawl: each sync then takes seconds. Jobs and reads on other threads come back late. A call on
 * the event loop blocks the whole member for that long, and is a broken promise unless waits.c lists its caller as an
 * exception. */
#ifndef CLOG_TESTS_SIM_WAITS_H
#define CLOG_TESTS_SIM_WAITS_H

#include <stdint.h>

struct node;

#define WAITS_CALLERS_MAX 24

struct waits {
	uint64_t hung_until_us;
	bool cold; /* while it hangs, reads do too: nothing is cached */
	uint64_t crawl_until_us, sync_us;
	uint64_t outage_until_us; /* reads fail until then; 0: they never have */
	const char *outage_files; /* of the files whose paths contain this */
	bool checker_reads;       /* but not for the checker */
	uint64_t blocked_until_us; /* the event loop is in a call of the disk */
	unsigned off_loop;         /* not 0: the calls are those of another thread, of a start, or of the checker */
	uint64_t owed_us;          /* what the syncs of those calls take */
};

/* Intercepts the calls of the node's new disk. */
void waits_watch(struct node *node);
/* The disk hangs, or crawls, for at most so long. */
void waits_hang(struct node *node, uint64_t us);
void waits_crawl(struct node *node, uint64_t sync_us, uint64_t us);
/* It fails the reads of those files for at most so long. */
void waits_fail_reads(struct node *node, const char *files, uint64_t us);
/* Whether it does, or did so lately that the member need not know better yet. */
bool waits_outage(const struct node *node);
/* It works again. A blocked event loop still waits as long as it was told. */
void waits_end(struct node *node);
bool waits_hangs(const struct node *node);
/* Brackets calls that are not the event loop's. Returns how long their syncs take. */
void waits_leave_loop(struct node *node);
uint64_t waits_enter_loop(struct node *node);
/* The name of exception i, or NULL past the last. */
const char *waits_caller(unsigned i);

#endif
