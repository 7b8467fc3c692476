/* Workers that each take a record, read it, acknowledge it, and wait for that answer before they take the next.
 *
 *   bench_work take FILE WORKERS PAUSE_MS SECONDS           FILE is a reader's take: open, read all, write ok, close
 *   bench_work grpc HOST:PORT TLS WORKERS CLIENTS SECONDS   the reader "jobs" of "log", over so many connections
 *   bench_work drain HOST:PORT TLS LOG WORKERS COUNT        so many records of that log's "jobs", over one connection
 *
 * By gRPC, the attempt fails for a record that begins with FAILING. The log must have enough records.
 * What it prints is in bench/load.h. */
#include "base/error/error.h"
#include "bench/load.h"
#include "bench/times.h"
#include "client/client.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#define WORKERS_MAX SERVICE_IN_FLIGHT_MAX
#define FAILING '!'
#define DRAIN_S 86400 /* so that only the count ends it */

/* ---- Through a mount ---- */

static char *path;
static int pause_ms;

static void *open_nothing(void)
{
	return path;
}

static void close_nothing(void *target)
{
}

static bool work_once(void *target, uint64_t number)
{
	char record[4096];
	ssize_t count, size = 0;
	const int file = open(path, O_RDWR);
	if (file < 0)
		return false;
	while ((count = read(file, record, sizeof record)) > 0)
		size += count;
	if (pause_ms > 0)
		poll(NULL, 0, pause_ms);
	const bool done = count == 0 && size > 0 && write(file, "ok\n", 3) == 3;
	return close(file) == 0 && done;
}

/* ---- By gRPC ---- */

struct worker {
	struct service_take take; /* first */
	struct service *service;
	struct service_command find;
	uint64_t begun_ns;
};

static struct worker workers[WORKERS_MAX];
static struct times times;
static unsigned awaited; /* callbacks, before the loop is left */
static uint64_t end_ns, token;
static uint64_t takes_left = UINT64_MAX;

static void check(int status, const char *what)
{
	if (status >= 0)
		return;
	fprintf(stderr, "bench_work: %s: %s\n", what, strerror(-status));
	exit(1);
}

static void await(unsigned count)
{
	for (awaited = count; awaited > 0;)
		uv_run(uv_default_loop(), UV_RUN_ONCE);
}

static void on_ready(void *arg, int status, const struct clog_error *cause)
{
	check(status, status != 0 ? cause->text : NULL);
	awaited--;
}

static void on_found(struct service_command *command, void *arg)
{
	(void)arg;
	check(command->status, "readers");
	awaited--;
}

static void on_read(struct service_read *read, void *arg)
{
	check(-EPROTO, "the record did not come with its take");
}

static void take_next(struct worker *worker);

static void on_take(struct service_take *take, void *arg)
{
	struct worker *worker = arg;
	struct service_read read = {.kind = SERVICE_RECORD, .log = worker->find.log, .offset = take->offset};
	check(take->status, "a take");
	if (take->state == SERVICE_TAKE_OVER) {
		times_add(&times, (times_now_ns() - worker->begun_ns) / 1000);
		service_take_end(worker->service, take, SERVICE_TAKE_FAILED);
		take_next(worker);
		return;
	}
	check(service_read(worker->service, &read, on_read, NULL) == SERVICE_DONE && read.data_size > 0 ? 0 : -EPROTO,
	      "a read");
	static const struct service_word ok = {.kind = SERVICE_WORD_OK};
	static const struct service_word retry = {.kind = SERVICE_WORD_RETRY,
	                                          .reason = "503 Service Unavailable from https://shop.example/hooks"};
	const bool fails = *(const char *)read.data == FAILING;
	service_read_end(worker->service, &read);
	service_take_say(worker->service, take, fails ? &retry : &ok);
}

static void take_next(struct worker *worker)
{
	worker->begun_ns = times_now_ns();
	worker->take = (struct service_take){.reader = worker->take.reader, .token = ++token};
	if (worker->begun_ns >= end_ns || takes_left == 0) {
		awaited--;
		return;
	}
	takes_left--;
	check(service_take(worker->service, &worker->take, on_take, worker), "a take");
}

static void run_grpc(const struct client_options *options, unsigned count, unsigned client_count, double seconds)
{
	struct clog_error err = {0};
	struct service_reader reader;
	struct service_log log = {.id = SERVICE_DEFAULT_LOG};
	for (unsigned i = 0; i < client_count; i++) {
		struct client *client;
		check(client_open(&client, uv_default_loop(), options, &err), err.text);
		workers[i].service = client_service(client);
		client_ready(client, on_ready, NULL);
		await(1); /* one by one, or their TLS handshakes with the other members would be measured */
	}
	if (options->log != NULL)
		check(service_log_find(workers[0].service, options->log, &log), options->log);
	for (unsigned i = 0; i < count; i++)
		workers[i].find = (struct service_command){.kind = SERVICE_FIND_READERS, .log = log.id};
	for (unsigned i = 0; i < client_count; i++)
		check(service_command(workers[i].service, &workers[i].find, on_found, NULL), "readers");
	await(client_count);
	check(service_reader_find(workers[0].service, log.id, "jobs", &reader), "the reader jobs");
	const uint64_t begin_ns = token = times_now_ns();
	end_ns = begin_ns + (uint64_t)(seconds * 1e9);
	for (unsigned i = 0; i < count; i++) {
		if (i >= client_count)
			workers[i].service = workers[i - client_count].service;
		workers[i].take.reader = reader.id;
		take_next(&workers[i]);
	}
	await(count);
	times_print(&times, (double)times.count * 1e9 / (double)(times_now_ns() - begin_ns));
}

static int usage(void)
{
	fprintf(stderr, "usage: bench_work take FILE WORKERS PAUSE_MS SECONDS\n"
	                "       bench_work grpc HOST:PORT TLS WORKERS CLIENTS SECONDS\n"
	                "       bench_work drain HOST:PORT TLS LOG WORKERS COUNT\n");
	return 2;
}

static int drain(char **argv)
{
	const struct client_options options = {
		.servers = argv[2], .tls_folder = argv[3], .log = argv[4], .pace = CLIENT_QUIET};
	const unsigned count = (unsigned)strtoul(argv[5], NULL, 10);
	takes_left = strtoull(argv[6], NULL, 10);
	if (count == 0 || count > WORKERS_MAX || takes_left == 0)
		return usage();
	run_grpc(&options, count, 1, DRAIN_S);
	return 0;
}

int main(int argc, char **argv)
{
	if (argc == 7 && strcmp(argv[1], "drain") == 0)
		return drain(argv);
	static const struct load_ops ops = {"take", open_nothing, work_once, close_nothing};
	const bool files = argc == 6 && strcmp(argv[1], "take") == 0, grpc = argc == 7 && strcmp(argv[1], "grpc") == 0;
	const unsigned count = files || grpc ? (unsigned)strtoul(argv[argc - 3], NULL, 10) : 0;
	const unsigned more = files || grpc ? (unsigned)strtoul(argv[argc - 2], NULL, 10) : 0;
	const double seconds = strtod(argv[argc - 1], NULL);
	if (count == 0 || count > WORKERS_MAX || seconds < 0.01 || (grpc && (more == 0 || more > count)))
		return usage();
	path = argv[2];
	pause_ms = (int)more;
	if (files)
		load_run(&ops, count, seconds);
	else
		run_grpc(&(struct client_options){.servers = argv[2], .tls_folder = argv[3], .pace = CLIENT_QUIET},
		         count, more, seconds);
	return 0;
}
