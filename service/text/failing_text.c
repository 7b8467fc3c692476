/* The records of a reader that have failed or wait, as text and as JSON. */
#include "service/text/reader_text.h"

#include "base/clock/clock.h"
#include "base/json_out/json_out.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define SECOND_NS UINT64_C(1000000000)

struct fields {
	char next[CLOCK_TEXT_SIZE];        /* the time of the next attempt; empty while a worker has the record */
	char reason[SERVICE_FAILURE_SIZE]; /* sanitised, so it is safe to print */
};
static_assert(CLOCK_TEXT_SIZE + 2 * SERVICE_FAILURE_SIZE + 100 <= SERVICE_READER_TEXT_SIZE,
              "the names and numbers take at most 100 bytes");

static struct fields fields_of(const struct service_failing *failing)
{
	struct fields fields = {0};
	if (failing->next_ns != 0)
		clock_print_utc((time_t)(failing->next_ns / SECOND_NS), fields.next);
	service_failure_copy(fields.reason, failing->reason, strnlen(failing->reason, sizeof failing->reason));
	return fields;
}

size_t service_job_print(const struct service_failing *job, bool waiting, char text[SERVICE_READER_TEXT_SIZE])
{
	const struct fields fields = fields_of(job);
	char quoted[2 * SERVICE_FAILURE_SIZE] = "", *to = quoted;
	for (const char *from = fields.reason; *from != '\0'; from++) {
		if (*from == '"' || *from == '\\')
			*to++ = '\\';
		*to++ = *from;
	}
	return (size_t)snprintf(text, SERVICE_READER_TEXT_SIZE,
	                        "offset=%" PRIu64 " attempts=%" PRIu32 " next=%s%s%s reason=\"%s\"", job->offset,
	                        job->attempts, job->next_ns != 0 ? fields.next : "running", waiting ? " why=" : "",
	                        waiting ? service_cause_name(job->cause) : "", quoted);
}

void service_job_json(struct json_out *json, const struct service_failing *job, bool waiting)
{
	const struct fields fields = fields_of(job);
	json_out_object(json, NULL);
	json_out_number(json, "offset", job->offset);
	json_out_number(json, "attempts", job->attempts);
	json_out_string(json, "next", job->next_ns != 0 ? fields.next : NULL);
	if (waiting)
		json_out_string(json, "why", service_cause_name(job->cause));
	json_out_string(json, "reason", fields.reason);
	json_out_end(json);
}
