/* members_text: the members of a cluster, as a server knows them, and changes of them by it. */
#ifndef CLOG_CMD_COMMANDS_MEMBERS_TEXT_H
#define CLOG_CMD_COMMANDS_MEMBERS_TEXT_H

#include "base/json_out/json_out.h"
#include "service/service.h"

#include <stdbool.h>

struct clog_error;
struct remote;
struct target;

#define MEMBERS_TEXT_COLUMNS 8u
#define MEMBERS_TEXT_FORMAT "%-16s %-24s %-8s %-12s %12s %8s  %-15s  %s\n"
#define MEMBERS_TEXT_TITLES "NAME", "ADDRESS", "ROLE", "STATE", "MATCH", "LAG", "ID", "VERSION"

/* Print the members, a line for each, behind a line of titles. The first by output_print. */
int members_text_print(struct remote *remote, struct clog_error *err);
int members_text_list(const struct target *target, bool json, struct clog_error *err);
/* Adds a member's fields to an open object, from the columns of its line; "-" becomes null. */
void members_text_json(struct json_out *json, const char *const columns[MEMBERS_TEXT_COLUMNS]);
/* Adds the array "members". */
void members_text_array(struct json_out *json, struct remote *remote);
/* Changes a member: role is one's name, "leader", or NULL to remove it. Waits until it is done. */
int members_text_change(const struct target *target, const char *name, const char *role, struct clog_error *err);
/* Sets a sentence for a change of a member that failed with a status; has is the role it has, NULL: not known. False: there is
 * none for that status. */
bool members_text_explain(const char *name, const char *has, enum service_command_kind kind, int status,
                          struct clog_error *err);

#endif
