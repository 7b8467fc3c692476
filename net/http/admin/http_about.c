/* http_about: what the member tells about itself: /v1/members, /v1/status, /metrics, /livez, /readyz. */
#include "net/http/private.h"

#include "base/observe/observe.h"
#include "net/http/protocol/protocol.h"
#include "service/text/attribute_text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Answers with an object, which is freed; NULL: there was no memory for it. */
static const struct service_member *find(const struct service_member *members, size_t count, uint64_t id)
{
	for (size_t i = 0; i < count; i++)
		if (members[i].id == id)
			return &members[i];
	return NULL;
}

static size_t list(struct http_request *request, struct service_member members[SERVICE_MEMBERS_MAX])
{
	const size_t count = service_members(request->http->service, members, SERVICE_MEMBERS_MAX);
	return count < SERVICE_MEMBERS_MAX ? count : SERVICE_MEMBERS_MAX;
}

static const char *name_of(const struct service_member *member)
{
	return member != NULL ? member->name : NULL;
}

/* Writes a number, or null for 0, which stands for "not known" or "none". */
static void put_or_null(struct json_out *json, const char *key, uint64_t number)
{
	if (number != 0)
		json_out_number(json, key, number);
	else
		json_out_null(json, key);
}

void http_about_members(struct http_request *request)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state state;
	const size_t count = list(request, members);
	struct json_out json = json_out_begin();
	service_state(request->http->service, &state);
	json_out_array(&json, "members");
	for (const struct service_member *member = members; member < members + count; member++) {
		json_out_object(&json, NULL);
		json_out_signed(&json, "id", (int64_t)member->id);
		json_out_string(&json, "name", member->name);
		json_out_string(&json, "address", member->address);
		json_out_string(&json, "role", service_role_name(member->role));
		json_out_bool(&json, "pinned", member->pinned);
		json_out_string(&json, "state", service_member_state_name(member->state));
		json_out_signed(&json, "match", (int64_t)member->match);
		json_out_signed(&json, "lag", (int64_t)member->lag);
		json_out_string(&json, "version", member->version[0] != '\0' ? member->version : NULL);
		if (request->target.memory) {
			put_or_null(&json, "memory_bytes", member->memory_size);
			put_or_null(&json, "memory_limit_bytes", member->memory_limit);
		}
		json_out_end(&json);
	}
	json_out_end(&json);
	json_out_string(&json, "leader", name_of(find(members, count, state.leader)));
	json_out_string(&json, "self", name_of(find(members, count, state.self)));
	http_answer_json_with(request, 200, NULL, &json, "");
}

void http_about_status(struct http_request *request)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state state;
	struct service_health health;
	struct service_log log;
	char started[SERVICE_TIME_TEXT_SIZE], outlook[SERVICE_LEVEL_TEXT_SIZE];
	const size_t count = list(request, members);
	service_state(request->http->service, &state);
	gate_health(&request->caller, &health);
	service_log(request->http->service, SERVICE_DEFAULT_LOG, &log);
	const struct service_member *self = find(members, count, state.self);
	service_time_print(state.start_ns, started);
	struct json_out json = json_out_begin();
	json_out_string(&json, "version", CLOG_VERSION);
	json_out_string(&json, "health", health.name);
	json_out_string(&json, "health_text", health.text);
	json_out_string(&json, "name", name_of(self));
	json_out_signed(&json, "id", (int64_t)state.self);
	json_out_string(&json, "role", self != NULL ? service_role_name(self->role) : NULL);
	json_out_string(&json, "state", self != NULL ? service_member_state_name(self->state) : NULL);
	json_out_string(&json, "leader", name_of(find(members, count, state.leader)));
	json_out_number(&json, "term", state.term);
	json_out_number(&json, "commit", state.commit);
	json_out_number(&json, "first_offset", log.first_offset);
	json_out_number(&json, "next_offset", log.next_offset);
	json_out_number(&json, "bytes", log.stream_end - log.stream_begin);
	json_out_string(&json, "started", started);
	put_or_null(&json, "level", state.level);
	json_out_string(&json, "level_text", service_level_outlook(request->http->service, outlook));
	http_answer_json_with(request, 200, NULL, &json, "");
}

void http_about_metrics(struct http_request *request)
{
	struct service_figure *figures = malloc(SERVICE_FIGURES_MAX * sizeof *figures);
	struct observe_gauge gauges[SERVICE_FIGURES_MAX];
	const size_t count = figures != NULL ? service_figures(request->http->service, figures) : 0;
	char *text;
	size_t size;
	for (size_t i = 0; i < count; i++)
		gauges[i] = (struct observe_gauge){figures[i].name, figures[i].value, figures[i].label,
		                                   figures[i].text};
	if (figures == NULL || observe_render(gauges, count, &text, &size) != 0)
		http_answer_error(request, -ENOMEM, NULL);
	else
		http_answer(request, 200, "text/plain; version=0.0.4; charset=utf-8", NULL, text, size);
	free(figures);
}

void http_about_ready(struct http_request *request)
{
	struct service_state state;
	struct service_health health;
	char text[SERVICE_HEALTH_SIZE + 1];
	service_state(request->http->service, &state);
	service_health(&state, &health);
	snprintf(text, sizeof text, "%s\n", health.ready ? "ready" : health.text);
	if (request->http->stopping)
		http_answer_text(request, 503, "text/plain", "stopping\n");
	else
		http_answer_text(request, health.ready ? 200 : 503, "text/plain", text);
}

void http_about_alive(struct http_request *request)
{
	http_answer_text(request, 200, "text/plain", "alive\n");
}
