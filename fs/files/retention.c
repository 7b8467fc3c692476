#include "fs/files/retention.h"

#include "base/error/error.h"
#include "service/service.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct unit {
	const char *name;
	uint64_t size;
};

/* What is printed: largest first. The smallest is what is counted in. */
static const struct unit byte_units[] = {{"PiB", UINT64_C(1) << 50},
                                         {"TiB", UINT64_C(1) << 40},
                                         {"GiB", UINT64_C(1) << 30},
                                         {"MiB", UINT64_C(1) << 20},
                                         {"KiB", UINT64_C(1) << 10},
                                         {"", 1},
                                         {NULL, 0}};
static const struct unit time_units[] = {{"d", UINT64_C(86400000000000)},
                                         {"h", UINT64_C(3600000000000)},
                                         {"m", UINT64_C(60000000000)},
                                         {"s", UINT64_C(1000000000)},
                                         {"ms", UINT64_C(1000000)},
                                         {"us", UINT64_C(1000)},
                                         {"ns", 1},
                                         {NULL, 0}};

const char retention_allowed[] = "bytes=N, such as bytes=10GB, and age=N, such as age=7d, one or both; or all";

static const char *skip_blanks(const char *text)
{
	return text + strspn(text, " \t\r\n");
}

/* Gives where the amount ends that begins here: at the next key, or the text's end. */
static const char *end_of_amount(const char *text)
{
	const char *end = strchr(text, '=');
	if (end == NULL)
		return text + strlen(text);
	while (end > text && isspace((unsigned char)end[-1]))
		end--;
	while (end > text && isalpha((unsigned char)end[-1]))
		end--;
	return end;
}

int retention_parse(struct retention *retention, const char *text, struct clog_error *err)
{
	*retention = (struct retention){0};
	text = skip_blanks(text);
	if (strncasecmp(text, "all", 3) == 0 && *skip_blanks(text + 3) == '\0')
		return 0;
	do {
		const char *const key = text;
		const size_t size = strspn(key, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");
		const bool bytes = size == 5 && strncasecmp(key, "bytes", 5) == 0;
		const bool age = size == 3 && strncasecmp(key, "age", 3) == 0;
		uint64_t *const limit = bytes ? &retention->bytes : &retention->time_ns;
		text = skip_blanks(key + size);
		if ((!bytes && !age) || *text != '=')
			return clog_error_set(err, -EINVAL, "bytes= or age= is missing before '%.32s'", key);
		if (*limit != 0)
			return clog_error_set(err, -EINVAL, "%.*s= is there twice", (int)size, key);
		const char *const amount = text + 1, *const end = end_of_amount(amount);
		struct clog_error reason = {0};
		if ((bytes ? service_parse_bytes : service_parse_time)(amount, (size_t)(end - amount), limit,
		                                                       &reason) != 0)
			return clog_error_set(err, -EINVAL, "%.*s=: %s", (int)size, key, reason.text);
		if (*limit == 0)
			return clog_error_set(err, -EINVAL, "%.*s=0 would keep nothing: leave it out, or write all",
			                      (int)size, key);
		text = end;
	} while (*text != '\0');
	return 0;
}

static int print_limit(char *text, size_t size, const char *key, uint64_t limit, const struct unit *unit)
{
	/* Whole MB stay recognisable: 10GB is 10000000000, not 9765625KiB. */
	while (limit % unit->size != 0 || (unit->size == 1024 && limit % 1000000 == 0))
		unit++;
	return snprintf(text, size, "%s=%" PRIu64 "%s", key, limit / unit->size, unit->name);
}

size_t retention_print(const struct retention *retention, char text[static RETENTION_TEXT_SIZE])
{
	int size = 0;
	if (retention->bytes != 0)
		size = print_limit(text, RETENTION_TEXT_SIZE, "bytes", retention->bytes, byte_units);
	if (retention->time_ns != 0)
		size += print_limit(text + size, RETENTION_TEXT_SIZE - (size_t)size, size > 0 ? " age" : "age",
		                    retention->time_ns, time_units);
	if (size == 0)
		size = snprintf(text, RETENTION_TEXT_SIZE, "all");
	return (size_t)size;
}
