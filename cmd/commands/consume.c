#include "cmd/commands/consume.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/commands/handler.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/target.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LOOK_MS 200            /* how often it looks for a signal while it waits */
#define FLUSH_SIZE (48u << 10) /* bytes that are printed before they are acknowledged */
#define BACKOFF_MIN_MS 100
#define BACKOFF_MAX_MS 30000

struct run {
	const struct consume_options *options;
	struct target dead_letter;
	struct client_consumer *consumer;
	struct clog_error *err;
	size_t unflushed;          /* bytes */
	uint64_t offset, failures; /* of the last record that the command was given */
	int backoff_ms;
	int error; /* of the consumer */
};

static volatile sig_atomic_t stop_signal;

static void note_signal(int number)
{
	stop_signal = number;
}

/* The second signal of a kind ends the process at once. */
static void catch_signals(void)
{
	static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
	const struct sigaction action = {.sa_handler = note_signal, .sa_flags = (int)SA_RESETHAND};
	struct sigaction before;
	for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
		if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
			sigaction(numbers[i], &action, NULL);
	signal(SIGCHLD, SIG_DFL); /* if it is ignored, exit statuses are lost */
}

/* ---- Printing ---- */

static int flush(struct run *run)
{
	const int status = output_flush(run->err);
	if (status == CLOG_OK)
		client_consumer_acknowledge(run->consumer);
	run->unflushed = 0;
	return status;
}

static int print(struct run *run, const struct service_read *read)
{
	const int status = record_text_write(run->options->text, read, run->err);
	run->unflushed += read->data_size + 1;
	return status == CLOG_OK && run->unflushed >= FLUSH_SIZE ? flush(run) : status;
}

/* Fails if stdout is a pipe that nobody reads any more. */
static int check_output(const struct run *run)
{
	struct pollfd output = {.fd = STDOUT_FILENO};
	if (poll(&output, 1, 0) != 1 || (output.revents & POLLERR) == 0)
		return CLOG_OK;
	clog_error_set(run->err, -EPIPE, "stdout cannot be written to: %s", strerror(EPIPE));
	return CLOG_FAILED;
}

/* ---- Running a command ---- */

static void on_appended(struct service_append *append, void *arg)
{
	*(bool *)arg = true;
}

/* Over a connection of its own: the consumer has the other one. */
static int move_aside(struct run *run, const struct service_read *read)
{
	struct service_append append;
	struct remote remote;
	bool done = false;
	int status = remote_open(&remote, &run->dead_letter, 1, run->err);
	if (status != CLOG_OK)
		return status;
	const struct service_batch batch = {read->data, &read->data_size, 1};
	const struct service_target to = {.log = remote.log, .expected = SERVICE_ANYWHERE};
	int rc = service_append_to(remote.service, &append, &to, &batch, on_appended, &done);
	if (rc == 0) {
		remote_wait(&remote, &done);
		rc = append.status;
	}
	if (rc == 0) {
		client_consumer_acknowledge(run->consumer);
		fprintf(stderr, "clog: record %" PRIu64 " was moved aside to the log %s, at offset %" PRIu64 "\n",
		        run->offset, run->dead_letter.log, append.first_offset);
	} else {
		status = remote_fail(&remote, rc, "the record cannot be moved aside, and stays the reader's next",
		                     run->err);
	}
	remote_close(&remote);
	run->failures = 0;
	return status;
}

static int take_failure(struct run *run, int result)
{
	/* The shell's 126 and 127 are no fault of the record: all records would be moved aside. */
	if (result < 0 || result == 126 || result == 127) {
		clog_error_set(run->err, -ENOEXEC, "the command cannot be run: %s",
		               strerror(result < 0      ? -result
		                        : result == 126 ? EACCES
		                                        : ENOENT));
		return CLOG_FAILED;
	}
	if (result == 128 + SIGPIPE && check_output(run) != CLOG_OK)
		return CLOG_FAILED;
	fprintf(stderr, "clog: record %" PRIu64 ": attempt %" PRIu64 " failed with status %d\n", run->offset,
	        ++run->failures, result);
	if (run->failures != run->options->attempts && stop_signal == 0) {
		run->backoff_ms = run->failures == 1 ? BACKOFF_MIN_MS : 2 * run->backoff_ms;
		run->backoff_ms = run->backoff_ms < BACKOFF_MAX_MS ? run->backoff_ms : BACKOFF_MAX_MS;
		poll(NULL, 0, run->backoff_ms);
	}
	return CLOG_OK;
}

static int execute(struct run *run, const struct service_read *read)
{
	if (read->record.offset != run->offset)
		run->failures = 0;
	run->offset = read->record.offset;
	if (run->failures > 0 && run->failures == run->options->attempts) {
		if (run->dead_letter.log != NULL)
			return move_aside(run, read);
		clog_error_set(run->err, -ECANCELED,
		               "record %" PRIu64 " has failed all attempts, and stays the reader's next", run->offset);
		return CLOG_FAILED;
	}
	const int result = handler_run(run->options->command, read, run->failures + 1);
	if (result != 0) {
		client_consumer_repeat(run->consumer); /* so that it comes again only if the reader is still ours */
		return take_failure(run, result);
	}
	run->failures = 0;
	client_consumer_acknowledge(run->consumer);
	return CLOG_OK;
}

/* ---- All records ---- */

static int consume_all(struct run *run)
{
	const bool prints = run->options->command == NULL;
	struct service_read read = {0};
	int status = CLOG_OK;
	while (status == CLOG_OK && stop_signal == 0) {
		const int rc = client_consumer_next(run->consumer, run->unflushed > 0 ? 0 : LOOK_MS, &read.record,
		                                    &read.data);
		read.data_size = read.record.size;
		if (rc == 0) {
			status = prints ? print(run, &read) : execute(run, &read);
		} else if (rc == -ESTALE) {
			fprintf(stderr, "clog: the records before %" PRIu64 " were trimmed before they were read\n",
			        read.record.offset);
			status = flush(run);
		} else if (rc != -EAGAIN) {
			run->error = rc == -ENOENT ? 0 : rc;
			break;
		} else if (prints) {
			status = run->unflushed > 0 ? flush(run) : check_output(run);
		}
	}
	return status == CLOG_OK && run->unflushed > 0 ? flush(run) : status;
}

static int hold(struct run *run, struct remote *remote, const struct service_reader *reader, uint64_t end)
{
	int rc = client_consumer_open(&run->consumer, &remote->loop, remote->service, reader, end);
	if (rc != 0)
		return remote_fail(remote, rc, "the reader cannot be held", run->err);
	const int status = consume_all(run);
	rc = client_consumer_commit(run->consumer, CLIENT_DEADLINE_MS);
	client_consumer_close(run->consumer);
	if (status != CLOG_OK || (run->error == 0 && rc == 0))
		return status;
	if (run->error == -EIDRM || rc == -EIDRM)
		clog_error_set(run->err, -EIDRM, "the reader or its log was removed");
	else if (run->error != 0)
		remote_fail(remote, run->error, "the reader's next record cannot be read", run->err);
	else
		clog_error_set(run->err, rc, "the last records may come again: %s",
		               rc == -ECANCELED ? "the reader was moved or taken over" : remote_meaning(rc));
	return CLOG_FAILED;
}

static int check_dead_letter(const struct run *run, uint32_t source)
{
	struct remote remote;
	const int status = remote_open(&remote, &run->dead_letter, 1, run->err);
	if (status != CLOG_OK)
		return status;
	remote_close(&remote);
	return remote.log != source ? CLOG_OK : clog_refuse(run->err, "--dead-letter names the log that is being read");
}

int consume_run(const struct target *target, const struct consume_options *options, struct clog_error *err)
{
	struct run run = {.options = options, .dead_letter = *target, .err = err};
	struct service_reader reader;
	struct remote remote;
	/* Ignored before remote_open, a broken pipe is an error, and the reader can still be released. */
	const bool pipe_ends = signal(SIGPIPE, SIG_IGN) != SIG_IGN;
	run.dead_letter.log = options->dead_letter;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = remote_reader(&remote, options->reader, &reader, err);
	if (status == CLOG_OK && options->dead_letter != NULL)
		status = check_dead_letter(&run, remote.log);
	const uint64_t end = options->follow ? UINT64_MAX : remote_log(&remote).next_offset;
	catch_signals();
	if (status == CLOG_OK && reader.offset < end)
		status = hold(&run, &remote, &reader, end);
	remote_close(&remote);
	const int ending = status == CLOG_OK ? stop_signal : err->code == -EPIPE && pipe_ends ? SIGPIPE : 0;
	if (ending != 0) {
		signal(ending, SIG_DFL);
		raise(ending);
	}
	return status;
}
