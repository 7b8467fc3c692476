/* replace: writes the files of a folder of certificates. All new files are complete and durable before the first is
 * renamed, so a full disk changes nothing. Each inherits the owner, mode and ACL of the file that it replaces. */
#include "base/tls/private.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <openssl/pem.h>

#define FILES_MAX 3u /* the CA's certificates, the key and the certificate */
#define STAGED_SUFFIX ".new"
#define ACL_NAME "system.posix_acl_access"
#define ACL_SIZE_MAX 4096u

struct file {
	const char *name;
	/* The contents are one of `key`, `certificates` and `text`. */
	EVP_PKEY *key;
	STACK_OF(X509) * certificates;
	const char *text;
	size_t text_size;
	char path[PATH_MAX];
	char staged[PATH_MAX + sizeof STAGED_SUFFIX]; /* the temporary file's path; empty until it is created */
};

/* Replaces the path of a symbolic link with its target's. */
static int follow_link(char path[PATH_MAX], struct clog_error *err)
{
	char target[PATH_MAX];
	struct stat link, found;
	if (lstat(path, &link) != 0 || !S_ISLNK(link.st_mode))
		return 0;
	if (realpath(path, target) == NULL || stat(target, &found) != 0)
		return clog_error_path(err, -errno, "%s", path);
	if (strstr(target, "/..") != NULL) /* the kubelet keeps a secret's versions in folders named "..*" */
		return clog_error_set(
			err, -EROFS,
			"%s is part of a Kubernetes secret; update the secret, or let cert-manager renew it", path);
	/* A service's user may own the folder, and must not be able to redirect root's writes with a link. */
	if (link.st_uid != 0 && link.st_uid != geteuid() && link.st_uid != found.st_uid)
		return clog_error_set(err, -EACCES, "%s: refusing to follow a symbolic link to another user's file",
		                      path);
	memcpy(path, target, strlen(target) + 1);
	return 0;
}

static int inherit_access(int fd, const struct file *file, const struct stat *old)
{
	char acl[ACL_SIZE_MAX];
	struct stat made;
	if (fstat(fd, &made) != 0)
		return -errno;
	if ((made.st_uid != old->st_uid || made.st_gid != old->st_gid) && fchown(fd, old->st_uid, old->st_gid) != 0)
		return -errno;
	if (file->key != NULL && tls_secret_check(old, file->path, NULL) != 0)
		return 0; /* keep mode 0600: clog would refuse a key with the old mode */
	const ssize_t size = getxattr(file->path, ACL_NAME, acl, sizeof acl);
	if (size > 0 && fsetxattr(fd, ACL_NAME, acl, (size_t)size, 0) != 0)
		return -errno;
	return fchmod(fd, old->st_mode & ACCESSPERMS) == 0 ? 0 : -errno;
}

static int write_all(int fd, BIO *text)
{
	char *at;
	long size = BIO_get_mem_data(text, &at);
	while (size > 0) {
		ssize_t count = write(fd, at, (size_t)size);
		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0)
			return -errno;
		at += count;
		size -= count;
	}
	return fsync(fd) == 0 ? 0 : -errno;
}

static int stage_text(struct file *file, BIO *text, struct clog_error *err)
{
	struct stat old;
	const bool replaces = lstat(file->path, &old) == 0 && S_ISREG(old.st_mode);
	snprintf(file->staged, sizeof file->staged, "%s" STAGED_SUFFIX, file->path);
	unlink(file->staged); /* an earlier attempt may have left it */
	const int fd = open(file->staged, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
	                    file->certificates != NULL ? 0644 : 0600);
	if (fd < 0)
		return clog_error_path(err, -errno, "%s", file->staged);
	int rc = replaces ? inherit_access(fd, file, &old) : 0;
	if (rc != 0)
		clog_error_set(err, rc, "%s: cannot preserve the file's owner and permissions: %s", file->path,
		               strerror(-rc));
	else if ((rc = write_all(fd, text)) != 0)
		clog_error_path(err, rc, "%s: cannot write the file", file->path);
	close(fd);
	return rc;
}

static int stage(struct file *file, const char *folder, bool follow, struct clog_error *err)
{
	if (snprintf(file->path, sizeof file->path, "%s/%s", folder, file->name) >= (int)sizeof file->path)
		return clog_error_set(err, -ENAMETOOLONG, "%s: the path is too long", folder);
	BIO *text = BIO_new(BIO_s_secmem());
	int made = text != NULL &&
	           (file->key == NULL || PEM_write_bio_PKCS8PrivateKey(text, file->key, NULL, NULL, 0, NULL, NULL));
	if (made == 1 && file->text_size > 0)
		made = BIO_write_ex(text, file->text, file->text_size, &(size_t){0});
	for (int i = 0; made == 1 && i < sk_X509_num(file->certificates); i++)
		made = PEM_write_bio_X509(text, sk_X509_value(file->certificates, i));
	int rc = made == 1 ? 0 : clog_error_set(err, -ENOMEM, "%s: %s", file->path, tls_reason());
	if (rc == 0 && BIO_pending(text) > (int)TLS_FILE_SIZE_MAX)
		rc = clog_error_set(err, -EFBIG, "%s would be too large (at most %u bytes)", file->path,
		                    TLS_FILE_SIZE_MAX);
	if (rc == 0 && follow)
		rc = follow_link(file->path, err);
	if (rc == 0)
		rc = stage_text(file, text, err);
	BIO_free(text);
	return rc;
}

static int sync_parent(const struct file *file, struct clog_error *err)
{
	char copy[PATH_MAX];
	const int fd = open(dirname(memcpy(copy, file->path, sizeof copy)), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const int rc = fd >= 0 && fsync(fd) == 0 ? 0 : -errno;
	if (fd >= 0)
		close(fd);
	return rc == 0 ? 0 : clog_error_path(err, rc, "%s: cannot write the file", file->path);
}

static int replace(struct file *files, size_t count, const char *folder, bool follow, struct clog_error *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = stage(&files[i], folder, follow, err);
	/* Rename all files before any sync, so that a key and its certificate change almost at once. */
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (rename(files[i].staged, files[i].path) != 0)
			rc = clog_error_set(err, -errno, "%s: cannot write the file: %s", files[i].path,
			                    strerror(errno));
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = sync_parent(&files[i], err);
	for (size_t i = 0; rc != 0 && i < count; i++)
		if (files[i].staged[0] != '\0')
			unlink(files[i].staged);
	return rc;
}

int tls_pem_write(const char *folder, const char *name, X509 *certificate, STACK_OF(X509) * more, EVP_PKEY *key,
                  struct clog_error *err)
{
	struct file file = {.name = name, .key = key};
	if (key != NULL)
		return replace(&file, 1, folder, false, err);
	file.certificates = more != NULL ? sk_X509_dup(more) : sk_X509_new_null();
	const bool listed = file.certificates != NULL && sk_X509_unshift(file.certificates, certificate) > 0;
	const int rc = listed ? replace(&file, 1, folder, false, err) : clog_error_set(err, -ENOMEM, "out of memory");
	sk_X509_free(file.certificates);
	return rc;
}

int tls_file_replace(const char *folder, const char *name, const char *text, size_t size, struct clog_error *err)
{
	struct file file = {.name = name, .text = text, .text_size = size};
	return replace(&file, 1, folder, true, err);
}

int tls_replace(const char *folder, const struct tls_parts *parts, bool in_place, struct clog_error *err)
{
	struct file files[FILES_MAX];
	size_t count = 0;
	if (parts->authorities != NULL)
		files[count++] = (struct file){.name = in_place ? tls_file_name(folder, TLS_CA) : "ca.pem",
		                               .certificates = parts->authorities};
	if (parts->key != NULL)
		files[count++] = (struct file){.name = in_place ? tls_file_name(folder, TLS_KEY) : "key.pem",
		                               .key = parts->key};
	if (parts->chain != NULL)
		files[count++] = (struct file){.name = in_place ? tls_file_name(folder, TLS_CERTIFICATE) : "cert.pem",
		                               .certificates = parts->chain};
	return replace(files, count, folder, in_place, err);
}

void tls_parts_finish(struct tls_parts *parts)
{
	sk_X509_pop_free(parts->authorities, X509_free);
	sk_X509_pop_free(parts->chain, X509_free);
	EVP_PKEY_free(parts->key);
}
