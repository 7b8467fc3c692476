/* amount: sizes and spans of time as people type them. */
#include "service/service.h"

#include "base/error/error.h"
#include "service/text/when.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct unit {
	const char *name; /* compared without regard to case */
	uint64_t size;
};

struct kind {
	const struct unit *units;
	const char *usual; /* the common units' names, for error messages */
	bool bytes;        /* it is a size, so the unit may be left out */
};

/* clang-format off */
#define UNITS(letter, power, decimal) \
	{letter, UINT64_C(1) << (power)}, {letter "i", UINT64_C(1) << (power)}, \
	{letter "iB", UINT64_C(1) << (power)}, {letter "B", UINT64_C(decimal)}
static const struct unit byte_units[] = {
	{"B", 1}, {"byte", 1}, {"bytes", 1},
	UNITS("K", 10, 1000), UNITS("M", 20, 1000000), UNITS("G", 30, 1000000000), UNITS("T", 40, 1000000000000),
	UNITS("P", 50, 1000000000000000), {NULL, 0},
};

#define SECOND UINT64_C(1000000000)
#define DAY (86400 * SECOND)
static const struct unit time_units[] = {
	{"ns", 1}, {"us", 1000}, {"ms", 1000000},
	{"s", SECOND}, {"sec", SECOND}, {"secs", SECOND}, {"second", SECOND}, {"seconds", SECOND},
	{"m", 60 * SECOND}, {"min", 60 * SECOND}, {"mins", 60 * SECOND}, {"minute", 60 * SECOND},
	{"minutes", 60 * SECOND},
	{"h", 3600 * SECOND}, {"hr", 3600 * SECOND}, {"hrs", 3600 * SECOND}, {"hour", 3600 * SECOND},
	{"hours", 3600 * SECOND},
	{"d", DAY}, {"day", DAY}, {"days", DAY}, {"w", 7 * DAY}, {"week", 7 * DAY}, {"weeks", 7 * DAY},
	{"y", 365 * DAY}, {"year", 365 * DAY}, {"years", 365 * DAY}, {NULL, 0},
};
/* clang-format on */

static const struct kind sizes = {byte_units, "kB, MB, GB, TB, PB, KiB, MiB, GiB, TiB, PiB", true};
static const struct kind times = {time_units, "s, m, h, d, w, y", false};

/* The part of a text that is not parsed yet. */
struct rest {
	const char *at, *end;
};

static void skip_blanks(struct rest *rest)
{
	while (rest->at < rest->end && isspace((unsigned char)*rest->at))
		rest->at++;
}

static bool has_digit(const struct rest *rest)
{
	return rest->at < rest->end && isdigit((unsigned char)*rest->at);
}

struct number {
	uint64_t whole;
	bool overflows;
	const char *decimals, *end; /* the digits behind a point */
};

/* Parses a decimal number such as 10 or 1.5, and advances past it. */
static struct number read_number(struct rest *rest)
{
	struct number number = {0};
	for (; has_digit(rest); rest->at++) {
		const uint64_t digit = (uint64_t)(*rest->at - '0');
		number.overflows = number.overflows || number.whole > (UINT64_MAX - digit) / 10;
		number.whole = 10 * number.whole + digit;
	}
	const bool point = rest->end - rest->at > 1 && *rest->at == '.' && isdigit((unsigned char)rest->at[1]);
	rest->at += point ? 1 : 0;
	number.decimals = rest->at;
	while (point && has_digit(rest))
		rest->at++;
	number.end = rest->at;
	return number;
}

/* Parses a unit's name, up to a digit or a blank. Returns its value in bytes or ns, or 0 with a message in err. */
static uint64_t read_unit(struct rest *rest, const struct kind *kind, struct clog_error *err)
{
	const char *const name = rest->at;
	while (rest->at < rest->end && !isdigit((unsigned char)*rest->at) && !isspace((unsigned char)*rest->at))
		rest->at++;
	const int size = rest->at - name > 32 ? 32 : (int)(rest->at - name);
	if (size == 0)
		clog_error_set(err, -EINVAL, "missing unit: expected one of %s", kind->usual);
	else if (name[0] == ',' || name[0] == '.' || name[0] == '\'')
		clog_error_set(
			err, -EINVAL,
			"'%c' in a number is ambiguous; write 1.5 for a decimal, or 1500 with no thousands separator",
			name[0]);
	else if (kind->bytes && size > 1 && isupper((unsigned char)name[0]) && name[size - 1] == 'b')
		clog_error_set(err, -EINVAL, "'%.*s' could mean bits; write '%.*sB' for bytes", size, name, size - 1,
		               name);
	else if (!kind->bytes && size == 1 && name[0] == 'M')
		clog_error_set(err, -EINVAL, "'M' could mean minutes or months; use 'm' for minutes or 'd' for days");
	else {
		for (const struct unit *unit = kind->units; unit->name != NULL; unit++)
			if (strlen(unit->name) == (size_t)size && strncasecmp(unit->name, name, (size_t)size) == 0)
				return unit->size;
		clog_error_set(err, -EINVAL, "unknown unit '%.*s': expected one of %s", size, name, kind->usual);
	}
	return 0;
}

/* Adds number * unit to *amount, rounded down. False if the sum exceeds 2^64 - 1. */
static bool add(uint64_t *amount, const struct number *number, uint64_t unit)
{
	uint64_t fraction = 0;
	for (const char *digit = number->end; digit-- > number->decimals;)
		fraction = ((uint64_t)(*digit - '0') * unit + fraction) / 10;
	if (number->overflows || number->whole > (UINT64_MAX - fraction) / unit)
		return false;
	const uint64_t more = number->whole * unit + fraction;
	if (*amount > UINT64_MAX - more)
		return false;
	*amount += more;
	return true;
}

static int parse(const struct kind *kind, const char *text, size_t size, uint64_t *amount, struct clog_error *err)
{
	struct rest rest = {text, text + size};
	uint64_t last = UINT64_MAX;
	*amount = 0;
	skip_blanks(&rest);
	do {
		if (!has_digit(&rest))
			return clog_error_set(err, -EINVAL, "expected a number with a unit, such as %s",
			                      kind->bytes ? "10GB" : "7d");
		const struct number number = read_number(&rest);
		skip_blanks(&rest);
		const bool plain = kind->bytes && last == UINT64_MAX && rest.at == rest.end &&
		                   number.end == number.decimals;
		const uint64_t unit = plain ? 1 : read_unit(&rest, kind, err);
		if (unit == 0)
			return -EINVAL;
		if (unit >= last)
			return clog_error_set(
				err, -EINVAL,
				"units must be in order from largest to smallest, and each may appear only once");
		if (!add(amount, &number, unit))
			return clog_error_set(err, -EINVAL, "the value is too large");
		last = unit;
		skip_blanks(&rest);
	} while (rest.at < rest.end);
	return 0;
}

int service_parse_bytes(const char *text, size_t size, uint64_t *bytes, struct clog_error *err)
{
	return parse(&sizes, text, size, bytes, err);
}

int service_parse_time(const char *text, size_t size, uint64_t *time_ns, struct clog_error *err)
{
	return when_explain(parse(&times, text, size, time_ns, err), text, size, err);
}

const char *service_duration_print(uint64_t time_ns, char text[SERVICE_DURATION_TEXT_SIZE])
{
	static const char *const units[] = {"ns", "us", "ms", "s", "m", "h", "d"};
	static const unsigned steps[] = {1000, 1000, 1000, 60, 60, 24};
	size_t unit = 0;
	while (unit < sizeof steps / sizeof steps[0] && time_ns % steps[unit] == 0)
		time_ns /= steps[unit++];
	snprintf(text, SERVICE_DURATION_TEXT_SIZE, "%" PRIu64 "%s", time_ns, units[unit]);
	return text;
}

const char *service_size_print(uint64_t bytes, char text[SERVICE_SIZE_TEXT_SIZE])
{
	static const char *const names[] = {"kB", "KiB", "MB", "MiB", "GB", "GiB", "TB", "TiB", "PB", "PiB"};
	uint64_t units[2] = {1, 1}, count = bytes;
	const char *name = "";
	for (size_t i = 0; bytes > 0 && i < sizeof names / sizeof names[0]; i++) {
		units[i % 2] *= i % 2 == 0 ? 1000 : 1024;
		if (bytes % units[i % 2] == 0) {
			count = bytes / units[i % 2];
			name = names[i];
		}
	}
	snprintf(text, SERVICE_SIZE_TEXT_SIZE, "%" PRIu64 "%s", count, name);
	return text;
}

const char *service_size_print_rounded(uint64_t bytes, char text[SERVICE_SIZE_TEXT_SIZE])
{
	static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
	size_t unit = 0;
	for (; bytes >= UINT64_C(10) * 1024 && unit + 1 < sizeof units / sizeof units[0]; unit++)
		bytes /= 1024;
	(void)snprintf(text, SERVICE_SIZE_TEXT_SIZE, "%" PRIu64 "%s", bytes, units[unit]);
	return text;
}
