/* Leases on named readers. A member has a *claim* (claims.h) for each process that holds a reader or waits for it. It
 * sends the *wishes* of its claims to the leader, one request at a time (hold.c). The leader makes one entry of what
 * they change (lease.c): WANT gets a free reader or renews its lease, KEEP only renews, and DROP frees the reader.
 *
 * Holder and place are replicated; leases are not. The leader notes when it last heard of each holder, and a new leader
 * starts all leases anew. A member stops handing out records before the leader would give its reader away. Places do
 * not rely on clocks: only the present grant moves one. While a slow link holds a member's messages up, the leader's
 * side of a lease lasts longer (peers/slow.c).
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

/* In election timeouts. A member renews after one, or after two if its holds fill several requests. A deposed leader
 * may answer for two more. */
#define LEASE_AT_LEADER 6u
#define LEASE_AT_MEMBER 4u

#define HOLD_PROMPT_MAX 16u     /* places that may move between two looks, and are still committed at once */
#define HOLD_PAUSE_MS 4u        /* otherwise the pause, for each of them */
#define HOLD_PAUSE_MAX_MS 4000u /* and for all */
#define HOLD_MOVES_MAX 16u /* of one place between two looks; later ones wait, so that commits do not slow its holder */

/* Rows after a wish that tell the leader who its holder is. They name reader 0, so version 0.2.0 ignores them. */
#define LEASE_LABEL_ROWS 3u

struct lease {
	uint64_t term, since_ms;    /* when this leader began to count */
	struct lease_label *labels; /* by the reader's slot; NULL before the first */
};

struct holds {
	struct claims *table; /* NULL before the first hold */
	uint32_t count;
	struct stranded stranded;
};

/* ---- lease.c ---- */

/* As leader: takes a member's CONTROL_PLACES. As propose_entry. */
int lease_take(struct cluster *cluster, const struct control *wishes);
/* Encodes a holder's member, time and worker. */
void lease_label_encode(const struct service_holder *holder, struct readers_place rows[LEASE_LABEL_ROWS]);
/* Describes the process that holds a reader; false if none does. A member knows its own processes, and the leader those
 * of all members that tell it. Of any other process, member, time and worker are zero. */
bool lease_holder(const struct cluster *cluster, uint32_t reader, struct service_holder *holder);
void lease_finish(struct cluster *cluster);
/* Starts all leases anew, because the machine was rebuilt without their times. */
void lease_restart(struct cluster *cluster);
/* As leader: whether the process that holds a reader has let its lease run out. */
bool lease_has_lapsed(struct cluster *cluster, const struct readers_row *row);
/* As leader: whether somebody else can have a reader that has this holder. Its workers learn that somebody waits. */
bool lease_is_free(struct cluster *cluster, const struct readers_row *row, uint64_t holder);
/* As leader with a full disk: whether the reader may cause an entry now. If so, its next one has to wait. */
bool lease_spends_reserve(struct cluster *cluster, struct readers_row *row);

/* ---- hold.c ---- */

/* Whether a receipt with that proof can only be of this cluster and its present reader. */
bool hold_trusts(const struct cluster *cluster, enum service_proof proof);
int hold_op(struct service *service, struct service_hold *hold);
void hold_acknowledge_op(struct service *service, struct service_hold *hold, uint64_t offset);
void hold_commit_place_op(struct service *service, struct service_hold *hold);
void hold_check_op(struct service *service, struct service_hold *hold);
void hold_busy_op(struct service *service, struct service_hold *hold, bool busy);
void hold_release_op(struct service *service, struct service_hold *hold, bool stay);
/* Fills in member, time and worker if a process at this member holds the reader; else false. */
bool hold_describe(const struct cluster *cluster, uint32_t reader, struct service_holder *holder);
/* A command was applied to the served table. NULL: anything in it may have changed. */
void hold_follow(struct cluster *cluster, const struct control *control);
/* The wishes that were sent have their answer. */
void hold_take_answer(struct cluster *cluster, int status);
/* Whether a process at this member holds a reader or waits for one. */
bool hold_any(const struct cluster *cluster);
/* Time has passed, or the member stops. */
void hold_look(struct cluster *cluster);
/* Tells the processes what has changed, and sends their wishes. */
void hold_advance(struct cluster *cluster);
void hold_finish(struct cluster *cluster);

#endif
