/* private: what the files of fs/inotify/ share. */
#ifndef CLOG_FS_INOTIFY_PRIVATE_H
#define CLOG_FS_INOTIFY_PRIVATE_H

#include "fs/files/parts.h"
#include "fs/inotify/inotify.h"
#include "fs/inotify/toucher.h"

#define WATCHED_FILES_MAX 1024u /* of a log: its folder, parts/ and streams; further streams get no events */
#define WATCHED_KEPT_MAX 32768u /* files that the next process learns of; at most half of them are parts */
#define WATCHED_NAMES_MAX 1024u /* in since/ that wait for their eviction; the kernel keeps further ones */
#define WATCHED_LAG_MAX 65536u  /* records of a log that the events of keys/ may be behind; then they are skipped */
#define WATCHED_AUDIENCE_MAX 256u /* users of a keys/; the loss of a further one's right goes unnoticed */

/* The toucher's hidden folder. */
#define INOTIFY_HIDDEN node_id(NODE_SINCE, 1)

/* A node whose watchers get events. A log's folder stands for the name stream in it, whichever node has that name. */
struct watched {
	TAILQ_ENTRY(watched) link;
	uint64_t node;
	uint64_t value;    /* of a part: its first offset. Else the end that watchers were told of */
	uint64_t noted_ms; /* when the kernel last asked for it */
	uint32_t kept;     /* its keep_file's number plus one; 0: it has none */
	bool is_new;       /* a part whose IN_CREATE is still to come */
	bool is_gone;      /* a part that was not found again since the borders moved */
	uint64_t span_ns;  /* of parts/: the service_part_span_ns that the parts were found with */
	uint64_t blind_user; /* of keys/: the last of its audience that could not list it (access_pack); 0: none */
};
TAILQ_HEAD(watched_list, watched);

/* A batch of records whose keys' watchers are being told. */
struct watched_changes {
	struct service_read read;
	bool reading;
	struct buffer rows; /* as the answer of SERVICE_KEYS, but in the log's order */
	uint64_t end;       /* the offset after the batch */
	uint32_t position;  /* of the row whose turn it is, */
	uint64_t touched;   /* and the last of its key's nodes that has had its event; 0: none */
	bool folder_touched; /* an event without a name has reported the batch */
};

struct watched_log {
	struct inotify *inotify;
	uint32_t id;
	struct service_watch watch;
	TAILQ_ENTRY(watched_log) link; /* in inotify->queue, while queued */
	bool queued;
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
	struct watched *known; /* that it is for; NULL: an eviction */
	uint64_t end;          /* of the stream, as a TOUCHER_MODIFY reports it */
};

struct inotify {
	struct fs *fs;
	uid_t uid; /* of this process and the toucher */
	struct toucher toucher;
	uv_poll_t *poll;  /* of its socket, while it runs */
	uv_timer_t timer; /* until the next round */

	struct watched_log *logs[SERVICE_LOG_SLOTS];
	uint32_t kept_count;
	TAILQ_HEAD(, watched_name) names; /* oldest first */
	uint32_t name_count;
	bool told_full; /* an event has reported WATCHED_FILES_MAX */

	TAILQ_HEAD(, watched_log) queue; /* logs that may have changed */
	uint32_t queued, turns;          /* their number, and how many of them belong to this round */
	struct watched_log *log;         /* whose turn it is, or NULL */
	uint64_t horizon; /* the end of its stream when the turn began: later appends wait for the next */
	struct touch job;
	bool busy;           /* the toucher has the job */
	uint64_t next_ms;    /* the next round begins no earlier */
	uint32_t failures;   /* jobs in a row */
	bool hidden_in_use;  /* names in the hidden folder may keep nodes known */
	uint64_t evicted_ms; /* when they were last evicted */
};

/* ---- inotify.c ---- */

/* The log gets a turn in the next round. */
void inotify_queue(struct watched_log *log);
/* There will be another round. */
void inotify_wake(struct inotify *inotify);
/* Reports that watchers miss events. */
void inotify_warn(const struct fs *fs, const char *reason);

/* ---- watched.c ---- */

/* Takes up what the previous process has kept; without fs->inotify discards it. */
void watched_load(struct fs *fs);
/* Frees the memory, and leaves what is kept. */
void watched_finish(struct inotify *inotify);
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
/* Forgets the log if it has no files, or is gone. Not while it locates. */
void watched_tidy(struct watched_log *log, bool gone);

/* ---- changes.c ---- */

/* As touches_next and touches_done, for a log that has `keys`. */
bool changes_next_job(struct watched_log *log, const struct service_log *now, struct touch *job);
void changes_done(struct watched_log *log, const struct touch *job);
/* Drops the batch. */
void changes_clear(struct watched_changes *changes);

/* ---- audience.c ---- */

/* A user asks for the attributes of a keys/: 0, or the refusal. */
int audience_admit(struct fs *fs, struct auth_principal caller, uint64_t node);
/* Whether all who may be watching the log's keys/ may list it. Warns when that ends. */
bool audience_gets_names(struct watched_log *log, const struct service_log *now);

/* ---- touches.c ---- */

/* Gives the next job of a log's turn, but for message.mount. False: there is none. */
bool touches_next(struct watched_log *log, struct touch *job);
/* The job has succeeded. */
void touches_done(struct watched_log *log, const struct touch *job);
/* The position after a part, as far as it is known. */
uint64_t touches_part_end(const struct watched_log *log, const struct watched *part);

#endif
