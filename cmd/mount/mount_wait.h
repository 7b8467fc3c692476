/* mount_wait: how long clog mount waits for its first server.
 *
 * A person gets an error after 10 s. At boot the servers may be minutes away, and a failure would let the units that
 * are ordered after the mount start without it. So under systemd the wait goes on until it is stopped, unless the
 * servers refuse the client. */
#ifndef CLOG_CMD_MOUNT_MOUNT_WAIT_H
#define CLOG_CMD_MOUNT_MOUNT_WAIT_H

/* Whether systemd waits for this process: as a service that reports its readiness, or as part of a mount unit. */
bool mount_wait_is_usual(void);
/* Tells systemd why the mount is waiting, and extends its start timeout by enough for another attempt to connect. */
void mount_wait_report(const char *reason);

#endif
