/* private: the spool's state, which belongs to the loop. Jobs get copies of it. */
#ifndef CLOG_FS_SPOOL_PRIVATE_H
#define CLOG_FS_SPOOL_PRIVATE_H

#include "fs/private.h"
#include "fs/spool/lane.h"
#include "fs/spool/round.h"
#include "fs/spool/spool.h"

#define SPOOL_USERS_MAX 32U /* whose right to produce a log remembers */
#define SPOOL_REST_MS 1000U /* without a write, after which looks end. Also between two checks of held lines */

struct spool_log;

/* A file of spool/. */
struct spool_name {
	uint64_t number; /* of its node; never used again */
	uid_t uid;
	gid_t gid;
	mode_t mode;
	uint64_t time_ns;
	uint32_t open_count;
	bool is_removed; /* only its open files keep it */
	struct pool_charge charge;
	char text[SPOOL_NAME_MAX + 1];
};

enum queue_state {
	QUEUE_OPEN,    /* a mount has handles of it */
	QUEUE_CLOSED,  /* the next look seals it, unless it finds a writer */
	QUEUE_SEALED,  /* it has its final size, unless an open takes it up again */
	QUEUE_RETIRED, /* the next round removes it */
};

struct queue {
	struct spool_log *log; /* NULL once it is removed */
	TAILQ_ENTRY(queue) in_log;
	uint32_t uses; /* the log's, and those of handles and jobs */
	enum queue_state state;
	struct directory_queue file;
	struct round_extent extent;
	struct round_standing standing;
	uint64_t user;     /* for the next round's row: the last user other than root who has opened it */
	uint64_t fresh_ns; /* about when its oldest line was seen, while standing.next_ns is 0 */
	uint64_t closed_ms;
	uint64_t opens;  /* counts them, so that a look's result is not taken for a later open's */
	bool is_adopted; /* writers without a handle may have it open, so no open takes it up again */
	bool is_unseen;  /* it is from an earlier process, and no look has covered it yet */
	bool is_missing; /* somebody has removed it from the directory */
	int right;       /* what known_may_send has last said of its user */
	/* While it is open. */
	struct fs *holder;
	uint64_t node; /* the number of its name; it stays after the close */
	uint32_t handle_count;
	bool is_shared; /* 0.8.0 has opened it for several users, so no further open joins it */
	int failure;    /* why the first of these opens could not prepare it */
};

/* What the directory keeps of a log. */
struct about {
	uint64_t cluster; /* 0: the first one that the spool meets */
	uint32_t id;
	bool is_compacted;
	bool is_denied; /* the servers have refused the last batch for lack of a right */
	bool is_gone;
	uint32_t user_count;
	uint64_t users[SPOOL_USERS_MAX]; /* who may produce, as access_pack gives them; the latest last */
	char name[SERVICE_LOG_NAME_SIZE];
};

/* The finding of what is written to a log's queues. */
struct log_look {
	int watch;        /* inotify's; 0: none */
	bool is_whole;    /* the next look also checks that sealed queues still exist */
	uint64_t next_ms; /* TIMER_NEVER while it rests */
	uint64_t rest_ms; /* when it may rest */
};

/* The sending of a log's lines. */
struct log_sender {
	struct progress progress;
	struct buffer pieces;
	struct round_drop drop; /* for the next round */
	struct sending *round;  /* that is running */
	struct sending *append; /* that the service has, or whose answer waits for the end of `round` */
	bool is_dirty;          /* the progress differs from what is saved */
	bool is_unsure;         /* an earlier try of the batch may have stored it */
	bool is_behind;         /* the last batch was full */
	bool has_failed;        /* the last round has */
	int refusal;            /* of the last try */
	uint64_t batch_ms;      /* no new batch before then, unless it is full */
	uint64_t retry_ms;      /* no try before then */
	uint64_t backoff_ms;
	uint64_t round_ms; /* no round before then, because the last one has failed */
};

/* A log whose spool/ has been used. */
struct spool_log {
	struct spool *spool;
	TAILQ_ENTRY(spool_log) in_spool;
	char folder[DIRECTORY_FOLDER_SIZE];
	struct about about;
	bool is_nameless;                 /* its description could not be read */
	bool was_present;                 /* the service has known it in this process */
	uint64_t absent_ms;               /* since when a service that should know it does not; 0: it does */
	struct buffer names;              /* pointers to struct spool_name, by their numbers */
	TAILQ_HEAD(queues, queue) queues; /* by their numbers */
	struct log_look look;
	struct log_sender sender;
	/* Of report.c. */
	const char *told_hold;
	struct progress_loss untold;
	uid_t untold_uid;
	uint64_t tell_ms;
};

enum spool_phase {
	SPOOL_RUNNING,
	SPOOL_FLUSHING, /* the mounts have ended: it sends what it can until stop_ms */
	SPOOL_STOPPING, /* it neither looks nor sends, and only saves its progress */
};

struct spool {
	uv_loop_t *loop;
	struct service *service;
	const struct auth_policy *auth;
	struct directory dir;
	char *path;
	uint64_t size;      /* of fs_options */
	uint64_t keep_free; /* bytes of the disk that a member needs */
	LIST_HEAD(, spool_mount) mounts;
	TAILQ_HEAD(, spool_log) logs; /* the one that was served longest ago first */
	struct pool names;
	uint64_t number; /* the highest of any name or queue */

	struct lane calls; /* in order: whatever a caller waits for, except syncs; looks; all changes of links */
	struct lane syncs; /* rounds, and callers' syncs */
	uv_timer_t timer;
	uint64_t due_ms;
	struct service_watch watch;
	int inotify; /* -1: none, so looks never rest */
	uv_poll_t poll;
	bool is_looking;

	uint64_t room;  /* what the queues may take in all, by the disk's free space at the last look */
	uint64_t usage; /* what they count for, as of quota_plan */
	struct service_patience patience;
	size_t sending_size; /* bytes of the batches that are being made or appended */
	uint32_t sending_count;
	uint64_t commit; /* the cluster's, when the last batch was acknowledged */
	struct observe_limit failures;

	enum spool_phase phase;
	uint64_t stop_ms;
	bool needs_look; /* the last one, for a flush */
	unsigned open_handles;
	void (*done)(void *arg);
	void *done_arg;
};

/* An open file of spool/. */
struct spool_file {
	struct handle handle;
	struct queue *queue; /* NULL once it is closed */
	struct spool_log *log;
	struct spool_name *name;
	struct view *view;
};

/* ---- spool.c ---- */

/* The spool of this thread's mounts, or NULL. */
struct spool *spool_of_thread(void);
/* Has the spool go through all its logs at that time of the loop's clock at the latest. */
void spool_wake(struct spool *spool, uint64_t due_ms);
/* A number above all others of this spool, also those of removed names. */
uint64_t spool_number(struct spool *spool);

/* ---- load.c ---- */

int load_spool(struct spool *spool, struct clog_error *err);

/* ---- known.c ---- */

/* Adds a log to the list. NULL: no memory. */
struct spool_log *known_add(struct spool *spool, const char *folder, const struct about *about);
void known_destroy(struct spool_log *log);
/* Brings a log's description up to date. Returns whether the service can take appends for it now. */
bool known_review(struct spool_log *log, const struct service_state *state);
/* Removes a log that is gone, once nothing is left of it. */
void known_tidy(struct spool_log *log);
/* Gives the description of the log with that id, and its struct or NULL. -ESTALE: there is no such log. */
int known_find(struct spool *spool, uint32_t id, struct about *about, struct spool_log **log);
/* The log of that name which the spool knows, but the service does not yet; or NULL. */
struct spool_log *known_named(struct spool *spool, const char *name);
/* Saves the description, later. */
void known_save(struct spool_log *log);
/* These convert a description to its link's text, and back. */
void known_print(const struct about *about, char text[DIRECTORY_TEXT_SIZE]);
bool known_parse(const char *text, struct about *about);
/* Returns 0 or -EACCES for the right to produce, by what the spool last knew. `log` may be NULL. */
int known_may_produce(struct fs *fs, const struct about *about, struct spool_log *log, struct auth_principal user);
/* The same for a batch, but -EAGAIN while the right is not known. */
int known_may_send(const struct spool_log *log, uint64_t user);
/* Changes a link on a thread, later: writes the text, or renames it to `to`, or with neither removes it. */
void known_change_link(struct spool_log *log, const char *name, const char *text, const char *to);

/* ---- names.c. Changes take effect at once, and reach the directory in the order of spool->calls ---- */

/* `log` may be NULL. names_from also gives removed names. */
struct spool_name *names_find(const struct spool_log *log, const char *text);
struct spool_name *names_from(const struct spool_log *log, uint64_t number);
/* Adds a copy of a name, whatever the limit. NULL: no memory. */
struct spool_name *names_add(struct spool_log *log, const struct spool_name *model);
/* Makes room for a further name of that user. Returns 0, or the limit's refusal. */
int names_make_room(struct spool *spool, uid_t uid);
void names_save(struct spool_log *log, const struct spool_name *name);
void names_rename(struct spool_log *log, struct spool_name *name, const char *to);
void names_remove(struct spool_log *log, struct spool_name *name);
/* One open file less. */
void names_close(struct spool_log *log, struct spool_name *name);
void names_clear(struct spool_log *log);
/* Reads a link's text into a name. */
bool names_parse(const char *text, struct spool_name *name);

/* ---- queues.c ---- */

/* Adds a closed queue to the log. NULL: no memory. */
struct queue *queues_add(struct spool_log *log, uint64_t number, uint64_t user, const char *name);
struct queue *queues_find(const struct spool_log *log, uint64_t number);
/* Gives the queue for an open of that name: the one of the user's other open files, a closed one, or a new one. */
struct queue *queues_choose(struct fs *fs, struct spool_log *log, const struct spool_name *name, uint64_t user);
/* Attach a handle, and detach it. is_released: the kernel has closed the file, so it has no writer any more. */
void queues_attach(struct queue *queue, struct spool_file *file);
void queues_detach(struct spool_file *file, bool is_released);
/* Takes the queue out of its log. */
void queues_remove(struct queue *queue);
/* Ends a use, and with the last one frees the queue. */
void queues_drop(struct queue *queue);
/* The bytes that are neither sent nor dropped, and whether a batch has or could take some of them. */
uint64_t queues_unsent(const struct queue *queue);
bool queues_has_lines(const struct queue *queue);
/* The time of its oldest line that is in no batch. */
uint64_t queues_next_ns(const struct queue *queue);
/* Registers the descriptor for passthrough, and returns its id or a negative errno; and ends that. */
int32_t queues_open_backing(int device, int fd);
void queues_close_backing(int device, int32_t backing);

/* ---- look.c ---- */

void look_init(struct spool *spool);
/* Starts looking at a log, if it rests. */
void look_stir(struct spool_log *log);
/* Starts a look at the logs that are due, unless one is running. */
void look_plan(struct spool *spool);

/* ---- sending.c ---- */

/* Starts a round for the log if it needs one, or asks to be woken. is_ready: as known_review returns it. */
void sending_advance(struct spool_log *log, const struct service_state *state, bool is_ready);
/* Whether the log has lines that could be sent now. */
bool sending_has_lines(const struct spool_log *log);
/* Why the queue's lines cannot be sent until somebody acts, as a static sentence; or NULL. */
const char *sending_hold(const struct queue *queue);
/* Limits how long the appends that are under way may still take. */
void sending_hurry(struct spool *spool);

/* ---- quota.c ---- */

/* What the queues may take, by the spool's size and its disk. */
uint64_t quota_limit(const struct spool *spool);
/* Notes the disk's free bytes and size. */
void quota_note_disk(struct spool *spool, uint64_t free_size, uint64_t disk_size);
/* Adds up the usage. Beyond the limit, orders a drop from one log's next round, unless one is ordered already. */
void quota_plan(struct spool *spool);

/* ---- report.c ---- */

/* Sets the metrics, and sends the events that are due. */
void report_update(struct spool *spool);
/* Counts dropped lines. Their event follows. */
void report_loss(struct spool_log *log, const struct progress_loss *loss, uid_t uid);
void report_repeat(const struct spool_log *log, uint64_t lines, const char *reason);
/* Something in the directory has failed: `action` says what, as in "cannot sync". */
void report_failure(struct spool *spool, const char *path, const char *action, int error);

/* ---- folder.c, for file.c ---- */

/* Finds the name of a file's node. -ESTALE. */
int folder_find(const struct fs *fs, uint64_t node, struct spool_log **log, struct spool_name **name);
void folder_stat(const struct fs *fs, uint64_t node, const struct spool_name *name, struct stat *attr);
/* Each answers the request with its refusal if it returns false. */
bool folder_may_produce(struct fs *fs, fuse_req_t req, const struct about *about, struct spool_log *log);
bool folder_is_owner(fuse_req_t req, const struct spool_name *name);
/* Answers once the changes of names have reached the directory: with those attributes of the node, or with NULL just
 * with success. */
void folder_reply_later(struct fs *fs, fuse_req_t req, uint64_t node, const struct stat *attr);

/* ---- file.c, for folder.c ---- */

/* Whether the log takes lines, as far as the spool knows. If not, it answers the request. */
bool file_may_open(fuse_req_t req, const struct about *about);
/* Opens the name, and answers the request as an open or as a creation. */
void file_open_name(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info, bool creates);

#endif
