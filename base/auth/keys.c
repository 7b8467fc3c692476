#include "base/auth/keys.h"

#include "base/auth/key_set.h"
#include "base/error/advice.h"
#include "base/error/error.h"
#include "base/fileset/fileset.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#define KEY_SUFFIX ".pem"
#define SET_SUFFIX ".jwks"
#define ES256_SIGNATURE_SIZE 64u

void keys_destroy(struct keys *keys)
{
	if (keys == NULL)
		return;
	for (size_t i = 0; i < keys->count; i++)
		EVP_PKEY_free(keys->keys[i].pkey);
	free(keys->issuer);
	free(keys->audience);
	free(keys);
}

/* Finds out what the key is for. */
static int judge(struct key *key, EVP_PKEY *pkey, const char *path, struct clog_error *err)
{
	char group[32] = "";
	const int bits = EVP_PKEY_get_bits(pkey);
	if (EVP_PKEY_get_base_id(pkey) == EVP_PKEY_RSA) {
		if (bits < KEYS_RSA_BITS_MIN || bits > KEYS_RSA_BITS_MAX)
			return clog_error_set(err, -EINVAL,
			                      "%s: unsupported RSA key size of %d bits: expected %d to %d", path, bits,
			                      KEYS_RSA_BITS_MIN, KEYS_RSA_BITS_MAX);
		key->algorithm = "RS256";
		key->signature_size = (size_t)EVP_PKEY_get_size(pkey);
		return 0;
	}
	if (EVP_PKEY_get_base_id(pkey) != EVP_PKEY_EC)
		return clog_error_set(err, -EINVAL, "%s: unsupported key type: expected RSA, or EC on the curve P-256",
		                      path);
	EVP_PKEY_get_group_name(pkey, group, sizeof group, NULL);
	if (strcmp(group, "prime256v1") != 0)
		return clog_error_set(err, -EINVAL, "%s: unsupported elliptic curve: expected P-256", path);
	key->algorithm = "ES256";
	key->signature_size = ES256_SIGNATURE_SIZE;
	return 0;
}

/* ---- Taking one ---- */

/* What a file is read into, and for whom. */
struct reading {
	struct keys *keys;
	const char *folder, *path; /* for sentences */
	void (*skipped)(const char *sentence);
};

/* Takes the key, also where that fails. The same key may be there twice, as while one way to bring it replaces another. */
static int add(void *arg, const char *kid, EVP_PKEY *pkey, struct clog_error *err)
{
	const struct reading *const reading = arg;
	struct keys *const keys = reading->keys;
	struct key key = {.pkey = pkey};
	int status = judge(&key, pkey, reading->path, err);
	if (status == 0 && strlen(kid) >= KEYS_KID_SIZE)
		status = clog_error_set(err, -EINVAL, "%s: a key ID is too long (at most %u bytes)", reading->path,
		                        KEYS_KID_SIZE - 1);
	bool known = false;
	for (size_t i = 0; i < keys->count && status == 0 && !known; i++) {
		known = strcmp(keys->keys[i].kid, kid) == 0;
		if (known && EVP_PKEY_eq(keys->keys[i].pkey, pkey) != 1)
			status = clog_error_set(err, -EINVAL, "%s: the key ID '%s' is already used by a different key",
			                        reading->path, kid);
	}
	if (status == 0 && !known && keys->count == KEYS_MAX)
		status = clog_error_set(err, -EINVAL, "%s: too many keys (at most %u)", reading->folder, KEYS_MAX);
	if (status < 0 || known) {
		EVP_PKEY_free(pkey);
		return status;
	}
	memcpy(key.kid, kid, strlen(kid));
	keys->keys[keys->count++] = key;
	return 0;
}

static int take_key(struct reading *reading, const char *kid, const char *text, size_t size, struct clog_error *err)
{
	if (memmem(text, size, "PRIVATE KEY", strlen("PRIVATE KEY")) != NULL)
		return clog_error_advised(
			err, -EINVAL,
			"%s: contains a private key, which only the issuer should have; use the public key",
			reading->path);
	BIO *const bio = BIO_new_mem_buf(text, (int)size);
	if (bio == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	EVP_PKEY *const pkey = PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL);
	BIO_free(bio);
	if (pkey == NULL)
		return clog_error_set(err, -EBADMSG, "%s: contains no public key in PEM format", reading->path);
	return add(reading, kid, pkey, err);
}

/* ---- Files ---- */

static bool ends_with(const char *name, const char *suffix)
{
	const size_t size = strlen(name);
	return name[0] != '.' && size > strlen(suffix) && strcmp(name + size - strlen(suffix), suffix) == 0;
}

static int take_text(struct reading *reading, const char *name, char *text, ssize_t size, struct clog_error *err)
{
	char kid[NAME_MAX + 1] = "";
	if (size < 0)
		return clog_error_set(err, (int)size, "%s: cannot read the key: %s", reading->path,
		                      fileset_reason((int)size));
	if (size > (ssize_t)KEYS_FILE_SIZE_MAX)
		return clog_error_set(err, -EBADMSG, "%s: the key file is too large (at most %u bytes)", reading->path,
		                      KEYS_FILE_SIZE_MAX);
	size = clog_error_clean(text, (size_t)size, reading->path, err);
	if (size < 0)
		return (int)size;
	if (ends_with(name, SET_SUFFIX))
		return key_set_read(text, (size_t)size, reading->path, add, reading, reading->skipped, err);
	memcpy(kid, name, strlen(name) - strlen(KEY_SUFFIX));
	return take_key(reading, kid, text, (size_t)size, err);
}

static int take_file(struct keys *keys, const struct auth_issuer *issuer, const struct fileset_file *file,
                     struct clog_error *err)
{
	char path[PATH_MAX];
	struct reading reading = {.keys = keys, .folder = issuer->folder, .path = path, .skipped = issuer->skipped};
	struct clog_error why = {0};
	struct buffer text = {0};
	snprintf(path, sizeof path, "%s/%s", issuer->folder, file->name);
	if (buffer_add(&text, file->text, file->size) != 0)
		return clog_error_set(err, -ENOMEM, "out of memory");
	const bool skips = file->error == FILESET_OWN_MOUNT; /* or the link would keep the member from starting */
	const int status = take_text(&reading, file->name, text.data,
	                             file->error != 0 ? file->error : (ssize_t)text.size, skips ? &why : err);
	buffer_finish(&text);
	if (skips && issuer->skipped != NULL)
		issuer->skipped(why.text);
	return skips ? 0 : status;
}

static int take_folder(struct keys *keys, const struct auth_issuer *issuer, struct clog_error *err)
{
	struct fileset own = {0};
	const struct fileset *const set = issuer->files != NULL ? issuer->files : &own;
	if (issuer->files == NULL)
		fileset_read(&own, issuer->folder, AUTH_KEY_FILES);
	int status = set->error;
	if (status != 0)
		clog_error_set(err, status, "%s: %s", issuer->folder, fileset_reason(status));
	for (const struct fileset_file *file = NULL; status == 0 && (file = fileset_next(set, file)) != NULL;)
		status = take_file(keys, issuer, file, err);
	fileset_finish(&own);
	return status;
}

int keys_create(struct keys **out, const struct auth_issuer *issuer, struct clog_error *err)
{
	struct keys *const keys = calloc(1, sizeof *keys);
	if (keys == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	keys->any_audience = issuer->any_audience;
	keys->audience = strdup(issuer->audience);
	keys->issuer = issuer->name != NULL ? strdup(issuer->name) : NULL;
	int status = 0;
	if (keys->audience == NULL || (keys->issuer == NULL && issuer->name != NULL))
		status = clog_error_set(err, -ENOMEM, "out of memory");
	if (status == 0)
		status = take_folder(keys, issuer, err);
	ERR_clear_error();
	if (status < 0)
		keys_destroy(keys);
	else
		*out = keys;
	return status;
}

const struct key *keys_find(const struct keys *keys, const char *kid)
{
	if (kid == NULL)
		return keys->count == 1 ? &keys->keys[0] : NULL;
	for (size_t i = 0; i < keys->count; i++)
		if (strcmp(keys->keys[i].kid, kid) == 0)
			return &keys->keys[i];
	return NULL;
}
