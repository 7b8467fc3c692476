/* Files that are written once, in one piece: indexes and packs. */
#include "log/pages.h"
#include "log/state.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

int log_file_save(struct log_disk *disk, const char *folder, const char *path, const unsigned char *bytes, size_t size)
{
	char fresh[PATH_MAX];
	int length = snprintf(fresh, sizeof fresh, "%s.new", path);
	assert(length > 0 && length < PATH_MAX);
	int rc = disk->remove(disk, fresh);
	if (rc != 0 && rc != -ENOENT)
		return rc;
	int handle = disk->open(disk, fresh, O_RDWR | O_CREAT | O_EXCL);
	if (handle < 0)
		return handle;
	rc = disk->write(disk, handle, bytes, size, 0);
	if (rc == 0)
		rc = disk->sync(disk, handle);
	disk->close(disk, handle);
	if (rc == 0)
		rc = disk->rename(disk, fresh, path);
	if (rc == 0)
		rc = disk->sync_folder(disk, folder);
	return rc;
}

void log_file_abandon(struct log_disk *disk, const char *path)
{
	char fresh[PATH_MAX];
	if (snprintf(fresh, sizeof fresh, "%s.new", path) < PATH_MAX)
		disk->remove(disk, fresh);
}

int log_file_read(struct log_disk *disk, int handle, void *to, size_t size, uint64_t position)
{
	ssize_t count = pages_read(disk, handle, to, size, position, true);
	if (count < 0)
		return (int)count;
	return (size_t)count == size ? 0 : -EBADMSG;
}
