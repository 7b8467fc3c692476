/* workers: libclog's calls for work queues. */
#include "client/lib/private.h"

#include "client/keeper.h"
#include "service/cursor.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

struct clog_worker {
	struct keeper *keeper;
	struct clog_log *log; /* the worker's own handle; the keeper thread runs its loop */
	struct service_take take;
	struct service_cursor cursor; /* holds the bytes of the record that was taken */
	bool taking;                  /* `take` is active, and needs service_take_end */
};

static void on_take(struct service_take *take, void *arg)
{
	struct clog_worker *worker = arg;
	if (take->state == SERVICE_TAKE_IN_HAND) {
		worker->cursor.offset = take->offset;
		service_cursor_peek(&worker->cursor, 1); /* read the record now, while the client still has its bytes */
	}
	keeper_wake(worker->keeper);
}

static void end_take(struct clog_worker *worker, enum service_take_end how)
{
	if (worker->taking)
		service_take_end(worker->log->service, &worker->take, how);
	worker->taking = false;
}

static void enter(struct clog_worker *worker, struct signals *signals)
{
	lib_begin_signals(signals);
	keeper_enter(worker->keeper);
}

static void explain(struct clog_log *log, int status)
{
	static const struct {
		int error;
		enum refusal refusal;
		const char *sentence;
	} rows[] = {
		{0, REFUSAL_NONE, ""},
		{EAGAIN, REFUSAL_NO_RECORD_YET, "timed out waiting for a record"},
		{EBUSY, REFUSAL_INVALID_REQUEST, "the previous record has not been acknowledged or released yet"},
		{EINVAL, REFUSAL_INVALID_REQUEST, "the worker does not hold a record; take one first"},
		{ECANCELED, REFUSAL_JOB_LOST,
	         "this worker no longer holds the record; it may have been given to another worker"},
		{ETIMEDOUT, REFUSAL_TIMED_OUT,
	         "timed out waiting for the cluster to confirm the request; it may still take effect"},
		{EIDRM, REFUSAL_READER_REMOVED, "the reader was removed"},
		{EPERM, REFUSAL_HISTORY_READER, "this reader is reserved for 'clog history save'"},
	};
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		if (rows[i].error == -status) {
			clog_error_set(&log->cause, status, "%s", rows[i].sentence);
			log->cause.refusal = rows[i].refusal;
			return;
		}
	}
	lib_take_cause(log, status);
}

static int leave(struct clog_worker *worker, const struct signals *signals, int status)
{
	explain(worker->log, status);
	keeper_leave(worker->keeper, status);
	lib_end_signals(signals);
	return status;
}

static int start(struct clog_worker **made, struct clog_log *log, const char *name)
{
	struct service_reader reader;
	uint64_t token;
	int status = getrandom(&token, sizeof token, 0) < 0 ? -errno : lib_find_reader(log, name, &reader);
	if (status != 0)
		return status;
	struct clog_worker *worker = malloc(sizeof *worker);
	struct keeper *keeper = worker != NULL ? keeper_create(&log->loop) : NULL;
	if (keeper == NULL) {
		free(worker);
		return -ENOMEM;
	}
	*worker = (struct clog_worker){.keeper = keeper, .log = log};
	worker->take = (struct service_take){.reader = reader.id, .token = token, .worker.pid = (uint32_t)getpid()};
	worker->cursor = (struct service_cursor){
		.service = log->service, .log = log->id, .cb = keeper_wake, .arg = keeper};
	status = keeper_start(worker->keeper);
	if (status != 0) {
		keeper_destroy(keeper);
		free(worker);
		return status;
	}
	*made = worker;
	return 0;
}

int clog_worker_open(struct clog_worker **worker, const struct clog_options *options, const char *log_name,
                     const char *name, char sentence[CLOG_SENTENCE_SIZE])
{
	struct clog_log *log;
	int status = clog_open_log(&log, options, log_name, sentence);
	if (status != 0)
		return status;
	status = start(worker, log, name);
	if (status != 0)
		lib_give_up(log, status, sentence);
	return status;
}

static int take_one(struct clog_worker *worker, int timeout_ms)
{
	struct service_take *take = &worker->take;
	service_cursor_drop(&worker->cursor);
	worker->log->encoded.size = 0;
	take->token = take->token % UINT64_MAX + 1;
	take->attempt = 0;
	take->at_once = timeout_ms == 0;
	const int status = service_take(worker->log->service, take, on_take, worker);
	if (status != 0)
		return status;
	worker->taking = true;
	while (take->state == SERVICE_TAKE_WAITING)
		if (!keeper_await(worker->keeper, take->at_once ? -1 : timeout_ms))
			return -EAGAIN;
	while (worker->cursor.waiting)
		uv_run(&worker->log->loop, UV_RUN_ONCE);
	if (take->attempt != 0) /* a record arrived; if the worker has already lost it, the next call reports that */
		return service_cursor_peek(&worker->cursor, 0) == SERVICE_DONE ? 0 : -EIO;
	return take->status == -ENODATA ? -EAGAIN : take->status;
}

int clog_worker_take(struct clog_worker *worker, int timeout_ms, struct clog_record *record, uint32_t *attempt)
{
	struct signals signals;
	enter(worker, &signals);
	if (worker->taking)
		return leave(worker, &signals, -EBUSY);
	const int status = take_one(worker, timeout_ms);
	if (status != 0) {
		end_take(worker, SERVICE_TAKE_UNSEEN);
		keeper_flush(worker->keeper);
		return leave(worker, &signals, status);
	}
	lib_give(worker->log, &worker->cursor.record, worker->cursor.data, record);
	if (attempt != NULL)
		*attempt = worker->take.attempt;
	return leave(worker, &signals, 0);
}

const struct clog_attributes *clog_worker_attributes(struct clog_worker *worker)
{
	return clog_read_attributes(worker->log);
}

static int say(struct clog_worker *worker, enum service_word_kind kind, uint64_t pause_ns, const char *reason)
{
	struct service_word word = {.kind = kind, .pause_ns = pause_ns};
	struct signals signals;
	if (reason != NULL)
		service_failure_copy(word.reason, reason, strlen(reason));
	enter(worker, &signals);
	if (!worker->taking)
		return leave(worker, &signals, -EINVAL);
	const int status = service_take_say(worker->log->service, &worker->take, &word);
	while (worker->take.state != SERVICE_TAKE_OVER)
		keeper_await(worker->keeper, -1);
	end_take(worker, SERVICE_TAKE_FAILED);
	return leave(worker, &signals, status != 0 ? status : worker->take.status);
}

int clog_worker_ok(struct clog_worker *worker)
{
	return say(worker, SERVICE_WORD_OK, 0, NULL);
}

int clog_worker_release(struct clog_worker *worker)
{
	return say(worker, SERVICE_WORD_RELEASE, 0, NULL);
}

int clog_worker_release_for(struct clog_worker *worker, uint64_t pause_ns, const char *reason)
{
	return say(worker, SERVICE_WORD_RELEASE, pause_ns, pause_ns != 0 ? reason : NULL);
}

int clog_worker_retry(struct clog_worker *worker, uint64_t pause_ns, const char *reason)
{
	return say(worker, SERVICE_WORD_RETRY, pause_ns, reason);
}

int clog_worker_fail(struct clog_worker *worker, const char *reason)
{
	return say(worker, SERVICE_WORD_FAIL, 0, reason);
}

int clog_worker_working(struct clog_worker *worker)
{
	struct signals signals;
	enter(worker, &signals);
	if (!worker->taking)
		return leave(worker, &signals, -EINVAL);
	if (worker->take.state == SERVICE_TAKE_IN_HAND) {
		service_take_working(worker->log->service, &worker->take);
		keeper_flush(worker->keeper);
	}
	if (worker->take.state == SERVICE_TAKE_OVER)
		end_take(worker, SERVICE_TAKE_FAILED);
	return leave(worker, &signals, worker->take.status);
}

void clog_worker_hand_back(struct clog_worker *worker)
{
	struct signals signals;
	enter(worker, &signals);
	end_take(worker, SERVICE_TAKE_FAILED);
	keeper_flush(worker->keeper);
	leave(worker, &signals, 0);
}

const char *clog_worker_sentence(const struct clog_worker *worker)
{
	return clog_sentence(worker->log);
}

const char *clog_worker_refusal(const struct clog_worker *worker)
{
	return clog_refusal(worker->log);
}

void clog_worker_close(struct clog_worker *worker)
{
	if (worker == NULL)
		return;
	keeper_stop(worker->keeper);
	end_take(worker, SERVICE_TAKE_FAILED);
	service_cursor_drop(&worker->cursor);
	keeper_destroy(worker->keeper);
	clog_close(worker->log);
	free(worker);
}
