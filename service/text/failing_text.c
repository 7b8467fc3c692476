/* The records of a reader that have failed or wait, as text and as JSON. */
#include "service/text/reader_text.h"

#include "base/clock/clock.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SECOND_NS UINT64_C(1000000000)

struct fields {
	char next[CLOCK_TEXT_SIZE];            /* empty while a worker has the record */
	char reason[2 * SERVICE_FAILURE_SIZE]; /* escaped for double quotes */
};
static_assert(sizeof(struct fields) + 100 <= SERVICE_READER_TEXT_SIZE, "the names and numbers take at most 100 bytes");

static struct fields fields_of(const struct service_failing *failing)
{
	struct fields fields = {0};
	const time_t next_s = (time_t)(failing->next_ns / SECOND_NS);
	char reason[SERVICE_FAILURE_SIZE], *to = fields.reason;
	if (failing->next_ns != 0)
		clock_print_utc(next_s, fields.next);
	service_failure_copy(reason, failing->reason, strnlen(failing->reason, sizeof failing->reason));
	for (const char *from = reason; *from != '\0'; from++) {
		if (*from == '"' || *from == '\\')
			*to++ = '\\';
		*to++ = *from;
	}
	return fields;
}

static size_t print(const struct service_failing *row, bool with_why, char text[SERVICE_READER_TEXT_SIZE])
{
	const struct fields fields = fields_of(row);
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE,
	                        "offset=%" PRIu64 " attempts=%" PRIu32 " next=%s%s%s reason=\"%s\"", row->offset,
	                        row->attempts, row->next_ns != 0 ? fields.next : "running", with_why ? " why=" : "",
	                        with_why ? service_cause_name(row->cause) : "", fields.reason);
}

static size_t print_json(const struct service_failing *row, bool with_why, char text[SERVICE_READER_TEXT_SIZE])
{
	const struct fields fields = fields_of(row);
	char next[CLOCK_TEXT_SIZE + 2] = "null", why[32] = "";
	if (row->next_ns != 0)
		snprintf(next, sizeof next, "\"%s\"", fields.next);
	if (with_why)
		snprintf(why, sizeof why, ",\"why\":\"%s\"", service_cause_name(row->cause));
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE,
	                        "{\"offset\":%" PRIu64 ",\"attempts\":%" PRIu32 ",\"next\":%s%s,\"reason\":\"%s\"}",
	                        row->offset, row->attempts, next, why, fields.reason);
}

size_t service_failing_print(const struct service_failing *failing, char text[SERVICE_READER_TEXT_SIZE])
{
	return print(failing, false, text);
}

size_t service_failing_json(const struct service_failing *failing, char text[SERVICE_READER_TEXT_SIZE])
{
	return print_json(failing, false, text);
}

size_t service_waiting_print(const struct service_failing *waiting, char text[SERVICE_READER_TEXT_SIZE])
{
	return print(waiting, true, text);
}

size_t service_waiting_json(const struct service_failing *waiting, char text[SERVICE_READER_TEXT_SIZE])
{
	return print_json(waiting, true, text);
}
