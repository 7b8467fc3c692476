/* reason: finds the line in a handler's stderr that says why it has failed.
 *
 * That is the last line that is not blank, unless the output ends with a stack trace of Node, Python, Java, Go or Ruby.
 * Then it is the first line of the trace's error. A trace that other output follows does not count, because the program
 * has survived it. Only Go's does: a panic ends the process. The memory is constant, whatever the handler writes. */
#ifndef CLOG_CMD_CONSUME_REASON_H
#define CLOG_CMD_CONSUME_REASON_H

#include "service/readers/words.h"

#include <stddef.h>

#define REASON_LINE_SIZE 1024U       /* bytes of a line that are looked at, the NUL included */
#define REASON_MESSAGE_LINES_MAX 64U /* lines of an error's message; after more, they count as other output */

/* Where the output stands. */
enum reason_state {
	REASON_PLAIN,
	REASON_NODE_HEAD,     /* after the source line and its caret; the error comes next */
	REASON_HEADING,       /* in an error that counts once a frame follows */
	REASON_MESSAGE,       /* in an error that counts as it is */
	REASON_FRAMES,        /* after an error */
	REASON_PYTHON_FRAMES, /* before an error */
	REASON_FINAL,         /* the rest is part of the trace */
};

/* All zero at first. Private. */
struct reason {
	enum reason_state state;
	char line[REASON_LINE_SIZE]; /* the unfinished one, without its indentation */
	size_t line_size;
	bool is_indented;
	char last[SERVICE_FAILURE_SIZE];    /* the last line that is not blank */
	char heading[SERVICE_FAILURE_SIZE]; /* the same without indentation */
	char error[SERVICE_FAILURE_SIZE];
	unsigned lines;     /* since the state began */
	unsigned locations; /* a bit for each recent line that was FILE:LINE; the lowest is the latest */
	bool is_ruby;       /* the error is Ruby's */
	bool is_uncaught;   /* Python's traceback begins at the top of the program */
};

void reason_add(struct reason *reason, const char *bytes, size_t size);
/* Gives the reason so far, as service_failure_copy makes it; empty if there was no output. */
void reason_find(const struct reason *reason, char line[SERVICE_FAILURE_SIZE]);

#endif
