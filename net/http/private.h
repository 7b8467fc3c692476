/* http: what the files of the HTTP door share: the door, its connections, their requests.
 *
 * A request goes from protocol/ through http_head.c (its headers), http_url.c, http_target.c and http_query.c (its row
 * of routes.def), http_request.c and http_body.c (its right and its body), http_refresh.c and http_logs.c (its log) to
 * its handler in records/, readers/ or admin/.
 *
 * A connection has at most one request at a time: what its client sends meanwhile waits. A request whose connection has gone
 * lives until the service has answered it. */
#ifndef CLOG_NET_HTTP_PRIVATE_H
#define CLOG_NET_HTTP_PRIVATE_H

#include "base/channel/channel.h"
#include "base/observe/limit.h"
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

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include <uv.h>

/* The access list's object for paths that name no log: the default log, which stands for the cluster, too. */
#define HTTP_LOG SERVICE_DEFAULT_LOG_NAME
/* The name and id of the last event in a removed log's tail. */
#define HTTP_REMOVED "removed"

#define HTTP_CONNECTIONS_MAX 4096        /* at a time; others wait, */
#define HTTP_QUEUED_MAX 1024             /* and so many of those are accepted to learn their principal */
#define HTTP_QUEUED_READ_SIZE (4u << 10) /* bytes read at once from such a connection */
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
	struct pool bodies;     /* bytes */
	TAILQ_HEAD(, http_decoding) decodings; /* the queue of records/http_decode.c */
	struct turn_task decoder;              /* does the next step of the first */
	struct observe_limit ambiguous_limit; /* of the event input_ambiguous */
	struct observe_limit lines_limit;     /* of the event lines_refused */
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
	uint64_t cut;                 /* of a compaction: the offset that its pass will reach */
	uint64_t end;                 /* of a compaction: the records below this offset are from before the request */
	struct service_log log;       /* set by http_readers_find */
	struct service_reader reader; /* also set there; zeroed unless the path names an existing reader */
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
	bool queued;             /* its request stays in `kept`, and reading is paused, until the acceptor admits it */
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
	bool old;     /* HTTP/1.0: no chunks, and the connection is closed */
	/* Who asks. */
	bool tls; /* its connection has it */
	struct gate_caller caller;
	struct pool_user user;
	uint64_t again_ms; /* when that it may was looked at last */
	char content_type[HTTP_WORD_SIZE];
	char accept[HTTP_WORD_SIZE];
	enum { HTTP_IDENTITY, HTTP_GZIP, HTTP_OTHER_ENCODING } encoding; /* of the body */
	bool browser;                                                    /* by its User-Agent */
	bool conditional;                                                /* it has one of these: */
	char if_match[HTTP_WORD_SIZE];
	char if_none_match[HTTP_WORD_SIZE];
	char if_modified_since[HTTP_WORD_SIZE];
	char if_unmodified_since[HTTP_WORD_SIZE];
	uint64_t expected;          /* SERVICE_ANYWHERE: nothing */
	struct trace_context trace; /* of the client's span; all 0: none */
	void *attributes;           /* of the record in the body, encoded; NULL: none */
	uint32_t attributes_size;
	char *id;               /* the Idempotency-Key, if it protects the append; else NULL */
	uint32_t id_window_s;
	const char *id_warning; /* why that header was ignored; static, or NULL */
	char *body; /* a NUL behind it */
	size_t body_size;
	size_t body_max;      /* bytes that it may have */
	struct pool_charge body_room; /* its size is the bytes that there is room for */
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
/* Judges a request whose headers are taken; answers where it is refused. Sets connection->queued instead if the
 * connection has to wait. */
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

/* ---- http_logs.c ---- */

/* Finds the log that the path names and calls http_request_serve, now or later; else answers. */
void http_logs_find(struct http_request *request);
/* Gives the request's log as it is now. Answers, and gives false, where it was removed. */
bool http_logs_state(struct http_request *request, struct service_log *log);
/* Answers that the log was created. */
void http_logs_created(struct http_request *request, uint64_t id);

/* ---- http_refresh.c ---- */

/* Refreshes if the answer depends on where logs end, and calls resume, now or later; or answers. */
void http_refresh(struct http_request *request, void (*resume)(struct http_request *request));
/* The header line which says that no leader has confirmed the answer, or "". */
const char *http_refresh_header(const struct http_request *request);

#endif
