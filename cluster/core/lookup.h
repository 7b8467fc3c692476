/* Small reads that the member's decisions need, without waiting for the disk on the event loop.
 *
 * A lookup answers at once from the page cache if it can. Otherwise it returns VERDICT_WAIT, and the read goes to
 * another thread, one at a time. When that is back, the hook lookup_done has the callers ask again, and the answer is
 * there. So a caller needs no state of its own: even a search by bisection just begins again, and gets one step
 * further. */
#ifndef CLOG_CLUSTER_CORE_LOOKUP_H
#define CLOG_CLUSTER_CORE_LOOKUP_H

#include "log/log.h"

struct cluster;
struct machine;

#define LOOKUP_ANSWERS_MAX 256u /* that are kept; the oldest goes */
#define LOOKUP_BYTES_MS 5000u   /* for which an answer with bytes is kept, */
#define LOOKUP_ERROR_MS 1000u   /* and an error */
#define LOOKUP_GROUP 64U              /* records that lookup_small reads together, */
#define LOOKUP_GROUP_SIZE (20U << 10) /* as far as they fit into these bytes */
#define LOOKUP_GROUPS_IN_A_ROW 16U    /* that the loop reads itself; the next one goes to another thread */

struct lookup_question {
	enum log_read_kind kind; /* STAT, RECORD, RANGE (of a group), LOCATE, FRAMES (for one frame) or STATE */
	bool viewed;
	uint32_t log;
	uint64_t number; /* the offset, the position or the entry */
};

struct lookup_answer {
	struct log_record record;
	uint64_t position; /* of a viewed record in its log's stream */
	void *data;        /* of RECORD, RANGE, FRAMES and STATE; borrowed until the next lookup */
	size_t size;
};

struct lookups {
	struct log_read read;
	struct lookup_question asked;
	bool out, outdated; /* the read is with the host; the log was cut since it began */
	struct lookup_kept {
		struct lookup_question question; /* as asked */
		struct lookup_answer answer;
		int status;
		uint64_t until_ms; /* 0: the place is free */
	} kept[LOOKUP_ANSWERS_MAX];
	unsigned turn;
	unsigned groups; /* that the loop has read since a read last went to another thread */
	uint64_t expire_ms; /* of the last answer with bytes that was kept; 0: they are all freed */
};

/* 0, VERDICT_WAIT, or the error of the read. A record that cannot be read is also reported for repair. */
int lookup(struct cluster *cluster, struct lookup_question question, struct lookup_answer *answer);
/* Looks up a log's record by its offset (STAT, RECORD) or its position (LOCATE). 0, VERDICT_WAIT or -EIO. */
int lookup_record(struct cluster *cluster, enum log_read_kind kind, uint32_t log, uint64_t number,
                  struct lookup_answer *answer);
/* As lookup_record with RECORD, for small records of which the caller will want many. It reads their neighbours, too,
 * since each read checks a whole block. Now and then it waits although the page cache has them, so that scattered
 * records do not hold up the loop. The log begins at `first`. The answer has no position. */
int lookup_small(struct cluster *cluster, uint32_t log, uint64_t first, uint64_t offset, struct lookup_answer *answer);
/* The machine at the log's base, or at the end of a sealed segment. The caller finishes it, also after an error. */
int lookup_machine(struct cluster *cluster, uint64_t entry, struct machine *machine);
/* Forgets answers that are too old; with UINT64_MAX all of them, as when the log was cut. */
void lookup_expire(struct cluster *cluster, uint64_t now_ms);
void lookup_finish(struct cluster *cluster);

#endif
