/* http_about: what the member tells about itself: /v1/members, /v1/status, /metrics, /livez, /readyz. */
#include "net/http/private.h"

#include "base/observe/observe.h"
#include "net/http/protocol/protocol.h"
#include "service/text/attribute_text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

/* Answers with an object, which is freed; NULL: there was no memory for it. */
static void tell(struct http_request *request, json_t *json)
{
	char *text = json != NULL ? json_dumps(json, JSON_COMPACT) : NULL;
	json_decref(json);
	if (text == NULL)
		http_answer_error(request, -ENOMEM, NULL);
	else
		http_answer(request, 200, "application/json", NULL, text, strlen(text));
}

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

void http_about_members(struct http_request *request)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state state;
	const size_t count = list(request, members);
	json_t *all = json_array();
	service_state(request->http->service, &state);
	for (size_t i = 0; i < count; i++)
		json_array_append_new(all, json_pack("{s:I, s:s, s:s, s:s, s:b, s:s, s:I, s:I, s:s?}", "id",
		                                     (json_int_t)members[i].id, "name", members[i].name, "address",
		                                     members[i].address, "role", service_role_name(members[i].role),
		                                     "pinned", members[i].pinned, "state",
		                                     service_member_state_name(members[i].state), "match",
		                                     (json_int_t)members[i].match, "lag", (json_int_t)members[i].lag,
		                                     "version", members[i].version[0] != '\0' ? members[i].version : NULL));
	const char *leader = name_of(find(members, count, state.leader));
	const char *self = name_of(find(members, count, state.self));
	tell(request, json_pack("{s:o, s:s?, s:s?}", "members", all, "leader", leader, "self", self));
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
	service_health(&state, &health);
	service_log(request->http->service, SERVICE_DEFAULT_LOG, &log);
	const struct service_member *self = find(members, count, state.self);
	service_time_print(state.start_ns, started);
	tell(request,
	     json_pack("{s:s, s:s, s:s, s:s?, s:I, s:s?, s:s?, s:s?, s:I, s:I, s:I, s:I, s:I, s:s, s:o, s:s?}", "version",
	               CLOG_VERSION, "health", health.name, "health_text", health.text, "name", name_of(self), "id",
	               (json_int_t)state.self, "role", self != NULL ? service_role_name(self->role) : NULL, "state",
	               self != NULL ? service_member_state_name(self->state) : NULL, "leader",
	               name_of(find(members, count, state.leader)), "term", (json_int_t)state.term, "commit",
	               (json_int_t)state.commit, "first_offset", (json_int_t)log.first_offset, "next_offset",
	               (json_int_t)log.next_offset, "bytes", (json_int_t)(log.stream_end - log.stream_begin),
	               "started", started, "level", state.level != 0 ? json_integer(state.level) : json_null(),
	               "level_text", service_level_outlook(request->http->service, outlook)));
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
