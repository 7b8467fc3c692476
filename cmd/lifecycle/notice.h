/* notice: lets a process tell `clogd --reload` why its hand-over does not begin.
 *
 * The request is a signal, which has no answer. So the command listens on an abstract socket that is named for the
 * process. Any user can take such a name or connect to it, so each side checks the other's credentials. */
#ifndef CLOG_CMD_LIFECYCLE_NOTICE_H
#define CLOG_CMD_LIFECYCLE_NOTICE_H

#include <stddef.h>
#include <sys/types.h>

#define NOTICE_REFUSED "refused: " /* begins the text if the hand-over will not begin later, either */

/* Sends a text about this process, if a process of the same user listens. Never waits. */
void notice_send(const char *text);
/* Returns a descriptor that becomes readable when that process sends a text, or -1. The caller closes it. */
int notice_listen(pid_t process);
/* Takes the next text of that process, cut to fit, if there is one. */
bool notice_receive(int listener, pid_t process, char *text, size_t size);

#endif
