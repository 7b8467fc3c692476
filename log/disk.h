/* The files under a log, and small values in files of their own: a part of log.h. */
#ifndef CLOG_LOG_DISK_H
#define CLOG_LOG_DISK_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct clog_error;
struct iovec;
struct log_job;

/* ---- Disk ---------------------------------------------------------------------------------------------------- */

/* In ns since 1970; 0 where the filesystem does not keep one. Writing to a file and renaming it set the last two
 * alike. */
struct log_stamps {
	uint64_t born_ns;    /* when the file was created */
	uint64_t written_ns; /* when its contents last changed, which programs can set */
	uint64_t changed_ns; /* when anything about it last changed, which they cannot */
};

/* The files under a log. log_disk_posix() is the operating system's; tests bring disks in memory that crash and fail.
 * Paths are absolute or relative to the working folder; handles are small numbers from 0. Each call returns 0 (or what
 * it says) or a negative errno. Any thread may call, each handle's writes come from one thread at a time. */
struct log_disk {
	/* Returns a handle. flags: O_RDONLY or O_RDWR, with O_CREAT, O_EXCL as in open(2). */
	int (*open)(struct log_disk *disk, const char *path, int flags);
	void (*close)(struct log_disk *disk, int handle);
	/* Reads up to size bytes; fewer only at the end of the file or, with !wait, where the rest is not in memory;
	 * with !wait and nothing of it in memory -EAGAIN. Returns the count; -EIO if a page of it cannot be read. */
	ssize_t (*read)(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait);
	/* Writes all of size bytes, or fails. */
	int (*write)(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position);
	/* Returns when the file's data, and what is needed to read it, is on stable storage. */
	int (*sync)(struct log_disk *disk, int handle);
	/* Gives the file's size in bytes. */
	int (*size)(struct log_disk *disk, int handle, uint64_t *size);
	int (*rename)(struct log_disk *disk, const char *from, const char *to);
	int (*remove)(struct log_disk *disk, const char *path);
	/* Makes the folder unless it is there. */
	int (*make_folder)(struct log_disk *disk, const char *path);
	/* Makes the folder's names durable. */
	int (*sync_folder)(struct log_disk *disk, const char *path);
	/* Calls cb with each name in the folder but "." and "..", in no order, until cb returns non-zero, which is then
	 * returned. */
	int (*list)(struct log_disk *disk, const char *path, int (*cb)(const char *name, void *arg), void *arg);
	/* Takes the file's exclusive lock until close; -EBUSY when another has it. */
	int (*lock)(struct log_disk *disk, int handle);
	/* Gives the bytes that can still be written in the folder. NULL: it never fills. */
	int (*space)(struct log_disk *disk, const char *path, uint64_t *size);
	/* Cuts the file to size, or extends it with bytes that read as zeros; all of it then has its place on the disk.
	 * -EOPNOTSUPP if only a write can do that. NULL: no reserve is kept, and stores always get their space by
	 * writing zeros. */
	int (*resize)(struct log_disk *disk, int handle, uint64_t size);
	/* Gives the bytes that a file may have for this process. NULL: any number. */
	int (*largest)(struct log_disk *disk, uint64_t *size);
	/* Gives the times of a file, or of a symbolic link itself. NULL: the disk keeps none. */
	int (*stamps)(struct log_disk *disk, const char *path, struct log_stamps *stamps);
	/* Makes a symbolic link; -EEXIST when the name is taken. NULL: the disk has none. */
	int (*make_link)(struct log_disk *disk, const char *target, const char *path);
	/* Maps the file's first size bytes, for gather alone; NULL on failure. A disk has all three calls or none. */
	void *(*map)(struct log_disk *disk, int handle, size_t size);
	void (*unmap)(struct log_disk *disk, void *map, size_t size);
	/* Copies ascending pieces of one map, size bytes in all. False unless they are all in memory and readable. */
	bool (*gather)(struct log_disk *disk, void *data, size_t size, const struct iovec *pieces, size_t count);
	/* Sleeps before a read that has failed is tried again. NULL: nothing waits for the disk to come back. */
	void (*pause)(struct log_disk *disk, unsigned ms);
};

/* How long log_open, or a write of frames, waits for pages that it cannot read before it may overwrite them. */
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
	uint64_t generation; /* of the value last read or written; 0 before the first */
};

#define LOG_CELL_UNREADABLE (-EBADE) /* the disk cannot read the page that has both slots */

/* Reads the newer valid slot of the cell at the position: the value, which must be size bytes. Returns -ENODATA when
 * both slots are zeros, -EBADMSG when neither is valid, LOG_CELL_UNREADABLE, or the disk's error. */
int log_cell_read(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, void *value,
                  size_t size);
/* Writes the value over the older slot; it is durable after the file's next sync. */
int log_cell_write(struct log_cell *cell, struct log_disk *disk, int handle, uint64_t position, const void *value,
                   size_t size);

/* Writes a file's path into PATH_MAX bytes. -ENAMETOOLONG. */
int log_disk_path(char *path, const char *folder, const char *name, struct clog_error *err);
/* Opens and locks a file of the folder. The caller closes *handle, if that is not negative, also after a failure.
 * -EBUSY, with the words of `busy`, while another process has it. */
int log_disk_lock(struct log_disk *disk, const char *folder, const char *name, const char *busy, int *handle,
                  struct clog_error *err);

/* Reads the value of the cell file at path (a file of one cell), and makes it durable by writing it again: its writer
 * may have died before its sync, or of it. -ENOENT when there is none; other errors as above. */
int log_cell_load(struct log_disk *disk, const char *path, struct log_cell *cell, void *value, size_t size,
                  struct clog_error *err);
/* The same, but writes nothing: the value may not be durable, and nothing may rely on it. */
int log_cell_peek(struct log_disk *disk, const char *path, struct log_cell *cell, void *value, size_t size,
                  struct clog_error *err);
/* Makes the value durable in the cell file at path in folder: creates it under another name and renames it when the
 * cell is new (generation 0), else writes the older slot and syncs. A failure is final: nothing may rely on either
 * value. */
int log_cell_save(struct log_disk *disk, const char *folder, const char *path, struct log_cell *cell, const void *value,
                  size_t size, struct clog_error *err);

#define LOG_CELL_SAVE_GENERATIONS 2u /* that a cell advances by when it is saved */

/* Takes a job for log_job_run that saves a cell which is not new: the file `name` in folder. The folder's path is
 * borrowed until the job ends. *cell advances at once. -ENOMEM. */
int log_cell_begin(struct log_disk *disk, const char *folder, const char *name, struct log_cell *cell,
                   const void *value, size_t size, struct log_job **job);
/* Frees that job, and returns its result as log_cell_save does. */
int log_cell_end(struct log_job *job, struct clog_error *err);

#endif
