/* aim: short lives in which members crash, and their disks are damaged, at the moments when that can do most harm.
 *
 * Faults at random times hardly ever meet a member whose last write, newest term or latest change of members is still
 * unprotected. So an aimed life watches each member, and *strikes* it soon after an append, an election or a change of
 * members: the member loses power, and strike.c damages its disk. Only one member is harmed at a time.
 *
 * Some aimed lives have no strikes, and end with a *blackout*: all members lose power in the midst of their writes, and
 * a minority stays away. Others end with rot in different records of two members, while the third stays away. In both
 * cases the members that return must elect a leader, and none may be on probation. In yet others, lost writes bring
 * back entries that a leader has replaced, and then a member joins (relapse.c). */
#ifndef CLOG_TESTS_SIM_DAMAGE_AIM_H
#define CLOG_TESTS_SIM_DAMAGE_AIM_H

#include <stddef.h>
#include <stdint.h>

#include "tests/sim/net.h"

struct memory_disk;
struct node;
struct sim;

/* Which lives are aimed. */
enum aim_choice { AIM_BY_SEED, AIM_NEVER, AIM_ALWAYS };

enum aim_kind { AIM_NONE, AIM_STRIKES, AIM_BLACKOUT, AIM_PAIR, AIM_RELAPSE };

/* What a strike is meant to hit. */
enum aim_target { AIM_LAST_WRITE, AIM_TERM, AIM_MEMBERS, AIM_METADATA, AIM_TARGETS };

/* What was last seen of a member. */
struct aim_seen {
	uint64_t durable, term, members_entry;
	struct memory_disk *past; /* its disk at an earlier time, which a lost write brings back; or NULL */
};

struct relapse {
	struct node *node;          /* whose log was cut; NULL: none is awaited */
	struct memory_disk *before; /* its disk before the cut */
	uint64_t store;             /* the first entry of the store that was cut */
	size_t begin, end;          /* of the cut frames in it */
	uint64_t isolate_us;        /* no leader is cut off before */
	struct node *heir;          /* it has had a relapse, and is to lead; or NULL */
	struct node *newcomer;      /* it starts only then; or NULL */
};

struct aim {
	enum aim_kind kind;
	bool large;      /* records are so large that trimmed stores are reused */
	bool pending;    /* a strike is scheduled */
	bool blacks_out; /* the blackout is near, or has begun */
	bool ended;      /* the blackout, or the rot at two members, has happened */
	struct aim_seen seen[NET_NODES_MAX];
	struct relapse relapse;
};

/* ---- aim.c ---- */

/* Decides whether the life is aimed, which one seed in three is. Call it before anything else is drawn. */
void aim_init(struct sim *sim);
void aim_finish(struct sim *sim);
/* The kinds of faults of the life, as FAULT_BIT, given those that it has drawn. */
uint64_t aim_faults(struct sim *sim, uint64_t drawn);
/* Draws the largest size of a client's next record. */
uint32_t aim_record_size_max(struct sim *sim);
/* Call it once the end of the trouble is known. */
void aim_start(struct sim *sim);
/* A step of the member is over. */
void aim_look(struct node *node);
/* The member's log is about to be cut, or other files of it are to be replaced. */
void aim_cuts(struct node *node);
/* The trouble is over: ends a blackout, or lets the two members rot. */
void aim_end(struct sim *sim);

/* ---- relapse.c: each is called by the function of aim.c with the same verb ---- */

void relapse_start(struct sim *sim);
void relapse_cuts(struct node *node);
void relapse_end(struct sim *sim);
void relapse_finish(struct sim *sim);

/* ---- strike.c ---- */

/* Damages the disk of a member that is down. Returns false, and changes nothing, if it finds no target, or if the
 * damage would look like a torn write. */
bool strike_disk(struct node *node, enum aim_target target);
/* Flips a bit in a record of a member that is down, in the last frame of records at or below *entry that its last store
 * has, but not just before a torn write (log/segment/tear.h). Gives that frame's entry. Returns false if there is
 * none. */
bool strike_record(struct node *node, uint64_t *entry);
/* Whether the last store of a member is a reused one; and if the member is down, whether it has a torn write. */
void strike_survey(struct node *node, bool *torn, bool *reused);

#endif
