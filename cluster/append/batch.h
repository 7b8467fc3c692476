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
 *   to SETTLED   from PROPOSED, in those cases, if nothing identifies a second copy: the outcome is unknown
 *   to DONE      from any state but GATHERED: its deadline has passed
 *   to NONE      from any state: this member has failed, or leaves a batch to the member that forwarded it
 *
 * A move within WAITING or SETTLED only changes the order. */
#ifndef CLOG_CLUSTER_APPEND_BATCH_H
#define CLOG_CLUSTER_APPEND_BATCH_H

#include "log/views.h"
#include "service/service.h"

struct cluster;
struct log_frame;
struct spans_origin;

/* In the states from WAITING up to, but not including, DONE a batch is queued: it counts in the queue's limits. */
enum batch_state {
	BATCH_NONE,       /* It is in no list: it is being made, or answered and freed. */
	BATCH_WAITING,    /* It waits to be forwarded or decided. More appends may join it. */
	BATCH_FORWARDED,  /* The leader has not answered it yet. */
	BATCH_GATHERED,   /* It goes into the next frame. This state ends within append_propose. */
	BATCH_PROPOSED,   /* It is in the log. The list has the order of the entries. */
	BATCH_SETTLED,    /* Its answer is known, and is given once `entry` is applied. */
	BATCH_CONFIRMING, /* Its answer holds if a majority confirms the term in the current echo (core/echo.c). */
	BATCH_DOUBTFUL,   /* The same, but it has to wait for the next echo. */
	BATCH_DONE,       /* It is answered in this turn of the event loop. */
	BATCH_STATES
};

/* A producer's append in its batch. */
struct part {
	struct service_producer producer;
	uint64_t outcome; /* its offset, or LOG_RUN_VOID plus the errno of its refusal; plus 0 if its log was removed */
};

struct batch {
	enum batch_state state;
	struct batch *previous, *next;

	/* Its contents. */
	struct log_frame *frame;
	struct service_append *first, **last; /* its appends, in order; another member's batch has none */
	struct log_run *runs, only_run;       /* the logs of its records (place.c) */
	struct part *parts;                   /* one for each run, if it is `produced` */
	uint32_t append_count, run_count, run_capacity, part_capacity;
	size_t size;       /* bytes that it counts for in the queue */
	bool frame_closed; /* the frame takes no more records */
	bool produced;     /* its appends are producers' (produce.c), and it has no session */

	/* Its conditions. */
	uint32_t level;                          /* that the cluster must have before it leaves this member; 0: any */
	uint64_t expected;                       /* offset of its first record, or SERVICE_ANYWHERE */
	bool by_key;                             /* as in service_target */
	uint64_t locks[SERVICE_APPEND_LOCKS];    /* likewise */
	uint64_t deadline;                       /* ms */
	uint64_t removed_deadline;               /* ms; also applies, but only while this member is removed */
	const struct service_patience *patience; /* that all its appends have, or NULL */

	/* Its identity. */
	uint64_t origin;            /* the member that forwarded it; 0: it is this member's own */
	uint64_t number;            /* of the request that brought it, or takes it to the leader */
	uint64_t session, sequence; /* 0, 0: none */
	uint64_t key;               /* of a client's session; 0: it is under its member's session, or none */
	uint64_t ordinal;           /* among this member's batches under its session, or among those of producers */

	/* Its attempts so far. These facts outlast a return to WAITING. */
	bool exposed;                /* some log may have it, so after a failure its outcome is unknown */
	bool exposed_before;         /* that was so already before the latest attempt */
	uint64_t again;              /* ms: when the leader is asked about it, if no answer comes */
	uint64_t wait;               /* ms from the latest attempt until then; 0: this leader has not had it */
	uint64_t proposed_ns;        /* when it was first proposed or forwarded; 0: never */
	uint64_t written_ns;         /* when this member, as the leader, had synced it; 0: it has not */
	struct spans_origin *traced; /* of another member's batch with traced appends; else NULL */

	/* Its answer, from PROPOSED or DOUBTFUL on. */
	int status;
	uint64_t entry, first_offset;
};

struct batch_list {
	struct batch *first, *last;
};

/* The first batch in a state, or NULL. */
#define BATCH_FIRST(cluster, state) ((cluster)->appends.lists[state].first)

/* Whether it depends on a lock. */
static inline bool batch_is_fenced(const struct batch *batch)
{
	return (batch->locks[0] | batch->locks[1]) != 0;
}

/* Makes an empty batch in the state NONE; NULL without memory. */
struct batch *batch_create(void);
/* Frees a batch in any state, without an answer. */
void batch_destroy(struct cluster *cluster, struct batch *batch);
/* Bytes of its records and their attributes. */
size_t batch_payload(const struct batch *batch);
/* Adds the records to its frame, all or none; size is theirs as stored. Returns as log_frame_add_many. */
int batch_add_records(struct batch *batch, const struct service_batch *records, size_t size, size_t attributes_size);

/* Moves a batch to a state, and into that state's list: ahead of `before`, or last if that is NULL. Takes constant
 * time. Asserts that the move is allowed, and the invariants of the state. */
void batch_move(struct cluster *cluster, struct batch *batch, enum batch_state state, struct batch *before);
/* Moves all batches of one state to the front of another's list, in their order. */
void batch_move_all(struct cluster *cluster, enum batch_state from, enum batch_state to);

#endif
