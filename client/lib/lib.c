/* lib: calls that wait, over a client on a loop of their own, which runs while one of them waits. */
#include "client/lib/private.h"

#include "base/error/error.h"
#include "client/client.h"
#include "service/service.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <uv.h>

#define FIRST_WAIT_MS 250 /* at most, for the log's end, when a handle begins to follow */

static_assert(CLOG_RECORD_SIZE_MAX == SERVICE_RECORD_SIZE_MAX, "what is told is true");
static_assert(CLOG_SENTENCE_SIZE == CLOG_ERROR_TEXT_SIZE, "a sentence fits");

/* ---- Signals ---- */

static void pipe_alone(sigset_t *set)
{
	sigemptyset(set);
	sigaddset(set, SIGPIPE);
}

void lib_begin_signals(struct signals *signals)
{
	sigset_t pending, set;
	pipe_alone(&set);
	sigpending(&pending);
	signals->waited = sigismember(&pending, SIGPIPE) == 1;
	pthread_sigmask(SIG_BLOCK, &set, &signals->before);
}

void lib_end_signals(const struct signals *signals)
{
	const struct timespec now = {0};
	sigset_t set;
	pipe_alone(&set);
	while (!signals->waited && sigtimedwait(&set, NULL, &now) < 0 && errno == EINTR)
		;
	pthread_sigmask(SIG_SETMASK, &signals->before, NULL);
}

/* ---- The loop ---- */

static void give_back(struct clog_log *log)
{
	if (log->read_open)
		service_read_end(log->service, &log->read);
	log->read_open = false;
	log->encoded.size = 0;
}

void lib_enter(struct clog_log *log, struct signals *signals)
{
	lib_begin_signals(signals);
	uv_update_time(&log->loop);
	give_back(log);
	log->done = log->late = false;
	lib_forget_cause(log);
}

void lib_wait(struct clog_log *log)
{
	while (!log->done)
		uv_run(&log->loop, UV_RUN_ONCE);
}

void lib_take_cause(struct clog_log *log, int status)
{
	log->cause = *client_cause(log->client);
	if (log->cause.code != status && !service_unknown(status) && status != -EHOSTUNREACH)
		log->cause.refusal = REFUSAL_NONE; /* it is about an earlier call */
	log->cause.code = status;
}

void lib_explain(struct clog_log *log, const struct service_command *command, int status)
{
	struct clog_error cause;
	/* Only the server knows which member is too old. */
	if (status != -EPROTONOSUPPORT && service_explain(log->service, command, status, &cause))
		log->cause = cause;
}

int lib_leave(struct clog_log *log, const struct signals *signals, int status)
{
	if (status == -EIDRM || status == -EDOM)
		clog_error_usual(&log->cause, status);
	else if (status != 0 && log->client != NULL)
		lib_take_cause(log, status);
	lib_end_signals(signals);
	return status;
}

static void take_command(struct service_command *command, void *arg)
{
	struct clog_log *const log = arg;
	log->status = command->status;
	log->done = true;
}

int lib_command(struct clog_log *log, struct service_command *command)
{
	struct clog_error cause = {0};
	struct signals signals;
	lib_enter(log, &signals);
	command->cause = &cause;
	log->status = service_command(log->service, command, take_command, log);
	if (log->status == 0)
		lib_wait(log);
	command->cause = NULL;
	client_recall(log->client, &cause);
	const int status = lib_leave(log, &signals, log->status);
	lib_explain(log, command, status);
	return status;
}

/* ---- Open and close ---- */

static void take_ready(void *arg, int status, const struct clog_error *cause)
{
	struct clog_log *const log = arg;
	log->status = status;
	if (status != 0)
		log->cause = *cause;
	log->done = true;
}

static void take_closed(void *arg)
{
	struct clog_log *const log = arg;
	log->done = true;
}

static int find_log(struct clog_log *log, const char *name)
{
	struct service_command command = {.kind = SERVICE_FIND_LOG, .name = name};
	struct service_log found;
	const bool known = service_log_find(log->service, name, &found) == 0;
	const int status = known ? 0 : lib_command(log, &command);
	log->id = known ? found.id : (uint32_t)command.id;
	return status;
}

static int open_client(struct clog_log *log, const struct clog_options *options, const char *name)
{
	const struct client_options told = {.servers = options->servers,
	                                    .tls_folder = options->tls_folder,
	                                    .token_file = options->token_file,
	                                    .log = name,
	                                    .pace = CLIENT_QUIET,
	                                    .deadline_ms = options->deadline_ms};
	struct clog_error err = {0};
	const int status = client_open(&log->client, &log->loop, &told, &err);
	if (status != 0) {
		log->client = NULL;
		log->cause = err;
		return status;
	}
	log->service = client_service(log->client);
	client_ready(log->client, take_ready, log);
	lib_wait(log);
	return log->status != 0 ? log->status : find_log(log, name);
}

static void close_all(struct clog_log *log)
{
	give_back(log);
	log->done = log->client == NULL;
	if (log->client != NULL)
		client_close(log->client, take_closed, log);
	lib_wait(log);
	uv_close((uv_handle_t *)&log->timer, NULL);
	uv_run(&log->loop, UV_RUN_DEFAULT);
	uv_loop_close(&log->loop);
}

int clog_open(struct clog_log **log, const struct clog_options *options, char sentence[CLOG_SENTENCE_SIZE])
{
	return clog_open_log(log, options, SERVICE_DEFAULT_LOG_NAME, sentence);
}

int clog_open_log(struct clog_log **log, const struct clog_options *options, const char *name,
                  char sentence[CLOG_SENTENCE_SIZE])
{
	struct signals signals;
	struct clog_log *const made = calloc(1, sizeof *made);
	int status = made == NULL ? -ENOMEM : options->servers == NULL ? -EINVAL : uv_loop_init(&made->loop);
	if (sentence != NULL)
		snprintf(sentence, CLOG_SENTENCE_SIZE, "%s",
		         status == -EINVAL ? "no server address specified" : strerror(-status));
	if (status != 0) {
		free(made);
		return status;
	}
	lib_begin_signals(&signals);
	uv_timer_init(&made->loop, &made->timer);
	made->timer.data = made;
	status = open_client(made, options, name != NULL ? name : SERVICE_DEFAULT_LOG_NAME);
	if (status != 0) {
		if (sentence != NULL)
			memcpy(sentence, made->cause.text, CLOG_SENTENCE_SIZE);
		close_all(made);
		free(made);
	} else {
		*log = made; /* is the caller's now */
	}
	lib_end_signals(&signals);
	return status;
}

void clog_close(struct clog_log *log)
{
	struct signals signals;
	if (log == NULL)
		return;
	lib_begin_signals(&signals);
	close_all(log);
	lib_end_signals(&signals);
	free(log);
}

const char *clog_sentence(const struct clog_log *log)
{
	return log->cause.text;
}

const char *clog_refusal(const struct clog_log *log)
{
	const char *const name = refusal_row(clog_error_refusal(&log->cause))->name;
	return name != NULL ? name : "";
}

int clog_unknown(int error)
{
	return service_unknown(error);
}

/* ---- Append ---- */

static void take_append(struct service_append *append, void *arg)
{
	struct clog_log *const log = arg;
	log->status = append->status;
	log->done = true;
}

static void take_room(void *arg)
{
	struct clog_log *const log = arg;
	log->done = true;
}

int lib_append(struct clog_log *log, struct service_target to, const struct service_batch *batch,
               struct service_append *append)
{
	struct signals signals;
	int status;
	to.log = log->id;
	lib_enter(log, &signals);
	while ((status = service_append_to(log->service, append, &to, batch, take_append, log)) == -EAGAIN) {
		service_ready(log->service, take_room, log);
		lib_wait(log);
		log->done = false;
	}
	if (status == 0) {
		lib_wait(log);
		status = log->status;
	}
	return lib_leave(log, &signals, status);
}

/* ---- Read ---- */

static void take_read(struct service_read *read, void *arg)
{
	struct clog_log *const log = arg;
	(void)read;
	log->done = true;
}

int lib_read(struct clog_log *log, const struct service_read *read)
{
	log->done = false;
	log->read = *read;
	const int status = service_read(log->service, &log->read, take_read, log);
	if (status < 0)
		return status;
	log->read_open = true;
	if (status == SERVICE_PENDING)
		lib_wait(log);
	return log->read.status;
}

static int read_one(struct clog_log *log, uint64_t offset, struct clog_record *record)
{
	const struct service_read read = {.kind = SERVICE_RECORD, .log = log->id, .offset = offset};
	const int status = lib_read(log, &read);
	if (status == 0)
		lib_give(log, &log->read.record, log->read.data, record);
	return status;
}

int clog_read(struct clog_log *log, uint64_t offset, struct clog_record *record)
{
	struct signals signals;
	lib_enter(log, &signals);
	return lib_leave(log, &signals, read_one(log, offset, record));
}

static void take_time(uv_timer_t *timer)
{
	struct clog_log *const log = timer->data;
	log->done = log->late = true;
	uv_stop(&log->loop); /* timers come before the loop waits, and it would */
}

static void take_more(void *arg)
{
	struct clog_log *const log = arg;
	log->done = true;
	uv_stop(&log->loop);
}

static void take_end(struct service_command *command, void *arg)
{
	*(bool *)arg = true;
}

/* The loop runs only during calls, so a denial may be older than the present credentials or rights. */
static bool is_still_denied(struct clog_log *log)
{
	struct service_command end = {.kind = SERVICE_END, .log = log->id};
	bool answered = false;
	if (service_command(log->service, &end, take_end, &answered) != 0)
		return true;
	while (!answered)
		uv_run(&log->loop, UV_RUN_ONCE);
	return end.status != 0;
}

/* Gives the log, unless no more records can come. */
static int look(struct clog_log *log, struct service_log *found)
{
	if (client_replaced(log->client))
		return -EREMCHG;
	if (service_withholds_log(log->service, log->id) && is_still_denied(log))
		return -EACCES;
	return service_log(log->service, log->id, found);
}

/* Waits until the state says that the record is there. */
static int await(struct clog_log *log, uint64_t offset, int timeout_ms)
{
	struct service_watch watch;
	struct service_log state;
	int status;
	const uint64_t end_ms = uv_now(&log->loop) + (uint64_t)timeout_ms;
	bool extended = client_follow(log->client) && timeout_ms >= 0 && timeout_ms < FIRST_WAIT_MS;
	if (extended)
		timeout_ms = FIRST_WAIT_MS;
	if (timeout_ms >= 0)
		uv_timer_start(&log->timer, take_time, (uint64_t)timeout_ms, 0);
	service_watch(log->service, &watch, take_more, log);
	while ((status = look(log, &state)) == 0 && state.next_offset <= offset && !log->late) {
		if (extended && !client_behind(log->client)) {
			const uint64_t now_ms = uv_now(&log->loop);
			uv_timer_start(&log->timer, take_time, end_ms > now_ms ? end_ms - now_ms : 0, 0);
			extended = false;
		}
		log->done = false;
		lib_wait(log);
	}
	service_unwatch(log->service, &watch);
	uv_timer_stop(&log->timer);
	return status != 0 || state.next_offset > offset ? status : -EAGAIN;
}

/* Reads the first record at or above the offset. */
static int read_kept(struct clog_log *log, uint64_t offset, struct clog_record *record)
{
	const struct service_read read = {
		.kind = SERVICE_RANGE, .log = log->id, .offset = offset, .size = 1, .kept = true};
	struct service_record found;
	const void *data;
	const int status = lib_read(log, &read);
	if (status != 0 || !service_read_next(&log->read, &(uint32_t){0}, &found, &data))
		return status != 0 ? status : -EPROTO;
	lib_give(log, &found, data, record);
	return 0;
}

static int next(struct clog_log *log, uint64_t *offset, int timeout_ms, bool kept, struct clog_record *record)
{
	struct signals signals;
	struct service_log state;
	lib_enter(log, &signals);
	int status = await(log, *offset, timeout_ms);
	/* An older server has no kept records, and cannot be asked for them. */
	kept = kept && service_log(log->service, log->id, &state) == 0 && (state.compact || state.compacted > 0);
	if (status == 0)
		status = (kept ? read_kept : read_one)(log, *offset, record);
	if (status == -ESTALE && service_log(log->service, log->id, &state) == 0)
		*offset = MAX(*offset, kept ? service_log_start(&state) : state.first_offset);
	else if (status == 0)
		*offset = record->offset + 1;
	return lib_leave(log, &signals, status);
}

int clog_next(struct clog_log *log, uint64_t *offset, int timeout_ms, struct clog_record *record)
{
	return next(log, offset, timeout_ms, false, record);
}

int clog_next_kept(struct clog_log *log, uint64_t *offset, int timeout_ms, struct clog_record *record)
{
	return next(log, offset, timeout_ms, true, record);
}

int clog_ends(struct clog_log *log, uint64_t *first_offset, uint64_t *next_offset)
{
	struct service_command command = {.kind = SERVICE_END, .log = log->id};
	struct service_log state;
	int status = lib_command(log, &command);
	if (status == 0)
		status = service_log(log->service, log->id, &state);
	if (status == 0 && first_offset != NULL)
		*first_offset = state.first_offset;
	if (status == 0 && next_offset != NULL)
		*next_offset = command.next_offset;
	return status;
}
