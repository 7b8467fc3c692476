/* fusermount: predicts, without trying, whether this process may mount, by itself or through fusermount3. */
#ifndef CLOG_CMD_DAEMON_FUSERMOUNT_H
#define CLOG_CMD_DAEMON_FUSERMOUNT_H

struct clog_error;

/* Returns 0 if mounting would be permitted, else -EPERM or -EACCES with a message. `served` means that the running
 * clogd's mount covers the folder, so that the folder's own permissions cannot be checked. Blocks. */
int fusermount_check(const char *folder, bool served, bool allow_other, struct clog_error *err);

#endif
