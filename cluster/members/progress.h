/* Whether members make progress, and what follows if one does not.
 *
 * A member watches two things: how long its disk keeps it waiting (writer.h), and whether it applies what the leader
 * has. It tells the others its condition and its disk's time in each MESSAGE_ALIVE, and whether it hears them. Health
 * comes from these, and so do three rules:
 * - A leader resigns when its disk is *outpaced*: it has waited PROGRESS_STALL election timeouts, and PROGRESS_SLOWER
 *   times as long as a majority of the voters takes for a write. Disks that are all slow outpace nobody.
 * - Nobody stands for election while its own disk is at work, or while a voter that is not outpaced saves its vote:
 *   that election is still under way.
 * - A member that cannot keep up stops renewing the leases of its readers, unless it waits for a slow link
 *   (readers/hold.c), or its disk is full (readers/stranded.h).
 *
 * It also watches its reads and chores. One that hangs keeps no append waiting, but it holds up reclaim and repair, so
 * it shows in the member's health. */
#ifndef CLOG_CLUSTER_MEMBERS_PROGRESS_H
#define CLOG_CLUSTER_MEMBERS_PROGRESS_H

#include "cluster/message.h"
#include "service/service.h"

struct cluster;
struct log_read;
struct peer;

#define PROGRESS_BEHIND 2u /* election timeouts in which a member that keeps up applies what the leader has */
#define PROGRESS_STALL 6u  /* election timeouts without progress that make a stall */
#define PROGRESS_SLOWER 4u /* where disks are slow, a stall takes as long as this many writes */
#define PROGRESS_READ_MS 15000u /* after which a read or a chore counts as hung; a chore may read a whole segment */

/* Reads that are with the host, in two groups. New ones join the young group, which becomes the old one when that is
 * empty. */
struct progress_reads {
	unsigned counts[2]; /* by log_read.tag */
	uint8_t young;
	uint64_t old_ms; /* all reads of the old group were sent by then */
};

struct progress {
	uint64_t term, leader; /* that the entries below are of */
	uint64_t target;       /* the last entry that this leader is known to have; 0: it has not said */
	uint64_t goal, goal_ms; /* an earlier target that is not applied yet, and when it was taken; 0: none */
	uint64_t work, moved_ms; /* a number that changes with any progress, and when it last did or had no need to */
	bool caught_up, stalled, hung;
	uint64_t chore_ms; /* when the last chore began */
	struct progress_reads reads;
};

/* Takes note of a leader's MESSAGE_APPEND, or of any member's MESSAGE_ALIVE. */
void progress_heard(struct cluster *cluster, const struct message *message);
/* The host gets a chore. */
void progress_chore_sent(struct cluster *cluster);
/* The host gets a read, and brings it back. */
void progress_read_sent(struct cluster *cluster, struct log_read *read);
void progress_read_done(struct cluster *cluster, const struct log_read *read);
/* Compares what is applied with what the leader has. */
void progress_measure(struct cluster *cluster);
/* Measures, lets a leader resign if it has to, and sends MESSAGE_ALIVE: to all, or only to members for whom there is
 * news. */
void progress_look(struct cluster *cluster, bool all);
/* The vote is on its way to the disk. If that is known to be slow, the others hear of it at once: by the next look one
 * of them would often stand for election, too. */
void progress_vote_sent(struct cluster *cluster);

/* This member's condition. */
enum service_condition progress_condition(const struct cluster *cluster);
/* Another member's; peer may be NULL. */
enum service_condition progress_condition_of(const struct cluster *cluster, const struct service_member *member,
                                             const struct peer *peer);
/* Whether this member applies entries about as fast as they come. */
bool progress_keeps_up(const struct cluster *cluster);
/* Whether the election timeout is to be put off. */
bool progress_defers_election(const struct cluster *cluster);

#endif
