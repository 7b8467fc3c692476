#include "cmd/lifecycle/notice.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG 8

static int open_socket(pid_t process, bool listens)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const int length = snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "clogd-reload-%d", (int)process);
	const socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)length);
	const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -1;
	if (listens ? bind(fd, (struct sockaddr *)&address, size) == 0 && listen(fd, BACKLOG) == 0
	            : connect(fd, (struct sockaddr *)&address, size) == 0)
		return fd;
	close(fd);
	return -1;
}

static bool find_peer(int fd, struct ucred *peer)
{
	socklen_t size = sizeof *peer;
	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, peer, &size) == 0;
}

void notice_send(const char *text)
{
	struct ucred peer;
	const int fd = open_socket(getpid(), false);
	if (fd < 0)
		return;
	if (find_peer(fd, &peer) && peer.uid == geteuid())
		(void)send(fd, text, strlen(text), MSG_NOSIGNAL);
	close(fd);
}

int notice_listen(pid_t process)
{
	return open_socket(process, true);
}

bool notice_receive(int listener, pid_t process, char *text, size_t size)
{
	struct ucred peer;
	const int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	if (fd < 0)
		return false;
	const ssize_t length = find_peer(fd, &peer) && peer.pid == process ? recv(fd, text, size - 1, 0) : 0;
	close(fd);
	if (length > 0)
		text[length] = '\0';
	return length > 0;
}
