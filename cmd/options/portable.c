#include "cmd/options/portable.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool lacks_certificate(const char *folder)
{
	char path[CONFIG_PATH_SIZE + sizeof "/cert.pem"];
	(void)snprintf(path, sizeof path, "%s/cert.pem", folder);
	return access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

static void relocate(char path[CONFIG_PATH_SIZE], const char *name, const char *folder)
{
	char moved[CONFIG_PATH_SIZE];
	const size_t size = strlen(name);
	if (strncmp(path, name, size) == 0 && (path[size] == '/' || path[size] == '\0') &&
	    snprintf(moved, sizeof moved, "%s%s", folder, path + size) < (int)sizeof moved)
		memcpy(path, moved, strlen(moved) + 1);
}

void portable_locate(struct config *config, const char *path)
{
	char folder[CONFIG_PATH_SIZE] = ".";
	char name[CONFIG_PATH_SIZE];
	const char *const slash = strrchr(path, '/');
	if (slash != NULL)
		(void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - path), path);
	if (config->tls[0] == '\0' || config->tls[0] == '.' || strchr(config->tls, '/') != NULL ||
	    !lacks_certificate(config->tls) || lacks_certificate(folder))
		return;
	memcpy(name, config->tls, sizeof name);
	relocate(config->tls, name, folder);
	relocate(config->data, name, folder);
	relocate(config->spool, name, folder);
	for (unsigned i = 0; i < config->mount_count; i++)
		relocate(config->mount[i], name, folder);
}
