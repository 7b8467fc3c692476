#include "service/text/retention.h"

#include "base/error/error.h"
#include "service/service.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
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

const char retention_allowed[] = "one or more of bytes=SIZE, age=TIME and cap=SIZE, as in 'bytes=10GB age=7d' "
                                 "('none' removes a limit), or 'all' to keep all records";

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

/* Reads the amount of one limit, up to its end. `none` gives 0. */
static int take_amount(const char *key, size_t size, const char *amount, const char *end, uint64_t *limit,
                       struct clog_error *err)
{
	struct clog_error reason = {0};
	const bool age = strncasecmp(key, "age", size) == 0, cap = strncasecmp(key, "cap", size) == 0;
	if (strncasecmp(skip_blanks(amount), "none", 4) == 0 && skip_blanks(skip_blanks(amount) + 4) == end)
		return 0;
	if ((age ? service_parse_time : service_parse_bytes)(amount, (size_t)(end - amount), limit, &reason) != 0)
		return clog_error_set(err, -EINVAL, "invalid value for '%.*s': %s", (int)size, key, reason.text);
	if (*limit == 0)
		return clog_error_set(err, -EINVAL,
		                      "'%.*s' cannot be 0 (the log would %s no records); use 'none' for no limit",
		                      (int)size, key, cap ? "accept" : "keep");
	return 0;
}

int retention_parse(struct retention *retention, const char *text, struct clog_error *err)
{
	*retention = (struct retention){.absent = SERVICE_RETAIN_ALL};
	text = skip_blanks(text);
	const bool all = strncasecmp(text, "all", 3) == 0 && (text[3] == '\0' || isspace((unsigned char)text[3]));
	if (all) {
		retention->absent = 0;
		text = skip_blanks(text + 3);
	}
	for (bool first = !all; first || *text != '\0'; first = false) {
		const char *const key = text;
		const size_t size = strspn(key, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");
		const bool bytes = !all && size == 5 && strncasecmp(key, "bytes", 5) == 0;
		const bool age = !all && size == 3 && strncasecmp(key, "age", 3) == 0;
		const bool cap = size == 3 && strncasecmp(key, "cap", 3) == 0;
		uint64_t *const limit = bytes ? &retention->bytes : age ? &retention->time_ns : &retention->cap;
		const unsigned setting = bytes ? SERVICE_RETAIN_BYTES : age ? SERVICE_RETAIN_AGE : 0;
		text = skip_blanks(key + size);
		if (all && !cap)
			return clog_error_set(err, -EINVAL, "unexpected '%.32s': only cap=SIZE can follow 'all'", key);
		if ((!bytes && !age && !cap) || *text != '=')
			return clog_error_set(err, -EINVAL,
			                      "invalid setting '%.32s': expected bytes=SIZE, age=TIME or cap=SIZE",
			                      key);
		if (cap ? retention->cap != 0 : (retention->absent & setting) == 0)
			return clog_error_set(err, -EINVAL, "the setting '%.*s' is specified more than once", (int)size,
			                      key);
		const char *const amount = text + 1;
		retention->absent &= ~setting;
		text = end_of_amount(amount);
		if (take_amount(key, size, amount, text, limit, err) != 0)
			return -EINVAL;
		if (cap && retention->cap == 0)
			retention->cap = SERVICE_CAP_NONE;
	}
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
	if (service_cap_after(retention->cap, 0) != 0)
		size += print_limit(text + size, RETENTION_TEXT_SIZE - (size_t)size, " cap", retention->cap, byte_units);
	return (size_t)size;
}
