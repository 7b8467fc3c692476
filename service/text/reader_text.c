#include "service/text/reader_text.h"

#include "base/json_out/json_out.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SECOND_NS UINT64_C(1000000000)

static void add_figure(struct json_out *json, const char *key, int64_t value)
{
	if (value < 0)
		json_out_null(json, key);
	else
		json_out_signed(json, key, value);
}

void service_due_json(struct json_out *json, const char *key, uint64_t due_ns)
{
	char text[CLOCK_TEXT_SIZE];
	json_out_string(json, key, due_ns != 0 && clock_print_utc((time_t)(due_ns / SECOND_NS), text) ? text : NULL);
}

/* Scripts may rely on the order: new fields go at the end. */
void service_reader_json(struct json_out *json, const struct service_log *log, const struct service_reader *reader,
                         const struct service_activity *activity, bool with_log)
{
	json_out_object(json, NULL);
	if (with_log)
		json_out_string(json, "log", log->name);
	json_out_string(json, "name", reader->name);
	json_out_number(json, "offset", reader->offset);
	json_out_number(json, "lag", service_reader_lag(log, reader));
	json_out_bool(json, "keep", reader->keep);
	json_out_number(json, "skipped", reader->skipped);
	json_out_bool(json, "paused", reader->paused);
	add_figure(json, "workers", activity->workers);
	add_figure(json, "in_flight", activity->in_flight);
	add_figure(json, "failing", activity->failing);
	add_figure(json, "dead", activity->dead);
	add_figure(json, "age_ms", activity->age_ms);
	add_figure(json, "waiting", activity->waiting);
	if (reader->excess.size > 0) {
		json_out_object(json, "excess");
		json_out_number(json, "bytes", reader->excess.size);
		json_out_number(json, "offset", reader->excess.offset);
		service_due_json(json, "due", reader->excess.due_ns);
		json_out_bool(json, "urgent", reader->excess.urgent);
		json_out_end(json);
	}
	json_out_end(json);
}

struct service_holder_words service_holder_words(struct service *service, const struct service_holder *holder)
{
	struct service_holder_words words = {0};
	struct service_member members[SERVICE_MEMBERS_MAX];
	const time_t since_s = (time_t)(holder->since_ns / SECOND_NS);
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	snprintf(words.member, sizeof words.member, "%" PRIu64, holder->member);
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++)
		if (members[i].id == holder->member)
			memcpy(words.member, members[i].name, sizeof words.member);
	/* The name may come from a token's subject, which can have any characters, so replace the unsafe ones. */
	for (size_t i = 0; i < sizeof words.worker - 1 && holder->worker.name[i] != '\0'; i++) {
		const char letter = holder->worker.name[i];
		words.worker[i] = (char)(letter > ' ' && letter <= '~' && letter != '"' && letter != '\\' ? letter
		                                                                                          : '?');
	}
	clock_print_utc(since_s, words.since);
	return words;
}

size_t service_holder_print(struct service *service, const struct service_holder *holder,
                            char text[SERVICE_READER_TEXT_SIZE])
{
	const struct service_holder_words words = service_holder_words(service, holder);
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE,
	                        "%s=%" PRIu64 " attempt=%" PRIu32 " member=%s pid=%" PRIu32 " since=%s worker=%s",
	                        holder->whole ? "reader" : "offset", holder->offset, holder->attempt, words.member,
	                        holder->worker.pid, words.since, words.worker);
}

void service_holder_json(struct json_out *json, struct service *service, const struct service_holder *holder)
{
	const struct service_holder_words words = service_holder_words(service, holder);
	json_out_object(json, NULL);
	json_out_number(json, "offset", holder->offset);
	json_out_number(json, "attempt", holder->attempt);
	json_out_string(json, "member", words.member);
	json_out_string(json, "worker", words.worker);
	json_out_number(json, "pid", holder->worker.pid);
	json_out_string(json, "since", words.since);
	json_out_end(json);
}
