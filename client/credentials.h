/* credentials: the files with which a client says who it is. */
#ifndef CLOG_CLIENT_CREDENTIALS_H
#define CLOG_CLIENT_CREDENTIALS_H

#include "base/error/error.h"
#include "base/fileset/fileset.h"
#include "client/client.h"

#define CLIENT_TOKEN_SIZE_MAX 16384u       /* bytes of a token, as many as members accept */

struct credentials {
	char *tls_folder, *token_file; /* NULL: none */
	struct tls_context *tls;       /* NULL: none */
	bool certified;                /* it has a certificate of ours */
	char token[CLIENT_TOKEN_SIZE_MAX + sizeof "Bearer "]; /* as it is sent; empty: none */
	struct fileset_watch tls_watch, token_watch;
	uint64_t looked_ms;
	struct clog_error tls_refusal, token_refusal; /* of the files as they were last seen; code 0: they are in use */
	uint64_t own_until_s;      /* client_warn's */
	const char *own_refusal;
};

/* Loads the files. -EACCES, -EINVAL or the file system's error, with a sentence that names the file. */
int credentials_load(struct credentials *credentials, const char *tls_folder, const char *token_file,
                     struct clog_error *err);
void credentials_finish(struct credentials *credentials);
/* Loads those again that have changed; where they are wrong now, the old ones stay, and it tries again.
 * Looks about once a second. */
void credentials_look(struct credentials *credentials, uint64_t now_ms);

#endif
