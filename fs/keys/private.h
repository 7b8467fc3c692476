/* private: what the files of fs/keys/ share. */
#ifndef CLOG_FS_KEYS_PRIVATE_H
#define CLOG_FS_KEYS_PRIVATE_H

#include "fs/keys/file.h"
#include "fs/keys/keys.h"
#include "fs/keys/visits.h"
#include "fs/locks/locks.h"
#include "service/keys.h"
#include "service/text/key_name.h"

#include <errno.h>

/* Nodes in each of the two lists of idle ones. The oldest is dropped: the kernel looks its name up again, and its
 * watchers get no more events. */
#define KEYS_IDLE_MAX 65536U
/* A log that fills half of such a list displaces no nodes of a log that has at most so many in it. */
#define KEYS_IDLE_FEW 1024U
#define KEYS_TEMPORARY_MAX 2048U          /* files of a mount, divided by quota_is_fair; past that -ENFILE */
#define KEYS_TEMPORARY_MS (3600U * 1000U) /* after its last use, until one is appended */
#define KEYS_CALLER_MS 10000U             /* how long a key_caller holds */
#define KEYS_BUCKETS 32768U
#define KEYS_CALLERS 256U
#define KEYS_OWN_COUNT 1024U
#define KEYS_LAST_PAGES 64U /* logs whose last listing is remembered */

enum key_list {
	KEY_LISTED, /* idle, and only looked up by programs that were listing the folder */
	KEY_NAMED,  /* idle, and so more likely to be watched */
	KEY_OPEN,
	KEY_TEMPORARY, /* open or not */
	KEY_LIST_COUNT
};

/* What the next process gets of a node, besides its key and content. */
struct key_node_state {
	uint64_t id;
	uint64_t lookups;   /* that the kernel has not forgotten */
	uint64_t condition; /* in its name */
	uint64_t used_ms;   /* of a temporary file, by the loop's clock */
	uint64_t creator;   /* of a temporary file (access_pack): other users do not see it */
	struct key_stamp stamp;
	uint32_t log;
	uint32_t list;  /* enum key_list */
	bool blind;     /* its creator was */
	bool of_editor; /* a temporary file that is a swap or backup file */
	bool spoiled;   /* a temporary file that is incomplete */
	bool announced; /* watchers were told that the key exists */
};

struct key_node {
	struct key_node_state state;
	struct visits_node visits;
	uint64_t hash; /* of its log and key */
	char *key;
	uint32_t key_size;
	uid_t owner;           /* that a user was last shown, or 0 */
	bool is_sent;          /* a temporary file that is being appended */
	uint64_t removed_end;  /* watchers were told that the key's versions below this one are gone */
	struct buffer content; /* of a temporary file, and afterwards for as long as that is open */
	struct quota_charge charge;
	LIST_HEAD(, key_file) files;
	LIST_ENTRY(key_node) by_id, by_key;
	TAILQ_ENTRY(key_node) link;
};

/* What a process has done in the last KEYS_CALLER_MS. Names are given by keys_hash_name. */
struct key_caller {
	uint64_t until_ms; /* of the loop's clock */
	uint64_t written;  /* a name that lookups do not find. It finds it, to set its mode or times after the close, */
	uint64_t size;     /* with this size */
	uint64_t deleted;  /* the last name whose removal was held back (move_hides) */
	pid_t process;
	bool has_read;       /* only 0.4.0 sets it: see caller/movers.h */
	uint8_t is_unstored; /* the last commit of the name in `written` has failed */
};

struct keys {
	struct fs *fs;
	struct timer expiry; /* of the next temporary file */
	LIST_HEAD(, key_node) by_id[KEYS_BUCKETS], by_key[KEYS_BUCKETS];
	TAILQ_HEAD(key_nodes, key_node) lists[KEY_LIST_COUNT]; /* oldest first */
	uint32_t counts[KEY_LIST_COUNT];
	uint32_t log_counts[SERVICE_LOG_SLOTS][KEY_LIST_COUNT];
	LIST_HEAD(, key_folder) folders;
	struct key_page {
		struct buffer keys;
		uint32_t log;
		bool more;
	} last_pages[KEYS_LAST_PAGES]; /* the first page of a log's last listing, by its id */
	struct visits *visits;
	TAILQ_HEAD(key_files, key_file) overdue;     /* oldest first */
	TAILQ_HEAD(key_changes, key_change) changes; /* under way, oldest first */
	uint64_t change_count;                       /* that have ended */
	struct key_caller callers[KEYS_CALLERS];     /* by the process's id */
	struct key_own {
		uint64_t end; /* its offset plus one */
		uint32_t log;
		bool late;
	} own[KEYS_OWN_COUNT]; /* records for keys_is_local, by their offsets */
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

/* Inode numbers show this hash and a hand-over saves it, so it has no key and must never change. */
uint64_t keys_hash(uint32_t log, struct service_bytes key);
/* The same with the name's condition. */
uint64_t keys_hash_name(uint32_t log, const struct service_key_name *name);
/* NULL if it was dropped, or lost in a crash. */
struct key_node *nodes_find(const struct fs *fs, uint64_t id);
/* Goes through the nodes of a key, whatever their conditions: `after` is NULL at first, and the result at the end. */
struct key_node *nodes_next(const struct fs *fs, uint32_t log, struct service_bytes key, const struct key_node *after);
/* Makes an idle node, which the kernel does not know yet. NULL: no memory. */
struct key_node *nodes_add(struct fs *fs, uint32_t log, const struct service_key_name *name);
void nodes_name(const struct key_node *node, struct service_key_name *name);
/* -ENOMEM. */
int nodes_rename(struct fs *fs, struct key_node *node, const struct service_key_name *name);
/* Puts it at the end of a list. */
void nodes_move(struct fs *fs, struct key_node *node, enum key_list list);
/* Puts it in the list that its open files call for, unless it is temporary. Frees it if nobody knows it. */
void nodes_tidy(struct fs *fs, struct key_node *node);
/* Sets the size of a content, adding zeros, and charges its memory. -EMSGSIZE, -ENOMEM. */
int nodes_resize(struct fs *fs, struct buffer *content, struct quota_charge *charge, uint64_t size);
int nodes_fill(struct fs *fs, struct buffer *content, struct quota_charge *charge, const void *data, size_t size);
/* Fills an empty content with what the previous process had, whatever its user's share. */
int nodes_restore(struct fs *fs, struct buffer *content, struct quota_charge *charge, const void *data, size_t size);
void nodes_empty(struct fs *fs, struct buffer *content, struct quota_charge *charge);
/* Passes the table that the last process has left under a mark of keep.h to load(), if there is one. */
int nodes_load_bytes(struct fs *fs, uint32_t mark, int (*load)(struct fs *fs, const char *bytes, size_t size));

/* ---- calls.c ---- */

/* A request that waits for a read by key, or for a change of this mount's. */
struct key_query {
	struct wait wait;
	struct service_read read; /* its key is the name's, unless it is set */
	/* req is not NULL. status is the read's, but -EMEDIUMTYPE or -EACCES for a caller that is blind. */
	void (*answered)(struct fs *fs, fuse_req_t req, struct key_query *query, int status);
	struct handle *handle; /* kept as long as this; may be NULL */
	struct service_key_name name;
	struct fuse_file_info file;
	uint64_t node;
	uint64_t number; /* for answered() */
	size_t size;     /* likewise */
	bool may_consume;
	bool copies;        /* the wait gets a copy of the request at hand, so that answered() can replay it */
	bool accepts_stale; /* without a leader, the last known state will do. read.fresh is then false in the answer */
	/* Private. */
	bool reads;
	bool repeated; /* it is read a second time, the other way */
	char key[];
};

/* A change on its way. It is freed after answered(). */
struct key_change {
	struct wait wait;
	struct service_key_change change; /* its keys are set from the names */
	/* Answers the request, which may be NULL. */
	void (*answered)(struct fs *fs, fuse_req_t req, struct key_change *change, int status);
	struct handle *handle; /* kept as long as this; may be NULL */
	struct service_key_name name, to;
	uint64_t node;              /* for answered() */
	uint64_t replaced;          /* likewise */
	bool late;                  /* its caller's close(2) has returned, so reads on this mount wait for it */
	bool is_promised;           /* its file was KEY_PROMISED */
	struct late order;          /* of a late change that has no handle */
	struct quota_charge charge; /* for the value, unless the handle's content stands for it */
	/* Private. */
	struct wait_queue waiting; /* key_queries that go on after the change */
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

/* Whether a change was refused for a reason that may go away. */
static inline bool keys_may_pass(int status)
{
	return status == -EHOSTUNREACH || status == -ENOSPC || status == -EDQUOT || status == -ENOMEM;
}

/* Reads, with a copy of the question. answered() is called now or later, unless the caller dies. */
void calls_ask(struct fs *fs, fuse_req_t req, const struct key_query *question);
/* The same, but waits for a change instead, unless that is NULL. */
void calls_wait(struct fs *fs, fuse_req_t req, const struct key_query *question, struct key_change *change);
/* Makes a change with a copy of the value, to fill in and start. NULL: no memory. */
struct key_change *calls_prepare(enum service_key_action action, uint32_t log, const void *value, size_t size);
/* answered() is called now or later. */
void calls_change(struct fs *fs, fuse_req_t req, struct key_change *change);
/* -ENOLCK if the mount has lost a lock on the key, and so cannot change it; else 0. */
int calls_check_lock(struct fs *fs, uint32_t log, struct service_bytes key);
/* Raises the event key_failed. reason may be NULL for that of the error. */
void calls_report(struct fs *fs, uint32_t log, struct service_bytes key, uid_t uid, int error,
                  const char *reason);

/* ---- names.c ---- */

/* What is known of the caller's process. With `update` the entry is made or renewed, and never NULL. */
struct key_caller *names_caller(struct fs *fs, pid_t caller, bool update);
/* The caller has written a node. Notes that if lookups would not find its name. */
void names_note_written(struct fs *fs, fuse_req_t req, const struct key_node *node, bool blind, size_t size);
/* The caller's draft of a name, or one that an ancestor of it has opened; else NULL. */
struct key_file *names_draft(const struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* The open file of a node that the caller's process has opened, or a draft that it has inherited; else NULL. */
struct key_file *names_own_file(const struct key_node *node, fuse_req_t req);
/* An open file that stands for the node; NULL if it is idle. It is a guess only if the node's files are mixed. */
struct key_file *names_file(const struct key_node *node, fuse_req_t req);
/* Whether the caller may read a log's keys. No event tells of a refusal. */
bool names_may_consume(const struct fs *fs, struct auth_principal principal, uint32_t log);
/* The version in the answer to a read of one key that ended with 0 or -ENOENT. */
struct key_stamp names_stamp(const struct service_read *read, int status);
/* The st_ino of a key with that keys_hash, in a generation (visits.h). */
uint64_t names_ino(uint64_t hash, uint32_t generation);
/* The kernel is given the node's st_ino. A rename changes that number, but /proc shows the old one until the kernel has
 * taken further attributes. So each draft keeps the last two: the newer may still be on its way. */
void names_note_ino(const struct key_node *node);
void names_lookup(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* Gives the attributes of a node, as seen through an open file, which may be NULL. */
void names_attr(const struct fs *fs, const struct key_node *node, struct key_file *file, struct stat *attr);
/* The same as the caller is to see them (tree_own). */
void names_own_attr(const struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file,
                    struct stat *attr);
/* Answers a question for them. */
void names_reply_attr(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file);
/* The same, but an idle node is first brought up to date, unless a lookup has just done that. */
void names_stat(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file);

/* ---- folder.c ---- */

void folder_keys_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info);
void folder_keys_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                      const struct fuse_file_info *info);
enum key_listing {
	KEY_UNLISTED, /* the caller is not listing the folder */
	KEY_EXPIRED,  /* it is, and its next lookup asks the leader */
	KEY_RECENT,   /* the leader was asked a moment ago, so the member's own state will do */
	KEY_FOUND,    /* and the listing has the key: *stamp is set */
};
enum key_listing folder_keys_find(struct fs *fs, fuse_req_t req, uint32_t log, struct service_bytes key,
                                  struct key_stamp *stamp);

/* ---- open.c ---- */

/* An open whose key has been read. */
struct opening {
	struct key_node *node;
	int flags;
	struct key_stamp stamp;
	const void *value; /* stamp.size bytes */
	uint64_t expected;
	bool creates; /* the request is a create, not an open */
	bool blind;
};

/* Whether an open with these flags may change the key. */
bool open_writes(int flags);
void open_key(struct fs *fs, fuse_req_t req, uint64_t id, struct fuse_file_info *info);
/* Whether the caller could commit the key: 0, or the refusal. */
int open_check_writer(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* Reads the key for an open with the question's flags. */
void open_ask(struct fs *fs, fuse_req_t req, uint32_t log, struct key_query *question);
struct opening open_of(const struct key_query *query, int status, bool creates);
/* Whether the key's state allows the open: 0, or the refusal. */
int open_check(const struct key_query *query, const struct opening *opening, int status);
/* Makes the open file. NULL: the request is answered, and the node may be freed. */
struct key_file *open_begin(struct fs *fs, fuse_req_t req, const struct opening *opening);
/* Answers an open or a create with the file. The kernel takes over one use of its handle. */
void open_reply(struct fs *fs, fuse_req_t req, struct key_file *file, bool creates);

/* ---- create.c ---- */

void create_key(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name, mode_t mode,
                struct fuse_file_info *info);

/* ---- write.c ---- */

void write_key(struct fs *fs, const struct write *write);
/* These go through a draft, which may be NULL, and answer with the attributes. */
void write_truncate(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file, uint64_t size);
void write_touch(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file);

/* ---- lock.c ---- */

/* Answers flock(2). */
void lock_key(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, int operation);

/* ---- close.c ---- */

/* Whether a close needs a probe of its caller. Completes the question. */
bool close_asks(const struct key_file *file, struct probe_question *question);
/* Commits a draft that is complete, and answers the request. */
void close_key(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, enum draft_end end);
/* Commits a draft that has changes and no commit under way. req may be NULL. late: as in struct key_change. */
void close_commit(struct fs *fs, fuse_req_t req, struct key_file *file, bool late);

/* ---- overdue.c ---- */

/* Takes over a file whose late commit was refused, if it can be tried again. Returns whether it has. */
bool overdue_takes(struct key_file *file, const struct key_change *change, int status);
/* Takes over one use of a dirty file that the kernel has released. */
void overdue_add(struct key_file *file);
bool overdue_has(const struct key_file *file);
/* Before the file is freed. */
void overdue_forget(struct key_file *file);
/* Commits all of them, for the last time. */
void overdue_drain(struct fs *fs);
/* Commits those of the log now, ahead of a newer job. */
void overdue_hurry(struct fs *fs, uint32_t log);

/* ---- move.c ---- */

struct fuse_in_header;

/* Whether the caller has removed the name, though others may still find it. Its O_EXCL then replaces the key. */
bool move_hides(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* The caller has opened the file. A draft takes the place of the removal of its name. */
void move_opened(struct key_file *file, fuse_req_t req);
/* Whether the call below needs a probe of the caller of that lookup. */
bool move_lookup_asks(const struct fs *fs, const struct fuse_in_header *head);
/* The error of a lookup that cannot show the caller a key, because it is blind or the name has a condition. */
int move_absence(const struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
void move_unlink(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
void move_rename(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *from,
                 const struct service_key_name *to, bool replaces);

/* ---- temporary.c ---- */

enum temporary_kind {
	TEMPORARY_NO,
	TEMPORARY_YES,
	TEMPORARY_EDITORS, /* a swap or backup file */
	TEMPORARY_PROBE, /* vim tests whether it may move the old file away, which would remove the key for a moment */
};
/* What a file is that the caller creates with these flags and this mode. */
enum temporary_kind temporary_judge(pid_t caller, const struct service_key_name *name, int flags, mode_t mode,
                                    bool blind);
/* Whether the name alone makes a blind caller's file a temporary one. */
bool temporary_is_name(const struct service_key_name *name);
/* Makes a new node a temporary file. -ENFILE. */
int temporary_begin(struct fs *fs, struct key_node *node, struct auth_principal creator, bool blind,
                    enum temporary_kind kind);
/* Removes it: those who have it open keep its content. */
void temporary_remove(struct fs *fs, struct key_node *node);
bool temporary_is_visible(const struct key_node *node, uid_t uid);
/* The caller's temporary file of a name, or NULL. */
struct key_node *temporary_find(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* Whether an open file of the node has writes that are neither synced nor closed. */
bool temporary_is_incomplete(const struct key_node *node);
/* Has the abandoned temporary files appended, from the next tick on and for as long as there are any. */
void temporary_review(struct fs *fs);
/* Appends all that are complete. */
void temporary_drain(struct fs *fs);

#endif
