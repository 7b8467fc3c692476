/* Probation: what keeps a member whose memory has gone back in time from doing harm.
 *
 * Raft takes it that a voter never forgets. One whose data folder was put back from an old copy has forgotten entries
 * that it acknowledged and votes that it gave, and two such memories lose what a majority had. A member notices that
 * its folder is a copy (birth.h), that its vote or the end of its log is lost, or that others know a later start or a
 * longer log of it. From then on, and until a leader that was elected since has brought it up to date, it is on
 * probation:
 * - Its vote is conditional: it counts only for a candidate that every voter votes for. The longest log of all has
 *   everything that was acknowledged; that of a majority, with one that has forgotten in it, may not (ballot.c).
 * - It takes entries, and so counts towards a majority, only from a leader elected since. That is one which got its own
 *   conditional vote and those of all others, and says so with each append (message.elected); or one of a later term
 *   than any leader had when a majority was asked. It asks whoever leads for the log's end, which is told only after a
 *   majority has confirmed the term, and then takes a much later term itself, which unseats that leader: nobody can be
 *   elected by a vote that it has forgotten, and the next leader knows nothing of what it has forgotten.
 * - Probation ends when its log has an entry of such a leader's term: then it has all that was before it.
 *
 * A cluster of which all disks were moved to new ones elects a leader as soon as all its voters are there. An only
 * voter waits PROBATION_ALONE_MS: its copy may be from before the others came, and they tell it so. */
#ifndef CLOG_CLUSTER_MEMBERS_PROBATION_H
#define CLOG_CLUSTER_MEMBERS_PROBATION_H

#include "cluster/message.h"
#include "service/service.h"

struct clog_error;
struct cluster;

/* No candidate is so many terms ahead of a leader that a majority has just confirmed. */
#define PROBATION_TERMS (1u << 20)
/* Nor was a member started, or has it voted, so often since its folder was copied. */
#define PROBATION_STARTS (1u << 20)

/* Time for the others to find a member that has started: they dial it again after at most one and a half seconds. */
#define PROBATION_ALONE_MS 3000u

struct probation {
	uint64_t since_ms; /* when the member was started */
	bool outdated;     /* by its log it is the only voter, and there are others */
	uint64_t after;    /* leaders of later terms than this were elected since it began; 0: none is known to be */
	uint64_t leader;   /* who seems to lead, and is not followed yet; 0: nobody */
	uint64_t heard_ms;
	uint64_t number; /* of the question to it; 0: none is under way */
	uint64_t ask_ms; /* when it is put again */
};

/* The votes of an election that this member stands in. */
struct ballot {
	uint64_t term;
	bool pre, complete; /* every voter has voted for it before it was elected */
	size_t count;
	struct message votes[SERVICE_MEMBERS_MAX];
	bool held[SERVICE_MEMBERS_MAX]; /* from the core, until the ballot is complete */
};

/* ---- probation.c ---- */

/* Begins it if the data folder is a copy (birth.h), or may have lost something. -EBADMSG if the only voter has lost the
 * end of its log. After the log was opened, before the member starts. Blocks. */
int probation_open(struct cluster *cluster, bool copied, struct clog_error *err);
bool probation_on(const struct cluster *cluster);
/* Another member has told what it knows of this one: it may be more than this one knows itself. */
void probation_told(struct cluster *cluster, const struct message *alive);
/* Whether the core may have the message. */
bool probation_hears(struct cluster *cluster, const struct message *message);
/* Whether there is a leader to wait for: then it does not stand for election. */
bool probation_waits(const struct cluster *cluster);
/* The answer to its question. False when it is none. */
bool probation_result(struct cluster *cluster, const struct message_result *result);
/* It leads: every voter has voted for it. */
void probation_leads(struct cluster *cluster);
/* Ends it when it may. */
void probation_look(struct cluster *cluster);

/* ---- ballot.c ---- */

/* Takes a vote that was given, and gives the core those that count. */
void ballot_take(struct cluster *cluster, const struct message *vote);
/* As leader: the start of the member when it voted, if every voter had voted by then; else 0. */
uint64_t ballot_start(const struct cluster *cluster, uint64_t member);

#endif
