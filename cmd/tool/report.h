/* report: the line on stderr in which a command says what it has changed. Only people get it: scripts and cron take
 * anything on stderr for a complaint. */
#ifndef CLOG_CMD_TOOL_REPORT_H
#define CLOG_CMD_TOOL_REPORT_H

#include "cmd/tool/remote.h"
#include "service/topics/topics.h"

/* Set by --quiet. The functions below then print nothing. */
extern bool report_quiet;

/* Prints one line, as clog_say does. */
void report_change(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Reports a command about a log or a reader that has succeeded. `before` is the log as it was before the command. */
void report_command(const struct remote *remote, const struct service_command *command,
                    const struct service_log *before);
/* Reports a change of a topic or a group that has succeeded. `first` is the topic's first partition after a change of
 * its retention, and has no name if it is not known. */
void report_request(const struct service_topic_request *request, const struct service_log *first);
/* Reports a change of a member. `role` is a role's name, "leader", or NULL if the member was removed. */
void report_member(const char *name, const char *role);

#define REPORT_LIMITS_SIZE 96u
/* Writes the limits that are set, each after a blank: " bytes=50MiB age=7d" with `units`, and otherwise in bytes and
 * seconds, for scripts. Returns text. */
const char *report_limits(uint64_t bytes, uint64_t time_ns, uint64_t cap, bool units, char text[REPORT_LIMITS_SIZE]);

#endif
