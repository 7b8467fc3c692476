/* A part of log.h: the interface through which a log accesses files, and cells, which store small values atomically. */
#ifndef CLOG_LOG_DISK_H
#define CLOG_LOG_DISK_H

#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct clog_error;
struct iovec;
struct log_job;

/* ---- Disk ---------------------------------------------------------------------------------------------------- */

/* A file's timestamps in ns since 1970; 0 for one that the filesystem does not record. Writing to a file and then
 * renaming it leaves the last two about equal. */
struct log_stamps {
	uint64_t born_ns;    /* when the file was created */
	uint64_t written_ns; /* mtime: when its contents last changed; programs can set it */
	uint64_t changed_ns; /* ctime: when anything about it last changed; programs cannot set it */
};

/* The file operations that a log uses. log_disk_posix() gives the operating system's; tests supply in-memory disks that
 * crash and fail. Paths are absolute or relative to the working folder; handles are small numbers from 0. Unless its
 * comment says otherwise, a call returns 0 or a negative errno. Any thread may call, but only one at a time writes to a
 * handle. */
struct log_disk {
	/* Returns a handle. flags: O_RDONLY or O_RDWR, with O_CREAT, O_EXCL as in open(2). */
	int (*open)(struct log_disk *disk, const char *path, int flags);
	void (*close)(struct log_disk *disk, int handle);
	/* Reads up to `size` bytes and returns the count. It is short only at the end of the file or, without `wait`,
	 * where the cached bytes end. -EAGAIN without `wait` if none are cached; -EIO if a page cannot be read. */
	ssize_t (*read)(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait);
	/* Writes all of size bytes, or fails. */
	int (*write)(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position);
	/* Returns once the file's data, and the metadata needed to read it, are on stable storage. */
	int (*sync)(struct log_disk *disk, int handle);
	/* Gives the file's size in bytes. */
	int (*size)(struct log_disk *disk, int handle, uint64_t *size);
	int (*rename)(struct log_disk *disk, const char *from, const char *to);
	int (*remove)(struct log_disk *disk, const char *path);
	/* Creates the folder unless it exists. */
	int (*make_folder)(struct log_disk *disk, const char *path);
	/* Makes the folder's names durable. */
	int (*sync_folder)(struct log_disk *disk, const char *path);
	/* Calls cb with each name in the folder except "." and "..", in any order. Stops at the first non-zero result
	 * of cb, and returns it. */
	int (*list)(struct log_disk *disk, const char *path, int (*cb)(const char *name, void *arg), void *arg);
	/* Locks the file exclusively until it is closed; -EBUSY if someone else holds the lock. */
	int (*lock)(struct log_disk *disk, int handle);
	/* Gives the free bytes of the folder's filesystem. NULL for a disk that never fills. */
	int (*space)(struct log_disk *disk, const char *path, uint64_t *size);
	/* Truncates the file to `size` or extends it with zeros, and allocates disk space for all of it. -EOPNOTSUPP if
	 * only a write can allocate space. If this is NULL, the log has no reserve, and always allocates its stores by
	 * writing zeros. */
	int (*resize)(struct log_disk *disk, int handle, uint64_t size);
	/* Gives this process's limit on the size of a file. NULL if there is no limit. */
	int (*largest)(struct log_disk *disk, uint64_t *size);
	/* Gives a file's timestamps, without following a symbolic link. NULL if the disk records none. */
	int (*stamps)(struct log_disk *disk, const char *path, struct log_stamps *stamps);
	/* Creates a symbolic link; -EEXIST if the name is taken. NULL if the disk has no links. */
	int (*make_link)(struct log_disk *disk, const char *target, const char *path);
	/* Maps the file's first `size` bytes, only for use by gather; returns NULL on failure. A disk implements all of
	 * map, unmap and gather, or none. */
	void *(*map)(struct log_disk *disk, int handle, size_t size);
	void (*unmap)(struct log_disk *disk, void *map, size_t size);
	/* Copies pieces of one mapping, given in ascending order and `size` bytes in total, into `data`. Returns false
	 * unless all of them are cached and readable. */
	bool (*gather)(struct log_disk *disk, void *data, size_t size, const struct iovec *pieces, size_t count);
	/* Call it after a read of this range has given -EIO. Reads of single pages then fail only where that page is
	 * bad, whatever the units of the disk's cache. NULL if they always do. */
	void (*isolate)(struct log_disk *disk, int handle, size_t size, uint64_t position);
	/* Sleeps before a failed read is retried. If this is NULL, the log never waits for the disk to recover. */
	void (*pause)(struct log_disk *disk, unsigned ms);
};

/* How long log_open, or a write of frames, keeps retrying unreadable pages before it may overwrite them. */
#define LOG_PATIENCE_MS 20000u

/* The operating system's files. It is static and never freed. */
struct log_disk *log_disk_posix(void);

/* ---- Cells: small values that are replaced whole ------------------------------------------------------------- */

/* A cell holds one value of at most LOG_CELL_VALUE_SIZE_MAX bytes in two checksummed slots of a file, written in
 * turn: a torn write leaves the value before it. The durable mark of a store is a cell; so are a member's term and
 * vote, and its identity. */
#define LOG_CELL_SLOT_SIZE 512u
#define LOG_CELL_SIZE (2 * LOG_CELL_SLOT_SIZE)
#define LOG_CELL_VALUE_SIZE_MAX 472u

struct log_cell {
	uint64_t generation; /* the version number of the value last read or written; 0 before the first */
	bool flawed;         /* the last read found only one valid slot */
	/* Set by the owner of a cell file: a third slot in the file's second page repeats each saved value, under the
	 * same sync. It takes over if the disk has lost the writes to the first page, and is left out on a full
	 * disk. */
	bool mirrored;
};

/* Further bytes in a slot, after the value. A program that does not know them ignores them, and writes zeros there. */
struct log_cell_extra {
	unsigned char *bytes;
	size_t size;
};

#define LOG_CELL_UNREADABLE (-EBADE) /* the disk cannot read the page that holds both slots */

/* Reads the value, which must have `size` bytes, from the newer valid slot of the cell at `position`. Returns -ENODATA
 * if both slots are zeros, -EBADMSG if neither is valid, LOG_CELL_UNREADABLE, or the disk's error. */
int log_cell_read(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, void *value,
                  size_t size);
/* Writes the value over the older slot; it is durable after the file's next sync. */
int log_cell_write(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, const void *value,
                   size_t size);
/* The same two with extra bytes. Together with the value they have at most LOG_CELL_VALUE_SIZE_MAX. */
int log_cell_read_extra(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, void *value,
                        size_t size, struct log_cell_extra extra);
int log_cell_write_extra(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, const void *value,
                         size_t size, struct log_cell_extra extra);

/* Writes "folder/name" into `path`, which has PATH_MAX bytes. Fails with -ENAMETOOLONG. */
int log_disk_path(char *path, const char *folder, const char *name, struct clog_error *err);
/* Opens and locks a file in the folder. The caller closes *handle unless it is negative, even after a failure. If
 * another process holds the lock, returns -EBUSY with `busy` as the message. */
int log_disk_lock(struct log_disk *disk, const char *folder, const char *name, const char *busy, int *handle,
                  struct clog_error *err);

/* Reads the value from a file of one cell, and writes it again to make it durable: the last writer may have died before
 * its sync, or the sync may have failed. -ENOENT if the file is missing; other errors as log_cell_read. */
int log_cell_load(struct log_disk *disk, const char *path, struct log_cell *cell, void *value, size_t size,
                  struct clog_error *err);
/* As log_cell_load, but writes nothing. The value may not be durable, so nothing may rely on it. */
int log_cell_peek(struct log_disk *disk, const char *path, struct log_cell *cell, void *value, size_t size,
                  struct clog_error *err);
/* Stores the value durably in the cell file at `path`, which lies in `folder`. A new cell (generation 0) is created
 * under a temporary name and renamed; otherwise both slots are written and synced, the older one first. A failure is
 * final: nothing may rely on either the old or the new value. */
int log_cell_save(struct log_disk *disk, const char *folder, const char *path, struct log_cell *cell, const void *value,
                  size_t size, struct clog_error *err);

#define LOG_CELL_SAVE_GENERATIONS 2u /* how much one log_cell_save adds to a cell's generation */

/* Creates a job for log_job_run that saves an existing cell, the file `name` in `folder`. The job borrows `folder`
 * until it ends. The generation in *cell advances at once. Fails with -ENOMEM. */
int log_cell_begin(struct log_disk *disk, const char *folder, const char *name, struct log_cell *cell,
                   const void *value, size_t size, struct log_job **job);
/* Frees a job of log_cell_begin, and returns its result as log_cell_save would. */
int log_cell_end(struct log_job *job, struct clog_error *err);

#endif
