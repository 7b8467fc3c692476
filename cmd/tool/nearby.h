/* nearby: uses /proc to find a server on this machine for a command that names none. All calls block. */
#ifndef CLOG_CMD_TOOL_NEARBY_H
#define CLOG_CMD_TOOL_NEARBY_H

struct clog_error;

#define NEARBY_SERVERS_SIZE 1200u /* bytes of a list of LOCAL_MEMBERS_MAX local addresses */

/* Writes the comma-separated addresses of the trusted members on this machine, and returns their number. Writes the
 * default TARGET_SERVERS instead if no member is running or starting, or if a trusted user's server listens at that
 * address and is not a member with TLS. Returns 0 if members are still starting: call it again. */
unsigned nearby_servers(char servers[NEARBY_SERVERS_SIZE]);
/* Fills *err with the reason why no server was found on this machine. */
void nearby_explain(struct clog_error *err);
/* Whether something listens at TARGET_SERVERS, or that cannot be told. */
bool nearby_port_is_open(void);

#endif
