/* private: what the files of fs/inotify/ share. */
#ifndef CLOG_FS_INOTIFY_PRIVATE_H
#define CLOG_FS_INOTIFY_PRIVATE_H

#include "fs/files/parts.h"
#include "fs/inotify/entries.h"
#include "fs/inotify/inotify.h"
#include "fs/inotify/toucher.h"

#define WATCHED_FILES_MAX 1024u   /* of a log: its folder, parts/ and streams; further streams get no events */
#define WATCHED_KEPT_MAX 32768u   /* files that the next process learns of; at most half of them are parts */
#define WATCHED_NAMES_MAX 1024u   /* in since/ that wait for their eviction; the kernel keeps further ones */
#define WATCHED_LAG_MAX 65536u    /* records of a log that the events of keys/ may be behind; then it is listed */
#define WATCHED_AUDIENCE_MAX 256u /* users of a keys/; the loss of a further one's right goes unnoticed */
/* Bytes of the entries of all keys/, besides those that are due. Large tables stop growing at half of it. The removal
 * of a further key may be reported without its name. */
#define WATCHED_KEYS_SIZE_MAX (64u << 20)
#define WATCHED_KEYS_SMALL (128u << 10) /* bytes of a table that is not large */

/* The toucher's hidden folder; and a new folder that stands for nothing. */
#define INOTIFY_HIDDEN node_id(NODE_SINCE, 1)
#define INOTIFY_DECOY(fs) node_id(NODE_SINCE, 1 + tree_number(fs, NODE_KEY))

/* A node whose watchers get events. A log's folder stands for the name stream in it, whichever node has that name. */
struct watched {
	TAILQ_ENTRY(watched) link;
	uint64_t node;
	uint64_t value;      /* of a part: its first offset. Else the end that watchers were told of */
	uint64_t noted_ms;   /* when the kernel last asked for it */
	uint32_t kept;       /* its keep_file's number plus one; 0: it has none */
	bool is_new;         /* a part whose IN_CREATE is still to come */
	bool is_gone;        /* a part that was not found again since the borders moved */
	uint64_t span_ns;    /* of parts/: the service_part_span_ns that the parts were found with */
	uint64_t blind_user; /* of keys/: the last of its audience that could not list it (access_pack); 0: none */
};
TAILQ_HEAD(watched_list, watched);

/* What the next process gets of a keys/, besides its entries. */
struct watched_keys_state {
	uint64_t start;     /* watchers know of the trims up to this offset */
	bool begun;         /* the folder may have watchers. Otherwise nothing else is in use */
	bool shown;         /* the log was compacted when it was last seen, so the folder showed its keys */
	bool complete;      /* the table has all keys that watchers were told of, or that are older */
	bool wants_listing; /* to become complete */
	bool owes_nameless; /* the folder is to get an event without a name */
};

enum watched_listing {
	LISTING_NONE,
	LISTING_FOR_TABLE,   /* it leaves newer versions to their records */
	LISTING_FOR_RECORDS, /* it takes their place */
};

/* Which entries are to be removed once the records below sweep_offset were read. */
enum watched_sweep { SWEEP_NONE, SWEEP_TRIMMED, SWEEP_UNLISTED };

/* The changes of a log's keys, on their way to watchers. */
struct watched_changes {
	struct watched_keys_state state;
	struct entries entries;
	struct service_read read;
	bool reading;
	struct wait wait; /* for that read */
	uint64_t end; /* watchers know of the records below, once no entry is due */

	enum watched_listing listing;
	uint64_t listing_end;   /* of the log when it began */
	struct buffer last_key; /* that it has read; its data is NULL before the first */
	bool has_lost_key;      /* since then, for lack of room */
	uint64_t unlisted_end;  /* a listing has failed, so the records below are read however many they are */

	enum watched_sweep sweep;
	uint64_t sweep_offset;
	uint64_t sweep_start; /* of the log, for SWEEP_TRIMMED */

	uint64_t touched;    /* the last node of the first due key that has had its event; 0: none */
	bool evicted;        /* that key's name has left the kernel's cache */
	bool folder_touched; /* an event without a name has reported the entries that are due */
};

/* The top folder. */
struct watched_top {
	struct service_watch watch;
	struct entries entries;
	size_t size;        /* of those; SERVICE_LOGS_MAX is their limit */
	bool changed;       /* the logs may differ from them */
	bool doubts;        /* logs may have come or gone before this process made the table */
	bool owes_nameless; /* the stand-in is to be created, */
	bool has_stand_in;  /* or removed */
};

struct watched_log {
	struct inotify *inotify;
	uint32_t id;
	char name[SERVICE_LOG_NAME_SIZE]; /* as it was last seen; empty: never */
	struct watched_log *next;         /* in its slot, which removed logs may still share */
	struct service_watch watch;
	TAILQ_ENTRY(watched_log) link; /* in inotify->queue, while queued */
	bool queued;
	bool retries;              /* it is queued at inotify->retry_ms */
	struct watched_list files; /* its folder, parts/ and streams */
	uint32_t file_count;
	struct watched *folder;    /* parts/, if it is among them. Only then are the following in use */
	struct watched_list parts; /* in their order; a trimmed part's name can be found nowhere else */
	uint64_t border;           /* the parts are complete below this position; 0: not walked yet */
	uint64_t walked;           /* where the last part begins that was found */
	struct parts_waiter waiter;
	struct watched *keys; /* keys/, if it is among the files. Its value is an offset */
	struct watched_changes changes;
	struct buffer audience; /* uint64_t: the users who may be watching keys/ (access_pack) */
	bool told_nameless;     /* a warning has said that its events have no names */
};

/* A name in since/. While the kernel caches it, its node is known although nobody may watch it. */
struct watched_name {
	TAILQ_ENTRY(watched_name) link;
	uint32_t log;
	char name[];
};

/* What the toucher does now. */
struct touch {
	struct toucher_job message;
	uint64_t folder, node; /* that the message names */
	struct watched *known; /* that it is for; NULL: an eviction, or at the top */
	uint64_t end;          /* of the stream, as a TOUCHER_MODIFY reports it */
	bool has_decoy;        /* of a TOUCHER_RMDIR: the kernel has taken the decoy for the name */
};

struct inotify {
	struct fs *fs;
	uid_t uid; /* of this process and the toucher */
	struct toucher toucher;
	uv_poll_t *poll;  /* of its socket, while it runs */
	struct timer timer; /* until the next round */

	struct watched_log *logs[SERVICE_LOG_SLOTS];
	struct watched_top top;
	size_t keys_size; /* bytes of the logs' entries */
	uint32_t kept_count;
	TAILQ_HEAD(, watched_name) names; /* oldest first */
	uint32_t name_count;
	bool told_full; /* an event has reported WATCHED_FILES_MAX */

	TAILQ_HEAD(, watched_log) queue; /* logs that may have changed */
	uint32_t queued, turns;          /* their number, and how many of them belong to this round */
	struct watched_log *log;         /* whose turn it is, or NULL */
	uint64_t horizon;   /* the end of its stream when the turn began: later appends wait for the next */
	uint32_t turn_keys; /* that have had their events in this turn */
	uint32_t top_jobs;  /* that the top folder has left in this round */
	struct touch job;
	bool busy;           /* the toucher has the job */
	uint64_t next_ms;    /* the next round begins no earlier */
	uint64_t retry_ms;   /* when failed reads are repeated; 0: there are none */
	bool dozing;         /* the timer waits only for that, or for an eviction */
	uint32_t failures;   /* jobs in a row */
	bool hidden_in_use;  /* names in the hidden folder may keep nodes known */
	uint64_t evicted_ms; /* when they were last evicted */
};

/* ---- inotify.c ---- */

/* The log gets a turn in the next round. */
void inotify_queue(struct watched_log *log);
/* A read has failed: the log gets a turn at its next change, or after a pause. */
void inotify_retry(struct watched_log *log);
/* There will be another round. */
void inotify_wake(struct inotify *inotify);
/* Reports that watchers miss events. */
void inotify_warn(const struct fs *fs, const char *reason);

/* ---- watched.c ---- */

/* Takes up what the previous process has kept; without fs->inotify discards it. */
void watched_load(struct fs *fs);
/* Frees the memory, and leaves what is kept. */
void watched_finish(struct inotify *inotify);
/* NULL if none of its files was noted. */
struct watched_log *watched_find(const struct inotify *inotify, uint32_t id);
/* The kernel is told of a node of any kind. */
void watched_note(struct inotify *inotify, uint64_t node);
/* Whether the kernel has the node now. A watch or an open file keeps it there. */
bool watched_in_kernel(const struct fs *fs, uint64_t node);
/* Removes a file that the kernel does not have, unless the answer to its lookup may still be on its way. */
void watched_expire(struct watched_log *log, struct watched *file);
/* Adds a part in its place, unless it is there. -ENOMEM, or an error of node_make. */
int watched_add_part(struct watched_log *log, uint64_t offset, uint64_t position, bool is_new);
/* The borders may have moved: all parts but the first count as gone until they are added again. */
void watched_doubt_parts(struct watched_log *log);
/* Sets the value, also for the next process. */
void watched_set(struct inotify *inotify, struct watched *known, uint64_t value);
void watched_remove(struct watched_log *log, struct watched *known);
/* Gives a name that is due for eviction, which the caller frees, or NULL. */
struct watched_name *watched_take_name(struct inotify *inotify);
/* Forgets the log if it has no files, or is gone and has had its events. Not while it locates. */
void watched_tidy(struct watched_log *log, bool gone);

/* ---- saved.c ---- */

/* Adds the tables of entries to what the next process gets. */
void saved_store(struct inotify *inotify);
/* Takes them up, after watched_load; without fs->inotify discards them. Returns whether the top folder has got one. */
bool saved_load(struct fs *fs);

/* ---- changes.c ---- */

/* The log's keys/ may have watchers from now on. */
void changes_begin(struct watched_log *log, const struct service_log *now);
/* Looks for further changes, when no entry is due. `now` is NULL if the log is gone. May remove log->keys. */
void changes_step(struct watched_log *log, const struct service_log *now);
/* Watchers know of the entry. It is freed if its key is gone or the table is too large. */
void changes_settle(struct watched_changes *changes, struct folder_entry *entry);
/* Forgets everything. Not while it reads. */
void changes_clear(struct watched_changes *changes);

/* ---- key_events.c ---- */

/* As touches_next and touches_done, for a log that has `keys`. `now` is NULL if the log is gone. */
bool key_events_next(struct watched_log *log, const struct service_log *now, struct touch *job);
void key_events_done(struct watched_log *log, const struct touch *job);

/* ---- top.c ---- */

/* `loaded`: the table is the previous process's. */
void top_start(struct inotify *inotify, bool loaded);
void top_stop(struct inotify *inotify);
bool top_has_work(const struct watched_top *top);
/* As touches_next and touches_done. */
bool top_next(struct inotify *inotify, struct touch *job);
void top_done(struct inotify *inotify, const struct touch *job);
/* False if a user's own mkdir or rmdir has raised the job's event meanwhile. */
bool top_needs(const struct inotify *inotify, const struct touch *job);

/* ---- audience.c ---- */

/* A user asks for the attributes of a keys/: 0, or the refusal. */
int audience_admit(struct fs *fs, struct auth_principal caller, uint64_t node);
/* Whether all who may be watching the log's keys/ may list it. Warns when that ends. */
bool audience_gets_names(struct watched_log *log);

/* ---- touches.c ---- */

/* Gives the next job of a log's turn, but for message.mount. False: there is none. */
bool touches_next(struct watched_log *log, struct touch *job);
/* The job has succeeded. */
void touches_done(struct watched_log *log, const struct touch *job);
/* The position after a part, as far as it is known. */
uint64_t touches_part_end(const struct watched_log *log, const struct watched *part);

#endif
