/* open_files: how many files clogd may open, and who may take them. */
#ifndef CLOG_CMD_DAEMON_OPEN_FILES_H
#define CLOG_CMD_DAEMON_OPEN_FILES_H

/* Raises the limit as far as it may be, and keeps the last descriptors for the log and the connections with other
 * members. Where there are too few for that, an event says so, and clogd works as long as they last. */
void open_files_prepare(void);

#endif
