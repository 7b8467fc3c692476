/* advice: adds the next step to a failure, by the name of its cause (base/error/refusals.def). Servers and the shared
 * modules give the cause, but cannot know clog's commands and options. */
#ifndef CLOG_CMD_TOOL_ADVICE_H
#define CLOG_CMD_TOOL_ADVICE_H

struct clog_error;

/* Extends the sentence with which a command has failed, unless it has advice already or its cause has no name. */
void advice_add(struct clog_error *err);

#endif
