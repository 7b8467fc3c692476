/* member: which member of which cluster a clogd is, by its options, its certificate and its data folder. */
#ifndef CLOG_CMD_DAEMON_MEMBER_H
#define CLOG_CMD_DAEMON_MEMBER_H

struct clog_error;
struct cluster;
struct cluster_host;
struct options;
struct sockaddr_storage;
struct tls_context;

/* Opens the member. tls NULL: it has no certificate. Errors: cluster_open's; -EACCES for a certificate that is not a
 * member's, or another one's; -EINVAL where neither an option nor the host's name gives it one; each with a
 * sentence. */
int member_open(struct cluster **cluster, const struct options *told, const struct tls_context *tls,
                struct cluster_host *host, struct clog_error *err);
/* Tells whether the member would open and connect, and changes nothing; *listener is as in cluster_inspect. Blocks. */
int member_check(const struct options *told, struct tls_context *tls, struct sockaddr_storage *listener,
                 struct clog_error *err);

#endif
