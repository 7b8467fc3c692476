#include "cmd/daemon/cgroup.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NO_LIMIT (UINT64_C(1) << 60) /* version 1 shows a number above this */
#define MOUNT_FIELDS 5               /* of mountinfo: id, parent, device, root, mount point */

static FILE *open_in(const char *folder, size_t size, const char *name)
{
	char path[PATH_MAX];
	const int length = snprintf(path, sizeof path, "%.*s/%s", (int)size, folder, name);
	return length > 0 && (size_t)length < sizeof path ? fopen(path, "re") : NULL;
}

static bool lists_memory(char *list)
{
	for (const char *word; (word = strsep(&list, ", \n")) != NULL;)
		if (strcmp(word, "memory") == 0)
			return true;
	return false;
}

/* A line is ID:CONTROLLERS:PATH. Version 2 has no controllers there, and has memory only if version 1 does not. */
static void read_own(FILE *file, struct cgroup *group, char own[PATH_MAX])
{
	char *line = NULL;
	for (size_t capacity = 0; getline(&line, &capacity, file) > 0;) {
		char *rest = line;
		strsep(&rest, ":");
		char *const controllers = strsep(&rest, ":");
		const bool is_unified = rest != NULL && controllers[0] == '\0';
		if (rest == NULL || !(is_unified ? own[0] == '\0' : lists_memory(controllers)))
			continue;
		group->is_unified = is_unified;
		(void)snprintf(own, PATH_MAX, "%.*s", (int)strcspn(rest, "\n"), rest);
	}
	free(line);
}

/* mountinfo writes blanks and backslashes as \ooo, and systemd's names have backslashes. */
static char *unescape(char *text)
{
	char *to = text;
	for (const char *at = text; *at != '\0'; to++) {
		const bool is_escape = at[0] == '\\' && strspn(at + 1, "01234567") >= 3;
		*to = (char)(is_escape ? (at[1] - '0') << 6 | (at[2] - '0') << 3 | (at[3] - '0') : *at);
		at += is_escape ? 4 : 1;
	}
	*to = '\0';
	return text;
}

/* A container's mount may show only a part of the hierarchy, whose path is the mount's root. */
static void take_mount(struct cgroup *group, const char *own, char *line)
{
	const char *const type = group->is_unified ? " - cgroup2 " : " - cgroup ";
	char *const ending = strstr(line, type), *fields[MOUNT_FIELDS];
	if (ending == NULL || !(group->is_unified || lists_memory(ending)))
		return;
	for (size_t i = 0; i < MOUNT_FIELDS; i++)
		if ((fields[i] = strsep(&line, " ")) == NULL)
			return;
	const char *const root = unescape(fields[3]), *const point = unescape(fields[4]);
	const size_t size = strcmp(root, "/") == 0 ? 0 : strlen(root);
	if (strncmp(own, root, size) != 0 || (own[size] != '\0' && own[size] != '/') || strlen(point) >= PATH_MAX)
		return;
	(void)snprintf(group->path, sizeof group->path, "%s%s", point, strcmp(own + size, "/") == 0 ? "" : own + size);
	group->root_size = strlen(point);
}

void cgroup_find(struct cgroup *group, const char *proc)
{
	char own[PATH_MAX] = "", *line = NULL;
	*group = (struct cgroup){0};
	FILE *file = open_in(proc, strlen(proc), "cgroup");
	if (file != NULL) {
		read_own(file, group, own);
		(void)fclose(file);
	}
	file = own[0] != '\0' ? open_in(proc, strlen(proc), "mountinfo") : NULL;
	if (file == NULL)
		return;
	for (size_t capacity = 0; getline(&line, &capacity, file) > 0;)
		take_mount(group, own, line);
	free(line);
	(void)fclose(file);
}

/* The number after `key` at the beginning of a line, in a file of the group that has so many bytes of the path. */
static uint64_t read_number(const struct cgroup *group, size_t size, const char *name, const char *key)
{
	FILE *const file = open_in(group->path, size, name);
	uint64_t number = 0;
	if (file == NULL)
		return 0;
	for (char line[128]; number == 0 && fgets(line, sizeof line, file) != NULL;)
		if (strncmp(line, key, strlen(key)) == 0)
			number = strtoull(line + strlen(key), NULL, 10); /* 0 for "max" */
	(void)fclose(file);
	return number;
}

static uint64_t lower(uint64_t limit, uint64_t other)
{
	return other != 0 && other < limit ? other : limit;
}

size_t cgroup_limit(const struct cgroup *group)
{
	uint64_t limit = NO_LIMIT;
	const size_t size = strlen(group->path);
	if (size > 0 && !group->is_unified) /* it includes the groups that a container cannot see */
		limit = lower(limit, read_number(group, size, "memory.stat", "hierarchical_memory_limit "));
	for (size_t end = size; group->is_unified && end > 0 && end >= group->root_size; end--) {
		if (end < size && group->path[end] != '/')
			continue;
		limit = lower(limit, read_number(group, end, "memory.max", ""));
		limit = lower(limit, read_number(group, end, "memory.high", ""));
	}
	return limit < NO_LIMIT && limit <= SIZE_MAX ? (size_t)limit : 0;
}

size_t cgroup_socket_size(const struct cgroup *group)
{
	const size_t size = strlen(group->path);
	return size > 0 && group->is_unified ? (size_t)read_number(group, size, "memory.stat", "sock ") : 0;
}
