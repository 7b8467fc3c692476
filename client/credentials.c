/* credentials: who this client says to be: certificates, and a token. */
#include "client/private.h"

#include "base/tls/tls.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define LOOK_MS 1000u
#define BEARER "Bearer "

/* ---- The token ---- */

/* Kubernetes gives a container its tokens on a read-only tmpfs, with mode 640 or 644. The mount is what keeps others out, and
 * the container cannot change the mode. */
static int check_file(const struct fileset_file *file, const char *path, struct clog_error *err)
{
	if ((file->attr.st_mode & (S_IWGRP | S_IWOTH)) == 0 && file->read_only_tmpfs)
		return 0;
	return tls_secret_check(&file->attr, path, err);
}

/* Takes the first line, without what editors and people put around it. */
/* FNV-1a, because the value is saved. */
static void note_principal(struct credentials *credentials, const char *text)
{
	credentials->principal = UINT64_C(0xcbf29ce484222325);
	for (; *text != '\0'; text++)
		credentials->principal = (credentials->principal ^ (unsigned char)*text) * UINT64_C(0x100000001b3);
}

static int take_token(struct credentials *credentials, char *text, size_t read_size, struct clog_error *err)
{
	const char *path = credentials->token_file;
	const ssize_t cleaned = clog_error_clean(text, read_size, path, err);
	if (cleaned < 0)
		return (int)cleaned;
	size_t size = (size_t)cleaned;
	const char *end = memchr(text, '\n', size);
	if (end != NULL)
		size = (size_t)(end - text);
	while (size > 0 && (text[size - 1] == ' ' || text[size - 1] == '\t'))
		size--;
	if (size > CLIENT_TOKEN_SIZE_MAX)
		return clog_error_set(err, -EINVAL, "%s: the token is too long (at most %u bytes)", path,
		                      CLIENT_TOKEN_SIZE_MAX);
	if (size == 0)
		return clog_error_set(err, -EINVAL, "%s: no token found on the first line", path);
	for (size_t i = 0; i < size; i++)
		if (text[i] <= ' ' || text[i] > '~')
			return clog_error_set(err, -EINVAL, "%s: invalid character in the token at byte %zu", path, i);
	char *const token = mempcpy(credentials->token, BEARER, sizeof BEARER - 1);
	if (token[0] != '\0' && (strlen(token) != size || memcmp(token, text, size) != 0))
		credentials->identity++;
	memcpy(token, text, size);
	token[size] = '\0';
	note_principal(credentials, token);
	return 0;
}

static void load_token(void *arg, const struct fileset *files)
{
	struct credentials *const credentials = arg;
	struct clog_error *const err = &credentials->token_refusal;
	const char *path = credentials->token_file;
	char text[CLIENT_TOKEN_SIZE_MAX + 6]; /* with a mark before it, and a line end */
	const struct fileset_file *file;
	const int rc = fileset_find(files, "", &file);
	err->code = 0;
	if (rc != 0) {
		clog_error_set(err, rc, "%s: %s", path, rc == -EINVAL ? "not a regular file" : fileset_reason(rc));
	} else if (check_file(file, path, err) == 0) {
		const size_t size = file->size < sizeof text ? file->size : sizeof text;
		take_token(credentials, memcpy(text, file->text, size), size, err);
		explicit_bzero(text, sizeof text);
	}
	err->refusal = REFUSAL_BAD_TOKEN_FILE;
}

/* ---- Certificates ---- */

static void load_tls(void *arg, const struct fileset *files)
{
	struct credentials *const credentials = arg;
	struct tls_context *tls;
	/* Only a client with a token can do without the certificate that it had. */
	const bool optional = !credentials->certified || credentials->token_file != NULL;
	credentials->tls_refusal.code = 0;
	if (tls_context_parse(&tls, credentials->tls_folder, files, optional, &credentials->tls_refusal) != 0)
		return;
	if (!optional && strcmp(tls_context_identity(tls)->name, tls_context_identity(credentials->tls)->name) != 0)
		credentials->identity++;
	tls_context_unref(credentials->tls);
	credentials->tls = tls;
	credentials->certified = tls_context_identity(tls) != NULL;
	if (credentials->certified && credentials->token_file == NULL)
		note_principal(credentials, tls_context_identity(tls)->name);
}

/* ---- Both ---- */

static const struct clog_error *flaw_of(const struct credentials *credentials)
{
	return credentials->tls_refusal.code != 0 ? &credentials->tls_refusal : &credentials->token_refusal;
}

static void on_checked(void *arg)
{
	client_soon(((struct credentials *)arg)->client);
}

int credentials_load(struct credentials *credentials, const char *tls_folder, const char *token_file,
                     struct clog_error *err)
{
	if ((tls_folder != NULL && (credentials->tls_folder = strdup(tls_folder)) == NULL) ||
	    (token_file != NULL && (credentials->token_file = strdup(token_file)) == NULL))
		return clog_error_set(err, -ENOMEM, "out of memory");
	credentials->tls_watch = (struct fileset_watch){credentials->tls_folder, TLS_FILES, load_tls, credentials};
	credentials->token_watch = (struct fileset_watch){credentials->token_file, "", load_token, credentials};
	credentials->tls_watch.checked = credentials->token_watch.checked = on_checked;
	fileset_load(&credentials->tls_watch);
	fileset_load(&credentials->token_watch);
	const struct clog_error *const refusal = flaw_of(credentials);
	return refusal->code == 0 ? 0 : clog_error_wrap(err, refusal, "%s", refusal->text);
}

const struct tls_expiry *client_expiry(const struct client *client)
{
	return client->credentials.tls == NULL ? NULL : tls_context_expiry(client->credentials.tls);
}

const char *client_stale_reason(const struct client *client)
{
	const struct clog_error *const refusal = flaw_of(&client->credentials);
	return refusal->code != 0 ? refusal->text : NULL;
}

void client_warn(struct client *client, uint64_t until_s, const char *refusal)
{
	client->credentials.own_until_s = until_s;
	client->credentials.own_refusal = refusal;
}

void credentials_finish(struct credentials *credentials)
{
	fileset_unwatch(&credentials->tls_watch);
	fileset_unwatch(&credentials->token_watch);
	explicit_bzero(credentials->token, sizeof credentials->token);
	tls_context_unref(credentials->tls);
	credentials->tls = NULL;
	free(credentials->tls_folder);
	free(credentials->token_file);
	credentials->tls_folder = credentials->token_file = NULL;
}

bool credentials_check(struct credentials *credentials, uint64_t number)
{
	const uint64_t now_ms = client_now(credentials->client);
	const bool by_token = credentials->token_file != NULL;
	struct fileset_watch *const watch = by_token ? &credentials->token_watch : &credentials->tls_watch;
	if (credentials->checks < number && !fileset_is_looking(watch)) {
		credentials->checks++;
		credentials->check_ms = now_ms;
		fileset_look(watch, (by_token ? &credentials->token_refusal : &credentials->tls_refusal)->code != 0);
	}
	return credentials->checks > number || !fileset_is_looking(watch) ||
	       now_ms >= credentials->check_ms + CLIENT_CHECK_MS;
}

void credentials_look(struct credentials *credentials, uint64_t now_ms)
{
	if (now_ms < credentials->looked_ms + LOOK_MS)
		return;
	credentials->looked_ms = now_ms;
	credentials_check(credentials, credentials->checks + 1);
	if (credentials->token_file != NULL)
		fileset_look(&credentials->tls_watch, credentials->tls_refusal.code != 0);
}
