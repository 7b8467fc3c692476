/* trial: liveness. Once a cluster has settled, one fault begins and lasts, while users keep every member busy. The
 * healthy majority must make progress within a bound, and each member's health must agree with what its users get. Then
 * the fault ends, and the cluster has to settle again.
 *
 * hang, full, one_way and stop strike a minority; in replace a voter rejoins on a slower disk. Every healthy member
 * must acknowledge an append every 10 s, and commands, readers and reclaim must progress within 30 s. In crawl,
 * syncs take 0.3 to 2.5 s, and appends must commit within 10 s plus 15 syncs; readers are not checked, since no
 * lease outlasts such a commit. In narrow, an append takes most of its deadline to cross a link: it is sent once,
 * and no lease or term ends. In tight, one log fills all disks: a trim or a reader's progress must commit, and
 * appends resume within 10 s. The leader changes at most three times, plus once for each faulty voter. */
#ifndef CLOG_TESTS_SIM_TRIAL_H
#define CLOG_TESTS_SIM_TRIAL_H

#include "tests/sim/faults.h"
#include "tests/sim/narrow.h"
#include "tests/sim/net.h"
#include "tests/sim/queue/worker.h"

struct check_append;
struct node;
struct sim;

#define TRIAL_KEY "trial" /* of the setting that its commands change */

/* How the space of a full disk is freed. */
enum trial_way { TRIAL_BY_TRIM, TRIAL_BY_RETENTION, TRIAL_BY_READER, TRIAL_BY_WORKERS, TRIAL_BY_PASS };

#define TRIAL_WORKERS 4u

struct trial_space {
	bool filling;
	enum trial_way way;
	unsigned stage, ticks, full_ticks;
	uint32_t log, reader;        /* that fills the disks; that holds its retention back, or 0 */
	struct check_append *append; /* the last one to it */
	unsigned refusals;
	bool late;       /* the reader is created when the disks are full */
	unsigned poison; /* workers fail at every so-manyth record, from the first one on */
	struct service_delivery delivery;
	struct worker workers[TRIAL_WORKERS];
};

struct trial {
	bool begun;
	enum fault fault;
	unsigned healthy;            /* nodes that have the log and no fault, bits 1 << index */
	uint64_t since_us, least_us; /* when the fault began, and until when it lasts at least */
	uint64_t bound_us;           /* a healthy member goes no longer without an append */
	uint64_t entry, elections;   /* the counts at that time */
	uint64_t elected_us;         /* when a leader was last elected */
	uint64_t ticks;
	uint64_t ok_since_us[NET_NODES_MAX]; /* 0: it does not say ok */
	bool stops;                          /* a voter is stopped as soon as all say ok */
	struct node *replaced;               /* in the trial replace */
	uint32_t segments;                   /* that it had */
	uint32_t sealed[NET_NODES_MAX];      /* segments, since the trial began */
	unsigned commands, command_entries;
	uint64_t read_entry; /* readers must get past it; 0: it is not chosen yet */
	unsigned reclaimed;  /* nodes that have freed what the trial has trimmed, as in `healthy` */
	bool reached;        /* commands, readers and reclaim have made their progress */
	struct trial_space space;
	struct narrow narrow;
};

/* The faults that there are trials of. */
extern const enum fault trial_kinds[];
extern const size_t trial_kind_count;

/* The cluster has settled. Begins a trial, if this life has one and has not had it; settle_start is called at its
 * end. */
bool trial_start(struct sim *sim);
/* Heals the cluster, and lets it settle. */
void trial_end(struct sim *sim);
/* What the member says of its health, such as "ok". Static. */
const char *trial_health(const struct node *node);
/* A member that runs and is not far behind, by the dice; NULL when the one that was drawn is none. */
struct node *trial_any_member(struct sim *sim);

/* ---- trial_space.c ---- */

void trial_space_start(struct sim *sim);
/* Goes on filling the disks and freeing their space. True once that is committed. */
bool trial_space_tick(struct sim *sim);

#endif
