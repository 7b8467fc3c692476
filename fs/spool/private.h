/* private: the spool's state, which belongs to the loop. Jobs get copies of it. */
#ifndef CLOG_FS_SPOOL_PRIVATE_H
#define CLOG_FS_SPOOL_PRIVATE_H

#include "fs/private.h"
#include "fs/spool/lane.h"
#include "fs/spool/round.h"
#include "fs/spool/sorted.h"
#include "fs/spool/spool.h"

#define SPOOL_USERS_MAX 32U /* whose right to produce a log remembers */
#define SPOOL_REST_MS 1000U /* without a write, after which looks end. Also between two checks of held lines */
#define SPOOL_RETRY_MS 100U /* after the first failure of a try, and between two checks for a leader */
#define SPOOL_STEP_MAX 256U /* queues or logs that one job or one turn of the loop deals with */
#define SPOOL_READ_TRIES 5U /* after which other lines stop waiting for unreadable ones */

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
	/* Of names.c. */
	struct spool_log *log;
	struct sorted_node by_number;
	struct sorted_node by_text;
	struct sorted_node by_age;
	char text[SPOOL_NAME_MAX + 1];
};

enum queue_state {
	QUEUE_OPEN,    /* a mount has handles of it */
	QUEUE_CLOSED,  /* the next look seals it, unless it finds a writer */
	QUEUE_SEALED,  /* it has its final size, unless an open takes it up again */
	QUEUE_RETIRED, /* the next save removes it */
};

/* What counts against the spool's limits. */
struct amount {
	uint64_t size;  /* bytes of lines and marks */
	uint64_t files; /* sealed queues with lines */
};

/* What one queue or several have. */
struct tally {
	uint64_t unsent_size;     /* of queues with lines, those in a batch included */
	uint64_t damaged_size;    /* the part of that in queues that cannot be read */
	uint64_t ready_size;      /* the part that a batch may take, or try to read again */
	struct amount taken;      /* what a drop could free */
	uint64_t unfinished_size; /* the part of that in lines that must be ended first */
};

/* A user's queues in all logs. */
struct account {
	uid_t uid;
	struct sorted_node by_uid;
	uint32_t share_count;
	struct tally tally;
	struct sorted droppable;  /* queues, by the time of their oldest line */
	struct sorted unfinished; /* queues that have only an unfinished line, by the time of its last write */
	uint64_t ticket;          /* the last that one of its logs has got in spool->senders */
};

/* A user's queues in one log. */
struct share {
	uint64_t user; /* as access_pack gives it */
	struct account *account;
	struct sorted_node by_user;
	uint32_t queue_count;
	struct tally tally;
	struct sorted ready; /* queues that a batch may take, by the time of their oldest line */
	int right;           /* what known_may_send has last said */
	uint64_t turn;       /* when a batch last took its lines, by the count of spool->step_count */
};

/* The finding of what is written to a queue. */
struct queue_look {
	bool is_awake;    /* looks cover it; otherwise it rests */
	bool is_sighted;  /* the running look does */
	bool ends_line;   /* the next one ends its unfinished line */
	uint64_t rest_ms; /* when it may rest */
	TAILQ_ENTRY(queue) in_awake;
	struct sorted_node by_watch;
};

struct queue {
	struct spool_log *log; /* NULL once it is removed */
	TAILQ_ENTRY(queue) in_log;
	uint32_t uses; /* the log's, and those of handles and jobs */
	enum queue_state state;
	struct directory_queue file;
	struct round_extent extent;
	struct round_standing standing;
	uint64_t user;     /* for the next save's row: the last user other than root who has opened it */
	uint64_t fresh_ns; /* about when its oldest line was seen, while standing.next_ns is 0 */
	uint64_t closed_ms;
	uint64_t opens;            /* counts them, so that a look's result is not taken for a later open's */
	bool is_adopted;           /* writers without a handle may have it open, so no open takes it up again */
	bool is_unseen;            /* it is from an earlier process, and no look has covered it yet */
	bool is_missing;           /* somebody has removed it from the directory */
	const struct round *round; /* that has a copy of its standing, and will change that */
	bool has_dropped;          /* since the last save */
	bool is_reread;            /* it is damaged, and due for another try */
	uint32_t failed_reads;     /* in a row */
	uint64_t synced;           /* as in struct persist_queue */
	uint64_t freed;
	struct sorted_node by_number;  /* in the spool */
	struct sorted_node in_numbers; /* of the log */
	struct sorted_node by_name;
	struct sorted_node by_node;
	/* Of shares.c. */
	struct share *share;
	struct tally tally;
	struct sorted_node in_share;
	struct sorted_node in_account;
	struct sorted_node in_sealed;
	struct queue_look look;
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
	bool is_redirected; /* it only sends the lines that were stranded (redirect.h) */
	uint32_t user_count;
	uint64_t users[SPOOL_USERS_MAX]; /* who may produce, as access_pack gives them; the latest last */
	char name[SERVICE_LOG_NAME_SIZE];
};

/* The sending of a log's lines. */
struct log_sender {
	struct progress progress;
	struct buffer pieces;
	struct sending *round;  /* that is being made */
	struct saving *save;    /* that is running; never beside a round */
	struct sending *append; /* that the service has, or whose answer waits for the end of a drop */
	bool is_dropping;       /* the running drop has some of its queues */
	struct amount unsaved;  /* what was dropped since the last save began */
	bool is_dirty;          /* the progress differs from what is saved */
	bool is_unsure;         /* an earlier try of the batch may have stored it */
	bool is_behind;         /* the last batch was full */
	bool has_failed;        /* the last save has */
	uint32_t failed_reads;  /* of the batch, in a row */
	int refusal;            /* of the last try */
	uint64_t batch_ms;      /* no new batch before then, unless it is full */
	uint64_t retry_ms;      /* no try before then */
	uint64_t backoff_ms;
	uint64_t save_ms;   /* no save before then, because the last one has failed */
	uint64_t retire_ms; /* when a save has a queue to remove; TIMER_NEVER: none */
	uint64_t reread_ms; /* when its damaged queues get another try; TIMER_NEVER: none waits for one */
	struct sorted_node in_senders;
	struct sorted_node in_savers;
};

/* The unsent lines of one log or of all. */
struct unsent {
	uint64_t waiting_size;
	uint64_t held_size;
	const char *hold; /* the cause for some of those */
	uid_t holder;
};

/* A log whose spool/ has been used. */
struct spool_log {
	struct spool *spool;
	TAILQ_ENTRY(spool_log) in_spool;
	char folder[DIRECTORY_FOLDER_SIZE];
	struct about about;
	bool is_nameless;         /* its description could not be read */
	bool was_present;         /* the service has known it in this process */
	uint64_t absent_ms;       /* since when a service that should know it does not; 0: it does */
	bool can_flush;           /* it has lines that a stop could still send */
	struct sorted_node by_id; /* its keys are the slot and the id */
	struct sorted_node by_name;
	struct sorted_node by_due;
	struct sorted names;              /* by their numbers */
	struct sorted name_texts;         /* by the hashes of their texts, without the removed ones */
	TAILQ_HEAD(queues, queue) queues; /* by their numbers */
	struct sorted queue_numbers;
	struct sorted queue_names; /* by the hashes of their names, and their numbers */
	struct sorted open_queues; /* by their nodes */
	struct sorted
		sealed_queues; /* that have lines for a new batch, by a hash of user and name, and their numbers */
	struct sorted shares;  /* by their users */
	struct log_sender sender;
	/* Of report.c. */
	struct unsent unsent;
	struct sorted_node by_age; /* of the oldest line that waits */
	struct progress_loss untold;
	uid_t untold_uid;
	const char *untold_reason;
	bool is_untold_estimated;
	struct observe_limit holes;
	uint64_t tell_ms;
};

enum spool_phase {
	SPOOL_RUNNING,
	SPOOL_FLUSHING, /* the mounts have ended: it sends what it can until stop_ms */
	SPOOL_STOPPING, /* it neither looks nor sends, and only saves its progress */
};

/* Of look.c. */
struct spool_look {
	int inotify; /* -1: none, so queues with writers never rest */
	uv_poll_t poll;
	bool is_running;
	bool is_flushing;          /* a stop still needs its last sweep */
	TAILQ_HEAD(, queue) awake; /* the one that was looked at longest ago first */
	size_t awake_count;
	size_t left_count;     /* of those, that the present sweep has yet to cover */
	uint64_t sweep_ms;     /* when the last sweep began */
	struct sorted watches; /* queues, by inotify's numbers */
	uint64_t patrol_ms;    /* when it next checks that queues with lines still exist */
	uint64_t patrol_number;
};

/* Of quota.c. */
struct spool_quota {
	uint64_t size;      /* of fs_options; UINT64_MAX: no limit */
	uint64_t keep_free; /* bytes of the disk that a member needs */
	uint64_t margin;    /* further free bytes that the spool leaves */
	uint64_t room;      /* what the queues may take of the disk, by its free space at the last look */
	uint64_t files_max;
	struct amount unsaved; /* what was dropped, but may not show in the disk's free space yet */
	struct dropping *drop; /* that is running */
	uint64_t drop_ms;      /* none before then, because the last one has freed nothing */
	uint64_t excess;       /* at the start of the last drop, if the spool has been full since */
	uint64_t rush_ms;      /* until then, a writer counts as very fast */
};

struct spool {
	uv_loop_t *loop;
	struct service *service;
	const struct auth_policy *auth;
	struct directory dir;
	char *path;
	LIST_HEAD(, spool_mount) mounts;
	TAILQ_HEAD(, spool_log) logs; /* the one that the patrol has visited longest ago first */
	size_t log_count;
	struct sorted log_ids;
	struct sorted log_names; /* by their hashes */
	struct sorted queues;    /* by their numbers */
	struct sorted accounts;  /* by their users */
	struct tally tally;
	struct pool names;
	struct sorted closed_names; /* by their owners and times. Some may be open again */
	uint64_t number;            /* the highest of any name or queue */

	struct lane calls; /* in order: whatever a caller waits for, except syncs; looks; all changes of links */
	struct lane reads; /* rounds that make batches */
	struct lane drops; /* those that drop lines, which must not wait for anything else */
	struct lane syncs; /* saves, and callers' syncs */
	uv_timer_t timer;
	uint64_t due_ms;
	bool is_advancing;
	struct sorted due_logs; /* by the time of their next visit */
	size_t patrol_count;    /* logs that the patrol has yet to visit */
	uint64_t patrol_ms;     /* when it last went on */
	struct service_watch watch;
	struct spool_look look;
	struct spool_quota quota;

	struct unsent unsent;
	struct sorted waiting_logs; /* by the time of their oldest line that waits */
	struct sorted senders;      /* logs that wait to begin a batch, by their tickets */
	uint64_t ticket;            /* of the last one that began */
	struct sorted savers;       /* logs that wait to begin a save, by the time since when */
	uint32_t saving_count;      /* of the saves that they have begun */
	uint64_t step_count;        /* of all batches */
	struct service_patience patience;
	size_t sending_size; /* bytes of the batches that are being made or appended */
	uint32_t sending_count;
	uint64_t commit; /* the cluster's, when the last batch was acknowledged */
	struct observe_limit failures;

	enum spool_phase phase;
	uint64_t stop_ms;
	size_t flush_count; /* logs with can_flush */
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
/* Has the spool go on at that time of the loop's clock at the latest; and also visit a log, to see what it needs. */
void spool_wake(struct spool *spool, uint64_t due_ms);
void spool_visit(struct spool_log *log, uint64_t due_ms);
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
/* Removes a log that is gone or redirected, once nothing is left of it. A folder with discarded queues stays until
 * the next start. */
void known_tidy(struct spool_log *log);
/* Gives the description of the log with that id, and its struct or NULL. -ESTALE: there is no such log. */
int known_find(struct spool *spool, uint32_t id, struct about *about, struct spool_log **log);
/* The log with the lowest slot from this one on, also one that is gone; and the one after a log. NULL at the end. */
struct spool_log *known_first(const struct spool *spool, uint32_t slot);
struct spool_log *known_next(const struct spool_log *log);
/* The log of that name which the spool knows, but the service does not yet; or NULL. */
struct spool_log *known_named(struct spool *spool, const char *name);
/* The log of that name with that folder, or NULL. */
struct spool_log *known_folder(const struct spool *spool, const char *name, const char *folder);
/* Has a log that is gone send its lines to another one of its name. It must have no batch. */
void known_redirect(struct spool_log *log, uint64_t cluster, uint32_t id);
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
void names_save(struct spool_log *log, struct spool_name *name);
void names_rename(struct spool_log *log, struct spool_name *name, const char *to);
void names_remove(struct spool_log *log, struct spool_name *name);
/* Notes a write, without saving that. */
void names_touch(struct spool_name *name, uint64_t time_ns);
/* One open file less. */
void names_close(struct spool_log *log, struct spool_name *name);
void names_clear(struct spool_log *log);
/* Reads a link's text into a name. */
bool names_parse(const char *text, struct spool_name *name);

/* ---- queues.c ---- */

/* Adds a closed queue to the log. NULL: no memory. */
struct queue *queues_add(struct spool_log *log, uint64_t number, uint64_t user, const char *name);
struct queue *queues_find(const struct spool *spool, uint64_t number);
/* The log's last queue of that name below that number, or NULL. */
struct queue *queues_before(const struct spool_log *log, const char *name, uint64_t number);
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
/* Whether it is closed, and an operator has removed it. They may be removing its whole folder, which fails if a file
 * appears or vanishes meanwhile. So such a queue causes no change there: it waits for a save with another cause. */
bool queues_is_discarded(const struct queue *queue);
/* The time of its oldest line that is in no batch. */
uint64_t queues_next_ns(const struct queue *queue);
/* Registers the descriptor for passthrough, and returns its id or a negative errno; and ends that. */
int32_t queues_open_backing(int device, int fd);
void queues_close_backing(int device, int32_t backing);

/* ---- shares.c ---- */

/* Brings all sums and orders up to date, and has the log visited. Call it after any change of a queue's state, extent,
 * standing or user. It can fail only for a new queue: -ENOMEM. */
int shares_update(struct queue *queue);
void shares_remove(struct queue *queue);
/* The sealed queue of the same user and name whose lines must be sent before this one's, or NULL. */
struct queue *shares_older(const struct queue *queue);
/* The log's first share, and the one after a share. NULL at the end. */
struct share *shares_first(const struct spool_log *log);
struct share *shares_next(const struct share *share);

/* ---- look.c ---- */

void look_init(struct spool *spool);
/* Has looks cover a queue until it has been quiet for a while. */
void look_stir(struct queue *queue);
/* For a queue that leaves its log. */
void look_forget(struct queue *queue);
/* Starts a look if one is due, unless one is running. */
void look_plan(struct spool *spool);
/* Whether the last sweep of a stop is over. */
bool look_is_done(const struct spool *spool);

/* ---- copies.c: a round's copies of queues, each of which counts as a use ---- */

/* Each fills in the round's queues: for a new batch, for the batch that the log has, and for a drop. -ENOMEM. */
[[nodiscard]] int copies_for_batch(struct round *round, struct spool_log *log);
[[nodiscard]] int copies_for_repeat(struct round *round, struct spool_log *log);
[[nodiscard]] int copies_for_drop(struct round *round, struct account *account);
struct queue *copies_queue(const struct round_queue *copy);
/* Takes over how far the round has got in a queue that is still in its log, and what it found there. */
void copies_take(const struct round_queue *copy);
/* Ends the uses, and empties the list. */
void copies_release(struct round *round);

/* ---- sending.c ---- */

/* Lines the log up for a batch if it needs one, or asks for another visit. */
void sending_review(struct spool_log *log);
/* Begins batches for the logs whose turn it is. */
void sending_plan(struct spool *spool, const struct service_state *state);
/* Acts on an answer that has waited for the end of a drop. */
void sending_resume(struct spool_log *log);
/* The number of lines in the log's batch. */
uint64_t sending_batch_lines(const struct spool_log *log);
/* Ends a batch without a try: the log has it, or else its lines wait again. No job may be running for the log. */
void sending_settle(struct spool_log *log, bool is_stored);
/* Whether the log has lines that could be sent now. */
bool sending_has_lines(const struct spool_log *log);
/* Why the share's lines cannot be sent until somebody acts, as a static sentence; or NULL. */
const char *sending_hold(const struct spool_log *log, const struct share *share);
/* Limits how long the appends that are under way may still take. */
void sending_hurry(struct spool *spool);

/* ---- saving.c ---- */

/* Lines the log up for a save if it needs one, or asks for another visit. */
void saving_review(struct spool_log *log);
/* Begins saves for the logs whose turn it is. */
void saving_plan(struct spool *spool);
/* Begins one at once. Calls then(arg, status) later, unless it returns -ENOMEM. */
[[nodiscard]] int saving_start(struct spool_log *log, void (*then)(void *arg, int status), void *arg);
/* When a save may remove the queue; TIMER_NEVER: not as it is. */
uint64_t saving_retire_ms(const struct queue *queue);
/* Whether a save would free some of its bytes. */
bool saving_frees(const struct queue *queue);

/* ---- quota.c ---- */

struct statvfs;

/* The bytes that the queues may take, by the spool's size and its disk. */
uint64_t quota_limit(const struct spool *spool);
/* Notes the state of the disk. `before` is the quota from before that was measured. */
void quota_note_disk(struct spool *spool, const struct statvfs *disk, const struct spool_quota *before);
/* Beyond a limit, ends lines or starts a drop, unless one is running. */
void quota_plan(struct spool *spool);

/* ---- report.c ---- */

/* Adds up the log's unsent lines, and sends its events that are due. */
void report_log(struct spool_log *log);
/* Sets the metrics. */
void report_update(struct spool *spool);
/* Counts dropped lines. Their event follows; its reason is a static sentence. */
void report_loss(struct spool_log *log, const struct progress_loss *loss, uid_t uid, const char *reason,
                 bool is_estimated);
void report_hole(const struct queue *queue, uint64_t size);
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
