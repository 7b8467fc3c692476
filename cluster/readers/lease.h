/* Leases on named readers. A member has a *claim* (claims.h) for each process that holds a reader or waits for it. It
 * sends the *wishes* of its claims to the leader, one request at a time (hold.c). The leader makes one entry of their
 * effects (lease.c): WANT gets a free reader or renews its lease, KEEP only renews, and DROP frees the reader.
 *
 * Holder and place are replicated; leases are not. The leader notes when it last heard of each holder, and a new leader
 * starts all leases anew. A member stops handing out records before the leader would give its reader away. Places do
 * not rely on clocks: only the present grant moves one. While a slow link holds a member's messages up, the leader's
 * side of a lease lasts longer (peers/slow.c).
 *
 * A process may resume at another member under its token, and the first member's timeout must not end that new lease.
 * So the DROP after a timeout has a label, and counts as a KEEP if the holder's last label is another member's.
 *
 * Each place costs a row in an entry. A member commits places at once while few of them move. With more, it commits
 * them together and then pauses in proportion to their number, so that the bytes written do not grow with the rate of
 * records. */
#ifndef CLOG_CLUSTER_READERS_LEASE_H
#define CLOG_CLUSTER_READERS_LEASE_H

#include "cluster/machine/readers.h"
#include "cluster/readers/stranded.h"
#include "service/readers/queue.h"

struct cluster;

/* Lease lengths in election timeouts. A member renews after one, or two if its holds fill several requests. The
 * leader's side is longer, since a deposed leader may go on answering for two. */
#define LEASE_AT_LEADER 6u
#define LEASE_AT_MEMBER 4u

#define HOLD_PROMPT_MAX 16u     /* if at most so many readers advance per tick, each commits at once */
#define HOLD_PAUSE_MS 4u        /* with more, the pause between commits is this long per reader */
#define HOLD_PAUSE_MAX_MS 4000u /* the longest pause between commits of readers' offsets */
#define HOLD_MOVES_MAX 16u      /* prompt commits of one reader per tick; more would slow its holder, so they wait */

/* Extra rows of a request that tell the leader a holder's name. They have reader id 0, so version 0.2.0 skips them. */
#define LEASE_LABEL_ROWS 3u

struct lease {
	uint64_t term, since_ms;    /* the term, and the time from which its leader counts all leases */
	struct lease_label *labels; /* the holders' names, by reader slot; NULL until one arrives */
};

struct holds {
	struct claims *table; /* NULL before the first hold */
	struct pool pool;     /* one unit for each claim */
	struct stranded stranded;
};

/* ---- lease.c ---- */

/* As leader: grants, renews or frees the readers in a member's CONTROL_PLACES. Returns as propose_entry. */
int lease_take(struct cluster *cluster, const struct control *wishes);
/* Encodes a holder's member, start time, name and pid as extra rows of a request to the leader. */
void lease_label_encode(const struct service_holder *holder, struct readers_place rows[LEASE_LABEL_ROWS]);
/* Describes the process that holds a reader; false if none does. A member knows its own processes, and the leader those
 * of all members that tell it. For any other process, member, since_ns and worker are zero. */
bool lease_holder(const struct cluster *cluster, uint32_t reader, struct service_holder *holder);
void lease_finish(struct cluster *cluster);
/* Restarts all leases on readers. Call it after the state machine was rebuilt, which loses their renewal times. */
void lease_restart(struct cluster *cluster);
/* As leader: whether the process that holds a reader has let its lease run out. */
bool lease_has_lapsed(struct cluster *cluster, const struct readers_row *row);
/* As leader: whether a new process may take over a reader from `holder`. It also tells workers that one is waiting. */
bool lease_is_free(struct cluster *cluster, const struct readers_row *row, uint64_t holder);
/* As leader with a full disk: whether the reader may write an entry now. If so, it starts the wait for the next. */
bool lease_spends_reserve(struct cluster *cluster, struct readers_row *row);

/* ---- hold.c ---- */

/* Whether a receipt with that proof surely belongs to this cluster and reader, not a restored or recreated one. */
bool hold_trusts(const struct cluster *cluster, enum service_proof proof);
void hold_init(struct cluster *cluster);
int hold_op(struct service *service, struct service_hold *hold);
void hold_acknowledge_op(struct service *service, struct service_hold *hold, uint64_t offset);
void hold_commit_place_op(struct service *service, struct service_hold *hold);
void hold_check_op(struct service *service, struct service_hold *hold);
void hold_busy_op(struct service *service, struct service_hold *hold, bool busy);
void hold_release_op(struct service *service, struct service_hold *hold, bool stay);
/* If a process at this member holds the reader, fills in its member, since_ns and worker, and returns true. */
bool hold_describe(const struct cluster *cluster, uint32_t reader, struct service_holder *holder);
/* Schedules a review of the holds that an applied command may affect. With NULL, all holds are reviewed. */
void hold_follow(struct cluster *cluster, const struct control *control);
/* Applies the leader's answer to this member's pending request for leases and offsets. */
void hold_take_answer(struct cluster *cluster, int status);
/* Whether a process at this member holds a reader or waits for one. */
bool hold_any(const struct cluster *cluster);
/* The periodic check of this member's holds: timeouts, lapsed leases and delayed commits. Also called at a stop. */
void hold_look(struct cluster *cluster);
/* Tells the processes that hold readers of any changes, and sends their requests to the leader. */
void hold_advance(struct cluster *cluster);
void hold_finish(struct cluster *cluster);

#endif
