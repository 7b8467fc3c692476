#include "cmd/consume/relay.h"

#include "base/chain/chain.h"
#include "cmd/consume/reason.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHUNK_SIZE (64u << 10) /* a whole pipe's capacity, so that the lines of two handlers do not mix */

/* ---- The sidecar ----
 *
 * Each message is a stream's number. With a pipe attached, it opens that stream; without, it requests the reason. */

/* One handler's stderr. It is freed once its pipe has ended and clog has asked for its reason. */
struct stream {
	struct stream *next, **place; /* in the list of streams whose reason clog has not requested yet */
	uint64_t number;
	int pipe;                        /* -1 after end of file */
	struct reason reason;
};

struct streams {
	int epoll;
	size_t open; /* descriptors being watched: the pipes and the socket */
	struct stream *unasked;
};

/* Writes to stderr, and drops the bytes on an error: a broken stderr is no reason for a handler to fail. */
static void write_all(const char *bytes, size_t size)
{
	for (size_t done = 0; done < size;) {
		const ssize_t written = write(STDERR_FILENO, bytes + done, size - done);
		if (written >= 0)
			done += (size_t)written;
		else if (errno == EAGAIN)
			poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, -1);
		else if (errno != EINTR)
			return;
	}
}

/* Copies one chunk from a readable pipe to stderr. Returns the number of bytes, or 0 at end of file. */
static int copy(struct stream *stream)
{
	static char chunk[CHUNK_SIZE];
	const ssize_t size = read(stream->pipe, chunk, sizeof chunk);
	if (size <= 0)
		return 0;
	reason_add(&stream->reason, chunk, (size_t)size);
	write_all(chunk, (size_t)size);
	return (int)size;
}

static void unwatch(struct streams *streams, int fd)
{
	epoll_ctl(streams->epoll, EPOLL_CTL_DEL, fd, NULL);
	streams->open--;
}

static void watch(struct streams *streams, int fd, struct stream *stream)
{
	if (epoll_ctl(streams->epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.ptr = stream}}) != 0)
		_exit(1);
	streams->open++;
}

static void begin(struct streams *streams, uint64_t number, int pipe)
{
	struct stream *stream = malloc(sizeof *stream);
	if (stream == NULL)
		_exit(1);
	*stream = (struct stream){.number = number, .pipe = pipe};
	CHAIN_JOIN(streams->unasked, stream, next, place);
	watch(streams, pipe, stream);
}

static void end(struct streams *streams, struct stream *stream)
{
	unwatch(streams, stream->pipe);
	close(stream->pipe);
	stream->pipe = -1;
	if (stream->place == NULL)
		free(stream);
}

/* Sends clog a stream's reason. Copies only the bytes now in the pipe, as a background child may write forever. */
static void answer(struct streams *streams, int socket, uint64_t number)
{
	char line[SERVICE_FAILURE_SIZE] = "";
	int left = 0;
	struct stream *stream = streams->unasked;
	while (stream != NULL && stream->number != number)
		stream = stream->next;
	if (stream == NULL)
		_exit(1); /* the stream's pipe never arrived, because descriptors ran out */
	if (stream->pipe >= 0)
		ioctl(stream->pipe, FIONREAD, &left);
	for (int copied = 1; left > 0 && copied > 0; left -= copied)
		copied = copy(stream);
	reason_find(&stream->reason, line);
	sidecar_send(socket, line, sizeof line, -1);
	CHAIN_LEAVE(stream, next, place);
	if (stream->pipe < 0)
		free(stream);
}

static void run(int socket)
{
	struct streams streams = {.epoll = epoll_create1(0)};
	watch(&streams, socket, NULL);
	while (streams.open > 0) {
		struct epoll_event event;
		uint64_t number;
		int pipe;
		if (epoll_wait(streams.epoll, &event, 1, -1) != 1)
			continue;
		if (event.data.ptr != NULL) {
			if (copy(event.data.ptr) == 0)
				end(&streams, event.data.ptr);
		} else if (sidecar_receive(socket, &number, sizeof number, &pipe, true) != 0) {
			unwatch(&streams, socket);
		} else if (pipe >= 0) {
			begin(&streams, number, pipe);
		} else {
			answer(&streams, socket, number);
		}
	}
}

/* ---- In clog ---- */

int relay_start(struct relay *relay)
{
	*relay = (struct relay){0};
	return sidecar_start(&relay->sidecar, "exec-stderr", run, true);
}

void relay_stop(struct relay *relay)
{
	sidecar_stop(&relay->sidecar);
}

int relay_open(struct relay *relay, uint64_t *stream)
{
	int ends[2];
	if (pipe2(ends, O_CLOEXEC) != 0)
		return -errno;
	fchmod(ends[1], 0622); /* so that a handler that changes its user can open /dev/stderr */
	*stream = ++relay->count;
	const int rc = sidecar_send(relay->sidecar.socket, stream, sizeof *stream, ends[0]);
	close(ends[0]);
	if (rc != 0)
		close(ends[1]);
	return rc != 0 ? rc : ends[1];
}

/* Only one request is outstanding at a time, so that the two processes never both block on a full socket. */
int relay_finish(struct relay *relay, uint64_t stream, char line[SERVICE_FAILURE_SIZE])
{
	int rc = 0, none;
	if (relay->asked == 0) {
		relay->asked = stream;
		rc = sidecar_send(relay->sidecar.socket, &stream, sizeof stream, -1);
	}
	if (relay->asked != stream)
		return -EAGAIN;
	if (rc == 0)
		rc = sidecar_receive(relay->sidecar.socket, line, SERVICE_FAILURE_SIZE, &none, false);
	if (rc == -EAGAIN)
		return rc;
	relay->asked = 0;
	return rc == 0 ? 0 : -EPIPE;
}
