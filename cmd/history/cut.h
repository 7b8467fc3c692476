/* cut: reads the records of one file of history from the cluster. The log alone decides where the file ends. */
#ifndef CLOG_CMD_HISTORY_CUT_H
#define CLOG_CMD_HISTORY_CUT_H

#include "cmd/history/history_file.h"

struct remote;

#define CUT_SPAN_VARIABLE "CLOG_TEST_HISTORY_SPAN" /* only for tests: replaces HISTORY_FILE_SPAN, in bytes */

/* Zero it, and call history_writer_finish in the end. */
struct cut {
	struct history_writer writer;
	bool is_finished; /* the file is full, or the next record is of another day */
};

/* Begins a file in the writer, and adds the records of the remote's log from `offset` on, until the file is finished or
 * has reached `end`. Returns 0, or the error of a read, for remote_fail. The writer then has the records before it. */
int cut_file(struct cut *cut, struct remote *remote, uint64_t cluster, uint64_t offset, uint64_t end);

#endif
