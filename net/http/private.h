/* http: what the files of the HTTP door share: the door, its connections, their requests.
 *
 * A connection has at most one request at a time: what its client sends meanwhile waits. A request whose connection has gone
 * lives until the service has answered it. */
#ifndef CLOG_NET_HTTP_PRIVATE_H
#define CLOG_NET_HTTP_PRIVATE_H

#include "base/channel/channel.h"
#include "base/tls/tls.h"
#include "net/http/admin/http_samples.h"
#include "net/http/http.h"
#include "net/http/http_json.h"
#include "net/http/http_target.h"
#include "net/http/protocol/http_condition.h"
#include "net/http/protocol/http_origin.h"
#include "net/http/protocol/http_parse.h"
#include "net/http/records/http_attributes.h"
#include "service/cursor.h"
#include "service/gate/gate.h"
#include "service/readers/letters.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <uv.h>

/* The access list's object for paths that name no log: the default log, which stands for the cluster, too. */
#define HTTP_LOG SERVICE_DEFAULT_LOG_NAME
/* The name and id of the last event in a removed log's tail. */
#define HTTP_REMOVED "removed"
/* For a trim that a compacted log refuses. */
#define HTTP_TRIM_ADVICE "POST to a log's /compaction to drop old values; or PUT true to /expire_keys, and ask again"

#define HTTP_CONNECTIONS_MAX 1024         /* at a time; others wait to be accepted */
#define HTTP_BODY_SIZE_MAX (12u << 20)    /* bytes of the body of a batch */
#define HTTP_ONE_SIZE_MAX (1536u << 10)   /* bytes of the body of one record in JSON */
#define HTTP_ASK_SIZE_MAX 4096u           /* bytes of the body of a GET */
#define HTTP_DROPPED_SIZE_MAX (64u << 20) /* bytes of a body that was refused already, until the client stops */
#define HTTP_BODIES_SIZE_MAX (64u << 20)  /* bytes of all bodies that are under way */
#define HTTP_HEADER_MS 10000              /* for a handshake, and for a request's headers */
#define HTTP_BODY_MS 10000                /* for a body, and besides a second for each HTTP_BODY_RATE bytes */
#define HTTP_BODY_RATE (64u << 10)        /* bytes a second that a body has to come by */
#define HTTP_STALL_MS 30000               /* without a byte of an answer being taken */
#define HTTP_IDLE_MS 120000               /* between two requests; load balancers keep connections for 60 s */
#define HTTP_LINGER_MS 2000               /* for who is still sending what was refused already */
#define HTTP_BEAT_MS 15000                /* between two signs of life in a quiet tail */
#define HTTP_SWEEP_MS 500                 /* between two looks at who is late */
#define HTTP_AGAIN_MS 1000                /* between two looks at whether a long answer's client still may have it */
#define HTTP_WARNING_MS 60000             /* between two events about ambiguous input, or refused lines */
#define HTTP_EARLY_SIZE_MAX (64u << 10)   /* bytes of requests that are sent before their turn */
#define HTTP_PIECE_SIZE (64u << 10)       /* bytes given to the wire at once */
#define HTTP_FILL_SIZE (64u << 10)        /* bytes that an answer in pieces makes ready, and one record more */
#define HTTP_WORD_SIZE 256                /* bytes of a header that is looked at, its NUL included */
#define HTTP_WEBSOCKET_SIZE 29            /* bytes of a WebSocket's accepted key, its NUL included */
#define HTTP_KEYS_PAGE_MAX 1000u          /* keys in one answer of a listing */
#define HTTP_CONTROL_SIZE_MAX 125u        /* bytes of what a WebSocket's ping, pong or close frame says */

struct http_connection;
struct http_consumer;
struct http_keys;
struct http_worker;

/* The door. */
struct http {
	uv_loop_t *loop;
	struct service *service;
	const struct auth_policy *auth;
	char listen[SERVICE_ADDRESS_SIZE];
	const char *names;       /* of proxies; NULL: none */
	const char *tls_folder;  /* NULL: no TLS */
	struct tls_context *tls; /* NULL: none */
	struct acceptor acceptor;
	uv_timer_t sweep;
	struct http_samples samples;
	struct http_connection *connections;
	struct http_consumer *consumers;
	struct http_worker *workers;
	unsigned request_count; /* those without a connection, too */
	size_t bodies_size;
	uint64_t quiet_until_ms; /* for the event input_ambiguous */
	uint64_t lines_quiet_until_ms; /* for lines_refused */
	bool split_long_lines;
	int64_t date_s; /* of the last answer, and its text */
	char date[HTTP_DATE_SIZE];
	/* Closing. */
	bool stopping;
	void (*stopped)(void *arg);
	void *stopped_arg;
};

struct http_request;

/* A command that a request gives to the cluster, and what it is answered with. */
struct http_admin {
	struct service_command command;
	struct service_redrive redrive;
	struct service_log log;       /* set by http_readers_find */
	struct service_reader reader; /* likewise; all 0 if there is none */
	char key[SERVICE_KEY_SIZE];
	char value[AUTH_TOKEN_VALUE_SIZE]; /* of a token */
	char *answer;                      /* JSON, once it is done; NULL without memory */
};

struct http_connection {
	struct acceptor_client client; /* first; a stranger until its TLS handshake is over */
	struct http *http;
	struct channel *channel;
	struct http_request *request; /* NULL: none */
	struct http_connection *next, **place;
	char *kept; /* bytes that have come and could not be taken yet */
	size_t kept_size, kept_capacity;
	bool ended;              /* its client sends no more */
	bool leaving;            /* nothing more is taken; it closes once its bytes have gone */
	bool ending;             /* it closes now */
	bool unmeasured;         /* the end of an answer is the connection's: HTTP/1.0 has no chunks */
	bool broken;             /* and it is not whole */
	uint64_t deadline_ms;    /* for its handshake, and without a request for the next one */
	uint64_t written, moved; /* bytes given to the channel; those that had left it at the last look */
	uint64_t moved_ms;
	struct service_share share; /* of the answers' budget */
};

struct http_request {
	struct http *http;
	struct http_connection *connection; /* NULL: has gone */
	/* What is asked. */
	enum http_method method;
	struct http_target target;
	uint32_t log; /* the id of the target's log, once it is found */
	bool old; /* HTTP/1.0: no chunks, and the connection is closed */
	/* Who asks. */
	bool tls; /* its connection has it */
	struct gate_caller caller;
	uint64_t again_ms; /* when that it may was looked at last */
	char content_type[HTTP_WORD_SIZE];
	char accept[HTTP_WORD_SIZE];
	enum { HTTP_IDENTITY, HTTP_GZIP, HTTP_OTHER_ENCODING } encoding; /* of the body */
	bool browser;     /* by its User-Agent */
	bool conditional; /* it has one of these: */
	char if_match[HTTP_WORD_SIZE];
	char if_none_match[HTTP_WORD_SIZE];
	char if_modified_since[HTTP_WORD_SIZE];
	char if_unmodified_since[HTTP_WORD_SIZE];
	uint64_t expected;          /* SERVICE_ANYWHERE: nothing */
	struct trace_context trace; /* of the client's span; all 0: none */
	void *attributes;           /* of the record in the body, encoded; NULL: none */
	uint32_t attributes_size;
	char *body;                 /* a NUL behind it */
	size_t body_size;
	size_t body_max;      /* bytes that it may have */
	size_t body_capacity; /* bytes that there is room for, and that are counted */
	bool in_chunks;       /* it says itself where it ends; */
	struct http_chunks chunks;
	uint64_t announced;   /* or it was told: bytes that are still to come */
	bool lost;            /* where it ends is not known any more */
	uint64_t begun_ms;    /* when it was first awaited */
	size_t dropped;       /* bytes of it that came after the answer was made */
	bool whole;           /* all of it has come */
	uint64_t deadline_ms; /* for what is awaited of the client; 0: nothing */
	/* The answer. */
	char *warning; /* the header Clog-Warning, for a success; NULL: none */
	bool answered; /* it has begun */
	bool close;    /* the connection, afterwards */
	bool chunked;
	bool websocket;
	unsigned char *out;
	size_t out_size;
	size_t out_sent;
	size_t out_capacity;
	void (*more)(struct http_request *request); /* makes more of it when out is empty; NULL: there is no more */
	/* What the service is asked: one thing at a time. */
	bool pending;
	bool watching;
	struct service_append append;
	struct service_read read;
	enum service_freshness freshness; /* of the request's own refresh; a read has its own */
	struct service_watch watch;
	struct http_consumer *consumer;               /* NULL: none */
	struct http_worker *worker;                   /* NULL: none */
	struct http_keys *keys;                       /* NULL: the request is not about keys */
	void (*poll)(struct http_request *request);   /* at each sweep, while `watch` waits for a pass; else NULL */
	void (*resume)(struct http_request *request); /* after a refresh, or the search for a time */
	void (*retry)(
		struct http_request *request); /* in the connection's turn in the budget; NULL: it waits for none */
	/* An answer in pieces: the offset of the next one, and where it stops; what puts one, and what is done where none is. */
	struct service_cursor cursor;
	uint64_t end;
	int (*put)(struct http_request *request, const struct service_record *record, const void *data);
	void (*failed)(struct http_request *request, int status);
	uint64_t beat_ms; /* of a tail's last sign of life */
	/* Of a WebSocket. */
	char accept_key[HTTP_WEBSOCKET_SIZE]; /* empty: no WebSocket is asked for */
	bool ping;                            /* it is time for one */
	bool pong;                            /* one is owed, with this text */
	bool closed;                          /* its close frame is sent: it ends when its client does */
	unsigned close_code;                  /* why it ends; 0: it does not */
	unsigned char pong_text[HTTP_CONTROL_SIZE_MAX];
	size_t pong_size;
	struct http_admin *admin; /* what is asked of the cluster; NULL: nothing */
};

/* ---- http_wire.c ---- */

extern const struct acceptor_protocol http_wire_protocol;
/* There is more of the answer: it is written when the wire takes it. */
void http_wire_wake(struct http_connection *connection);
/* Tells the budget what waits for its client. */
void http_wire_count(struct http_connection *connection);
/* Gives bytes to the wire. */
void http_wire_write(struct http_connection *connection, const void *data, size_t size);
/* Ends a connection once what was written has gone. */
void http_wire_leave(struct http_connection *connection);
/* What the clock does to a connection, which may not be there any more afterwards. */
void http_wire_look(struct http_connection *connection, uint64_t now_ms);

/* ---- http_websocket.c ---- */

/* Makes what answers a client's key. -EINVAL for what is none. */
int http_websocket_key(const char *key, char answer[HTTP_WEBSOCKET_SIZE]);
/* The connection is a WebSocket from here on. */
void http_websocket_open(struct http_request *request);
/* Why one is closed (RFC 6455, section 7.4.1). */
enum http_close {
	HTTP_CLOSE_GOING_AWAY = 1001,
	HTTP_CLOSE_PROTOCOL = 1002,
	HTTP_CLOSE_UNSUPPORTED = 1003,
	HTTP_CLOSE_TEXT = 1007,
	HTTP_CLOSE_POLICY = 1008,
	HTTP_CLOSE_ERROR = 1011,
	HTTP_CLOSE_REMOVED = 4410, /* private use; after HTTP's 410 */
};
/* Takes a frame; how many bytes that were, 0: it is not whole yet. */
ssize_t http_websocket_take(struct http_request *request, const char *data, size_t size);
/* Gives the wire a message. */
void http_websocket_text(struct http_connection *connection, const void *data, size_t size);
/* Gives it the pong or ping that is due, if it takes more. */
void http_websocket_turn(struct http_request *request);
/* Closes it in order, behind what was written: with a code, 0 for none. */
void http_websocket_close(struct http_request *request, unsigned code);

/* ---- http_head.c ---- */

/* Takes the line and the headers of a request, who asks, and how long the body is; answers where they are refused. */
void http_head_take(struct http_request *request, struct http_lines *lines);

/* ---- http_request.c ---- */

/* Begins a request; NULL without memory. */
struct http_request *http_request_create(struct http_connection *connection);
/* The request is done, or its connection gone. It is freed once the service has answered. */
void http_request_end(struct http_request *request);
/* What the service's callbacks call first: false when nobody waits for the answer any more, and the request is freed. */
bool http_request_answered(struct http_request *request);
/* Judges a request whose headers are taken; answers where it is refused. */
void http_request_begin(struct http_request *request, const struct http_lines *lines);
/* Whether a status of the gate is 0. If not, answers the request, unless its answer has begun. */
bool http_allow_verdict(struct http_request *request, int status);
/* The same for gate_check on the request's log. */
bool http_allow(struct http_request *request, unsigned action);
/* Ends a long answer whose client has lost the right to it. */
void http_allow_again(struct http_request *request, uint64_t now_ms);
/* Takes a piece of the body, whatever its framing; answers where it is too large. False: the connection has to end. */
bool http_request_take(struct http_request *request, const void *data, size_t size);
/* Counts `size` bytes in place of the body, if that is more, until the request ends. False: there is no room. */
bool http_request_count(struct http_request *request, size_t size);
/* All has come: does what is asked. */
void http_request_run(struct http_request *request);
/* The same, once its log is found. */
void http_request_serve(struct http_request *request);
/* Whether the header Content-Type names a type, whatever its parameters. */
bool http_request_is_type(const struct http_request *request, const char *type);
/* The name of the log that a request is judged on. */
const char *http_request_log(const struct http_request *request);

/* ---- http_body.c ---- */

/* The most bytes that the body may have; 0 if the route does not take its content type. */
size_t http_body_size_max(const struct http_request *request);
/* A sentence that says which types the route takes. */
const char *http_body_types(const struct http_request *request);
/* The body without blanks around it. Those at its end are cut off. */
const char *http_body_word(struct http_request *request);

/* ---- http_answer.c ---- */

/* Answers with a body, which is the answer's from here on and freed; NULL for none, and then size is what it would have. More headers each
 * end with a line end; NULL for none. */
void http_answer(struct http_request *request, int status, const char *type, const char *headers, char *body,
                 size_t size);
/* Says in an event, and in the answer if that is a success, that the input may have been misread. The sentence is
 * printable ASCII. */
void http_answer_warn(struct http_request *request, const char *sentence);
/* Answers with a copy of a text. */
void http_answer_text(struct http_request *request, int status, const char *type, const char *text);
/* Answers that it did not go well: a negative errno, and a sentence; NULL for the errno's own. */
void http_answer_error(struct http_request *request, int code, const char *sentence);
/* The same with another status than the errno's, and more headers. */
void http_answer_refusal(struct http_request *request, int status, const char *headers, int code, const char *sentence);
/* The same with advice that fits better than the errno's own. */
void http_answer_advice(struct http_request *request, int status, const char *headers, int code, const char *sentence,
                        const char *advice);
/* Answers where a request's conditions say so, by 304 with more headers or by 412, and gives false then. */
bool http_answer_condition(struct http_request *request, const struct http_state *state, const char *headers);
/* Begins an answer of unknown length; more makes the rest. */
void http_answer_begin(struct http_request *request, int status, const char *type, const char *headers,
                       void (*more)(struct http_request *request));
/* Puts a piece of it. -ENOMEM. */
int http_answer_put(struct http_request *request, const void *data, size_t size);
/* There is no more of it. */
void http_answer_finish(struct http_request *request);
/* The answer cannot be finished: its reader is shown that by the connection's end. */
void http_answer_break(struct http_request *request);
/* Whether the header Accept asks for a type. */
bool http_answer_wanted(const struct http_request *request, const char *type);

/* ---- http_logs.c ---- */

/* Finds the log that the path names and calls http_request_serve, now or later; else answers. */
void http_logs_find(struct http_request *request);
/* Gives the request's log as it is now. Answers, and gives false, where it was removed. */
bool http_logs_state(struct http_request *request, struct service_log *log);
/* Answers that the log was created. */
void http_logs_created(struct http_request *request, uint64_t id);

/* ---- http_consumer.c ---- */

/* A request with a consumer has ended; the consumer may keep its reader for a while. */
void http_consumer_detach(struct http_request *request);
/* Ends the waits and leases that are over, and all of them once the door is closing. */
void http_consumer_look(struct http *http);

/* ---- http_worker.c ---- */

/* A request with a worker has ended; the worker keeps a record that was delivered for its lease. */
void http_worker_detach(struct http_request *request);
/* As http_consumer_look. */
void http_worker_look(struct http *http);

/* ---- http_keys.c ---- */

/* Checks the head of a request about keys, and copies the bytes that its target borrows. Errors have a sentence. */
int http_keys_take(struct http_request *request, const struct http_lines *lines, struct clog_error *err);
/* Answers with the outcome of request->read. */
void http_keys_tell(struct http_request *request);

/* ---- What the routes do ---- */

/* Sets the cursor to the first record of the answer. */
void http_pieces_start(struct http_request *request, uint64_t offset);
/* Puts records until enough is ready or one has to be waited for. True when nothing was put, and nothing is waited for. */
bool http_pieces_fill(struct http_request *request);

/* Carries out request->read in the connection's turn in the budget, and answers. */
void http_record_read(struct http_request *request);
/* Answers with one record, as JSON or as its value, and with more headers. Else returns -ENOMEM or -EIO, and has not answered. */
#define HTTP_RECORD_HEADERS_SIZE 512u /* bytes of those headers at most, their NUL included */
int http_record_send(struct http_request *request, const struct service_record *record, const void *data,
                     const char *more_headers);
/* Answers with the records from the cursor to request->end, and with more headers. */
void http_range_send(struct http_request *request, const char *more_headers);
/* Refreshes if the answer depends on where logs end, and calls resume, now or later; or answers. */
void http_refresh(struct http_request *request, void (*resume)(struct http_request *request));
/* The header line which says that no leader has confirmed the answer, or "". */
const char *http_refresh_header(const struct http_request *request);
/* Sets the target's from by its since, if it has one, and calls resume, now or later; else answers. */
void http_since_find(struct http_request *request, void (*resume)(struct http_request *request));
/* Brings the log's readers up to date, checks the request's conditions, and calls its handler; or answers. */
void http_readers_find(struct http_request *request);
/* The connection is a WebSocket from here on. */
void http_tail_upgraded(struct http_request *request);
/* A tail has been quiet for long: says that it lives. */
void http_tail_beat(struct http_request *request);
/* Ends a tail in order, after what was read for it. */
void http_tail_stop(struct http_request *request);
/* Takes a sample if one is due. */
void http_history_look(struct http *http);
/* Makes room for a command on the request's log. Answers, and gives NULL, without memory. */
struct http_admin *http_admin_create(struct http_request *request, enum service_command_kind kind);
/* Gives the command to the cluster; once it is done that is answered by text, which is freed. */
void http_admin_start(struct http_request *request, char *text);
void http_admin_destroy(struct http_admin *admin);
/* Gives the settings whose keys begin so, that are count at most; their count. Answers, and gives -EAGAIN, where they are not
 * known. */
ssize_t http_admin_settings(struct http_request *request, const char *key, struct service_setting *settings,
                            size_t capacity);

#endif
