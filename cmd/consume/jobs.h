/* jobs: the loop of clog read --exec. It runs a command for each record of a reader. It either holds the reader
 * exclusively, or takes single records from its work queue. Under a hold it commits acknowledgements in batches, and
 * with takes one by one. */
#ifndef CLOG_CMD_CONSUME_JOBS_H
#define CLOG_CMD_CONSUME_JOBS_H

#include "cmd/consume/consume.h"
#include "cmd/tool/target.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <signal.h>

struct client_consumer;
struct handlers;
struct remote;

#define JOBS_LOOK_MS 200         /* how often a wait is interrupted to check for a signal and for the end */
#define JOBS_NEED_TAKES (-EXDEV) /* from client_consumer_next: stop holding the reader, and use takes */

/* A command's answer for a record. This process has to remember it because the cluster has not stored it. */
struct jobs_answer {
	uint64_t offset;
	uint64_t attempt; /* the number of the next attempt; 0: there is no answer */
	struct service_word word;
	uint64_t until_ms; /* when the pause that the answer asked for ends */
};

/* A reader that is being consumed. */
struct jobs_source {
	const struct consume_options *options;
	const struct target *target;
	struct handlers *handlers; /* used only if there is a command to run */
	struct remote *remote;
	struct service_log log;           /* as of the start */
	struct service_reader reader;     /* as of the start */
	uint64_t end;                     /* the first offset that is not consumed */
	struct client_consumer *consumer; /* holds the reader; NULL: records come by takes */
	struct target dead_letter;
	const volatile sig_atomic_t *stop_signal;
	struct clog_error *err;
	int error;        /* why no more records come: a negative errno or JOBS_NEED_TAKES; 0 at the normal end */
	bool begun;       /* a record has arrived during this call of jobs_run */
	bool lacks_takes; /* the cluster has refused takes, so stay with a hold */
	bool warned_early;         /* jobs_warn_if_early has printed its warning */
	struct jobs_answer answer; /* the last answer under a hold, for the next call of jobs_run */
};

/* Checks that the dead-letter log exists, may be written, and is not the log being read. Returns CLOG_OK, or an exit
 * status with a message. */
int jobs_check_dead_letter(const struct jobs_source *source);
/* Calls client_consumer_next, reports trimmed records on stderr, and stores a final error in source->error. */
int jobs_next_held(struct jobs_source *source, int timeout_ms, struct service_read *read);
/* Warns on stderr, once, if a worker would have had to wait for the record that jobs_next_held has just given. */
void jobs_warn_if_early(struct jobs_source *source);
/* Runs commands until the end, a signal, a failure or source->error, and waits for those still running. Returns
 * CLOG_OK, even if source->error is set, or an exit status with a message. */
int jobs_run(struct jobs_source *source);

#endif
