/* renew: the certificates of a member that other members do not know: nobody else looks at their files. */
#ifndef CLOG_CMD_DAEMON_RENEW_H
#define CLOG_CMD_DAEMON_RENEW_H

#include <stdint.h>

struct tls_context;

/* Takes what the folder's files have now in place of *tls, if it is for the same member; else that stays, and an event says
 * why. *stamp is tls_folder_stamp's from before, kept by the caller. Blocks. */
void renew(struct tls_context **tls, const char *folder, uint64_t *stamp);
/* The same if the files have changed since the stamp, or were refused: to be called every few seconds. */
void renew_look(struct tls_context **tls, const char *folder, uint64_t *stamp);

#endif
