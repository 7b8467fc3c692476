/* reader_notes: shows notes about readers (service/readers/notes.h) to the user of a command. */
#ifndef CLOG_CMD_COMMANDS_READER_NOTES_H
#define CLOG_CMD_COMMANDS_READER_NOTES_H

#include "service/readers/notes.h"

struct json_out;

/* On a terminal, writes a line to stdout for each note, after the prefix. Scripts count the lines in a pipe and treat
 * stderr as a problem, so they get only the urgent notes, as warnings. Returns CLOG_OK, or CLOG_FAILED with
 * a message. */
int reader_notes_print(const struct service_notes *notes, const char *prefix, struct clog_error *err);
/* Adds the fields "reader_notes" and "reader_notes_omitted" to an object. */
void reader_notes_json(struct json_out *json, const struct service_notes *notes);

#endif
