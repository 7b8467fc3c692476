/* Appends with ids (service/ids.h). They travel like those of producers: in shared batches without a session, in which
 * each is a *part* with its own run and outcome. The rules:
 *
 * 1. The member that gets an append computes its digest (receipts.h). A forwarded batch has these after its frame.
 * 2. The leader adds a record with the receipts of the new parts to the frame that has their records. So no log has the
 *    one without the other. That record belongs to a hidden log, which is otherwise an ordinary one: replication,
 *    repair and retention treat it like any other, and so do older versions. Users' trims, compaction and copies
 *    never touch it.
 * 3. The leader looks each part up in its table before it checks any limit. The table includes the receipts of the
 *    frame that is being gathered. A repeat gets a void run, and its answer once all that it depends on is applied.
 *    The leader refuses a part only after a majority has confirmed its term.
 * 4. Each term begins with an empty table, which the leader fills from the hidden log. Only appends with ids wait for
 *    that, and they never pass an unreadable receipt.
 * 5. Only a trim of the hidden log removes receipts from the table. Its retention is the window, and follows the
 *    monotonic clock alone. So a restart can only lengthen the window.
 * 6. No try of an append is sent or decided after its deadline, which is well within the window. Otherwise it could
 *    arrive when the receipt of another try has expired.
 * 7. An older leader gets no ids. If one does, it drops the batch as malformed.
 * 8. A try that has waited in a socket has no deadline yet. So a member that has stood still for IDS_STILL_MS refuses
 *    appends with ids for as long as an append may wait, which empties its sockets of the old ones.
 * 9. A leader without the memory for the table does not fill it, and refuses all ids until enough have expired.
 *
 * The setting SERVICE_IDS_KEY turns ids on. The hidden log follows it, and is created for the first append with an id.
 *
 *   ids.c        the batches, and the leader's verdicts     receipts.c   digests, and the table
 *   ids_log.c    the setting and the hidden log; fills the table
 *   writers.c    names the principals in a report of a full table */
#ifndef CLOG_CLUSTER_APPEND_IDS_H
#define CLOG_CLUSTER_APPEND_IDS_H

#include "base/buffer/buffer.h"
#include "cluster/append/batch.h"

struct control;

#define IDS_STILL_MS (SERVICE_ID_WINDOW_MS / 10) /* what the deadlines of a try leave of the window */
#define IDS_WRITERS 64U                          /* principals whose names a member remembers */

/* The leader's state. Receipts are numbered by their positions in the hidden log's stream. */
struct ids {
	struct receipts table;
	uint32_t log;           /* the hidden log that the table is for; 0: none */
	uint64_t offset;        /* the table has the receipts of the records below this offset, */
	uint64_t position;      /* which end at this position, */
	struct buffer gathered; /* and after them these encoded ones, for the next frame */
	struct service_read read;
	bool reading;       /* `read` is running */
	bool outdated;      /* the table was reset since it began */
	uint64_t begun_ms;  /* when the table was reset; all receipts to be read are older */
	uint64_t failed_ms; /* since when the record at `offset` is unreadable; 0: it is not */
	uint64_t again_ms;  /* no read begins before this time */
	int refusal;        /* why the hidden log could not be created or read in this turn; else 0 */
	uint32_t caller;    /* of every member: counts its appends, to give each a service_id.caller */
	uint64_t wary_ms;   /* of every member: it refuses ids until then (rule 8) */
	struct pool_user writers[IDS_WRITERS];
};

/* ---- ids.c ---- */

/* Whether the member has stood still lately (rule 8). Call it also before each tick, which would hide that. */
bool ids_are_stale(struct cluster *cluster);
/* Records the receipt of an append in its batch. Call it after place_add. */
void ids_add(struct cluster *cluster, struct batch *batch, const struct service_append *append,
             const struct service_batch *records);
/* As follower: refuses a waiting batch with ids, and returns true, if it is late or the leader is too old for it. */
bool ids_withhold(struct cluster *cluster, struct batch *batch);
/* Makes the data of the message that forwards a batch, from the bytes of its frame. 0 or -ENOMEM. */
int ids_pack(const struct batch *batch, const void *frame, size_t size, struct buffer *data);
/* Takes the bytes after a forwarded batch's frame, after place_receive. 0, -EBADMSG or -ENOMEM. */
int ids_receive(const struct cluster *cluster, struct batch *batch, const void *data, size_t size);
/* Whether the leader cannot decide a batch yet, because it has ids and the table is not complete. */
bool ids_delay(const struct cluster *cluster, const struct batch *batch);
/* Looks up each part, and gives the new ones offsets and receipts. first: no other batch is gathered. Returns false if
 * the batch needs no entry; this has then decided its answer. */
bool ids_place(struct cluster *cluster, struct batch *batch, bool first);
/* Refuses the new parts of a gathered batch with this status, after ids_forget. Its repeats still get their offsets. */
void ids_refuse(struct cluster *cluster, struct batch *batch, int status);
/* Gives the run for the gathered receipts its offset, as place_batch does. Its count is 0 if there are none. */
struct log_run ids_place_receipts(struct cluster *cluster);
/* The frame with the gathered receipts, if there are any, is in the Raft log. */
void ids_accepted(struct cluster *cluster, const struct log_frame *frame);
/* Takes the receipts that are still gathered out of the table again. */
void ids_forget(struct cluster *cluster);

/* ---- ids_log.c ---- */

/* As leader: the window that the setting has at the log's end; 0 if ids are off. */
uint64_t ids_window_ms(const struct cluster *cluster);
/* Whether the table has all receipts of the hidden log. */
bool ids_are_loaded(const struct cluster *cluster);
/* As leader: decides a CONTROL_IDS. Returns as propose_level. */
int ids_switch(struct cluster *cluster, const struct control *control, uint64_t *member);
/* As leader: brings the hidden log in line with the setting, and the table with the hidden log, by a short step. */
void ids_advance(struct cluster *cluster);
/* Whether ids_advance waits for a time. */
bool ids_busy(const struct cluster *cluster);
/* Frees the table, because the term has ended or the member closes. */
void ids_reset(struct cluster *cluster);

/* ---- writers.c ---- */

/* Remembers the name of a receipt's principal. */
void writers_note(struct cluster *cluster, const struct receipt *receipt, const char *principal);
/* As leader: reports that the table has no room for the receipt, and who has the most there. */
void writers_report(struct cluster *cluster, const struct receipt *receipt);
/* As follower: reports the same refusal, with the number by which the leader calls a principal that it cannot name. */
void writers_report_forwarded(struct cluster *cluster, const struct receipt *receipt);

#endif
