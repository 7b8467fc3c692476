#include "cmd/options/writing.h"

#include "base/error/error.h"
#include "service/service.h"

#include <errno.h>
#include <string.h>

int writing_parse_timeout(const char *text, const char *label, uint64_t *timeout_ms, struct clog_error *err)
{
	struct clog_error cause;
	uint64_t time_ns;
	if (strcmp(text, "never") == 0) {
		*timeout_ms = SERVICE_NEVER;
		return 0;
	}
	if (service_parse_time(text, strlen(text), &time_ns, &cause) != 0)
		return clog_error_set(err, -EINVAL, "%s must be a duration or 'never': %s", label, cause.text);
	if (time_ns / 1000000u < WRITING_TIMEOUT_MIN_MS)
		return clog_error_set(err, -EINVAL, "%s must be at least 1s or 'never', not '%s'", label, text);
	*timeout_ms = time_ns / 1000000u;
	return 0;
}

int writing_parse_long_lines(const char *text, const char *label, bool *split, struct clog_error *err)
{
	*split = strcmp(text, "split") == 0;
	if (!*split && strcmp(text, "refuse") != 0)
		return clog_error_set(err, -EINVAL, "%s must be 'refuse' or 'split', not '%s'", label, text);
	return 0;
}

int writing_parse_spool_size(const char *text, const char *label, uint64_t *size, struct clog_error *err)
{
	struct clog_error cause;
	if (service_parse_bytes(text, strlen(text), size, &cause) != 0)
		return clog_error_set(err, -EINVAL, "%s must be a size: %s", label, cause.text);
	if (*size < WRITING_SPOOL_SIZE_MIN)
		return clog_error_set(err, -EINVAL, "%s must be at least 1MiB, not '%s'", label, text);
	return 0;
}
