/* movers: what the mount remembers of the programs that delete a file in order to create it again (PROGRAM_RECREATES).
 *
 * Their removal of a key, or of a file of draft.c, is *held back*: only they find the file gone, and others see the old
 * content until the new one is there. But one that has read such a file is moving it elsewhere, so its removals take
 * effect at once. Each note is about one process, and outlasts a hand-over. */
#ifndef CLOG_FS_CALLER_MOVERS_H
#define CLOG_FS_CALLER_MOVERS_H

#include "fs/private.h"
#include "service/text/key_name.h"

#define MOVERS_MAX 512U /* notes of a mount, divided by quota_is_fair */

struct key_change;

/* The next process gets these numbers. */
enum mover_deed {
	MOVER_READ_KEY, /* these two are forgotten when the process has ended */
	MOVER_READ_DRAFT,
	MOVER_REMOVED_KEY,   /* keys/move.c ends these, */
	MOVER_REMOVED_DRAFT, /* and draft.c these */
	MOVER_COPIES_LIST,   /* any program; see acl.h. Forgotten like a reading */
};

/* What the next process gets. All but the first three fields belong to a removal. */
struct mover_state {
	uint32_t deed; /* enum mover_deed */
	pid_t process; /* 0: of another PID namespace */
	uid_t uid;
	uint32_t log;                 /* of a key */
	uint64_t due_ms;              /* of the loop's clock */
	uint64_t node;                /* of a draft */
	uint64_t version;             /* of the key, at its removal */
	struct service_key_name name; /* of the key */
	bool has_failed;              /* a try to remove the key */
};
FORMAT(service_key_name, 272, AT(version, 0) && AT(size, 8) && AT(key, 12));
FORMAT(mover_state, 320, AT(deed, 0) && AT(process, 4) && AT(uid, 8) && AT(log, 12) && AT(due_ms, 16) && AT(node, 24) &&
       AT(version, 32) && AT(name, 40) && AT(has_failed, 312));

struct mover;
/* Ends a removal that is due (movers_is_due). It is called at each tick until it has removed the note. */
typedef void (*movers_cb)(struct fs *fs, struct mover *mover);

struct mover {
	struct mover_state state;
	const struct key_change *change; /* that removes the key and is under way, or NULL */
	LIST_ENTRY(mover) link;
	struct fs *fs;
	movers_cb on_due;   /* NULL unless it is a removal */
	struct timer timer; /* checks whether the process has ended */
};

/* Whether the caller is such a program, and has no note of that reading. */
bool movers_hold_back(const struct fs *fs, fuse_req_t req, enum mover_deed reading);
/* Notes that the caller reads, if it is such a program and there is room. */
void movers_note_read(struct fs *fs, fuse_req_t req, enum mover_deed reading);
/* Adds a note of the caller's. NULL: no room. */
struct mover *movers_add(struct fs *fs, fuse_req_t req, enum mover_deed deed, movers_cb on_due);
/* Goes through the caller's notes of a deed: `after` is NULL at first, and the result at the end. */
struct mover *movers_next(const struct fs *fs, fuse_req_t req, enum mover_deed deed, const struct mover *after);
void movers_remove(struct mover *mover);
/* Whether a removal has been held back for long enough, or its process has ended. */
bool movers_is_due(const struct mover *mover, uint64_t now_ms);

void movers_clear(struct fs *fs);
int movers_save(struct fs *fs);
/* The callbacks are the on_due of removed keys and of removed drafts. */
int movers_load(struct fs *fs, movers_cb on_key, movers_cb on_draft);

#endif
