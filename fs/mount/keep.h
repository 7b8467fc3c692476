/* keep: what a mount needs to know so that another process can go on serving it. It lies in a file in memory, whose
 * descriptor the next process gets together with the kernel's connection.
 *
 * What is of a fixed size is written here as it changes, so that it holds after a crash, too. The rest, such as the
 * text of an unfinished line, is added by a process that ends in order. The bytes are in this machine's order, and
 * trusted: no other process can open the file. */
#ifndef CLOG_FS_MOUNT_KEEP_H
#define CLOG_FS_MOUNT_KEEP_H

#include "fs/mount/format.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct clog_error;

#define KEEP_VERSION 1u             /* of the structures below; another version's mount is not gone on with */
#define KEEP_FILES_MAX (256u << 10) /* open files of a mount that have a state; past it -ENFILE */
#define KEEP_REQUEST_SIZE 256u      /* bytes of the kernel's first request, and of the answer */
#define KEEP_PATH_SIZE 4096u
#define KEEP_WINDOWS_MAX (1u << 20) /* windows (node.h) in the life of a mount */
/* Set in the version with the first window: their table follows the files. Until then a clogd with one log can take
 * over. */
#define KEEP_WINDOWED 0x100u
/* The mount's options, which hold for its life. */
#define KEEP_ALLOW_OTHER 1u
#define KEEP_READ_ONLY 2u
/* In dirty, with type 0: the keep_file is no open file but a node that may have watchers (fs/inotify/). A version that
 * does not know this takes it for a free one. */
#define KEEP_WATCHED 0x77617463u
/* Likewise: it belongs to files/stream_inode.h. */
#define KEEP_STREAM 0x7374726du
/* Likewise: its rest is the table of keys/nodes.c. */
#define KEEP_KEYS 0x6b657973u
/* Likewise: its rest belongs to keys/visits.c. */
#define KEEP_VISITS 0x76697369u
/* Likewise: its rest is the table of files/mapped.c. */
#define KEEP_MAPPED 0x6d617070U
/* Likewise: its rest is a table of caller/writers.c, or of caller/movers.c. */
#define KEEP_STARTERS 0x73747274u
#define KEEP_MOVERS 0x6d6f7665u
/* Likewise: it is a lock, or a piece of a lock's key (locks/flock_keep.c). */
#define KEEP_LOCK 0x6c6f636bu
#define KEEP_LOCK_KEY 0x6c6b6579u
#define KEEP_LOCK_PIECES 5u
/* Likewise: its rest has the names of fs/inotify/saved.c. */
#define KEEP_ENTRIES 0x656e7472u
/* Likewise: its rest is the removed access list of files/acl.c. */
#define KEEP_ACL 0x61636c72U

/* What a reader of append or lines gets: what was acknowledged last. */
struct acknowledgement {
	char text[36];
	uint32_t size, cursor;
	uint32_t before;   /* the cursor before the last read, which the kernel may send again after a crash, */
	uint64_t answered; /* and that read's number */
};
FORMAT(acknowledgement, 56, AT(text, 0) && AT(size, 36) && AT(cursor, 40) && AT(before, 44) && AT(answered, 48));

/* Where an open follow of a named reader stands. */
struct keep_reader {
	uint64_t token, grant; /* of its service_hold; the rest counts under that grant */
	uint64_t handled;      /* the records below are acknowledged; those from here to offset are in hand */
	uint64_t offset;       /* of the record that is handed out next, */
	uint32_t taken;        /* and the bytes to pass from its start: more than it has, after a seek */
	/* Of any follow: the last read that was answered, and the place before it. The place moves before the answer
	 * goes out, and moves back if the kernel sends that read again after a crash. */
	uint32_t taken_before;
	uint64_t before, answered;
};
FORMAT(keep_reader, 56, AT(token, 0) && AT(grant, 8) && AT(handled, 16) && AT(offset, 24) && AT(taken, 32) &&
       AT(taken_before, 36) && AT(before, 40) && AT(answered, 48));

/* The records of an open take or pending (jobs/job.h). */
struct keep_job {
	uint64_t token; /* of its service_take or service_hold */
	union {
		uint64_t grant;   /* pending: of its hold */
		uint64_t handler; /* take: a pid, or 0; see jobs/job_callers.c */
	};
	uint64_t offset, end;  /* of its first record; for pending, the log's end at the opening */
	uint64_t size;         /* of the file */
	uint64_t furthest;     /* position that a read has reached */
	uint32_t attempt, flags;
};
FORMAT(keep_job, 56, AT(token, 0) && AT(grant, 8) && AT(handler, 8) && AT(offset, 16) && AT(end, 24) && AT(size, 32) &&
       AT(furthest, 40) && AT(attempt, 48) && AT(flags, 52));

/* Of one opening of a job: the positions from begin to end lie `size` bytes past those in the job's records. */
struct keep_shift {
	uint64_t begin, end, size;
};
FORMAT(keep_shift, 24, AT(begin, 0) && AT(end, 8) && AT(size, 16));

/* An open stream. */
struct keep_stream {
	uint64_t handle; /* as the kernel knows it */
	uint64_t inode;  /* that its process sees */
	uint32_t pid;
	/* 0.4.0 leaves the rest 0. */
	uint32_t use;       /* enum stream_use */
	uint64_t read_end;  /* position where the last read has ended; 0: there was none */
	uint64_t size;      /* that its process was told last */
	uint32_t announced; /* questions for attributes that lookups and opens of its process account for */
};
FORMAT(keep_stream, 48, AT(handle, 0) && AT(inode, 8) && AT(pid, 16) && AT(use, 20) && AT(read_end, 24) &&
       AT(size, 32) && AT(announced, 40));

enum keep_lock_state {
	KEEP_LOCK_OVER, /* it was still awaited, or its file was closed: the next process ends it */
	KEEP_LOCK_HELD,
	KEEP_LOCK_LOST,
};

/* A lock. Its keep_file has its node (0 for a key), its user as the opener, and its owner as the value. */
struct keep_lock {
	uint64_t token, grant, since_ns;   /* of its service_lock */
	uint32_t pieces[KEEP_LOCK_PIECES]; /* the numbers of the keep_files with its key */
	uint32_t log, pid;
	uint8_t key_size;
	uint8_t mode;  /* enum service_lock_mode */
	uint8_t state; /* enum keep_lock_state */
	bool local : 1;
	bool unlisted : 1;
};
FORMAT(keep_lock, 56, AT(token, 0) && AT(grant, 8) && AT(since_ns, 16) && AT(pieces, 24) && AT(log, 44) &&
       AT(pid, 48) && AT(key_size, 52) && AT(mode, 53) && AT(state, 54));

/* An open key. 0.5.0 leaves it 0. */
struct keep_key {
	uint64_t shown_inos[2]; /* see names_note_ino */
	bool is_outdated;       /* it has appended to another writer's value, which its own content lacks */
};
FORMAT(keep_key, 24, AT(shown_inos, 0) && AT(is_outdated, 16));

/* An open file. Its place among the others is the number that the kernel knows it by. */
struct keep_file {
	uint32_t type;  /* enum handle_kind; 0: the number is free */
	union {
		/* lines: there is an unfinished line; claim: it was written to; draft: not all is in force */
		uint32_t dirty;
		uint32_t pid; /* of the process that opened a reader's follow, take or pending */
	};
	uint64_t node;
	uint64_t opener;          /* access_pack */
	/* follow: the position in the joined stream, a reader's in the file; claim: the offset; draft: files/draft.h */
	uint64_t value;
	union {
		uint64_t rest;   /* where the bytes are that a process has added at its end */
		uint64_t poller; /* follow, which adds none: raw_poller while somebody waits by poll */
	};
	union {
		uint64_t rest_size;
		uint64_t answer_position; /* a reader's follow: where its last answer began, which may be read again */
		uint64_t counted;         /* pending, which adds none: the position that the last `ok` has reached */
	};
	union {
		struct acknowledgement acknowledgement;
		struct keep_reader reader;
		struct keep_job job;
		struct keep_shift shift;
		struct keep_stream stream;
		struct keep_lock lock;
		struct keep_key key;
		char lock_key[sizeof(struct acknowledgement)];
	};
};
FORMAT(keep_file, 104, AT(type, 0) && AT(dirty, 4) && AT(node, 8) && AT(opener, 16) && AT(value, 24) && AT(rest, 32) &&
       AT(rest_size, 40) && AT(acknowledgement, 48));

struct keep_head {
	char magic[8];
	uint32_t version;
	uint32_t file_end;              /* no file from there on was ever open */
	uint64_t lookups;               /* of append and lines: the number of the next node */
	uint64_t end;                   /* of what was added */
	uint64_t waiting, waiting_size; /* where the requests are that wait, as the kernel sent them */
	uint32_t ended;                 /* the process has ended in order, and added all there is */
	uint32_t flags;                 /* KEEP_ALLOW_OTHER, KEEP_READ_ONLY */
	uint32_t made, guarded, placed; /* as in struct folder */
	uint32_t init_size, answer_size;
	char init[KEEP_REQUEST_SIZE - sizeof(uint32_t)]; /* the kernel's first request, which says what it can do */
	uint32_t sends_flock;           /* the kernel leaves flock(2) to the mount; 0 if 0.4.0 or older has made it */
	char answer[KEEP_REQUEST_SIZE]; /* to the first request: this holds for as long as the mount */
	char asked[KEEP_PATH_SIZE];     /* the mount's folder, as its options name it */
	char path[KEEP_PATH_SIZE];      /* and its true path */
};
_Static_assert(KEEP_FILES_MAX == 262144 && KEEP_WINDOWS_MAX == 1048576, "other versions map these tables");
FORMAT(keep_head, 8784, AT(magic, 0) && AT(version, 8) && AT(file_end, 12) && AT(lookups, 16) && AT(end, 24) &&
       AT(waiting, 32) && AT(waiting_size, 40) && AT(ended, 48) && AT(flags, 52) && AT(made, 56) && AT(guarded, 60) &&
       AT(placed, 64) && AT(init_size, 68) && AT(answer_size, 72) && AT(init, 76) && AT(sends_flock, 328) &&
       AT(answer, 332) && AT(asked, 588) && AT(path, 4684));

struct keep {
	int fd;                 /* -1: closed */
	struct keep_head *head; /* mapped, as the next is */
	struct keep_file *files;
	uint64_t *windows; /* a hash table whose keys never move or go; 0: free */
	uint32_t free; /* a file's number that can be taken, plus one; 0: none below file_end */
};

/* Makes an empty one. -ENOMEM, -EMFILE and the like. */
int keep_create(struct keep *keep);
/* Opens another process's; the descriptor is the keep's from here on, unless it fails: -EPROTO for one of another
 * version, or none of ours. */
int keep_open(struct keep *keep, int fd);
/* Frees the memory of what was added, once it is read. */
void keep_clear(struct keep *keep);
/* Forgets it; the file stays while another descriptor of it is open. */
void keep_close(struct keep *keep);

/* Takes a number for an open file, which is zeroed, and gives it back. -ENFILE. */
int keep_take(struct keep *keep, uint32_t *number);
void keep_give(struct keep *keep, uint32_t number);

/* Moves a follow's place, its value or its reader's offset, for the answer to the request with that number. */
void keep_advance(struct keep_file *file, uint64_t *place, uint64_t request, uint64_t to, uint32_t taken);
/* Moves it back, if that request was the last one. Returns whether it was. */
bool keep_retract(struct keep_file *file, uint64_t *place, uint64_t request);

/* Gives the index of a key, which is not 0, in windows; adds it if it is new. Only while no added bytes are kept.
 * -EOVERFLOW when the table is full. */
int keep_window(struct keep *keep, uint64_t key, uint32_t *index);

/* Adds bytes, and gives their place; and gives them again, in memory that the caller frees and that has a NUL after
 * them. */
int keep_add(struct keep *keep, const void *bytes, size_t size, uint64_t *place);
int keep_read(const struct keep *keep, uint64_t place, uint64_t size, char **bytes);
/* The same for a table, which a keep_file with that mark stands for. An empty one takes none. keep_fetch gives the
 * keep_file back; *bytes is NULL and *size 0 if there is no table, as after a crash. */
int keep_put(struct keep *keep, uint32_t mark, const void *bytes, size_t size);
int keep_fetch(struct keep *keep, uint32_t mark, char **bytes, size_t *size);

#endif
