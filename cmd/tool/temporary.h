/* temporary: files in $TMPDIR or /tmp that have no names, so that they vanish with the process. */
#ifndef CLOG_CMD_TOOL_TEMPORARY_H
#define CLOG_CMD_TOOL_TEMPORARY_H

#include <stdio.h>

/* Their folder, for messages. */
const char *temporary_folder(void);
/* Creates one for reading and writing. Returns NULL and sets errno on failure. */
FILE *temporary_create(void);

#endif
