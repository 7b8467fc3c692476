/* local_spools: the spools of this machine's `clog mount`s, of which no server knows. */
#ifndef CLOG_CMD_COMMANDS_LOCAL_SPOOLS_H
#define CLOG_CMD_COMMANDS_LOCAL_SPOOLS_H

#define LOCAL_SPOOLS_WAIT_MS 500    /* for the next line, since a mount may hang */
#define LOCAL_SPOOLS_MOUNTS_MAX 64U /* that are asked */
#define LOCAL_SPOOLS_SIZE 16384U    /* bytes of their lines, with the NUL */

/* Returns the lines of status/spool of each such mount that this user may observe, as "spool: MOUNT: SENTENCE". The
 * text is static. Blocks, and reads the mounts in child processes. */
const char *local_spools(void);

#endif
