/* Sets up a work queue from a log, a reader and a dead-letter log, for `clog queue create`.
 *
 * The cluster knows no queues, so this takes several commands, in this order: the log, the reader, `keep`, the
 * retention, the dead-letter log, the delivery. After each of them, no job can be lost. The delivery comes last, so a
 * reader that has one is complete and stays as it is, while a second run continues with an unused reader that has none.
 * A second run never sets the retention, because it cannot know who created the log; it only reports a missing one.
 *
 * docs/reference/clog.md says what happens to each part that exists already. */
#ifndef CLOG_CMD_QUEUE_QUEUE_SETUP_H
#define CLOG_CMD_QUEUE_QUEUE_SETUP_H

#include "cmd/tool/remote.h"
#include "service/text/retention.h"

#define QUEUE_SETUP_READER "workers" /* the reader's default name */

/* The queue that the user asks for. All names and settings must be valid. */
struct queue_plan {
	const char *log;
	const char *reader; /* NULL: QUEUE_SETUP_READER, unless the log has another queue instead */
	bool keep;
	struct retention retention;              /* its cap is 0 for none, never SERVICE_CAP_NONE */
	struct service_delivery delivery;        /* without the id of the dead-letter log */
	char dead_letter[SERVICE_LOG_NAME_SIZE]; /* empty: none */
};

/* Creates the missing parts of the queue. Then the remote's log is the queue's, and *reader is its reader as the
 * cluster has it. Returns CLOG_OK, or CLOG_FAILED with a message, which names the steps that remain. */
int queue_setup(struct remote *remote, const struct queue_plan *plan, struct service_reader *reader,
                struct clog_error *err);

#endif
