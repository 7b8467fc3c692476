/* tracing: reads clogd's settings for traces, and starts tracing (base/trace/trace.h). */
#ifndef CLOG_CMD_DAEMON_TRACING_H
#define CLOG_CMD_DAEMON_TRACING_H

struct clog_error;
struct options;
struct uv_loop_s;

/* Reads the settings from the options and the environment. May return -EINVAL, with a message. */
int tracing_read(const struct options *options, struct clog_error *err);
/* Checks the files that the settings name. Errors come with a message. */
int tracing_check(struct clog_error *err);
/* Starts tracing, if it is configured. `name` is the member's. Errors come with a message. */
int tracing_start(struct uv_loop_s *loop, const char *name, struct clog_error *err);

#endif
