/* Detects members that make no progress, and acts on that.
 *
 * A member watches how long its disk keeps it waiting (writer.h), and whether it applies the leader's entries. Each
 * MESSAGE_ALIVE reports its condition, its disk's latency, and whether it hears the recipient. These reports determine
 * health, and three rules:
 * - A leader resigns when its disk is *outpaced*: it has waited PROGRESS_STALL election timeouts, and PROGRESS_SLOWER
 *   times as long as a majority of the voters takes for a write. If all disks are slow, none is outpaced.
 * - No member stands for election while its own disk is busy, or while a voter that is not outpaced is saving its vote,
 *   since that election is still under way.
 * - A member that cannot keep up stops renewing the leases of its readers, unless it waits for a slow link
 *   (readers/hold.c), or its disk is full (readers/stranded.h).
 *
 * A member *rejects* the leader if it keeps dropping its messages as impossible (peers/validate.c), and so can take no
 * more entries. That does not pass by itself, so it shows in every member's health, whatever this one's role is.
 *
 * A member also watches its reads and background jobs. A hung one delays no append, but it holds up reclaim and repair,
 * so it shows in the member's health. And it notices when its timer is late, because its loop was held up. If it then
 * loses contact with others, that is not the network's fault. */
#ifndef CLOG_CLUSTER_MEMBERS_PROGRESS_H
#define CLOG_CLUSTER_MEMBERS_PROGRESS_H

#include "cluster/message.h"
#include "service/service.h"

struct cluster;
struct log_read;
struct peer;

#define PROGRESS_BEHIND 2u      /* election timeouts within which a member must apply an entry to count as caught up */
#define PROGRESS_STALL 6u       /* election timeouts without progress after which a member counts as stalled */
#define PROGRESS_SLOWER 4u      /* on slow disks, a member counts as stalled only after the time of this many writes */
#define PROGRESS_READ_MS 15000u /* a read or background job counts as hung after this; it may read a whole segment */

/* Counts the running disk reads in two groups, to detect a hung one cheaply. New reads join the young group, which
 * becomes the old one when that is empty. */
struct progress_reads {
	unsigned counts[2]; /* the running reads in each group; log_read.tag is a read's group */
	uint8_t young;      /* the index of the young group */
	uint64_t old_ms;    /* all reads of the old group had started by this time */
};

/* A series of the leader's messages that were dropped, while the log has not grown. */
struct progress_drops {
	uint64_t first_ms, last_ms;
	uint64_t entry; /* the last durable one */
	bool any;
};

struct progress {
	uint64_t term, leader;   /* the term and the leader to which `target` and `goal` refer */
	uint64_t target;         /* the last entry that the leader is known to have; 0: not reported yet */
	uint64_t goal, goal_ms;  /* an earlier `target` that is not applied yet, and when it was sampled; 0: none */
	uint64_t work, moved_ms; /* a number that changes with any progress; when it last did, or none was needed */
	bool caught_up, stalled, hung;
	uint64_t chore_ms; /* when the last background job began */
	struct progress_reads reads;
	struct progress_drops drops;
	uint64_t held_until_ms; /* until then, lost contact is put down to a loop that was held up */
};

/* Learns the leader's last entry from a MESSAGE_APPEND or MESSAGE_ALIVE, to measure how far this member is behind. */
void progress_heard(struct cluster *cluster, const struct message *message);
/* Records that a message was dropped, because it cannot be true. */
void progress_dropped(struct cluster *cluster, const struct message *message);
/* Records that a background job has started, to detect if it hangs. */
void progress_chore_sent(struct cluster *cluster);
/* These record that a disk read has started and finished, to detect if it hangs. */
void progress_read_sent(struct cluster *cluster, struct log_read *read);
void progress_read_done(struct cluster *cluster, const struct log_read *read);
/* Call when the periodic tick runs, with the time by which it is late. */
void progress_ticked(struct cluster *cluster, uint64_t late_ms);
/* Updates whether this member is caught up with the leader, is stalled, or has a hung disk. */
void progress_measure(struct cluster *cluster);
/* Calls progress_measure, makes a leader with a hung disk resign, and sends MESSAGE_ALIVE: to all members, or only to
 * those for which the status has changed. */
void progress_look(struct cluster *cluster, bool all);
/* Call when saving the Raft vote has started. If the disk is slow, it tells the other members at once, because by the
 * next tick one of them would often have started its own election. */
void progress_vote_sent(struct cluster *cluster);

/* This member's most serious problem, or SERVICE_WELL. */
enum service_condition progress_condition(const struct cluster *cluster);
/* Another member's most serious problem according to its reports, or SERVICE_WELL. `peer` may be NULL. */
enum service_condition progress_condition_of(const struct cluster *cluster, const struct service_member *member,
                                             const struct peer *peer);
/* The bytes of memory that this member uses, which each MESSAGE_ALIVE reports; 0: not known. */
uint64_t progress_memory_size(const struct cluster *cluster);
/* Whether this member applies entries about as fast as they come. */
bool progress_keeps_up(const struct cluster *cluster);
/* Whether to postpone standing for election, because this disk is busy or another voter is saving its vote. */
bool progress_defers_election(const struct cluster *cluster);

#endif
