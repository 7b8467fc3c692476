/* One run of clog backup. backup_list.c and backup_jobs.c list the cluster's logs and readers, backup_match.c matches
 * the backup's logs to them, and backup_gap.c copies the records, skipping missing ones. backup_kept.c handles
 * compacted logs, and backup_check.c finds and repairs damage in the folder.
 *
 * A problem with one log is reported, and the run continues. Functions return CLOG_OK, or CLOG_FAILED with a message if
 * the run must stop. `source` is a log of the cluster, and `dest` is its counterpart in the backup. */
#ifndef CLOG_CMD_BACKUP_BACKUP_COPY_H
#define CLOG_CMD_BACKUP_BACKUP_COPY_H

#include "cluster/cluster.h"
#include "cmd/backup/backup_fetch.h"
#include "service/topics/configs.h"

#include <time.h>

/* This run's progress in replacing the backup's copy of a log's kept records (those that compaction spared). */
struct following {
	enum { FOLLOWING_NOT_YET, FOLLOWING, FOLLOWING_GIVEN_UP } stage;
	time_t since_s;
	/* The log and its companion as they were before the replacement began, for a rollback. */
	struct service_log log, companion;
	uint32_t origin; /* the id under which the old companion's records are stored */
};

/* The progress and findings of the integrity check of the folder's packs. */
struct checking {
	uint64_t next_pack, last_pack; /* the packs that remain to be checked; see struct log_scrub_place */
	struct buffer suspects;        /* the numbers of packs that were damaged or unreadable, as uint64_t */
};

/* A log of the cluster. */
struct source {
	struct service_log log; /* from the latest listing; an empty name means a vacant slot, or a log to skip */
	uint64_t early_end;     /* the log's next_offset in the listing before the latest */
	bool continues;         /* the folder already has this log from an earlier run */
	bool has_readers;       /* this run has listed the log's readers */
	bool lacks_kept;        /* the folder's copies of this log's kept records are damaged */
	const char *configs;    /* the log's configs, which were listed with its readers, or NULL */
	struct following following;
};

struct copy {
	struct backup_fetch fetch;
	const char *only; /* the name of the one topic or partition to copy; NULL: all */
	bool trim_topic;  /* apply `trim` to all partitions of the topic `only` */
	bool records_only, permitted_only, trim, same_cluster;
	bool check_all;        /* check all packs in this run, instead of only the next part */
	bool unclean;          /* the cluster's only member is damaged, and cannot be sure of its logs and their ends */
	bool recognized;       /* the cluster and the folder have a record in common */
	bool adjoins;          /* a log of the cluster begins exactly where the folder's copy of it ends */
	bool outdated;         /* kept records were read after the logs' ends were listed, so list those again */
	uint32_t log_count;    /* logs in the backup's state, including companions */
	uint32_t origin_count; /* how many ids were tried so far for storing companions */
	uint64_t reports;      /* how many problems, such as gaps, were reported; any makes the exit status 1 */
	uint64_t earlier_entry;  /* the `entry` of the folder's state before this run */
	uint64_t settings_entry; /* the Raft entry that last changed the copied settings */
	struct source sources[SERVICE_LOG_SLOTS];
	struct service_reader readers[SERVICE_READERS_MAX];
	char metadata[2 * SERVICE_ALL_METADATA_SIZE]; /* storage for the metadata strings of `readers` */
	size_t metadata_size;
	char configs[2 * SERVICE_ALL_CONFIGS_SIZE]; /* storage for the sources' configs; doubled as they may change */
	size_t configs_size;
	struct buffer marks;               /* the marks of `readers`, as struct service_reader_mark */
	struct backup_slips earlier_slips; /* the slips that the folder had before this run */
	struct checking checking;
};

/* One step of backup_each: gets the cluster's log and the backup's log of one slot. Either may be vacant. */
typedef int (*backup_step_cb)(struct copy *copy, struct source *source, struct service_log *dest);

/* ---- backup_list.c ---- */

/* Whether this run copies the log with this name. Other logs stay as they are in the folder. */
bool backup_wants(const struct copy *copy, const char *name);
/* Whether the backup drops this log's records once the cluster has trimmed them. Only for logs that the run copies. */
bool backup_trims(const struct copy *copy, const char *name);
int backup_each(struct copy *copy, backup_step_cb step);
/* Lists the cluster's logs into copy->sources, and their readers into copy->readers. */
int backup_list(struct copy *copy);
/* Refreshes the end offsets of all sources. */
int backup_list_ends(struct copy *copy);
/* Refreshes one source from the cluster. May also return the negative status of the command. */
int backup_list_again(struct copy *copy, struct source *source);

/* ---- backup_jobs.c ---- */

/* Saves the marks in an answer to SERVICE_FIND_READERS, fetches the remaining pages, and then the slips. The answer's
 * readers must be the last in the state, from index `first` on. Returns 0, or the status of a failed command. */
int backup_jobs_list(struct copy *copy, struct service_command *command, size_t first);

/* ---- backup_match.c ---- */

/* Returns the cluster's log from which a log of the backup was copied, or NULL if the cluster lists no such log. */
struct source *backup_match_source(struct copy *copy, const struct service_log *dest);
/* Fails if the folder backs up another cluster. Otherwise gives each source a log in the state to append to. */
int backup_match(struct copy *copy);

/* ---- backup_gap.c ---- */

/* Reports that the records from the end of `dest` up to `offset` were trimmed before they could be copied. */
void backup_gap_report_trim(struct copy *copy, const struct service_log *dest, uint64_t offset);
/* Adds a fragment with like's offset range, renamed if asked. Returns NULL, with a report, if the backup is full. */
struct service_log *backup_gap_add(struct copy *copy, const struct service_log *like, bool rename);
/* Removes a log and its companion from the state. */
void backup_gap_drop(struct copy *copy, struct service_log *dest);
/* Moves a log of the state to a new fragment, renamed if asked. Returns NULL if no slot is free. */
struct service_log *backup_gap_move(struct copy *copy, struct service_log *dest, bool rename);
/* Continues `dest` at the source's first offset, after the cluster has trimmed past the end of the backup. */
int backup_gap_trimmed(struct copy *copy, struct source *source, struct service_log *dest);
/* Retries the records that earlier runs could not read. For a compacted log, copies the kept records instead. */
int backup_gap_retry(struct copy *copy, struct source *source, struct service_log *dest);
/* Copies a log's new records. */
int backup_gap_copy(struct copy *copy, struct source *source, struct service_log *dest);

/* ---- backup_check.c ---- */

/* Checks the next part of a folder, before any record is copied. It writes nothing. */
int backup_check(struct copy *copy);
/* Repairs the damage found so far, and reports any that remains. Call it after the state is written. */
int backup_check_repair(struct copy *copy);

/* ---- backup_kept.c ---- */

/* The first drops a log's kept records and clears its flag `compact`. The second moves both to another log. */
void backup_kept_drop(struct copy *copy, struct service_log *dest);
void backup_kept_move(struct copy *copy, struct service_log *from, struct service_log *to);
/* Gives `dest` a compacted source's flags and a companion. If the backup is full, reports that and skips the log. */
void backup_kept_prepare(struct copy *copy, struct source *source, struct service_log *dest);
/* Whether a source is compacted, and the backup's copy of its kept records is outdated or damaged. */
bool backup_kept_is_behind(const struct source *source, const struct service_log *dest);
/* Makes the backup of a compacted log begin at `offset` and `position`, and copies the cluster's records below that
 * into its companion. At damage it may roll back instead. Returns as backup_fetch_records; -EMLINK, already reported,
 * if the backup has too many logs; -ENODATA if this run has rolled back before. */
int backup_kept_follow(struct copy *copy, struct source *source, struct service_log *dest, uint64_t offset,
                       uint64_t position);
/* Rolls the log back to the version that an earlier run saved, if this run has begun to replace its kept records. */
void backup_kept_give_up(struct copy *copy, struct source *source, struct service_log *dest);

#endif
