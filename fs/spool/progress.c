#include "fs/spool/progress.h"

#include <fcntl.h>
#include <isa-l/crc.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

/* The pieces follow, and then the rows. */
struct head {
	char magic[8];
	uint32_t checksum; /* of all that follows it */
	uint32_t piece_count;
	uint64_t row_count;
	struct progress progress;
};
FORMAT(head, 608, AT(checksum, 8) && AT(piece_count, 12) && AT(row_count, 16) && AT(progress, 24));

#define CHECKED offsetof(struct head, piece_count)

static const char magic[8] = {'c', 'l', 'o', 'g', 's', 'p', 'l', '1'};

void progress_add_loss(struct progress_loss *sum, const struct progress_loss *loss)
{
	if (sum->lines == 0) {
		*sum = *loss;
	} else if (loss->lines > 0) {
		sum->lines += loss->lines;
		sum->size += loss->size;
		sum->time_ns = MIN(sum->time_ns, loss->time_ns);
		if (strcmp(sum->name, loss->name) != 0)
			memset(sum->name, 0, sizeof sum->name);
	}
}

struct progress_loss progress_loss(const char *name, uint64_t lines, uint64_t size, uint64_t time_ns)
{
	struct progress_loss loss = {.lines = lines, .size = size, .time_ns = time_ns};
	(void)snprintf(loss.name, sizeof loss.name, "%s", name);
	return loss;
}

uint32_t progress_checksum(const void *data, size_t size)
{
	return size == 0 ? 0 : ~crc32_iscsi((unsigned char *)data, (int)size, ~0U);
}

int progress_encode(const struct progress *progress, const struct buffer *pieces, const struct buffer *rows,
                    struct buffer *bytes)
{
	struct head head = {.piece_count = (uint32_t)(pieces->size / sizeof(struct progress_piece)),
	                    .row_count = rows->size / sizeof(struct progress_row),
	                    .progress = *progress};
	memcpy(head.magic, magic, sizeof magic);
	if (buffer_add(bytes, &head, sizeof head) != 0 || buffer_add(bytes, pieces->data, pieces->size) != 0 ||
	    buffer_add(bytes, rows->data, rows->size) != 0)
		return -ENOMEM;
	((struct head *)bytes->data)->checksum = progress_checksum((char *)bytes->data + CHECKED,
	                                                           bytes->size - CHECKED);
	return 0;
}

static bool has_texts(const struct progress *progress)
{
	return progress->loss.name[SPOOL_NAME_MAX] == '\0' && progress->batch.loss.name[SPOOL_NAME_MAX] == '\0' &&
	       progress->batch.host[sizeof progress->batch.host - 1] == '\0';
}

int progress_decode(const void *bytes, size_t size, struct progress *progress, struct buffer *pieces,
                    struct buffer *rows)
{
	struct head head;
	if (size < sizeof head || size > PROGRESS_SIZE_MAX)
		return -EBADMSG;
	memcpy(&head, bytes, sizeof head);
	if (memcmp(head.magic, magic, sizeof magic) != 0 || head.piece_count > PROGRESS_PIECES_MAX ||
	    head.row_count > size / sizeof(struct progress_row) || !has_texts(&head.progress))
		return -EBADMSG;
	const size_t pieces_size = head.piece_count * sizeof(struct progress_piece);
	const size_t rows_size = head.row_count * sizeof(struct progress_row);
	const size_t used = sizeof head + pieces_size + rows_size;
	if (used > size || progress_checksum((const char *)bytes + CHECKED, used - CHECKED) != head.checksum)
		return -EBADMSG;
	*progress = head.progress;
	pieces->size = rows->size = 0;
	const int rc = buffer_add(pieces, (const char *)bytes + sizeof head, pieces_size);
	return rc != 0 ? rc : buffer_add(rows, (const char *)bytes + sizeof head + pieces_size, rows_size);
}

static int open_state(const struct directory *dir, const char *folder, uint64_t sequence, int flags)
{
	char path[DIRECTORY_PATH_SIZE];
	(void)snprintf(path, sizeof path, "%s/" DIRECTORY_STATE ".%u", folder, (unsigned)(sequence % 2));
	return openat(dir->fd, path, flags | O_CLOEXEC | O_NOFOLLOW, 0600);
}

int progress_save(const struct directory *dir, const char *folder, const struct progress *progress,
                  const struct buffer *pieces, const struct buffer *rows)
{
	struct buffer bytes = {0};
	const int fd = open_state(dir, folder, progress->sequence, O_WRONLY | O_CREAT);
	if (fd < 0)
		return -errno;
	int rc = progress_encode(progress, pieces, rows, &bytes);
	const ssize_t size = rc == 0 ? pwrite(fd, bytes.data, bytes.size, 0) : 0;
	if (rc == 0 && (size_t)size != bytes.size)
		rc = size < 0 ? -errno : -ENOSPC;
	if (rc == 0 && fdatasync(fd) != 0)
		rc = -errno;
	close(fd);
	buffer_finish(&bytes);
	return rc;
}

/* Reads one of the files; -EBADMSG if it is missing or unreadable. A crash may have left it unsynced, and the next
 * save overwrites the other one. */
static int read_state(const struct directory *dir, const char *folder, unsigned slot, struct buffer *bytes)
{
	struct stat attr;
	const int fd = open_state(dir, folder, slot, O_RDONLY);
	if (fd < 0)
		return errno == ENOENT ? -EBADMSG : -errno;
	const size_t size = fstat(fd, &attr) == 0 ? MIN((size_t)attr.st_size, PROGRESS_SIZE_MAX) : 0;
	const int rc = buffer_reserve(bytes, size);
	const ssize_t count = rc == 0 && fdatasync(fd) == 0 ? pread(fd, bytes->data, size, 0) : 0;
	bytes->size = count > 0 ? (size_t)count : 0;
	close(fd);
	return rc == 0 && bytes->size != size ? -EBADMSG : rc;
}

/* Takes the state in these bytes if it is newer than the one at hand. -ENODATA for a file that seems never to have been
 * saved: it has only zeros, or after a power cut nothing. */
static int take_newer(const struct buffer *bytes, struct progress *progress, struct buffer *pieces, struct buffer *rows)
{
	static const struct head unwritten;
	struct buffer older[2] = {{0}, {0}};
	struct head head;
	if (bytes->size < sizeof head)
		return bytes->size == 0 ? -ENODATA : -EBADMSG;
	memcpy(&head, bytes->data, sizeof head);
	if (memcmp(&head, &unwritten, sizeof head) == 0)
		return -ENODATA;
	if (head.progress.sequence > progress->sequence)
		return progress_decode(bytes->data, bytes->size, progress, pieces, rows);
	const int rc = progress_decode(bytes->data, bytes->size, &head.progress, &older[0], &older[1]);
	buffer_finish(&older[0]);
	buffer_finish(&older[1]);
	return rc;
}

int progress_load(const struct directory *dir, const char *folder, struct progress *progress, struct buffer *pieces,
                  struct buffer *rows)
{
	bool is_damaged = false;
	bool has_blank = false;
	*progress = (struct progress){0};
	for (unsigned slot = 0; slot < 2; slot++) {
		struct buffer bytes = {0};
		int rc = read_state(dir, folder, slot, &bytes);
		if (rc == 0)
			rc = take_newer(&bytes, progress, pieces, rows);
		buffer_finish(&bytes);
		if (rc != 0 && rc != -EBADMSG && rc != -ENODATA)
			return rc;
		is_damaged = is_damaged || rc == -EBADMSG;
		has_blank = has_blank || rc == -ENODATA;
	}
	/* Two saves have written both files. */
	return is_damaged || (has_blank && progress->sequence >= 2) ? PROGRESS_DAMAGED : 0;
}
