/* Stores the rosters of Kafka's consumer groups (machine/rosters.h) as *notes* in the Raft log. Like the state machine,
 * the table includes uncommitted entries. No snapshot has the rosters, so three rules keep them in the log:
 *
 * - A member deletes no segment with the note of a current roster, unless its disk is full or it has given up
 *   repairing damage in its log.
 * - A leader rewrites the rosters once their segment is sealed, so they keep at most that one segment alive.
 * - While rosters exist, a leader regularly writes a *mark*: a note without a roster. At startup a member searches
 *   backwards for the last note, and follows the chain from there. */
#ifndef CLOG_CLUSTER_LOGS_GROUPS_ROSTERS_H
#define CLOG_CLUSTER_LOGS_GROUPS_ROSTERS_H

#include "cluster/machine/rosters.h"

struct cluster;

#ifndef CLOG_SIMULATED
#define GROUPS_MARK_ENTRIES 1024u   /* entries after the last roster note, at which the leader writes another */
#define GROUPS_SEARCH_ENTRIES 4096u /* entries searched for the last note; allows for those of one turn of a leader */
#else                               /* Smaller limits, so that simulations (mutant.h) reach them. */
#define GROUPS_MARK_ENTRIES 16u
#define GROUPS_SEARCH_ENTRIES 96u
#endif
#define GROUPS_MARK_SIZE (1u << 20)
#define GROUPS_SEARCH_SIZE (8u << 20) /* bytes searched for the last roster note, not counting the largest frame */

struct groups_rosters {
	struct rosters table;
	bool wanted;           /* this member may coordinate Kafka groups, so it loads the rosters from its log */
	bool damaged;          /* an entry was unreadable when the table was loaded */
	uint64_t changed;      /* the last entry that the table depends on */
	uint64_t unmarked;     /* bytes of entries since the last note about rosters */
	uint64_t sealed;       /* rosters stored up to this entry are in sealed segments, and must be rewritten */
	uint64_t grown;        /* bytes of entries since `sealed` was set */
	uint64_t kept;         /* the entries after this one must stay in the log */
	uint64_t next_kept;    /* the value that `kept` gets once next_applied is applied */
	uint64_t next_applied; /* the last entry that had changed the table when next_kept was computed */
};

/* `wanted` says whether this member may coordinate Kafka's consumer groups (cluster_options.groups). */
void groups_rosters_init(struct cluster *cluster, bool wanted);
void groups_rosters_finish(struct cluster *cluster);
/* Loads the groups' rosters from the log, after the state machine has been rebuilt. Blocks. */
void groups_rosters_open(struct cluster *cluster);
/* Reloads the rosters after the log was truncated from `first` on, or replaced by a snapshot (0). May block. */
void groups_rosters_cut(struct cluster *cluster, uint64_t first);
/* Reloads the rosters after a repair, if damage had hidden some. May block. */
void groups_rosters_mended(struct cluster *cluster);
/* Updates the table of rosters with a frame that was just appended. */
void groups_rosters_take(struct cluster *cluster, const struct log_frame *frame);
/* Call when a segment is sealed: the leader will rewrite the rosters that are stored up to here. */
void groups_rosters_seal(struct cluster *cluster);
/* Returns the entry after which the log must delete nothing, because it has current rosters or is not applied. */
uint64_t groups_rosters_kept(struct cluster *cluster);
bool groups_rosters_op(struct service *service, uint32_t index, struct service_roster *roster);

/* As leader: whether a barrier entry with a roster note is due, so that a search at startup will find the rosters. */
bool groups_rosters_need_mark(const struct cluster *cluster);
/* As leader: encodes the note, without a roster, that each barrier entry carries. Returns its size, or 0. */
size_t groups_rosters_mark(const struct cluster *cluster, unsigned char bytes[ROSTERS_NOTE_SIZE]);
/* As leader: stores the rosters of a SERVICE_ROSTERS, and sets the status of each. Returns as propose_entry. */
int groups_rosters_store(struct cluster *cluster, struct service_command *command);
/* As leader: rewrites the rosters of sealed segments, and writes a note if one is due. Returns as propose_entry. */
int groups_rosters_renew(struct cluster *cluster);

#endif
