/* when: points in time as people type them. */
#include "service/readers.h"

#include "base/error/error.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define SECOND_NS UINT64_C(1000000000)
#define SECONDS_MAX ((int64_t)(UINT64_MAX / SECOND_NS) - 1)
#define DIGITS "0123456789"
#define FORMS "a time is an age such as 1h, a date such as 2026-12-18T09:00Z, or seconds since 1970"

/* Passes one of the characters, if it comes next. */
static bool take(const char **at, const char *any)
{
	const bool found = **at != '\0' && strchr(any, **at) != NULL;
	*at += found ? 1 : 0;
	return found;
}

/* Reads exactly so many digits behind an optional separator; else nothing. */
static bool take_field(const char **at, const char *separators, size_t count, int *field)
{
	const char *digit = *at;
	take(&digit, separators);
	if (strspn(digit, DIGITS) < count)
		return false;
	for (*at = digit + count, *field = 0; digit < *at; digit++)
		*field = 10 * *field + (*digit - '0');
	return true;
}

/* Reads a second's fraction, if one comes next, in ns. */
static uint64_t take_fraction(const char **at)
{
	uint64_t fraction_ns = 0, unit_ns = SECOND_NS;
	if (**at == '\0' || !isdigit((unsigned char)(*at)[1]) || !take(at, ".,"))
		return 0;
	for (; isdigit((unsigned char)**at); ++*at) {
		unit_ns /= 10;
		fraction_ns += unit_ns * (uint64_t)(**at - '0');
	}
	return fraction_ns;
}

/* Whether all of the text is a zone, or empty. */
static bool parse_zone(const char *at, int *east_s)
{
	int hours = 0, minutes = 0;
	take(&at, " ");
	if (*at == '\0' || strcasecmp(at, "Z") == 0 || strcasecmp(at, "UTC") == 0 || strcasecmp(at, "GMT") == 0)
		return true;
	const int sign = *at == '-' ? -1 : 1;
	if (!take(&at, "+-") || !take_field(&at, "", 2, &hours))
		return false;
	take_field(&at, ":", 2, &minutes);
	*east_s = sign * (3600 * hours + 60 * minutes);
	return *at == '\0' && hours < 24 && minutes < 60;
}

static int combine(int64_t seconds, uint64_t fraction_ns, uint64_t *time_ns, struct clog_error *err)
{
	if (seconds > SECONDS_MAX)
		return clog_error_set(err, -EINVAL, "the time is too far ahead: the last year is 2554");
	*time_ns = seconds < 0 ? 0 : (uint64_t)seconds * SECOND_NS + fraction_ns;
	return 0;
}

static int parse_date(const char *at, uint64_t *time_ns, struct clog_error *err)
{
	int year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0, east_s = 0;
	uint64_t fraction_ns = 0;
	if (!take_field(&at, "", 4, &year) || !take_field(&at, "-", 2, &month) || !take_field(&at, "-", 2, &day) ||
	    isdigit((unsigned char)*at))
		return clog_error_set(err, -EINVAL, "a date is YYYY-MM-DD, such as 2026-12-18");
	const bool timed = take_field(&at, "Tt _", 2, &hour);
	if (timed && take_field(&at, ":", 2, &minute) && take_field(&at, ":", 2, &second))
		fraction_ns = take_fraction(&at);
	/* In 2026-12-18-09 the 09 is more likely meant as the hour than as a zone. */
	if ((!timed && *at == '-') || !parse_zone(at, &east_s))
		return clog_error_set(err, -EINVAL,
		                      "a date may be followed by THH:MM:SS and a zone such as Z or +01:00");
	struct tm date = {.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day};
	const int64_t midnight_s = timegm(&date);
	if (date.tm_mon != month - 1 || date.tm_mday != day)
		return clog_error_set(err, -EINVAL, "there is no such day");
	const int day_s = 3600 * hour + 60 * minute + second;
	if (day_s > 86400 || minute > 59 || second > 60)
		return clog_error_set(err, -EINVAL, "there is no such time of day");
	return combine(midnight_s + day_s - east_s, fraction_ns, time_ns, err);
}

static int parse_seconds(const char *at, uint64_t *time_ns, struct clog_error *err)
{
	int64_t seconds = 0;
	take(&at, "@");
	const bool begins = isdigit((unsigned char)*at);
	for (; isdigit((unsigned char)*at); at++)
		seconds = seconds > SECONDS_MAX ? seconds : 10 * seconds + (*at - '0');
	const uint64_t fraction_ns = take_fraction(&at);
	return begins && *at == '\0' ? combine(seconds, fraction_ns, time_ns, err)
	                             : clog_error_set(err, -EINVAL, FORMS);
}

static int parse_age(const char *text, uint64_t now_ns, uint64_t *time_ns, struct clog_error *err)
{
	uint64_t age_ns = 0;
	size_t size = strlen(text);
	if (size > strlen(" ago") && strcasecmp(text + size - strlen(" ago"), " ago") == 0)
		size -= strlen(" ago");
	const int rc = strcasecmp(text, "now") == 0 ? 0 : service_parse_time(text, size, &age_ns, err);
	if (rc == 0)
		*time_ns = age_ns < now_ns ? now_ns - age_ns : 0;
	return rc;
}

int service_parse_when(const char *text, size_t size, uint64_t now_ns, uint64_t *time_ns, struct clog_error *err)
{
	char copy[SERVICE_WHEN_SIZE_MAX + 1] = "";
	while (size > 0 && isspace((unsigned char)text[size - 1]))
		size--;
	if (size == 0 || size > SERVICE_WHEN_SIZE_MAX || memchr(text, '\0', size) != NULL)
		return clog_error_set(err, -EINVAL, FORMS);
	memcpy(copy, text, size);
	const char *const at = copy + strspn(copy, " \t");
	const size_t digits = strspn(at, DIGITS);
	if ((digits > 0 && at[digits] == '-') ||
	    (digits == 8 && (at[8] == '\0' || toupper((unsigned char)at[8]) == 'T')))
		return parse_date(at, time_ns, err);
	if (strcasecmp(at, "now") == 0 || (digits > 0 && at[strspn(at, DIGITS ".,:/")] != '\0'))
		return parse_age(at, now_ns, time_ns, err);
	return parse_seconds(at, time_ns, err);
}
