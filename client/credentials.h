/* credentials: the TLS and token files with which a client authenticates. */
#ifndef CLOG_CLIENT_CREDENTIALS_H
#define CLOG_CLIENT_CREDENTIALS_H

#include "base/error/error.h"
#include "base/fileset/fileset.h"
#include "client/client.h"

#define CLIENT_TOKEN_SIZE_MAX 16384u       /* bytes of a token, as many as members accept */

struct credentials {
	char *tls_folder, *token_file; /* NULL: none */
	struct tls_context *tls;       /* NULL: none */
	bool certified;                /* the TLS folder has a client certificate */
	char token[CLIENT_TOKEN_SIZE_MAX + sizeof "Bearer "]; /* the Authorization header's value; empty: no token */
	struct fileset_watch tls_watch, token_watch;
	uint64_t looked_ms;
	struct clog_error tls_refusal, token_refusal; /* why the changed files were rejected; code 0: they are in use */
	uint64_t own_until_s;                         /* the certificate's expiry time, as given to client_warn */
	const char *own_refusal;
};

/* Loads the files. -EACCES, -EINVAL or the file system's error, with a sentence that names the file. */
int credentials_load(struct credentials *credentials, const char *tls_folder, const char *token_file,
                     struct clog_error *err);
void credentials_finish(struct credentials *credentials);
/* Reloads the files that have changed, checking about once a second. If new files are invalid, the old credentials stay
 * in use and it tries again. */
void credentials_look(struct credentials *credentials, uint64_t now_ms);

#endif
