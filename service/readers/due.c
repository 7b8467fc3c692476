#include "service/readers/due.h"

#include "base/error/error.h"
#include "service/service.h"
#include "service/text/reader_text.h"
#include "service/text/when.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <time.h>

#define SECOND_NS UINT64_C(1000000000)
#define DURATION_MAX_NS (SECOND_NS * 86400 * 365 * 100) /* so that it can be added to a time */
#define GRACE_NS (60 * SECOND_NS)                       /* a time of day this recently past means today, not tomorrow */
#define TOMORROW "tomorrow "
#define DIGITS "0123456789"
#define DATE_DIGITS 8U     /* as in 20261218 */
#define SECONDS_DIGITS 10U /* of any time since 2001 */
#define FORMS "expected a duration such as 10m, or a time such as 2026-12-18T09:00Z, 09:00 or tomorrow"

typedef int (*parse_when_cb)(const char *text, size_t size, uint64_t now_ns, uint64_t *time_ns, struct clog_error *err);

static int parse_duration(struct service_due *due, const char *text, struct clog_error *err)
{
	const int rc = service_parse_time(text, strlen(text), &due->ns, err);
	return rc == 0 && due->ns > DURATION_MAX_NS
	               ? clog_error_set(err, -EINVAL, "the duration is too long (at most 100y)")
	               : rc;
}

static bool is_age(const char *text)
{
	const size_t size = strlen(text), ago = strlen(" ago");
	return text[0] == '-' || strcasecmp(text, "now") == 0 ||
	       (size > ago && strcasecmp(text + size - ago, " ago") == 0);
}

static int parse_point(struct service_due *due, const char *text, uint64_t now_ns, parse_when_cb parse_when,
                       struct clog_error *err)
{
	char next[sizeof TOMORROW + SERVICE_WHEN_SIZE_MAX];
	struct clog_error cause;
	/* parse_when's message lists forms for past times, so replace it with the forms of a due time. */
	if (parse_when(text, strlen(text), now_ns, &due->ns, &cause) != 0)
		return clog_error_set(err, -EINVAL, "%s", cause.refusal == REFUSAL_INVALID_TIME ? FORMS : cause.text);
	due->absolute = !is_age(text);
	if (!due->absolute)
		due->ns = 0;
	if (text[strspn(text, DIGITS)] != ':' || due->ns >= now_ns || now_ns - due->ns < GRACE_NS)
		return 0;
	return parse_when(next, (size_t)snprintf(next, sizeof next, TOMORROW "%s", text), now_ns, &due->ns, err);
}

static int parse(struct service_due *due, const char *text, size_t size, uint64_t now_ns, parse_when_cb parse_when,
                 struct clog_error *err)
{
	char copy[SERVICE_WHEN_SIZE_MAX + 1] = "";
	*due = (struct service_due){0};
	for (; size > 0 && isspace((unsigned char)text[0]); size--)
		text++;
	while (size > 0 && isspace((unsigned char)text[size - 1]))
		size--;
	if (size == 0 || size > SERVICE_WHEN_SIZE_MAX || memchr(text, '\0', size) != NULL)
		return clog_error_set(err, -EINVAL, FORMS);
	memcpy(copy, text, size);
	const size_t digits = strspn(copy, DIGITS);
	const bool is_number = copy[strspn(copy, DIGITS ".,")] == '\0';
	if (strcmp(copy, "0") == 0)
		return 0;
	if (copy[0] == '+' || strncasecmp(copy, "in ", strlen("in ")) == 0)
		return parse_duration(due, copy + (copy[0] == '+' ? 1 : strlen("in ")), err);
	if (is_number && digits < SECONDS_DIGITS && (digits != DATE_DIGITS || digits != size))
		return when_explain(clog_error_set(err, -EINVAL, "the duration needs a unit, as in 30s or 10m"), text,
		                    size, err);
	/* Text that starts with digits, but is no date, time of day, age or plain number, is a duration. */
	if (digits > 0 && !is_number && !is_age(copy) && strchr("-:", copy[digits]) == NULL &&
	    (digits != DATE_DIGITS || toupper((unsigned char)copy[digits]) != 'T'))
		return parse_duration(due, copy, err);
	return parse_point(due, copy, now_ns, parse_when, err);
}

int service_due_parse(struct service_due *due, const char *text, size_t size, uint64_t now_ns, struct clog_error *err)
{
	return parse(due, text, size, now_ns, service_parse_when, err);
}

const char *service_due_text(const struct service_due *due, char text[SERVICE_DUE_SIZE])
{
	struct tm utc;
	if (!due->absolute)
		return due->ns == 0 ? memcpy(text, "0s", sizeof "0s") : service_duration_print(due->ns, text);
	gmtime_r(&(time_t){(time_t)(due->ns / SECOND_NS)}, &utc);
	const size_t size = strftime(text, SERVICE_DUE_SIZE, "%Y-%m-%dT%H:%M:%SZ", &utc) - 1;
	if (due->ns % SECOND_NS != 0)
		snprintf(text + size, SERVICE_DUE_SIZE - size, ".%09uZ", (unsigned)(due->ns % SECOND_NS));
	return text;
}

uint64_t service_due_wait(const struct service_due *due, uint64_t time_ns)
{
	return !due->absolute ? due->ns : due->ns > time_ns ? due->ns - time_ns : 0;
}

/* ---- The header ---- */

static bool is_due(const struct service_header *header)
{
	return header->name.size == strlen(SERVICE_DUE_HEADER) &&
	       memcmp(header->name.data, SERVICE_DUE_HEADER, header->name.size) == 0;
}

const struct service_header *service_due_header(const struct service_attributes *attributes)
{
	for (uint32_t i = attributes->header_count; i-- > 0;)
		if (is_due(&attributes->headers[i]))
			return &attributes->headers[i];
	return NULL;
}

int service_due_read(struct service_due *due, const struct service_attributes *attributes, uint64_t time_ns,
                     struct clog_error *err)
{
	const struct service_header *const header = service_due_header(attributes);
	if (header == NULL)
		return 0;
	const size_t size = header->value.data != NULL ? header->value.size : 0;
	return parse(due, header->value.data, size, time_ns, service_parse_when_utc, err) == 0 ? 1 : -EINVAL;
}

bool service_due_may_be_in(const void *encoded, size_t size)
{
	return size > strlen(SERVICE_DUE_HEADER) &&
	       memmem(encoded, size, SERVICE_DUE_HEADER, strlen(SERVICE_DUE_HEADER)) != NULL;
}

bool service_due_find(struct service_due *due, struct service_bytes attributes, uint64_t time_ns)
{
	struct service_attributes decoded;
	return service_due_may_be_in(attributes.data, attributes.size) &&
	       service_attributes_decode(&decoded, attributes) == 0 &&
	       service_due_read(due, &decoded, time_ns, NULL) == 1;
}

void service_due_remove(struct service_attributes *attributes)
{
	uint32_t count = 0;
	for (uint32_t i = 0; i < attributes->header_count; i++)
		if (!is_due(&attributes->headers[i]))
			attributes->headers[count++] = attributes->headers[i];
	attributes->header_count = count;
}

void service_dues_add(struct service_dues *dues, struct service_bytes attributes, uint64_t time_ns)
{
	struct service_due due;
	if (!service_due_find(&due, attributes, time_ns))
		return;
	dues->any = true;
	dues->longest_ns = MAX(dues->longest_ns, service_due_wait(&due, time_ns));
}

struct service_dues service_dues_of(const struct service_batch *batch, uint64_t time_ns)
{
	struct service_dues dues = {0};
	const char *at = batch->attributes;
	for (uint32_t i = 0; batch->attribute_sizes != NULL && i < batch->count; i++) {
		if (batch->attribute_sizes[i] == 0)
			continue;
		service_dues_add(&dues, (struct service_bytes){at, batch->attribute_sizes[i]}, time_ns);
		at += batch->attribute_sizes[i];
	}
	return dues;
}
