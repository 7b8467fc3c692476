/* Repairs damaged entries with frames from other members, and continues without those that no member has.
 *
 * If a member that joins or catches up needs such an entry, the leader gives up after MEND_TRIES requests (8 s), logs
 * mend_abandoned, and sends all readable records instead. A damaged member stands for election only after it has asked
 * the others for a good copy MEND_VAIN times.
 *
 * Another member's frames are used only if they fit the chain of checksums. Frames that fit on both sides are the very
 * ones that were here, so they need not be committed. Otherwise two members with damage in their last entries would
 * wait for a leader, which neither can become. Only the front of a damaged range needs committed frames.
 *
 * A checkpoint (log/scrub.h) lets a member start despite unreadable entries, and a leader that cannot send an entry
 * moves its base past it. It must have committed an entry for that, so one that cannot makes way for another leader. */
#ifndef CLOG_CLUSTER_PEERS_MEND_H
#define CLOG_CLUSTER_PEERS_MEND_H

#include "base/buffer/buffer.h"
#include "cluster/message.h"

struct cluster;

#define MEND_SIZE_MAX (64u << 20) /* the largest damaged range that can be fetched, in bytes */
#define FETCH_MS 1000u            /* how long to wait for repair data before asking another member */
#define MEND_TRIES 8u /* failed repair requests, after which a member that needs the entries stops waiting */
#define MEND_VAIN 30u /* failed repair requests with all members reachable, after which entries count as lost */
#define MEND_BLOCKED_MS 8000U /* how long a leader tries to commit without a member that needs such entries */

/* A snapshot from another member that has already deleted entries that are damaged here. It lets a replay skip them,
 * like a checkpoint, and is kept while the damage lasts. Two members' segments may end at different entries. */
struct mend_base {
	uint64_t entry; /* the snapshot's last entry; 0: there is no snapshot */
	struct buffer state;
	bool untried; /* the state machine has not been rebuilt since this snapshot arrived, or since a repair */
};

struct mend {
	uint64_t first_entry, last_entry; /* the damaged entries that are being fetched; 0: none */
	uint64_t next_entry;              /* the next entry that is expected from another member */
	struct buffer frames;             /* the frames that have arrived so far */
	uint64_t asked_ms;
	size_t turn;               /* picks the next member to ask, round robin */
	uint64_t suspect;          /* an unreadable entry whose segment must be scrubbed; 0: none */
	unsigned tries;            /* requests for the entries that have brought nothing */
	unsigned vain;             /* how many of `tries` were sent while all other members were reachable */
	unsigned uncommitted_tries; /* requests for entries that are not committed here, which those two leave out */
	bool front;                /* the damage goes on after last_entry */
	bool uncommitted;          /* the frames that arrived last are not known to be committed on both sides */
	uint64_t needed;           /* a damaged entry that another member needs, until the next tick; 0: none */
	uint64_t blocked_ms;       /* since when one is needed of a leader that has yet to commit; 0: none */
	bool barrier;              /* the leader has yet to propose an entry, so that a segment can end */
	const struct log_job *job; /* the running job that writes the fetched frames, or NULL */
	struct mend_base base;
};

/* Reports an unreadable entry, so that its segment is scrubbed to find all the damage. */
void mend_suspect(struct cluster *cluster, uint64_t entry);
/* Whether the log can be truncated after the entry. It must be readable, or its end is unknown. Blocks. */
bool mend_allows_cut(struct cluster *cluster, uint64_t entry);
/* Reports that another member needs an entry, or the snapshot before it, that is unreadable here. If no repair
 * succeeds, a leader archives its segments up to that entry. The other member then gets a later snapshot, and all
 * readable records. */
void mend_needed(struct cluster *cluster, uint64_t entry);
/* Whether this member waits for a repair of its log, and so must not stand for election. */
bool mend_wanted(const struct cluster *cluster);
/* Whether another member may yet repair the damage here: this one is not the only voter, nor has it asked in vain. */
bool mend_may_come(const struct cluster *cluster);
/* Whether the member knows of unrepaired damage to untrimmed records, or to files that it needs. */
bool mend_damaged(const struct cluster *cluster);
/* Whether this member leads, but refuses all appends because damage hides where the logs end. */
bool mend_refuses_appends(const struct cluster *cluster);
/* Picks the next member to ask for data, round robin, reachable or not. Skips spares, but includes a leader that is
 * missing from the configuration. Returns 0 if there is no other member. */
uint64_t mend_next_peer(const struct cluster *cluster, size_t *turn);
void mend_look(struct cluster *cluster);
/* Whether that error of a repair only means that the other member has different uncommitted entries. */
bool mend_expects(const struct cluster *cluster, int status);
void mend_receive(struct cluster *cluster, const struct message *message);
/* Answers the requests for entries that had to wait for a disk read. */
void mend_resume(struct cluster *cluster);
/* Starts writing a repair whose frames have all arrived, or else the next scrub, unless a background job is running. */
void mend_start(struct cluster *cluster);
/* Call when a background job has ended. Returns true if it was the repair of damaged entries. */
bool mend_done(struct cluster *cluster, const struct log_job *job);
/* Whether a replay may now skip damage by using another member's snapshot. True once for each new chance. */
bool mend_take_untried(struct cluster *cluster);
void mend_finish(struct cluster *cluster);

#endif
