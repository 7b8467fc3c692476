#include "base/tls/private.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#define INPUT "the input" /* what sentences call the text of tls_pem_parse */

static int path_of(char path[PATH_MAX], const char *folder, const char *name, struct clog_error *err)
{
	if (snprintf(path, PATH_MAX, "%s/%s", folder, name) < PATH_MAX)
		return 0;
	return clog_error_set(err, -ENAMETOOLONG, "%s: the path is too long", folder);
}

int tls_folder_make(const char *folder, struct clog_error *err)
{
	if (mkdir(folder, 0700) != 0 && errno != EEXIST)
		return clog_error_path(err, -errno, "%s: cannot create the folder", folder);
	return tls_folder_lock(folder, err);
}

int tls_folder_lock(const char *folder, struct clog_error *err)
{
	int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return clog_error_path(err, -errno, "%s", folder);
	if (flock(fd, LOCK_EX | LOCK_NB) == 0)
		return fd;
	int rc = errno == EWOULDBLOCK ? -EBUSY : -errno;
	close(fd);
	return clog_error_set(err, rc, "%s: %s", folder,
	                      rc == -EBUSY ? "another process is writing certificates to this folder; try again"
	                                   : strerror(-rc));
}

/* ---- Reading ---- */

/* Keys are given without a password: nobody is there to be asked. */
static int no_password(char *buffer, int size, int writing, void *arg)
{
	return -1;
}

/* Puts the text without what editors add to it in the place of the one that was read. */
static int clean(BIO **text, const char *path, struct clog_error *err)
{
	char *data;
	const long size = BIO_get_mem_data(*text, &data);
	const ssize_t kept = size > 0 ? clog_error_clean(data, (size_t)size, path, err) : 0;
	if (kept <= 0)
		return (int)kept;
	BIO *cleaned = BIO_new(BIO_s_mem());
	if (cleaned == NULL || BIO_write(cleaned, data, (int)kept) != kept) {
		BIO_free(cleaned);
		return clog_error_set(err, -ENOMEM, "out of memory");
	}
	BIO_free(*text);
	*text = cleaned;
	return 0;
}

static int take_text(const struct fileset *files, const char *name, const char *path, bool secret, BIO **text,
                     struct clog_error *err)
{
	const struct fileset_file *file;
	int rc = fileset_find(files, name, &file);
	if (rc == -EINVAL)
		return clog_error_set(err, -EBADMSG, "%s is not a regular file", path);
	if (rc != 0) {
		const bool lacks_ca = (rc == -ENOENT || rc == -ENOTDIR) && strncmp(name, "ca", strlen("ca")) == 0;
		clog_error_set(err, rc, "%s: %s", path, fileset_reason(rc));
		return clog_error_name(err, rc, lacks_ca ? REFUSAL_NO_CA_FILE : clog_error_of_path(rc));
	}
	if (file->attr.st_size > TLS_FILE_SIZE_MAX)
		return clog_error_set(err, -EFBIG, "%s is too large (at most %u bytes)", path, TLS_FILE_SIZE_MAX);
	rc = secret ? tls_secret_check(&file->attr, path, err) : 0;
	if (rc != 0)
		return rc;
	*text = BIO_new(BIO_s_mem());
	rc = *text != NULL && BIO_write(*text, file->text, (int)file->size) == (int)file->size
	             ? clean(text, path, err)
	             : clog_error_set(err, -ENOMEM, "out of memory");
	if (rc != 0)
		BIO_free(*text);
	return rc;
}

static int read_text(const struct tls_source *source, const char *name, const char *path, bool secret, BIO **text,
                     struct clog_error *err)
{
	struct fileset own = {0};
	if (source->files == NULL)
		fileset_read(&own, source->folder, name);
	const int rc = take_text(source->files != NULL ? source->files : &own, name, path, secret, text, err);
	fileset_finish(&own);
	return rc;
}

/* How many lines begin or end something in PEM. */
static unsigned count_bounds(BIO *text)
{
	static const char dashes[] = "-----";
	char *data;
	long size = BIO_get_mem_data(text, &data);
	unsigned count = 0;
	const char *at = data, *end = data == NULL ? NULL : data + size;
	while (at != NULL && end - at >= 5) {
		count += memcmp(at, dashes, 5) == 0;
		at = memchr(at, '\n', (size_t)(end - at));
		at = at == NULL ? NULL : at + 1;
	}
	return count;
}

static int take_all(STACK_OF(X509) * certificates, const char *path, BIO *text, struct clog_error *err)
{
	unsigned bounds = count_bounds(text);
	X509 *certificate;
	while ((certificate = PEM_read_bio_X509(text, NULL, no_password, NULL)) != NULL)
		if (sk_X509_push(certificates, certificate) <= 0) {
			X509_free(certificate);
			return clog_error_set(err, -ENOMEM, "out of memory");
		}
	int count = sk_X509_num(certificates);
	/* Without this the rest of a file would be passed over in silence. */
	if (bounds != 2 * (unsigned)count && count > 0)
		return clog_error_set(err, -EBADMSG,
		                      "%s: the data after certificate %d is corrupt or not a certificate", path, count);
	return count > 0 ? 0 : clog_error_set(err, -EBADMSG, "%s contains no certificate in PEM format", path);
}

int tls_pem_read_certificates(const struct tls_source *source, const char *name, STACK_OF(X509) * *certificates,
                              struct clog_error *err)
{
	char path[PATH_MAX];
	BIO *text = NULL;
	int rc = path_of(path, source->folder, name, err);
	if (rc == 0)
		rc = read_text(source, name, path, false, &text, err);
	if (rc != 0)
		return rc;
	*certificates = sk_X509_new_null();
	rc = *certificates != NULL ? take_all(*certificates, path, text, err)
	                           : clog_error_set(err, -ENOMEM, "out of memory");
	BIO_free(text);
	ERR_clear_error();
	if (rc != 0)
		sk_X509_pop_free(*certificates, X509_free);
	return rc;
}

int tls_pem_read_key(const struct tls_source *source, const char *name, EVP_PKEY **key, struct clog_error *err)
{
	char path[PATH_MAX];
	BIO *text = NULL;
	int rc = path_of(path, source->folder, name, err);
	if (rc == 0)
		rc = read_text(source, name, path, true, &text, err);
	if (rc != 0)
		return rc;
	*key = PEM_read_bio_PrivateKey(text, NULL, no_password, NULL);
	BIO_free(text);
	ERR_clear_error();
	return *key != NULL
	               ? 0
	               : clog_error_set(err, -EBADMSG, "%s contains no unencrypted private key in PEM format", path);
}

/* ---- A text with several parts ---- */

/* A certificate that is no authority's leads the chain, wherever it stands in the text. */
static int add_certificate(struct tls_parts *parts, X509 *certificate, struct clog_error *err)
{
	const bool leaf = X509_check_ca(certificate) == 0;
	STACK_OF(X509) **const list = !leaf && X509_self_signed(certificate, 0) == 1 ? &parts->authorities
	                                                                             : &parts->chain;
	if (*list == NULL)
		*list = sk_X509_new_null();
	int rc = 0;
	if (leaf && sk_X509_num(*list) > 0 && X509_check_ca(sk_X509_value(*list, 0)) == 0)
		rc = clog_error_set(err, -EBADMSG, INPUT " contains more than one member or client certificate");
	else if (*list == NULL || sk_X509_insert(*list, certificate, leaf ? 0 : -1) <= 0)
		rc = clog_error_set(err, -ENOMEM, "out of memory");
	if (rc != 0)
		X509_free(certificate);
	return rc;
}

/* Intermediate CAs that come without a member's or client's certificate are meant to be trusted. */
static int trust_lone_intermediates(struct tls_parts *parts, struct clog_error *err)
{
	struct tls_identity identity;
	for (int i = 0; i < sk_X509_num(parts->chain); i++) {
		X509 *const certificate = sk_X509_value(parts->chain, i);
		if (X509_check_ca(certificate) == 0 || tls_identity_of(certificate, &identity) == 0)
			return 0;
	}
	if (!X509_add_certs(parts->chain, parts->authorities, X509_ADD_FLAG_UP_REF))
		return clog_error_set(err, -ENOMEM, "out of memory");
	sk_X509_pop_free(parts->authorities, X509_free);
	parts->authorities = parts->chain;
	parts->chain = NULL;
	return 0;
}

static int take_parts(struct tls_parts *parts, BIO *text, struct clog_error *err)
{
	char *data;
	const long size = BIO_get_mem_data(text, &data);
	const unsigned bounds = count_bounds(text);
	BIO *const keys = BIO_new_mem_buf(data, (int)size);
	if (keys == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	parts->key = PEM_read_bio_PrivateKey(keys, NULL, no_password, NULL);
	BIO_free(keys);
	unsigned count = parts->key != NULL;
	int rc = 0;
	for (X509 *one; rc == 0 && (one = PEM_read_bio_X509(text, NULL, no_password, NULL)) != NULL; count++)
		rc = add_certificate(parts, one, err);
	if (rc == 0 && bounds != 2 * count)
		return clog_error_set(
			err, -EBADMSG,
			INPUT " is truncated or invalid: expected only PEM certificates and at most one key");
	if (rc == 0 && parts->chain != NULL)
		rc = trust_lone_intermediates(parts, err);
	if (rc == 0 && parts->chain == NULL && (parts->key != NULL || parts->authorities == NULL))
		return clog_error_set(err, -EBADMSG, INPUT " contains %s",
		                      parts->key != NULL ? "a key without its certificate"
		                                         : "no certificate in PEM format");
	return rc;
}

int tls_pem_parse(struct tls_parts *parts, const char *text, size_t size, struct clog_error *err)
{
	if (size == 0)
		return clog_error_set(err, -EBADMSG, INPUT " is empty");
	if (size > TLS_FILE_SIZE_MAX)
		return clog_error_set(err, -EFBIG, INPUT " is too large (at most %u bytes)", TLS_FILE_SIZE_MAX);
	BIO *copy = BIO_new(BIO_s_mem());
	int rc = copy != NULL && BIO_write(copy, text, (int)size) == (int)size
	                 ? clean(&copy, INPUT, err)
	                 : clog_error_set(err, -ENOMEM, "out of memory");
	if (rc == 0)
		rc = take_parts(parts, copy, err);
	BIO_free(copy);
	ERR_clear_error();
	return rc;
}
