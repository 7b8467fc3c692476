/* tracing: clogd's settings for traces, and their beginning and end (base/trace/trace.h). */
#ifndef CLOG_CMD_DAEMON_TRACING_H
#define CLOG_CMD_DAEMON_TRACING_H

struct clog_error;
struct options;
struct uv_loop_s;

/* Reads the settings from the options and the environment. -EINVAL with a sentence. */
int tracing_read(const struct options *options, struct clog_error *err);
/* Checks the files that the settings name. An error comes with its sentence. */
int tracing_check(struct clog_error *err);
/* Begins to trace, if that is asked for; name: the member's. An error comes with its sentence. */
int tracing_start(struct uv_loop_s *loop, const char *name, struct clog_error *err);

#endif
