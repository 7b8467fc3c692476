/* folder: which files a folder of certificates has, and whether its secrets are safe there. */
#include "base/tls/private.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

const char *tls_file_name(const char *folder, enum tls_file file)
{
	static const char *const names[][2] = {
		[TLS_CA] = {"ca.pem", "ca.crt"},
		[TLS_CERTIFICATE] = {"cert.pem", "tls.crt"},
		[TLS_KEY] = {"key.pem", "tls.key"},
	};
	char path[PATH_MAX];
	for (size_t i = 0; i < 2; i++)
		if (snprintf(path, sizeof path, "%s/%s", folder, names[file][i]) < (int)sizeof path &&
		    access(path, F_OK) == 0)
			return names[file][i];
	return names[file][0];
}

bool tls_folder_certified(const char *folder)
{
	char path[PATH_MAX];
	return snprintf(path, sizeof path, "%s/%s", folder, tls_file_name(folder, TLS_CERTIFICATE)) <
	               (int)sizeof path &&
	       access(path, F_OK) == 0;
}

uint64_t tls_folder_stamp(const char *folder)
{
	uint64_t stamp = 0;
	for (enum tls_file file = TLS_CA; file <= TLS_KEY; file++) {
		char path[PATH_MAX];
		struct stat found = {0};
		if (snprintf(path, sizeof path, "%s/%s", folder, tls_file_name(folder, file)) < (int)sizeof path)
			(void)!stat(path, &found);
		const uint64_t parts[] = {(uint64_t)found.st_ino,         (uint64_t)found.st_size,
		                          (uint64_t)found.st_mtim.tv_sec, (uint64_t)found.st_mtim.tv_nsec,
		                          (uint64_t)found.st_ctim.tv_sec, (uint64_t)found.st_ctim.tv_nsec};
		for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
			stamp = (stamp ^ parts[i]) * 1099511628211u + 14695981039346656037u;
	}
	return stamp;
}

/* Root's file may be for a group, too: whoever is in it was put there by root. So Kubernetes gives secrets to a pod
 * that does not run as root (fsGroup). */
int tls_secret_check(const struct stat *found, const char *path, struct clog_error *err)
{
	const mode_t others = found->st_mode & (S_IRWXG | S_IRWXO);
	if (others == 0 || (found->st_uid == 0 && others == S_IRGRP))
		return 0;
	return clog_error_set(err, -EACCES, "%s can be read or written by others: chmod 600%s", path,
	                      found->st_uid == 0 ? ", or 640 for a group" : "");
}
