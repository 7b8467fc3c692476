/* append_lines: every line of an input as a record. */
#ifndef CLOG_CMD_APPEND_APPEND_LINES_H
#define CLOG_CMD_APPEND_APPEND_LINES_H

#include <stddef.h>
#include <stdint.h>

struct clog_error;
struct input;
struct remote;
struct service_attributes;

#define APPEND_LINES_COUNT_MAX (16u << 10) /* lines in one batch, which also ends at about 1 MB */

struct append_lines_options {
	bool json;       /* each line describes a record (record_json.h) */
	bool cuts;       /* a line that is too long becomes several records, unless the log is compacted */
	bool ends_lines; /* a record that would lack a final newline gets one */
	/* Batches have no deadline. After a signal (stop.h) it appends the whole lines that have arrived, and fails. */
	bool waits;
	/* The first line's offset: the others get those behind it, or are not appended. SERVICE_ANYWHERE: any. */
	uint64_t at;
	const struct service_attributes *attributes; /* of every line; NULL: none */
};

/* Appends each line, its newline included, and the end of the input, in their order. What there is is sent at once,
 * without waiting for more, and what comes meanwhile is the next batch. Full ones are chained (client_can_chain), so
 * that the appended lines are always a prefix of the input.
 *
 * Prints "FIRST COUNT" for each row of offsets that the lines got; there is one where nobody else
 * appends meanwhile. Returns CLOG_OK, or CLOG_FAILED with a sentence that says up to which line they were appended,
 * and what became of the rest. */
int append_lines(struct remote *remote, struct input *input, const struct append_lines_options *options,
                 struct clog_error *err);

/* Warns if the first bytes of an input are compressed data or UTF-16, which fall apart at newline bytes. */
void append_lines_warn_of_format(const struct input *input, const char *data, size_t size);

/* Sets the sentence for an append that failed; expected is the offset that it was to get, or SERVICE_ANYWHERE, and `what`
 * says what became of it. Returns CLOG_FAILED. */
int append_lines_fail(const struct remote *remote, int status, uint64_t expected, const char *what,
                      struct clog_error *err);

#endif
