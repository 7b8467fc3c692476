/* private: what the files of fs/keys/ share. */
#ifndef CLOG_FS_KEYS_PRIVATE_H
#define CLOG_FS_KEYS_PRIVATE_H

#include "fs/keys/file.h"
#include "fs/keys/keys.h"
#include "fs/keys/sightings.h"
#include "fs/keys/visits.h"
#include "fs/locks/locks.h"
#include "service/keys.h"
#include "service/text/key_name.h"

#include <errno.h>

/* The limit for each of the two lists of nodes that are not open. Past it the oldest node is freed: the kernel looks
 * its name up again, and its inotify watchers get no more events. */
#define KEYS_IDLE_MAX 65536U
/* A log that fills half of a list of unopened nodes evicts no nodes of a log that has at most this many there. */
#define KEYS_IDLE_FEW 1024U
#define KEYS_TEMPORARY_MS (3600U * 1000U) /* until an unused temporary file is appended as a record */
#define KEYS_CALLER_MS 10000U             /* how long a struct key_caller stays valid */
#define KEYS_BUCKETS 32768U
#define KEYS_CALLERS 256U
#define KEYS_OWN_COUNT 1024U
#define KEYS_LAST_PAGES 64U /* logs whose last listing is cached for outages */

enum key_list {
	KEY_LISTED, /* not open, and only looked up by programs that were listing the folder */
	KEY_NAMED,  /* not open, but was opened or looked up by name, so more likely to be watched */
	KEY_OPEN,
	KEY_TEMPORARY, /* a temporary file, open or not */
	KEY_LIST_COUNT
};

/* The part of a key's node that a hand-over saves, besides its key and content. */
struct key_node_state {
	uint64_t id;
	uint64_t lookups;   /* references that the kernel holds */
	uint64_t condition; /* the VERSION in a name KEY@VERSION, or SERVICE_VERSION_ANY */
	uint64_t used_ms;   /* when a temporary file was last used, by the loop's clock */
	uint64_t creator;   /* a temporary file's user (access_pack); only that user and root see it */
	struct key_stamp stamp;
	uint32_t log;
	uint32_t list;  /* enum key_list */
	bool blind;     /* a temporary file whose creator could not read keys */
	bool of_editor; /* a temporary file that is an editor's swap or backup file */
	bool spoiled;   /* a temporary file that must not be stored, as after a failed write */
	bool announced; /* inotify watchers know that the key exists */
};

struct key_node {
	struct key_node_state state;
	struct visits_node visits;
	uint64_t hash; /* of its log and key */
	char *key;
	uint32_t key_size;
	uid_t owner;           /* the st_uid that the kernel last got, or 0 */
	bool is_sent;          /* a temporary file whose record is on its way to the cluster */
	bool is_resized;       /* its size has changed without a lookup, so the kernel may have an old one (sizes.c) */
	bool is_renamed;       /* since it was last opened while idle (visits_is_overtaken) */
	uint64_t removed_end;  /* inotify watchers know that the key's versions below this one are gone */
	uint64_t born_end;     /* the key's versions below this one are older than the node and its watchers */
	uint64_t sized_end;    /* 1 + the last version whose open has waited for its size (sizes.c) */
	struct buffer content; /* of a temporary file; stays after its rename or unlink while it is open */
	struct pools_charge charge;
	struct pools_charge slot; /* one of the mount's temporary files, while it is in the list KEY_TEMPORARY */
	LIST_HEAD(, key_file) files;
	LIST_ENTRY(key_node) by_id, by_key;
	TAILQ_ENTRY(key_node) link;
};

/* A process's recent writes and removals in keys/. Names are stored as their keys_hash_name. */
struct key_caller {
	uint64_t until_ms; /* when this entry expires, by the loop's clock */
	uint64_t written;  /* a name it wrote that lookups hide, but which it may still stat or chmod */
	uint64_t size;     /* the file size to show for `written` */
	uint64_t deleted;  /* the last name whose unlink was deferred (move_hides) */
	pid_t process;
	bool has_read;       /* unused; part of the saved layout, since 0.4.0 sets it */
	uint8_t is_unstored; /* the last commit of the name in `written` has failed */
};

struct keys {
	struct fs *fs;
	struct timer expiry; /* fires when the next temporary file expires */
	LIST_HEAD(, key_node) by_id[KEYS_BUCKETS], by_key[KEYS_BUCKETS];
	TAILQ_HEAD(key_nodes, key_node) lists[KEY_LIST_COUNT]; /* by enum key_list, oldest first */
	uint32_t counts[KEY_LIST_COUNT];
	uint32_t log_counts[SERVICE_LOG_SLOTS][KEY_LIST_COUNT];
	LIST_HEAD(, key_folder) folders;
	struct key_page {
		struct buffer keys;
		uint32_t log;
		bool more;
	} last_pages[KEYS_LAST_PAGES]; /* the first page of each log's last listing, indexed by log id */
	struct visits *visits;
	struct sightings sightings;
	uint64_t touched_node, touched_size;         /* what the toucher's current task was told (sizes.c) */
	struct wait_queue sizings;                   /* opens that wait for the toucher, oldest first */
	struct wait_queue turns;                     /* opens that are to be retried (turns.c), oldest first */
	TAILQ_HEAD(key_files, key_file) overdue;     /* closed files whose commit awaits a retry, oldest first */
	TAILQ_HEAD(key_changes, key_change) changes; /* sent and not yet answered, oldest first */
	uint64_t change_count;                       /* keys whose changes have ended so far */
	struct key_caller callers[KEYS_CALLERS];     /* indexed by pid */
	struct key_own {
		uint64_t end; /* the record's offset plus one; 0: unused */
		uint32_t log;
		bool late;
	} own[KEYS_OWN_COUNT]; /* the records that this mount has recently written, indexed by offset */
	struct key_ended {
		uint64_t hash;    /* of the key */
		uint64_t version; /* UINT64_MAX after a failure, which may reveal another writer's change */
	} ended[KEYS_OWN_COUNT];  /* the latest changes, indexed by change_count */
};

static inline struct service_bytes keys_key(const struct service_key_name *name)
{
	return (struct service_bytes){name->key, name->size};
}

static inline pid_t keys_pid(fuse_req_t req)
{
	return fuse_req_ctx(req)->pid;
}

/* ---- nodes.c ---- */

/* Inode numbers show this hash and a hand-over saves it, so it uses no secret and must never change. */
uint64_t keys_hash(uint32_t log, struct service_bytes key);
/* Like keys_hash, but also covers the condition in a name KEY@VERSION. */
uint64_t keys_hash_name(uint32_t log, const struct service_key_name *name);
/* Returns NULL if the node was evicted or freed, or lost in a crash. */
struct key_node *nodes_find(const struct fs *fs, uint64_t id);
/* Iterates over a key's nodes, those of KEY@VERSION included. `after` is NULL at first; returns NULL at the end. */
struct key_node *nodes_next(const struct fs *fs, uint32_t log, struct service_bytes key, const struct key_node *after);
/* Creates a node that is not open, and that the kernel does not know yet. NULL: no memory. */
struct key_node *nodes_add(struct fs *fs, uint32_t log, const struct service_key_name *name);
void nodes_name(const struct key_node *node, struct service_key_name *name);
int nodes_rename(struct fs *fs, struct key_node *node, const struct service_key_name *name);
/* Moves the node to the end of a list. If that is full, evicts an old node. */
void nodes_move(struct fs *fs, struct key_node *node, enum key_list list);
/* Moves a node to the list that fits its open files, or frees it if nothing refers to it. Skips temporary files. */
void nodes_tidy(struct fs *fs, struct key_node *node);
/* Resizes a buffer, padding with zeros, and charges its memory to the user's quota. -EMSGSIZE, -ENOMEM. */
int nodes_resize(struct fs *fs, struct buffer *content, struct pools_charge *charge, uint64_t size);
int nodes_fill(struct fs *fs, struct buffer *content, struct pools_charge *charge, const void *data, size_t size);
/* Fills an empty buffer with bytes from the previous process, even if that exceeds the user's quota. */
int nodes_restore(struct fs *fs, struct buffer *content, struct pools_charge *charge, const void *data, size_t size);
void nodes_empty(struct fs *fs, struct buffer *content, struct pools_charge *charge);
/* Passes load() the bytes that the previous process has saved under that tag (mount/keep.h), if there are any. */
int nodes_load_bytes(struct fs *fs, uint32_t mark, int (*load)(struct fs *fs, const char *bytes, size_t size));

/* ---- calls.c ---- */

/* A kernel request that waits for the read of a key or a listing, or for one of this mount's changes. */
struct key_query {
	struct wait wait;
	struct service_read read; /* if read.key is not set, the key in `name` is read */
	/* Must answer req, which is not NULL. status is the read's; or -EMEDIUMTYPE if the log is not compacted, or
	 * -EACCES if the caller may not read keys. */
	void (*answered)(struct fs *fs, fuse_req_t req, struct key_query *query, int status);
	struct handle *handle; /* an open file that this holds a reference to, or NULL */
	struct service_key_name name;
	struct fuse_file_info file;
	uint64_t node;      /* a node's id, for answered() */
	uint64_t number;    /* any argument for answered() */
	size_t size;        /* of a listing's reply, for answered() */
	bool may_consume;   /* the caller has the right to read keys */
	bool copies;        /* copy the current kernel request, so that answered() can replay it */
	bool accepts_stale; /* without a leader, use the last known state, and clear read.fresh */
	uint64_t change_count; /* for answered(): keys.change_count when the read was sent */
	/* Private. */
	bool reads;    /* false: it only waits for a change */
	bool repeated; /* this is the second try, with read.fresh inverted */
	char key[];
};

/* A write, removal or rename of a key, until the service has answered. It is freed after answered(). */
struct key_change {
	struct wait wait;
	struct service_key_change change; /* calls_change sets its keys from `name` and `to` */
	/* Called with the outcome. Must answer req, unless that is NULL. */
	void (*answered)(struct fs *fs, fuse_req_t req, struct key_change *change, int status);
	struct handle *handle; /* an open file that this holds a reference to, or NULL */
	struct service_key_name name, to;
	struct sighting *seen[2];   /* of `name` and `to`, or NULL; freed with the change */
	uint64_t node;              /* the id of the changed node, for answered() */
	uint64_t replaced;          /* the id of the temporary file that a rename replaces, or 0 */
	bool late;                  /* its system call has already returned, so reads on this mount wait for it */
	bool is_promised;           /* a close(2) has already reported success for this content */
	struct late order;          /* holds back later requests (fs/late.h), if `late` without a handle */
	struct pools_charge charge; /* the value's memory, unless the open file is charged for it */
	/* Private. */
	struct wait_queue waiting; /* key_queries that continue after this change */
	TAILQ_ENTRY(key_change) link;
	char value[];
};

static inline bool keys_is_blind(int status)
{
	return status == -EMEDIUMTYPE || status == -EACCES;
}

static inline bool keys_is_outage(int status)
{
	return status == -EHOSTUNREACH || status == -ETIMEDOUT;
}

/* Whether a change was refused for a temporary reason, so that a retry may succeed. */
static inline bool keys_may_pass(int status)
{
	return status == -EHOSTUNREACH || status == -ENOSPC || status == -EDQUOT || status == -ENOMEM;
}

/* Starts the read in `question`, which it copies. answered() is called now or later, unless the requester dies. */
void calls_ask(struct fs *fs, fuse_req_t req, const struct key_query *question);
/* Translates a read's status for answered(). A caller without the right to read must not learn if the key exists. */
int calls_outcome(const struct fs *fs, const struct key_query *query, int status);
/* Whether this mount may have changed the key after an answer with that as_of, which has all changes before
 * `change_count`. A change that is still under way counts if its system call has returned. */
bool calls_changed(const struct fs *fs, uint32_t log, struct service_bytes key, uint64_t change_count, uint64_t as_of);
/* Like calls_ask, but reads nothing: calls answered() once `change` has ended, or at once if that is NULL. */
void calls_wait(struct fs *fs, fuse_req_t req, const struct key_query *question, struct key_change *change);
/* Allocates a change with a copy of the value, to fill in and pass to calls_change. NULL: no memory. */
struct key_change *calls_prepare(enum service_key_action action, uint32_t log, const void *value, size_t size);
/* Sends the change to the service, and takes ownership of it. answered() is called now or later. */
void calls_change(struct fs *fs, fuse_req_t req, struct key_change *change);
/* Returns -ENOLCK if the cluster has taken back this mount's lock on the key, which forbids changes; else 0. */
int calls_check_lock(struct fs *fs, uint32_t log, struct service_bytes key);
/* Reports a failure in the event key_failed and in status/errors. If reason is NULL, the error's own text is used. */
void calls_report(struct fs *fs, uint32_t log, struct service_bytes key, uid_t uid, int error,
                  const char *reason);

/* ---- names.c ---- */

/* Returns the entry of the calling thread's process, or NULL. With `update` it creates or renews the entry. */
struct key_caller *names_caller(struct fs *fs, pid_t caller, bool update);
/* If lookups would hide the name that the caller has just written, lets its process find it for a while. */
void names_note_written(struct fs *fs, fuse_req_t req, const struct key_node *node, bool blind, size_t size);
/* Returns the file that the caller or one of its ancestors has open for writing under that name, or NULL. */
struct key_file *names_draft(const struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* Returns the node's open file that the caller's process has opened, or has inherited for writing; else NULL. */
struct key_file *names_own_file(const struct key_node *node, fuse_req_t req);
/* Returns the open file whose size and version the node shows, or NULL. If its files differ, prefers the caller's. */
struct key_file *names_file(const struct key_node *node, fuse_req_t req);
/* Whether the principal may read the log's keys. A refusal raises no event. */
bool names_may_consume(const struct fs *fs, struct auth_principal principal, uint32_t log);
/* Returns the version, time and size from the read of one key. After an error the version is "none". */
struct key_stamp names_stamp(const struct service_read *read, int status);
/* Returns the st_ino for a key's keys_hash and its node's generation (visits.h). */
uint64_t names_ino(uint64_t hash, uint32_t generation);
/* Notes that the kernel gets the node's st_ino. A rename changes that number, but /proc shows the old one until the
 * kernel has processed the new attributes. So each file that is open for writing remembers the last two. */
void names_note_ino(const struct key_node *node);
void names_lookup(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* Why the caller does not find a key that may well have been written; or NULL. */
const char *names_why_hidden(const struct fs *fs, struct auth_principal caller, uint32_t log,
                             const struct service_key_name *name);
/* As reply_refusal_of, for the name of a key. */
void names_refuse(fuse_req_t req, const struct service_key_name *name, int error, const char *cause);
/* The two ways to finish that lookup: ask the leader, or answer with a version from a listing. */
void names_ask(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
void names_reply_listed(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name,
                        struct key_stamp stamp);
/* Gives the attributes of a node, as seen through an open file, which may be NULL. */
void names_attr(const struct fs *fs, const struct key_node *node, struct key_file *file, struct stat *attr);
/* Like names_attr, but with the owner that this caller is to see (tree_own). */
void names_own_attr(const struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file,
                    struct stat *attr);
/* Answers the request with the node's attributes as they are known now. */
void names_reply_attr(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file);
/* Answers stat(2). A node that is not open is first refreshed from the leader, unless a lookup has just done that. */
void names_stat(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file);

/* ---- folder.c ---- */

void folder_keys_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info);
void folder_keys_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                      const struct fuse_file_info *info);
/* If the caller is listing the folder, takes its lookup over and returns true. It must have the right to read. */
bool folder_keys_look_up(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);

/* ---- open.c ---- */

/* The arguments of an open or a create, once the key has been read. */
struct opening {
	struct key_node *node;
	int flags;
	struct key_stamp stamp;
	const void *value; /* stamp.size bytes */
	uint64_t log_end;  /* as in struct key_file */
	uint64_t expected;
	bool creates; /* the request is a create, not an open */
	bool blind;   /* the opener cannot read keys */
};

bool open_writes(int flags);
void open_key(struct fs *fs, fuse_req_t req, uint64_t id, struct fuse_file_info *info);
/* Returns 0, or an error if the caller could not commit the key: /proc hides it, or the key's lock was lost. */
int open_check_writer(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* Makes the question read as much of the key as an open with question->file.flags needs. */
void open_prepare(struct fs *fs, fuse_req_t req, uint32_t log, struct key_query *question);
struct opening open_of(const struct key_query *query, int status, bool creates);
/* Returns 0 if the result of the key's read allows the open, or else the error. */
int open_check(const struct key_query *query, const struct opening *opening, int status);
/* Creates the open file. On failure answers the request and returns NULL; the node may then be freed. */
struct key_file *open_begin(struct fs *fs, fuse_req_t req, const struct opening *opening);
/* Answers an open or a create with the file. The kernel takes over one reference to its handle. */
void open_reply(struct fs *fs, fuse_req_t req, struct key_file *file, bool creates);

/* ---- turns.c ---- */

/* Answers an open of the node with ESTALE, once the earlier retries of its key have reached their opens. */
void turns_refuse(struct fs *fs, fuse_req_t req, const struct key_node *node);
/* Notes the arrival of an open, which ends its thread's turn. */
void turns_note_open(struct fs *fs, fuse_req_t req, const struct key_node *node);

/* ---- sizes.c ---- */

/* Whether a lookup may give the node this size now. */
bool sizes_allow(const struct fs *fs, const struct key_node *node, uint64_t size);
/* Call before a request other than a lookup gives the node this size. */
void sizes_note(struct key_node *node, uint64_t size);
/* Answers an open as open_reply does, once the kernel has the file's size. */
void sizes_open(struct fs *fs, fuse_req_t req, struct key_file *file);

/* ---- create.c ---- */

void create_key(struct fs *fs, fuse_req_t req, uint64_t folder, const struct service_key_name *name, mode_t mode,
                struct fuse_file_info *info);
/* If a request for the node's attributes completes an O_EXCL open, takes the request over and returns true. */
bool create_claim(struct fs *fs, fuse_req_t req, const struct key_node *node);

/* ---- write.c ---- */

void write_key(struct fs *fs, const struct write *write);
/* Serve truncate(2) and touch, and reply with the attributes. `file` is the caller's writable open file, or NULL. */
void write_truncate(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file, uint64_t size);
void write_touch(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file);

/* ---- lock.c ---- */

void lock_key(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, int operation);
/* Like calls_ask for the key of the open file question->handle, which has just got its flock(2) or O_EXCL lock. The
 * grant usually spares the question to the leader. Returns false, and does nothing, if the file's stamp is current. */
bool lock_ask(struct fs *fs, fuse_req_t req, struct key_query *question, bool creation);

/* ---- close.c ---- */

/* Whether the closing process must first be probed in /proc. Fills in the inode numbers to search for. */
bool close_asks(const struct key_file *file, struct probe_question *question);
/* Serves a close, fsync or release: commits the file's changes if they are complete, and answers the request. */
void close_key(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, enum draft_end end);
/* Commits a file that has changes and no commit under way. req may be NULL. late: its close(2) has returned. */
void close_commit(struct fs *fs, fuse_req_t req, struct key_file *file, bool late);

/* ---- overdue.c ---- */

/* Schedules a retry, if possible, of a commit that was refused after close(2) had succeeded. Returns whether it did. */
bool overdue_takes(struct key_file *file, const struct key_change *change, int status);
/* Schedules another commit of a closed file that has changes. Takes over one reference to its handle. */
void overdue_add(struct key_file *file);
bool overdue_has(const struct key_file *file);
void overdue_forget(struct key_file *file);
/* Retries all refused commits now, for the last time. */
void overdue_drain(struct fs *fs);
/* Retries the log's refused commits now, so that a newer file does not overtake them. */
void overdue_hurry(struct fs *fs, uint32_t log);

/* ---- move.c ---- */

struct fuse_in_header;

/* Whether the caller has unlinked the name, but the removal is deferred. Its O_EXCL then replaces the key. */
bool move_hides(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* Notes an open. One for writing cancels the caller's deferred removal of the same name. */
void move_opened(struct key_file *file, fuse_req_t req);
/* Whether move_absence will need the caller of this lookup to be probed in /proc. */
bool move_lookup_asks(const struct fs *fs, const struct fuse_in_header *head);
/* Returns the error for a lookup whose caller cannot read keys, or whose name has a condition (KEY@VERSION). */
int move_absence(const struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
void move_unlink(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
void move_rename(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *from,
                 const struct service_key_name *to, bool replaces);

/* ---- temporary.c ---- */

enum temporary_kind {
	TEMPORARY_NO,
	TEMPORARY_YES,
	TEMPORARY_EDITORS, /* an editor's swap or backup file */
	TEMPORARY_PROBE,   /* vim's test file. If it can be created, vim renames the key away while saving */
};
/* Decides whether a new file is temporary, and so stays in memory. blind: the caller cannot read keys. */
enum temporary_kind temporary_judge(pid_t caller, const struct service_key_name *name, int flags, mode_t mode,
                                    bool blind);
/* Whether the name (*.tmp, *.part) makes a file temporary if its creator cannot read keys. */
bool temporary_is_name(const struct service_key_name *name);
/* Makes a new node a temporary file. -ENFILE. */
int temporary_begin(struct fs *fs, struct key_node *node, struct auth_principal creator, bool blind,
                    enum temporary_kind kind);
/* Unlinks a temporary file. Its open files keep the content. The node may be freed. */
void temporary_remove(struct fs *fs, struct key_node *node);
bool temporary_is_visible(const struct key_node *node, uid_t uid);
/* Returns the temporary file of that name that the caller can see, or NULL. */
struct key_node *temporary_find(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* Whether an open file of the node has writes that are neither synced nor closed. */
bool temporary_is_incomplete(const struct key_node *node);
/* Starts the timer that appends abandoned temporary files to their logs. It runs while any temporary file exists. */
void temporary_review(struct fs *fs);
/* Appends all temporary files without unfinished writes to their logs, before the mount ends. */
void temporary_drain(struct fs *fs);

#endif
