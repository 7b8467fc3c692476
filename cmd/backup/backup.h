/* backup: a copy of a cluster's logs and settings, in a folder or as a stream; docs/internals/formats.md has the bytes.
 *
 * The state says which records a backup has, and is written after them: until then a folder is the backup that it was
 * before. All calls block, and return 0 or an error with a sentence: -EBADMSG for damage, -EPROTONOSUPPORT for a newer
 * version. */
#ifndef CLOG_CMD_BACKUP_BACKUP_H
#define CLOG_CMD_BACKUP_BACKUP_H

#include "base/buffer/buffer.h"
#include "cmd/backup/fill.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <stdio.h>

struct cluster_saved;
struct ranges_block;

#define BACKUP_LOG "log"     /* in the folder: the records, as packs */
#define BACKUP_STATE "state" /* everything else */
/* Its second copy. Every version replaces this file before it writes a state, so the copy is never an old one. */
#define BACKUP_STATE_COPY BACKUP_STATE ".new"
#define BACKUP_CHECKED "checked" /* how far the packs were checked; only there once a state was written */
#define BACKUP_LOCK "backup.lock"
#define BACKUP_BLOCKS_LEVEL 5U /* of a cluster whose stream no older version needs to read */

/* Whether an error of a read means that a part of a backup is damaged, unreadable or missing. */
static inline bool backup_is_damage(int rc)
{
	return rc == -EBADMSG || rc == -EIO || rc == -ENOENT;
}

/* ---- Slips ---- */

/* Those of a cluster, and as many of readers that only the folder still has. */
#define BACKUP_SLIPS_MAX (2 * (uint64_t)SERVICE_WAITING_MAX)

/* Why jobs wait, and until when (service/readers/slip.h). All zeros is empty. These calls set no sentence. */
struct backup_slips {
	struct buffer chunks; /* as they are written */
	uint64_t count;
};

/* Adds the rows of an answer to SERVICE_FIND_WAITING. A reader's answers must follow each other by offset. -EBADMSG for
 * a row that no slip can have, -EOVERFLOW past BACKUP_SLIPS_MAX, -ENOMEM. */
int backup_slips_add(struct backup_slips *slips, uint32_t reader, const struct service_failing *rows, size_t count);
/* Adds the slips that some readers have in another set. readers has their ids, by slot. Fails likewise. */
int backup_slips_keep(struct backup_slips *slips, const struct backup_slips *from,
                      const uint32_t readers[SERVICE_READER_SLOTS]);
/* Takes a slip, which is borrowed for the call. An error ends the pass. */
typedef int (*backup_slip_cb)(void *arg, uint32_t reader, const struct service_slip *slip);
/* Gives all slips in the order in which they were added. Returns cb's error, or -ENOMEM. */
int backup_slips_each(const struct backup_slips *slips, backup_slip_cb cb, void *arg);
/* Frees them, and leaves an empty set. */
void backup_slips_finish(struct backup_slips *slips);

/* ---- The state ---- */

#define BACKUP_IDS (1u + SERVICE_MEMBERS_MAX)

/* A log has no holes. So records from before a gap, and those of a removed log whose name or slot is needed, are a
 * *fragment*: a log of its own in the state, with a new id and name, and the old offsets. In a folder they stay in the
 * packs of their origin. */
struct backup_fragment {
	uint32_t id;     /* 0: the slot has no fragment */
	uint32_t origin; /* the id of the log that the records are from */
};

struct backup_state {
	uint64_t ids[BACKUP_IDS];             /* of the cluster and its members, as far as they are known; then 0 */
	struct backup_fragment *fragments;    /* by slot, as the logs */
	/* By slot, too: of a companion, the id of the log whose kept records it has (cluster.h). A companion is stored
	 * like a fragment, but its origin is an id that only the packs know. */
	uint32_t *owners;
	uint64_t entry, term;                 /* no record has a higher one */
	struct service_log *logs;             /* SERVICE_LOG_SLOTS of them, by slot; a vacant one has no name */
	char *configs;                        /* the texts of the logs that were decoded */
	const struct service_reader *readers; /* to be written; borrowed */
	size_t reader_count;
	const struct service_reader_mark *marks; /* theirs; likewise */
	size_t mark_count;
	struct backup_slips slips; /* theirs, too; of a stream, known only once it is read */
	unsigned level;      /* that data needs (cluster_saved) */
	bool attributes;     /* some record has attributes, or had before a trim */
	bool compresses;     /* the cluster does, and so the backup and its restore */
	bool many;           /* a cluster needs more than the default log's records for it */
	unsigned char *data; /* with the settings, as cluster_saved_encode made it last */
	size_t size;         /* 0: not yet */
	bool from_copy;      /* BACKUP_STATE is damaged, so it was read from BACKUP_STATE_COPY */
};

static inline struct service_log *backup_log(const struct backup_state *state, uint32_t id)
{
	return &state->logs[id % SERVICE_LOG_SLOTS];
}

static inline bool backup_is_fragment(const struct backup_state *state, const struct service_log *log)
{
	return log->id != SERVICE_DEFAULT_LOG && state->fragments[log->id % SERVICE_LOG_SLOTS].id == log->id;
}

/* The id of the cluster's log that a log of the state has its records from. */
static inline uint32_t backup_origin(const struct backup_state *state, const struct service_log *log)
{
	return backup_is_fragment(state, log) ? state->fragments[log->id % SERVICE_LOG_SLOTS].origin : log->id;
}

/* Whether a log needs a companion. */
static inline bool backup_is_compacted(const struct service_log *log)
{
	return log->compact || log->compacted > 0;
}

/* A log's records, as a folder's packs have them. */
static inline struct log_span backup_span(const struct backup_state *state, const struct service_log *log)
{
	return (struct log_span){
		.log = backup_origin(state, log), .offset = log->first_offset, .next_offset = log->next_offset};
}

/* Makes a fragment with a log's ends, and without a retention, which would trim it after a restore. */
struct service_log backup_fragment_like(const struct service_log *like, uint32_t id, bool rename);
/* A log's companion, or NULL. */
struct service_log *backup_companion(const struct backup_state *state, const struct service_log *log);
/* Says what each fragment holds, in a line that begins with the prefix. */
void backup_print_fragments(const struct backup_state *state, const char *prefix, FILE *file);
/* Makes an id for a cluster that is restored from this backup: random, but backup_knows it. */
uint64_t backup_new_id(const struct backup_state *state, uint64_t random);
/* Whether a cluster or a member with this id is that of the backup, or was restored from it. */
bool backup_knows(const struct backup_state *state, uint64_t id);
/* Whether a log of the state has a name, or is a partition of the topic with that name, or is a fragment or the
 * companion of either. */
bool backup_is_of(const struct backup_state *state, const struct service_log *log, const char *name);
/* Puts an empty log without settings into the vacant slot of a dead-letter log that is left out, so that its readers
 * keep their delivery. Says so on stderr. */
void backup_stand_in(struct backup_state *state, const struct service_log *log);
/* Takes all other logs out of a state that was read, with their readers. The default log stays, empty, and so do the
 * dead-letter logs of the remaining readers. -ENOMEM. */
int backup_narrow(struct backup_state *state, const char *name);
/* Counts the logs, and their records, including kept ones. */
uint32_t backup_count(const struct backup_state *state, uint64_t *records);

/* ---- Writing ---- */

/* In the caller's memory. */
struct backup {
	const char *path; /* "-": a stream, to stdout */
	bool streams;
	bool carries_blocks; /* set by the caller: a stream may have compressed blocks, which 0.4.0 cannot read */
	struct backup_state state; /* at first the folder's; the caller adds, trims and drops logs */
	/* Private. */
	int lock;
	struct fill fill;     /* of a folder */
	unsigned char *chunk; /* of a stream: records that are not written yet */
	size_t chunk_size;
	bool chunk_attributes; /* one of them has attributes */
	struct fill_record last;
};

/* Begins a stream, or opens a backup's folder, which it makes if need be, and takes its lock. Also -ENOTEMPTY for a
 * folder with other files in it, and -EBUSY. */
int backup_open(struct backup *backup, const char *path, struct clog_error *err);
/* Takes the settings (NULL: they stay), once the logs are in the state and before the first record. */
int backup_begin(struct backup *backup, const struct cluster_saved *saved, struct clog_error *err);
/* Gives a record of a folder, without its bytes and attributes. */
int backup_record(struct backup *backup, const struct service_log *log, uint64_t offset, struct fill_record *item,
                  struct clog_error *err);
/* The offset up to which an interrupted run has copied a log's records, from its end on. */
uint64_t backup_reach(const struct backup *backup, const struct service_log *log);
/* Takes over the records that an interrupted run has copied, up to the offset that backup_reach gave; fewer after
 * damage. */
void backup_take_over(struct backup *backup, const struct service_log *log, uint64_t reach);
/* Makes a record that is in the backup the last of its log. */
void backup_extend(struct backup *backup, const struct fill_record *item);
/* Adds a log's next record. -EBADMSG where its bytes fail its checksum, or it does not follow. */
int backup_add(struct backup *backup, uint32_t id, const struct service_record *record, const void *data,
               struct clog_error *err);
/* Adds records of a block, which continue the log: those below the offset `end`, and up to an entry. The block's cursor
 * stays at the record of a later entry, if it meets one. A compressed block that is wanted whole stays as it is
 * stored. */
int backup_add_block(struct backup *backup, uint32_t id, struct ranges_block *block, uint64_t end, uint64_t last_entry,
                     struct clog_error *err);
/* Announces that a log will go on at a higher offset. In a stream, the records of a fragment have to be added again. */
int backup_break(struct backup *backup, struct clog_error *err);
/* Makes the records durable, then the state, and frees the space of records that it no longer names. */
int backup_finish(struct backup *backup, struct clog_error *err);
/* Frees it, also after an error of backup_open. */
void backup_close(struct backup *backup);

/* ---- Reading ---- */

/* In the caller's memory. */
struct backup_reader {
	const char *path;          /* for sentences */
	struct backup_state state; /* of a stream, the logs' ends are known only once it is read */
	struct log *log;           /* of a folder, open read-only; NULL: a stream */
	bool frames;               /* for backup_walk: the records are in the log's frames, not in packs */
	bool salvages;             /* it skips damage. If that hides the state, state.size is 0 */
	bool lacks_end;            /* then: the logs end with the last records that it has met */
	bool lacks_slips;          /* likewise: some of the state's slips are lost */
};

/* Takes a record, which is borrowed for the call. An error ends the reading. */
typedef int (*backup_cb)(void *arg, const struct fill_record *item, struct clog_error *err);

/* Whether a path is the folder of a backup, complete or not. */
bool backup_reader_finds(const char *path);
/* Opens a backup, "-" for stdin, of which nothing is changed. Also -ENOENT where there is none. */
int backup_reader_open(struct backup_reader *reader, const char *path, struct clog_error *err);
/* The same for a reader that salvages. */
int backup_reader_open_damaged(struct backup_reader *reader, const char *path, struct clog_error *err);
/* As backup_reader_open, reading a folder's records through a disk of the caller's. */
int backup_reader_open_on(struct backup_reader *reader, struct log_disk *disk, const char *path,
                          struct clog_error *err);
/* Gives all records, every byte checked, each log's in order. With many logs a stream may have some that its final
 * state no longer names; if its state.many becomes true on the way, that holds for all so far. -EBADMSG also where one
 * is missing. */
int backup_reader_run(struct backup_reader *reader, backup_cb cb, void *arg, struct clog_error *err);
/* Gives a span's records from the reader's log, as those of the log with the id. */
int backup_walk(const struct backup_reader *reader, const struct log_span *span, uint32_t id, backup_cb cb, void *arg,
                struct clog_error *err);
/* Frees it, also after an error. */
void backup_reader_close(struct backup_reader *reader);
/* After a reader that salvages has run, and its records were archived in a fill: rearranges those and the state, so
 * that no log has a hole. Says on stderr what is lost. Returns how many such losses there are, or an error. */
int backup_salvage(struct backup_reader *reader, struct fill *fill, struct clog_error *err);

#endif
