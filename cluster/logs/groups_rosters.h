/* A member's rosters (machine/rosters.h). Its table stands at the log's end, as the machine does. The log is the only
 * place on disk that has them, so three rules keep their notes there, and easy to find:
 *
 * - A member deletes no segment with the note of a current roster, unless its disk is full.
 * - A leader writes the rosters again once their segment is sealed. So they hold back at most that one.
 * - While there are rosters, a leader writes a mark after so many other entries or bytes. A start searches backwards
 *   for the last note, and follows the chain from there. */
#ifndef CLOG_CLUSTER_LOGS_GROUPS_ROSTERS_H
#define CLOG_CLUSTER_LOGS_GROUPS_ROSTERS_H

#include "cluster/machine/rosters.h"

struct cluster;

#ifndef CLOG_SIMULATED
#define GROUPS_MARK_ENTRIES 1024u
#define GROUPS_SEARCH_ENTRIES 4096u /* the search allows for what one turn of a leader proposes */
#else                               /* In a simulation (mutant.h) searches end, too. */
#define GROUPS_MARK_ENTRIES 16u
#define GROUPS_SEARCH_ENTRIES 96u
#endif
#define GROUPS_MARK_SIZE (1u << 20)
#define GROUPS_SEARCH_SIZE (8u << 20) /* bytes, besides those of the largest frame */

struct groups_rosters {
	struct rosters table;
	bool wanted;           /* this member may coordinate groups, so it searches its log */
	bool damaged;          /* the search could not read an entry */
	uint64_t changed;      /* the last entry that the table depends on */
	uint64_t unmarked;     /* bytes of entries since the last note */
	uint64_t sealed;       /* the rosters up to this entry are to be written again */
	uint64_t grown;        /* bytes of entries since `sealed` was set */
	uint64_t kept;         /* entries after this one stay in the log; and */
	uint64_t next_kept;    /* after this one, */
	uint64_t next_applied; /* once this entry is applied */
};

/* wanted: cluster_options.groups. */
void groups_rosters_init(struct cluster *cluster, bool wanted);
void groups_rosters_finish(struct cluster *cluster);
/* The member has opened its log, and made its machine. Blocks. */
void groups_rosters_open(struct cluster *cluster);
/* Entries were cut from this one on, or replaced by a base (0). May block. */
void groups_rosters_cut(struct cluster *cluster, uint64_t first);
/* Damage was repaired. May block. */
void groups_rosters_mended(struct cluster *cluster);
/* A frame was appended; and a segment is full. */
void groups_rosters_take(struct cluster *cluster, const struct log_frame *frame);
void groups_rosters_seal(struct cluster *cluster);
/* The entry after which the log must keep all, for the rosters and for what is not applied. */
uint64_t groups_rosters_kept(struct cluster *cluster);
bool groups_rosters_op(struct service *service, uint32_t index, struct service_roster *roster);

/* As leader: whether a barrier is due; and the mark that any barrier carries. Returns its size, which may be 0. */
bool groups_rosters_need_mark(const struct cluster *cluster);
size_t groups_rosters_mark(const struct cluster *cluster, unsigned char bytes[ROSTERS_NOTE_SIZE]);
/* As leader: carries out a SERVICE_ROSTERS, and sets the results of its rows. As propose_entry. */
int groups_rosters_store(struct cluster *cluster, struct service_command *command);
/* As leader: writes the marks and the rosters that are due. As propose_entry. */
int groups_rosters_renew(struct cluster *cluster);

#endif
