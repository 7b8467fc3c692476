/* Appends on their way through a member:
 *   append.c     group commit
 *   propose.c    the leader's decisions, and its frames
 *   batch.c      batches, and their states (batch.h)
 *   answer.c     answers, retries and deadlines
 *   forward.c    a follower's batches, and its session
 *   level.c      raising the cluster's level for a batch that needs it
 *   due.c        records with a due time
 *   place.c      the runs of a batch, and their offsets
 *   produce.c    the batches of idempotent producers
 *   spans.c      tracing (spans.h) */
#ifndef CLOG_CLUSTER_APPEND_APPENDS_H
#define CLOG_CLUSTER_APPEND_APPENDS_H

#include "cluster/append/batch.h"
#include "cluster/append/spans.h"
#include "cluster/machine/control.h"
#include "cluster/machine/producers.h"
#include "cluster/message.h"
#include "service/readers/queue.h"

#define FORWARD_SENT_MAX 8u /* forwarded batches under the member's session; past that, the next one grows */

struct clog_error;
struct log_tail;

struct session {
	uint64_t id;            /* 0: none is open */
	bool wanted;            /* a batch waits for one */
	uint64_t number;        /* of the request that opens one; 0: none is under way */
	bool asked;             /* that request is on its way; it is repeated after a while */
	uint64_t next_sequence; /* of the next record */
	uint64_t next_ordinal;  /* of the next batch */
};

struct appends {
	struct batch_list lists[BATCH_STATES];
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

/* ---- append.c ---- */

int append_op(struct service *service, struct service_append *append, const struct service_batch *records);
void append_ready_op(struct service *service);
/* Wakes the writers that wait for room in the queue, once it is half empty. */
void append_tell_ready(struct cluster *cluster);

/* ---- propose.c ---- */

/* Decides or proposes the waiting batches. After an error, whose sentence is in err, the member must fail. */
int append_propose(struct cluster *cluster, struct clog_error *err);
/* Moves the gathered batches to PROPOSED: their frame is in the log. */
void append_accepted(struct cluster *cluster, const struct log_tail *after);
/* Notes the time in the proposed batches that have just reached this member's disk. */
void append_written(struct cluster *cluster);

/* ---- answer.c ---- */

/* Moves the batches whose entries are applied to DONE. */
void append_apply(struct cluster *cluster);
/* Answers and frees the batches that are DONE. */
void append_answer(struct cluster *cluster);
/* Moves a batch to SETTLED, with an answer that is given once the entry is applied. */
void append_settle(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset);
/* Moves a batch to DOUBTFUL. It is settled with this answer once a majority has confirmed the term (echo.c). */
void append_doubt(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset);
/* echo.c calls these when an echo begins, when it has its majority, and when it is given up. */
void append_doubts_begin(struct cluster *cluster);
void append_doubts_settle(struct cluster *cluster);
void append_doubts_forget(struct cluster *cluster);
/* The log was cut from an entry on. Batches that those entries had settled are retried, before another leader's
 * entries of the same numbers come. */
void append_cut(struct cluster *cluster, uint64_t first);
/* The leader or the term has changed. Retries this member's undecided batches, and drops those of other members. */
void append_leader_changed(struct cluster *cluster);
/* Answers the batches that are past their deadlines. */
void append_expire(struct cluster *cluster);
/* The member was removed: nobody answers it any more, so its appends end soon, refused or unknown as at their
 * deadlines. If a leader admits it again before that, they keep their own deadlines. */
void append_abandon(struct cluster *cluster);
/* Answers all batches, when the member has failed. */
void append_fail(struct cluster *cluster);
bool append_idle(const struct cluster *cluster);
/* Frees all batches, without answers. */
void append_finish(struct cluster *cluster);

/* ---- forward.c ---- */

/* Puts a waiting batch under this member's session, if it needs one. Returns false if it has to wait for a session, or
 * for room in it. */
bool forward_prepare(struct cluster *cluster, struct batch *batch);
/* Whether the leader has to be asked for a session now. If so, makes the request, whose data is `code`. */
bool forward_wants_session(struct cluster *cluster, struct message *message, unsigned char code[CONTROL_SIZE]);
/* The leader does not know the session any more: if it was this member's own, the next batch gets a new one. */
void forward_session_ended(struct cluster *cluster, uint64_t session);
/* Forwards the waiting batches to the leader. */
void forward_send(struct cluster *cluster);
/* Probes for the batches that the leader has not answered, or forwards them again. */
void forward_repeat(struct cluster *cluster);
/* Takes another member's batch or probe. It drops one that is stale, repeated or malformed. */
void forward_receive(struct cluster *cluster, const struct message *message);
/* The forwarded batch with that request number, or NULL. */
struct batch *forward_find(const struct cluster *cluster, uint64_t number);
/* Takes the leader's answer to a forwarded batch, or to the request for a session. Returns false for any other. */
bool forward_result(struct cluster *cluster, const struct message_result *result);

/* ---- level.c ---- */

#define LEVEL_OF_ATTRIBUTES 3u

/* Whether a batch that needs the level would have to wait for it. */
bool level_lacks(const struct cluster *cluster, uint32_t level);
/* Whether a batch has to wait for its level. If so, asks the leader to raise it; a refusal settles the batch. */
bool level_awaited(struct cluster *cluster, const struct batch *batch);

/* ---- due.c ---- */

struct catalog;

/* Whether a log's retention by age would drop one of these records before it is due. */
bool due_is_overtaken(const struct catalog *table, const struct service_log *log, struct service_dues dues);
/* The attributes of a batch's records, for due_of_run; empty if none can have a due time. */
struct log_bytes due_notes(const struct cluster *cluster, const struct batch *batch);
/* Takes those of the batch's next run from them. */
struct service_dues due_of_run(const struct cluster *cluster, struct log_bytes *notes, const struct log_run *run);
/* Whether a gathered batch has due times for a log that lacks has_due. */
bool due_lacks_flag(const struct cluster *cluster);
/* Makes the gathered batches wait again, and proposes that flag for those logs. It refuses a batch whose flag
 * finds no room. Returns as core_submit. */
int due_propose_flags(struct cluster *cluster);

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
struct catalog_row;
/* As service_log_refuses; the row may be NULL. */
bool place_is_capped(const struct catalog_row *row, size_t size);
/* Gives the runs their offsets, and moves the ends of the machine's logs. */
void place_batch(struct cluster *cluster, struct batch *batch);
/* Moves those ends back, for all gathered batches. */
void place_undo(struct cluster *cluster);
/* The answer to a run's appends: its offset, or its part's outcome. */
uint64_t place_outcome(const struct batch *batch, uint32_t run);
/* Finds the offsets that a batch got in an entry. Returns as lookup does; -ENOENT if the entry lacks them. */
int place_recall(struct cluster *cluster, struct batch *batch, uint64_t entry);
/* Answers another member's batch, with its offsets. */
void place_answer(struct cluster *cluster, const struct batch *batch, int status);
/* Takes the offsets from the leader's answer to a forwarded batch. Returns false if the answer lacks them. */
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
/* Judges the parts, and places the new ones as place_batch does. first: no other batch is gathered. Returns false
 * if the batch needs no entry: it is then settled or doubtful. */
bool produce_place(struct cluster *cluster, struct batch *batch, bool first);
/* The answer to an append whose part ended with that status. */
int produce_status(const struct batch *batch, int status);
/* Puts this member's waiting batches of producers first, in the order in which they were begun. */
void produce_sort(struct cluster *cluster);
/* As leader: proposes a new producer, whose id is in *value. Returns as propose_level. */
int produce_issue(struct cluster *cluster, uint64_t *value);

#endif
