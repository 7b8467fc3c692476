#include "cmd/tool/numbers.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "base/parse/parse.h"
#include "service/readers/readers.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define SECOND_NS 1000000000u
#define DIGITS "0123456789"
#define DATE_DIGITS 8u /* as in 20261218 */
#define SPAN_MAX_S (36500u * UINT64_C(86400))

bool numbers_read(const char *text, uint64_t max, uint64_t *number)
{
	*number = 0;
	return parse_decimal(text, strlen(text), max, number);
}

bool numbers_is_range(const char *text)
{
	return text[0] != '\0' && text[strspn(text, DIGITS ".")] == '\0';
}

bool numbers_read_span(const char *text, uint64_t *seconds, struct clog_error *err)
{
	uint64_t time_ns;
	if (service_parse_time(text, strlen(text), &time_ns, err) != 0)
		return false;
	*seconds = time_ns / SECOND_NS;
	if (*seconds > 0 && *seconds <= SPAN_MAX_S)
		return true;
	clog_error_set(err, -EINVAL, "expected a duration between 1 second and 36500 days");
	return false;
}

void numbers_warn_of_utc(const char *option, const char *text, uint64_t time_ns)
{
	struct clog_error warning;
	if (service_when_explain_utc(text, time_ns, &warning))
		fprintf(stderr, "clog: %s %s\n", option, warning.text);
}

static void warn(const char *option, const char *text, uint64_t time_ns, uint64_t now_ns)
{
	const time_t seconds = (time_t)(time_ns / SECOND_NS);
	const size_t digits = strspn(text, DIGITS);
	char local[64];
	struct tm parts;
	if (localtime_r(&seconds, &parts) == NULL || strftime(local, sizeof local, "%F %T %Z", &parts) == 0)
		return;
	if (text[digits] == '\0' && digits < DATE_DIGITS && time_ns > 0)
		fprintf(stderr,
		        "clog: %s %s is read as seconds since 1970 (%s); use a date such as 2026-12-18 or a duration "
		        "such as 90s\n",
		        option, text, local);
	if (service_when_is_utc_date(text))
		numbers_warn_of_utc(option, text, time_ns);
	/* A second's grace for the time of a record from a clock that is a little ahead. An end in the future hides nothing. */
	if (time_ns > now_ns + SECOND_NS && strcmp(option, "--since") == 0)
		fprintf(stderr, "clog: %s %s is in the future (%s), so all existing records are skipped\n",
		        option, text, local);
}

bool numbers_read_when(const char *option, const char *text, uint64_t *time_ns, struct clog_error *err)
{
	struct clog_error reason = {0};
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	const int rc = service_parse_when(text, strlen(text), now_ns, time_ns, &reason);
	if (rc != 0)
		clog_error_set(err, rc, "invalid %s '%.64s': %s", option, text, reason.text);
	else
		warn(option, text, *time_ns, now_ns);
	return rc == 0;
}
