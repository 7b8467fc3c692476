/* client: the log over the network, by gRPC (docs/reference/grpc.md), behind the interface that a member serves here
 * (service/service.h): what works on a member's log works on it from elsewhere.
 *
 * It is given some addresses, finds the others by asking, appends at the leader and reads from all in turn. It keeps a
 * session, under which what it sends again after a connection broke or a leader died is appended once. A record that it
 * has appended, or read, it can read from then on, whichever member it asks.
 *
 * Everything happens on the loop's thread.
 *
 * Commands are repeated until a member answers, except for a transfer of leadership. With TLS, a server must present
 * a member's certificate from the client's CA and cluster. */
#ifndef CLOG_CLIENT_CLIENT_H
#define CLOG_CLIENT_CLIENT_H

#include "base/error/error.h"
#include "service/attributes.h"

#include <stddef.h>
#include <stdint.h>

struct clog_error;
struct client;
struct service_notes;
struct service;
struct service_command;
struct service_log;
struct service_reader;
struct service_record;
struct service_setting;
struct service_state;
struct service_topic_request;
struct tls_expiry;
struct uv_loop_s;

#define CLIENT_SERVERS_MAX 16u    /* addresses in options, and members */
#define CLIENT_DEADLINE_MS 10000u /* default */
#define CLIENT_PORT "8400"        /* of a server that is named without one */
/* Before a list of servers: a token may go to these without TLS. It goes to no member that the list does not name. */
#define CLIENT_PLAINTEXT "plaintext://"

/* What -EREMCHG means. */
#define CLIENT_REPLACED_SENTENCE                                                                                       \
	"the cluster was replaced by a restore or recovery, so its offsets may now refer to different records"

/* How soon the client learns of others' appends; as WatchRequest.Pace. */
enum client_pace {
	CLIENT_EAGER,     /* at once */
	CLIENT_FOLLOWING, /* at once for the log that the options name, or else the default one */
	CLIENT_QUIET,     /* within a second */
	CLIENT_ADAPTIVE, /* at once; but within 250 ms at a crowded server, when the service has been unused for 10 s */
};

struct client_options {
	const char *servers;    /* HOST:PORT[,HOST:PORT...]: where to begin; or local ones (base/channel/local.h) */
	const char *tls_folder; /* ca.pem, and cert.pem and key.pem where they are there; NULL: no TLS */
	const char
		*token_file; /* with a token in its first line, which others may not read (0600 or less); NULL: none */
	const char *traceparent; /* of the span that calls are made for (W3C); NULL or none: there is no such span */
	uint32_t deadline_ms;    /* in which an append, a read or a command is answered; 0: CLIENT_DEADLINE_MS */
	const char *log;         /* the name of a log to watch besides the default one; NULL: none */
	bool all_logs;           /* watch all on which the caller has some right */
	bool with_mounts;        /* ask for client_local_mounts */
	bool with_notes;         /* ask for client_reader_notes */
	enum client_pace pace;
	bool impatient; /* client_ready gives -ECONNREFUSED as soon as nothing listens at any address */
	/* If there is only one server, and only a stray member answers there, use that. It refuses all changes but
	 * SERVICE_OVERRIDE. Other clients go on to the next server or address, and if all are stray, client_ready gives
	 * an impatient one -ESHUTDOWN. */
	bool accepts_stray;
	/* A call that is refused for a full disk or a cap is repeated until its deadline, as during an outage. */
	bool waits_for_space;
};

/* Opens a client, which begins to connect. -EINVAL, -EACCES or the file system's error with a sentence that names the
 * option or the file. Blocks while it reads the files; names of servers are looked up later, and without blocking. */
int client_open(struct client **client, struct uv_loop_s *loop, const struct client_options *options,
                struct clog_error *err);
/* Calls cb(arg, 0, NULL) once, later, when the state of the log is known, from a member; or with an error when the
 * deadline passed first: the sentence says what the last server that was tried had to say: -EHOSTUNREACH, -EACCES,
 * -EPROTO. */
void client_ready(struct client *client, void (*cb)(void *arg, int status, const struct clog_error *cause), void *arg);
/* Call just after client_ready, to save round trips: the calls that follow before the loop runs then travel with the
 * request for the state. They are answered after that, and their deadlines count from there. With `appends` the client
 * also opens its session. In SERVICE_END, SERVICE_FIND_READERS and reads other than SERVICE_KEYS, *log stands for the
 * options' log, and an answer replaces it with the real id if the server gives that. False: the state is known.
 * Their refusals may come between any others, so they go only to the requests' own `cause`. */
bool client_early(struct client *client, bool appends, uint32_t *log);
/* Whether an append with SERVICE_AFTER_PREVIOUS would be sent now: the previous append is under way, the servers
 * support that condition, and the link has room for another large batch. Otherwise that condition is -EINVAL.
 * Such an append is answered after the previous one. If that one fails, it is -ECANCELED, or -ETIMEDOUT if both may yet
 * be appended. If that one expects an offset, this one expects the next. */
bool client_can_chain(const struct client *client);
/* Its service, valid until client_close. As service/service.h says, and:
 * - an append with a session or a producer of the caller's is -EINVAL: the client keeps its own session;
 * - the state is what a member last told, and its logs_entry is just a number that grows with each such change;
 * - watched logs are known from client_ready on, and kept up to date. Any other is known once SERVICE_FIND_LOG,
 *   SERVICE_CREATE_LOG or client_logs has given it, and as of the last command about it;
 * - readers are known as of the last command about them. A hold goes on at another server when one fails, is suspended
 *   a second after its last renewal, and may also end with -EACCES or -EPROTO. client_close waits up to a second for
 *   releases;
 * - a take goes on at another server when one fails. It waits for a server for as long as it would for a record; one
 *   with at_once, or that goes on with a record, ends with -EHOSTUNREACH at the deadline. A SERVICE_RECORD read of its
 *   record that is made within its callback needs no round trip. The server names the worker; only its pid is passed
 *   on;
 * - a lock goes on at another server when one fails. It ends with -ENOLCK just before the lease that a server has last
 *   confirmed runs out. The server names the holder; only its pid is passed on. client_close waits up to a second for
 *   unlocks;
 * - all of these go on when the token or certificate is replaced (denial.h). Once the server denies the current one,
 *   service_withholds_log is true for the watched logs, and watches are called, until it accepts one again;
 * - a read by key without `fresh` still sees all records that the client knows of, such as its own;
 * - -EREMCHG, refused: another cluster has taken the place of the one that the client first reached. That is final: it
 *   is also the state's failure, watches are called, and holds end with it. Open a new client;
 * - -EPROTONOSUPPORT, refused: the servers run a version that has only the default log, no work queues, no
 *   attributes, no compaction or no locks. No member's id comes with it. */
struct service *client_service(struct client *client);
/* Asks for the settings (service/service.h) as of the state's settings_entry; only an administrator gets them. After 0
 * cb(arg, status, settings, count) is called once, later: status is 0, or -EACCES, -EHOSTUNREACH, -EPROTO and the like,
 * and settings are borrowed for the call. After -ENOMEM, -EAGAIN and -ESHUTDOWN it is never called. */
typedef void (*client_settings_cb)(void *arg, int status, const struct service_setting *settings, size_t count);
int client_settings(struct client *client, client_settings_cb cb, void *arg);
/* Asks for a page of the logs on which the caller has some right, no older than the call. page is 0, then the last
 * answer's next_page, until that is 0. Returns and calls back as client_settings does. */
typedef void (*client_logs_cb)(void *arg, int status, const struct service_log *logs, size_t count, uint32_t next_page);
int client_logs(struct client *client, uint32_t page, client_logs_cb cb, void *arg);
/* The same for the logs that have readers that the caller may see. An older server gives the others, too. */
int client_logs_with_readers(struct client *client, uint32_t page, client_logs_cb cb, void *arg);
/* Has a server show or change a topic or a group (service/topics/topics.h). Returns and calls back as client_settings does.
 * The answer is a JSON document of docs/openapi.yaml; after an error client_sentence says what was changed. */
typedef void (*client_topics_cb)(void *arg, int status, const char *json);
int client_topics(struct client *client, const struct service_topic_request *request, client_topics_cb cb, void *arg);
/* Asks a server that the options name for the two parts of its ReportResponse. Returns and calls back as
 * client_settings. */
typedef void (*client_report_cb)(void *arg, int status, struct service_bytes text, struct service_bytes events);
int client_report(struct client *client, client_report_cb cb, void *arg);
/* The name of a known reader's dead-letter log; empty if it has none, or the caller may not know it. Borrowed until the
 * loop goes on. */
const char *client_dead_letter(const struct client *client, uint32_t reader);
/* Makes a CLIENT_QUIET client a CLIENT_FOLLOWING one, which takes a round trip. Returns whether it was quiet. */
bool client_follow(struct client *client);
/* Whether that round trip is still under way. Watches are called when it ends. */
bool client_behind(const struct client *client);
/* The state as its server told it, without what service_state adds about the other members. For periodic checks: it
 * does not count as a use of a CLIENT_ADAPTIVE client. */
void client_state(const struct client *client, struct service_state *state);
/* A member of 0.5.0 or older shows the default log as empty to a client without a right on it. If that may be so,
 * this asks the leader, and returns true until service_withholds_log has the answer. A client that watches all logs,
 * or follows the default one, asks by itself. */
bool client_probe(struct client *client);
/* Its server's warning of an incomplete backup by an old client, or empty. Borrowed until the loop goes on. */
const char *client_backup_warning(const struct client *client);
/* What differs for its server's mount, in lines of "NAME: SENTENCE", or empty. Borrowed likewise. */
const char *client_mount_caveats(const struct client *client);
/* The members' reports of mounts that cannot lock for the cluster (service/mounts.h), or empty. Borrowed likewise. */
const char *client_local_mounts(const struct client *client);
/* With `with_notes`: the server's notes about readers when the client connected. An older server has none. */
const struct service_notes *client_reader_notes(const struct client *client);
/* Whether calls fail with -EREMCHG. */
bool client_replaced(const struct client *client);
/* Until when its certificates are good (base/tls/tls.h); NULL without TLS. Borrowed until the loop goes on. */
const struct tls_expiry *client_expiry(const struct client *client);
/* Why its changed certificates or token were refused, so that the old ones stay in use; NULL: they were not. Borrowed until the
 * loop goes on. */
const char *client_stale_reason(const struct client *client);
/* While one of the two is set, the state has them in place of the member's certificate_until_s and certificate_refusal.
 * refusal is borrowed until the next call. */
void client_warn(struct client *client, uint64_t until_s, const char *refusal);
/* What the last error of a call was about: its name, and a sentence for a person with the server and what it said. The
 * code is 0 if that is not known. Borrowed until the loop goes on; never NULL. Another call may fail meanwhile, so a
 * command or read that has set its `cause` should prefer that. */
const struct clog_error *client_cause(const struct client *client);
static inline const char *client_sentence(const struct client *client)
{
	return client_cause(client)->text;
}
/* Makes a request's cause the current one, for a caller that reports it only now. Does nothing if its code is 0. */
void client_recall(struct client *client, const struct clog_error *cause);
/* Ends it: what is under way is answered -ECONNABORTED, or -ESHUTDOWN where it was never sent. Calls done(arg), later,
 * when all is freed. */
void client_close(struct client *client, void (*done)(void *arg), void *arg);

/* Compacts a log and checks the result (SERVICE_CHECK_COMPACTION), and runs the loop until both are over, however long
 * that takes. The service must watch the log. Returns the status of the last command, which it leaves in *command, or
 * CLIENT_UNCHECKED if the log was compacted, but the server is too old for the check. */
int client_compact(struct uv_loop_s *loop, struct service *service, uint32_t log, struct service_command *command);
#define CLIENT_UNCHECKED 1

/* ---- Consuming through a named reader, with calls that block ---- */

/* From open to close a consumer owns the loop and the service: nobody else may touch them. Between calls a thread of
 * its own runs the loop, so that the hold is renewed however long a record takes. */
struct client_consumer;

/* Asks for the reader, for its records below end, including those that compaction has kept. As service_hold. */
int client_consumer_open(struct client_consumer **made, struct uv_loop_s *loop, struct service *service,
                         const struct service_reader *reader, uint64_t end);
/* Gives the next record, whose bytes are valid until this is called again. Waits for it, for the reader and for
 * servers, for ever if timeout_ms is negative, else -EAGAIN. -ENOENT: the end is reached, or there is one and the
 * reader is paused. -ESTALE: trimmed records were skipped, up to record->offset. -EIDRM, -EACCES, -EIO, -EPROTO. */
int client_consumer_next(struct client_consumer *consumer, int timeout_ms, struct service_record *record,
                         const void **data);
/* From now on client_consumer_next gives -EXDEV once the reader needs takes (service_reader_needs_takes), and never a
 * record that was appended after that. Each record at the log's end then waits for a round trip. */
void client_consumer_yield_to_takes(struct client_consumer *consumer);
/* For a record that was taken back. False if client_consumer_next would give a different record or an error, as after
 * a skip or a trim. Does no I/O. */
bool client_consumer_stays_at(struct client_consumer *consumer, uint64_t offset);
/* Names the wait that the record just given has skipped, or returns NULL (service/readers/early.h). */
const char *client_consumer_early(struct client_consumer *consumer);
/* Whether the offset lies below the log's first, so that no take can get its record. Does no I/O. */
bool client_consumer_is_overtaken(struct client_consumer *consumer, uint64_t offset);
/* Whether the reader is still held, under the grant of the record that was just given. */
bool client_consumer_holds(struct client_consumer *consumer);
/* Restarts the reader's timeout, if that is so. */
void client_consumer_working(struct client_consumer *consumer);
/* Takes back the record that was just given. */
void client_consumer_repeat(struct client_consumer *consumer);
/* All records given so far are handled. Does no I/O. */
void client_consumer_acknowledge(struct client_consumer *consumer);
/* Waits until that is committed. -ETIMEDOUT, -ECANCELED (the reader was moved or taken over), or the hold's status. */
int client_consumer_commit(struct client_consumer *consumer, int timeout_ms);
/* Releases the reader. The memory is freed once the loop has run again. */
void client_consumer_close(struct client_consumer *consumer);

#endif
