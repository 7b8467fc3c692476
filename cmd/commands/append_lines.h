/* append_lines: every line of an input as a record. */
#ifndef CLOG_CMD_COMMANDS_APPEND_LINES_H
#define CLOG_CMD_COMMANDS_APPEND_LINES_H

#include <stdbool.h>
#include <stdint.h>

struct clog_error;
struct input;
struct remote;
struct service_attributes;

#define APPEND_LINES_COUNT_MAX (16u << 10) /* lines in one batch */

/* Appends each line, its newline included, and the end of the input as it is, in their order. What there is is sent at once,
 * without waiting for more, and what comes meanwhile is the next batch. Full ones are chained (client_can_chain), so
 * that the appended lines are always a prefix of the input.
 *
 * Prints "FIRST COUNT" for each row of offsets that the lines got; there is one where nobody else
 * appends meanwhile. With `at`, unless that is SERVICE_ANYWHERE, the first line gets that offset and the others those behind
 * it, or the rest is not appended. All get the attributes, which may be NULL. With json each line describes a record
 * (record_json.h). Returns CLOG_OK, or CLOG_FAILED with a sentence that says up to which line they were appended,
 * and what became of the rest. With `cuts` a line that is too long becomes several records, unless the log is
 * compacted. */
int append_lines(struct remote *remote, struct input *input, bool json, bool cuts,
                 const struct service_attributes *attributes, uint64_t at, struct clog_error *err);

/* Sets the sentence for an append that failed; expected is the offset that it was to get, or SERVICE_ANYWHERE, and `what`
 * says what became of it. Returns CLOG_FAILED. */
int append_lines_fail(const struct remote *remote, int status, uint64_t expected, const char *what,
                      struct clog_error *err);

#endif
