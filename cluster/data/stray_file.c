#include "cluster/data/stray_file.h"

#include "base/error/error.h"

#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <string.h>

/* As it is in the cell: little-endian, no gaps. */
struct value {
	uint64_t own;
	uint64_t other;
	uint64_t overridden[STRAY_OVERRIDDEN_MAX];
};

int stray_file_load(struct stray_file *file, struct log_disk *disk, const char *data, struct clog_error *err)
{
	char path[PATH_MAX];
	struct value value;
	struct clog_error cause = {};
	*file = (struct stray_file){};
	int rc = log_disk_path(path, data, "stray", &cause);
	if (rc == 0)
		rc = log_cell_load(disk, path, &file->cell, &value, sizeof value, &cause);
	if (rc == -ENOENT)
		return 0;
	if (rc == -EBADMSG || rc == LOG_CELL_UNREADABLE)
		return clog_error_set(err, -EBADMSG,
		                      "%s: corrupt or unreadable; if this member belongs to no other cluster, delete "
		                      "the file, and otherwise rejoin with --join and an empty data folder",
		                      path);
	if (rc != 0)
		return clog_error_set(err, rc, "%s", cause.text);
	file->own = le64toh(value.own);
	file->other = le64toh(value.other);
	for (size_t i = 0; i < STRAY_OVERRIDDEN_MAX; i++)
		file->overridden[i] = le64toh(value.overridden[i]);
	return 0;
}

int stray_file_save(struct stray_file *file, struct log_disk *disk, const char *data, struct clog_error *err)
{
	char path[PATH_MAX];
	struct value value = {.own = htole64(file->own), .other = htole64(file->other)};
	for (size_t i = 0; i < STRAY_OVERRIDDEN_MAX; i++)
		value.overridden[i] = htole64(file->overridden[i]);
	struct log_cell cell = file->cell; /* after a failed creation, the next try must create it again */
	int rc = log_disk_path(path, data, "stray", err);
	if (rc == 0)
		rc = log_cell_save(disk, data, path, &cell, &value, sizeof value, err);
	if (rc == 0)
		file->cell = cell;
	return rc;
}

void stray_file_override(struct stray_file *file)
{
	memmove(file->overridden + 1, file->overridden, sizeof file->overridden - sizeof file->overridden[0]);
	file->overridden[0] = file->other;
	file->other = 0;
}

bool stray_file_overrides(const struct stray_file *file, uint64_t cluster)
{
	for (size_t i = 0; i < STRAY_OVERRIDDEN_MAX; i++)
		if (file->overridden[i] == cluster)
			return true;
	return false;
}
