#include "base/channel/local.h"

#include "base/channel/reach.h"
#include "base/error/error.h"
#include "base/parse/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#ifndef SO_PEERPIDFD
#define SO_PEERPIDFD 77 /* Linux 6.5 */
#endif

#define PREFIX "clog/"
#define LISTENING " 00010000 0001 01 " /* the flags, type and state of a listening stream socket in /proc/net/unix */

/* Makes a socket, and binds or connects it to an abstract name. Returns it, or a negative errno. */
static int open_socket(const char *name, bool listens)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const size_t length = strlen(name);
	if (length >= sizeof address.sun_path)
		return -ENAMETOOLONG;
	memcpy(address.sun_path + 1, name, length);
	const socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + length);
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	const struct sockaddr *const generic = (const struct sockaddr *)&address;
	if ((listens ? bind(fd, generic, size) : connect(fd, generic, size)) == 0)
		return fd;
	const int rc = -errno;
	close(fd);
	return rc;
}

/* ---- The member's side ---- */

int local_listen(uv_pipe_t *listener, const char *member, unsigned tls_port, int backlog, uv_connection_cb cb)
{
	char name[128];
	uint64_t random;
	if (getrandom(&random, sizeof random, 0) != sizeof random)
		return -EIO;
	snprintf(name, sizeof name, PREFIX "%u/%s/%u/%016" PRIx64, (unsigned)geteuid(), member, tls_port, random);
	const int fd = open_socket(name, true);
	if (fd < 0)
		return fd;
	const int rc = uv_pipe_open(listener, fd);
	if (rc != 0)
		close(fd);
	return rc != 0 ? rc : uv_listen((uv_stream_t *)listener, backlog, cb);
}

static bool is_in_group(int socket, gid_t group)
{
	socklen_t size = 0;
	bool found = false;
	(void)getsockopt(socket, SOL_SOCKET, SO_PEERGROUPS, NULL, &size); /* fails, but gives the needed size */
	gid_t *const groups = size > 0 ? malloc(size) : NULL;
	if (groups != NULL && getsockopt(socket, SOL_SOCKET, SO_PEERGROUPS, groups, &size) == 0)
		for (size_t i = 0; i < size / sizeof *groups; i++)
			found = found || groups[i] == group;
	free(groups);
	return found;
}

/* Whether the connecting process has exited, so its pid may have been reused. False if the kernel cannot tell. */
static bool has_ended(int socket)
{
	struct pollfd process = {.events = POLLIN};
	socklen_t size = sizeof process.fd;
	if (getsockopt(socket, SOL_SOCKET, SO_PEERPIDFD, &process.fd, &size) != 0)
		return errno != ENOPROTOOPT;
	const bool ended = poll(&process, 1, 0) != 0;
	close(process.fd);
	return ended;
}

int local_sees(pid_t pid, const char *folder)
{
	return pid != 0 ? reach_check(pid, folder) : -EXDEV; /* pid 0: outside our PID namespace */
}

int local_peer(int socket, gid_t group, uid_t *uid, gid_t *gid)
{
	struct ucred peer;
	socklen_t size = sizeof peer;
	if (getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0)
		return -errno;
	if (has_ended(socket))
		return -ESRCH;
	*uid = peer.uid;
	*gid = is_in_group(socket, group) ? group : peer.gid;
	return 0;
}

const char *local_refusal(int status)
{
	if (status == -EXDEV)
		return "cannot identify your user: you and clogd are in different containers or sandboxes; use a "
		       "certificate or token";
	if (status == -ESRCH)
		return "cannot identify your user: clogd cannot see your process in /proc (hidepid or ProtectProc=); "
		       "use a certificate or token";
	return "cannot identify your user: clogd cannot check whether you are in a container; use a certificate or "
	       "token";
}

/* ---- Addresses ---- */

static bool parse_number(const char *text, unsigned *number)
{
	uint64_t value;
	if (strlen(text) > 10 || !parse_decimal(text, strlen(text), UINT32_MAX - 1, &value))
		return false;
	*number = (unsigned)value;
	return true;
}

static bool find_user(const char *name, uid_t *uid)
{
	char buffer[4096];
	struct passwd entry, *found = NULL;
	if (getpwnam_r(name, &entry, buffer, sizeof buffer, &found) != 0 || found == NULL)
		return parse_number(name, uid);
	*uid = found->pw_uid;
	return true;
}

int local_parse(const char *text, struct local_address *address, struct clog_error *err)
{
	const char *const at = strchr(text, '@');
	const char *const rest = at != NULL ? at + 1 : text;
	const char *const member = strncmp(rest, "local/", 6) == 0 ? rest + 6 : NULL;
	if (member == NULL && strcmp(rest, "local") != 0)
		return 0;
	if (member != NULL && !tls_name_ok(member))
		return clog_error_set(err, -EINVAL, "%s: expected a member name or process ID after 'local/'", text);
	*address = (struct local_address){.users = {0, geteuid(), 0}};
	snprintf(address->member, sizeof address->member, "%s", member != NULL ? member : "");
	if (at == NULL) {
		find_user(LOCAL_SERVICE_USER, &address->users[2]);
		return 1;
	}
	char user[256];
	snprintf(user, sizeof user, "%.*s", (int)(at - text), text);
	if (!find_user(user, &address->users[0]))
		return clog_error_set(err, -EINVAL, "%s: no such user", text);
	address->users[1] = address->users[2] = address->users[0];
	return 1;
}

bool local_trusts(const struct local_address *address, uid_t uid)
{
	return uid == address->users[0] || uid == address->users[1] || uid == address->users[2];
}

/* ---- The client's side ---- */

static bool parse_name(const char *name, struct local_member *member)
{
	char copy[128], *fields[4], *rest = copy;
	snprintf(copy, sizeof copy, "%s", name + strlen(PREFIX));
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
		if ((fields[i] = strsep(&rest, "/")) == NULL)
			return false;
	*member = (struct local_member){.nonce = strtoull(fields[3], NULL, 16)};
	snprintf(member->name, sizeof member->name, "%s", fields[1]);
	return parse_number(fields[0], &member->uid) && tls_name_ok(fields[1]) &&
	       parse_number(fields[2], &member->tls_port);
}

/* Connects to a socket that matches the address, if the kernel confirms its owner. Returns the connection or -1. */
static int verify(const char *name, const struct local_address *address, struct local_member *member)
{
	struct ucred peer;
	socklen_t size = sizeof peer;
	unsigned pid = 0;
	const bool named = address->member[0] == '\0' || strcmp(address->member, member->name) == 0;
	if (!local_trusts(address, member->uid) || (!named && !parse_number(address->member, &pid)))
		return -1;
	const int fd = open_socket(name, false);
	if (fd < 0)
		return -1;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == member->uid &&
	    (named || (unsigned)peer.pid == pid)) {
		member->pid = peer.pid;
		return fd;
	}
	close(fd);
	return -1;
}

/* As local_list. If `first` is not NULL, it receives an open connection to the first member. */
static size_t scan(const struct local_address *address, struct local_member members[LOCAL_MEMBERS_MAX], int *first)
{
	char line[512];
	size_t count = 0;
	FILE *const table = fopen("/proc/net/unix", "re");
	while (table != NULL && fgets(line, sizeof line, table) != NULL) {
		struct local_member member;
		line[strcspn(line, "\n")] = '\0';
		const char *const at = strstr(line, " @" PREFIX);
		if (at == NULL || strstr(line, LISTENING) == NULL || !parse_name(at + 2, &member))
			continue;
		const int fd = address != NULL ? verify(at + 2, address, &member) : -1;
		bool fresh = address == NULL || fd >= 0;
		/* Skip duplicates: the table changes while it is read, and a name may contain a forged line. */
		for (size_t i = 0; i < count && i < LOCAL_MEMBERS_MAX; i++)
			fresh = fresh && members[i].nonce != member.nonce;
		if (fresh && count == 0 && first != NULL)
			*first = fd;
		else if (fd >= 0)
			close(fd);
		if (fresh && count < LOCAL_MEMBERS_MAX)
			members[count] = member;
		count += fresh;
	}
	if (table != NULL)
		fclose(table);
	return count;
}

size_t local_list(const struct local_address *address, struct local_member members[LOCAL_MEMBERS_MAX])
{
	return scan(address, members, NULL);
}

int local_open(const struct local_address *address)
{
	struct local_member members[LOCAL_MEMBERS_MAX];
	int fd = -1;
	const size_t count = scan(address, members, &fd);
	if (count > 1)
		close(fd);
	return count == 0 ? -ECONNREFUSED : count > 1 ? -ENOTUNIQ : fd;
}
