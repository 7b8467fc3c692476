/* open_files: clogd's limit on open files, and the descriptors that it reserves. */
#ifndef CLOG_CMD_DAEMON_OPEN_FILES_H
#define CLOG_CMD_DAEMON_OPEN_FILES_H

/* Raises the limit on open files to its maximum, and reserves the last descriptors for the log and for connections to
 * other members. If the limit is too low for that, logs a warning; clogd then works until descriptors run out. */
void open_files_prepare(void);

#endif
