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
 *   ids.h        appends with ids
 *   spans.c      tracing (spans.h)
 *
 * A round begins as soon as the writer is free: waiting for a larger one costs 64 writers a fifth of their rate or
 * more. Sending a round to the members before answering the last one's clients gains nothing. */
#ifndef CLOG_CLUSTER_APPEND_APPENDS_H
#define CLOG_CLUSTER_APPEND_APPENDS_H

#include "cluster/append/batch.h"
#include "cluster/append/ids.h"
#include "cluster/append/spans.h"
#include "cluster/machine/control.h"
#include "cluster/machine/dedup.h"
#include "cluster/machine/producers.h"
#include "cluster/message.h"
#include "service/backlog.h"
#include "service/readers/due.h"

#define FORWARD_SENT_MAX 8u /* unanswered batches forwarded in the member's session; then the next one grows */

struct clog_error;
struct log_tail;

struct session {
	uint64_t id;            /* 0: this member has no session with the leader */
	bool wanted;            /* a batch is waiting for a session */
	uint64_t number;        /* the number of the request that opens a session; 0: none is pending */
	bool asked;             /* that request has been sent; it is repeated after a while */
	uint64_t next_sequence; /* the sequence number of the session's next record */
	uint64_t next_ordinal;  /* the ordinal of the session's next batch */
};

struct appends {
	struct batch_list lists[BATCH_STATES];
	struct service_backlog backlog; /* its size includes the batches that other members have forwarded */
	struct rounds rounds; /* the latest entries with traced appends */
	struct session session;
	struct dedup dedup;           /* clients' sessions, also those that the state machine has evicted */
	uint64_t produced_count;      /* counts the batches of producers, to number them */
	struct producers gathered;    /* the producers' rows that the next frame will change */
	struct ids ids;
	struct service_command raise; /* raises the cluster's level for a waiting batch */
	bool raising;                 /* the command `raise` is pending */
	uint32_t raised;              /* the level that the leader last confirmed to `raise` */
};

/* ---- append.c ---- */

void append_init(struct cluster *cluster);
int append_op(struct service *service, struct service_append *append, const struct service_batch *records);
void append_ready_op(struct service *service);
/* Wakes the writers that wait for room in the queue, once it is half empty. */
void append_tell_ready(struct cluster *cluster);

/* ---- propose.c ---- */

/* As leader: proposes or refuses the waiting batches. After an error, described in err, the member must fail. */
int append_propose(struct cluster *cluster, struct clog_error *err);
/* Moves the gathered batches to BATCH_PROPOSED, once their frame is in the log. `after` is the log's new tail. */
void append_accepted(struct cluster *cluster, const struct log_frame *frame, const struct log_tail *after);

/* ---- answer.c ---- */

/* Sets written_ns in the proposed batches that have just become durable here, and answers them early. */
void append_written(struct cluster *cluster);
/* Sends an early result for a proposed batch of another member, if core/early.h allows that. */
void append_answer_early(struct cluster *cluster, const struct batch *batch);
/* Moves the batches whose entries are applied to DONE. */
void append_apply(struct cluster *cluster);
/* Answers and frees the batches that are DONE. */
void append_answer(struct cluster *cluster);
/* Decides a batch without proposing it. Its writers get this status and offset once `entry` is applied. */
void append_settle(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset);
/* As append_settle, but the answer counts only once a majority has confirmed this leader's term (core/echo.c). */
void append_doubt(struct cluster *cluster, struct batch *batch, int status, uint64_t entry, uint64_t first_offset);
/* Called when the leader asks a majority to confirm its term, when that has succeeded, and when it is given up. */
void append_doubts_begin(struct cluster *cluster);
void append_doubts_settle(struct cluster *cluster);
void append_doubts_forget(struct cluster *cluster);
/* Call this with each entry of the Raft log, just before the state machine takes it in. */
void append_take(struct cluster *cluster, const struct log_frame *frame);
/* Call this when a snapshot replaces the Raft log. */
void append_installed(struct cluster *cluster);
/* Call this when the Raft log was truncated from entry `first` on. It retries the batches whose answers depended on
 * those entries, before another leader's entries with the same numbers arrive. */
void append_cut(struct cluster *cluster, uint64_t first);
/* The leader or the term has changed. Retries this member's undecided batches, and drops those of other members. */
void append_leader_changed(struct cluster *cluster);
/* Answers the batches that are past their deadlines. */
void append_expire(struct cluster *cluster);
/* Call this when the member was removed and gets no more answers: its appends end soon, refused or unknown as at their
 * deadlines. If a leader admits it again before that, they keep their own deadlines. */
void append_abandon(struct cluster *cluster);
/* Answers all batches, when the member has failed. */
void append_fail(struct cluster *cluster);
/* Answers the appends that wait to be proposed or sent, with -ESHUTDOWN unless an earlier try may take effect. */
void append_refuse_waiting(struct cluster *cluster);
bool append_idle(const struct cluster *cluster);
/* Frees all batches, without answers. */
void append_finish(struct cluster *cluster);

/* ---- forward.c ---- */

/* Gives a waiting batch sequence numbers in this member's session, if it needs them. Returns false if it has to wait
 * for a session, or for room in it. */
bool forward_prepare(struct cluster *cluster, struct batch *batch);
/* Whether this member must ask the leader for a session now. If so, builds the request, with its data in `code`. */
bool forward_wants_session(struct cluster *cluster, struct message *message, unsigned char code[CONTROL_SIZE]);
/* The leader no longer knows this session. If it was this member's own, the next batch opens a new one. */
void forward_session_ended(struct cluster *cluster, uint64_t session);
/* Forwards the waiting batches to the leader. */
void forward_send(struct cluster *cluster);
/* Asks the leader whether it has got the batches that it has not answered, or forwards them again. */
void forward_repeat(struct cluster *cluster);
/* As leader: queues a forwarded batch, or answers a question about one. Drops stale, repeated or malformed ones. */
void forward_receive(struct cluster *cluster, const struct message *message);
/* The forwarded batch with that request number, or NULL. */
struct batch *forward_find(const struct cluster *cluster, uint64_t number);
/* Handles the leader's answer to a forwarded batch or to the request for a session. False for any other result. */
bool forward_result(struct cluster *cluster, const struct message_result *result);

/* ---- level.c ---- */

#define LEVEL_OF_ATTRIBUTES 3u

/* Whether the cluster's level, as far as this member knows, is below the given one. */
bool level_lacks(const struct cluster *cluster, uint32_t level);
/* Whether a batch needs a higher cluster level. If so, asks the leader to raise it; a refusal fails the batch. For an
 * overtaken batch it only catches up with the leader, and fails the batch with -ERANGE if the level is still low. */
bool level_awaited(struct cluster *cluster, struct batch *batch);

/* ---- due.c ---- */

struct catalog;

/* Whether a log's retention by age would drop one of these records before it is due. */
bool due_is_overtaken(const struct catalog *table, const struct service_log *log, struct service_dues dues);
/* The encoded attributes of a batch's records, for due_of_run; empty if no record can have a due time. */
struct log_bytes due_notes(const struct cluster *cluster, const struct batch *batch);
/* Returns the due times of a run's records, and advances *notes (from due_notes) past their attributes. */
struct service_dues due_of_run(const struct cluster *cluster, struct log_bytes *notes, const struct log_run *run);
/* Whether a batch for the next frame has due times for a log whose flag has_due is not set yet. */
bool due_lacks_flag(const struct cluster *cluster);
/* Proposes the flag has_due for the logs that need it, and makes the gathered batches wait again. A batch whose flag
 * finds no disk space is refused. Returns as core_submit. */
int due_propose_flags(struct cluster *cluster);

/* ---- place.c ---- */

#define PLACE_RUNS_MAX 16384u /* the most runs (consecutive records of one log) in a batch */
#define PLACE_ROW_SIZE 24u    /* bytes of a session row in a frame */

/* Makes sure that the batch can record one more append's log. 0 or -ENOMEM. */
int place_reserve(struct batch *batch, const struct service_append *append);
/* Adds an append, whose records are in the batch's frame, to the batch's last run, or to a new one for a new log. */
void place_add(struct batch *batch, struct service_append *append, uint32_t size);
/* Fills a forwarded batch's runs from its frame. 0, -EBADMSG or -ENOMEM. */
int place_receive(const struct cluster *cluster, struct batch *batch);
/* Whether all records of the batch are for the default log. */
bool place_is_plain(const struct batch *batch);
struct catalog_row;
/* Whether the log's cap refuses an append of that size. False if `row` is NULL.
 *
 * Caps are not exact. The leader checks appends of sessions and producers, and those with ids, so that a repeated one
 * gets its first answer. The receiving member checks all others, because they share a batch with other logs. */
bool place_is_capped(const struct catalog_row *row, size_t size);
/* Gives a batch's runs their offsets, and advances the ends of their logs in the state machine. */
void place_batch(struct cluster *cluster, struct batch *batch);
/* Undoes place_batch's change of the logs' ends, for all gathered batches. The runs keep their offsets. */
void place_undo(struct cluster *cluster);
/* The first offset that a run has got, or a value from LOG_RUN_VOID on if it was not appended (see struct part). */
uint64_t place_outcome(const struct batch *batch, uint32_t run);
/* Recovers a repeated batch's offsets from the entry that has it. Returns as lookup; -ENOENT if it lacks them. */
int place_recall(struct cluster *cluster, struct batch *batch, uint64_t entry);
/* Sends the result of a forwarded batch, with the offsets of its runs, to the member that it came from. */
void place_answer(struct cluster *cluster, const struct batch *batch, int status, bool early);
/* The bytes of data in a batch's result, if that is a success. */
size_t place_result_size(const struct batch *batch);
/* Copies the runs' offsets from the leader's answer into the forwarded batch. False if the answer lacks them. */
bool place_result(struct cluster *cluster, const struct message *message);
/* Sets an append's status and first offset, once its batch has ended with that status. */
void place_finish(const struct batch *batch, struct service_append *append, int status);

/* ---- produce.c ---- */

/* Records the producer of an append in its batch. Call it after place_add. */
void produce_add(struct cluster *cluster, struct batch *batch, const struct service_append *append);
/* Adds a session row for each producer's append in the batch to a frame. Returns as log_frame_add_session. */
int produce_add_rows(const struct batch *batch, struct log_frame *frame);
/* Reads the producers of a forwarded batch from its frame, after place_receive. 0, -EBADMSG or -ENOMEM. */
int produce_receive(const struct cluster *cluster, struct batch *batch);
/* Checks the sequence number of each producer's append, and gives the new ones offsets. first: no other batch is
 * gathered. Returns false if the batch needs no entry; this has then decided its answer. */
bool produce_place(struct cluster *cluster, struct batch *batch, bool first);
/* Moves this member's waiting batches of idempotent producers to the front of the list, oldest first. */
void produce_sort(struct cluster *cluster);
/* As leader: proposes a new idempotent producer, and stores its id in *value. Returns as propose_level. */
int produce_issue(struct cluster *cluster, uint64_t *value);

#endif
