/* movers: what the mount remembers of the programs that delete a file in order to create it again (PROGRAM_RECREATES).
 *
 * Their removal of a key, or of acl, retention or delivery, is *held back*: only they find the file gone, and others
 * see the old content until the new one is there. But one that has read such a file is moving it elsewhere, so its
 * removals take effect at once. Each note is about one process, and outlasts a hand-over. */
#ifndef CLOG_FS_CALLER_MOVERS_H
#define CLOG_FS_CALLER_MOVERS_H

#include "fs/private.h"
#include "service/text/key_name.h"

/* Notes per mount, shared among its users (pools.h). Without a note, a removal takes effect at once. */
#define MOVERS_MAX 512U

struct key_change;

/* What a process has done. A hand-over saves these numbers, so they must not change. */
enum mover_deed {
	MOVER_READ_KEY, /* the process has read a key; like the next, forgotten when it exits */
	MOVER_READ_DRAFT,
	MOVER_REMOVED_KEY,   /* its removal of a key is delayed; keys/move.c ends the note */
	MOVER_REMOVED_DRAFT, /* its removal of acl, retention or delivery is delayed; draft.c ends the note */
	MOVER_COPIES_LIST,   /* any program that copies a file onto `acl` (acl.h); forgotten when it exits */
};

/* A note about one process, as a hand-over saves it. Only delayed removals use the fields after uid. */
struct mover_state {
	uint32_t deed; /* enum mover_deed */
	pid_t process; /* 0: the process is in another PID namespace */
	uid_t uid;
	uint32_t log;                 /* the log of the removed key */
	uint64_t due_ms;              /* when the delay ends, by the loop's clock */
	uint64_t node;                /* the removed acl, retention or delivery file */
	uint64_t version;             /* the key's version when it was removed */
	struct service_key_name name; /* the removed key */
	bool has_failed;              /* an attempt to commit the key's removal has failed */
};
FORMAT(service_key_name, 272, AT(version, 0) && AT(size, 8) && AT(key, 12));
FORMAT(mover_state, 320, AT(deed, 0) && AT(process, 4) && AT(uid, 8) && AT(log, 12) && AT(due_ms, 16) && AT(node, 24) &&
       AT(version, 32) && AT(name, 40) && AT(has_failed, 312));

struct mover;
/* Finishes a delayed removal that is due (movers_is_due). Called at each tick until it has called movers_remove. */
typedef void (*movers_cb)(struct fs *fs, struct mover *mover);

struct mover {
	struct mover_state state;
	const struct key_change *change; /* the commit that is removing the key now, or NULL */
	LIST_ENTRY(mover) link;
	struct fs *fs;
	struct pools_charge charge;
	movers_cb on_due;   /* NULL unless the note is a delayed removal */
	struct timer timer; /* polls for the exit of the process, and for the end of the delay */
};

/* Whether to delay the caller's removals: it is mv, cp, install or tar, and no `reading` note says it has read. */
bool movers_hold_back(const struct fs *fs, fuse_req_t req, enum mover_deed reading);
/* Notes that the caller has read a file, if it is mv, cp, install or tar. Its removals then take effect at once. */
void movers_note_read(struct fs *fs, fuse_req_t req, enum mover_deed reading);
/* Adds a note about the caller's process. Returns NULL if its user has too many, or there is no memory. */
struct mover *movers_add(struct fs *fs, fuse_req_t req, enum mover_deed deed, movers_cb on_due);
/* Iterates over the caller's notes of one kind. Pass NULL as `after` for the first; returns NULL after the last. */
struct mover *movers_next(const struct fs *fs, fuse_req_t req, enum mover_deed deed, const struct mover *after);
void movers_remove(struct mover *mover);
/* Whether a delayed removal is due: its time is up, or its process has exited and no attempt has failed yet. */
bool movers_is_due(const struct mover *mover, uint64_t now_ms);

void movers_clear(struct fs *fs);
int movers_save(struct fs *fs);
/* Restores the notes after a hand-over. on_key and on_draft finish delayed removals of keys and of settings files. */
int movers_load(struct fs *fs, movers_cb on_key, movers_cb on_draft);

#endif
