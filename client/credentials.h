/* credentials: the TLS and token files with which a client authenticates.
 *
 * The token is the first line of a file with mode 600, or of one on a read-only tmpfs. Changed files are loaded
 * within about a second, and invalid ones are ignored. */
#ifndef CLOG_CLIENT_CREDENTIALS_H
#define CLOG_CLIENT_CREDENTIALS_H

#include "base/error/error.h"
#include "base/fileset/fileset.h"
#include "client/client.h"

#define CLIENT_TOKEN_SIZE_MAX 16384u       /* bytes of a token, as many as members accept */
#define CLIENT_CHECK_MS 2000u /* the longest that a denial waits for one check of the files; below all leases */

struct credentials {
	struct client *client;
	char *tls_folder, *token_file; /* NULL: none */
	struct tls_context *tls;       /* NULL: none */
	bool certified;                /* the TLS folder has a client certificate */
	char token[CLIENT_TOKEN_SIZE_MAX + sizeof "Bearer "]; /* the Authorization header's value; empty: no token */
	struct fileset_watch tls_watch, token_watch;
	uint64_t looked_ms;
	uint64_t identity; /* how often the token has changed; without a token, the certificate's name */
	uint64_t principal; /* see service_state */
	uint64_t accepted; /* the latest identity with which a call has succeeded */
	uint64_t checks;   /* how many checks of the identity's files have begun */
	uint64_t check_ms; /* when the last one began */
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
/* Whether the check with this number, at most checks + 1, is over or overdue. Starts it if it can. The end of a check
 * causes a turn of the client. */
bool credentials_check(struct credentials *credentials, uint64_t number);

#endif
