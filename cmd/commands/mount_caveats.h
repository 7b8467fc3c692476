/* mount_caveats: tells the user of `clog status` and `clog cluster raise` in which mounts flock(2) does not lock for
 * the cluster. The command's target must have `with_mounts`. */
#ifndef CLOG_CMD_COMMANDS_MOUNT_CAVEATS_H
#define CLOG_CMD_COMMANDS_MOUNT_CAVEATS_H

#include <stdint.h>
#include <stdio.h>

struct remote;

/* Writes a line for each such mount while the cluster is at this level: "NAME: SENTENCE". A member that is too old to
 * report its mounts gets one line for all of them. */
void mount_caveats_print(struct remote *remote, uint64_t level, FILE *stream);
/* The same as warnings on stderr. Scripts treat those as a problem, so only people get the lines that follow from the
 * cluster's level or a member's version: an operator chooses these, and `clog status` shows them anyway. */
void mount_caveats_warn(struct remote *remote, uint64_t level);

#endif
