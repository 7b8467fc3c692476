/* background: detaches from the caller once the process is ready, as mount(8) expects of a filesystem's program. */
#ifndef CLOG_CMD_LIFECYCLE_BACKGROUND_H
#define CLOG_CMD_LIFECYCLE_BACKGROUND_H

struct clog_error;

#define BACKGROUND_FAILED 32 /* mount(8)'s exit status for a mount that failed */

/* Forks, and returns only in the child, or with an error and a message. The parent exits with 0 at background_ready, or
 * with BACKGROUND_FAILED if the child ends first. The child changes to /, and closes all descriptors above stderr
 * except *kept (-1: none), which it may renumber. It sends its events to the journal, or drops them if there is none.
 * Call this before any thread starts. */
int background_begin(int *kept, struct clog_error *err);
/* As background_begin, for clogd --background. The child keeps its working directory, its descriptors and stderr. At
 * background_ready the parent prints the child's pid; if the child ends first, the parent exits with its status. */
int background_begin_member(struct clog_error *err);
/* Detaches from the caller's session, stdin and stdout, and lets the parent exit. After background_begin, it also
 * redirects stderr to the journal. Does nothing in a foreground process, or when called again. */
void background_ready(void);

#endif
