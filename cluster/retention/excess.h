/* Measures each reader's excess (service/readers/excess.h), and reports the readers that threaten a cap or the disk.
 *
 * Every member measures for itself, so the figures need no message and outlast an election. It visits the readers in
 * rounds, with one read at a time. Only the due time of a job comes from the leader. Ages follow the records'
 * timestamps: nothing is trimmed by these figures, so a wrong clock costs only a wrong report. Sizes are those of
 * the uncompressed values. A member checks up to 40 readers a second, and a due time may be 10 s old.
 *
 * An excess is *urgent* once it is at least a quarter of the room that is left. So at a steady rate, an operator has
 * four times as long to act as the excess took to build up.
 * - Below a cap, the room is the cap minus the log's size. The reader's excess counts if it is over 1% of the log.
 * - On a disk, the room is the free space minus CLUSTER_RESERVE_SIZE, or none if the member's health is "full". The
 *   excess of all logs together counts, if it is at least 1 MiB and over 1% of all records. The readers with over half
 *   of the largest excess are then urgent.
 *
 * An urgent excess raises the event retention_blocked every hour, and `clog status` warns of it even in a pipe. When
 * appends fail at the limit, the error message, a mount's status/errors and the text of the health state "full" name
 * the reader. A caller who may not list the log's readers gets no note in `clog status`, and learns from an error only
 * that some reader is the cause. Kafka's errors and the public health checks do not mention it. */
#ifndef CLOG_CLUSTER_RETENTION_EXCESS_H
#define CLOG_CLUSTER_RETENTION_EXCESS_H

#include "service/service.h"

struct cluster;

/* The steps of a visit to one reader, in their order. Each may be skipped. */
enum excess_step {
	EXCESS_HEAD,  /* reads the position and the time of the first record that the reader needs */
	EXCESS_CUT,   /* searches for the first record that is within the age limit */
	EXCESS_DUE,   /* asks the leader for the reader's waiting jobs */
	EXCESS_JUDGE, /* stores the result */
};

/* The excess of all readers together. */
struct excess_sum {
	uint64_t size;    /* the sum over all logs of their largest excess */
	uint64_t largest; /* the largest excess, */
	uint32_t reader;  /* and the id of its reader */
};

struct excess {
	uint32_t turn;     /* the index of the next reader to visit; 0 between rounds */
	uint64_t round_ms; /* the earliest time for the next round */
	uint64_t event_ms; /* the earliest time for the next event */
	/* The results of the last round. */
	struct excess_sum sum;
	bool fills_disk; /* that sum is urgent for the disk */
	/* The current visit. */
	uint32_t reader; /* its reader's id; 0: there is no visit */
	enum excess_step step;
	bool out;      /* `read` or `command` is running */
	uint64_t head; /* the position of the first record that the reader needs */
	uint64_t cut;  /* the position up to which retention would trim */
	uint64_t offset;
	struct service_read read;
	struct service_command command;
};

/* Whether some reader may have an excess, or still shows one. */
bool excess_wanted(const struct cluster *cluster);
/* The periodic check: continues the round, or begins one. */
void excess_look(struct cluster *cluster);
void excess_finish(struct cluster *cluster);

#endif
