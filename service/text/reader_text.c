#include "service/text/reader_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SECOND_NS UINT64_C(1000000000)

/* The names of logs, readers and members need no escaping. */

static void add_figure(char text[SERVICE_READER_TEXT_SIZE], const char *name, int64_t value, const char *end)
{
	const size_t size = strlen(text);
	if (value < 0)
		snprintf(text + size, SERVICE_READER_TEXT_SIZE - size, ",\"%s\":null%s", name, end);
	else
		snprintf(text + size, SERVICE_READER_TEXT_SIZE - size, ",\"%s\":%" PRId64 "%s", name, value, end);
}

/* Scripts may rely on the order: new fields go at the end. */
size_t service_reader_json(const struct service_log *log, const struct service_reader *reader,
                           const struct service_activity *activity, char text[SERVICE_READER_TEXT_SIZE])
{
	snprintf(text, SERVICE_READER_TEXT_SIZE,
	         "{\"name\":\"%s\",\"offset\":%" PRIu64 ",\"lag\":%" PRIu64 ",\"keep\":%s,\"skipped\":%" PRIu64
	         ",\"paused\":%s",
	         reader->name, reader->offset, service_reader_lag(log, reader), reader->keep ? "true" : "false",
	         reader->skipped, reader->paused ? "true" : "false");
	add_figure(text, "workers", activity->workers, "");
	add_figure(text, "in_flight", activity->in_flight, "");
	add_figure(text, "failing", activity->failing, "");
	add_figure(text, "dead", activity->dead, "");
	add_figure(text, "age_ms", activity->age_ms, "");
	add_figure(text, "waiting", activity->waiting, "}");
	return strlen(text);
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
	/* A token's subject may have any characters. */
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

size_t service_holder_json(struct service *service, const struct service_holder *holder,
                           char text[SERVICE_READER_TEXT_SIZE])
{
	const struct service_holder_words words = service_holder_words(service, holder);
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE,
	                        "{\"offset\":%" PRIu64 ",\"attempt\":%" PRIu32
	                        ",\"member\":\"%s\",\"worker\":\"%s\",\"pid\":%" PRIu32 ",\"since\":\"%s\"}",
	                        holder->offset, holder->attempt, words.member, words.worker, holder->worker.pid,
	                        words.since);
}
