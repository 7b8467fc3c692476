/* Repairing damaged entries with the frames of other members, and going on without those that nobody has. */
#ifndef CLOG_CLUSTER_PEERS_MEND_H
#define CLOG_CLUSTER_PEERS_MEND_H

#include "base/buffer/buffer.h"
#include "cluster/message.h"

struct cluster;

#define MEND_SIZE_MAX (64u << 20) /* bytes of one damaged stretch that can be fetched */
#define FETCH_MS 1000u            /* after that long without an answer another peer is asked */
#define MEND_TRIES 8u             /* questions, after which a member that needs the damaged entries waits no longer */
#define MEND_VAIN 30u             /* questions to all others, after which the entries count as lost everywhere */

/* The state machine at the base of another member, which has deleted entries that are damaged here. It is kept for as
 * long as there is damage, and serves like a checkpoint: the segments of two members may end at different entries. */
struct mend_base {
	uint64_t entry; /* 0: there is none */
	struct buffer state;
	bool untried; /* the machine has not been replayed since it came, or since a repair */
};

struct mend {
	uint64_t first_entry, last_entry; /* that are being fetched; 0: none are */
	uint64_t next_entry;              /* that comes next */
	struct buffer frames;
	uint64_t asked_ms;
	size_t turn;      /* whose turn it is to be asked */
	uint64_t suspect; /* an entry that could not be read: its segment is to be looked through; 0: none */
	unsigned tries;   /* questions that brought nothing; */
	unsigned vain;    /* and those of them while all other members were there */
	uint64_t needed;  /* the entry of mend_needed, until the next look; 0: none */
	const struct log_job *job;
	struct mend_base base;
};

/* Whether the entry is known to be damaged. */
bool mend_knows(const struct cluster *cluster, uint64_t entry);
/* The entry could not be read: all damage around it is found out. */
void mend_suspect(struct cluster *cluster, uint64_t entry);
/* Whether the log can be cut after the entry: it must be readable, or where it ends is not known. Blocks. */
bool mend_allows_cut(struct cluster *cluster, uint64_t entry);
/* Another member needs the entry, or the state before it, and this one cannot read that. If it leads, and no repair
 * comes, it archives its segments up to that entry: then the other gets a later base, and all records that can be
 * read. */
void mend_needed(struct cluster *cluster, uint64_t entry);
/* Whether this member has lost what it should have: then it does not stand for election. */
bool mend_wanted(const struct cluster *cluster);
/* Whether it knows of damage to live records or to files that it needs, which is neither repaired nor trimmed away. */
bool mend_damaged(const struct cluster *cluster);
/* Whether it leads, and refuses all appends because damage hides where the logs end. */
bool mend_refuses_appends(const struct cluster *cluster);
/* The next member in turn that has the log, counting a leader that is not listed as a member; one that is not there
 * does not answer. 0 when there is none. */
uint64_t mend_next_peer(const struct cluster *cluster, size_t *turn);
void mend_look(struct cluster *cluster);
void mend_receive(struct cluster *cluster, const struct message *message);
/* Answers the members whose questions have waited for a lookup. */
void mend_resume(struct cluster *cluster);
/* Begins a repair whose frames have all come, or else what the scrub has to do; unless a chore is under way. */
void mend_start(struct cluster *cluster);
/* The job is done. True if it was one of these. */
bool mend_done(struct cluster *cluster, const struct log_job *job);
/* Whether a replay may now get past damage, by another member's base. True once for each such chance. */
bool mend_take_untried(struct cluster *cluster);
void mend_finish(struct cluster *cluster);

#endif
