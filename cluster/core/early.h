/* Early results: a follower commits without waiting for the leader to hear from it, which saves a round trip.
 *
 * With three voters, the leader and any follower are a majority. So the leader sends a forwarded batch's result as soon
 * as its own disk has the entry, and marks it as *early*. The follower holds that result until it has acknowledged the
 * entry, and then takes it as an ordinary one, which commits the entry there. The ordinary result follows in any case.
 * So an early result may be lost or refused, and where a rule does not hold, the append takes two round trips.
 *
 * The entry is committed. The follower applies Raft's own rule, to the same evidence that the leader would use:
 * 1. The leader has synced the entry, in the entry's term. An entry of an earlier term gets no early result, because a
 *    leader proposes nothing before it has committed all of those.
 * 2. The follower has *sent* a successful APPEND_RESULT that reaches the entry. So its log matches up to there and is
 *    synced, and it has passed all other checks for that message, those of probation included.
 * 3. That APPEND_RESULT has the same term. So neither member had voted in a later term before it had the entry.
 * 4. The result answers a request of the follower's current run. A member that went back to an old copy of its disk has
 *    forgotten votes. The leader drops that member's messages, but cannot drop what the member concludes by itself.
 * 5. Both are among exactly three voters, in a committed configuration. A later change of members follows the entry in
 *    the log, so a candidate either has the entry, or needs the vote of one of the two.
 * 6. The request says that its sender knows early results. An older member would take one for the final result.
 *
 * Every later read sees the entry, although the leader may not know yet that it is committed. Until the leader has
 * applied it, the entry is *open*:
 * 7. The leader tells where the log ends (echo.c) only after it has applied the entries that were open when the
 *    question came. This covers all fresh reads on all members, Kafka's offsets included. A sole voter skips that
 *    question, which is why rule 5 excludes two voters: from three, one change of members is committed on the way.
 * 8. A follower's question also gets an early result, for the last open entry. So its reads keep their one round trip,
 *    and that result counts like any other.
 * 9. An open entry may stay uncommitted, as when both followers' disks hang. But a follower has committed nothing that
 *    it has not synced. So a read need not wait beyond the last synced entry that the follower reports, in a round of
 *    echo.c that began after the read. Only a silent follower holds reads up, until the other one has the entry.
 * 10. The leader's own answers about a log wait for the records in its state machine: a lock's grant (lock_table.c), a
 *    listing of waiting jobs (waiting.c), and "no job" for a worker that does not wait (dispatch.c).
 * A later leader needs none of this, since it answers nothing before it has applied its whole log. */
#ifndef CLOG_CLUSTER_CORE_EARLY_H
#define CLOG_CLUSTER_CORE_EARLY_H

#include "cluster/message.h"

struct cluster;

#define EARLY_VOTERS 3U                /* only a cluster with this many voters has early results */
#define EARLY_HELD_MAX 256U            /* early results that a follower holds; further ones are dropped */
#define EARLY_DATA_SIZE_MAX (8U << 10) /* bytes of data in one: a batch of over 1,025 runs takes two round trips */

/* What the leader knows of the early results for one follower. */
struct early_follower {
	uint64_t id;
	uint64_t entry;   /* the last entry of an early result; it is open until the leader has applied it */
	uint64_t round;   /* the last round of echo.c that the follower has answered; 0: none */
	uint64_t durable; /* the last entry on its disk, by that answer */
};

/* An early result that waits for this follower's disk. */
struct early_result {
	struct early_result *next;
	struct message message;
	unsigned char data[];
};

/* What a read at the leader waits for. All zeros: nothing. */
struct early_wait {
	uint64_t entry; /* the last entry that was open when the read began */
	uint64_t round; /* the first round of echo.c that begins after the read */
};

struct early {
	struct early_follower followers[EARLY_VOTERS - 1];
	uint64_t acknowledged;      /* the last entry that this member has acknowledged to a leader, */
	uint64_t acknowledged_term; /* and that leader's term */
	struct early_result *first, *last;
	unsigned held_count;
};

/* ---- The leader ---- */

/* Whether the member may get an early result for the entry. If so, the entry counts as open from now on. */
bool early_open(struct cluster *cluster, uint64_t member, uint64_t entry);
/* The last open entry, or 0. */
uint64_t early_last_open(const struct cluster *cluster);
/* What a read that begins now has to wait for. */
struct early_wait early_begin_read(const struct cluster *cluster);
/* The entry that must be applied before that read is answered. It can only go down. */
uint64_t early_awaited(const struct cluster *cluster, struct early_wait wait);
/* Learns a follower's last synced entry from its MESSAGE_ECHO_RESULT of this term. */
void early_heard(struct cluster *cluster, const struct message *answer);
/* Forgets the open entries, once the member has lost the leadership and has dropped all reads. */
void early_resign(struct cluster *cluster);

/* ---- A follower ---- */

/* Whether this member asks for early results. It does not while rule 9 cannot hear it, or its catalog is damaged. */
bool early_wanted(const struct cluster *cluster);
/* Call this with each message that leaves the member. */
void early_sent(struct cluster *cluster, const struct message *message);
/* Keeps a copy of an early MESSAGE_RESULT, or drops it. */
void early_hold(struct cluster *cluster, const struct message *message);
/* Returns the next held result whose entry is committed, as an ordinary result; or NULL. The caller frees it. */
struct early_result *early_release(struct cluster *cluster);
/* Frees the held results, when the member is closed. */
void early_drop_held(struct cluster *cluster);

#endif
