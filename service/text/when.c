/* when: points in time as people type them. */
#include "service/text/when.h"

#include "base/error/error.h"
#include "service/service.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define SECOND_NS UINT64_C(1000000000)
#define SECONDS_MAX ((int64_t)(UINT64_MAX / SECOND_NS))
#define DIGITS "0123456789"
#define DAY_S 86400
#define DATE_DIGITS 8U /* as in 20261218 */
#define READ_AS_UTC "%s has no time zone, so it is read as UTC"
#define ZONES "invalid time zone: expected Z, UTC, an offset such as +01:00, or the name of the local zone"
#define DATES "expected a date as YYYY-MM-DD, such as 2026-12-18"
#define CLOCKS "expected the time of day as HH:MM on the 24-hour clock, such as 09:00 or 21:30"
#define FIXED_ZONES "invalid time zone: expected Z, UTC, or an offset such as +01:00"

static const char *const months[] = {"January", "February",  "March",   "April",    "May",      "June", "July",
                                     "August",  "September", "October", "November", "December", NULL};

/* A parsed date and time of day, before a time zone is applied. */
struct civil {
	struct tm date;
	int day_s; /* since midnight */
	uint64_t fraction_ns;
	bool timed; /* the text has a time of day */
	bool utc; /* treat UTC as the local zone, ignoring this process's zone */
};

/* Consumes the next character if it is one of `any`, and returns whether it was. */
static bool take(const char **at, const char *any)
{
	const bool found = **at != '\0' && strchr(any, **at) != NULL;
	*at += found ? 1 : 0;
	return found;
}

/* Consumes an optional separator and exactly `count` digits. If they are missing, consumes nothing. */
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

/* Consumes one of the words, in any letter case, and the blanks and commas after it. Returns its index, or -1. With
 * `short_too`, a word's first three letters also match. */
static int take_word(const char **at, const char *const words[], bool short_too)
{
	size_t size = 0;
	while (isalpha((unsigned char)(*at)[size]))
		size++;
	for (int i = 0; words[i] != NULL; i++)
		if ((size == strlen(words[i]) || (short_too && size == 3)) && strncasecmp(*at, words[i], size) == 0) {
			*at += size + strspn(*at + size, " ,");
			return i;
		}
	return -1;
}

/* Finds the local zone's offset and name at a wall-clock time, which is given in seconds as if it were UTC. */
static struct tm local_at(int64_t clock_s, bool utc)
{
	struct tm local = {.tm_zone = "UTC"};
	for (int i = 0; i < 2 && !utc; i++) /* the first guess may be on the other side of a change of the clocks */
		localtime_r(&(time_t){(time_t)(clock_s - local.tm_gmtoff)}, &local);
	return local;
}

/* Parses the whole text as a time zone, into seconds east of UTC. Rejects the ambiguous names of non-local zones. */
static bool parse_zone(const char *at, int64_t clock_s, bool utc, long *east_s)
{
	int hours = 0, minutes = 0;
	*east_s = 0;
	if (strcasecmp(at, "Z") == 0 || strcasecmp(at, "UTC") == 0 || strcasecmp(at, "GMT") == 0)
		return true;
	const int sign = *at == '-' ? -1 : 1;
	if (!take(&at, "+-")) {
		/* Near a change of daylight saving time, accept the zone's name from either side. */
		for (int64_t near_s = clock_s - 3600; near_s <= clock_s + 3600; near_s += 3600) {
			const struct tm local = local_at(near_s, utc);
			*east_s = local.tm_gmtoff;
			if (strcasecmp(at, local.tm_zone) == 0)
				return true;
		}
		return false;
	}
	if (!take_field(&at, "", 2, &hours))
		return false;
	take_field(&at, ":", 2, &minutes);
	*east_s = (long)sign * (3600 * hours + 60 * minutes);
	return *at == '\0' && hours < 24 && minutes < 60;
}

static int combine(int64_t seconds, uint64_t fraction_ns, uint64_t *time_ns, struct clog_error *err)
{
	if (seconds > 0 && (uint64_t)seconds > (UINT64_MAX - fraction_ns) / SECOND_NS)
		return clog_error_set(err, -EINVAL,
		                      "the time is too far in the future (the last supported year is 2554)");
	*time_ns = seconds < 0 ? 0 : (uint64_t)seconds * SECOND_NS + fraction_ns;
	return 0;
}

/* Consumes the minutes and seconds after the hour, and sets the time of day. An invalid one exceeds DAY_S. */
static void take_clock(const char **at, int hour, struct civil *civil)
{
	int minute = 0, second = 0;
	if (take_field(at, ":", 2, &minute) && take_field(at, ":", 2, &second))
		civil->fraction_ns = take_fraction(at);
	civil->timed = true;
	civil->day_s = minute > 59 || second > 60 ? DAY_S + 1 : 3600 * hour + 60 * minute + second;
}

/* Validates a date and time, and converts it to ns since 1970 in the given zone; "" means the local one. */
static int convert(const struct civil *civil, const char *zone, uint64_t *time_ns, struct clog_error *err)
{
	struct tm date = civil->date;
	const int64_t clock_s = timegm(&date) + civil->day_s;
	long east_s = *zone == '\0' ? local_at(clock_s, civil->utc).tm_gmtoff : 0;
	if (*zone != '\0' && !parse_zone(zone, clock_s, civil->utc, &east_s))
		return clog_error_set(err, -EINVAL, "%s",
		                      !civil->timed ? "expected a time of day as HH:MM, such as 09:00, or a time zone "
		                                      "directly after the day"
		                      : civil->utc  ? FIXED_ZONES
		                                    : ZONES);
	if (date.tm_mon != civil->date.tm_mon || date.tm_mday != civil->date.tm_mday)
		return clog_error_set(err, -EINVAL, "that date does not exist");
	if (civil->day_s > DAY_S)
		return clog_error_set(err, -EINVAL, "the time of day is out of range");
	return combine(clock_s - east_s, civil->fraction_ns, time_ns, err);
}

static int parse_date(const char *at, bool utc, uint64_t *time_ns, struct clog_error *err)
{
	int year = 0, month = 0, day = 0, hour = 0;
	if (!take_field(&at, "", 4, &year) || !take_field(&at, "-", 2, &month) || !take_field(&at, "-", 2, &day) ||
	    isdigit((unsigned char)*at))
		return clog_error_set(err, -EINVAL, DATES);
	struct civil civil = {.date = {.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day}, .utc = utc};
	if (take_field(&at, "Tt _", 2, &hour))
		take_clock(&at, hour, &civil);
	else if (*at == '-') /* in 2026-12-18-09 the 09 is more likely meant as the hour than as a zone */
		return clog_error_set(err, -EINVAL, "expected THH:MM:SS and an optional time zone after the date");
	take(&at, " ");
	return convert(&civil, *at == '\0' ? "Z" : at, time_ns, err);
}

/* Reads H:MM[:SS] [AM|PM], if that comes next. */
static bool take_time_of_day(const char **at, struct civil *civil)
{
	static const char *const halves[] = {"AM", "PM", NULL};
	const size_t digits = strspn(*at, DIGITS);
	int hour = 0;
	if (digits < 1 || digits > 2 || (*at)[digits] != ':' || strspn(*at + digits + 1, DIGITS) != 2)
		return false;
	take_field(at, "", digits, &hour);
	take_clock(at, hour, civil);
	*at += strspn(*at, " ");
	const int half = take_word(at, halves, false);
	if (half >= 0 && civil->day_s <= DAY_S)
		civil->day_s = hour < 1 || hour > 12 ? DAY_S + 1 : civil->day_s % (DAY_S / 2) + half * (DAY_S / 2);
	return true;
}

/* Parses "yesterday", "09:00" or "today 9:00 UTC", in the local zone unless another follows. */
static int parse_day(const char *at, uint64_t now_ns, bool utc, uint64_t *time_ns, struct clog_error *err)
{
	static const char *const days[] = {"yesterday", "today", "tomorrow", NULL};
	struct civil civil = {.utc = utc};
	struct tm now = {0};
	const int day = take_word(&at, days, false);
	if (!take_time_of_day(&at, &civil) && day < 0)
		return clog_error_refuse(err, REFUSAL_INVALID_TIME);
	time_t clock_s = (time_t)(now_ns / SECOND_NS);
	long east_s = utc ? 0 : localtime_r(&clock_s, &now)->tm_gmtoff;
	if (*at != '\0' && !parse_zone(at, clock_s + east_s, utc, &east_s))
		east_s = now.tm_gmtoff; /* convert checks the zone again, for the day that is meant */
	clock_s += east_s + (day < 0 ? 0 : (day - 1) * DAY_S);
	gmtime_r(&clock_s, &civil.date);
	civil.date.tm_hour = civil.date.tm_min = civil.date.tm_sec = 0;
	return convert(&civil, at, time_ns, err);
}

/* Parses the English output of date(1), after the day of the week. Locales differ in the order of the parts. */
static int parse_printed(const char *at, bool utc, uint64_t *time_ns, struct clog_error *err)
{
	struct civil civil = {.date.tm_mon = -1, .utc = utc};
	char zone[SERVICE_WHEN_SIZE_MAX + 1] = "";
	int year = 0;
	for (; *at != '\0'; at += strspn(at, " ,")) {
		const size_t digits = strspn(at, DIGITS), size = strcspn(at, " ,");
		if (civil.date.tm_mon < 0 && (civil.date.tm_mon = take_word(&at, months, true)) >= 0)
			continue;
		if (!civil.timed && take_time_of_day(&at, &civil))
			continue;
		if (digits == size && digits <= 2 && civil.date.tm_mday == 0)
			take_field(&at, "", digits, &civil.date.tm_mday);
		else if (digits == size && digits == 4 && year == 0)
			take_field(&at, "", digits, &year);
		else if (civil.timed && zone[0] == '\0')
			at += strlen(memcpy(zone, at, size));
		else
			return clog_error_refuse(err, REFUSAL_INVALID_TIME);
	}
	civil.date.tm_year = year - 1900;
	return year == 0 || civil.date.tm_mon < 0 ? clog_error_refuse(err, REFUSAL_INVALID_TIME)
	                                          : convert(&civil, zone, time_ns, err);
}

static int parse_seconds(const char *at, uint64_t *time_ns, struct clog_error *err)
{
	int64_t seconds = 0;
	take(&at, "@");
	const size_t digits = strspn(at, DIGITS);
	const bool begins = digits > 0;
	/* Numbers this long are ms, us or ns: as seconds they would lie past the last supported year. */
	if ((digits == 13 || digits == 16 || digits == 19) && at[0] != '0' && at[digits] == '\0') {
		*time_ns = strtoull(at, NULL, 10) * (digits == 13 ? 1000000 : digits == 16 ? 1000 : 1);
		return 0;
	}
	for (; isdigit((unsigned char)*at); at++)
		seconds = seconds > SECONDS_MAX ? seconds : 10 * seconds + (*at - '0');
	const uint64_t fraction_ns = take_fraction(&at);
	return begins && *at == '\0' ? combine(seconds, fraction_ns, time_ns, err)
	                             : clog_error_refuse(err, REFUSAL_INVALID_TIME);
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

static int parse(const char *text, size_t size, uint64_t now_ns, bool utc, uint64_t *time_ns, struct clog_error *err)
{
	char copy[SERVICE_WHEN_SIZE_MAX + 1] = "";
	while (size > 0 && isspace((unsigned char)text[size - 1]))
		size--;
	if (size == 0 || size > SERVICE_WHEN_SIZE_MAX || memchr(text, '\0', size) != NULL)
		return clog_error_refuse(err, REFUSAL_INVALID_TIME);
	memcpy(copy, text, size);
	static const char *const weekdays[] = {"Monday", "Tuesday",  "Wednesday", "Thursday",
	                                       "Friday", "Saturday", "Sunday",    NULL};
	const char *at = copy + strspn(copy, " \t");
	const bool printed = take_word(&at, weekdays, true) >= 0;
	const size_t digits = strspn(at, DIGITS);
	if ((digits > 0 && at[digits] == '-') ||
	    (digits == 8 && (at[8] == '\0' || toupper((unsigned char)at[8]) == 'T')))
		return parse_date(at, utc, time_ns, err);
	if (printed)
		return parse_printed(at, utc, time_ns, err);
	if (at[0] == '-' && isdigit((unsigned char)at[1]))
		return parse_age(at + 1, now_ns, time_ns, err);
	if (strcasecmp(at, "now") == 0 || (digits > 0 && at[digits] != ':' && at[strspn(at, DIGITS ".,:/")] != '\0'))
		return parse_age(at, now_ns, time_ns, err);
	return isalpha((unsigned char)*at) || at[digits] == ':' ? parse_day(at, now_ns, utc, time_ns, err)
	                                                        : parse_seconds(at, time_ns, err);
}

int when_explain(int rc, const char *text, size_t size, struct clog_error *err)
{
	/* Shell patterns for the text with a blank on either side. */
	static const char *const notations[][2] = {
		{"*[0-9]/*[0-9]/[0-9]*", DATES},    {" [0-9]*.[0-9][0-9].[0-9]*", DATES},
		{"* [0-9][ap]m *", CLOCKS},         {"* [0-9] [ap]m *", CLOCKS},
		{"*[ .][0-9][0-9][ap]m *", CLOCKS}, {"*[ .][0-9][0-9] [ap]m *", CLOCKS},
		{"*-*-*[0-9 ][ap]m *", CLOCKS},
	};
	char padded[SERVICE_WHEN_SIZE_MAX + sizeof "  "] = " ";
	if (rc == 0 || size == 0 || size > SERVICE_WHEN_SIZE_MAX)
		return rc;
	memcpy(padded + 1, text, size);
	padded[1 + size] = ' ';
	for (size_t i = 0; i < sizeof notations / sizeof notations[0]; i++)
		if (fnmatch(notations[i][0], padded, FNM_CASEFOLD) == 0)
			return clog_error_set(err, rc, "%s", notations[i][1]);
	const char *word = padded + strspn(padded, DIGITS ". ");
	return take_word(&word, months, true) >= 0 ? clog_error_set(err, rc, DATES) : rc;
}

int service_parse_when(const char *text, size_t size, uint64_t now_ns, uint64_t *time_ns, struct clog_error *err)
{
	return when_explain(parse(text, size, now_ns, false, time_ns, err), text, size, err);
}

int service_parse_when_utc(const char *text, size_t size, uint64_t now_ns, uint64_t *time_ns, struct clog_error *err)
{
	return when_explain(parse(text, size, now_ns, true, time_ns, err), text, size, err);
}

bool service_when_is_utc_date(const char *text)
{
	const char *at = text + strcspn(text, DIGITS "@-");
	const size_t digits = strspn(at, DIGITS);
	if (digits > 0 && at[digits] == '-')
		at += strspn(at, DIGITS "-");
	else if (digits != DATE_DIGITS || (at[digits] != '\0' && strchr("Tt", at[digits]) == NULL))
		return false;
	return at[strspn(at, DIGITS "Tt_ :.,")] == '\0';
}

bool service_when_explain_utc(const char *text, uint64_t time_ns, struct clog_error *warning)
{
	char local[64];
	char zone[16];
	struct tm parts;
	if (localtime_r(&(time_t){(time_t)(time_ns / SECOND_NS)}, &parts) == NULL || parts.tm_gmtoff == 0 ||
	    strftime(local, sizeof local, "%F %T %Z", &parts) == 0 || strftime(zone, sizeof zone, "%z", &parts) == 0) {
		clog_error_set(warning, 0, READ_AS_UTC "; for another zone, append its offset, as in T09:00+01:00",
		               text);
		return false;
	}
	/* A negative offset cannot follow a date directly: it would look like an hour. */
	clog_error_set(warning, 0, READ_AS_UTC " (%s in your time zone); if you meant local time, append %s%s", text,
	               local, strchr(text, ':') == NULL ? "a space and " : "", zone);
	return true;
}

bool service_when_is_relative(const char *text, size_t size, uint64_t now_ns)
{
	const uint64_t span_ns = UINT64_C(25 * 3600) * 1000000000; /* longer than any day */
	uint64_t first_ns, later_ns;
	return service_parse_when(text, size, now_ns, &first_ns, NULL) == 0 &&
	       service_parse_when(text, size, now_ns + span_ns, &later_ns, NULL) == 0 && first_ns != later_ns;
}
