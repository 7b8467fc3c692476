/* One run of clog backup. backup_list.c asks what the cluster has, backup_match.c lines the backup up with that, and backup_gap.c
 * copies the records around whatever is missing.
 *
 * Trouble with one log is reported, and the run goes on. Calls return CLOG_OK, or CLOG_FAILED with a sentence if it cannot. */
#ifndef CLOG_CMD_BACKUP_BACKUP_COPY_H
#define CLOG_CMD_BACKUP_BACKUP_COPY_H

#include "cmd/backup/backup_fetch.h"

/* A log of the cluster. */
struct source {
	struct service_log
		log;        /* in the last listing; without a name: there is none, or nothing more is copied of it */
	uint64_t early_end; /* in the one before */
	bool continues;     /* an earlier backup has it */
	bool has_readers;   /* they were listed */
};

struct copy {
	struct backup_fetch fetch;
	const char *only; /* the name of the one log to copy; NULL: all */
	bool records_only, permitted_only, trim, same_cluster;
	bool unclean;            /* damage hides from the cluster's only member which logs it has, and where they end */
	bool recognized;         /* the cluster has a record of the folder's */
	bool adjoins;            /* one of its logs begins where the folder's ends */
	uint32_t log_count;      /* in the state */
	uint64_t reports;        /* of gaps and the like */
	uint64_t settings_entry; /* that last changed the settings which were copied */
	struct source sources[SERVICE_LOG_SLOTS];
	struct service_reader readers[SERVICE_READERS_MAX];
	struct service_reader_mark
		marks[2 * SERVICE_ALL_MARKS_MAX]; /* behind those that are kept, an answer has room */
};

/* What is done for a slot, with the cluster's log and the backup's there. Either may be vacant. */
typedef int (*backup_step_cb)(struct copy *copy, struct source *source, struct service_log *kept);

/* ---- backup_list.c ---- */

/* Whether the run is about a log of this name. It leaves the others as the folder has them. */
bool backup_wants(const struct copy *copy, const char *name);
int backup_each(struct copy *copy, backup_step_cb step);
/* Fills in the sources and the readers. */
int backup_list(struct copy *copy);
/* Brings one source up to date. Also the negative status of a command. */
int backup_list_again(struct copy *copy, struct source *source);

/* ---- backup_match.c ---- */

/* Refuses another cluster. Else gives each source a log in the state, at the end of which its next record belongs. */
int backup_match(struct copy *copy);

/* ---- backup_gap.c ---- */

/* Says on stderr what the backup lacks, which makes the exit status 1. */
__attribute__((format(printf, 2, 3))) void backup_gap_report(struct copy *copy, const char *format, ...);
/* Takes a log out of the state. */
void backup_gap_drop(struct copy *copy, struct service_log *kept);
/* Moves a log of the state to a new fragment, under a new name if it is to be renamed. NULL: there is no room. */
struct service_log *backup_gap_move(struct copy *copy, struct service_log *kept, bool rename);
/* Lets a log go on where the cluster has trimmed it to, past the backup's end. */
int backup_gap_trimmed(struct copy *copy, struct source *source, struct service_log *kept);
/* Tries again the records that earlier runs could not read. */
int backup_gap_retry(struct copy *copy, struct source *source, struct service_log *kept);
/* Copies a log's new records. */
int backup_gap_copy(struct copy *copy, struct source *source, struct service_log *kept);

#endif
