/* nearby: the server that a command uses when none is named, from what /proc shows of this machine. All calls block. */
#ifndef CLOG_CMD_TOOL_NEARBY_H
#define CLOG_CMD_TOOL_NEARBY_H

#include <stdbool.h>

struct clog_error;

#define NEARBY_SERVERS_SIZE 1200u /* bytes of a list of LOCAL_MEMBERS_MAX local addresses */

/* Gives the addresses of the trusted members that run here, with commas between them, and returns how many there are.
 * It gives TARGET_SERVERS instead if none runs or is starting, or if a trusted user's server listens there and is not a
 * member under TLS. 0: members are only starting, so ask again. */
unsigned nearby_servers(char servers[NEARBY_SERVERS_SIZE]);
/* Sets the sentence for a search that found nothing. */
void nearby_explain(struct clog_error *err);

#endif
