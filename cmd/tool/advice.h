/* advice: adds the next step to a failure. Servers and the shared modules give the cause, but cannot know clog's
 * commands and options.
 *
 * The user may only have forgotten or mistyped --log or --server. So advice first offers a way to look, names the log
 * in any command that changes it, and says what such a command destroys. */
#ifndef CLOG_CMD_TOOL_ADVICE_H
#define CLOG_CMD_TOOL_ADVICE_H

struct clog_error;
struct target;

/* Extends the sentence with which the named command has failed, unless it already has advice after a semicolon. */
void advice_add(const char *command, const struct target *target, struct clog_error *err);

#endif
