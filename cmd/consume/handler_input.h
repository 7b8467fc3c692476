/* handler_input: a handler's stdin, from which it reads its record, and the words that it writes there or to the pipe
 * CLOG_WORDS.
 *
 * Stdin is a file, not a pipe or a socket: handlers seek in it, map it and ask for its size, need not read it, and
 * never see half a record if clog dies. A memory file has the record. The handler gets that file through input_fs.h,
 * which hides the words behind the record.
 *
 * Otherwise it gets the memory file itself: a *plain* input. A word then changes the file and its position, which is
 * harmless only once the handler has read all. So clog watches the order of reads and writes, and distrusts the run
 * unless it can prove that. */
#ifndef CLOG_CMD_CONSUME_HANDLER_INPUT_H
#define CLOG_CMD_CONSUME_HANDLER_INPUT_H

#include "cmd/consume/input_fs.h"
#include "service/readers/words.h"

#include <time.h>

#define HANDLER_INPUT_WORD_SIZE_MAX 4096u /* bytes of a word with its arguments; the rest is cut off */

/* What all inputs share. */
struct handler_inputs {
	struct input_fs fs;
	int inotify;                   /* -1: there is none */
	struct handler_input *watched; /* the plain ones */
};

/* What a handler has written. */
struct handler_words {
	bool working; /* since the last call */
	bool stray;   /* text that is no word */
	bool garbled; /* it may have read something else than its record, so its result means nothing */
	bool decided;
	/* Then: the first word other than `working`. An invalid `release`, `retry` or `fail` counts as `retry later`,
	 * with a reason that says so. */
	struct service_word word;
};

struct handler_input {
	struct handler_inputs *inputs;
	int memory;
	uint64_t position; /* in the memory file: of the first word that is not read yet */
	int pipe;
	char piped[HANDLER_INPUT_WORD_SIZE_MAX]; /* the beginning of a line from it */
	size_t piped_size;
	struct handler_words words;
	bool plain;
	/* Of a plain one. */
	struct handler_input *next, **place;
	const char *record;
	size_t size;
	int watch;                /* -1: there is none */
	struct timespec modified; /* 0: never */
	bool written, read, read_after, reopened;
};

/* As sidecar_start and sidecar_stop. */
void handler_inputs_open(struct handler_inputs *inputs);
void handler_inputs_close(struct handler_inputs *inputs);

/* Gives the handler's stdin and its end of the pipe, which the caller closes. The record is borrowed until
 * handler_input_close. 0 or a negative errno. */
int handler_input_open(struct handler_input *input, struct handler_inputs *inputs, const void *record, size_t size,
                       int *stdin_fd, int *pipe_fd);
void handler_input_close(struct handler_input *input);
/* Reads the words so far. Until the handler has `ended`, a word without a newline may be incomplete, and any write to
 * a plain input counts as `working`. */
struct handler_words handler_input_listen(struct handler_input *input, bool ended);

#endif
