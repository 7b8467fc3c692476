/* input_file: a file of input_fs.h, inside its sidecar. It shows a record, and hides the words that are written to it.
 *
 * A write moves the kernel's position as a read does, and the handler must not miss as many bytes. So later positions
 * are shifted, by the same rule as for `take`. That works only if every read is a request. But a shell's `read` asks
 * for one byte at a time, and needs the page cache. FUSE has no open file that caches reads and leaves writes out of
 * the cache, so there are two kinds:
 *
 * - An *uncached* file has FOPEN_DIRECT_IO, which cannot be taken back.
 * - A *cacheable* file has O_DIRECT instead. The sidecar keeps a copy of stdin, and clears that flag from many small
 *   reads until the first word. Until then a read-only /dev/stdin is cached, too.
 *
 * The kernel ends the reads of a cacheable file at its own idea of the size. A word can raise that for a moment, and
 * the sidecar must raise it for the last bytes of a shifted record. If requests show that another call may have met
 * such a size, or a word in the cache, the run is *doubted*, and clog repeats it. Once a handler has read after a
 * word, all later files are uncached. */
#ifndef CLOG_CMD_CONSUME_INPUT_FILE_H
#define CLOG_CMD_CONSUME_INPUT_FILE_H

#include <linux/fuse.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* An open file. Positions are shifted for as long as they stay between the end of the last write and the end of the
 * reads since. */
struct input_opening {
	uint64_t shift;
	uint64_t begin, end;
	uint64_t last;   /* where the last read began */
	unsigned *count; /* the file's `writers` or `cached_readers`, if it is among them */
};

struct input_file {
	int memory;
	uint64_t size;              /* of the record */
	uint64_t end;               /* of the words behind it */
	uint64_t created;           /* in seconds since 1970 */
	struct input_opening first; /* stdin */
	bool *caching;              /* shared by all files: new ones are cacheable */
	bool cacheable;
	/* Of a cacheable one. */
	struct input_file *next, **place; /* among those that have a copy */
	int name;                         /* clog's descriptor of the memory file */
	int copy;                         /* of stdin; -1: there is none */
	uint64_t reads_left;              /* until stdin is cached; 0: it is, or never will be */
	unsigned writers;                 /* other openings that can write */
	unsigned cached_readers;          /* other openings that use the page cache */
	uint32_t finisher;                /* the thread that has last read stdin to its end, or 0 */
	uint32_t checker; /* the thread that has last asked for the size, if no word can have raised it since; or 0 */
	bool cached;      /* stdin is */
	bool extended;    /* a word has ended behind the record */
	bool overwritten; /* a word has gone through the page cache */
	bool raised;      /* the size was raised for a read that has not come yet */
	bool doubted;
};

/* Takes over the memory file. NULL if there is no memory. */
struct input_file *input_file_create(int memory, uint64_t size, bool *caching);
void input_file_destroy(struct input_file *file);
/* Closes `copy`, which would keep the file system alive. Stdin is not cached from then on. */
void input_file_drop_copy(struct input_file *file);

/* Opens the file again with the flags of open(2). *cached: it may use the page cache. NULL if there is no memory. */
struct input_opening *input_file_open(struct input_file *file, uint32_t flags, bool *cached);
void input_file_close(struct input_file *file, struct input_opening *opening);

/* Returns the number of bytes, or a negative errno. */
ssize_t input_file_read(struct input_file *file, struct input_opening *opening, const struct fuse_read_in *read,
                        uint32_t thread, char *bytes);
/* Appends one line to the memory file. It changes `bytes`, which has room for a word. 0 or a negative errno. */
int input_file_write(struct input_file *file, struct input_opening *opening, const struct fuse_write_in *write,
                     char *bytes);

/* The size to report. `opening` is NULL for stat(2). */
uint64_t input_file_size(struct input_file *file, const struct input_opening *opening, uint32_t thread);
/* Whether the kernel must ask for the size before each read. */
bool input_file_size_varies(const struct input_file *file);

#endif
