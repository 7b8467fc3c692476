/* backup: a copy of a cluster's logs and settings, in a folder or as a stream; docs/internals/formats.md has the bytes.
 *
 * The *state* lists the records that a backup has, and is written after them: until then a folder is still the previous
 * backup. All calls block, and return 0 or an error with a message: -EBADMSG for damage, -EPROTONOSUPPORT for a newer
 * version.
 *
 * A backup takes 4 bytes more than its records for each record, and 24 for each batch. The run after an interrupted one
 * reuses all but the last 10 MiB of what was copied. A run checks only a part of the packs (backup_check.c), but
 * notices a missing one at once. */
#ifndef CLOG_CMD_BACKUP_BACKUP_H
#define CLOG_CMD_BACKUP_BACKUP_H

#include "base/buffer/buffer.h"
#include "cmd/backup/fill.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <stdio.h>

struct cluster_saved;
struct ranges_block;

#define BACKUP_LOG "log"     /* subfolder of a backup with the records, in pack files */
#define BACKUP_STATE "state" /* file with everything but the records */
/* A second copy of the state file. Every version of clog replaces it before writing a state, so it is never stale. */
#define BACKUP_STATE_COPY BACKUP_STATE ".new"
#define BACKUP_CHECKED "checked" /* file with the progress of the check of packs; written only after a state */
#define BACKUP_LOCK "backup.lock"
#define BACKUP_BLOCKS_LEVEL 5U /* from this cluster level on, streams may have blocks, which old versions cannot read */

/* Whether a read error means that a part of a backup is damaged, unreadable or missing. */
static inline bool backup_is_damage(int rc)
{
	return rc == -EBADMSG || rc == -EIO || rc == -ENOENT;
}

/* Prints a line on stderr that says what a backup or a restore lacks, and adds one to *count. */
__attribute__((format(printf, 2, 3))) void backup_report(uint64_t *count, const char *format, ...);

/* ---- Slips ---- */

/* The most slips in a backup: a cluster's maximum, and as many again for readers that only the backup still has. */
#define BACKUP_SLIPS_MAX (2 * (uint64_t)SERVICE_WAITING_MAX)

/* A set of slips, which record why jobs wait and until when (service/readers/slip.h). All zeros is an empty set. Its
 * functions set no error message. */
struct backup_slips {
	struct buffer chunks; /* the slips, encoded as in the backup */
	uint64_t count;
};

/* Adds a slip for each row of an answer to SERVICE_FIND_WAITING. Add a reader's answers in offset order. Returns
 * -EBADMSG for an invalid row, -EOVERFLOW past BACKUP_SLIPS_MAX, or -ENOMEM. */
int backup_slips_add(struct backup_slips *slips, uint32_t reader, const struct service_failing *rows, size_t count);
/* Copies from another set the slips of the readers whose ids are in `readers`, by slot. Fails as backup_slips_add. */
int backup_slips_keep(struct backup_slips *slips, const struct backup_slips *from,
                      const uint32_t readers[SERVICE_READER_SLOTS]);
/* Receives one slip, which is valid only during the call. An error stops the iteration. */
typedef int (*backup_slip_cb)(void *arg, uint32_t reader, const struct service_slip *slip);
/* Calls cb for each slip, in the order in which they were added. Returns cb's error, or -ENOMEM. */
int backup_slips_each(const struct backup_slips *slips, backup_slip_cb cb, void *arg);
/* Frees the slips, and leaves an empty set. */
void backup_slips_finish(struct backup_slips *slips);

/* ---- The state ---- */

#define BACKUP_IDS (1u + SERVICE_MEMBERS_MAX)

/* A log cannot have holes. So the records before a gap, and those of a removed log whose name or slot is needed again,
 * become a *fragment*: a separate log in the state, with a new id and name but the old offsets. A folder's packs still
 * store them under the id of the original log. */
struct backup_fragment {
	uint32_t id;     /* 0: the slot has no fragment */
	uint32_t origin; /* the id of the log that the records are from */
};

struct backup_state {
	uint64_t ids[BACKUP_IDS];          /* the cluster's id and its members', if known; the rest are 0 */
	struct backup_fragment *fragments; /* indexed by slot, like `logs` */
	/* For each slot that holds a companion (the hidden log of records that compaction spared, cluster.h): the id of
	 * the compacted log. A companion is stored like a fragment, but its origin is an id that only the packs use. */
	uint32_t *owners;
	uint64_t entry, term;                 /* upper bounds for the Raft entry and term of every record */
	struct service_log *logs;             /* SERVICE_LOG_SLOTS logs, by slot; a vacant slot has an empty name */
	char *configs;                        /* storage for the `configs` strings of decoded logs */
	const struct service_reader *readers; /* the readers to save; borrowed */
	size_t reader_count;
	const struct service_reader_mark *marks; /* those readers' marks; borrowed */
	size_t mark_count;
	struct backup_slips slips; /* those readers' slips; a stream has them only at its end */
	unsigned level;            /* the cluster level needed to restore `data` (cluster_saved) */
	bool attributes;     /* some record has attributes, or had before a trim */
	bool compresses;     /* the cluster compresses, so the backup and its restore do too */
	bool many;           /* it holds more than the default log's records: other logs, say */
	unsigned char *data; /* the encoded state and settings, from cluster_saved_encode */
	size_t size;         /* of `data`; 0: nothing is encoded yet */
	bool from_copy;      /* BACKUP_STATE is damaged, so BACKUP_STATE_COPY was read instead */
};

static inline struct service_log *backup_log(const struct backup_state *state, uint32_t id)
{
	return &state->logs[id % SERVICE_LOG_SLOTS];
}

static inline bool backup_is_fragment(const struct backup_state *state, const struct service_log *log)
{
	return log->id != SERVICE_DEFAULT_LOG && state->fragments[log->id % SERVICE_LOG_SLOTS].id == log->id;
}

/* The id of the cluster's log that this log's records came from. Only for a fragment is that not its own id. */
static inline uint32_t backup_origin(const struct backup_state *state, const struct service_log *log)
{
	return backup_is_fragment(state, log) ? state->fragments[log->id % SERVICE_LOG_SLOTS].origin : log->id;
}

/* Whether a log is or was compacted, and so needs a companion log for the records that compaction spared. */
static inline bool backup_is_compacted(const struct service_log *log)
{
	return log->compact || log->compacted > 0;
}

/* The range of a log's records, under the id by which a folder's packs store them. */
static inline struct log_span backup_span(const struct backup_state *state, const struct service_log *log)
{
	return (struct log_span){
		.log = backup_origin(state, log), .offset = log->first_offset, .next_offset = log->next_offset};
}

/* Returns a fragment with the offset range of `like`, but no retention, which would trim it after a restore. */
struct service_log backup_fragment_like(const struct service_log *like, uint32_t id, bool rename);
/* Returns the companion that holds a compacted log's kept records, or NULL. */
struct service_log *backup_companion(const struct backup_state *state, const struct service_log *log);
/* Prints a line for each fragment, which begins with the prefix and says which records it holds. */
void backup_print_fragments(const struct backup_state *state, const char *prefix, FILE *file);
/* Makes an id for a cluster that is restored from this backup. It is random, yet backup_knows recognizes it. */
uint64_t backup_new_id(const struct backup_state *state, uint64_t random);
/* Whether the id belongs to the cluster that was backed up, to one of its members, or to a restore of this backup. */
bool backup_knows(const struct backup_state *state, uint64_t id);
/* Whether a log belongs to `name`: it has that name, is a partition of that topic, or is a fragment or the companion of
 * such a log. */
bool backup_is_of(const struct backup_state *state, const struct service_log *log, const char *name);
/* Adds an empty placeholder, in its vacant slot, for a dead-letter log that the backup leaves out, so that readers
 * which name that log keep their delivery settings. Prints a warning. */
void backup_stand_in(struct backup_state *state, const struct service_log *log);
/* Removes from a loaded state all logs that do not belong to `name`, and their readers. The default log and the
 * dead-letter logs of the remaining readers stay, but empty. May return -ENOMEM. */
int backup_narrow(struct backup_state *state, const char *name);
/* Returns the number of logs, without companions. Sets *records to the number of records, including companions'. */
uint32_t backup_count(const struct backup_state *state, uint64_t *records);

/* ---- Writing ---- */

/* A backup that is being written. The caller provides the memory. */
struct backup {
	const char *path; /* "-": a stream, to stdout */
	bool streams;
	bool carries_blocks; /* set by the caller: a stream may have compressed blocks, which 0.4.0 cannot read */
	struct backup_state state; /* initially loaded from the folder; the caller adds, trims and drops logs */
	/* Private. */
	int lock;
	struct fill fill;     /* writes the records into a folder */
	unsigned char *chunk; /* for a stream: buffers records that are not written yet */
	size_t chunk_size;
	bool chunk_attributes; /* a record in `chunk` has attributes */
	struct fill_record last;
};

/* Begins a stream, or opens and locks a backup's folder, creating it if needed. Returns -ENOTEMPTY if the folder holds
 * something other than a backup, and -EBUSY if it is locked. */
int backup_open(struct backup *backup, const char *path, struct clog_error *err);
/* Sets the settings to save (NULL: unchanged). Call it once the logs are in the state, before the first record. */
int backup_begin(struct backup *backup, const struct cluster_saved *saved, struct clog_error *err);
/* Reads one record's metadata from a folder into *item, without its bytes and attributes. */
int backup_record(struct backup *backup, const struct service_log *log, uint64_t offset, struct fill_record *item,
                  struct clog_error *err);
/* The offset up to which an interrupted run has already copied records beyond the log's end in the state. */
uint64_t backup_reach(const struct backup *backup, const struct service_log *log);
/* Adopts the records that an interrupted run has copied, up to `reach` from backup_reach. Stops early at damage. */
void backup_take_over(struct backup *backup, const struct service_log *log, uint64_t reach);
/* Moves the end of a log in the state to just after this record, which must already be in the backup. */
void backup_extend(struct backup *backup, const struct fill_record *item);
/* Adds a log's next record. Returns -EBADMSG if its checksum is wrong or its offset is not the next one. */
int backup_add(struct backup *backup, uint32_t id, const struct service_record *record, const void *data,
               struct clog_error *err);
/* Appends a block's records to a log, as long as their offsets are below `end` and their entries at most last_entry. If
 * it meets a record of a later entry, the block's cursor stays there. A compressed block that is wanted whole is stored
 * unchanged. */
int backup_add_block(struct backup *backup, uint32_t id, struct ranges_block *block, uint64_t end, uint64_t last_entry,
                     struct clog_error *err);
/* Call this before a log skips to a higher offset. In a stream, the caller must then add a fragment's records again. */
int backup_break(struct backup *backup, struct clog_error *err);
/* Makes the records durable, then the state, and frees the space of records that the state does not list. */
int backup_finish(struct backup *backup, struct clog_error *err);
/* Frees the backup. Call it also if backup_open failed. */
void backup_close(struct backup *backup);

/* ---- Reading ---- */

/* A backup that is being read. The caller provides the memory. */
struct backup_reader {
	const char *path;          /* for error messages */
	struct backup_state state; /* for a stream, the logs' end offsets are known only after reading all of it */
	struct log *log;           /* a folder's records, open read-only; NULL for a stream */
	bool frames;               /* for backup_walk: the records are in the log's frames, not in packs */
	bool salvages;             /* skip damage instead of failing. If the state itself is lost, state.size is 0 */
	bool lacks_end;            /* salvage: the final state is lost, so each log ends with the last record read */
	bool lacks_slips;          /* salvage: some of the slips are lost */
};

/* Receives one record, which is valid only during the call. An error stops the reading. */
typedef int (*backup_cb)(void *arg, const struct fill_record *item, struct clog_error *err);

/* Whether a path is the folder of a backup, complete or not. */
bool backup_reader_finds(const char *path);
/* Opens a backup for reading only; the path "-" means stdin. Returns -ENOENT if there is no backup. */
int backup_reader_open(struct backup_reader *reader, const char *path, struct clog_error *err);
/* As backup_reader_open, but the reader skips damage instead of failing. */
int backup_reader_open_damaged(struct backup_reader *reader, const char *path, struct clog_error *err);
/* As backup_reader_open, but reads a folder's records through the given disk layer. */
int backup_reader_open_on(struct backup_reader *reader, struct log_disk *disk, const char *path,
                          struct clog_error *err);
/* Calls cb for every record, each log's in order, after verifying all its bytes. Returns -EBADMSG also if a record is
 * missing. A stream with state.many may deliver records that its final state does not list. If state.many becomes true
 * midway, this also applies to the records already delivered. */
int backup_reader_run(struct backup_reader *reader, backup_cb cb, void *arg, struct clog_error *err);
/* Reads a span's records from reader->log, and passes each to cb with `id` as its log. */
int backup_walk(const struct backup_reader *reader, const struct log_span *span, uint32_t id, backup_cb cb, void *arg,
                struct clog_error *err);
/* Frees the reader. Call it also if opening failed. */
void backup_reader_close(struct backup_reader *reader);
/* Call this after a salvaging reader has run and `fill` has archived its records. Rearranges the records and the state
 * so that no log has a hole, and prints each loss on stderr. Returns the number of losses, or an error. */
int backup_salvage(struct backup_reader *reader, struct fill *fill, struct clog_error *err);

#endif
