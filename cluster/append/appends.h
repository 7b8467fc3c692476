/* Appends on their way through a member:
 *   append.c     group commit
 *   propose.c    the leader's decisions, and its frames
 *   batch.c      batches, and lists of them
 *   answer.c     their answers
 *   forward.c    those of a member that does not lead, and their session
 *   level.c      raising the cluster's level for those that need it
 *   place.c      the runs of a batch, and their offsets
 *   produce.c    those of idempotent producers
 *   spans.c      their spans (spans.h) */
#ifndef CLOG_CLUSTER_APPEND_APPENDS_H
#define CLOG_CLUSTER_APPEND_APPENDS_H

#include "cluster/append/spans.h"
#include "cluster/machine/producers.h"
#include "cluster/message.h"
#include "log/views.h"
#include "service/service.h"

#define FORWARD_SENT_MAX 8u /* own batches at the leader: while they are, the next one grows */

struct clog_error;
struct cluster;
struct log_frame;
struct log_tail;

/* An append of a producer in its batch. */
struct part {
	struct service_producer producer;
	uint64_t outcome; /* its offset, or LOG_RUN_VOID plus the errno of its refusal; plus 0 if its log was removed */
};

/* Appends that go into one entry together, or, of another member, came together. */
struct batch {
	struct batch *next;
	struct log_frame *frame;              /* its items */
	struct service_append *first, **last; /* a list, in the order of their records; of another member's: none */
	uint32_t append_count;
	struct log_run *runs, only_run; /* which logs its records are for (append/place.c) */
	uint32_t run_count, run_capacity;
	bool produced;      /* its appends are producers' (append/produce.c), and it has no session */
	struct part *parts; /* then: one for each run */
	uint32_t part_capacity;
	uint32_t level;               /* that the cluster must have before it leaves this member; 0: any */
	size_t size;                  /* bytes that it counts for in the queue */
	uint64_t expected;            /* offset of its first record, or SERVICE_ANYWHERE */
	uint64_t deadline;            /* ms */
	const struct service_patience *patience; /* that all its appends have, or NULL */
	uint64_t origin;              /* the member it came from; 0: this one */
	uint64_t number;              /* of the request that brought it, or takes it to the leader */
	uint64_t session, sequence;   /* 0, 0: none */
	uint64_t key;                 /* of a client's session; 0: it is under its member's own, or none */
	uint64_t ordinal;             /* of this member's own: among those under its session, or those of producers */
	bool sent;                    /* it may be in some log: refusing it would be a guess */
	bool sent_before;             /* and might have been before it was last sent */
	uint64_t again, wait;         /* when the leader is asked for it, if there is no answer */
	bool lost;                    /* the leader has said that it does not have it */
	bool closed;                  /* its frame is */
	int status;                   /* once settled */
	uint64_t entry, first_offset; /* once proposed or settled */
	uint64_t proposed_ns;         /* when it was first proposed, or sent to the leader; 0: never */
	struct spans_origin *traced;  /* of another member's, if some of its appends are traced; else NULL */
	uint64_t written_ns;          /* when this member had synced it to its disk as the leader; 0: not yet, or it does not lead */
};

struct batch_list {
	struct batch *first, **last;
};

struct session {
	uint64_t id;            /* 0: none is open */
	bool wanted;            /* a batch waits for one */
	uint64_t number;        /* of the request that opens one; 0: none is under way */
	bool asked;             /* it is on its way; after a while it is asked again */
	uint64_t next_sequence; /* of the next record */
	uint64_t next_ordinal;  /* of the next batch */
};

struct appends {
	struct batch_list waiting;    /* the last one is open: it takes more */
	struct batch_list sent;       /* at the leader */
	struct batch_list proposed;   /* in the log, in its order */
	struct batch_list settled;    /* decided; to be answered once their entry is applied */
	struct batch_list *proposing; /* those whose records are in the frame that is being submitted */
	struct batch_list doubtful, doubtful_next; /* refusals that wait for this echo, and for the next */
	size_t queue_size;
	uint32_t queue_count;
	struct rounds rounds; /* that are traced */
	struct session session;
	uint64_t produced_count;   /* batches of producers that were begun */
	struct producers gathered; /* the rows that the frame being gathered changes */
	struct service_command raise; /* level.c */
	bool raising;                 /* that command is under way */
	uint32_t raised;              /* the level that it has last confirmed */
};

/* ---- batch.c ---- */

struct batch *batch_create(void);
void batch_destroy(struct batch *batch);
/* Bytes of its records and their attributes. */
size_t batch_payload(const struct batch *batch);
/* Adds the records to its frame, all or none; size is theirs as stored. As log_frame_add_many. */
int batch_add_records(struct batch *batch, const struct service_batch *records, size_t size, size_t attributes_size);
void list_init(struct batch_list *list);
void list_add(struct batch_list *list, struct batch *batch);
struct batch *list_take(struct batch_list *list);
/* Moves all of a list to the front of another. */
void list_prepend(struct batch_list *list, struct batch_list *more);

/* ---- append.c ---- */

void append_init(struct cluster *cluster);
int append_op(struct service *service, struct service_append *append, const struct service_batch *records);
void append_ready_op(struct service *service);

/* ---- propose.c ---- */

/* Proposes what waits. An error is final for the member, with its sentence in err. */
int append_propose(struct cluster *cluster, struct clog_error *err);
/* The frame that is being submitted is in the log. */
void append_accepted(struct cluster *cluster, const struct log_tail *after);
/* A round is on this member's disk: notes when, in the batches whose entries were in it. */
void append_written(struct cluster *cluster);

/* ---- answer.c ---- */

/* Moves what is applied into a list, for append_answer. */
void append_apply(struct cluster *cluster, struct batch_list *done);
/* Answers and frees the batches of a list: each with its status, or all with this one if it is not 0. */
void append_answer(struct cluster *cluster, struct batch_list *done, int status);
/* A batch is decided: it is answered once the entry is applied. */
void append_settle(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset);
/* Settles a batch in that way once a majority has confirmed the term (echo.c). */
void append_doubt(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset);
/* An echo begins; has its majority; is given up, so that the doubtful batches wait again. */
void append_doubts_begin(struct cluster *cluster);
void append_doubts_settle(struct cluster *cluster);
void append_doubts_forget(struct cluster *cluster);
/* The log was cut from an entry on: what was decided by what stood there is undecided again, before another leader's
 * entries of the same numbers come. */
void append_cut(struct cluster *cluster, uint64_t first);
/* The leader is another one, or this is none any more. */
void append_leader_changed(struct cluster *cluster);
/* Answers what is past its deadline. */
void append_expire(struct cluster *cluster, uint64_t now_ms);
/* The member was removed: nobody answers it any more, so its appends end soon, refused or unknown as at their deadlines. */
void append_abandon(struct cluster *cluster);
/* Answers all batches, when the member has failed. */
void append_fail(struct cluster *cluster);
bool append_idle(const struct cluster *cluster);
/* Frees what other members wait for. */
void append_finish(struct cluster *cluster);

/* ---- forward.c ---- */

/* Gives this member's own batches that wait a session, as far as there is one and room in it; asks for one if need be.
 * True when the first that waits may be proposed or sent. */
bool forward_prepare(struct cluster *cluster, struct batch *batch);
/* Asks the leader for a session, if a batch waits for one. */
void forward_open_session(struct cluster *cluster);
/* The leader does not know the session any more: if it was this member's own, the next batch gets a new one. */
void forward_session_ended(struct cluster *cluster, uint64_t session);
/* Sends what waits to the leader. */
void forward_send(struct cluster *cluster);
/* Sends again what the leader has not answered. */
void forward_repeat(struct cluster *cluster);
/* A batch of another member. */
void forward_receive(struct cluster *cluster, const struct message *message);
/* The leader's answer to one of this member's, or to its request for a session. False when it is not to one. */
bool forward_result(struct cluster *cluster, const struct message_result *result);

/* ---- level.c ---- */

#define LEVEL_OF_ATTRIBUTES 3u

/* Whether a batch that needs the level would have to wait for it. */
bool level_lacks(const struct cluster *cluster, uint32_t level);
/* Whether this waiting batch has to; if so, asks the leader to raise the level. A refusal settles the batch. */
bool level_awaited(struct cluster *cluster, const struct batch *batch);

/* ---- place.c ---- */

#define PLACE_RUNS_MAX 16384u /* in a batch */
#define PLACE_ROW_SIZE 24u    /* bytes of a session row in a frame */

/* Makes room for one more run. -ENOMEM. */
int place_reserve(struct batch *batch, const struct service_append *append);
/* Notes an append whose records were added to the batch's frame. */
void place_add(struct batch *batch, struct service_append *append, uint32_t size);
/* Takes the runs of a frame that another member sent. -EBADMSG, -ENOMEM. */
int place_receive(const struct cluster *cluster, struct batch *batch);
/* Whether all its records are for the default log. */
bool place_is_plain(const struct batch *batch);
/* Gives the runs their offsets, and moves the ends of the machine's logs; and moves these back. */
void place_batch(struct cluster *cluster, struct batch *batch);
void place_undo(struct cluster *cluster, const struct batch_list *batches);
/* What a run's appends are answered by: its offset, or its part's outcome. */
uint64_t place_outcome(const struct batch *batch, uint32_t run);
/* Finds the offsets that a batch got in an entry. Returns as lookup does; -ENOENT if the entry lacks them. */
int place_recall(struct cluster *cluster, struct batch *batch, uint64_t entry);
/* Answers another member's batch, with its offsets. */
void place_answer(struct cluster *cluster, const struct batch *batch, int status);
/* Takes them from that answer. False when they are not in it. */
bool place_result(struct cluster *cluster, const struct message *message);
/* Sets the answer of an append whose batch ended with that status. */
void place_finish(const struct batch *batch, struct service_append *append, int status);

/* ---- produce.c ---- */

/* Makes room for that many parts. -ENOMEM. */
int produce_reserve(struct batch *batch, uint32_t count);
/* Notes a producer's append, after place_add. */
void produce_add(struct cluster *cluster, struct batch *batch, const struct service_append *append);
/* Adds the session rows of its parts to a frame. As log_frame_add_session. */
int produce_add_rows(const struct batch *batch, struct log_frame *frame);
/* Takes the parts of a frame that another member sent, after place_receive. -EBADMSG, -ENOMEM. */
int produce_receive(const struct cluster *cluster, struct batch *batch);
/* Judges the parts, and places the new ones as place_batch does. first: no other batch is gathered. False when the batch needs no
 * entry: then it is settled, or in doubt. */
bool produce_place(struct cluster *cluster, struct batch *batch, bool first);
/* The answer to an append whose part ended with that status. */
int produce_status(const struct batch *batch, int status);
/* Puts this member's batches of producers at the front of a list, in the order in which they were begun. */
void produce_sort(struct batch_list *list);
/* As leader: proposes a new producer, whose id is in *value. Returns as command_prepare. */
int produce_issue(struct cluster *cluster, uint64_t *value);

#endif
