/* One run of clog backup. backup_list.c and backup_jobs.c ask what the cluster has, backup_match.c lines the backup up
 * with that, and backup_gap.c copies the records around whatever is missing. backup_kept.c follows the passes of
 * compacted logs, and backup_check.c finds and repairs damage in the folder.
 *
 * Trouble with one log is reported, and the run goes on. Calls return CLOG_OK, or CLOG_FAILED with a sentence if it
 * cannot. */
#ifndef CLOG_CMD_BACKUP_BACKUP_COPY_H
#define CLOG_CMD_BACKUP_BACKUP_COPY_H

#include "cluster/cluster.h"
#include "cmd/backup/backup_fetch.h"
#include "service/topics/configs.h"

#include <time.h>

/* How far this run has replaced a log's kept records. */
struct following {
	enum { FOLLOWING_NOT_YET, FOLLOWING, FOLLOWING_GIVEN_UP } stage;
	time_t since_s;
	/* What the backup had until then. */
	struct service_log log, companion;
	uint32_t origin; /* the companion's */
};

/* What the check of the folder's packs has found so far. */
struct checking {
	uint64_t next_pack, last_pack; /* of the pass, as in struct log_scrub_place */
	struct buffer suspects;        /* places of packs that were not whole, as uint64_t */
};

/* A log of the cluster. */
struct source {
	struct service_log
		log;        /* in the last listing; without a name: there is none, or nothing more is copied of it */
	uint64_t early_end; /* in the one before */
	bool continues;     /* an earlier backup has it */
	bool has_readers;   /* they were listed */
	bool lacks_kept;    /* the folder's copies of its kept records are damaged */
	const char *configs; /* that came with them, or NULL */
	struct following following;
};

struct copy {
	struct backup_fetch fetch;
	const char *only; /* the name of the one topic or partition to copy; NULL: all */
	bool trim_topic;  /* `trim` covers all partitions of that topic */
	bool records_only, permitted_only, trim, same_cluster;
	bool check_all;          /* all packs are checked, and not only the next part */
	bool unclean;            /* damage hides from the cluster's only member which logs it has, and where they end */
	bool recognized;         /* the cluster has a record of the folder's */
	bool adjoins;            /* one of its logs begins where the folder's ends */
	bool outdated;           /* kept records were read after the logs' ends were taken */
	uint32_t log_count;      /* in the state, with companions */
	uint32_t origin_count;   /* ids that were tried as origins of companions */
	uint64_t reports;        /* of gaps and the like */
	uint64_t earlier_entry;  /* of the folder's state */
	uint64_t settings_entry; /* that last changed the settings which were copied */
	struct source sources[SERVICE_LOG_SLOTS];
	struct service_reader readers[SERVICE_READERS_MAX];
	char metadata[2 * SERVICE_ALL_METADATA_SIZE]; /* of those: the cluster's, and the folder's that stay */
	size_t metadata_size;
	char configs[2 * SERVICE_ALL_CONFIGS_SIZE]; /* of the sources, which may change while they are listed */
	size_t configs_size;
	struct buffer marks; /* of those, as struct service_reader_mark */
	struct backup_slips earlier_slips; /* that the folder had */
	struct checking checking;
};

/* What is done for a slot, with the cluster's log and the backup's there. Either may be vacant. */
typedef int (*backup_step_cb)(struct copy *copy, struct source *source, struct service_log *kept);

/* ---- backup_list.c ---- */

/* Whether the run is about a log of this name. It leaves the others as the folder has them. */
bool backup_wants(const struct copy *copy, const char *name);
/* Whether the backup of this log, which must be a wanted one, drops the records that the cluster has trimmed. */
bool backup_trims(const struct copy *copy, const char *name);
int backup_each(struct copy *copy, backup_step_cb step);
/* Fills in the sources and the readers. */
int backup_list(struct copy *copy);
/* Takes the ends of the sources anew. */
int backup_list_ends(struct copy *copy);
/* Brings one source up to date. Also the negative status of a command. */
int backup_list_again(struct copy *copy, struct source *source);

/* ---- backup_jobs.c ---- */

/* Takes the marks of an answer to SERVICE_FIND_READERS, fetches the further pages, and then the slips. Its readers must
 * be the state's last ones, from the index `first` on. Returns 0, or the status of a command. */
int backup_jobs_list(struct copy *copy, struct service_command *command, size_t first);

/* ---- backup_match.c ---- */

/* The cluster's log that a log of the backup has its records from. NULL: it shows none. */
struct source *backup_match_source(struct copy *copy, const struct service_log *kept);
/* Refuses another cluster. Else gives each source a log in the state, at the end of which its next record belongs. */
int backup_match(struct copy *copy);

/* ---- backup_gap.c ---- */

/* Says on stderr what the backup lacks, which makes the exit status 1. */
__attribute__((format(printf, 2, 3))) void backup_gap_report(struct copy *copy, const char *format, ...);
/* Reports that records are trimmed, from the end of a log of the state up to an offset. */
void backup_gap_report_trim(struct copy *copy, const struct service_log *kept, uint64_t offset);
/* Adds a fragment with a log's ends, under a new name if it is to be renamed. NULL, reported: there is no room. */
struct service_log *backup_gap_add(struct copy *copy, const struct service_log *like, bool rename);
/* Takes a log out of the state, with its companion. */
void backup_gap_drop(struct copy *copy, struct service_log *kept);
/* Moves a log of the state to a new fragment, under a new name if it is to be renamed. NULL: there is no room. */
struct service_log *backup_gap_move(struct copy *copy, struct service_log *kept, bool rename);
/* Lets a log go on where the cluster has trimmed it to, past the backup's end. */
int backup_gap_trimmed(struct copy *copy, struct source *source, struct service_log *kept);
/* Tries again the records that earlier runs could not read; of a compacted log, copies the kept records. */
int backup_gap_retry(struct copy *copy, struct source *source, struct service_log *kept);
/* Copies a log's new records. */
int backup_gap_copy(struct copy *copy, struct source *source, struct service_log *kept);

/* ---- backup_check.c ---- */

/* Checks the next part of a folder, before any record is copied. It writes nothing. */
int backup_check(struct copy *copy);
/* Repairs the damage that is known, once the state is written, and reports what remains. */
int backup_check_repair(struct copy *copy);

/* ---- backup_kept.c ---- */

/* Takes the kept records and the flag `compact` from a log of the state; or moves them to another one. */
void backup_kept_drop(struct copy *copy, struct service_log *kept);
void backup_kept_move(struct copy *copy, struct service_log *from, struct service_log *to);
/* Gives the backup of a compacted source its flags and a companion, or leaves the source out and reports that. */
void backup_kept_prepare(struct copy *copy, struct source *source, struct service_log *kept);
/* Whether a source is compacted, and has other kept records than its backup, or those are damaged. */
bool backup_kept_is_behind(const struct source *source, const struct service_log *kept);
/* Lets a compacted log begin at an offset and its position, with all that the cluster has below that in its companion.
 * At damage it may give up instead. Returns as backup_fetch_records; -EMLINK, reported; -ENODATA after giving up. */
int backup_kept_follow(struct copy *copy, struct source *source, struct service_log *kept, uint64_t offset,
                       uint64_t position);
/* Goes back to what an earlier run has saved of the log, if this one has begun to replace that. */
void backup_kept_give_up(struct copy *copy, struct source *source, struct service_log *kept);

#endif
