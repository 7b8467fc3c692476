/* A batch: appends that go into one entry together, or that another member has forwarded together.
 *
 * Each state has a list, and a batch is in the list of its state. Only batch_move changes either.
 *
 *   NONE --> WAITING --+--> FORWARDED ------------------> SETTLED --+--> DONE --> NONE
 *                      |                                   ^ ^ ^    |
 *                      +--> DOUBTFUL --> CONFIRMING -------+ | |    |
 *                      |                                     | |    |
 *                      +-------------------------------------+ |    |
 *                      |                                       |    |
 *                      +--> GATHERED --+-----------------------+    |
 *                                      |                            |
 *                                      +--> PROPOSED ---------------+
 *
 * A follower takes the top line, and the leader the others. The remaining moves leave these lines:
 *
 *   to WAITING   from any state between WAITING and DONE: the batch or its answer was lost, the leader has changed or
 *                is handing over, or the entry that decided the batch was cut from the log
 *   to DOUBTFUL  from GATHERED: a full disk refuses a batch with ids
 *   to SETTLED   from PROPOSED, in those cases, if nothing identifies a second copy: the outcome is unknown
 *   to DONE      from any state but GATHERED: its deadline has passed
 *   to NONE      from any state: this member has failed, or leaves a batch to the member that forwarded it
 *
 * A move within WAITING or SETTLED only changes the order. */
#ifndef CLOG_CLUSTER_APPEND_BATCH_H
#define CLOG_CLUSTER_APPEND_BATCH_H

#include "cluster/append/receipts.h"
#include "log/views.h"
#include "service/service.h"

struct cluster;
struct log_frame;
struct spans_origin;

/* From BATCH_WAITING up to, but not including, BATCH_DONE, a batch counts towards the limits of the append queue. */
enum batch_state {
	BATCH_NONE,       /* It is in no list: it is being made, or answered and freed. */
	BATCH_WAITING,    /* It waits to be forwarded or decided. More appends may join it. */
	BATCH_FORWARDED,  /* The leader has not answered it yet. */
	BATCH_GATHERED,   /* It goes into the next frame. This state ends within append_propose. */
	BATCH_PROPOSED,   /* It is in the Raft log. This state's list is in the order of the entries. */
	BATCH_SETTLED,    /* Its answer is known, and is given once `entry` is applied. */
	BATCH_CONFIRMING, /* Its answer holds if a majority confirms the term in the running check. */
	BATCH_DOUBTFUL,   /* Its answer needs a confirmed term, and waits for the next check (core/echo.c). */
	BATCH_DONE,       /* It is answered in this turn of the event loop. */
	BATCH_STATES
};

/* A batch whose due times the retention would overtake must not raise the cluster's level. But if the cluster has that
 * level already, unknown to this member, the batch may repeat one that was appended (level.c). */
enum batch_overtaken {
	BATCH_IN_TIME,   /* That does not apply. */
	BATCH_OVERTAKEN, /* It waits for this member to catch up with the leader. */
	BATCH_ASKING,    /* It is refused if the level is still too low after the running request. */
};

#define BATCH_PARTS_MAX LOG_SESSIONS_MAX   /* parts in a batch, and those with ids in a frame */
#define PART_REPEATED (UINT64_C(1) << 62) /* is added to the offset of a part whose id an earlier append has used */

/* One append of an idempotent producer or with an id, within a batch. The leader judges each by itself. */
struct part {
	union {
		struct service_producer producer;
		struct receipt receipt;
	};
	uint64_t outcome; /* its offset; LOG_RUN_VOID + errno if refused; LOG_RUN_VOID if its log was removed */
};

struct batch {
	enum batch_state state;
	struct batch *previous, *next;

	/* The batch's contents. */
	struct log_frame *frame;
	struct service_append *first, **last; /* its appends, in order; another member's batch has none */
	struct log_run *runs, only_run;       /* which records are for which log (place.c) */
	struct part *parts;                   /* one for each run, if batch_has_parts */
	uint32_t append_count, run_count, run_capacity, part_capacity;
	size_t size;       /* the bytes that it counts for in the limit of the append queue */
	struct pool_charge forwarded; /* those bytes, if another member has forwarded the batch */
	bool frame_closed; /* the frame takes no more records */
	bool produced;     /* its appends are from idempotent producers (produce.c), so it needs no session */
	bool identified;   /* its appends have ids (ids.h), likewise */

	/* The conditions under which the batch may be appended. */
	uint32_t level;                          /* the cluster level that it needs before it is sent; 0: any */
	uint64_t expected;                       /* the offset that its first record must get, or SERVICE_ANYWHERE */
	bool by_key;                             /* instead, its keys must be unchanged from `expected` on */
	enum batch_overtaken overtaken;          /* unless BATCH_IN_TIME, it does not raise the level */
	uint64_t locks[SERVICE_APPEND_LOCKS];    /* tokens of the locks that must be held; 0: none */
	uint64_t deadline;                       /* when it expires, in monotonic ms */
	uint64_t removed_deadline;               /* a further deadline in ms, while this member is removed */
	const struct service_patience *patience; /* how long its appends wait for a leader; NULL: the default */

	/* The fields that identify the batch, so that a repeated one is recognised. */
	uint64_t origin;            /* the member that forwarded it; 0: it is this member's own */
	uint64_t number;            /* the number of the request that forwards it to the leader */
	bool takes_early;           /* `origin` takes an early result (core/early.h) */
	uint64_t session, sequence; /* its session, and its first record's sequence number; 0: none */
	uint64_t key;               /* the key of a client's session; 0: it has its member's session, or none */
	uint64_t ordinal;           /* its order among this member's batches in the session, or of producers */

	/* The batch's attempts so far. These fields keep their values when it returns to BATCH_WAITING. */
	bool exposed;                /* some Raft log may have it, so after a failure its outcome is unknown */
	bool exposed_before;         /* `exposed` was already set before the latest attempt */
	uint64_t again;              /* when to ask the leader about it, if no answer comes; in ms */
	uint64_t wait;               /* ms from the latest attempt until `again`; 0: not sent to this leader */
	uint64_t proposed_ns;        /* when it was first proposed or forwarded; 0: never */
	uint64_t written_ns;         /* when this member, as the leader, had synced it; 0: it has not */
	struct spans_origin *traced; /* the trace contexts of a forwarded batch; NULL: none */

	/* The batch's answer, valid from BATCH_PROPOSED or BATCH_DOUBTFUL on. */
	int status;
	uint64_t entry, first_offset;
};

struct batch_list {
	struct batch *first, *last;
};

/* The first batch in a state, or NULL. */
#define BATCH_FIRST(cluster, state) ((cluster)->appends.lists[state].first)

/* Whether the batch may be appended only while its writer holds a lock. */
static inline bool batch_is_fenced(const struct batch *batch)
{
	return (batch->locks[0] | batch->locks[1]) != 0;
}

static inline bool batch_has_parts(const struct batch *batch)
{
	return batch->produced || batch->identified;
}

/* Makes an empty batch in the state NONE; NULL without memory. */
struct batch *batch_create(void);
/* Frees a batch in any state, without an answer. */
void batch_destroy(struct cluster *cluster, struct batch *batch);
/* Makes room in a batch for `count` parts. 0 or -ENOMEM. */
int batch_reserve_parts(struct batch *batch, uint32_t count);
/* The bytes of a batch's records and their attributes. */
size_t batch_payload(const struct batch *batch);
/* Adds all the records to the batch's frame, or none. `size` is their stored size. Returns as log_frame_add_many. */
int batch_add_records(struct batch *batch, const struct service_batch *records, size_t size, size_t attributes_size);

/* Moves a batch to a state, and into that state's list: ahead of `before`, or last if that is NULL. Takes constant
 * time. Asserts that the move is allowed, and the invariants of the state. */
void batch_move(struct cluster *cluster, struct batch *batch, enum batch_state state, struct batch *before);
/* Moves all batches of one state to the front of another's list, in their order. */
void batch_move_all(struct cluster *cluster, enum batch_state from, enum batch_state to);

#endif
