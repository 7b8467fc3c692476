/* topics: Topics of clog.v1.Clog. */
#include "net/rpc/methods/methods.h"

#include "base/channel/framing.h"
#include "proto/clog.pb-c.h"
#include "service/topic_admin/topic_admin.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define JSON_SIZE_MAX (FRAMING_SIZE_MAX - 16u) /* leaves 16 bytes for the message around the JSON */

/* Copies a name. Returns false if it is too long. */
static bool copy_name(char to[SERVICE_LOG_NAME_SIZE], const char *from)
{
	return memccpy(to, from, '\0', SERVICE_LOG_NAME_SIZE) != NULL;
}

/* Converts the message into a request. Returns an error message if it is invalid, otherwise NULL. */
static const char *take_request(struct service_topic_request *request, const Clog__V1__TopicRequest *from)
{
	if (from == NULL || (unsigned)from->kind >= SERVICE_TOPIC_KINDS || (unsigned)from->place > SERVICE_AT_TIME)
		return "malformed request: not a valid TopicRequest";
	*request = (struct service_topic_request){.kind = (enum service_topic_kind)from->kind,
	                                          .from = from->from,
	                                          .limit = from->limit,
	                                          .partitions = from->partitions,
	                                          .force = from->force,
	                                          .retention = {from->retain_bytes, from->retain_ns, from->cap},
	                                          .kept = (from->keep_bytes ? SERVICE_RETAIN_BYTES : 0) |
	                                                  (from->keep_age ? SERVICE_RETAIN_AGE : 0),
	                                          .on = from->on,
	                                          .place = (enum service_place)from->place,
	                                          .time_ns = from->time_ns};
	if (!copy_name(request->topic, from->topic) || !copy_name(request->group, from->group))
		return "topic or group name too long (at most 255 bytes)";
	if (request->kind == SERVICE_TOPIC_FLAG &&
	    !service_flag_find(from->group[0] != '\0' ? SERVICE_OF_READER : SERVICE_OF_LOG, from->flag, &request->flag))
		return "unknown setting name in the 'flag' field";
	return NULL;
}

static void give(struct call *call, struct topic_answer *answer)
{
	Clog__V1__TopicResponse response = CLOG__V1__TOPIC_RESPONSE__INIT;
	const int code = answer->error.code;
	if (code != 0) {
		answer->error.refusal = clog_error_refusal(&answer->error);
		answer->error.code = code == -EKEYREJECTED ? -EACCES : code;
		call_refuse_for(call, &answer->error);
	} else if (answer->size > JSON_SIZE_MAX) {
		call_refuse(call, -EMSGSIZE,
		            "the response is too large (over 2 MiB); request fewer items, or use HTTP");
	} else if (!call->done) {
		response.json = answer->json;
		call_reply(call, &response.base);
		call_succeed(call);
	}
	free(answer->json);
}

static void on_changed(struct topic_answer *answer, void *arg)
{
	struct call *call = arg;
	give(call, answer);
	call_release(call);
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct service_topic_request request;
	struct topic_answer answer;
	const char *const flaw = take_request(
		&request, arena_unpack(&call->rpc->arena, &clog__v1__topic_request__descriptor, data, size));
	if (flaw != NULL) {
		call_refuse(call, -EINVAL, flaw);
	} else if (!service_topic_changes(&request)) {
		if (request.kind != SERVICE_TOPIC_COUNT && !lookup_synced(call))
			return call->done;
		topic_admin_show(&call->caller, &request, &answer);
		give(call, &answer);
	} else if (topic_admin_change(&call->caller, &request, on_changed, call, &answer) == SERVICE_PENDING) {
		call_keep(call);
	} else {
		give(call, &answer);
	}
	return true;
}

const struct method topics_method = {.path = "/clog.v1.Clog/Topics", .leave = METHOD_ANY, .message = message};
