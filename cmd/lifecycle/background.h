/* background: leaving the caller once the process serves, as mount(8) expects of the program of a filesystem. */
#ifndef CLOG_CMD_LIFECYCLE_BACKGROUND_H
#define CLOG_CMD_LIFECYCLE_BACKGROUND_H

struct clog_error;

#define BACKGROUND_FAILED 32 /* mount(8)'s exit status for a mount that failed */

/* Forks, and returns only in the child, unless the fork fails. An error comes with its sentence. The parent exits with
 * 0 at background_ready, or with BACKGROUND_FAILED if the child ends first. The child works in /, keeps no descriptor
 * above stderr but *kept (-1: none), whose number may change, and sends its events to the journal; without a journal
 * they are dropped. Call it before any thread starts. */
int background_begin(int *kept, struct clog_error *err);
/* The same for clogd --background. The child keeps its working directory, its descriptors and stderr. At
 * background_ready the parent prints the child's id; if the child ends first, the parent exits with its status. */
int background_begin_member(struct clog_error *err);
/* Leaves the caller's session, stdin and stdout, and lets the parent exit. After background_begin, stderr is the
 * journal from here on. Does nothing in a process that runs in the foreground, or the second time. */
void background_ready(void);

#endif
