/* keep: the state that another process needs to take over a mount. It lives in a memfd, which the next process inherits
 * together with the kernel's connection.
 *
 * State of a fixed size is updated in place, so it also survives a crash. The rest, such as the text of an unfinished
 * line, is appended at a clean exit. The bytes are in host order, and trusted: no other process can open the file. */
#ifndef CLOG_FS_MOUNT_KEEP_H
#define CLOG_FS_MOUNT_KEEP_H

#include "fs/mount/format.h"

#include <stddef.h>
#include <stdint.h>

#define KEEP_VERSION 1u             /* version of these structs; a mount with another version is not taken over */
#define KEEP_FILES_MAX (256u << 10) /* limit on open files (pools.h), and the slots that all versions know */
#define KEEP_SLOTS_MAX (448U << 10) /* slots with KEEP_EXTENDED: for the reserve of open files, locks and the like */
#define KEEP_TABLES_MAX 16U         /* slots that a hand-over takes for its tables (keep_put) */
#define KEEP_OTHERS_MAX (33U << 10) /* slots that no pool counts: those tables, and watched files */
#define KEEP_REQUEST_SIZE 256u      /* bytes reserved for the FUSE_INIT request, and for its answer */
#define KEEP_PATH_SIZE 4096u
/* Limit on windows (ranges of node numbers for huge offsets, node.h) in a mount's life. Further ones give EOVERFLOW. */
#define KEEP_WINDOWS_MAX (1u << 20)
/* A bit in keep_head.version, set once a table of windows (node.h) follows the files. Until then, a clogd that knows
 * only one log can take over. */
#define KEEP_WINDOWED 0x100u
/* A bit in keep_head.version, set while there is room for KEEP_SLOTS_MAX slots before the windows. clogd 0.5.0 then
 * cannot take over, so only a mount that needs more than KEEP_FILES_MAX slots sets it, and keep_fit clears it again. */
#define KEEP_EXTENDED 0x200U
/* Bits of keep_head.flags: mount options that a hand-over cannot change. */
#define KEEP_ALLOW_OTHER 1u
#define KEEP_READ_ONLY 2u
/* Tags for keep_file.dirty when type is 0: the slot is not an open file. A version that does not know a tag treats the
 * slot as free. This one marks a node that may have inotify watchers (fs/inotify/). */
#define KEEP_WATCHED 0x77617463u
/* Tags a slot that tracks an open stream (files/stream_inode.h). */
#define KEEP_STREAM 0x7374726du
/* Tags a slot that points to the saved table of keys/nodes.c. */
#define KEEP_KEYS 0x6b657973u
/* Tags a slot that points to the saved table of keys/visits.c. */
#define KEEP_VISITS 0x76697369u
/* Tags a slot that points to the saved copies of mapped files (files/mapped.c). */
#define KEEP_MAPPED 0x6d617070U
/* Tag slots that point to the saved tables of caller/writers.c and caller/movers.c. */
#define KEEP_STARTERS 0x73747274u
#define KEEP_MOVERS 0x6d6f7665u
/* Tag slots that hold a flock(2) lock, and a piece of a lock's key (locks/flock_keep.c). */
#define KEEP_LOCK 0x6c6f636bu
#define KEEP_LOCK_KEY 0x6c6b6579u
#define KEEP_LOCK_PIECES 5u
/* Tags a slot that points to the names that fs/inotify/saved.c has saved. */
#define KEEP_ENTRIES 0x656e7472u
/* Tags a slot that points to the removed access list that files/acl.c has saved. */
#define KEEP_ACL 0x61636c72U

/* The text that a read of an open `append` or `lines` returns: it describes the last acknowledged write. */
struct acknowledgement {
	char text[36];
	uint32_t size, cursor;
	uint32_t before;   /* the cursor before the last read, in case the kernel resends that after a crash */
	uint64_t answered; /* the FUSE request number of the last read */
};
FORMAT(acknowledgement, 56, AT(text, 0) && AT(size, 36) && AT(cursor, 40) && AT(before, 44) && AT(answered, 48));

/* What a clean exit saves of an open `lines` or `buffered`. The bytes of the unfinished line follow it. */
struct keep_lines {
	uint64_t untold_size;
	int32_t untold;
	uint16_t goes_on, dropping;
};
FORMAT(keep_lines, 16, AT(untold_size, 0) && AT(untold, 8) && AT(goes_on, 12) && AT(dropping, 14));

/* An open `buffered`. 0.6.0 serves it as `lines`, and writes the text of an acknowledgement over the first 32 bytes. */
struct keep_buffered {
	uint64_t lines; /* that a crash would lose, an unfinished one included */
	char unused[24];
	bool has_lost;    /* no fsync or close may succeed any more */
	bool is_mid_line; /* the last write did not end in a newline */
	bool is_denied;   /* the last batch was refused for good. Until one succeeds, each write waits for its own */
	bool is_released; /* only its queued lines keep the slot */
};
FORMAT(keep_buffered, 40,
       AT(lines, 0) && AT(has_lost, 32) && AT(is_mid_line, 33) && AT(is_denied, 34) && AT(is_released, 35));

/* The position of an open readers/NAME/follow. */
struct keep_reader {
	uint64_t token, grant; /* of its lease on the reader (service_hold); the offsets are valid for this grant */
	uint64_t handled;      /* records below this are acknowledged; from here to `offset` they are only delivered */
	uint64_t offset;       /* the next record to deliver */
	uint32_t taken;        /* bytes to skip from the start of that record; after a seek, may exceed its size */
	/* For every kind of follow: the position before the last answered read, and that read's request number. The
	 * position advances before the answer is sent, and is restored if the kernel resends the read after a crash. */
	uint32_t taken_before;
	uint64_t before, answered;
};
FORMAT(keep_reader, 56, AT(token, 0) && AT(grant, 8) && AT(handled, 16) && AT(offset, 24) && AT(taken, 32) &&
       AT(taken_before, 36) && AT(before, 40) && AT(answered, 48));

/* The state of a worker's open `take` or `pending` file (jobs/job.h). */
struct keep_job {
	uint64_t token; /* identifies its service_take or service_hold */
	union {
		uint64_t grant;   /* for `pending`: the grant of its lease on the reader */
		uint64_t handler; /* for `take`: the pid of the job's handler, or 0 (jobs/job_callers.c) */
	};
	uint64_t offset, end; /* the file's first record; for `pending`, also the log's end at the open */
	uint64_t size;        /* the file's size in bytes */
	uint64_t furthest;    /* the highest file position that a read has reached */
	uint32_t attempt, flags;
};
FORMAT(keep_job, 56, AT(token, 0) && AT(grant, 8) && AT(handler, 8) && AT(offset, 16) && AT(end, 24) && AT(size, 32) &&
       AT(furthest, 40) && AT(attempt, 48) && AT(flags, 52));

/* In one open job file, the positions from begin to end are `size` bytes higher than those in the job's records. */
struct keep_shift {
	uint64_t begin, end, size;
};
FORMAT(keep_shift, 24, AT(begin, 0) && AT(end, 8) && AT(size, 16));

/* An open stream. */
struct keep_stream {
	uint64_t handle; /* the file handle (fh) that the kernel uses for it */
	uint64_t inode;  /* the inode number that the opening process sees */
	uint32_t pid;
	/* clogd 0.4.0 leaves the following fields 0. */
	uint32_t use;       /* enum stream_use */
	uint64_t read_end;  /* file position where the last read ended; 0: no read yet */
	uint64_t size;      /* the file size last reported to the process */
	uint32_t announced; /* getattr requests still expected because of the process's lookups and opens */
};
FORMAT(keep_stream, 48, AT(handle, 0) && AT(inode, 8) && AT(pid, 16) && AT(use, 20) && AT(read_end, 24) &&
       AT(size, 32) && AT(announced, 40));

enum keep_lock_state {
	KEEP_LOCK_OVER, /* the lock was not granted yet, or its file was closed: the next process releases it */
	KEEP_LOCK_HELD,
	KEEP_LOCK_LOST,
};

/* A flock(2) lock. Its keep_file has the node (0 for a key), the user in `opener`, and the lock owner in `value`. */
struct keep_lock {
	uint64_t token, grant, since_ns;   /* copied from its service_lock */
	uint32_t pieces[KEEP_LOCK_PIECES]; /* the numbers of the keep_file slots that store the key's name */
	uint32_t log, pid;
	uint8_t key_size;
	uint8_t mode;  /* enum service_lock_mode */
	uint8_t state; /* enum keep_lock_state */
	bool local : 1;
	bool unlisted : 1; /* 0.5.0 leaves the lock out of `locks` */
	bool broken : 1;
};
FORMAT(keep_lock, 56, AT(token, 0) && AT(grant, 8) && AT(since_ns, 16) && AT(pieces, 24) && AT(log, 44) &&
       AT(pid, 48) && AT(key_size, 52) && AT(mode, 53) && AT(state, 54));

/* Further state of an open file in keys/. clogd 0.5.0 leaves it zeroed. */
struct keep_key {
	uint64_t shown_inos[2]; /* inode numbers that callers have seen for the file (names_note_ino) */
	bool is_outdated;       /* the file has appended to another writer's value, which its own content lacks */
	bool was_read_only;     /* none of its opens, from its creation on, could write or truncate */
	bool is_unclaimed;      /* it was created with O_EXCL, and has not asked for the lock on its name yet */
	bool makes_empty;       /* once it has that lock, it stores an empty value */
};
FORMAT(keep_key, 24,
       AT(shown_inos, 0) && AT(is_outdated, 16) && AT(was_read_only, 17) && AT(is_unclaimed, 18) &&
               AT(makes_empty, 19));

/* An open file of spool/. Its keep_file has the queue's number in `value`, and in `dirty` whether a sync has failed. */
struct keep_spool {
	uint64_t request; /* the FUSE number of its open, and then of the last write that came as a request */
	uint64_t begin;   /* the queue's size before that write */
	int32_t backing;  /* the kernel's id of its node's backing file, for passthrough; 0: none */
	/* clogd 0.8.0 leaves the following fields 0. */
	bool is_guest; /* the backing file is not its own queue */
	uint64_t home; /* the node of its name (spool/views.h) */
};
FORMAT(keep_spool, 32, AT(request, 0) && AT(begin, 8) && AT(backing, 16) && AT(is_guest, 20) && AT(home, 24));

/* A file since/FROM..UNTIL. */
struct keep_period {
	uint64_t stream; /* the node of since/FROM, which has the log and the position of the first byte */
	uint64_t size;
	uint64_t inode;
	uint64_t time_ns; /* its mtime */
};
FORMAT(keep_period, 32, AT(stream, 0) && AT(size, 8) && AT(inode, 16) && AT(time_ns, 24));

/* The slot of an open file. The file handle that the kernel knows is derived from the slot's index. */
struct keep_file {
	uint32_t type; /* enum handle_kind; 0: the slot is free, or `dirty` has a tag such as KEEP_STREAM */
	union {
		/* lines, buffered: a crash would lose bytes; claim: it was written to; draft: text is not applied */
		uint32_t dirty;
		uint32_t pid; /* of the process that opened a reader's follow, take or pending */
	};
	uint64_t node;
	uint64_t opener; /* the user who opened the file, encoded by access_pack */
	/* follow: position in the stream (a reader's: in the file); claim: the offset; draft: flags (files/draft.h) */
	uint64_t value;
	union {
		uint64_t rest;   /* where the bytes are that the last process saved for it at its exit */
		uint64_t poller; /* follow only: the kernel's poll handle (raw_poller) while a program polls */
	};
	union {
		uint64_t rest_size;
		uint64_t answer_position; /* a reader's follow: where its last answer began, for a seek back */
		uint64_t counted;         /* pending: the file position up to which `ok` has acknowledged */
	};
	union {
		struct acknowledgement acknowledgement;
		struct keep_buffered buffered;
		struct keep_reader reader;
		struct keep_job job;
		struct keep_shift shift;
		struct keep_stream stream;
		struct keep_lock lock;
		struct keep_key key;
		struct keep_spool spool;
		struct keep_period period;
		char lock_key[sizeof(struct acknowledgement)];
	};
};
FORMAT(keep_file, 104, AT(type, 0) && AT(dirty, 4) && AT(node, 8) && AT(opener, 16) && AT(value, 24) && AT(rest, 32) &&
       AT(rest_size, 40) && AT(acknowledgement, 48));

struct keep_head {
	char magic[8];
	uint32_t version;
	uint32_t file_end;              /* slots from this index on have never been used */
	uint64_t lookups;               /* counter for the fresh node that each lookup of append or lines gets */
	uint64_t end;                   /* end of the bytes that keep_add has appended */
	uint64_t waiting, waiting_size; /* position and size of the saved raw requests that were waiting */
	uint32_t ended;                 /* the previous process exited cleanly, and saved everything */
	uint32_t flags;                 /* KEEP_ALLOW_OTHER, KEEP_READ_ONLY */
	uint32_t made, guarded, placed; /* as in struct folder */
	uint32_t init_size, answer_size;
	char init[KEEP_REQUEST_SIZE - 2 * sizeof(uint32_t)]; /* the kernel's FUSE_INIT request, with its capabilities */
	uint32_t has_passthrough;       /* the answer has asked for it, which only a mount with a spool does */
	uint32_t sends_flock;           /* the kernel passes flock(2) to us; 0 if 0.4.0 or older has mounted */
	char answer[KEEP_REQUEST_SIZE]; /* our answer to FUSE_INIT, which applies for the life of the mount */
	char asked[KEEP_PATH_SIZE];     /* the mount point, as the options spell it */
	char path[KEEP_PATH_SIZE];      /* the mount point's resolved path */
};
static_assert(KEEP_FILES_MAX == 262144 && KEEP_WINDOWS_MAX == 1048576, "other versions map these tables");
FORMAT(keep_head, 8784, AT(magic, 0) && AT(version, 8) && AT(file_end, 12) && AT(lookups, 16) && AT(end, 24) &&
       AT(waiting, 32) && AT(waiting_size, 40) && AT(ended, 48) && AT(flags, 52) && AT(made, 56) && AT(guarded, 60) &&
       AT(placed, 64) && AT(init_size, 68) && AT(answer_size, 72) && AT(init, 76) && AT(has_passthrough, 324) &&
       AT(sends_flock, 328) && AT(answer, 332) && AT(asked, 588) && AT(path, 4684));

struct keep {
	int fd;                 /* -1: closed */
	struct keep_head *head; /* `head` and `files` point into the shared mapping of fd */
	struct keep_file *files;
	uint64_t *windows; /* a hash table whose keys are never moved or removed; 0: a free entry */
	/* The slots below KEEP_FILES_MAX, and the others. */
	struct keep_range {
		uint32_t free; /* the first free slot's number plus one; 0: none is free below file_end */
		uint32_t used; /* slots in use */
	} low, high;
};

/* Creates an empty hand-over state in a new memfd. Fails with -ENOMEM, -EMFILE and the like. */
int keep_create(struct keep *keep);
/* Maps the hand-over state that another process has left, and takes ownership of fd on success. Returns -EPROTO if the
 * file has another version, or is not such a state. */
int keep_open(struct keep *keep, int fd);
/* Discards the bytes that the previous process appended with keep_add. Call it once they have been read. */
void keep_clear(struct keep *keep);
/* Prepares a hand-over, before any keep_add: makes room for its tables, or returns to the layout that all versions know
 * if that has enough. */
void keep_fit(struct keep *keep);
/* Unmaps the state and closes its descriptor. The memfd survives while another descriptor of it is open. */
void keep_close(struct keep *keep);

/* keep_take allocates a zeroed slot for an open file, or returns -ENFILE. keep_give frees the slot. */
int keep_take(struct keep *keep, uint32_t *number);
void keep_give(struct keep *keep, uint32_t number);

/* Sets *place, a follow's read position, to `to` for the answer to that request. Saves the old one for keep_retract. */
void keep_advance(struct keep_file *file, uint64_t *place, uint64_t request, uint64_t to, uint32_t taken);
/* Undoes the last keep_advance if it was made for this request number. Returns whether it was. */
bool keep_retract(struct keep_file *file, uint64_t *place, uint64_t request);

/* Sets *index to that of a non-zero key in keep->windows, and adds the key if it is new. Not allowed while bytes from
 * keep_add are stored. Returns -EOVERFLOW if the table is full. */
int keep_window(struct keep *keep, uint64_t key, uint32_t *index);

/* keep_add appends bytes for the next process, and sets *place to their position. keep_read reads them back, with a NUL
 * after them, into memory that the caller frees. */
int keep_add(struct keep *keep, const void *bytes, size_t size, uint64_t *place);
int keep_read(const struct keep *keep, uint64_t place, uint64_t size, char **bytes);
/* keep_put saves a table for the next process, in a slot tagged `mark`; an empty one takes no slot. keep_fetch reads
 * it, for the caller to free, and frees the slot. *bytes is NULL and *size 0 if there is none, as after a crash. */
int keep_put(struct keep *keep, uint32_t mark, const void *bytes, size_t size);
int keep_fetch(struct keep *keep, uint32_t mark, char **bytes, size_t *size);

#endif
