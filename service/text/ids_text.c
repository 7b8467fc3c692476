/* The window of append ids (service/ids.h) as people type and read it. */
#include "service/service.h"

#include "base/error/error.h"
#include "base/parse/parse.h"

#include <errno.h>

#define NS_PER_MS UINT64_C(1000000)

int service_ids_parse(const char *text, size_t size, uint64_t current_ms, uint64_t *window_ms, struct clog_error *err)
{
	uint64_t time_ns;
	bool on;
	if (parse_switch(text, size, &on)) {
		const uint64_t kept_ms = current_ms != 0 ? current_ms : SERVICE_ID_WINDOW_MS;
		*window_ms = on ? kept_ms : 0;
		return 0;
	}
	if (service_parse_time(text, size, &time_ns, NULL) != 0 || time_ns < SERVICE_ID_WINDOW_MS * NS_PER_MS ||
	    time_ns > SERVICE_ID_WINDOW_MAX_MS * NS_PER_MS)
		return clog_error_set(err, -EINVAL, "invalid window: expected on, off, or a duration from 5m to 1d");
	*window_ms = (time_ns + NS_PER_MS - 1) / NS_PER_MS;
	return 0;
}

const char *service_ids_print(uint64_t window_ms, char text[SERVICE_IDS_TEXT_SIZE])
{
	static_assert(SERVICE_IDS_TEXT_SIZE >= SERVICE_DURATION_TEXT_SIZE, "a duration fits");
	return window_ms == 0 ? "off" : service_duration_print(window_ms * NS_PER_MS, text);
}
