/* http_worker: work queues. POST .../take gets a job; /ok, /working, /release, /retry and /fail report on it.
 *
 * The receipt identifies the job's delivery (its take), so a worker's requests may go to any member: each resumes the
 * take there, and the leader ends it at the previous member. The last member keeps the job until the lease ends. */
#include "net/http/readers/readers.h"

#include "base/chain/chain.h"
#include "base/error/error.h"
#include "net/http/protocol/protocol.h"
#include "net/http/readers/http_reason.h"
#include "net/http/records/records.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define TAKE_MARK (UINT64_C(1) << 63) /* ORed with the attempt in a receipt's grant, to mark a job's receipt */
#define REVOKED_LEASE_MS 10000U       /* in which a worker whose token was revoked can go on with a new one */

struct http_worker {
	struct http *http;
	struct http_request *request; /* NULL once the request has ended, and only the lease remains */
	struct http_worker *next, **place;
	struct service_take take;
	enum http_step step;
	struct service_word word;
	bool says; /* `word`, the worker's result for the job, has not been passed to the service yet */
	uint64_t lease_ms;
	uint64_t until_ms; /* when the wait for a job ends; once `request` is NULL, when the lease ends */
	/* The client's identity and the log's name, to check rights after the request has ended. */
	struct gate_caller caller;
	char log[SERVICE_LOG_NAME_SIZE];
};

/* Gives up the worker's job and frees the worker. Returns its request if that still needs an answer, else NULL. */
static struct http_request *destroy(struct http_worker *worker, enum service_take_end how)
{
	struct http_request *request = worker->request;
	service_take_end(worker->http->service, &worker->take, how);
	CHAIN_LEAVE(worker, next, place);
	free(worker);
	if (request != NULL)
		request->worker = NULL;
	return request != NULL && !request->answered ? request : NULL;
}

/* ---- Answering ---- */

/* Answers with 204 or an error, but no job. Does nothing if `request` is NULL or has its answer. */
static void answer(struct http_request *request, int status)
{
	if (request == NULL || request->answered)
		return;
	const bool puts_off = request->target.route->step == HTTP_STEP_RELEASE && request->body_size > 0;
	if (status == 0 || status == -ENODATA)
		http_answer(request, 204, NULL, NULL, NULL, 0);
	else if (status == -ECANCELED)
		http_answer_refusal(request, REFUSAL_JOB_LOST, NULL);
	else if (status == -EIDRM)
		http_answer_refusal(request, REFUSAL_READER_REMOVED, NULL);
	else if (status == -EPERM)
		http_answer_refusal(request, REFUSAL_HISTORY_READER, NULL);
	else if (status == -ETIMEDOUT)
		HTTP_ERROR(request, status,
		           .sentence = "the outcome is unknown: timed out waiting for the job's result to be committed",
		           .advice = "take the next job; this one will be redelivered if it is still unfinished");
	else if (puts_off && (status == -ENOSPC || status == -EPROTONOSUPPORT))
		HTTP_ERROR(
			request, status,
			.sentence = status == -ENOSPC ? "cannot postpone the job: not enough space to save the delay"
		                                      : "cannot postpone the job: a member is unreachable or is "
		                                        "running an older version of clog",
			.advice = "take the next job; this one will be redelivered, possibly earlier than requested");
	else
		http_answer_error(request, status, NULL);
}

static int send_record(struct http_request *request, const struct service_take *take)
{
	const struct service_cursor *cursor = &request->cursor;
	char receipt[HTTP_RECEIPT_SIZE], headers[HTTP_RECEIPT_SIZE + 128];
	http_receipt_encode(&(struct http_receipt){take->reader, take->token, TAKE_MARK | take->attempt, take->offset},
	                    receipt);
	snprintf(headers, sizeof headers,
	         "Clog-Receipt: %s\r\nClog-Offset: %" PRIu64 "\r\nClog-Attempt: %" PRIu32 "\r\n", receipt, take->offset,
	         take->attempt);
	return http_record_send(request, &cursor->record, cursor->data, headers);
}

static void deliver(struct http_request *request)
{
	struct http_worker *worker = request->worker;
	if (worker == NULL)
		return;
	int rc = service_cursor_peek(&request->cursor, 1);
	request->pending = rc == SERVICE_PENDING;
	if (rc == SERVICE_DONE)
		rc = send_record(request, &worker->take);
	else if (rc == SERVICE_CURSOR_NO_ROOM)
		request->retry = deliver;
	service_cursor_drop(&request->cursor);
	if (rc < 0)
		answer(destroy(worker, SERVICE_TAKE_UNSEEN), rc == -ESTALE ? -ENODATA : rc);
}

static void fetched(void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	if (request->worker != NULL)
		deliver(request);
	else
		http_wire_wake(request->connection);
}

/* Called when the state of the worker's job changes. A result is passed on even if its client has disconnected. */
static void changed(struct service_take *take, void *arg)
{
	struct http_worker *worker = arg;
	struct http_request *request = worker->request;
	int status = take->status;
	if (worker->says) { /* even if the lease has ended, since a late `ok` may still count */
		worker->says = false;
		status = service_take_say(worker->http->service, take, &worker->word);
		if (status == 0)
			return;
	}
	if (take->state == SERVICE_TAKE_OVER) {
		const bool empty = worker->step == HTTP_STEP_TAKE && status == -ECANCELED;
		answer(destroy(worker, SERVICE_TAKE_UNSEEN), empty ? -ENODATA : status);
	} else if (worker->step == HTTP_STEP_FAIL) {
		answer(destroy(worker, SERVICE_TAKE_FAILED), 0);
	} else if (worker->step == HTTP_STEP_WORKING) {
		answer(request, 0); /* presenting the receipt has already restarted the job's timeout */
	} else if (!gate_has(&request->caller, AUTH_CONSUME, worker->log)) {
		http_allow(destroy(worker, SERVICE_TAKE_UNSEEN), AUTH_CONSUME);
	} else {
		http_pieces_start(request, take->offset);
		request->cursor.cb = fetched;
		deliver(request);
	}
}

/* ---- A worker's lifetime ---- */

/* Parses the result that the request reports for its job into *word. Returns 1 if there is one, or an error with a
 * message. Returns 0 for /take, /working, and a /fail without a body, which needs no commit by a majority. */
static int read_word(const struct http_request *request, struct service_word *word, struct clog_error *err)
{
	const enum http_step step = request->target.route->step;
	*word = (struct service_word){.kind = step == HTTP_STEP_OK        ? SERVICE_WORD_OK
	                                      : step == HTTP_STEP_RELEASE ? SERVICE_WORD_RELEASE
	                                      : step == HTTP_STEP_RETRY   ? SERVICE_WORD_RETRY
	                                                                  : SERVICE_WORD_FAIL};
	if (request->body_size == 0)
		return word->kind != SERVICE_WORD_FAIL;
	if (step != HTTP_STEP_RETRY && step != HTTP_STEP_FAIL && step != HTTP_STEP_RELEASE)
		return clog_error_set(err, -EINVAL, "this request must not have a body");
	const int rc = http_json_word(request->body, http_reason_repair(request->body, request->body_size), word, err);
	return rc == 0 ? 1 : rc;
}

/* Begins a new worker's take for the principal. Frees the worker if that fails. */
static int start(struct http_worker *worker, const struct auth_principal *principal, const char *log)
{
	struct http *http = worker->http;
	gate_init(&worker->caller, "http", http->service, http->auth, principal, NULL);
	worker->take.user = gate_user(&worker->caller);
	gate_worker(&worker->caller, 0, &worker->take.worker);
	snprintf(worker->log, sizeof worker->log, "%s", log);
	const int rc = service_take(http->service, &worker->take, changed, worker);
	if (rc != 0) {
		free(worker);
		return rc;
	}
	CHAIN_JOIN(http->workers, worker, next, place);
	return 0;
}

/* Creates the request's worker, which takes a job or resumes the receipt's job. `word` is its result, or NULL. */
static int create(struct http_request *request, const struct service_reader *reader, const struct service_word *word)
{
	struct http *http = request->http;
	const struct http_target *target = &request->target;
	struct service_take take = {.reader = reader->id,
	                            .token = target->receipt.token,
	                            .at_once = target->wait_ms == 0,
	                            .offset = target->receipt.offset,
	                            .attempt = (uint32_t)target->receipt.grant,
	                            .delayed = true};
	if (take.token == 0)
		take.token = service_token(http->service, reader->id);
	else
		take.proof = service_token_proof(http->service, reader->id, take.token);
	struct http_worker *worker = malloc(sizeof *worker);
	if (worker == NULL)
		return -ENOMEM;
	*worker = (struct http_worker){.http = http,
	                               .request = request,
	                               .take = take,
	                               .step = target->route->step,
	                               .lease_ms = target->has_lease ? target->lease_ms
	                                           : reader->delivery.timeout_ns != 0
	                                                   ? reader->delivery.timeout_ns / 1000000
	                                                   : UINT64_C(1000) * HTTP_TAKE_LEASE_S,
	                               .until_ms = uv_now(http->loop) + target->wait_ms};
	worker->says = word != NULL;
	if (word != NULL)
		worker->word = *word;
	const int rc = start(worker, &request->caller.principal, http_request_log(request));
	if (rc == 0)
		request->worker = worker;
	return rc;
}

void http_worker_run(struct http_request *request)
{
	const struct service_reader *const reader = &request->admin->reader;
	const struct http_receipt *receipt = &request->target.receipt;
	const bool takes = request->target.route->step == HTTP_STEP_TAKE;
	struct clog_error err = {0};
	struct service_word word;
	const int words = read_word(request, &word, &err);
	int rc = 0;
	if (words < 0)
		http_answer_error(request, words, err.text);
	else if (!takes && (receipt->grant <= TAKE_MARK || receipt->grant - TAKE_MARK > UINT32_MAX))
		http_answer_error(request, -EINVAL,
		                  "missing or invalid query parameter 'receipt': pass the Clog-Receipt header that "
		                  "/take returned");
	else if (!takes && receipt->reader != reader->id)
		http_answer_refusal(request, REFUSAL_FOREIGN_RECEIPT, NULL);
	else if (http_allow_verdict(request, gate_take(&request->caller, http_request_log(request))))
		rc = create(request, reader, words > 0 ? &word : NULL);
	if (rc != 0)
		answer(request, rc);
}

void http_worker_detach(struct http_request *request)
{
	struct http_worker *worker = request->worker;
	worker->request = NULL;
	request->worker = NULL;
	worker->until_ms = uv_now(request->http->loop) + worker->lease_ms;
	worker->take.delayed = false;
	if (worker->step == HTTP_STEP_TAKE && (!request->answered || request->out_sent < request->out_size))
		destroy(worker, SERVICE_TAKE_UNSEEN);
}

/* Refuses a request with a receipt because the server stops. Its take may already have displaced the one that had the
 * lease, so it goes on as a lease itself. */
static void interrupt(struct http_worker *worker)
{
	worker->says = false;
	worker->step = HTTP_STEP_WORKING;
	answer(worker->request, -ESHUTDOWN);
}

static void look(struct http_worker *worker)
{
	const struct service_take *take = &worker->take;
	const bool due = uv_now(worker->http->loop) >= worker->until_ms;
	const bool waits = worker->step == HTTP_STEP_TAKE && take->state == SERVICE_TAKE_WAITING;
	const bool leased = worker->request == NULL && take->state == SERVICE_TAKE_IN_HAND;
	if (worker->http->stopping && waits)
		answer(destroy(worker, SERVICE_TAKE_UNSEEN), -ESHUTDOWN);
	else if (worker->http->stopping && take->state == SERVICE_TAKE_WAITING)
		interrupt(worker);
	else if (waits && due && !take->at_once)
		answer(destroy(worker, SERVICE_TAKE_UNSEEN), -ENODATA);
	else if (leased && due)
		destroy(worker, SERVICE_TAKE_EXPIRED);
	else if (leased && http_lease_is_revoked(worker->http, &worker->caller.principal, worker->log))
		worker->until_ms = MIN(worker->until_ms, uv_now(worker->http->loop) + REVOKED_LEASE_MS);
}

void http_worker_look(struct http *http)
{
	for (struct http_worker *worker = http->workers, *next; worker != NULL; worker = next) {
		next = worker->next;
		look(worker);
	}
}

/* ---- Reloads ---- */

/* When the lease ends, or the reader's timeout if that is earlier: the next process would restart the timeout. */
static uint64_t end_ms(const struct http_worker *worker)
{
	struct service_reader reader = {0};
	service_reader(worker->http->service, worker->take.reader, &reader);
	const uint64_t timeout_ms = reader.delivery.timeout_ns / 1000000;
	return worker->until_ms -
	       (timeout_ms != 0 && timeout_ms < worker->lease_ms ? worker->lease_ms - timeout_ms : 0);
}

void http_worker_leave(struct http *http, struct buffer *leases)
{
	/* The newest comes first, so it wins in the next process if two have the same token. */
	for (struct http_worker *worker = http->workers, *next; worker != NULL; worker = next) {
		const struct service_take *take = &worker->take;
		const struct http_lease lease = {.kind = HTTP_LEASE_JOB,
		                                 .receipt = {take->reader, take->token, take->attempt, take->offset},
		                                 .until_ms = end_ms(worker),
		                                 .principal = worker->caller.principal,
		                                 .log = worker->log};
		next = worker->next;
		if (take->state != SERVICE_TAKE_CONFIRMING)
			http_lease_save(leases, &lease);
		destroy(worker, SERVICE_TAKE_STAY);
	}
}

void http_worker_resume(struct http *http, const struct http_lease *lease)
{
	const struct http_receipt *receipt = &lease->receipt;
	struct http_worker *worker = malloc(sizeof *worker);
	if (worker == NULL)
		return;
	*worker = (struct http_worker){.http = http, .step = HTTP_STEP_WORKING, .until_ms = lease->until_ms};
	worker->take = (struct service_take){.reader = receipt->reader,
	                                     .token = receipt->token,
	                                     .offset = receipt->offset,
	                                     .attempt = (uint32_t)receipt->grant,
	                                     .inherited = true};
	worker->take.proof = service_token_proof(http->service, receipt->reader, receipt->token);
	start(worker, &lease->principal, lease->log);
}
