/* remote: a command's connection to the servers, on a loop that runs while the command waits for something. */
#ifndef CLOG_CMD_TOOL_REMOTE_H
#define CLOG_CMD_TOOL_REMOTE_H

#include "cmd/tool/early.h"
#include "cmd/tool/nearby.h"
#include "service/readers/readers.h"

#include <stddef.h>
#include <uv.h>

struct client;
struct clog_error;
struct service_key_change;
struct target;

#define REMOTE_CLIENTS_MAX 64u /* connections that one command has */

/* In the caller's memory. */
struct remote {
	uv_loop_t loop;
	struct client *clients[REMOTE_CLIENTS_MAX];
	size_t count;
	struct service *service; /* of the first client */
	uint32_t log;            /* the id of the target's log */
	/* The default log as remote_list got it; without a name if the caller has no right on it. */
	struct service_log listed;
	int status; /* after remote_open: why no server was of use, as client_ready gives it; else 0 */
	char found[NEARBY_SERVERS_SIZE]; /* the servers, if the target has them searched */
	bool kept; /* set by the caller: remote_seek and reader_run also see the records that compaction has kept */
	/* Private. */
	struct early early;
	size_t awaited; /* clients that are not ready yet */
	size_t open;    /* clients that are not closed yet */
	struct clog_error *err;
};

/* Connects so many clients (1 to REMOTE_CLIENTS_MAX), and waits until each knows the state of the log. SIGPIPE is ignored from
 * here on: sockets give it too. Returns CLOG_OK, or another status with a sentence; then nothing is left open.
 * Where nothing listens it keeps trying for CLIENT_DEADLINE_MS, and says so on stderr within a second.
 * If the target `waits`, it keeps trying for as long as no server or no leader answers. */
int remote_open(struct remote *remote, const struct target *target, size_t count, struct clog_error *err);
/* After remote_open has failed: whether it could not connect, and retrying may cure that. */
bool remote_may_connect(const struct remote *remote);
/* The log that the last target of remote_open has named, for messages; "" if it has named none. */
const char *remote_log_name(void);
/* Runs the loop until *done. */
void remote_wait(struct remote *remote, const bool *done);
/* Closes a handle on the loop, and waits until its memory may go. */
void remote_close_handle(struct remote *remote, uv_handle_t *handle);
/* Ends all: what is under way is answered before it returns, and every handle on the loop but the clients' must be closed. */
void remote_close(struct remote *remote);

/* Gives a command to the first client's service, and waits. Returns its status. */
int remote_command(struct remote *remote, struct service_command *command);

/* A read, of which several may be under way. */
struct remote_question {
	struct service_read read;
	struct clog_error cause;
	int status; /* service_read's */
	bool done;
};
/* Begins a read at an offset, or for STREAM and LOCATE at a position; waits for its status; and frees its answer, which is needed after an error too. */
void remote_ask(struct remote *remote, struct remote_question *question, enum service_read_kind kind, uint32_t log,
                uint64_t place, uint32_t size);
/* Begins any read, which the caller has put into the question. */
void remote_begin(struct remote *remote, struct remote_question *question);
int remote_await(struct remote *remote, struct remote_question *question);
void remote_forget(struct remote *remote, struct remote_question *question);
/* Sends what was asked now. Otherwise that happens at the next wait, and the server is idle until then. */
void remote_send(struct remote *remote);

/* Appends a batch to the log, whose id this fills in, and waits for the answer. Returns the service's status. */
int remote_append_batch(struct remote *remote, struct service_target to, const struct service_batch *batch,
                        struct service_append *append);
/* Appends a record to the log, and waits for its offset; attributes may be NULL. Returns the service's status. */
int remote_append(struct remote *remote, uint64_t expected, struct service_bytes value,
                  const struct service_attributes *attributes, uint64_t *offset);
/* Changes a key, and waits. Returns the change's status. */
int remote_change_key(struct remote *remote, struct service_key_change *change);

/* Gives the id of another log. Returns CLOG_OK, or CLOG_FAILED with a sentence. */
int remote_find_log(struct remote *remote, const char *name, uint32_t *id, struct clog_error *err);
/* The target's log as the first client knows it; all zero once it is removed. */
struct service_log remote_log(const struct remote *remote);
/* Whether a question for the leader is worth the wait: the server knows one, or the target has other servers. */
bool remote_may_reach_leader(const struct remote *remote, const struct target *target);
/* The offset at which the target's log ends: by the leader or, without one, as far as the server knows. */
uint64_t remote_end(struct remote *remote, const struct target *target);
/* Whether the server withholds the target's log, so that it is all zero, too. It may have to ask an older server. */
bool remote_withholds_log(struct remote *remote);
/* Fails with the server's denial if so, for a command that would take the log for empty. Else CLOG_OK. */
int remote_check_log(struct remote *remote, struct clog_error *err);
/* Says on stderr that the server withholds this part, if it does. */
void remote_say_withheld(const struct remote *remote, enum service_withheld part);
/* Whether another cluster has taken the place of the one that was opened. */
bool remote_replaced(const struct remote *remote);
/* Fetches the logs on which the caller has some right, no older than the call: service_log_next lists them then, and the
 * default log in any case. Returns CLOG_OK, or CLOG_FAILED with a sentence. */
int remote_list(struct remote *remote, struct clog_error *err);
/* Likewise fetches the ends and the readers of the target's log, and gives the one with the name unless that is NULL. */
int remote_reader(struct remote *remote, const char *name, struct service_reader *reader, struct clog_error *err);
/* Likewise gives the offset of the log's first record at or after a time, or its end. */
int remote_seek(struct remote *remote, uint64_t time_ns, uint64_t *offset, struct clog_error *err);

/* Warns on stderr if a trim may have cut a range that begins at since_ns; `offset` is what a seek has found. */
void remote_warn_of_cut(const struct service_log *log, bool kept, uint64_t since_ns, uint64_t offset);

/* Sets a sentence for a call that failed: what became of it ("nothing was appended"), why, and what the server said.
 * Returns CLOG_FAILED. */
int remote_fail(const struct remote *remote, int status, const char *what, struct clog_error *err);
/* The same for a change to a log or a reader. */
int remote_explain(struct remote *remote, const struct service_command *command, int status, struct clog_error *err);
/* The same, beginning with `what` ("cannot create the log"), for a command that is one of several changes. */
int remote_explain_as(struct remote *remote, const struct service_command *command, int status, const char *what,
                      struct clog_error *err);
/* What a status of the service means, in words. Static, or strerror's. */
const char *remote_meaning(int status);

#endif
