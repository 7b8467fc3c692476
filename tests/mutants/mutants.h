/* mutants: the cluster with one thing wrong. They test the tests.
 *
 * Each mutant names a unit test that passes without it and fails with it; catch.py checks that, and needs no seed. The
 * simulator has to find most of them, too (tests/sim/hunt.h), but that is a search.
 *
 * To add one, name it in cluster/mutant.h, put MUTANT(NAME) into the code, and write its row. A row's bound is 0 if the
 * simulator meets its situation too rarely, or if the mutant only costs time.
 *
 * Some changes that look like faults have no mutant, because something else makes them harmless:
 * - Changing several members at once: libraft refuses that too.
 * - Sending a former leader's late messages: receivers refuse an older term.
 * - Taking the appends that follow a held message: that only delays the held one, as the network may, and it is
 *   validated again before it is used.
 * - Reporting a commit past the entries sent: libraft limits a follower's commit to the message's last entry.
 * - Repairing uncommitted damage: frames that fit the chain of checksums on both sides are the original ones. Members
 *   rely on this (cluster/peers/mend.h). */
#ifndef CLOG_TESTS_MUTANTS_MUTANTS_H
#define CLOG_TESTS_MUTANTS_MUTANTS_H

#include <stddef.h>

#include "cluster/mutant.h"
#include "tests/sim/faults.h"
#include "tests/sim/features/table.h"

/* How a log is cut on the disk. */
enum mutant_cut { CUT_DURABLY, CUT_NOT_SYNCED, CUT_NOT_DONE };

struct mutant {
	const char *name;
	const char *what; /* is wrong */
	const char *test; /* that catches it: "NAME/CASE" is that case in a test_NAME.c of tests/cluster/ */

	enum mutation mutation;   /* in the cluster's code */
	unsigned shims_off;       /* of cluster/raft/shim.h */
	const char *ignored_sync; /* the disk forgets the syncs of what ends so */
	const char *lost_ending;  /* it loses the files that end so */
	bool no_resize;           /* it lacks that call */
	bool any_term;            /* the log reads a frame of any term */
	enum mutant_cut cut;

	uint64_t bound; /* the simulator catches it within so many seeds; 0: too rarely for a hunt */
	uint64_t needs; /* the kinds of faults that every life has in its hunt */
	bool alone;     /* and no others, and no trial: that makes a rare catch quick */
	bool many;      /* it is hunted in lives with many logs; else in those with one */
	bool keys;      /* it is hunted in lives with keys */
	bool aimed;     /* it is hunted in lives that aim at damage (tests/sim/damage/aim.h); else in the others */
	uint64_t features; /* that all these lives have */
};

extern const struct mutant mutants[];
extern const size_t mutant_count;

/* ---- switch.c ---- */

/* NULL when there is none of the name. */
const struct mutant *mutant_find(const char *name);
/* Gives this process's members the fault, and the disks in memory that it creates from now on. NULL: no fault. */
void mutant_switch(const struct mutant *mutant);

#endif
