/* faults: the kinds of trouble that a simulation knows. Each can be turned off alone. */
#ifndef CLOG_TESTS_SIM_FAULTS_H
#define CLOG_TESTS_SIM_FAULTS_H

#include <stdint.h>

enum fault {
	FAULT_LOSS,      /* messages are lost */
	FAULT_DUPLICATE, /* messages come twice */
	FAULT_DISORDER,  /* messages overtake each other */
	FAULT_DELAY,     /* a link is slow for a while */
	FAULT_CUT,       /* a link carries nothing one way for a while */
	FAULT_PARTITION, /* members are divided in two for a while */
	FAULT_POWER,     /* power is lost: of what was not synced anything may be lost or torn */
	FAULT_KILL,      /* the process dies and the machine does not */
	FAULT_MIDST,     /* power is lost between two calls of the disk */
	FAULT_STOP,      /* a member is stopped in order, and started again */
	FAULT_PAUSE,     /* a process gets no time for a while */
	FAULT_ERROR,     /* a call of the disk fails */
	FAULT_FULL,      /* a disk has no room for a while */
	FAULT_SLOW,      /* a disk is slow for a while */
	FAULT_ROT,       /* durable bytes change */
	FAULT_CLOCK,     /* the time of day jumps */
	FAULT_JOIN,      /* members join when there is trouble already */
	FAULT_REMOVE,    /* a member is removed; it comes back as a new one */
	FAULT_REPLACE,   /* a disk is lost; the member comes back under its name as a new one */
	FAULT_ROLE,      /* a member gets another role */
	FAULT_TRANSFER,  /* leadership is handed over */
	FAULT_TRIM,      /* records are trimmed */
	FAULT_RETAIN,    /* how much is kept is changed */
	FAULT_ALIEN,     /* a member of another cluster speaks */
	FAULT_AWAY,      /* a minority of the voters stays away when all other trouble is over */
	FAULT_RESTORE,   /* a disk is put back from an old copy */
	FAULT_MOVE,      /* what is on the disks of one member, or of all, moves to new ones */
	FAULT_HANG,      /* calls of a disk do not return until it comes back */
	FAULT_CRAWL,     /* each sync takes seconds, on one disk or on all */
	FAULT_ONE_WAY,   /* for long a member hears nobody, or nobody hears it */
	FAULT_TIGHT,     /* disks have a limited size, and somebody else may fill them */
	FAULT_FLAW,      /* a byte changes in an index, a state, the head of a store, or another file without records */
	FAULT_OVERWRITE, /* an old copy is put back over the files of a data folder */
	FAULT_CHOWN,     /* all of them get another owner, which must cost nothing */
	FAULT_UNREADABLE, /* a page of any file cannot be read */
	FAULT_MISSING,    /* the last stores or another file go missing, or the last store is cut short */
	FAULT_NARROW,     /* a link carries few bytes in one direction, so that all messages wait behind a large one */
	FAULT_OUTAGE,     /* reads of a disk fail for seconds, which must cost nothing */
	FAULT_STRIKE,     /* a member loses power, and its disk is damaged where it has just written (damage/aim.h) */
	FAULT_DRIFT,      /* clocks run at different rates */
	FAULT_COUNT
};

/* "loss", "duplicate" and so on; NULL for FAULT_COUNT. Static. */
const char *fault_name(unsigned fault);
#define FAULT_BIT(fault) (UINT64_C(1) << (fault))
#define FAULTS_ALL (FAULT_BIT(FAULT_COUNT) - 1)

#endif
