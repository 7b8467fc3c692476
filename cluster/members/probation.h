/* Probation keeps a member whose data has gone back in time from doing harm.
 *
 * Raft assumes that a voter never forgets. One whose data folder was restored from an old copy has forgotten entries
 * that it acknowledged and votes that it gave, so the cluster could lose committed entries. cluster/guesses.h lists
 * the ways in which a member forgets. It is then on probation until a newly elected leader has brought it up to date:
 * - Its vote is conditional: it counts only for a candidate that every voter votes for. The longest log of all has
 *   every acknowledged entry; the longest of a majority that includes this member may not (ballot.c). With two voters,
 *   every standby must answer too.
 * - It accepts entries, and so counts towards a majority, only from a leader elected since. Either that leader got this
 *   member's conditional vote and all others, and says so in each append (message.elected). Or its term is later than
 *   any earlier leader's. To force that, the member asks the leader for the log's end, which makes a majority confirm
 *   the term, and then jumps to a much later term, which deposes that leader. So no forgotten vote can elect anybody,
 *   and the next leader does not rely on forgotten acknowledgements.
 * - Probation ends when its log has an entry of such a leader's term, since it then has all earlier entries too.
 *
 * If all members were moved to new disks, they elect a leader as soon as all voters are reachable. A sole voter waits
 * PROBATION_ALONE_MS first: its copy may predate other members, which then tell it so. */
#ifndef CLOG_CLUSTER_MEMBERS_PROBATION_H
#define CLOG_CLUSTER_MEMBERS_PROBATION_H

#include "cluster/message.h"
#include "service/service.h"

struct clog_error;
struct cluster;

/* How far a member on probation jumps ahead in terms. No candidate is that far ahead of a just-confirmed leader. */
#define PROBATION_TERMS (1u << 20)
/* How far probation advances the vote's generation. No member has started or voted that often since it was copied. */
#define PROBATION_STARTS (1u << 20)

/* How long a sole voter on probation waits for other members to contact it. They redial at least every 1.5 seconds. */
#define PROBATION_ALONE_MS 3000u

struct probation {
	uint64_t since_ms; /* when the member was started */
	bool outdated;     /* this member's log says that it is the only voter, but another member has a newer log */
	uint64_t after;    /* leaders of later terms were elected after probation began; 0: not known yet */
	uint64_t leader;   /* the apparent leader, whose entries this member does not accept yet; 0: none */
	uint64_t heard_ms; /* when that leader last sent an append */
	uint64_t number;   /* the pending request that asks `leader` for the log's end; 0: none */
	uint64_t ask_ms;   /* when that request is repeated */
};

/* The votes that this member has received as a candidate in one election. */
struct ballot {
	uint64_t term;
	bool pre, complete; /* these are pre-votes; every voter has voted for this member */
	size_t count;
	struct message votes[SERVICE_MEMBERS_MAX];
	bool held[SERVICE_MEMBERS_MAX]; /* the vote is conditional, so Raft gets it only once `complete` is set */
	bool overlooks; /* as a voter: Raft is answering a candidate whose log is older than this member's */
};

/* What a start finds in the data folder, as bits. */
enum probation_fact {
	PROBATION_COPIED = 1 << 0,        /* it is a copy (birth.h) */
	PROBATION_MIXED = 1 << 1,         /* it has an old store among newer ones */
	PROBATION_END_LOST = 1 << 2,      /* the log has lost its end (log_check_end), */
	PROBATION_END_UNSURE = 1 << 3,    /* or may have (log_end_unsure), */
	PROBATION_WRITE_DAMAGED = 1 << 4, /* and the cause is a damaged last write */
	PROBATION_ALONE = 1 << 5,         /* the member is the only voter, by its log and by `vote` */
	PROBATION_MEMBERS_LOST = 1 << 6,  /* only by its log, and neither damage nor a probation explains that */
	PROBATION_HAS_LOG = 1 << 7,       /* it has had an entry */
	PROBATION_VOTE_LOST = 1 << 8,     /* `vote` could not be read */
	PROBATION_ALL_FACTS = (1 << 9) - 1,
};

enum probation_verdict { PROBATION_NONE, PROBATION_BEGIN, PROBATION_REFUSE_MIXED, PROBATION_REFUSE_LOST };

struct probation_case {
	unsigned has, lacks; /* facts */
	enum probation_verdict verdict;
	const char *reason; /* for PROBATION_BEGIN; static */
};

/* ---- probation.c ---- */

/* Looks the facts up in the table of cases. */
[[nodiscard]] struct probation_case probation_case(unsigned facts);
/* Begins probation if the data folder is a copy (birth.h) or may have lost data. -EBADMSG if a sole voter has lost the
 * end of its log. Call it after opening the log, and before starting the member. Blocks. */
int probation_open(struct cluster *cluster, bool copied, struct clog_error *err);
bool probation_on(const struct cluster *cluster);
/* Begins probation at a member that is about to drop entries for the current leader's. It has forgotten no vote, and
 * that leader has all that it acknowledged and was committed. So no new leader is needed. */
void probation_until_term(struct cluster *cluster, const char *reason);
/* Begins probation if a peer's MESSAGE_ALIVE shows a later run or a longer log of this member than it knows of. */
void probation_told(struct cluster *cluster, const struct message *alive);
/* Whether a message may be passed to Raft. On probation, some votes and the appends of an old leader may not. */
bool probation_hears(struct cluster *cluster, const struct message *message);
/* Whether a member on probation should wait for a leader instead of standing for election. */
bool probation_waits(const struct cluster *cluster);
/* Handles the leader's answer to a member on probation. False if the result belongs to another request. */
bool probation_result(struct cluster *cluster, const struct message_result *result);
/* Call when this member becomes leader. If it is on probation, every voter has voted for it, so its term is safe. */
void probation_leads(struct cluster *cluster);
/* Ends probation once the log has an entry from a leader that was elected after it began. */
void probation_look(struct cluster *cluster);

/* ---- ballot.c ---- */

/* Fills in what Raft does not know, if its message to that member is a request for a vote, or an answer to one. */
void ballot_complete_message(const struct cluster *cluster, uint64_t to, struct message *message);
/* Passes a received request for a vote to Raft. */
void ballot_answer(struct cluster *cluster, const struct message *request);
/* Call it with each request that Raft sends to a voter. Sends it to the other members whose answers are needed. */
void ballot_ask_others(struct cluster *cluster, const struct message *request);
/* Passes a received vote to Raft. Conditional votes are held back until every voter has voted for this member. */
void ballot_take(struct cluster *cluster, const struct message *vote);
/* Whether this member leads, and every voter has voted for it in this term. */
bool ballot_is_unanimous(const struct cluster *cluster);
/* As leader: the number of the member's run in which it voted for this leader, if all voters did; otherwise 0. */
uint64_t ballot_start(const struct cluster *cluster, uint64_t member);

#endif
