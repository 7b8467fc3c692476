/* The same writers on Redis: each has a connection, and waits for the answer to a record before the next.
 *
 *   bench_peer redis PORT SIZE WRITERS SECONDS      XADD and WAIT 1: a replica has it, too
 *   bench_peer redis-work PORT SIZE WRITERS SECONDS XREADGROUP of one record from the group "work", then XACK and WAIT 1
 *
 * All on 127.0.0.1. What it prints is in bench/load.h. */
#include "bench/load.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define WRITERS_MAX 1024u
#define RECORD_SIZE_MAX 65536u
#define REQUEST_SIZE (RECORD_SIZE_MAX + 256u)
#define ANSWER_SIZE 4096u
#define SILENCE_S 10

static struct sockaddr_in address;
static size_t size;
static atomic_uint connections;

struct target {
	int socket;
	size_t request_size;
	char request[REQUEST_SIZE];
};

static bool send_all(int socket, const char *bytes, size_t count)
{
	while (count > 0) {
		ssize_t sent = send(socket, bytes, count, MSG_NOSIGNAL);
		if (sent <= 0)
			return false;
		bytes += sent;
		count -= (size_t)sent;
	}
	return true;
}

/* Reads until what came has `first` in it and, behind that, `last`. */
static bool await_into(char answer[ANSWER_SIZE + 1], int socket, const char *first, const char *last)
{
	size_t have = 0;
	for (;;) {
		ssize_t count = recv(socket, answer + have, ANSWER_SIZE - have, 0);
		if (count <= 0)
			return false;
		have += (size_t)count;
		answer[have] = '\0';
		const char *found = strstr(answer, first);
		if (found != NULL && strstr(found + strlen(first), last) != NULL)
			return true;
		if (answer[0] == '-' || strcmp(answer, "*-1\r\n") == 0 || have == ANSWER_SIZE) {
			fprintf(stderr, "bench_peer: answered: %s", answer);
			errno = EPROTO;
			return false;
		}
	}
}

static bool await(int socket, const char *first, const char *last)
{
	char answer[ANSWER_SIZE + 1];
	return await_into(answer, socket, first, last);
}

static struct target *connect_target(void)
{
	struct target *target = calloc(1, sizeof *target);
	int yes = 1;
	if (target == NULL)
		return NULL;
	target->socket = socket(AF_INET, SOCK_STREAM, 0);
	setsockopt(target->socket, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
	setsockopt(target->socket, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = SILENCE_S}, sizeof(struct timeval));
	if (connect(target->socket, (const struct sockaddr *)&address, sizeof address) == 0)
		return target;
	close(target->socket);
	free(target);
	return NULL;
}

/* Makes the request: the record between two texts. */
static void set_request(struct target *target, const char *before, const char *after)
{
	size_t begin = strlen(before), more = strlen(after);
	memcpy(target->request, before, begin);
	memset(target->request + begin, 'x', size);
	memcpy(target->request + begin + size, after, more);
	target->request_size = begin + size + more;
}

static void *open_redis(void)
{
	struct target *target = connect_target();
	char before[128];
	snprintf(before, sizeof before, "*5\r\n$4\r\nXADD\r\n$3\r\nlog\r\n$1\r\n*\r\n$1\r\nv\r\n$%zu\r\n", size);
	if (target != NULL)
		set_request(target, before, "\r\n*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n");
	return target;
}

static bool write_redis(void *arg, uint64_t number)
{
	const struct target *target = arg;
	(void)number;
	return send_all(target->socket, target->request, target->request_size) &&
	       await(target->socket, "\r\n:", "\r\n");
}

static void *open_redis_worker(void)
{
	struct target *target = connect_target();
	if (target != NULL)
		target->request_size = (size_t)snprintf(target->request, sizeof target->request,
		                                        "XREADGROUP GROUP work w%u COUNT 1 STREAMS log >\r\n",
		                                        atomic_fetch_add(&connections, 1));
	return target;
}

static bool work_redis(void *arg, uint64_t number)
{
	const struct target *target = arg;
	char answer[ANSWER_SIZE + 1], id[48], request[128];
	if (!send_all(target->socket, target->request, target->request_size) ||
	    !await_into(answer, target->socket, "\r\nv\r\n", "x\r\n"))
		return false;
	errno = EPROTO;
	if (sscanf(answer, "*1 *2 $3 log *1 *2 $%*[0-9] %47s", id) != 1)
		return false;
	const int count = snprintf(request, sizeof request, "XACK log work %s\r\nWAIT 1 0\r\n", id);
	return send_all(target->socket, request, (size_t)count) && await(target->socket, ":1\r\n:", "\r\n");
}

static void close_target(void *arg)
{
	struct target *target = arg;
	close(target->socket);
	free(target);
}

int main(int argc, char **argv)
{
	static const struct load_ops redis = {"redis", open_redis, write_redis, close_target, 0};
	static const struct load_ops work = {"redis", open_redis_worker, work_redis, close_target, 0};
	address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	address.sin_port = htons(argc > 2 ? (uint16_t)strtoul(argv[2], NULL, 10) : 0);
	unsigned writers = argc == 6 ? (unsigned)strtoul(argv[4], NULL, 10) : 0;
	size = argc == 6 ? strtoul(argv[3], NULL, 10) : 0;
	if (writers == 0 || writers > WRITERS_MAX || size == 0 || size > RECORD_SIZE_MAX) {
		fprintf(stderr, "usage: bench_peer redis|redis-work PORT SIZE WRITERS SECONDS\n");
		return 2;
	}
	const bool works = strcmp(argv[1], "redis-work") == 0;
	load_run(works ? &work : &redis, writers, strtod(argv[5], NULL));
	return 0;
}
