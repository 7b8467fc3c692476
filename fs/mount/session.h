/* The session with the kernel, from the mount to its end. */
#ifndef CLOG_FS_MOUNT_SESSION_H
#define CLOG_FS_MOUNT_SESSION_H

struct fs;


/* One more, or one fewer, request waits for the service. */
void session_wait(struct fs *fs);
void session_answered(struct fs *fs);
/* Takes nothing more from the kernel. The request at hand stays as it is, so that what is borrowed from it stays
 * valid. */
void session_stall(struct fs *fs);
void session_resume(struct fs *fs);
/* Looks now and then at the requests that wait. */
void session_look(struct fs *fs);
/* Lets those go on that have waited for a late change (late.h), once the present callback has returned. */
void session_resume_soon(struct fs *fs);

#endif
