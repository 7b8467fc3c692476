/* Small reads that the member needs for its decisions, without blocking the event loop.
 *
 * A lookup answers at once from the page cache if it can. Otherwise it returns VERDICT_WAIT and reads on another
 * thread, one read at a time. The hook lookup_done then has the callers ask again, and they find the answer cached. So
 * a caller needs no state of its own: even a binary search just starts over, and gets one step further. */
#ifndef CLOG_CLUSTER_CORE_LOOKUP_H
#define CLOG_CLUSTER_CORE_LOOKUP_H

#include "log/log.h"

struct cluster;
struct machine;

#define LOOKUP_ANSWERS_MAX 256u       /* answers in the cache; a new one replaces the oldest */
#define LOOKUP_BYTES_MS 5000u         /* how long an answer with data stays cached */
#define LOOKUP_ERROR_MS 1000u         /* how long a failed read stays cached */
#define LOOKUP_GROUP 64U              /* the most records that lookup_small reads together */
#define LOOKUP_GROUP_SIZE (20U << 10) /* the most bytes that lookup_small reads together */
#define LOOKUP_GROUPS_IN_A_ROW 16U    /* batch reads in a row on the loop; the next one goes to another thread */

struct lookup_question {
	enum log_read_kind kind; /* STAT, RECORD, RANGE (several records), LOCATE, FRAMES (one frame) or STATE */
	bool viewed;             /* read the log with the id `log`, rather than the Raft log as a whole */
	uint32_t log;
	uint64_t number; /* an offset, a byte position or an entry, depending on `kind` */
};

struct lookup_answer {
	struct log_record record;
	uint64_t position; /* where the record begins in its log's byte stream, if the question was about one log */
	void *data;        /* the bytes that RECORD, RANGE, FRAMES or STATE has read; valid until the next lookup */
	size_t size;
};

struct lookups {
	struct log_read read;
	struct lookup_question asked;
	bool out, outdated; /* `read` is running on another thread; the log was truncated since it began */
	struct lookup_cached {
		struct lookup_question question;
		struct lookup_answer answer;
		int status;
		uint64_t until_ms; /* when the cached answer expires; 0: the slot is free */
	} cached[LOOKUP_ANSWERS_MAX];
	unsigned turn;      /* counts the cached answers, and so picks the slot for the next one */
	unsigned groups;    /* batch reads on the loop since a read last went to another thread */
	uint64_t expire_ms; /* when the newest cached answer with data expires; 0: all of them are freed */
};

/* Reads without blocking. Returns 0, VERDICT_WAIT or the read's error. An unreadable record is reported for repair. */
int lookup(struct cluster *cluster, struct lookup_question question, struct lookup_answer *answer);
/* Looks up a log's record by its offset (STAT, RECORD) or its position (LOCATE). 0, VERDICT_WAIT or -EIO. */
int lookup_record(struct cluster *cluster, enum log_read_kind kind, uint32_t log, uint64_t number,
                  struct lookup_answer *answer);
/* As lookup_record with RECORD, for callers that want many small records. It also caches the neighbours, since each
 * read checks a whole block. It sometimes returns VERDICT_WAIT even for cached pages, so that scattered records do not
 * hold up the loop. `first` is the log's first offset. The answer has no position. */
int lookup_small(struct cluster *cluster, uint32_t log, uint64_t first, uint64_t offset, struct lookup_answer *answer);
/* Reads the state machine at the log's base or a sealed segment's end. Call machine_finish even after an error. */
int lookup_machine(struct cluster *cluster, uint64_t entry, struct machine *machine);
/* Drops expired answers from the cache. UINT64_MAX drops all of them, as is needed after a truncation. */
void lookup_expire(struct cluster *cluster, uint64_t now_ms);
void lookup_finish(struct cluster *cluster);

#endif
