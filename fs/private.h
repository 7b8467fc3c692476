/* private: what the files of fs/ share.
 *
 * How a request goes: session.c takes it from the kernel, operations.c finds out whether its caller may do that,
 * and the operation in the node's row (file.h) answers it, at once or when the service has answered. Every
 * request is answered exactly once, by a function of reply.c, and is not touched after that. */
#ifndef CLOG_FS_PRIVATE_H
#define CLOG_FS_PRIVATE_H

#include "base/observe/limit.h"
#include "base/turn/turn.h"
#include "fs/alias.h"
#include "fs/buffered/buffered.h"
#include "fs/caller/caller.h"
#include "fs/caller/writers.h"
#include "fs/caveats.h"
#include "fs/core/wait.h"
#include "fs/explain.h"
#include "fs/files/files.h"
#include "fs/files/period.h"
#include "fs/files/stream_cache.h"
#include "fs/fs.h"
#include "fs/late.h"
#include "fs/mount/folder.h"
#include "fs/mount/keep.h"
#include "fs/node.h"
#include "fs/pools.h"
#include "fs/refusals.h"
#include "fs/spool/spool.h"
#include "service/readers/readers.h"
#include "service/service.h"

#include <stdint.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <uv.h>

/* Bytes of the largest write(2) and read(2) that the kernel passes on in one piece. */
#define FS_PIECE_SIZE (1u << 20)
/* Bytes of names that one request to list a folder is answered with at most. */
#define FS_LISTING_SIZE (32u << 10)
/* How long a write usually waits for room in the service's queue, before the time that the service has for it. */
#define FS_DEADLINE_MS 10000u
/* Bytes of a path in the mount as events give it, its NUL included. */
#define FS_PATH_SIZE (2 * SERVICE_LOG_NAME_SIZE + 32u)

/* A process that opens takes (jobs/job_callers.c). */
struct job_opener {
	pid_t pid;
	bool delegates;    /* it starts other programs as handlers */
	uint64_t until_ms; /* of the loop's clock: when to ask again, if it does not */
};
#define JOB_OPENER_COUNT 1024
#define JOB_UNCACHED_COUNT 1024

struct acl_removal;
struct answers;
struct file_ops;
struct follow_handle;
struct handle;
struct inotify;
struct job_slot;
struct keys;
struct listing;
struct mapped;
struct locks;
struct parts_table;
struct service_worker;
struct write;

struct fs {
	struct service *service;
	const struct auth_policy *auth;
	const char *config;
	const struct file_ops *const *ops; /* file_table (file.h) */
	struct folder folder;
	struct callers callers;
	struct mount_caveats caveats;
	struct timer wakeup;                                     /* see write_note_poller */
	LIST_HEAD(, mover) movers;                               /* of caller/movers.c */
	pid_t draft_writer;                                      /* the last caller that wrote to a file of draft.c, */
	bool has_draft_writer;                                   /* if there is one */
	struct acl_removal *acl_removal;                         /* of files/acl.c, or NULL */
	uint32_t acl_restorations;                               /* its commands that are under way */
	struct timer acl_timer;                                  /* retries or forgets the removal */
	struct aliases aliases;
	void (*ended)(void *arg);
	void *ended_arg;
	void (*done)(void *arg);
	void (*done_leaving)(void *arg, const struct fs_left *left);
	void *done_arg;

	struct fuse_session *session;
	struct fuse_buf request; /* where they are read to */
	const void *at_hand;     /* the one that is being answered, as the kernel has sent it */
	char *first_answer; /* where to put the answer to the kernel's first request; NULL: it goes to the kernel */
	uint32_t first_answer_size;
	struct answers *batch;  /* NULL: there is no io_uring */
	bool answers_write;   /* what libfuse sends now may go into the batch */
	struct fs_left *left; /* while it is taken over */
	struct fs_left leftover; /* for done_leaving */
	bool taken;           /* another process has mounted it */
	uv_poll_t poll;
	uv_poll_cb polled; /* to start it again after a stall */
	struct turn_task serving; /* takes requests from the kernel */
	struct timers timers;
	struct waits waits;
	uint64_t mounted_ms;  /* when this process began to serve it */
	uint64_t patience_ms; /* that a request may wait before the kernel cuts the mount off; 0: it never does */
	uint64_t linger_ms;   /* of fs_options */
	struct timer linger;  /* detaches a draining mount */
	struct timer pause;   /* calls drain_again while the mount is paused */
	void (*drain_again)(void *arg);
	bool draining;        /* fs_unmount was called: what needs the service is refused */
	bool leaving;         /* fs_leave was called: nothing is taken from the kernel */
	bool paused;          /* likewise, from fs_drain to fs_resume */
	bool over;            /* the kernel has ended the session */
	size_t metrics_size;  /* the largest that status/metrics has had since it was last opened */
	bool closing;         /* the poll handle is closed, or being closed */

	uint64_t decided;        /* of settle.c: the record below is or is not there; 0: none */
	struct keep keep;        /* what the next process needs to go on with the mount */
	struct handle **handles; /* all that are open, by their numbers; NULL between them */
	uint32_t handle_capacity;
	struct follow_handle *follows; /* open ones */
	struct wait_queue deferred;    /* writes that wait for room in the service's queue */
	bool awaits_room;              /* the service was asked to tell */
	bool stalled;                  /* deferred writes are past their limit, so no requests are read (defer.c) */
	bool was_stuck;                /* a stall has lasted too long since `deferred` was last empty */
	struct timer stall;            /* fires when the stall has lasted too long */

	struct service_patience patience; /* of appends */
	uint32_t submit_count;            /* such appends that the service has not answered, */
	uint64_t appended_ms;             /* and when it last acknowledged any */
	struct observe_limit explained;   /* of events that explain a refused append */
	struct observe_limit utc_warned;  /* of the event due_lacks_zone */
	struct buffered_mount buffered;
	struct spool_mount spool;
	bool split_long_lines;
	bool stale_keys;
	bool is_client;

	TAILQ_HEAD(, late) lates;        /* of late.c, oldest first */
	uint64_t late_count;             /* that have begun */
	struct wait_queue followers;     /* of late_await */
	struct observe_limit caller_unknown; /* of the event of that name */

	struct job_slot *job_slots; /* of jobs/job_link.c */
	uint32_t job_slot_count;

	struct job_opener job_openers[JOB_OPENER_COUNT]; /* by the process's id */
	pid_t told_starved;                              /* the last process that worker_starved has named */
	uint32_t uncached_readers[JOB_UNCACHED_COUNT];   /* 1 + a reader's id, by that id (jobs/job_doubt.c) */
	bool told_of_child;                              /* an event has said that an exit status is hidden */

	struct stream_ahead aheads[STREAM_AHEAD_COUNT];
	struct stream_piece pieces[STREAM_CACHE_COUNT];
	struct {
		uint32_t number; /* of its keep_file */
		struct pools_charge charge;
	} streams[POOL_CAPACITY(STREAM_OPENS_MAX)]; /* of files/stream_inode.c */
	uint32_t stream_count;
	uint64_t streams_since; /* caller_ticks_now when the mount was taken from a version without them; else 0 */

	struct period periods[PERIODS_MAX];
	struct parts_table **parts; /* by the log's slot; NULL until a part is asked for */
	bool parts_resumed;         /* the request at hand has waited for a border */
	struct mapped *mapped;      /* NULL until a file is noted there */
	struct inotify *inotify;    /* NULL: watchers get no events */
	/* inotify_reply, if there is an inotify: sees and may change each entry and attributes that the kernel gets. */
	void (*before_entry)(fuse_req_t req, struct fuse_entry_param *entry);
	/* If there is an inotify: makes it call keys_begin_stat soon. False: it runs no tasks now. */
	bool (*hurry_toucher)(struct fs *fs);
	struct keys *keys;          /* of keys/ */
	struct locks *locks;        /* of locks/ */
	struct pool pools[POOLS_KIND_COUNT];
	struct current current;
	struct explain explain;

	char *joined; /* where lines.c joins a carried line and a write; in use until the service has taken them */
	size_t joined_capacity;
	uint32_t *sizes; /* of the lines of a write; likewise */
	size_t sizes_capacity;
	char listing[FS_LISTING_SIZE];
	struct refusals refusals;
};

/* ---- operations.c ---- */

/* What the kernel may ask; userdata is the struct fs. */
extern const struct fuse_lowlevel_ops operations;

/* ---- access.c ---- */

/* Who makes a request. */
struct auth_principal access_caller(fuse_req_t req);
/* A user whose groups are not known, and who therefore has only the rights that need none. */
struct auth_principal access_without_groups(uid_t uid);
/* Make a number of a principal, for what is opened and has no handle, and the principal of that. */
uint64_t access_pack(struct auth_principal principal);
struct auth_principal access_unpack(uint64_t packed);
/* Returns 0, or -EACCES when the principal may not use the node, or, with change, not write to it, nor make and remove
 * what is in it. -EIDRM when its log is gone. */
int access_ask(struct fs *fs, struct auth_principal principal, uint64_t node, bool change);
/* The same for an action on the log of a name. */
int access_named(struct fs *fs, struct auth_principal principal, enum auth_action action, const char *log);
/* Whether the principal has a right other than admin on that log (NULL: any). No event tells of a refusal. */
bool access_any(const struct fs *fs, struct auth_principal principal, const char *log);
/* Whether the principal has that right on the log with this id. No event tells of a refusal. */
bool access_has(const struct fs *fs, struct auth_principal principal, enum auth_action action, uint32_t log);
/* Whether the opener of a file has lost the right to read it. No event tells of it. */
bool access_is_revoked(const struct handle *handle);
/* As access_named, for a take from the reader of the node. */
int access_take(struct fs *fs, struct auth_principal principal, uint64_t node);
/* Describes the opener of a file that holds a reader or takes its records. Its pid is in the keep_file. */
void access_worker(const struct handle *handle, struct service_worker *worker);
void access_id(const struct handle *handle, struct service_bytes text, struct service_id *id); /* gate_id for it */
/* A local user as a user of pools (base/pool/pool.h). */
struct pool_user access_user(const struct fs *fs, uid_t uid);
/* Likewise the user who has made a request; without one, the mount itself. */
struct pool_user access_requester(const struct fs *fs, fuse_req_t req);
/* As gate_limit: the reason for status/errors if a pool of the mount or of the service has just refused, or NULL. */
const char *access_limit(const struct fs *fs, struct auth_principal principal, int status, char text[POOL_REASON_SIZE]);
/* gate_space_refusal and gate_health for a user of the mount. */
const char *access_space(const struct fs *fs, struct auth_principal principal, int status, uint32_t log,
                         char text[SERVICE_HEALTH_SIZE]);
void access_health(const struct fs *fs, struct auth_principal principal, struct service_health *health);
/* The st_mode of nodes of that kind: what access_ask lets each class of users do. */
mode_t access_mode(const struct fs *fs, enum node_kind kind);

/* ---- reply.c: the one place where requests are answered. NULL stands for one that was answered by a signal ---- */

/* The errno that programs see for a negative one of the service. */
int reply_errno(int error);
/* Answers with an error, and leaves its cause in the caller's status/errors (explain.h). NULL: the usual cause. */
void reply_refusal(fuse_req_t req, int error, const char *cause);
/* The same about a name in a folder, which is forgotten while the request waits. A cause has its own advice. */
void reply_refusal_of(fuse_req_t req, const char *name, int error, const char *cause);
/* Passes on an outcome: an error with its usual cause, or, when it is 0, success and no more. */
void reply_error(fuse_req_t req, int error);
/* The same without a line: the error repeats one that has its line, or answers the kernel's or our own probe. */
void reply_quietly(fuse_req_t req, int error);
/* Answers a lookup, and a question for attributes. */
void reply_entry(fuse_req_t req, uint64_t node, const struct stat *attr);
void reply_attr(fuse_req_t req, uint64_t node, const struct stat *attr);
/* The same, where the kernel may trust them for another time than the node's type says. */
void reply_attr_for(fuse_req_t req, uint64_t node, const struct stat *attr, uint32_t attr_s);
/* Answers a read of size bytes at offset of a file that has these bytes from its beginning. */
void reply_piece(fuse_req_t req, const void *data, size_t data_size, size_t size, off_t offset);
/* Returns false when the kernel has no more use for the bytes: nobody gets them. */
bool reply_data(fuse_req_t req, const void *data, size_t size);
void reply_poll(fuse_req_t req, unsigned events);
void reply_written(fuse_req_t req, size_t size);
/* The same without waiting for the loop's next turn, in which the answers to other writes may be ready, too. */
void reply_written_now(fuse_req_t req, size_t size);
/* Answers a write of that size, or with 0 a close or an fsync, with its outcome. */
void reply_done(fuse_req_t req, size_t size, int status);
void reply_link(fuse_req_t req, const char *target);
void reply_ioctl(fuse_req_t req, const void *data, size_t size);
/* Answer an open, and one that makes the file. Return false when the kernel has no more use for it: no release will
 * come. */
bool reply_open(fuse_req_t req, const struct fuse_file_info *file);
bool reply_created(fuse_req_t req, uint64_t node, const struct stat *attr, const struct fuse_file_info *file);
void reply_statfs(fuse_req_t req);
/* Answers a question for an extended attribute, or for their names. size is what there is room for, 0 to ask only. */
void reply_xattr(fuse_req_t req, const char *text, size_t text_size, size_t size);

/* ---- handle.c: what an open file keeps until it is closed ---- */

/* Kinds of handles, as they are kept: a number is never given to another kind. */
enum handle_kind {
	HANDLE_APPEND = 1,
	HANDLE_LINES,
	HANDLE_CLAIM,
	HANDLE_FOLLOW,
	HANDLE_TEXT,
	HANDLE_DRAFT,
	HANDLE_READER,          /* opened by a clogd whose follow could not seek */
	HANDLE_SEEKABLE_READER, /* such a clogd must not continue this one: it would skip what a shell reads again */
	HANDLE_TAKE_JOB,
	HANDLE_PENDING_JOB,
	HANDLE_JOB_OPENING,
	HANDLE_NEWER_TEXT, /* 0.3.0 must not continue this one: it aborts at a request for an open file of an unknown kind */
	HANDLE_KEY,
	HANDLE_KEYS, /* the folder */
	HANDLE_SPOOL,
};
static_assert(HANDLE_SPOOL == 15, "other versions use these numbers: add new ones at the end");

struct handle_type;
struct handle {
	struct fs *fs;
	const struct handle_type *type;
	struct keep_file *kept;       /* what the next process gets of it */
	struct auth_principal opener; /* what is done by the handle is done in that name */
	struct pools_charge charge;   /* one of the mount's open files */
	uint32_t uses;                /* the kernel's, and those of requests that wait */
	uint64_t write_poller;        /* see write_note_poller; 0: none */
	struct starters starters;     /* of a file that takes effect as a whole */
	struct late late;             /* from the release of such a file with changes; it ends with the handle */
};

/* What a kind of handle has besides. NULL for nothing to do. */
struct handle_type {
	enum handle_kind kind;
	enum node_kind only;                   /* of two types with one kind, the first is only for such nodes */
	size_t size;                           /* bytes of a struct that begins with a struct handle */
	void (*finish)(struct handle *handle); /* frees what the handle holds */
	void (*destroyed)(struct fs *fs, uint64_t number); /* after its last use; its number is not free yet */
	int (*save)(struct handle *handle);    /* this process ends: adds what is not kept yet, by handle_add */
	/* This process begins: takes it up again. bytes are what save has added; NULL where there is no save, or the process
	 * before this one crashed. */
	int (*load)(struct handle *handle, const char *bytes, size_t size);
};
extern const struct handle_type handle_append, handle_lines, handle_claim, handle_follow, handle_text, handle_draft,
	handle_buffered, handle_newer_text, handle_key, handle_keys, handle_spool,
	handle_reader, handle_seekable_reader, handle_take_job, handle_pending_job, handle_job_opening;

/* Whether open files of that kind have a handle; of the others the number is who opened them. */
bool handle_is_used_by(enum node_kind kind);
/* Makes a handle, zeroed but for the struct handle. NULL: there is no room, and the request is answered. */
void *handle_create(fuse_req_t req, const struct handle_type *type, uint64_t node, struct auth_principal opener);
/* One more use; each is ended by handle_destroy, and with the last one the handle. */
void handle_keep(struct handle *handle);
void handle_destroy(struct handle *handle);
void handle_destroy_all(struct fs *fs);
/* Calls pools_explain for the file's opener, and returns the status. */
int handle_explain(const struct handle *handle, int status);
/* The number that the kernel knows it by. */
uint64_t handle_number(const struct handle *handle);
/* Answers an open with the handle, which is destroyed when the kernel has no more use for it. */
void handle_open(fuse_req_t req, struct fuse_file_info *file, struct handle *handle);
/* The handle that a request comes by, or NULL: the file may have been closed before the process that served it crashed. */
void *handle_of(const struct fs *fs, const struct fuse_file_info *file);
/* Adds bytes to what the next process gets of it. */
int handle_add(struct handle *handle, const void *bytes, size_t size);
/* Adds what all have that is not kept yet; and makes all that are kept. `types` ends with NULL. */
int handle_save_all(struct fs *fs);
int handle_load_all(struct fs *fs, const struct handle_type *const *types);

/* ---- command.c: commands on their way through the service ---- */

/* A command that a request waits for. It begins a larger struct from malloc, which is freed after answered(). */
struct command {
	struct service_command command;
	struct wait wait;
	/* Answers the request, which may be NULL. */
	void (*answered)(struct command *command, fuse_req_t req, int status);
};
/* Gives the command to the service. When it refuses it, answered() is called at once. req may be NULL. */
void command_start(struct command *command, struct fs *fs, fuse_req_t req);

/* ---- submit.c: appends on their way through the service ---- */

/* An append that a request waits for. It begins a larger struct from malloc, which is freed after answered(). */
struct submit {
	struct service_append append;
	struct wait wait;
	struct handle *handle; /* that it comes by: kept as long as this */
	uint64_t expected;     /* the offset of the first record; SERVICE_ANYWHERE: any */
	struct service_bytes attributes; /* of a single record, encoded; borrowed by submit_start */
	const struct service_id *id;     /* NULL: none; likewise */
	/* Of `buffered`: its own timeout, with which it is also sent during a stop; and whether its last try was refused. */
	const struct service_patience *patience;
	bool is_repeat;
	/* Answers the request, which may be NULL. */
	void (*answered)(struct submit *submit, fuse_req_t req, int status);
};

/* Gives a batch to the service; data and sizes are borrowed for the call. An error is the service's, and the caller
 * frees the submit and answers the request. */
int submit_start(struct submit *submit, struct fs *fs, fuse_req_t req, const void *data, const uint32_t *sizes,
                 uint32_t count);
/* Sets the appends' timeout, as in fs_options; and limits it to the usual one, when the mount ends. */
void submit_set_timeout(struct fs *fs, uint64_t timeout_ms);
void submit_hurry(struct fs *fs);
/* Whether an append that was answered with that status has certainly appended nothing. */
bool submit_refused(int status);
/* Tells the opener in status/errors, and for some causes the operator, why an append has failed. */
void submit_explain(struct fs *fs, const struct handle *handle, int status);
/* Whether an event may explain a refused append now. It then bars the next one for a moment. */
bool submit_may_explain(struct fs *fs);
/* A sentence for any error of the service. */
const char *submit_reason(int status);

/* ---- write.c: what writes and the ends of lines go by ---- */

/* A write, or a request that ends an unfinished line. */
struct write {
	fuse_req_t req;
	uint64_t node;
	struct fuse_file_info file;
	const char *data; /* NULL for an end */
	size_t size;
	bool closes;    /* an end that is a close(2), not an fsync(2) */
	off_t position; /* a log is written at its end, wherever that is said to be */
};

/* Whether the kernel has cut the write at its caller's limit on the size of files (ulimit -f), as far as that can be known: the
 * file's size is what was written to it since it was opened. */
bool write_is_cut(const struct write *write);
/* Answers it, at once or later. */
void write_start(struct fs *fs, const struct write *write);
/* After EAGAIN, a writer with an edge-triggered epoll, such as any Go program, waits for a wakeup. It gets that once
 * there is a leader, or from write_wake. */
void write_note_poller(struct fs *fs, const struct fuse_file_info *file);
void write_wake(struct fs *fs);
/* Returns 0 when it is answered, or will be; else the error to answer it with, and nothing has changed. */
int write_try(struct fs *fs, const struct write *write);

/* ---- defer.c: writes that found the service's queue full, or that of their `buffered` ---- */

/* Keeps the write, and tries it when there is room. */
void defer_start(struct fs *fs, const struct write *write);
void defer_retry(struct fs *fs);
void defer_retry_buffered(struct fs *fs);
/* Whether earlier writes of the same user are waiting, which this one must not overtake. */
bool defer_has_earlier(struct fs *fs, const struct write *write);
/* Tells the writer in status/errors why a write finds no room: the service has just refused it (was_tried), or it is
 * behind earlier writes. */
void defer_explain(struct fs *fs, const struct write *write, bool was_tried);
/* The service does not tell the mount of room any more. */
void defer_finish(struct fs *fs);

/* ---- settle.c: requests that depend on where the log ends ---- */

/* Whether that is known. */
bool settle_done(const struct fs *fs);
/* Whether there is no leader to ask, nor one to expect: a member that has just started has not heard of it yet. */
bool settle_leaderless(const struct fs *fs);
/* What is asked, to ask it again. */
struct settle {
	void (*again)(struct fs *fs, fuse_req_t req, const struct settle *settle);
	uint64_t node;
	size_t size;
	off_t position;
	struct fuse_file_info file;
	uint64_t time_ns, until_ns, inode; /* of a name in since/ */
	const char *name; /* of a lookup; only settle_fresh keeps it */
	enum service_freshness freshness; /* the outcome, which settle_fresh gives to again() */
};
/* Returns false when it is known, or the service cannot say more. Else the request waits: again() is called, or it is answered
 * with an error, -ETIMEDOUT when it is not known in time. */
bool settle_first(struct fs *fs, fuse_req_t req, const struct settle *settle);
/* Refreshes the node's log (service/refresh.h) and calls again(), now or later; or answers with an error. */
void settle_fresh(struct fs *fs, fuse_req_t req, const struct settle *settle);
/* Whether opening the node, or the attributes of a part, need a refresh. */
bool settle_shows_end(const struct fs *fs, uint64_t node);
/* Calls the node's open, after a refresh if that is needed. */
void settle_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);

/* ---- logs.c: the log or reader that a node belongs to ---- */

/* Gives the log of a node; the default one for nodes outside the logs. -EIDRM. */
int logs_of(const struct fs *fs, uint64_t node, struct service_log *log);
/* Gives the reader of its folder or of a file in it. -EIDRM. */
int readers_of(const struct fs *fs, uint64_t node, struct service_reader *reader);
/* Writes a node's path below the mount, for events. A file whose name is not fixed gets the path of its folder. */
void logs_path(const struct fs *fs, uint64_t node, char path[static FS_PATH_SIZE]);

/* ---- presence.c: logs and readers that this member does not know yet ---- */

/* Whether the node's log and reader exist. If not, the request at hand is answered with the error, or served again later. */
bool presence_check(struct fs *fs, fuse_req_t req, uint64_t node, int error);
/* Whether this is a client that has not reached a server yet, and so knows nothing of any log. */
bool presence_is_blank(const struct fs *fs);
/* Answers the lookup of a name at the top that is valid for a new log. */
void presence_lookup(struct fs *fs, fuse_req_t req, const char *name);

/* ---- members.c ---- */

/* Give a member. -ENOENT when there is none of that id or name. */
int member_by_id(const struct fs *fs, uint64_t id, struct service_member *member);
int member_by_name(struct fs *fs, const char *name, struct service_member *member);

/* ---- tree_node.c: attributes that need no knowledge of any kind of file ---- */

/* Fills in what follows from the id and the service's state alone: all but a file's size, its times and its links. */
void tree_attr_begin(const struct fs *fs, uint64_t node, uint64_t time_ns, struct stat *attr);
/* Makes who may append the owner of append, lines and keys, in their own eyes: the kernel lets nobody else set a file's mode
 * and times, which cp -p does after it has appended. */
void tree_own(const struct fs *fs, fuse_req_t req, uint64_t node, struct stat *attr);
/* The number of the node that a kind is reached by now: the leader's id, a new count... Not for a stream. */
uint64_t tree_number(struct fs *fs, enum node_kind kind);
/* Answers a lookup or a mkdir with a log's folder. */
void tree_log_entry(fuse_req_t req, uint32_t log);

/* ---- tree.c: names and attributes ---- */

void tree_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
/* Answers a lookup with a node that is no record and no part. */
void tree_entry(struct fs *fs, fuse_req_t req, uint64_t node);
/* Answer with the attributes of such a node, and of a part. */
void tree_attr(struct fs *fs, fuse_req_t req, uint64_t node);
void tree_part_attr(struct fs *fs, fuse_req_t req, uint64_t node);
void tree_link(struct fs *fs, fuse_req_t req, uint64_t node);

#endif
