#include "cmd/consume/handler_input.h"

#include "base/chain/chain.h"
#include "base/error/error.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- Replies ---- */

/* If the text begins with the name of a reply, sets *kind and returns the name's length. Otherwise returns 0. */
static size_t name_size(const char *text, size_t size, enum service_word_kind *kind)
{
	const char *const *const names = service_word_names;
	for (*kind = SERVICE_WORD_OK; *kind <= SERVICE_WORD_FAIL; (*kind)++)
		if (size >= strlen(names[*kind]) && memcmp(text, names[*kind], strlen(names[*kind])) == 0)
			return strlen(names[*kind]);
	return 0;
}

/* Parses one reply. A malformed `release`, `retry` or `fail` becomes a retry, so the record is not acknowledged. */
static void take_line(struct handler_words *words, const char *line, size_t size)
{
	struct clog_error err = {0};
	char sentence[sizeof err.text + 32];
	enum service_word_kind kind;
	words->decided = service_word_parse(&words->word, line, size, &err) == 0;
	if (words->decided)
		return;
	words->decided = name_size(line, size, &kind) > 0 && kind != SERVICE_WORD_OK && kind != SERVICE_WORD_WORKING;
	words->stray |= !words->decided;
	words->word = (struct service_word){.kind = SERVICE_WORD_RETRY};
	snprintf(sentence, sizeof sentence, "invalid reply: %s", err.text);
	service_failure_copy(words->word.reason, sentence, strlen(sentence));
}

/* Parses replies, and returns the bytes consumed. `working` needs no newline: pipes and files join separate writes. */
static size_t take_text(struct handler_words *words, const char *text, size_t size, bool complete)
{
	size_t at = 0;
	while (at < size && !words->decided) {
		enum service_word_kind kind;
		const size_t name = name_size(text + at, size - at, &kind);
		if (isspace((unsigned char)text[at])) {
			at++;
		} else if (name > 0 && kind == SERVICE_WORD_WORKING) {
			words->working = true;
			at += name;
		} else {
			const char *const newline = memchr(text + at, '\n', size - at);
			const size_t length = newline != NULL ? (size_t)(newline - text) - at : size - at;
			if (newline == NULL && !complete && length < HANDLER_INPUT_WORD_SIZE_MAX)
				return at;
			take_line(words, text + at, length);
			at += length;
		}
	}
	return size;
}

static void take_file(struct handler_input *input, uint64_t end, bool ended)
{
	char text[HANDLER_INPUT_WORD_SIZE_MAX];
	for (size_t used = 1; used > 0 && input->position < end && !input->words.decided; input->position += used) {
		const size_t wanted = MIN(sizeof text, end - input->position);
		const ssize_t size = pread(input->memory, text, wanted, (off_t)input->position);
		used = size > 0 ? take_text(&input->words, text, (size_t)size, ended && input->position + wanted == end)
		                : 0;
	}
}

/* Parses the replies in the pipe. Reads only the bytes that are there now, because a handler may never stop writing. */
static void take_pipe(struct handler_input *input, bool ended)
{
	int left = 0;
	ioctl(input->pipe, FIONREAD, &left);
	do {
		const size_t room = sizeof input->piped - input->piped_size;
		const ssize_t size = left > 0 ? read(input->pipe, input->piped + input->piped_size, room) : 0;
		left = size > 0 ? left - (int)size : 0;
		input->piped_size += size > 0 ? (size_t)size : 0;
		const size_t used = take_text(&input->words, input->piped, input->piped_size, ended && left <= 0);
		input->piped_size -= used;
		memmove(input->piped, input->piped + used, input->piped_size);
	} while (left > 0);
}

/* ---- Plain inputs: the memfd itself is stdin ---- */

static void take_events(struct handler_inputs *inputs)
{
	struct {
		int wd;
		uint32_t mask, cookie, name_size;
	} events[256]; /* struct inotify_event, which for a file has no name */
	for (ssize_t size; (size = read(inputs->inotify, events, sizeof events)) > 0;)
		for (size_t i = 0; i < (size_t)size / sizeof events[0]; i++)
			for (struct handler_input *input = inputs->watched; input != NULL; input = input->next) {
				const uint32_t mask = events[i].wd == input->watch ? events[i].mask : 0;
				input->read_after |= (input->written && (mask & IN_ACCESS)) ||
				                     (events[i].mask & IN_Q_OVERFLOW);
				input->written |= (mask & IN_MODIFY) || (events[i].mask & IN_Q_OVERFLOW);
				input->read |= (mask & IN_ACCESS) != 0;
				input->reopened |= (mask & IN_OPEN) != 0;
				input->reopened &= input->written || !(mask & IN_ATTRIB); /* by touch(1) */
			}
}

/* Whether the handler may have written to a plain stdin. Without inotify, a touch looks like a write. */
static bool may_be_written(const struct handler_input *input)
{
	return input->plain && (input->watch >= 0 ? input->written : input->modified.tv_sec != 0);
}

static bool first_line_is_reply(const char *text, size_t size)
{
	const char *const newline = memchr(text, '\n', size);
	struct service_word word;
	return service_word_parse(&word, text, newline != NULL ? (size_t)(newline - text) : size, NULL) == 0;
}

/* Whether the text contains the name of a reply other than `ok`. */
static bool contains_name(const char *text, size_t size)
{
	enum service_word_kind kind;
	while (size > 0 && (name_size(text, size, &kind) == 0 || kind == SERVICE_WORD_OK))
		text++, size--;
	return size > 0;
}

/* Whether a reply may begin at `start` and include the byte at `inside`. */
static bool reply_covers(const char *text, size_t size, size_t start, size_t inside)
{
	enum service_word_kind kind;
	const size_t name = name_size(text + start, size - start, &kind), after = start + name;
	if (name == 0 || after > inside)
		return name > 0;
	const bool has_arguments = kind != SERVICE_WORD_OK && kind != SERVICE_WORD_WORKING;
	return isspace((unsigned char)text[after]) &&
	       (after == inside || (has_arguments && memchr(text + after, '\n', inside - after) == NULL));
}

/* Sets input->position to the start of the handler's first reply, given one byte that it has written. The bytes before
 * that one equal the record's, but the reply may have written the same. False if several starts are possible. */
static bool find_start(struct handler_input *input, const char *text, size_t size, size_t inside, uint64_t position)
{
	const bool appended = inside == input->size && reply_covers(text, size, inside, inside);
	size_t starts = 0;
	input->position = inside;
	if (!input->read && position > 0 && input->size > 0 &&
	    (reply_covers(text, size, 0, inside) || first_line_is_reply(text, size))) {
		input->position = 0;
		return !appended; /* the handler may have sought to the end */
	}
	for (size_t back = 0; !appended && back <= MIN(inside, HANDLER_INPUT_WORD_SIZE_MAX); back++)
		if (reply_covers(text, size, inside - back, inside) && starts++ == 0)
			input->position = inside - back;
	return starts <= 1;
}

enum writes {
	WRITES_SPARE_RECORD, /* there are none, or they are all past the record's end */
	WRITES_CHANGE_RECORD,
	WRITES_UNCLEAR, /* the handler's replies cannot be told from the record's text */
};

/* Compares a file that was not truncated with the record, and sets input->position and *end to the bounds of the
 * handler's writes. `position` is that of its stdin, where a write ends even if it has changed no byte. */
static enum writes find_writes(struct handler_input *input, uint64_t position, uint64_t *end)
{
	char *const copy = malloc(input->size + HANDLER_INPUT_WORD_SIZE_MAX);
	const ssize_t got = copy != NULL ? pread(input->memory, copy, input->size + HANDLER_INPUT_WORD_SIZE_MAX, 0)
	                                 : -1;
	const size_t size = got > 0 ? (size_t)got : 0;
	size_t first = 0;
	while (first < MIN(size, input->size) && copy[first] == input->record[first])
		first++;
	const bool changed = first < input->size, same = !changed && size == input->size;
	bool clear = got >= (ssize_t)input->size;
	if (clear && size > 0 && (!same || may_be_written(input))) {
		const size_t inside = same ? MIN(position - (position > 0), size - 1) : first;
		enum service_word_kind kind;
		clear = find_start(input, copy, size, inside, position);
		const size_t start = input->position, name = name_size(copy + start, size - start, &kind);
		while (changed && size == input->size && *end > first && *end <= size &&
		       copy[*end - 1] == input->record[*end - 1])
			(*end)--;
		if (size == input->size && position > start && position <= size && (same || position > *end) &&
		    first_line_is_reply(copy + start, position - start))
			*end = position;
		*end = MAX(*end, start + name);
		input->position = same && name == 0 ? *end : start;
		/* A write that has changed no byte can be located only if it was the last to move the position. */
		if (same && (input->watch < 0 || input->read_after || position == 0))
			clear = !contains_name(copy, size);
	}
	free(copy);
	return !clear                                     ? WRITES_UNCLEAR
	       : changed || input->position < input->size ? WRITES_CHANGE_RECORD
	                                                  : WRITES_SPARE_RECORD;
}

/* After the handler has ended, parses the replies in a plain stdin and decides whether they corrupted its input. Not
 * earlier, because inotify would report clog's own reads. `working` was harmless if the handler had reached the end of
 * the record and read nothing afterwards. Before Linux 6.5 inotify does not report splice(2), which may have consumed
 * replies that were written through /dev/stdin. */
static void judge_plain(struct handler_input *input, const struct stat *status)
{
	struct handler_words *words = &input->words;
	const struct handler_words piped = *words;
	const uint64_t position = (uint64_t)lseek(input->memory, 0, SEEK_CUR);
	uint64_t end = (uint64_t)status->st_size;
	const bool truncated = input->size > 0 && (end < input->size || status->st_blocks < input->blocks);
	const enum writes writes = truncated ? WRITES_CHANGE_RECORD : find_writes(input, position, &end);
	const bool finished = writes == WRITES_SPARE_RECORD && input->watch >= 0 && position >= input->size;
	input->read_after |= input->reopened && !input->read && input->size > 0 && position > input->size;
	input->position = truncated ? 0 : input->position;
	*words = (struct handler_words){.stray = piped.stray};
	take_file(input, end, true);
	words->garbled = (words->working && !finished) || ((words->working || words->decided) && input->read_after);
	/* inotify does not report a read that finds the file empty, but the atime does. */
	words->garbled |= writes == WRITES_UNCLEAR ||
	                  (truncated && !input->read && position == 0 && status->st_atim.tv_sec != 0);
	words->stray &= !words->garbled;
	if (piped.decided) {
		words->decided = true;
		words->word = piped.word;
	}
}

/* Makes the memfd itself the handler's stdin. Reopens it, because inotify may ignore memfd_create's descriptor. */
static int open_plain(struct handler_input *input)
{
	struct stat status;
	char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", input->memory);
	input->plain = true;
	CHAIN_JOIN(input->inputs->watched, input, next, place);
	fallocate(input->memory, FALLOC_FL_KEEP_SIZE, (off_t)input->size + getpagesize(), 1);
	if (futimens(input->memory, (const struct timespec[]){{0}, {0}}) != 0 || fstat(input->memory, &status) != 0)
		return -errno;
	input->blocks = status.st_blocks;
	if (input->inputs->inotify < 0)
		input->inputs->inotify = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	const int again = open(path, O_RDWR | O_CLOEXEC);
	if (again >= 0) {
		input->watch = inotify_add_watch(input->inputs->inotify, path,
		                                 IN_ACCESS | IN_MODIFY | IN_OPEN | IN_ATTRIB);
		close(input->memory);
		input->memory = again;
	}
	const int fd = fcntl(input->memory, F_DUPFD_CLOEXEC, 0);
	return fd < 0 ? -errno : fd;
}

/* ---- All inputs ---- */

void handler_inputs_open(struct handler_inputs *inputs)
{
	*inputs = (struct handler_inputs){.inotify = -1};
	input_fs_start(&inputs->fs);
}

void handler_inputs_close(struct handler_inputs *inputs)
{
	close(inputs->inotify);
	input_fs_stop(&inputs->fs);
}

static int open_stdin(struct handler_input *input)
{
	struct stat status = {0};
	input->memory = memfd_create("record", MFD_CLOEXEC);
	const ssize_t written = input->memory < 0 ? -1 : pwrite(input->memory, input->record, input->size, 0);
	if (written != (ssize_t)input->size)
		return written < 0 ? -errno : -ENOSPC;
	const int fd = input_fs_open(&input->inputs->fs, input->memory, input->size);
	if (fd < 0)
		return open_plain(input);
	fstat(input->memory, &status);
	input->modified = status.st_mtim;
	return fd;
}

int handler_input_open(struct handler_input *input, struct handler_inputs *inputs, const void *record, size_t size,
                       int *stdin_fd, int *pipe_fd)
{
	int ends[2];
	if (pipe2(ends, O_CLOEXEC) != 0)
		return -errno;
	fchmod(ends[1], 0622); /* so that a handler that changes its user can open it */
	fcntl(ends[0], F_SETFL, O_NONBLOCK);
	*input = (struct handler_input){
		.inputs = inputs, .position = size, .pipe = ends[0], .record = record, .size = size, .watch = -1};
	*pipe_fd = ends[1];
	*stdin_fd = open_stdin(input);
	if (*stdin_fd >= 0)
		return 0;
	close(ends[1]);
	handler_input_close(input);
	return *stdin_fd;
}

void handler_input_close(struct handler_input *input)
{
	CHAIN_LEAVE(input, next, place);
	if (input->watch >= 0)
		inotify_rm_watch(input->inputs->inotify, input->watch);
	if (!input->plain && input->memory >= 0)
		input_fs_close(&input->inputs->fs, input->memory);
	close(input->memory);
	close(input->pipe);
}

struct handler_words handler_input_listen(struct handler_input *input, bool ended)
{
	struct stat status = {0};
	input->words.working = false;
	take_pipe(input, ended);
	fstat(input->memory, &status);
	input->words.working |= memcmp(&status.st_mtim, &input->modified, sizeof input->modified) != 0;
	input->modified = status.st_mtim;
	if (input->plain)
		take_events(input->inputs);
	else
		take_file(input, (uint64_t)status.st_size, ended);
	if (input->plain && ended && input->modified.tv_sec != 0)
		judge_plain(input, &status);
	struct handler_words words = input->words;
	const bool doubted = (status.st_mode & INPUT_FS_DOUBTED) != 0;
	words.garbled |= ended && doubted;
	words.decided &= ended || !(may_be_written(input) || doubted); /* the run may yet turn out to be garbled */
	return words;
}
