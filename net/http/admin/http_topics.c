/* http_topics: the routes for whole topics and consumer groups. service/topic_admin/ does the work. */
#include "net/http/private.h"

#include "base/parse/parse.h"
#include "net/http/protocol/http_status.h"
#include "net/http/protocol/protocol.h"
#include "service/topic_admin/topic_admin.h"

#include <errno.h>
#include <string.h>

static int take_body(struct http_request *request, struct service_topic_request *asked, struct clog_error *err)
{
	if (asked->kind == SERVICE_TOPIC_RETAIN)
		return http_json_retention(request->body, request->body_size, &asked->retention,
		                           request->method == HTTP_PATCH ? &asked->kept : NULL, err);
	const char *const word = http_body_word(request);
	if (asked->kind == SERVICE_TOPIC_FLAG)
		return parse_switch(word, strlen(word), &asked->on)
		               ? 0
		               : clog_error_set(err, -EINVAL, "invalid body: " PARSE_SWITCH_EXPECTED);
	if (asked->kind == SERVICE_GROUP_MOVE && !request->target.has_since) {
		asked->place = strcmp(word, "end") == 0 ? SERVICE_AT_END : SERVICE_AT_FIRST;
		return asked->place == SERVICE_AT_END || strcmp(word, "first") == 0
		               ? 0
		               : clog_error_set(
					 err, -EINVAL,
					 "invalid body: expected 'first' or 'end', or an empty body with ?since=TIME");
	}
	if (asked->kind == SERVICE_TOPIC_TRIM && !asked->force)
		return clog_error_set(
			err, -EINVAL,
			"this would delete all records in all partitions of the topic; add ?force=true to confirm");
	return request->body_size == 0 || !service_topic_changes(asked)
	               ? 0
	               : clog_error_set(err, -EINVAL, "this request must not have a body");
}

static void give(struct http_request *request, struct topic_answer *answer)
{
	const int code = answer->error.code;
	const char *advice = NULL;
	if (code == -ENOTEMPTY)
		advice = "check the path; to delete all of the topic's records for good, stop its writers and add "
			 "?force=true";
	else if (code == -EMSGSIZE)
		advice = "request fewer items with ?limit=";
	else if (service_unknown(code) || code == -EHOSTUNREACH)
		advice = "try again; this request is safe to repeat";
	if (code == 0)
		http_answer(request, 200, "application/json", NULL, answer->json, answer->size);
	else
		HTTP_ERROR(request, code, answer->error.refusal, answer->error.text, advice);
}

static void changed(struct topic_answer *answer, void *arg)
{
	if (http_request_answered(arg))
		give(arg, answer);
	else
		free(answer->json);
}

void http_topics_run(struct http_request *request)
{
	const struct http_target *target = &request->target;
	struct topic_answer answer = {0};
	struct service_topic_request asked = {.kind = target->route->topic,
	                                      .from = target->from,
	                                      .limit = target->limit,
	                                      .partitions = target->partitions,
	                                      .force = target->force,
	                                      .flag = target->flag,
	                                      .place = SERVICE_AT_TIME,
	                                      .time_ns = target->since_ns};
	memcpy(asked.topic, asked.kind == SERVICE_TOPICS_LIST ? target->name : target->log, sizeof asked.topic);
	memcpy(asked.group, target->name, sizeof asked.group);
	if (take_body(request, &asked, &answer.error) == 0) {
		if (!service_topic_changes(&asked))
			topic_admin_show(&request->caller, &asked, &answer);
		else
			request->pending = topic_admin_change(&request->caller, &asked, changed, request, &answer) ==
			                   SERVICE_PENDING;
	}
	if (!request->pending)
		give(request, &answer);
}
