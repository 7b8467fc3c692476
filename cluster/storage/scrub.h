/* When the member's files are scrubbed (log/scrub.h), and what follows from a finding.
 *
 * A pass runs as chores, one file each, with a pause after every file. Its place is kept on disk, so a member that
 * restarts often still finishes. Files in which a read has met damage go first. The checkpoint is written by the same
 * jobs.
 *
 * Files that the disk has failed to read are scrubbed again and again, until they are read, repaired or deleted. */
#ifndef CLOG_CLUSTER_STORAGE_SCRUB_H
#define CLOG_CLUSTER_STORAGE_SCRUB_H

#include "cluster/data/identity.h"
#include "log/scrub.h"

struct cluster;
struct log_read;
struct service_read;

#define SCRUB_PERIOD_MS 86400000u       /* from the end of a pass to the next one, unless the host has another */
#define SCRUB_AGAIN_MS 3600000u         /* the same after a pass in which a job has failed */
#define SCRUB_DELAY_MS 10000u           /* after a start, or the period if that is shorter */
#define SCRUB_PAUSE_MS 100u             /* after each file, */
#define SCRUB_BYTES_A_SECOND (8u << 20) /* and as long as its bytes take at this rate */
#define SCRUB_CHECKPOINT_MS 60000u      /* between two checkpoints, or the period if that is shorter */
#define SCRUB_RETRY_MS 1000U            /* between two tries of unreadable files, plus a quarter of the time so far, */
#define SCRUB_RETRY_MS_MAX 60000U       /* up to this */

#define SCRUB_READS_TOLD_MAX 10u /* events about corrupt reads */
#define SCRUB_TELL_MS 10000u     /* in so long */
#define SCRUB_CELLS 5u           /* cell files beside the log */

struct scrub {
	struct log_scrub_cell cells[SCRUB_CELLS];
	unsigned char identity[IDENTITY_SIZE];
	struct log_scrub pass;
	struct log_scrub step;     /* out of turn */
	struct log_scrub retry;    /* of unreadable files */
	uint64_t retry_ms;         /* when its next round begins */
	uint64_t unreadable_ms;    /* since when there are such files; 0: there are none */
	struct log_scrub *out;     /* the one of these that has a job, until its answer is taken; or NULL */
	struct log_scrub_place at; /* where that job is */
	uint64_t due_ms;           /* of the pass's next job */
	bool hurries, hurried;     /* this pass makes no pauses; one has since the start */
	size_t told_damage;        /* stretches of log_damage that events have told of */
	bool told_base;            /* and that the state at the base is lost */
	unsigned told_reads;       /* corrupt ones, in the time that ends at reads_ms */
	uint64_t reads_ms;
	uint64_t checkpoint_ms;    /* the next one is not written before */
	uint64_t checkpoint_entry; /* of the last one */
};

/* Makes a scrub of a member's data folder, or of a log alone (NULL), at its beginning. */
void scrub_init(struct log_scrub *scrub, const char *data, bool repairs);
/* Tells of the damage that opening the log has found, and plans the pass. Blocks. */
void scrub_open(struct cluster *cluster);
/* Takes the answer of the job that has ended, if there is one. No chore is out. */
void scrub_look(struct cluster *cluster);
/* Begins to scrub the segment that has an entry. False when that has to wait. */
bool scrub_segment(struct cluster *cluster, uint64_t entry);
/* Begins the next job that is due, if any. */
void scrub_start(struct cluster *cluster);
/* A record is missing, and nothing tells which file is damaged: a pass begins now, without pauses. Once per start. */
void scrub_hurry(struct cluster *cluster);
/* Whether the disk has begun to fail reads less than LOG_PATIENCE_MS ago. */
bool scrub_awaits_disk(const struct cluster *cluster);
/* Whether a segment up to this entry is unreadable. */
bool scrub_unreadable(const struct cluster *cluster, uint64_t entry);
/* Counts a corrupt read, and emits an event unless there were too many lately. */
void scrub_tell_read(struct cluster *cluster, const struct service_read *asked, const struct log_read *read);
/* The member stops, and no job is out. True when it has begun to write a last checkpoint. */
bool scrub_stop(struct cluster *cluster);

#endif
