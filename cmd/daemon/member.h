/* member: determines a clogd's name and cluster from its options, its certificate and its data folder. */
#ifndef CLOG_CMD_DAEMON_MEMBER_H
#define CLOG_CMD_DAEMON_MEMBER_H

#include <stdint.h>

struct clog_error;
struct cluster;
struct cluster_host;
struct options;
struct sockaddr_storage;
struct tls_context;

/* Opens the member; `tls` is NULL if it has no certificate. Fails, with a message, as cluster_open does; with -EACCES
 * if the certificate is a client's or another member's; or with -EINVAL if neither an option nor the host name gives
 * the member a name. */
int member_open(struct cluster **cluster, const struct options *told, const struct tls_context *tls,
                struct cluster_host *host, struct clog_error *err);
/* Checks, changing nothing, that the member could open and connect. Sets *listener as cluster_inspect does. Blocks. */
int member_check(const struct options *told, struct tls_context *tls, struct sockaddr_storage *listener,
                 struct clog_error *err);

/* cluster_network.listen_ms from a variable for tests, which found hundreds of clusters. 0 if it is over a minute. */
uint32_t member_listen_ms_of_tests(void);

#endif
