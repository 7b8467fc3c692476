/* private: what the files of lib/ share. */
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
	struct service_read read; /* the last one, whose bytes the caller may still look at */
	bool read_open;
	/* The attributes of the last record that the caller got; and the same decoded, once it asks. */
	struct service_bytes encoded;
	struct clog_attributes attributes;
	struct clog_header headers[CLOG_HEADERS_MAX];
	bool done, late;
	int status;
	char sentence[CLOG_SENTENCE_SIZE];
};

/* A connection that is gone gives SIGPIPE, of which the process shall not know. It is kept from this thread during a
 * call, and what came then is taken off, unless one waited before. */
struct signals {
	sigset_t before;
	bool waited;
};

void lib_begin_signals(struct signals *signals);
void lib_end_signals(const struct signals *signals);
/* Begins a call; ends it, and gives its status. */
void lib_enter(struct clog_log *log, struct signals *signals);
int lib_leave(struct clog_log *log, const struct signals *signals, int status);
/* Within a call: runs the loop until log->done. */
void lib_wait(struct clog_log *log);
/* Within a call: reads into log->read, whose bytes stay until the next call. */
int lib_read(struct clog_log *log, const struct service_read *read);
/* Borrow the caller's bytes and attributes. A size that does not fit stays too large. -EINVAL (the flags), -E2BIG. */
struct service_bytes lib_bytes(struct clog_bytes bytes);
int lib_attributes(struct service_attributes *attributes, const struct clog_attributes *from);
/* Describes a record for the caller, and remembers its attributes, which stay borrowed. */
void lib_give(struct clog_log *log, const struct service_record *found, const void *data, struct clog_record *record);
/* A whole call that is one append. */
int lib_append(struct clog_log *log, uint64_t expected, const struct service_batch *batch, uint64_t *first_offset);
/* A whole call that is one command. */
int lib_command(struct clog_log *log, struct service_command *command);
/* A whole call that gives a log's reader: -ENOENT. */
int lib_find_reader(struct clog_log *log, const char *name, struct service_reader *reader);
/* Closes a log on which a reader or worker could not be opened, and gives the reason, unless sentence is NULL. */
void lib_give_up(struct clog_log *log, int status, char sentence[CLOG_SENTENCE_SIZE]);

#endif
