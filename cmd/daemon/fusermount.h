/* fusermount: whether this process may mount, by itself or through fusermount3, told without trying. */
#ifndef CLOG_CMD_DAEMON_FUSERMOUNT_H
#define CLOG_CMD_DAEMON_FUSERMOUNT_H

#include <stdbool.h>

struct clog_error;

/* served: the running clogd has its mount there, which hides the folder. -EPERM or -EACCES, with a sentence. Blocks. */
int fusermount_check(const char *folder, bool served, bool allow_other, struct clog_error *err);

#endif
