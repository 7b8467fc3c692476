/* output: what a command writes to stdout, which somebody may stop to read. */
#ifndef CLOG_CMD_TOOL_OUTPUT_H
#define CLOG_CMD_TOOL_OUTPUT_H

#include <stddef.h>

struct clog_error;
struct uv_loop_s;

/* SIGPIPE is ignored from here on: sockets give it too, and what it means for stdout is done as below. */
void output_ignore_sigpipe(void);

/* Whether stdout may show what scripts do not expect, such as settings with units: it is a terminal, or CLOG_TERMINAL
 * says so. */
bool output_is_for_people(void);
/* Makes that true from here on, for a text that only people read. */
void output_assume_people(void);
/* The same for stderr. */
bool output_errors_are_for_people(void);

/* Writes bytes; they may wait until output_flush. Blocks while nobody reads. Return CLOG_OK, or CLOG_FAILED with a sentence.
 * When the reader of a pipe is gone the process ends as by SIGPIPE, unless it was started with that ignored.
 * A terminal gets the bytes escaped (escape.h), and anything else gets them exactly. */
int output_write(const void *data, size_t size, struct clog_error *err);
int output_flush(struct clog_error *err);
/* From here on a terminal gets the bytes exactly, too. For a caller that adds colours to text that it escapes. */
void output_trust(void);
int output_print(struct clog_error *err, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns CLOG_FAILED with a sentence if stdout is a pipe that nobody reads any more. */
int output_check(struct clog_error *err);

/* Ends the process as by SIGPIPE, from the loop, as soon as the reader of a pipe is gone, without waiting for something to
 * write. Does nothing where stdout is no pipe or socket. Until output_unwatch, which is before the loop is closed. */
void output_watch(struct uv_loop_s *loop);
void output_unwatch(void);

#endif
