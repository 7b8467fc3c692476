/* private: what the files of fs/inotify/ share. */
#ifndef CLOG_FS_INOTIFY_PRIVATE_H
#define CLOG_FS_INOTIFY_PRIVATE_H

#include "fs/files/parts.h"
#include "fs/inotify/entries.h"
#include "fs/inotify/inotify.h"
#include "fs/inotify/toucher.h"

#define WATCHED_FILES_MAX 1024u   /* tracked files of a log (its folder, parts/, streams); more get no events */
#define WATCHED_KEPT_MAX 32768u   /* tracked files that survive a hand-over; at most half of them are parts */
#define WATCHED_NAMES_MAX 1024u   /* names in since/ queued for eviction; further ones stay in the kernel's cache */
#define WATCHED_LAG_MAX 65536u    /* if events of keys/ lag by more records, the keys are listed instead */
#define WATCHED_AUDIENCE_MAX 256u /* possible watchers tracked per keys/; if another loses a right, we miss it */
/* Limit on the bytes of all tables of key names, not counting entries that await an event. Large tables stop growing at
 * half of it. The removal of a key that did not fit may be reported without its name. */
#define WATCHED_KEYS_SIZE_MAX (64u << 20)
#define WATCHED_KEYS_SMALL (128u << 10) /* a table up to this many bytes may use the whole limit */

/* Node ids of the folder that only the helper process sees, and of a fresh dummy folder for its mkdir or rmdir. */
#define INOTIFY_HIDDEN node_id(NODE_SINCE, 1)
#define INOTIFY_DECOY(fs) node_id(NODE_SINCE, 1 + tree_number(fs, NODE_KEY))

/* A node that may have inotify watchers. A log's folder represents the name `stream` in it, whichever node has that. */
struct watched {
	TAILQ_ENTRY(watched) link;
	uint64_t node;
	uint64_t value;      /* for a part, its first offset; otherwise the end that watchers were last told of */
	uint64_t noted_ms;   /* when the kernel last looked the node up or asked for its attributes */
	uint32_t kept;       /* the number of its slot in the hand-over state, plus one; 0: it has none */
	bool is_new;         /* a part whose IN_CREATE is still to come */
	bool is_gone;        /* a part that has not been found again since the parts' boundaries moved */
	uint64_t span_ns;    /* for parts/: the age limit (service_part_span_ns) used to find its parts */
	uint64_t blind_user; /* for keys/: the last possible watcher not allowed to list it (access_pack), or 0 */
};
TAILQ_HEAD(watched_list, watched);

/* The state of the events for one keys/ folder. A hand-over saves it together with the folder's entries. */
struct watched_keys_state {
	uint64_t start;     /* watchers have been told of the keys that trims removed below this offset */
	bool begun;         /* the folder may have watchers; until then the other fields are unused */
	bool shown;         /* the log had compaction on when last seen, so the folder showed its keys */
	bool complete;      /* the table has every key that watchers were told of, and all older ones */
	bool wants_listing; /* the keys must be listed to make the table complete */
	bool owes_nameless; /* the folder is due an event without a name, for changes that we cannot name */
};

enum watched_listing {
	LISTING_NONE,
	LISTING_FOR_TABLE,   /* the listing only fills the table; newer changes are still read from the records */
	LISTING_FOR_RECORDS, /* the listing replaces reading the records, which are too many or gone */
};

/* Which entries to mark as removed once the records below sweep_offset are read: trimmed ones, or those not listed. */
enum watched_sweep { SWEEP_NONE, SWEEP_TRIMMED, SWEEP_UNLISTED };

/* Tracks which keys of one log have changed, until inotify watchers have been told. */
struct watched_changes {
	struct watched_keys_state state;
	struct entries entries;
	struct service_read read;
	bool reading;
	struct wait wait; /* delays a stop or a hand-over while `read` is in progress */
	uint64_t end;     /* the records below this offset are read; their events are done once no entry is due */

	enum watched_listing listing;
	uint64_t listing_end;   /* the log's end when the current listing of keys began */
	struct buffer last_key; /* the last key that the listing has returned; its data is NULL at first */
	bool has_lost_key;      /* a key was left out of the table since the listing began, as for lack of room */
	uint64_t unlisted_end;  /* a listing has failed, so all records below this offset are read instead */

	enum watched_sweep sweep;
	uint64_t sweep_offset;
	uint64_t sweep_start; /* for SWEEP_TRIMMED: the log's start, below which keys count as removed */

	uint64_t touched;    /* the last node that has had its event for the first due key; 0: none yet */
	bool evicted;        /* the first due key's name has been evicted from the kernel's cache */
	bool folder_touched; /* an event without a name has already covered the entries that are due */
};

/* The state of the inotify events for the mount's top folder, whose entries are the logs. */
struct watched_top {
	struct service_watch watch;
	struct entries entries;
	struct folder_entry *slots[SERVICE_LOG_SLOTS]; /* the entries that exist, by their log's slot */
	bool checked[SERVICE_LOG_SLOTS];               /* the slot is known to agree with the list of logs */
	size_t size;        /* bytes that `entries` uses; SERVICE_LOGS_MAX bounds it */
	bool changed;       /* the list of logs may differ from `entries` */
	bool doubts;        /* logs may have been created or removed before this process built the table */
	bool owes_nameless; /* a change that we may not name is due: report it by creating a dummy folder */
	bool has_stand_in;  /* the dummy folder's creation was reported, so its removal is due */
};

struct watched_log {
	struct inotify *inotify;
	uint32_t id;
	char name[SERVICE_LOG_NAME_SIZE]; /* the log's name when last seen; empty if it was never seen */
	struct watched_log *next;         /* next in the same slot of inotify->logs, as a removed log may be */
	struct service_watch watch;
	TAILQ_ENTRY(watched_log) link; /* in inotify->queue, while queued */
	bool queued;
	bool retries;              /* a read has failed: queue the log again at inotify->retry_ms */
	struct watched_list files; /* the tracked nodes: the log's folder, parts/, keys/ and streams */
	uint32_t file_count;
	struct watched *folder;    /* parts/, if it is tracked; only then are the next four fields used */
	struct watched_list parts; /* in stream order; after a trim, only this list knows a part's name */
	uint64_t border;           /* all parts below this stream position are in the list; 0: not searched yet */
	uint64_t walked;           /* the stream position where the last part found so far begins */
	struct parts_waiter waiter;
	struct watched *keys; /* keys/, if it is tracked; its `value` is the offset up to which events are done */
	struct watched_changes changes;
	struct buffer audience; /* uint64_t: the users who may be watching keys/ (access_pack) */
	bool told_nameless;     /* we have warned that the events of keys/ omit the names */
};

/* A name in since/ that awaits eviction. While the kernel caches the name, its node looks as if it might be watched. */
struct watched_name {
	TAILQ_ENTRY(watched_name) link;
	uint32_t log;
	char name[];
};

/* The current task of the helper process (the toucher): one system call on the mount that raises an event. */
struct touch {
	struct toucher_task message;
	uint64_t folder, node; /* the node ids of the folder and the file that the message names */
	struct watched *known; /* the tracked file that gets the event; NULL for evictions and the top folder */
	uint64_t end;          /* for TOUCHER_MODIFY: the stream position up to which the event reports data */
	bool has_decoy;        /* for TOUCHER_RMDIR: the kernel's lookup of the name got the dummy folder */
};

struct inotify {
	struct fs *fs;
	uid_t uid; /* the user of this process and of its helper, the toucher */
	struct toucher toucher;
	uv_poll_t *poll;    /* watches the helper's socket while the helper runs */
	struct timer timer; /* starts the next round of events */

	struct watched_log *logs[SERVICE_LOG_SLOTS];
	struct watched_top top;
	size_t keys_size; /* total bytes of all logs' tables of key names */
	uint32_t kept_count;
	TAILQ_HEAD(, watched_name) names; /* names in since/ to evict, oldest first */
	uint32_t name_count;
	bool told_full; /* we have warned that a log has reached WATCHED_FILES_MAX */

	TAILQ_HEAD(, watched_log) queue; /* logs that may have changed */
	uint32_t queued, turns;          /* logs in the queue, and how many of them get a turn in this round */
	struct watched_log *log;         /* the log whose events are being raised now, or NULL */
	uint64_t horizon;   /* that log's stream end when its turn began; later appends wait for the next turn */
	uint32_t turn_keys; /* keys that have had their events in this turn */
	uint32_t top_tasks; /* tasks that the top folder may still run in this round */
	struct touch task;
	bool busy;           /* the helper process is running the task, and has not answered yet */
	uint64_t next_ms;    /* the earliest time for the next round */
	uint64_t retry_ms;   /* when failed reads are retried; 0: none has failed */
	bool dozing;         /* the timer is set only for a retry or an eviction, so a change may advance it */
	uint32_t failures;   /* consecutive failed tasks */
	bool hidden_in_use;  /* the kernel may cache names in the hidden folder, which keep nodes alive */
	uint64_t evicted_ms; /* when those hidden names were last evicted from the kernel's cache */
};

/* ---- inotify.c ---- */

/* Queues the log, so that the next round checks it for changes and raises its events. */
void inotify_queue(struct watched_log *log);
/* Call after a failed read of the log: it is checked again at its next change, or after a pause. */
void inotify_retry(struct watched_log *log);
/* Schedules a round of events, unless one is running or about to begin. */
void inotify_wake(struct inotify *inotify);
/* Logs a warning that inotify watchers will miss events, with the reason. */
void inotify_warn(const struct fs *fs, const char *reason);

/* ---- watched.c ---- */

/* Restores the tracked files that the previous process has saved, or discards them if fs->inotify is NULL. */
void watched_load(struct fs *fs);
/* Frees all tracked files, but leaves their slots in the hand-over state for the next process. */
void watched_finish(struct inotify *inotify);
/* Returns the state of the log with this id, or NULL if none of its files is tracked. */
struct watched_log *watched_find(const struct inotify *inotify, uint32_t id);
/* Call when a node is reported to the kernel. Starts tracking it if its kind of file gets events. */
void watched_note(struct inotify *inotify, uint64_t node);
/* Whether the kernel has the node now. A watch or an open file keeps it there. */
bool watched_in_kernel(const struct fs *fs, uint64_t node);
/* Stops tracking a file that the kernel has forgotten, unless the answer to its lookup may still be on its way. */
void watched_expire(struct watched_log *log, struct watched *file);
/* Tracks a part, in stream order, unless it is tracked already. Returns -ENOMEM, or an error of node_make. */
int watched_add_part(struct watched_log *log, uint64_t offset, uint64_t position, bool is_new);
/* Call when the parts' boundaries may have moved: marks all parts but the first as gone, until they are added again. */
void watched_doubt_parts(struct watched_log *log);
/* Sets known->value, and saves the tracked file in the hand-over state if there is room. */
void watched_set(struct inotify *inotify, struct watched *known, uint64_t value);
void watched_remove(struct watched_log *log, struct watched *known);
/* Dequeues the oldest name in since/ to evict from the kernel's cache, or returns NULL. The caller frees it. */
struct watched_name *watched_take_name(struct inotify *inotify);
/* Frees the log's state if it tracks no files, or is gone and has had all its events. Does nothing during a read. */
void watched_tidy(struct watched_log *log, bool gone);

/* ---- saved.c ---- */

/* Saves the tables of key names and log names for the next process. */
void saved_store(struct inotify *inotify);
/* Restores the tables of names after watched_load, or discards them. Returns whether the top folder's was restored. */
bool saved_load(struct fs *fs);

/* ---- changes.c ---- */

/* Starts tracking changes of the log's keys from its current end, because keys/ may have watchers from now on. */
void changes_begin(struct watched_log *log, const struct service_log *now);
/* Looks for more changed keys; call it when no entry is due. `now` is NULL if the log is gone. May free log->keys. */
void changes_step(struct watched_log *log, const struct service_log *now);
/* Marks an entry as reported to watchers. Frees it if its key is gone, or the table is too large. */
void changes_mark_told(struct watched_changes *changes, struct folder_entry *entry);
/* Resets the state and empties the table. No read may be in progress. */
void changes_clear(struct watched_changes *changes);

/* ---- key_events.c ---- */

/* Set up the helper's next task for a watched keys/, and record its success. `now` is NULL if the log is gone. */
bool key_events_next(struct watched_log *log, const struct service_log *now, struct touch *task);
void key_events_done(struct watched_log *log, const struct touch *task);

/* ---- top.c ---- */

/* Starts tracking the list of logs. `loaded` says that the table of names was restored from the previous process. */
void top_start(struct inotify *inotify, bool loaded);
void top_stop(struct inotify *inotify);
bool top_has_work(const struct watched_top *top);
/* Set up the helper's next task for the top folder (false: there is none), and record its success. */
bool top_next(struct inotify *inotify, struct touch *task);
void top_done(struct inotify *inotify, const struct touch *task);
/* Whether the task's event is still needed. False if a user's own mkdir or rmdir has raised it meanwhile. */
bool top_needs(const struct inotify *inotify, const struct touch *task);

/* ---- audience.c ---- */

/* Checks a user's getattr of a keys/ folder, and records the user as a possible watcher. Returns 0 or an error. */
int audience_admit(struct fs *fs, struct auth_principal caller, uint64_t node);
/* Whether events may name keys, because all possible watchers may list keys/. Warns when that stops being true. */
bool audience_gets_names(struct watched_log *log);

/* ---- touches.c ---- */

/* Sets up the helper's next task for this log, except for message.mount. Returns false if no event is due. */
bool touches_next(struct watched_log *log, struct touch *task);
/* Records that the helper's task has succeeded, so that its event is not raised again. */
void touches_done(struct watched_log *log, const struct touch *task);
/* Returns the stream position where a part ends, as far as that is known. */
uint64_t touches_part_end(const struct watched_log *log, const struct watched *part);

#endif
