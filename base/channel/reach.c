#include "base/channel/reach.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

/* The first fields of a line of mountinfo. Paths keep the table's escapes, and "/" is the empty string. */
struct mount {
	char *id; /* the start of the allocated line, into which the other fields point */
	char *parent, *device;
	char *root; /* the folder of the filesystem that appears at the mount point */
	char *point;
};

struct table {
	FILE *file;
	struct mount *mounts;
	size_t count;
	unsigned steps;
};

/* Adds the next line of mountinfo to the table. Returns 1, or 0 at the end, or an error. */
static int read_mount(struct table *table)
{
	char *line = NULL;
	size_t capacity = 0;
	if (getline(&line, &capacity, table->file) < 0) {
		free(line);
		return feof(table->file) ? 0 : -EIO; /* an unread mount might be the one that hides the folder */
	}
	if (table->count == REACH_MOUNTS_MAX) {
		free(line);
		return -E2BIG;
	}
	struct mount *const mount = &table->mounts[table->count++];
	char **const fields[] = {&mount->id, &mount->parent, &mount->device, &mount->root, &mount->point};
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
		*fields[i] = strsep(&line, " ");
		if (*fields[i] == NULL)
			return -EIO;
		if (strcmp(*fields[i], "/") == 0)
			**fields[i] = '\0';
	}
	return 1;
}

static int read_rest(struct table *table)
{
	int rc;
	do
		rc = read_mount(table);
	while (rc == 1);
	return rc;
}

/* If `path` is in `folder`, returns the rest of the path after the folder; else NULL. */
static const char *below(const char *folder, const char *path)
{
	const size_t length = strlen(folder);
	return strncmp(folder, path, length) == 0 && (path[length] == '/' || path[length] == '\0') ? path + length
	                                                                                           : NULL;
}

/* Finds a mount's parent. NULL for the topmost mounts, whose parent is not listed. */
static const struct mount *parent_of(const struct table *table, const struct mount *mount)
{
	for (size_t i = 0; i < table->count; i++)
		if (strcmp(table->mounts[i].id, mount->parent) == 0)
			return &table->mounts[i];
	return NULL;
}

/* Whether a child of the mount `id`, other than `excepted`, hides `path`. A root mount may be its own parent. */
static bool is_covered(const struct table *table, const char *id, const char *path, const char *excepted)
{
	for (size_t i = 0; i < table->count; i++) {
		const struct mount *const other = &table->mounts[i];
		if (strcmp(other->parent, id) == 0 && strcmp(other->id, id) != 0 && strcmp(other->id, excepted) != 0 &&
		    below(other->point, path) != NULL)
			return true;
	}
	return false;
}

/* Whether `path` really reaches the mount: no other mount hides the path, the mount, or one of its ancestors. */
static bool leads_to(struct table *table, const struct mount *mount, const char *path)
{
	if (table->steps++ >= REACH_STEPS_MAX || is_covered(table, mount->id, path, mount->id))
		return false;
	for (; mount != NULL && strcmp(mount->parent, mount->id) != 0; mount = parent_of(table, mount))
		if (table->steps++ >= REACH_STEPS_MAX || is_covered(table, mount->parent, mount->point, mount->id))
			return false;
	return true;
}

/* Looks for a visible mount of our folder, which is `rest` below the mount `ours`. Returns as reach_check. */
static int find_folder(struct table *table, const struct mount *ours, const char *rest)
{
	char *inner, *path;
	if (asprintf(&inner, "%s%s", ours->root, rest) < 0)
		return -ENOMEM;
	int rc = -EXDEV;
	for (const struct mount *mount = table->mounts; rc == -EXDEV && mount < table->mounts + table->count; mount++) {
		rest = strcmp(mount->device, ours->device) == 0 ? below(mount->root, inner) : NULL;
		if (rest == NULL)
			continue;
		if (asprintf(&path, "%s%s", mount->point, rest) < 0) {
			rc = -ENOMEM;
			break;
		}
		rc = leads_to(table, mount, path) ? 0 : table->steps > REACH_STEPS_MAX ? -E2BIG : -EXDEV;
		free(path);
	}
	free(inner);
	return rc;
}

static int compare(struct table *ours, struct table *theirs, const char *folder)
{
	if (read_mount(ours) != 1 || read_mount(theirs) != 1)
		return -EXDEV;
	/* If the first mounts have the same id and mount point, both processes have the same namespace and root. */
	if (strcmp(ours->mounts->id, theirs->mounts->id) == 0 &&
	    strcmp(ours->mounts->point, theirs->mounts->point) == 0)
		return 0;
	int rc = read_rest(ours);
	if (rc == 0)
		rc = read_rest(theirs);
	if (rc != 0)
		return rc;
	char escaped[4 * PATH_MAX], *end = escaped;
	for (const char *at = folder; *at != '\0' && at < folder + PATH_MAX - 1; at++)
		end += snprintf(end, 5, strchr(" \t\n\\", *at) != NULL ? "\\%03o" : "%c", *at);
	*end = '\0';
	for (const struct mount *mount = ours->mounts; mount < ours->mounts + ours->count; mount++) {
		const char *const rest = below(mount->point, escaped);
		if (rest != NULL && leads_to(ours, mount, escaped))
			return find_folder(theirs, mount, rest);
	}
	return -EXDEV;
}

static void finish(struct table *table)
{
	for (size_t i = 0; i < table->count; i++)
		free(table->mounts[i].id);
	free(table->mounts);
}

int reach_compare(FILE *ours, FILE *theirs, const char *folder)
{
	struct table own = {ours, malloc(REACH_MOUNTS_MAX * sizeof(struct mount))};
	struct table other = {theirs, malloc(REACH_MOUNTS_MAX * sizeof(struct mount))};
	const int rc = own.mounts != NULL && other.mounts != NULL ? compare(&own, &other, folder) : -ENOMEM;
	finish(&own);
	finish(&other);
	return rc;
}

int reach_check(pid_t pid, const char *folder)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/mountinfo", (int)pid);
	FILE *const theirs = fopen(path, "re");
	if (theirs == NULL)
		return errno == EMFILE || errno == ENFILE || errno == ENOMEM ? -errno : -ESRCH;
	FILE *const ours = fopen("/proc/self/mountinfo", "re");
	const int rc = ours != NULL ? reach_compare(ours, theirs, folder) : -errno;
	if (ours != NULL)
		fclose(ours);
	fclose(theirs);
	return rc;
}
