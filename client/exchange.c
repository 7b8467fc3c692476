#include "client/private.h"

#include "base/chain/chain.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static_assert(CLIENT_ANSWER_SIZE_MAX <= FRAMING_SIZE_MAX, "every answer is a message");

/* ---- What is to be told ---- */

void exchange_ripen(struct exchange *exchange)
{
	struct client *client = exchange->client;
	if (exchange->ripe_place != NULL || exchange->denial.place != NULL)
		return;
	exchange->ripe = NULL;
	exchange->ripe_place = client->ripe_last;
	*client->ripe_last = exchange;
	client->ripe_last = &exchange->ripe;
	client_soon(client);
}

/* Bytes of the exchange have come, or its end. */
static void arrive(struct exchange *exchange)
{
	if (exchange->denial.place == NULL)
		exchange->denial.check = exchange->client->credentials.checks + 1;
	exchange_ripen(exchange);
}

static void unripen(struct exchange *exchange)
{
	if (exchange->ripe_place == NULL)
		return;
	*exchange->ripe_place = exchange->ripe;
	if (exchange->ripe != NULL)
		exchange->ripe->ripe_place = exchange->ripe_place;
	else
		exchange->client->ripe_last = exchange->ripe_place;
	exchange->ripe_place = NULL;
}

/* It is not the server's any more. */
static void leave(struct exchange *exchange)
{
	if (exchange->server == NULL)
		return;
	CHAIN_LEAVE(exchange, next, place);
	exchange->server = NULL;
}

/* Gives the messages of a stream; the owner may end it meanwhile. */
static void tell_messages(struct exchange *exchange)
{
	struct framing_message message;
	while (exchange_active(exchange) && framing_next(&exchange->input, &message) == 1) {
		/* Not framing_take, which may free what the owner is about to read. */
		exchange->input.begin += FRAMING_HEAD_SIZE + message.size;
		exchange->kind->message(exchange, message.data, message.size);
		if (exchange->denial.place != NULL) {
			exchange->input.begin -= FRAMING_HEAD_SIZE + message.size;
			return;
		}
	}
}

void exchanges_settle(struct client *client)
{
	while (client->ripe != NULL) {
		struct exchange *exchange = client->ripe;
		unripen(exchange);
		if (exchange->kind->message != NULL)
			tell_messages(exchange);
		unripen(exchange); /* a message may have broken it */
		if (!exchange->closed || exchange->denial.place != NULL || !denial_settle(exchange))
			continue;
		exchange->closed = false;
		if (exchange->outcome.error == -EREMCHG)
			binding_refused(client);
		exchange->kind->ended(exchange);
	}
}

/* ---- Its life ---- */

int exchange_start(struct exchange *exchange, const struct exchange_kind *kind, struct server *server,
                   const unsigned char *body, size_t body_size, uint64_t timeout_ms)
{
	assert(!exchange_active(exchange));
	exchange->kind = kind;
	exchange->client = server->client;
	exchange->body = body;
	exchange->body_size = body_size;
	exchange->body_given = 0;
	exchange->input.begin = exchange->input.end = exchange->output.begin = exchange->output.end = 0;
	exchange->sent_all = false;
	exchange->begun_ms = client_now(server->client);
	outcome_init(&exchange->outcome);
	exchange->server = server;
	int rc = frames_submit(exchange, timeout_ms);
	if (rc != 0) {
		exchange->server = NULL;
		return rc;
	}
	CHAIN_JOIN(server->exchanges, exchange, next, place);
	denial_begin(exchange);
	server_soon(server);
	return 0;
}

bool exchange_active(const struct exchange *exchange)
{
	return exchange->server != NULL || exchange->closed;
}

bool exchange_sent(const struct exchange *exchange)
{
	return exchange->body_given == exchange->body_size && !exchange->outcome.untouched;
}

void exchange_cancel(struct exchange *exchange)
{
	struct server *server = exchange->server;
	if (server != NULL) {
		nghttp2_session_set_stream_user_data(server->session, exchange->stream, NULL);
		nghttp2_submit_rst_stream(server->session, NGHTTP2_FLAG_NONE, exchange->stream, NGHTTP2_CANCEL);
		server_soon(server);
	}
	leave(exchange);
	unripen(exchange);
	CHAIN_LEAVE(exchange, denial.next, denial.place);
	exchange->closed = false;
}

void exchange_finish(struct exchange *exchange)
{
	assert(!exchange_active(exchange));
	framing_finish(&exchange->input);
	framing_finish(&exchange->output);
}

int exchange_answer(const struct exchange *exchange, const unsigned char **data, size_t *size)
{
	struct framing_message message;
	if (framing_next(&exchange->input, &message) != 1 || framing_exceeds(&exchange->input))
		return -EPROTO;
	*data = message.data;
	*size = message.size;
	return 0;
}

/* ---- What comes ---- */

/* What has come cannot be taken: it ends, and the server need not go on. */
static void refuse(struct exchange *exchange, int error, const char *sentence)
{
	nghttp2_session *session = exchange->server->session;
	nghttp2_session_set_stream_user_data(session, exchange->stream, NULL);
	nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, exchange->stream, NGHTTP2_CANCEL);
	struct clog_error cause;
	clog_error_set(&cause, error, "%s", sentence);
	exchange_broken(exchange, &cause);
}

void exchange_send(struct exchange *exchange, const void *data, size_t size)
{
	struct server *server = exchange->server;
	if (server == NULL || exchange->sent_all)
		return;
	exchange->sent_all = size == 0;
	const bool waited = framing_empty(&exchange->output);
	/* Resuming fails harmlessly until nghttp2 has first asked for bytes. */
	if (framing_add(&exchange->output, data, size) != 0 ||
	    (waited && nghttp2_session_resume_data(server->session, exchange->stream) == NGHTTP2_ERR_NOMEM))
		refuse(exchange, -ENOMEM, "out of memory");
	server_soon(server);
}

void exchange_data(struct exchange *exchange, const void *data, size_t size)
{
	struct framing *input = &exchange->input;
	struct framing_message first = {0};
	if (size == 0)
		return;
	if (framing_add(input, data, size) != 0)
		refuse(exchange, -ENOMEM, "out of memory");
	else if (input->data[input->begin] != 0)
		refuse(exchange, -EPROTO, "the server sent a malformed or compressed gRPC message");
	else if (framing_next(input, &first) < 0 || first.size > exchange->kind->answer_size_max)
		refuse(exchange, -EPROTO, "the server sent a message that is too large");
	else if (input->end - input->begin >
	         2 * (FRAMING_HEAD_SIZE + exchange->kind->answer_size_max) + CHANNEL_INPUT_SIZE)
		refuse(exchange, -EPROTO, "the server sent more data than was requested");
	else if (exchange->kind->message != NULL)
		arrive(exchange);
	else
		(void)framing_expect(input, first.size); /* the next framing_add meets a lack of memory, too */
}

void exchange_closed(struct exchange *exchange, uint32_t error)
{
	struct outcome *outcome = &exchange->outcome;
	outcome_complete(outcome);
	if (error != NGHTTP2_NO_ERROR && outcome->status < 0) {
		outcome->broken = true;
		outcome->untouched = error == NGHTTP2_REFUSED_STREAM;
		outcome->error = outcome->untouched ? -EHOSTUNREACH : -ECONNRESET;
		snprintf(outcome->message, sizeof outcome->message, "the server aborted the call: %s",
		         nghttp2_http2_strerror(error));
	}
	leave(exchange);
	exchange->closed = true;
	arrive(exchange);
}

void exchange_broken(struct exchange *exchange, const struct clog_error *cause)
{
	struct outcome *outcome = &exchange->outcome;
	outcome->broken = true;
	outcome->error = cause->code;
	outcome->refusal = cause->refusal;
	snprintf(outcome->message, sizeof outcome->message, "%s", cause->text);
	leave(exchange);
	exchange->closed = true;
	arrive(exchange);
}

void exchange_say(const struct exchange *exchange, uint64_t server)
{
	struct clog_error cause;
	outcome_explain(&exchange->outcome, &cause);
	client_blame(exchange->client, roster_find(exchange->client, server), &cause);
}
