/* progress: a line on stderr that shows the progress of a long operation. It appears only on a terminal, and only while
 * clog is in the foreground. */
#ifndef CLOG_CMD_TOOL_PROGRESS_H
#define CLOG_CMD_TOOL_PROGRESS_H

#include <stdint.h>

/* Begins an operation or its next stage. `what` is a static label; `records` is the expected total, or 0 if unknown. */
void progress_begin(const char *what, uint64_t records);
/* Adds to the counts, and redraws the line at most five times a second. Cheap enough to call for each record. */
void progress_add(uint64_t records, uint64_t bytes);
/* Erases the line; call it before printing anything else. progress_add draws it again. */
void progress_erase(void);
/* Erases the line, and stops drawing it. */
void progress_end(void);

#endif
