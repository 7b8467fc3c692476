/* append_whole: all lines of an input as one batch, which one id can cover (service/ids.h). */
#ifndef CLOG_CMD_APPEND_APPEND_WHOLE_H
#define CLOG_CMD_APPEND_APPEND_WHOLE_H

#include "cmd/append/append_lines.h"

struct service_builder;

#define APPEND_WHOLE_EMPTY                                                                                             \
	"nothing was appended: %s is empty; give it some data, as in 'echo hello | clog append --log LOG'"
#define APPEND_WHOLE_SIZE_MAX (2U << 20) /* bytes of the input; a message must also hold what the records become */
#define APPEND_WHOLE_COUNT_MAX 65536U    /* lines */
#define APPEND_WHOLE_TOO_LARGE                                                                                         \
	"the input is too large for one id (under 2 MiB and at most 65,536 lines); split it, and give each piece an "  \
	"id"

/* Reads the input to its end, and adds a record for each line to the builder. Of the options it follows `json`,
 * `ends_lines` and `attributes`. Returns CLOG_OK, or CLOG_FAILED with a sentence, also for an input without lines. */
int append_whole_read(struct input *input, const struct append_lines_options *options, struct service_builder *builder,
                      struct clog_error *err);

#endif
