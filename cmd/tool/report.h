/* report: the line on stderr with which a command confirms a change. It is printed only for people, because scripts and
 * cron treat any output on stderr as a problem. */
#ifndef CLOG_CMD_TOOL_REPORT_H
#define CLOG_CMD_TOOL_REPORT_H

#include "cmd/tool/remote.h"
#include "service/topics/topics.h"

/* Set by --quiet. The functions below then print nothing. */
extern bool report_quiet;

/* Prints one line, as clog_say does. */
void report_change(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Confirms a successful command on a log or a reader. `before` is the log as it was before the command. */
void report_command(const struct remote *remote, const struct service_command *command,
                    const struct service_log *before);
/* Confirms a successful change to a topic or a group. After a change of retention, `first` is the topic's first
 * partition, or has an empty name if that is unknown. */
void report_request(const struct service_topic_request *request, const struct service_log *first);
/* Reports a change of a member. `role` is a role's name, "leader", or NULL if the member was removed. */
void report_member(const char *name, const char *role);

#define REPORT_LIMITS_SIZE 96u
/* Formats the limits that are set, each after a blank: " bytes=50MiB age=7d" with `units`, and otherwise in bytes and
 * seconds, for scripts. Returns text. */
const char *report_limits(uint64_t bytes, uint64_t time_ns, uint64_t cap, bool units, char text[REPORT_LIMITS_SIZE]);

#endif
