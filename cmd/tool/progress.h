/* progress: a line on stderr that shows how far a long job is. Only on a terminal, and only while clog is in its
 * foreground. */
#ifndef CLOG_CMD_TOOL_PROGRESS_H
#define CLOG_CMD_TOOL_PROGRESS_H

#include <stdint.h>

/* Begins a job, or its next stage. what is static; records is how many are expected, 0 if that is not known. */
void progress_begin(const char *what, uint64_t records);
/* Counts what was done, and draws the line at most five times a second. Cheap enough for each record. */
void progress_add(uint64_t records, uint64_t bytes);
/* Erases the line, before anything else is printed. progress_add draws it again. */
void progress_erase(void);
/* Erases it for good. */
void progress_end(void);

#endif
