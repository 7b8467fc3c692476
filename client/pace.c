#include "client/pace.h"

#include "client/private.h"
#include "proto/clog.pb-c.h"

#include <stdlib.h>
#include <sys/random.h>

#define PACE_SIZE_MAX 256U /* bytes of a request or a response */

/* The SetPace calls for one Watch. Only one runs at a time, so that a proxy cannot reorder them. */
struct pace_call {
	struct exchange exchange; /* first */
	uint64_t id;
	unsigned char body[FRAMING_HEAD_SIZE + PACE_SIZE_MAX];
};

static bool is_confirmed(const struct exchange *exchange)
{
	const unsigned char *data;
	size_t size;
	if (outcome_error(&exchange->outcome) != 0 || exchange_answer(exchange, &data, &size) != 0)
		return false;
	Clog__V1__SetPaceResponse *const response = clog__v1__set_pace_response__unpack(NULL, size, data);
	const bool found = response != NULL && response->found;
	clog__v1__set_pace_response__free_unpacked(response, NULL);
	return found;
}

static void ended(struct exchange *exchange)
{
	struct client *const client = exchange->client;
	if (!is_confirmed(exchange) && client->view.exchange.server != NULL)
		exchange_cancel(&client->view.exchange);
	client_soon(client);
}

static const struct exchange_kind kind = {
	.path = "/clog.v1.Clog/SetPace", .answer_size_max = PACE_SIZE_MAX, .ended = ended};

uint64_t pace_begin(struct client *client)
{
	uint64_t id = 0;
	pace_end(client);
	if (client->view.pace != CLIENT_ADAPTIVE || getrandom(&id, sizeof id, 0) != sizeof id)
		return 0;
	client->view.pace_call = calloc(1, sizeof *client->view.pace_call);
	if (client->view.pace_call == NULL)
		return 0;
	client->view.pace_call->id = id;
	return id;
}

bool pace_keep(struct client *client, enum client_pace pace)
{
	struct view *const view = &client->view;
	struct pace_call *const call = view->pace_call;
	if (pace == view->asked_pace || (call != NULL && exchange_active(&call->exchange)))
		return true;
	if (call == NULL)
		return false;
	Clog__V1__SetPaceRequest request = CLOG__V1__SET_PACE_REQUEST__INIT;
	request.id = call->id;
	request.pace = (Clog__V1__WatchRequest__Pace)pace;
	const size_t size = clog__v1__set_pace_request__pack(&request, call->body + FRAMING_HEAD_SIZE);
	framing_head((uint32_t)size, call->body);
	view->asked_pace = pace;
	return exchange_start(&call->exchange, &kind, view->exchange.server, call->body, FRAMING_HEAD_SIZE + size,
	                      client->deadline_ms) == 0;
}

void pace_end(struct client *client)
{
	struct pace_call *const call = client->view.pace_call;
	if (call == NULL)
		return;
	exchange_cancel(&call->exchange);
	exchange_finish(&call->exchange);
	free(call);
	client->view.pace_call = NULL;
}
