/* schedule: which trouble there is, and when. */
#ifndef CLOG_TESTS_SIM_SCHEDULE_H
#define CLOG_TESTS_SIM_SCHEDULE_H

#include <stdint.h>

#include "tests/disk/dice.h"
#include "tests/sim/faults.h"
#include "tests/sim/net.h"

struct clog_error;
struct node;
struct sim;

struct schedule {
	struct dice dice;  /* its own: the others are not moved by what it draws, nor it by them */
	uint64_t drawn;    /* the kinds of this life, as FAULT_BIT */
	uint64_t faults;   /* those of them that are not turned off */
	uint64_t pause_us; /* between two of them, on average */
	uint64_t end_us;   /* when the trouble stops */
	bool calm;         /* it has */
	unsigned deaf;     /* the one that stood for election, and hears nothing */
	uint64_t deaf_until_us;
	uint64_t ambush_us;                   /* until then one that stands for election is waited for */
	bool mild;                            /* now and then a message is lost, and that is all */
	bool fills; /* the trial fills the disks; segments are large enough to keep room for commands */
	bool shrinks;                         /* members are removed in this life; in others disks are lost */
	unsigned damaged;                     /* nodes that have lost something durable, bits 1 << index */
	uint64_t damaged_last[NET_NODES_MAX]; /* what was committed or durable when that happened */
	unsigned commands;                    /* changes of the members that are not answered yet */
	uint64_t keep_ns;   /* records are kept for so long, and trimmed by nothing else; 0: by anything */
	uint64_t steady_ms; /* for so long a clock must be steady to count; 0: for longer than a life lasts */
	unsigned busy_log;  /* the number of the name that gets most records */
	bool hushed;        /* users have stopped before the trouble does */
	uint64_t lasting_us; /* no fault that lasts long begins before */
	unsigned quiet;     /* of 1000: what goes to any log instead */
};

void schedule_start(struct sim *sim);
/* Whether that kind of trouble is one of this life. */
bool schedule_happens(const struct sim *sim, enum fault fault);
/* Whether a fault that lasts long may begin now. They are rare, or the cluster would get little done. */
bool schedule_may_last(struct sim *sim);
/* Whether what was durable on the node's disk may be unreadable in places, or gone. */
bool schedule_damaged(const struct node *node);
/* The node is opened next: its disk may have trouble in store. */
void schedule_opens(struct node *node);
/* Its log is about to be cut: it may lose power there. */
void schedule_cuts(struct node *node);
/* A node hears nobody for a while, nor is it heard. */
void schedule_isolate(struct sim *sim, unsigned index, uint64_t us);
/* All links and disks work again. */
void schedule_heal(struct sim *sim);
/* Within that time the leader is cut off or dies, if this life has such faults. */
void schedule_blow(struct sim *sim, uint64_t most_us);
/* Trims one of the logs at this member: with `all`, up to its last record. */
void schedule_trim(struct node *node, bool all);

/* ---- schedule_alien.c ---- */

void schedule_alien(struct sim *sim);

/* ---- schedule_away.c ---- */

/* Lets a minority of the voters be away, now or soon. Returns whether it is so. */
bool schedule_send_away(struct sim *sim);
/* That member is the one that stays away. */
void schedule_keep_away(struct node *node);
void schedule_call_back(struct sim *sim);

/* ---- schedule_clock.c ---- */

/* Says what is to be looked at in this life, if clocks leap in it; or lets them drift. */
void schedule_clocks_start(struct sim *sim);
/* A clock counts once it has been steady for so long. */
void schedule_clocks_steady(struct sim *sim, uint64_t ms);
/* Sets a clock to anything. */
void schedule_clock(struct sim *sim);

/* ---- schedule_disk.c ---- */

/* The trouble that befalls a disk, and that takes a node out of the cluster. */
void schedule_full(struct sim *sim);
void schedule_tight(struct sim *sim);
void schedule_hang(struct sim *sim);
void schedule_crawl(struct sim *sim);
void schedule_outage(struct sim *sim);
void schedule_replace(struct sim *sim);
/* The node's disk is full until it is healed. */
void schedule_fill(struct node *node);
/* Until then it has room for so many more bytes. */
void schedule_limit(struct node *node, uint64_t size);
/* Whether the node's disk may be damaged now: a majority still has everything afterwards. */
bool schedule_may_harm(const struct node *victim);
/* Any such node; NULL when the one that was drawn is none. */
struct node *schedule_victim(struct sim *sim);
/* The node has lost something, of all that was durable there. */
void schedule_mark_damaged(struct node *node, uint64_t durable);
/* Looks after what was damaged and who was removed. */
void schedule_look_after(struct sim *sim);

/* ---- damage/schedule_rot.c ---- */

/* Lets the members scrub every few seconds in some lives, and in all that have flaws. */
void schedule_scrubs_start(struct sim *sim);
void schedule_rot(struct sim *sim);
void schedule_flaw(struct sim *sim);
/* Whether the node's last flaw is still on its disk. */
bool schedule_flawed(const struct node *node);
/* Whether a running member has its states twice. A full disk has no room for the copies, and after a failed read only
 * the next pass of the scrub makes them. */
bool schedule_has_copies(const struct node *node);

/* ---- damage/schedule_loss.c ---- */

void schedule_unreadable(struct sim *sim);
void schedule_missing(struct sim *sim);
/* Whether such a loss is a reason not to start with that error. */
bool schedule_may_refuse(const struct node *node, const struct clog_error *err);

/* ---- schedule_logs.c ---- */

void schedule_logs_start(struct sim *sim);
/* The id of a log to use at the node. In a life with one log it throws no dice. */
uint32_t schedule_log(struct node *node);
/* The node is about to write a pack, for that base or none; or to install a base. It may lose power there. */
void schedule_packs(struct node *node, uint64_t base);
void schedule_installs(struct node *node);

/* ---- schedule_copy.c ---- */

/* Copies a disk, and later puts the copy in its place, or over its files. */
void schedule_restore(struct sim *sim);
void schedule_overwrite(struct sim *sim);
void schedule_chown(struct sim *sim);
void schedule_move(struct sim *sim);

#endif
