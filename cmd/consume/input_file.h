/* input_file: a handler's stdin, as the sidecar of input_fs.h serves it. Reads return the record, and replies that are
 * written to the file stay hidden.
 *
 * A write advances the kernel's file position as a read does, and the handler must not miss that many bytes. So later
 * positions are shifted back, as service/readers/shift.h describes. That works only if every read reaches the
 * sidecar. But a shell's `read` asks for one byte at a time, and needs the page cache. FUSE cannot cache an open file's
 * reads without caching its writes, so there are two kinds of file:
 *
 * - An *uncached* file has FOPEN_DIRECT_IO, which cannot be undone.
 * - A *cacheable* file has O_DIRECT instead. The sidecar keeps a duplicate of stdin, and clears that flag after many
 *   small reads, until the first reply. Until then a read-only /dev/stdin is cached, too.
 *
 * The kernel ends the reads of a cacheable file at the size that it has cached. A reply can raise that size for a
 * moment, and the sidecar must raise it for the last bytes of a shifted record. If requests show that another call may
 * have seen such a size, or a reply in the cache, the run is *doubted*, and clog repeats it. Once a handler has read
 * after a reply, all later files are uncached. */
#ifndef CLOG_CMD_CONSUME_INPUT_FILE_H
#define CLOG_CMD_CONSUME_INPUT_FILE_H

#include "service/readers/shift.h"

#include <linux/fuse.h>
#include <stdint.h>
#include <sys/types.h>

/* One open of the file. */
struct input_opening {
	struct service_shift shift;
	unsigned *count; /* the counter that includes this open: the file's `writers` or `cached_readers`, or NULL */
};

struct input_file {
	int memory;
	uint64_t size;              /* of the record, which begins the memfd `memory` */
	uint64_t end;               /* where the replies end, which are stored after the record */
	uint64_t created;           /* in seconds since 1970 */
	struct input_opening first; /* the first open, which is the handler's stdin */
	bool *caching;              /* shared by all files: whether new ones may be cacheable */
	bool cacheable;
	unsigned rewinds;                 /* that were tried (input_rewind.h) */
	struct input_file *next, **place; /* in the list of files that have a `copy` */
	int name;                /* the number of clog's descriptor for the memfd; identifies the file in messages */
	int copy;                /* a duplicate of the handler's stdin, or -1 */
	/* Only for a cacheable file. */
	uint64_t reads_left;     /* reads until stdin switches to the page cache; 0: it has, or never will */
	unsigned writers;        /* opens for writing, other than stdin */
	unsigned cached_readers; /* opens that use the page cache, other than stdin */
	uint32_t finisher;       /* the last thread that read stdin to its end, or 0 */
	uint32_t checker;        /* the last thread that asked for the size; 0 if a reply may have raised it since */
	bool cached;             /* stdin uses the page cache now */
	bool exposed;            /* the last page was cached while one of the current `writers` was open */
	bool extended;           /* a reply was written past the end of the record */
	bool overwritten;        /* a reply has overwritten a part of the record in the page cache */
	bool raised;             /* a larger size was reported, for a read that has not arrived yet */
	bool doubted;
};

/* Creates a file that owns the memfd `memory`. Returns NULL if out of memory. */
struct input_file *input_file_create(int memory, uint64_t size, bool *caching);
void input_file_destroy(struct input_file *file);
/* Closes the duplicate of stdin, which would keep the file system alive. Stdin is uncached from then on. */
void input_file_drop_copy(struct input_file *file);

/* Opens the file again with the flags of open(2), and sets *cached if it may use the page cache. NULL: no memory. */
struct input_opening *input_file_open(struct input_file *file, uint32_t flags, bool *cached);
void input_file_close(struct input_file *file, struct input_opening *opening);

/* Serves a FUSE read of the record into `bytes`. Returns the number of bytes, or a negative errno. */
ssize_t input_file_read(struct input_file *file, struct input_opening *opening, const struct fuse_read_in *read,
                        uint32_t thread, char *bytes);
/* Serves a FUSE write by appending it to the memfd as one line. Modifies `bytes`, which must have space for the longest
 * reply. Returns 0 or a negative errno. */
int input_file_write(struct input_file *file, struct input_opening *opening, const struct fuse_write_in *write,
                     char *bytes);

/* Whether to try input_rewind for the write that was just served, with the `bytes` that it has left. Counts the try. */
bool input_file_wants_rewind(struct input_file *file, const struct input_opening *opening,
                             const struct fuse_write_in *write, const char *bytes);
/* Serves SEEK_DATA and SEEK_HOLE, and so the seek of input_rewind. Returns the new position, or -ENXIO. */
int64_t input_file_seek(struct input_file *file, const struct input_opening *opening, const struct fuse_lseek_in *seek);

/* Passes a change of the file's mtime on to the memfd, where it means `working`. */
void input_file_touch(const struct input_file *file);

/* Returns the size to report to the kernel. `opening` is NULL for stat(2). */
uint64_t input_file_size(struct input_file *file, const struct input_opening *opening, uint32_t thread);
/* Whether the kernel may answer from its cached size. It may not once a read needs a larger size, or a reply has passed
 * the record's end: another thread's stat(2) would see the size that the reply raises. Only cached reads gain by it. */
bool input_file_size_is_cacheable(const struct input_file *file);

#endif
