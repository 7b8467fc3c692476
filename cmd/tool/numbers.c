#include "cmd/tool/numbers.h"

#include "base/error/error.h"
#include "service/readers.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <time.h>

#define SECOND_NS 1000000000u
#define SPAN_MAX_S (36500u * UINT64_C(86400))

bool numbers_read(const char *text, uint64_t max, uint64_t *number)
{
	const char *at = text;
	for (*number = 0; *at >= '0' && *at <= '9'; at++) {
		const uint64_t digit = (uint64_t)(*at - '0');
		if (digit > max || *number > (max - digit) / 10)
			return false;
		*number = 10 * *number + digit;
	}
	return at != text && *at == '\0';
}

bool numbers_read_span(const char *text, uint64_t *seconds, struct clog_error *err)
{
	uint64_t time_ns;
	if (service_parse_time(text, strlen(text), &time_ns, err) != 0)
		return false;
	*seconds = time_ns / SECOND_NS;
	if (*seconds > 0 && *seconds <= SPAN_MAX_S)
		return true;
	clog_error_set(err, -EINVAL, "1 second to 36500 days are allowed");
	return false;
}

bool numbers_read_since(const char *text, uint64_t *time_ns, struct clog_error *err)
{
	struct clog_error reason = {0};
	struct timespec now;
	clock_gettime(CLOCK_REALTIME, &now);
	const uint64_t now_ns = (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
	const int rc = service_parse_when(text, strlen(text), now_ns, time_ns, &reason);
	if (rc != 0)
		clog_error_set(err, rc, "--since: %s", reason.text);
	return rc == 0;
}
