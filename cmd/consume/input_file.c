#include "cmd/consume/input_file.h"

#include "cmd/consume/handler_input.h"
#include "cmd/consume/input_rewind.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define UNCACHED_SIZE_MAX 64u /* records up to this size are never cached: reading them bytewise is cheap */
#define UNCACHED_READS 16u    /* stdin is cached after this many reads, plus one for each page */
#define PAGE 4096u

static bool bytewise; /* a handler has made many small reads. Until then, records of up to a page are uncached */

/* ---- The page cache ---- */

static bool has_words(const struct input_file *file)
{
	return file->end > file->size;
}

static void set_cached(struct input_file *file, bool cached)
{
	const int flags = file->cacheable && file->copy >= 0 ? fcntl(file->copy, F_GETFL) : -1;
	file->reads_left = 0;
	file->cached = cached;
	if (flags >= 0)
		fcntl(file->copy, F_SETFL, cached ? flags & ~O_DIRECT : flags | O_DIRECT);
}

static void tell_clog(const struct input_file *file)
{
	*file->caching = false;
	struct stat status = {0};
	fstat(file->memory, &status); /* keep the other mode bits: they may be sealed */
	fchmod(file->memory, (status.st_mode & ACCESSPERMS) | (file->doubted || file->raised ? INPUT_FS_DOUBTED : 0));
}

static void doubt_if(struct input_file *file, bool overlap)
{
	if (overlap && file->cacheable) {
		file->doubted = true;
		tell_clog(file);
	}
}

/* Checks a read that fills the page cache, and doubts the run if it may see wrong bytes. An appended reply raises the
 * kernel's cached size until the kernel asks again. A read at that moment continues into the zeros of the last page. */
static void note_fill(struct input_file *file, bool last_page, uint32_t thread)
{
	const bool continues_read = file->extended && thread == file->finisher && thread != file->checker;
	const bool beside_writer = file->writers > 0 && (file->cached_readers > 0 || file->finisher != 0);
	file->reads_left = 0; /* never cache stdin now: a mapping would show replies written through the cache */
	file->exposed |= last_page && beside_writer;
	doubt_if(file, file->overwritten || (last_page && continues_read) || (file->exposed && file->extended));
}

static void note_stdin_read(struct input_file *file, bool finished, uint32_t thread)
{
	if (finished)
		file->finisher = thread;
	if (file->raised) {
		file->raised = false;
		doubt_if(file, file->first.shift.size == 0); /* the read was a pread(2) at another position */
		tell_clog(file);
	}
	if (file->reads_left > 0 && --file->reads_left == 0) {
		bytewise = true;
		set_cached(file, true);
	}
}

/* Uncaches stdin at a stat(2), which may precede an mmap(2). A mapping of cached pages sends no request itself. */
static void note_stat(struct input_file *file)
{
	if (file->cached) {
		set_cached(file, false);
		file->reads_left = UNCACHED_READS;
	}
}

/* Checks a write to stdin, and doubts the run if the page cache may have split the reply or shown it to a reader. */
static void note_stdin_write(struct input_file *file, const struct fuse_write_in *write, const char *bytes)
{
	const bool cached = file->cacheable && !(write->flags & O_DIRECT);
	const uint64_t end = write->offset + write->size;
	file->overwritten |= cached && write->offset < file->size;
	doubt_if(file, cached && end % PAGE == 0 && memchr(bytes, '\n', write->size) == NULL);
	doubt_if(file, file->cached_readers > 0 && (cached || end > file->size));
}

/* ---- The size ---- */

static bool size_varies(const struct input_file *file)
{
	return file->cacheable && file->first.shift.size > 0 && file->first.shift.end >= file->size;
}

bool input_file_size_is_cacheable(const struct input_file *file)
{
	return file->cacheable && !file->extended && !size_varies(file);
}

/* Reads a file position from /proc/self/fdinfo, which never blocks here. lseek(2) would wait for the FUSE call that
 * this process is serving. */
static bool find_position(int fd, uint64_t *position)
{
	char path[40], text[32] = "";
	snprintf(path, sizeof path, "/proc/self/fdinfo/%d", fd);
	const int info = fd >= 0 ? open(path, O_RDONLY) : -1;
	if (info < 0)
		return false;
	const bool found = read(info, text, sizeof text - 1) > 0;
	close(info);
	*position = strtoull(text + strlen("pos:"), NULL, 10);
	return found;
}

/* After a reply, reports a larger size so that the kernel lets the handler read the record's last bytes. The kernel
 * asks in the same way for a read and for SEEK_END, and a stat(2) may overtake the answer. So the run stays in doubt
 * until the read arrives. sendfile(2) asks once more before it moves the position. */
uint64_t input_file_size(struct input_file *file, const struct input_opening *opening, uint32_t thread)
{
	uint64_t position;
	file->checker = file->writers == 0 ? thread : 0;
	if (opening == NULL)
		note_stat(file);
	if (opening != &file->first || !size_varies(file))
		return file->size;
	const uint64_t begin = MAX(opening->shift.begin, file->size), end = file->size + opening->shift.size;
	if (!find_position(file->copy, &position))
		return begin < end ? end : file->size;
	if (position < begin || position > opening->shift.end || position >= end)
		return file->size;
	doubt_if(file, file->raised || file->cached_readers > 0);
	file->raised = position != opening->shift.last;
	tell_clog(file);
	return end;
}

/* ---- All files ---- */

struct input_file *input_file_create(int memory, uint64_t size, bool *caching)
{
	struct input_file *file = malloc(sizeof *file);
	if (file == NULL)
		return NULL;
	*file = (struct input_file){.memory = memory,
	                            .size = size,
	                            .end = size,
	                            .created = (uint64_t)time(NULL),
	                            .cacheable = *caching && size > (bytewise ? UNCACHED_SIZE_MAX : PAGE),
	                            .copy = -1,
	                            .reads_left = UNCACHED_READS + size / PAGE};
	file->caching = caching;
	return file;
}

void input_file_destroy(struct input_file *file)
{
	close(file->memory);
	free(file);
}

/* The close would send a FUSE flush to this very process and deadlock, but FOPEN_NOFLUSH prevents that. */
void input_file_drop_copy(struct input_file *file)
{
	set_cached(file, false);
	close(file->copy);
	file->copy = -1;
}

struct input_opening *input_file_open(struct input_file *file, uint32_t flags, bool *cached)
{
	struct input_opening *opening = calloc(1, sizeof *opening);
	const bool writes = (flags & O_ACCMODE) != O_RDONLY;
	*cached = file->cacheable && !writes && !has_words(file) && file->writers == 0;
	if (opening != NULL && (writes || *cached)) {
		opening->count = writes ? &file->writers : &file->cached_readers;
		++*opening->count;
	}
	if (writes)
		set_cached(file, false);
	return opening;
}

void input_file_close(struct input_file *file, struct input_opening *opening)
{
	if (opening->count != NULL)
		--*opening->count;
	file->exposed &= file->writers > 0;
	if (opening != &file->first)
		free(opening);
}

static int add_line(struct input_file *file, const char *line, size_t size)
{
	if (pwrite(file->memory, line, size, (off_t)file->end) != (ssize_t)size)
		return -ENOSPC;
	file->end += size;
	return 0;
}

/* Fails the attempt if the shift has become doubted. Repeating the run would not help. */
static void check_shift(struct input_file *file, struct input_opening *opening)
{
	static const char reply[] = "retry later " SERVICE_SHIFT_REASON "\n";
	if (opening->shift.doubted)
		add_line(file, reply, strlen(reply));
	opening->shift.doubted = false;
}

void input_file_touch(const struct input_file *file)
{
	futimens(file->memory, NULL);
}

ssize_t input_file_read(struct input_file *file, struct input_opening *opening, const struct fuse_read_in *read,
                        uint32_t thread, char *bytes)
{
	const bool fills_cache = !(read->read_flags & FUSE_READ_LOCKOWNER);
	const uint64_t wanted = fills_cache ? read->offset
	                                    : service_shift_read(&opening->shift, read->offset, file->size);
	const uint64_t position = MIN(wanted, file->size);
	const size_t size = MIN(read->size, file->size - position);
	*file->caching &= !has_words(file);
	if (fills_cache) {
		note_fill(file, size < read->size, thread);
	} else {
		opening->shift.end = MAX(opening->shift.end, read->offset + size);
		check_shift(file, opening);
		if (opening == &file->first)
			note_stdin_read(file, size < read->size, thread);
	}
	return pread(file->memory, bytes, size, (off_t)position) == (ssize_t)size ? (ssize_t)size : -EIO;
}

int input_file_write(struct input_file *file, struct input_opening *opening, const struct fuse_write_in *write,
                     char *bytes)
{
	const size_t size = MIN(write->size, HANDLER_INPUT_WORD_SIZE_MAX - 1);
	if (write->write_flags & FUSE_WRITE_CACHE)
		return 0; /* not a reply: the handler has changed its shared mapping */
	if (opening == &file->first)
		note_stdin_write(file, write, bytes);
	file->extended |= write->offset + write->size > file->size;
	doubt_if(file, file->exposed && file->extended);
	file->checker = 0;
	set_cached(file, false);
	for (char *at = bytes; (at = memchr(at, '\n', size - (size_t)(at - bytes))) != NULL;)
		*at = ' ';
	bytes[size] = '\n';
	if (add_line(file, bytes, size + 1) != 0)
		return -ENOSPC;
	service_shift_add(&opening->shift, service_shift_map(&opening->shift, write->offset), write->size);
	return 0;
}

bool input_file_wants_rewind(struct input_file *file, const struct input_opening *opening,
                             const struct fuse_write_in *write, const char *bytes)
{
	const char *const word = service_word_names[SERVICE_WORD_WORKING];
	if (opening != &file->first || file->copy < 0 || write->offset >= file->size ||
	    opening->shift.size != write->size || write->size < strlen(word) ||
	    memcmp(bytes, word, strlen(word)) != 0 || file->rewinds == INPUT_REWINDS_MAX)
		return false;
	file->rewinds++;
	return true;
}

int64_t input_file_seek(struct input_file *file, const struct input_opening *opening, const struct fuse_lseek_in *seek)
{
	struct service_shift *const shift = &file->first.shift;
	uint64_t position;
	if (seek->offset < file->size)
		return (int64_t)(seek->whence == SEEK_DATA ? seek->offset : file->size);
	if (seek->offset != INPUT_REWIND_POSITION || opening != &file->first || !find_position(file->copy, &position) ||
	    position != shift->begin || position != shift->end)
		return -ENXIO;
	position -= shift->size;
	*shift = (struct service_shift){0};
	return (int64_t)position;
}
