/* jobs: the loop of clog read --exec. It runs a command for each record of a reader, which it holds or takes records
 * from. */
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

#define JOBS_LOOK_MS 200         /* how often a wait is interrupted, to look for a signal and for the end */
#define JOBS_NEED_TAKES (-EXDEV) /* ends a hold, as client_consumer_next gives it */

/* A command's answer for a record, which this process has to remember because the cluster does not. */
struct jobs_answer {
	uint64_t offset;
	uint64_t attempt; /* the one that comes next; 0: there is no answer */
	struct service_word word;
	uint64_t until_ms; /* the end of the word's pause */
};

/* A reader that is being consumed. */
struct jobs_source {
	const struct consume_options *options;
	const struct target *target;
	struct handlers *handlers; /* with a command */
	struct remote *remote;
	struct service_log log;           /* as it was at the start */
	struct service_reader reader;     /* likewise */
	uint64_t end;                     /* records from here on are left alone */
	struct client_consumer *consumer; /* NULL: records come by takes */
	struct target dead_letter;
	const volatile sig_atomic_t *stop_signal;
	struct clog_error *err;
	int error;                 /* why no more records come; 0 at the end; JOBS_NEED_TAKES */
	bool begun;                /* a record has come, in this call of jobs_run */
	bool lacks_takes;          /* the cluster has refused them */
	struct jobs_answer answer; /* the last one under a hold, for the next call of jobs_run */
};

/* Refuses a dead-letter log that is missing, forbidden or the reader's own. Returns CLOG_OK, or a status with a
 * sentence. */
int jobs_check_dead_letter(const struct jobs_source *source);
/* Gives the consumer's next record, and reports trims on stderr. As client_consumer_next; sets error. */
int jobs_next_held(struct jobs_source *source, int timeout_ms, struct service_read *read);
/* Runs until the end, a signal, a failure or the source's error, and then until all commands have ended. Returns
 * CLOG_OK, also after the source's error, or a status with a sentence. */
int jobs_run(struct jobs_source *source);

#endif
