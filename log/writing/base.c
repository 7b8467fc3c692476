#include "log/writing/base.h"

#include "log/bytes.h"
#include "log/segment/tail.h"

#include <errno.h>
#include <fcntl.h>

int base_save(struct log_disk *disk, const char *folder, struct log_cell *cell, const struct log_tail *base,
              uint64_t first_offset, uint64_t first_stream, struct clog_error *err)
{
	unsigned char value[LOG_BASE_SIZE];
	char path[PATH_MAX];
	log_file_path(path, folder, LOG_BASE);
	tail_encode(value, base);
	put_u64(value + TAIL_SIZE, first_offset);
	put_u64(value + TAIL_SIZE + 8, first_stream);
	return log_cell_save(disk, folder, path, cell, value, sizeof value, err);
}

/* Takes the log's base from the head of its first store. Fails during an install, when the folder has stores of two
 * logs, and only the file LOG_BASE says which is valid. */
static bool read_first_head(const struct log *log, struct listing *listing, struct log_tail *base)
{
	char path[PATH_MAX];
	if (listing->count == 0 || listing->install_store)
		return false;
	listing_sort(listing->first_entries, listing->count);
	segment_path(path, log->path, listing->first_entries[0], LOG_SUFFIX_STORE);
	const int handle = log->disk->open(log->disk, path, O_RDONLY);
	if (handle < 0)
		return false;
	const int rc = store_read_head(log->disk, handle, base);
	log->disk->close(log->disk, handle);
	return rc == 0;
}

static int rebuild(struct log *log, const struct log_tail *base, struct clog_error *err)
{
	log->first_offset = log->kept_first_offset = base->next_offset;
	log->first_stream = base->stream_size;
	/* A non-zero generation makes the save overwrite the existing file, which needs no free space. */
	log->base.generation = 1;
	if (log->read_only)
		return 0;
	return base_save(log->disk, log->path, &log->base, base, log->first_offset, log->first_stream, err);
}

int base_load(struct log *log, struct listing *listing, struct log_tail *base, struct clog_error *err)
{
	char path[PATH_MAX];
	unsigned char value[LOG_BASE_SIZE];
	struct clog_error failure;
	*base = (struct log_tail){0};
	log_file_path(path, log->path, LOG_BASE);
	const int rc = (log->read_only ? log_cell_peek : log_cell_load)(log->disk, path, &log->base, value,
	                                                                sizeof value, &failure);
	if (rc == -ENOENT)
		return 0;
	if (rc == LOG_CELL_UNREADABLE && read_first_head(log, listing, base))
		return rebuild(log, base, err);
	if (rc != 0)
		return clog_error_set(err, rc, "%s", failure.text);
	tail_decode(value, base);
	log->first_offset = log->kept_first_offset = take_u64(value + TAIL_SIZE);
	log->first_stream = take_u64(value + TAIL_SIZE + 8);
	return 0;
}
