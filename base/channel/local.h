/* local: the Unix socket by which programs reach a member on its own machine, with no port and no certificate.
 *
 * Its name is abstract, so it needs no folder and leaves nothing behind: clog/UID/MEMBER/TLS_PORT/RANDOM. The random
 * part keeps others from taking the name first. Clients find it in /proc/net/unix. Anybody can make up such a name, so
 * a client uses only a socket that, according to the kernel, belongs to a user whom it trusts.
 *
 * Every container that shares the network can connect to it, too, and may have a root of its own. So the member
 * believes the caller's user only if that process sees the member's data folder (reach.h). */
#ifndef CLOG_BASE_CHANNEL_LOCAL_H
#define CLOG_BASE_CHANNEL_LOCAL_H

#include "base/channel/channel.h"

struct uv_pipe_s;

#define LOCAL_SERVICE_USER "clog" /* runs the systemd unit */
#define LOCAL_MEMBERS_MAX 16u     /* that local_list gives */

/* Listens for a member. tls_port is where it also serves gRPC without identifying local users, as under TLS; or 0.
 * Returns 0 or a negative errno. */
int local_listen(struct uv_pipe_s *listener, const char *member, unsigned tls_port, int backlog,
                 void (*cb)(struct uv_stream_s *listener, int status));
/* Returns 0 if a process is known to see the folder (reach_check). Blocks. */
int local_sees(pid_t pid, const char *folder);
/* After that: gives the user at the other end of such a socket. *gid becomes group if that is among the user's groups,
 * else the primary one. -ESRCH: the process has ended, so local_sees may have looked at another. */
int local_peer(int socket, gid_t group, uid_t *uid, gid_t *gid);
/* What a caller with that error of these two can do. Static. */
const char *local_refusal(int status);

/* Which members an address means. */
struct local_address {
	uid_t users[3];             /* whose members are trusted */
	char member[TLS_NAME_SIZE]; /* a name or a process id; empty: any */
};

/* Reads [USER@]local[/MEMBER]. Without USER it trusts root, the caller and LOCAL_SERVICE_USER. Returns 1, or 0 if the
 * text is another kind of address, or -EINVAL with a sentence. Blocks while it looks users up. */
int local_parse(const char *text, struct local_address *address, struct clog_error *err);
bool local_trusts(const struct local_address *address, uid_t uid);

struct local_member {
	char name[TLS_NAME_SIZE];
	uid_t uid;
	pid_t pid; /* 0: it is in another process namespace */
	unsigned tls_port;
	uint64_t nonce; /* the random part */
};

/* Lists the members that the address means, and returns how many there are; that may be more than the list holds. With
 * address NULL it lists all that claim to be members, unverified and without pid. Waits for nobody. */
size_t local_list(const struct local_address *address, struct local_member members[LOCAL_MEMBERS_MAX]);
/* Returns a socket that is connected to the member. -ECONNREFUSED: no member matches; -ENOTUNIQ: there are several. */
int local_open(const struct local_address *address);
/* The same as a channel; otherwise as channel_connect without TLS. */
int local_connect(struct channel **channel, struct channels *channels, const struct local_address *address,
                  const struct channel_ops *ops, void *arg);

#endif
