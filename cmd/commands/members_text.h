/* members_text: the members of a cluster, as a server knows them, and changes of them by it. */
#ifndef CLOG_CMD_COMMANDS_MEMBERS_TEXT_H
#define CLOG_CMD_COMMANDS_MEMBERS_TEXT_H

#include "base/json_out/json_out.h"
#include "service/service.h"

struct clog_error;
struct remote;
struct target;

#define MEMBERS_TEXT_COLUMNS 8u
#define MEMBERS_TEXT_CELL_SIZE 272u /* bytes of the longest name or field, including the NUL */

/* Each member's name, and its fields in the order of enum service_member_field; "-" for an unknown one. */
struct members_text {
	char rows[SERVICE_MEMBERS_MAX][MEMBERS_TEXT_COLUMNS][MEMBERS_TEXT_CELL_SIZE];
	size_t count;
};

/* For a list without members. */
#define MEMBERS_TEXT_UNJOINED                                                                                          \
	"this member has not joined a cluster yet; check that the members in its 'join' setting are running and "      \
	"reachable"

/* Print the members, a line for each, as JSON or behind a line of titles. The first two do not flush the output. */
int members_text_write(const struct members_text *table, bool json, struct clog_error *err);
int members_text_print(struct remote *remote, struct clog_error *err);
int members_text_list(const struct target *target, bool json, struct clog_error *err);
/* Adds the array "members". */
void members_text_array(struct json_out *json, struct remote *remote);
/* Changes a member: role is one's name, "leader", or NULL to remove it. Waits until it is done. */
int members_text_change(const struct target *target, const char *name, const char *role, struct clog_error *err);
/* Sets a sentence for a change of a member that failed with a status; has is the role it has, NULL: not known. False: there is
 * none for that status. */
bool members_text_explain(struct service *service, const struct service_command *command, const char *name,
                          const char *has, int status, struct clog_error *err);
/* Makes the command that gives a member this role, or "leader"; NULL removes it. */
void members_text_set_up(struct service_command *command, const char *role);

#endif
