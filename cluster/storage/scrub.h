/* Schedules the scrubbing of the member's files (log/scrub.h), and acts on the findings.
 *
 * A pass runs as background jobs, one file each, with a pause after every file. Its position is saved on disk, so a
 * member that restarts often still finishes. Files in which a read has met damage go first. The same jobs write the
 * checkpoint.
 *
 * Files that the disk has failed to read are retried until they are read, repaired or deleted. */
#ifndef CLOG_CLUSTER_STORAGE_SCRUB_H
#define CLOG_CLUSTER_STORAGE_SCRUB_H

#include "cluster/data/identity.h"
#include "log/scrub.h"

struct cluster;
struct log_read;
struct service_read;

#define SCRUB_PERIOD_MS 86400000u       /* the default time from the end of one scrub to the next */
#define SCRUB_AGAIN_MS 3600000u         /* the time to the next scrub after one in which a job failed */
#define SCRUB_DELAY_MS 10000u           /* from startup to the first scrub, unless the period is shorter */
#define SCRUB_PAUSE_MS 100u             /* the fixed part of the pause after each scrubbed file */
#define SCRUB_BYTES_A_SECOND (8u << 20) /* the pause after a file also limits scrubbing to this rate */
#define SCRUB_CHECKPOINT_MS 60000u      /* between two checkpoints, unless the scrub's period is shorter */
#define SCRUB_RETRY_MS 1000U            /* between retries of unreadable files; grows by 1/4 of the time so far */
#define SCRUB_RETRY_MS_MAX 60000U       /* the longest time between retries of unreadable files */

#define SCRUB_READS_TOLD_MAX 10u /* the most events about corrupt reads in each SCRUB_TELL_MS */
#define SCRUB_TELL_MS 10000u     /* the interval in which events about corrupt reads are limited */
#define SCRUB_CELLS 5u           /* the small files beside the log, such as "vote", that are scrubbed too */

struct scrub {
	struct log_scrub_cell cells[SCRUB_CELLS];
	unsigned char identity[IDENTITY_SIZE];
	struct log_scrub pass;     /* the regular scrub of all files */
	struct log_scrub step;     /* a single urgent job: a suspect file, or the checkpoint */
	struct log_scrub retry;    /* the retries of unreadable files */
	uint64_t retry_ms;         /* when the next round of retries begins */
	uint64_t unreadable_ms;    /* since when some files have been unreadable; 0: none are */
	struct log_scrub *out;     /* pass, step or retry: whichever has a job whose result is pending; or NULL */
	struct log_scrub_place at; /* the file that the pending job scrubs */
	uint64_t due_ms;           /* when the next job of the regular scrub is due */
	bool hurries, hurried;     /* the current pass makes no pauses; such a pass has begun since startup */
	size_t told_damage;        /* how many ranges in log_damage have been reported in events */
	bool told_base;            /* an event has reported that the snapshot at the log's base is lost */
	unsigned told_reads;       /* corrupt reads reported in the interval that ends at reads_ms */
	uint64_t reads_ms;
	uint64_t checkpoint_ms;    /* the earliest time for the next checkpoint */
	uint64_t checkpoint_entry; /* the entry of the last checkpoint */
};

/* Initialises a scrub of a member's data folder, or of the log alone if `data` is NULL. */
void scrub_init(struct log_scrub *scrub, const char *data, bool repairs);
/* Reports the damage that opening the log has found, and schedules the first scrub. Blocks. */
void scrub_open(struct cluster *cluster);
/* Handles the result of the scrub job that has ended, if any. No background job may be running. */
void scrub_look(struct cluster *cluster);
/* Starts scrubbing the segment that contains an entry. False if that has to wait. */
bool scrub_segment(struct cluster *cluster, uint64_t entry);
/* Starts the next scrub job or checkpoint, if one is due. */
void scrub_start(struct cluster *cluster);
/* Starts a full scrub without pauses, to find the damaged file behind a missing record. Works once per run. */
void scrub_hurry(struct cluster *cluster);
/* Whether files are unreadable, but for less than LOG_PATIENCE_MS so far, so that the disk may yet recover. */
bool scrub_awaits_disk(const struct cluster *cluster);
/* Whether a segment up to this entry is unreadable. */
bool scrub_unreadable(const struct cluster *cluster, uint64_t entry);
/* Counts a corrupt read, and emits an event unless there were too many lately. */
void scrub_tell_read(struct cluster *cluster, const struct service_read *asked, const struct log_read *read);
/* Starts writing a last checkpoint if needed, and returns whether it did. Call it while stopping and idle. */
bool scrub_stop(struct cluster *cluster);

#endif
