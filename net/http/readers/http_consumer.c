/* http_consumer: consuming through a named reader, by POST .../next and .../release.
 *
 * Each answer has a receipt, and the records are acknowledged only when a later request returns it, so a lost answer is
 * simply delivered again. The receipt holds all of a consumer's state, so its requests may go to any member. The member
 * that answered last keeps holding the reader while the client handles the records. */
#include "net/http/readers/readers.h"

#include "base/chain/chain.h"
#include "net/http/protocol/protocol.h"
#include "net/http/records/records.h"
#include "service/readers/early.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define ACQUIRE_MS 2000u /* the least time allowed to acquire the reader and commit, even with ?wait=0 */
#define RESUME_MS 10000u /* the time allowed to acquire the reader again after a reload */

struct http_consumer {
	struct http *http;
	struct http_request *request; /* NULL once the request has ended, and only the lease remains */
	struct http_consumer *next, **place;
	struct service_hold hold;
	struct service_watch watch; /* watches the log for new records while a request waits */
	uint64_t grant, offset;     /* copied from `hold` at the last delivery; grant is 0 before that */
	uint64_t since_ms;          /* when its request began to wait, or this process resumed it */
	uint64_t until_ms;          /* when the lease ends, once `request` is NULL */
	bool stay;                  /* on release, reserve the reader for this client until its lease ends */
	bool busy;                  /* the last answer had records */
	/* Copies of the client's identity and the log's name, to check rights after the request has ended. */
	struct auth_principal principal;
	char principal_name[AUTH_NAME_SIZE], log[SERVICE_LOG_NAME_SIZE];
};

static void destroy(struct http_consumer *consumer)
{
	service_release(consumer->http->service, &consumer->hold, consumer->stay);
	CHAIN_LEAVE(consumer, next, place);
	free(consumer);
}

/* ---- Answering ---- */

#define EXPIRED                                                                                                        \
	"Clog-Warning: the receipt has acknowledged nothing, because its lease had ended or the reader was moved; a "  \
	"slow consumer needs a longer ?lease=\r\n"

/* The header line for a request whose receipt is from an earlier grant of the reader; else "". */
static const char *warn_of_receipt(const struct http_consumer *consumer)
{
	const struct http_receipt *const receipt = &consumer->request->target.receipt;
	return receipt->token != 0 && receipt->grant != consumer->hold.grant ? EXPIRED : "";
}

static void refuse(struct http_request *request, int status)
{
	if (status == -EIDRM)
		http_answer_refusal(request, REFUSAL_READER_REMOVED, NULL);
	else if (status == -EPERM)
		http_answer_refusal(request, REFUSAL_HISTORY_READER, NULL);
	else if (status == -EBUSY)
		http_answer_refusal(request, REFUSAL_READER_IN_USE, NULL);
	else if (status == -ETIMEDOUT)
		HTTP_ERROR(request, status, .sentence = "timed out waiting for the acknowledgement to be committed",
		           .advice = "try again with the same receipt");
	else
		http_answer_error(request, status, NULL);
}

static void advance(void *arg);

static void on_fetched(void *arg)
{
	struct http_request *request = arg;
	if (http_request_answered(request) && request->consumer != NULL)
		advance(request->consumer);
}

/* Fetches records that compaction has kept, from *first on, and narrows *first and *end to at most `limit` of them. The
 * receipt precedes the body, so their offsets must be known first. The body then comes from this one fetch, which no
 * pass can change. False if the request must wait, or has failed. */
static bool fetch_kept(struct http_request *request, uint64_t limit, uint64_t *first, uint64_t *end)
{
	struct service_cursor *cursor = &request->cursor;
	if (!cursor->kept)
		http_pieces_start(request, *first);
	cursor->kept = true;
	cursor->offset = *first;
	cursor->cb = on_fetched;
	const int rc = service_cursor_peek(cursor, limit > 1 ? UINT64_MAX : 1);
	request->pending = rc == SERVICE_PENDING;
	if (rc == -ESTALE)
		service_cursor_drop(cursor); /* after a trim, the next periodic check starts further on */
	else if (rc < 0)
		http_answer_error(request, rc, NULL);
	if (rc != SERVICE_DONE)
		return false;
	cursor->cb = http_pieces_fetched;
	*first = cursor->offset;
	*end = service_cursor_reach(cursor, limit);
	return true;
}

static void deliver(struct http_consumer *consumer, const struct service_log *log, uint64_t first, uint64_t end)
{
	struct http_request *request = consumer->request;
	struct service_hold *hold = &consumer->hold;
	const uint64_t limit = request->target.has_limit ? request->target.limit : 1;
	const bool ready = first < end;
	char receipt[HTTP_RECEIPT_SIZE], headers[HTTP_RECEIPT_SIZE + 192 + sizeof EXPIRED];
	if (!ready || first >= log->first_offset) {
		service_cursor_drop(&request->cursor); /* the reader may have moved since a fetch of kept records */
		http_pieces_start(request, first);
		end = first + (ready ? MIN(end - first, limit) : 0);
	} else if (!fetch_kept(request, limit, &first, &end)) {
		return;
	}
	request->end = end;
	consumer->grant = hold->grant;
	consumer->offset = hold->offset;
	consumer->stay = true;
	consumer->busy = ready;
	service_hold_busy(consumer->http->service, hold, ready);
	http_receipt_encode(&(struct http_receipt){hold->reader, hold->token, hold->grant, request->end}, receipt);
	const size_t size = (size_t)snprintf(
		headers, sizeof headers, "Clog-Receipt: %s\r\nClog-Trimmed: %" PRIu64 "\r\n%s", receipt,
		MAX(service_log_start(log), hold->offset) - hold->offset, warn_of_receipt(consumer));
	const char *const wait = ready ? service_early_for_hold(consumer->http->service, hold, NULL, 0) : NULL;
	if (wait != NULL)
		snprintf(headers + size, sizeof headers - size, "Clog-Warning: " SERVICE_EARLY_FORMAT "\r\n", wait);
	if (ready)
		http_range_send(request, headers);
	else
		http_answer(request, 204, NULL, headers, NULL, 0);
}

/* Commits the receipt's offset. Returns 0 once the reader is held and that is done, or else why it must still wait. */
static int acknowledge(struct http_consumer *consumer)
{
	const struct http_receipt *receipt = &consumer->request->target.receipt;
	struct service_hold *hold = &consumer->hold;
	if (!hold->held) {
		struct service_state state;
		service_state(consumer->http->service, &state);
		return state.leader == 0 ? -EHOSTUNREACH : hold->delayed ? -ETIMEDOUT : -EBUSY;
	}
	if (hold->grant != receipt->grant || hold->offset >= receipt->offset)
		return 0;
	service_acknowledge(consumer->http->service, hold, receipt->offset);
	service_commit_place(consumer->http->service, hold);
	return -ETIMEDOUT;
}

static void release(struct http_consumer *consumer)
{
	struct json_out json = json_out_begin();
	consumer->stay = false;
	json_out_number(&json, "offset", consumer->hold.offset);
	http_answer_json(consumer->request, 200, warn_of_receipt(consumer), &json);
}

/* Answers a waiting request if records are ready, its release has been committed, or its wait has ended. */
static void serve(struct http_consumer *consumer)
{
	struct http_request *request = consumer->request;
	struct service_log log;
	if (!http_allow(request, AUTH_CONSUME) || !http_logs_state(request, &log))
		return;
	if (consumer->http->stopping || consumer->hold.status != 0) {
		refuse(request, consumer->http->stopping ? -ESHUTDOWN : consumer->hold.status);
		return;
	}
	const bool releases = request->target.route->step == HTTP_STEP_RELEASE;
	const uint64_t waited_ms = uv_now(consumer->http->loop) - consumer->since_ms;
	const bool due = releases || waited_ms >= request->target.wait_ms;
	uint64_t end, first = MAX(consumer->hold.offset, service_log_start(&log));
	first = service_hold_unhandled(consumer->http->service, &consumer->hold, first, &end);
	end = consumer->hold.paused ? first : end < log.next_offset ? end : log.next_offset;
	const int rc = acknowledge(consumer);
	if (rc != 0 && due && waited_ms >= ACQUIRE_MS)
		refuse(request, rc);
	else if (rc == 0 && releases)
		release(consumer);
	else if (rc == 0 && (due || first < end))
		deliver(consumer, &log, first, end);
}

/* ---- A consumer's lifetime ---- */

/* Whether an idle consumer's lease has ended. A changed offset means that its client now uses another member. */
static bool is_over(const struct http_consumer *consumer)
{
	const struct service_hold *hold = &consumer->hold;
	const uint64_t now_ms = uv_now(consumer->http->loop);
	const bool resuming = hold->grant == 0 && now_ms < consumer->since_ms + RESUME_MS;
	const bool holds = consumer->grant == hold->grant && consumer->offset == hold->offset;
	return consumer->grant == 0 || !(holds || resuming) || hold->status != 0 || now_ms >= consumer->until_ms ||
	       http_lease_is_revoked(consumer->http, &consumer->principal, consumer->log);
}

static void advance(void *arg)
{
	struct http_consumer *consumer = arg;
	if (consumer->request != NULL && !consumer->request->answered && !consumer->request->pending)
		serve(consumer);
	else if (consumer->request == NULL && is_over(consumer))
		destroy(consumer);
}

static void changed(struct service_hold *hold, void *arg)
{
	advance(arg);
}

/* Ends the leases left by earlier requests with this token, because the client has sent a new request. */
static void supersede(struct http *http, uint64_t token)
{
	for (struct http_consumer *consumer = http->consumers, *next; consumer != NULL; consumer = next) {
		next = consumer->next;
		if (consumer->hold.token == token && consumer->request == NULL)
			destroy(consumer);
	}
}

/* Begins a new consumer's hold for the caller. Frees the consumer if that fails. */
static int start(struct http_consumer *consumer, const struct gate_caller *caller, const char *log)
{
	struct http *http = consumer->http;
	consumer->principal = caller->principal;
	if (caller->principal.name != NULL) {
		snprintf(consumer->principal_name, sizeof consumer->principal_name, "%s", caller->principal.name);
		consumer->principal.name = consumer->principal_name;
	}
	snprintf(consumer->log, sizeof consumer->log, "%s", log);
	consumer->hold.proof = service_token_proof(http->service, consumer->hold.reader, consumer->hold.token);
	consumer->hold.user = gate_user(caller);
	gate_worker(caller, 0, &consumer->hold.worker);
	const int rc = service_hold(http->service, &consumer->hold, changed, consumer);
	if (rc != 0) {
		free(consumer);
		return rc;
	}
	CHAIN_JOIN(http->consumers, consumer, next, place);
	return 0;
}

static int create(struct http_request *request, uint32_t reader)
{
	struct http *http = request->http;
	const bool known = request->target.receipt.token != 0;
	const uint64_t token = known ? request->target.receipt.token : service_token(http->service, reader);
	struct http_consumer *consumer = malloc(sizeof *consumer);
	if (consumer == NULL)
		return -ENOMEM;
	supersede(http, token);
	*consumer = (struct http_consumer){.http = http,
	                                   .request = request,
	                                   .hold = {.reader = reader, .token = token},
	                                   .since_ms = uv_now(http->loop),
	                                   .stay = known};
	const int rc = start(consumer, &request->caller, http_request_log(request));
	if (rc != 0)
		return rc;
	request->consumer = consumer;
	service_watch_log(http->service, &consumer->watch, request->log, advance, consumer);
	return 0;
}

void http_consumer_run(struct http_request *request)
{
	const struct service_log *const log = &request->admin->log;
	const uint32_t reader = request->admin->reader.id;
	const struct http_receipt *receipt = &request->target.receipt;
	int rc = 0;
	if (request->body_size > 0)
		http_answer_error(request, -EINVAL,
		                  "this request must not have a body; pass the receipt as ?ack=RECEIPT");
	else if (receipt->token == 0 && request->target.route->step == HTTP_STEP_RELEASE)
		http_answer_error(
			request, -EINVAL,
			"missing query parameter 'ack': pass the Clog-Receipt header of the previous response");
	else if (receipt->token != 0 && receipt->reader != reader)
		http_answer_refusal(
			request, REFUSAL_FOREIGN_RECEIPT,
			"cannot acknowledge the records: the receipt was issued for a different or removed reader");
	else if (receipt->offset > log->next_offset &&
	         service_token_proof(request->http->service, reader, receipt->token) == SERVICE_PROOF_FULL)
		http_answer_error(request, -EINVAL, "invalid receipt: it refers to records past the end of the log");
	else
		rc = receipt->offset > log->next_offset ? -ESTALE : create(request, reader);
	if (rc == -ESTALE) { /* the receipt may be from another cluster, so start as a new consumer */
		request->target.receipt = (struct http_receipt){0};
		rc = create(request, reader);
	}
	if (rc != 0)
		refuse(request, rc);
}

void http_consumer_detach(struct http_request *request)
{
	struct http_consumer *consumer = request->consumer;
	service_unwatch(request->http->service, &consumer->watch);
	consumer->until_ms = uv_now(request->http->loop) + request->target.lease_ms;
	consumer->request = NULL;
	request->consumer = NULL;
	advance(consumer);
}

void http_consumer_look(struct http *http)
{
	for (struct http_consumer *consumer = http->consumers, *next; consumer != NULL; consumer = next) {
		next = consumer->next;
		advance(consumer);
	}
}

/* ---- Reloads ---- */

void http_consumer_leave(struct http *http, struct buffer *leases)
{
	for (struct http_consumer *consumer = http->consumers, *next; consumer != NULL; consumer = next) {
		const struct service_hold *hold = &consumer->hold;
		const struct http_lease lease = {
			.kind = consumer->busy ? HTTP_LEASE_READER : HTTP_LEASE_IDLE_READER,
			.receipt = {hold->reader, hold->token, consumer->grant, consumer->offset},
			.until_ms = consumer->until_ms,
			.principal = consumer->principal,
			.log = consumer->log};
		next = consumer->next;
		http_lease_save(leases, &lease);
		destroy(consumer);
	}
}

void http_consumer_resume(struct http *http, const struct http_lease *lease)
{
	struct gate_caller caller;
	struct http_consumer *consumer = malloc(sizeof *consumer);
	if (consumer == NULL)
		return;
	*consumer = (struct http_consumer){.http = http,
	                                   .hold = {.reader = lease->receipt.reader, .token = lease->receipt.token},
	                                   .grant = lease->receipt.grant,
	                                   .offset = lease->receipt.offset,
	                                   .since_ms = uv_now(http->loop),
	                                   .until_ms = lease->until_ms,
	                                   .stay = true,
	                                   .busy = lease->kind == HTTP_LEASE_READER};
	gate_init(&caller, "http", http->service, http->auth, &lease->principal, NULL);
	if (start(consumer, &caller, lease->log) == 0)
		service_hold_busy(http->service, &consumer->hold, consumer->busy);
}
