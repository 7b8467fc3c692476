/* private: declarations that the files of lib/ share. */
#ifndef CLOG_CLIENT_LIB_PRIVATE_H
#define CLOG_CLIENT_LIB_PRIVATE_H

#include "client/client.h"
#include "client/lib/clog.h"
#include "service/readers/readers.h"

#include <signal.h>
#include <uv.h>

struct clog_log {
	uv_loop_t loop;
	uv_timer_t timer;
	struct client *client;
	struct service *service;
	uint32_t id;
	struct service_read read; /* the last read; the caller may still be using its bytes */
	bool read_open;
	/* The attributes of the last record returned: encoded, and decoded once the caller asks for them. */
	struct service_bytes encoded;
	struct clog_attributes attributes;
	struct clog_header headers[CLOG_HEADERS_MAX];
	bool done, late;
	int status;
	struct clog_error cause; /* of the last call; all zero if it has succeeded */
};

/* Hides the SIGPIPE of a closed connection from the application. A library call blocks the signal in its thread, and
 * discards one that arrives meanwhile, unless one was already pending (`waited`). */
struct signals {
	sigset_t before;
	bool waited;
};

void lib_begin_signals(struct signals *signals);
void lib_end_signals(const struct signals *signals);
/* Every library call runs between these two. lib_leave returns `status`. */
void lib_enter(struct clog_log *log, struct signals *signals);
int lib_leave(struct clog_log *log, const struct signals *signals, int status);
/* Between lib_enter and lib_leave: runs the loop until log->done is set. */
void lib_wait(struct clog_log *log);
/* Between lib_enter and lib_leave: reads into log->read, whose bytes stay valid until the next library call. */
int lib_read(struct clog_log *log, const struct service_read *read);
/* Convert the caller's bytes and attributes to the service's types, without copying. A size over 32 bits is capped, so
 * it is still refused. lib_attributes fails with -EINVAL for invalid flags, or -E2BIG. */
struct service_bytes lib_bytes(struct clog_bytes bytes);
int lib_attributes(struct service_attributes *attributes, const struct clog_attributes *from);
/* Fills in the caller's struct clog_record, and remembers the record's borrowed attributes for clog_read_attributes. */
void lib_give(struct clog_log *log, const struct service_record *found, const void *data, struct clog_record *record);
/* Performs one append as a complete library call, including lib_enter and lib_leave. */
int lib_append(struct clog_log *log, struct service_target to, const struct service_batch *batch,
               struct service_append *append);
/* Performs one command as a complete library call, including lib_enter and lib_leave. */
int lib_command(struct clog_log *log, struct service_command *command);
/* Looks up a log's reader by name, as a complete library call. -ENOENT if it does not exist. */
int lib_find_reader(struct clog_log *log, const char *name, struct service_reader *reader);
static inline void lib_forget_cause(struct clog_log *log)
{
	log->cause.code = 0;
	log->cause.refusal = REFUSAL_NONE;
	log->cause.text[0] = '\0';
}
/* Set the cause of a failed call: to what the client has heard; and to what is known of a command, if that is more. */
void lib_take_cause(struct clog_log *log, int status);
void lib_explain(struct clog_log *log, const struct service_command *command, int status);
/* Closes a log on which a reader or worker failed to open. Copies the message to `sentence` unless it is NULL. */
void lib_give_up(struct clog_log *log, int status, char sentence[CLOG_SENTENCE_SIZE]);

#endif
