/* topic_text: carries out a request about topics or groups, and prints its answer. */
#ifndef CLOG_CMD_COMMANDS_TOPIC_TEXT_H
#define CLOG_CMD_COMMANDS_TOPIC_TEXT_H

#include "cmd/tool/topics.h"

/* A change prints nothing. With json a list prints a line for each row, and anything else one line. Returns a status of
 * clog.h. */
int topic_text_run(const struct target *target, const struct service_topic_request *request, bool json,
                   struct clog_error *err);

#endif
