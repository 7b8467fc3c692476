/* topic_text: carries out a request about topics or groups, and prints its answer. */
#ifndef CLOG_CMD_COMMANDS_TOPIC_TEXT_H
#define CLOG_CMD_COMMANDS_TOPIC_TEXT_H

#include "cmd/tool/topics.h"

/* Runs the request and prints its answer; a change prints nothing to stdout. With `json`, a list prints a line for each
 * row, and anything else a single line. Returns an exit status. */
int topic_text_run(const struct target *target, const struct service_topic_request *request, bool json,
                   struct clog_error *err);

#endif
