/* local: the Unix socket by which programs reach a member on its own machine, with no port and no certificate.
 *
 * Its name is abstract, so it needs no folder and leaves nothing behind: clog/UID/MEMBER/TLS_PORT/RANDOM. The random
 * part stops others from taking the name first. Clients find it in /proc/net/unix. Anybody can make up such a name, so
 * a client uses only a socket that, according to the kernel, belongs to a user whom it trusts.
 *
 * Every container that shares the network can connect to it, too, and may have a root of its own. So the member trusts
 * the caller's user id only if that process sees the member's data folder (reach.h). The caller needs no permission
 * on the folder. So a caller counts as:
 *
 * - its user, on the member's machine or in its container, unless systemd hides the data folder from it;
 * - its user, in a container that mounts the data folder or one above it, and whose processes the member can see;
 * - nobody, in any other container, on the host of a member's container, or if hidepid or ProtectProc= hides it.
 *
 * TCP allows no such check, because the kernel names a connection's user but no process. */
#ifndef CLOG_BASE_CHANNEL_LOCAL_H
#define CLOG_BASE_CHANNEL_LOCAL_H

#include "base/channel/channel.h"

struct uv_pipe_s;

#define LOCAL_SERVICE_USER "clog" /* the user that the systemd unit runs as */
#define LOCAL_MEMBERS_MAX 16u     /* the most members that local_list returns */

/* Opens a member's local socket, and listens. tls_port is a port where the member also serves gRPC without identifying
 * local users, as under TLS; or 0. Returns 0 or a negative errno. */
int local_listen(struct uv_pipe_s *listener, const char *member, unsigned tls_port, int backlog,
                 void (*cb)(struct uv_stream_s *listener, int status));
/* Returns 0 if a process is known to see the folder (reach_check). Blocks. */
int local_sees(pid_t pid, const char *folder);
/* Call this after local_sees: gives the user at the other end of a local socket. *gid becomes `group` if the user is in
 * that group, else the primary group. -ESRCH if the process has ended, so that local_sees may have checked another. */
int local_peer(int socket, gid_t group, uid_t *uid, gid_t *gid);
/* A static message that tells a client what to do about an error of local_sees or local_peer. */
const char *local_refusal(int status);

/* A parsed local address: it selects the members that a client may connect to. */
struct local_address {
	uid_t users[3];             /* only members that run as one of these users are trusted */
	char member[TLS_NAME_SIZE]; /* a name or a process id; empty: any */
};

/* Parses [USER@]local[/MEMBER]. Without USER it trusts root, the caller and LOCAL_SERVICE_USER. Returns 1, or 0 if the
 * text is another kind of address, or -EINVAL with a message. Blocks while it looks up users. */
int local_parse(const char *text, struct local_address *address, struct clog_error *err);
bool local_trusts(const struct local_address *address, uid_t uid);

struct local_member {
	char name[TLS_NAME_SIZE];
	uid_t uid;
	pid_t pid; /* 0 if the member is in another PID namespace */
	unsigned tls_port;
	uint64_t nonce; /* the random part of the socket's name */
};

/* Lists the members that match the address, and returns their number, which may exceed LOCAL_MEMBERS_MAX. If `address`
 * is NULL, it lists every socket that claims to be a member's, unverified and without a pid. Never waits. */
size_t local_list(const struct local_address *address, struct local_member members[LOCAL_MEMBERS_MAX]);
/* Returns a socket connected to the matching member. -ECONNREFUSED if none matches, -ENOTUNIQ if several do. */
int local_open(const struct local_address *address);
/* As local_open, but creates a channel, like channel_connect without TLS. */
int local_connect(struct channel **channel, struct channels *channels, const struct local_address *address,
                  const struct channel_ops *ops, void *arg);

#endif
