/* renew: a member's certificates, which others replace while it runs. */
#ifndef CLOG_CMD_DAEMON_RENEW_H
#define CLOG_CMD_DAEMON_RENEW_H

#include "base/fileset/fileset.h"

struct cluster_loop;
struct http;
struct service;
struct tls_context;

/* In place from renew_init until renew_finish. The caller sets the first four fields before the first look. */
struct renew {
	struct tls_context *tls; /* those in use; NULL: there are none */
	struct cluster_loop *host;
	struct service *service;
	struct http *http; /* NULL: none */
	struct fileset_watch watch;
};

/* Before the certificates are first loaded. The folder is borrowed, and may be NULL. Blocks. */
void renew_init(struct renew *renew, const char *folder);
/* Has the files take the place of the certificates in use if they have changed or were refused, or with `force`. If
 * they are not valid for this member, an event says why. Also tells the service when the certificates end. To be
 * called every second or so. */
void renew_look(struct renew *renew, bool force);
/* Lends the certificates that a struct renew has in use now. */
struct tls_context *renew_tls(void *renew);
void renew_finish(struct renew *renew);

#endif
