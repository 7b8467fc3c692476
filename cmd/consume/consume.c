#include "cmd/consume/consume.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/consume/handler.h"
#include "cmd/consume/jobs.h"
#include "cmd/options/init.h"
#include "cmd/options/stop.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"
#include "service/cursor.h"
#include "service/readers/early.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define FLUSH_SIZE (48u << 10) /* flush and acknowledge the output after this many bytes */

/* ---- Printing ---- */

static int flush(struct jobs_source *source, size_t *unflushed)
{
	const int status = output_flush(source->err);
	if (status == CLOG_OK)
		client_consumer_acknowledge(source->consumer);
	*unflushed = 0;
	return status;
}

static bool prints_to_pipe(void)
{
	struct stat attr;
	return fstat(STDOUT_FILENO, &attr) == 0 && S_ISFIFO(attr.st_mode);
}

/* Printing a record acknowledges it, which may surprise in two cases. */
static void warn_of_printing(const struct jobs_source *source, uint64_t offset)
{
	if (service_early_finishes_jobs(&source->reader))
		fprintf(stderr,
		        "clog: warning: without --exec, this marks the queue's jobs as done; to undo that, run 'clog "
		        "reader move %s/%s %" PRIu64 "'%s, and to look at jobs use 'clog tail'\n",
		        source->log.name, source->reader.name, offset, clog_same_server);
	else if (prints_to_pipe() && !output_is_for_people())
		report_change("records count as done once they are in the pipe; use --exec to wait for the program");
}

/* After the program at the other end of stdout has gone. */
static void warn_of_unread(void)
{
	int size = 0;
	if (prints_to_pipe() && ioctl(STDOUT_FILENO, FIONREAD, &size) == 0 && size > 0)
		fprintf(stderr,
		        "clog: warning: the program has left %d bytes in the pipe, whose records may count as done; "
		        "use --exec to wait for the program\n",
		        size);
}

static int print_all(struct jobs_source *source)
{
	struct service_read read = {0};
	size_t unflushed = 0; /* bytes */
	int status = CLOG_OK;
	for (uint64_t left = source->options->count; status == CLOG_OK && stop_signal == 0 && left > 0;) {
		const int rc = jobs_next_held(source, unflushed > 0 ? 0 : JOBS_LOOK_MS, &read);
		if (rc == 0) {
			jobs_warn_if_early(source);
			if (left == source->options->count)
				warn_of_printing(source, read.record.offset);
			status = record_text_write(source->options->text, &read, source->err);
			left--;
			unflushed += read.data_size + 1;
			if (status == CLOG_OK && unflushed >= FLUSH_SIZE)
				status = flush(source, &unflushed);
		} else if (rc == -ESTALE || (rc == -EAGAIN && unflushed > 0)) {
			status = flush(source, &unflushed);
		} else if (rc == -EAGAIN) {
			status = output_check(source->err);
		} else {
			break;
		}
	}
	return status == CLOG_OK && unflushed > 0 ? flush(source, &unflushed) : status;
}

/* ---- Holding and taking ---- */

static int explain(const struct jobs_source *source, int error)
{
	if (error == -EPERM) {
		clog_error_refuse(source->err, REFUSAL_HISTORY_READER);
		return CLOG_FAILED;
	}
	if (error != -EIDRM)
		return remote_fail(source->remote, error, "cannot read the reader's next record", source->err);
	return clog_fail(source->err, error, "the reader or its log was removed");
}

static int hold(struct jobs_source *source)
{
	struct remote *remote = source->remote;
	int rc = client_consumer_open(&source->consumer, &remote->loop, remote->service, &source->reader, source->end);
	if (rc == -EPERM)
		return explain(source, rc);
	if (rc != 0)
		return remote_fail(remote, rc, "cannot start consuming from the reader", source->err);
	const int status = source->options->command != NULL ? jobs_run(source) : print_all(source);
	rc = client_consumer_commit(source->consumer, CLIENT_DEADLINE_MS);
	client_consumer_close(source->consumer);
	source->consumer = NULL;
	const bool goes_on = source->error == JOBS_NEED_TAKES;
	if (status != CLOG_OK || (rc == 0 && (source->error == 0 || goes_on)))
		return status;
	if ((source->error != 0 && !goes_on) || rc == -EIDRM)
		return explain(source, rc == -EIDRM ? rc : source->error);
	struct clog_error notice = {0};
	clog_error_set(goes_on ? &notice : source->err, rc,
	               "cannot save the reader's offset, so some records may be delivered again: %s",
	               rc == -ECANCELED ? "the reader's offset was changed, or another consumer took over the reader"
	                                : remote_meaning(rc));
	if (goes_on)
		clog_say(&notice);
	return goes_on ? CLOG_OK : CLOG_FAILED;
}

/* Whether takes have failed because the cluster's level is too low, and holding the reader can replace them. */
static bool may_hold_instead(const struct jobs_source *source)
{
	return (source->error == -EPROTONOSUPPORT || source->error == -EACCES) && source->options->jobs == 0 &&
	       !source->begun && !source->lacks_takes &&
	       service_delivery_level(&source->reader.delivery) < SERVICE_JOBS_LEVEL;
}

/* Warns if the reader's offset is among the records that compaction has kept, because takes skip those. */
static void warn_of_kept(const struct jobs_source *source)
{
	const struct service_log log = remote_log(source->remote);
	struct service_reader reader;
	struct clog_error ignored = {0};
	if (log.kept_count > 0 && remote_reader(source->remote, source->reader.name, &reader, &ignored) == CLOG_OK &&
	    service_cursor_kept_ahead(&log, reader.offset) > 0)
		fprintf(stderr,
		        "clog: warning: workers skip the current values that compaction has kept below offset %" PRIu64
		        "; to see them, run 'clog --log %s read --kept %" PRIu64 "..'\n",
		        log.first_offset, log.name, reader.offset);
}

/* Consumes by takes. Returns CLOG_OK with source->error still set if the caller should hold the reader instead. */
static int take(struct jobs_source *source)
{
	const uint64_t jobs = source->options->jobs;
	const uint32_t in_flight = source->reader.delivery.in_flight > 1 ? source->reader.delivery.in_flight : 1;
	if (jobs > in_flight)
		fprintf(stderr,
		        "clog: --jobs is %" PRIu64 ", but the reader allows only %" PRIu32
		        " at a time; raise its 'in_flight' setting with 'clog reader delivery --change'\n",
		        jobs, in_flight);
	warn_of_kept(source);
	const int status = jobs_run(source);
	if (status != CLOG_OK || source->error == 0)
		return status;
	if (!may_hold_instead(source))
		return explain(source, source->error);
	fprintf(stderr, "clog: the cluster cannot %s, so this worker will do it locally: %s\n",
	        source->answer.word.kind == SERVICE_WORD_RELEASE ? "delay postponed jobs" : "count failed attempts",
	        client_sentence(source->remote->clients[0]));
	source->lacks_takes = true;
	return CLOG_OK;
}

/* Whether to use takes instead of a hold. The first take raises the cluster's level, so avoid them if possible. */
static bool needs_takes(const struct jobs_source *source)
{
	const struct consume_options *options = source->options;
	return options->command != NULL && (options->jobs != 0 || options->dead_letter != NULL ||
	                                    service_reader_needs_takes(source->remote->service, source->reader.id));
}

/* Switches from a hold to takes when the reader needs them, and back to a hold, once, if the cluster refuses takes. */
static int hold_or_take(struct jobs_source *source)
{
	for (bool takes = needs_takes(source);; takes = !takes) {
		source->error = 0;
		const int status = takes ? take(source) : hold(source);
		if (status != CLOG_OK || source->error == 0 || stop_signal != 0)
			return status;
	}
}

static int consume(struct jobs_source *source)
{
	const struct consume_options *options = source->options;
	struct target target = *source->target;
	target.early.readers = true;
	int status = remote_open(source->remote, &target, 1, source->err);
	if (status != CLOG_OK)
		return status;
	topics_hint(source->remote, source->target, TOPICS_READ);
	status = remote_reader(source->remote, options->reader, &source->reader, source->err);
	if (status == CLOG_OK && options->dead_letter != NULL)
		status = jobs_check_dead_letter(source);
	source->log = remote_log(source->remote);
	source->end = options->follow ? UINT64_MAX : source->log.next_offset;
	if (status == CLOG_OK && source->reader.paused)
		fprintf(stderr, "clog: the reader '%s' is paused; resume it with 'clog reader resume'\n",
		        options->reader);
	stop_catch_signals();
	if (status == CLOG_OK && source->reader.offset < source->end)
		status = hold_or_take(source);
	remote_close(source->remote);
	return status;
}

static int consume_with_handlers(struct jobs_source *source)
{
	const int rc = handlers_open(source->handlers, source->options->command, (size_t)source->options->jobs);
	if (rc != 0)
		return handler_explain(rc, source->err);
	const int status = consume(source);
	handlers_close(source->handlers);
	return status;
}

int consume_run(const struct target *target, const struct consume_options *options, struct clog_error *err)
{
	struct remote remote;
	struct handlers handlers;
	struct jobs_source source = {.options = options,
	                             .target = target,
	                             .handlers = &handlers,
	                             .remote = &remote,
	                             .dead_letter = *target,
	                             .stop_signal = &stop_signal,
	                             .err = err};
	/* Ignore SIGPIPE before remote_open, so that after a broken pipe the reader can still be released. */
	const bool pipe_ends = signal(SIGPIPE, SIG_IGN) != SIG_IGN;
	source.dead_letter.log = options->dead_letter;
	const int status = options->command != NULL ? consume_with_handlers(&source) : consume(&source);
	const int ending = status == CLOG_OK ? stop_signal : err->code == -EPIPE && pipe_ends ? SIGPIPE : 0;
	if (status != CLOG_OK && err->code == -EPIPE && options->command == NULL)
		warn_of_unread();
	if (ending != 0)
		init_die(ending);
	return status;
}
