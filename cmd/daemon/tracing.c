#include "cmd/daemon/tracing.h"

#include "base/observe/observe.h"
#include "base/trace/trace.h"
#include "cmd/options/options.h"

#include <stddef.h>

static struct trace_settings settings;

int tracing_read(const struct options *options, struct clog_error *err)
{
	const struct trace_told told = {.url = options->trace, .sample = options->trace_sample};
	return trace_settings_read(&settings, &told, options_environment, NULL, err);
}

int tracing_check(struct clog_error *err)
{
	return settings.url[0] == '\0' ? 0 : trace_check(&settings, err);
}

int tracing_start(struct uv_loop_s *loop, const char *name, struct clog_error *err)
{
	const int status = settings.url[0] == '\0' ? 0 : trace_start(loop, &settings, name, err);
	if (status == 0 && trace_on())
		observe_event(OBSERVE_INFO, "tracing", OBSERVE_TEXT("url", settings.url));
	return status;
}
