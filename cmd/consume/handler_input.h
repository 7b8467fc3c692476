/* handler_input: a handler's stdin, from which it reads its record, and the replies (*words*, such as `ok` or
 * `working`) that it writes to stdin or to the pipe CLOG_WORDS.
 *
 * Stdin is a file, not a pipe or a socket: handlers seek in it, map it and ask for its size, need not read it, and
 * never see half a record if clog dies. The record is in a memfd. If possible, the handler gets that file through
 * input_fs.h, which stores replies after the record and hides them.
 *
 * Otherwise it gets the memfd itself: a *plain* input. A reply then changes the file and its position, which is
 * harmless only if the handler has read everything. So clog watches the order of reads and writes, and discards the
 * result of the run unless it can prove that, and can tell the reply from the record's own text. It cannot see whether
 * the handler maps the file or asks for its size after it has read everything and replied; those results may be wrong.
 *
 * Stdin is a FUSE file from Linux 6.6 on, with /dev/fuse, as root or with NoNewPrivileges=yes. A reply leaves its
 * contents intact, but `>&0` can move its position (input_rewind.h), which can mislead tail, wc -c and pread(2). A read
 * from a position that is in doubt counts as a failed attempt, since it would recur. Once a run on a plain input was
 * discarded, that run and all later ones get a FUSE file too. Before Linux 6.6, mapping that needs MAP_PRIVATE. */
#ifndef CLOG_CMD_CONSUME_HANDLER_INPUT_H
#define CLOG_CMD_CONSUME_HANDLER_INPUT_H

#include "cmd/consume/input_fs.h"
#include "service/readers/words.h"

#include <time.h>

#define HANDLER_INPUT_WORD_SIZE_MAX 4096u /* the longest reply in bytes, with arguments; the rest is cut off */

/* The state that the stdin files of all handlers share. */
struct handler_inputs {
	struct input_fs fs;
	int inotify;                   /* watches the plain inputs; -1: not open */
	struct handler_input *watched; /* the list of plain inputs */
};

/* The replies that a handler has written. */
struct handler_words {
	bool working; /* it wrote `working` or touched its stdin since the last handler_input_listen */
	bool stray;   /* it wrote text that is not a valid reply */
	bool garbled; /* its replies may have corrupted the record that it read, so ignore its result */
	bool decided;
	/* If `decided`: the first reply other than `working`. An invalid `release`, `retry` or `fail` counts as `retry
	 * later`, with a reason that says so. */
	struct service_word word;
};

struct handler_input {
	struct handler_inputs *inputs;
	int memory;
	uint64_t position; /* where the first unread reply begins in the file `memory` */
	int pipe;
	char piped[HANDLER_INPUT_WORD_SIZE_MAX]; /* an incomplete line read from `pipe` */
	size_t piped_size;
	struct handler_words words;
	struct timespec modified; /* the last seen mtime of `memory`; for a plain input, 0 until it changes */
	bool plain;
	/* Only for a plain input, where the handler's stdin is the memfd itself. */
	struct handler_input *next, **place;
	const char *record;
	size_t size;
	int watch;       /* the inotify watch, or -1 */
	blkcnt_t blocks; /* the file's blocks at the start. One lies past its end, and only a truncation frees it */
	bool written, read, read_after, reopened;
};

/* Start and stop the sidecar that serves stdin files. Start it before clog starts a thread. */
void handler_inputs_open(struct handler_inputs *inputs);
void handler_inputs_close(struct handler_inputs *inputs);

/* Creates a handler's stdin and its end of the reply pipe; the caller closes both. The record must stay valid until
 * handler_input_close. Returns 0 or a negative errno. */
int handler_input_open(struct handler_input *input, struct handler_inputs *inputs, const void *record, size_t size,
                       int *stdin_fd, int *pipe_fd);
void handler_input_close(struct handler_input *input);
/* Reads the handler's replies so far. Until it has `ended`, a reply without a newline may be incomplete, and any write
 * to stdin counts as `working`. So does setting its mtime, which cannot disturb the input. */
struct handler_words handler_input_listen(struct handler_input *input, bool ended);

#endif
