/* folder: finds the files in a folder of certificates, and checks the permissions of secrets. */
#include "base/tls/private.h"

#include "base/error/advice.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static bool has(const struct tls_source *source, const char *name)
{
	const struct fileset_file *file;
	char path[PATH_MAX];
	if (source->files == NULL)
		return snprintf(path, sizeof path, "%s/%s", source->folder, name) < (int)sizeof path &&
		       access(path, F_OK) == 0;
	fileset_find(source->files, name, &file);
	return file != NULL && file->found;
}

const char *tls_source_name(const struct tls_source *source, enum tls_file file)
{
	static const char *const names[][2] = {
		[TLS_CA] = {"ca.pem", "ca.crt"},
		[TLS_CERTIFICATE] = {"cert.pem", "tls.crt"},
		[TLS_KEY] = {"key.pem", "tls.key"},
	};
	return names[file][!has(source, names[file][0]) && has(source, names[file][1])];
}

bool tls_source_certified(const struct tls_source *source)
{
	return has(source, tls_source_name(source, TLS_CERTIFICATE));
}

const char *tls_file_name(const char *folder, enum tls_file file)
{
	return tls_source_name(&(struct tls_source){folder}, file);
}

bool tls_folder_certified(const char *folder)
{
	return tls_source_certified(&(struct tls_source){folder});
}

/* A file that root owns may also be readable by its group, since root chose the group's members. That is how Kubernetes
 * gives secrets to a pod that does not run as root (fsGroup). */
int tls_secret_check(const struct stat *found, const char *path, struct clog_error *err)
{
	const mode_t others = found->st_mode & (S_IRWXG | S_IRWXO);
	if (others == 0 || (found->st_uid == 0 && others == S_IRGRP))
		return 0;
	return clog_error_advised(err, -EACCES, "%s is accessible to other users; run chmod 600 on it%s", path,
	                          found->st_uid == 0 ? " (or 640, to let its group read it)" : "");
}
