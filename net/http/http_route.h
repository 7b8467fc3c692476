/* http_route: what a row of routes.def means, and finding the row for a request. */
#ifndef CLOG_NET_HTTP_HTTP_ROUTE_H
#define CLOG_NET_HTTP_HTTP_ROUTE_H

#include "service/gate/gate.h"
#include "service/topics/topics.h"

struct http_request;

enum http_method { HTTP_GET, HTTP_HEAD, HTTP_POST, HTTP_PUT, HTTP_PATCH, HTTP_DELETE, HTTP_OPTIONS, HTTP_OTHER };

/* What precedes a row's path. The right is checked on that log or topic, and for CLUSTER on the default log. */
enum http_route_scope {
	HTTP_SCOPE_CLUSTER, /* nothing */
	HTTP_SCOPE_LOG,     /* /v1/logs/{log}. The handler finds its id in request->log */
	HTTP_SCOPE_READER,  /* /v1/logs/{log}/readers/{reader}. It implies HTTP_VIEW_READERS */
	HTTP_SCOPE_TOPIC,   /* /v1/topics/{topic} */
	HTTP_SCOPE_GROUP,   /* /v1/topics/{topic}/groups/{reader} */
};

/* The gate's action that is checked before anything is looked up. The gate judges a complete command again. */
enum http_right {
	HTTP_RIGHT_PRODUCE = AUTH_PRODUCE,
	HTTP_RIGHT_READ = AUTH_READ,
	HTTP_RIGHT_CONSUME = AUTH_CONSUME,
	HTTP_RIGHT_OBSERVE = AUTH_OBSERVE,
	HTTP_RIGHT_ADMIN = AUTH_ADMIN,
	HTTP_RIGHT_ANY = GATE_ANY,
	HTTP_RIGHT_READ_OR_ADMIN = GATE_SEE_READERS,
	HTTP_RIGHT_CONSUME_OR_ADMIN = GATE_READERS,
	HTTP_RIGHT_PUBLIC = -1, /* only an invalid token is refused */
};

/* What a request may send. http_body.c has the sizes and content types. */
enum http_body {
	HTTP_BODY_NONE,     /* a short one still reaches the handler, which may refuse it */
	HTTP_BODY_TEXT,     /* short, such as a word or JSON. It need not name its type */
	HTTP_BODY_OPTIONAL, /* the same, or none: the handler decides */
	HTTP_BODY_JSON,     /* short, and of the type application/json */
	HTTP_BODY_ACL,      /* an access list */
	HTTP_BODY_VALUE,    /* a key's value */
	HTTP_BODY_RECORDS,  /* one record's bytes, or records in JSON */
	HTTP_BODY_LINES,    /* a record in each line */
	HTTP_BODY_BOOK,     /* one record in the book's JSON */
};

/* What the member asks the leader for before the handler runs. */
enum http_view {
	HTTP_VIEW_LOCAL,       /* nothing */
	HTTP_VIEW_UNCONFIRMED, /* nothing, so that it answers at once during an outage. The answer says so */
	HTTP_VIEW_LOGS,        /* the logs, their ends and the cluster's settings */
	HTTP_VIEW_RANGE,       /* the same, unless the member has all records from ?from= to ?limit= */
	HTTP_VIEW_TAIL,        /* the same, unless ?from= is given */
	HTTP_VIEW_READERS,     /* the log's readers. The handler finds the log and the reader in request->admin */
	HTTP_VIEW_ACTIVITY,    /* the same, and what they are doing */
};

/* What a consumer or a worker asks for. */
enum http_step {
	HTTP_STEP_NONE,
	HTTP_STEP_NEXT,
	HTTP_STEP_TAKE,
	HTTP_STEP_OK,
	HTTP_STEP_WORKING,
	HTTP_STEP_RELEASE,
	HTTP_STEP_RETRY,
	HTTP_STEP_FAIL,
};

struct http_route {
	enum http_method method;
	enum http_route_scope scope;
	const char *path; /* may end in {offset}, {key}, {name}, or {flag} for each row of service/flags.h */
	enum http_right right;
	enum http_body body;
	void (*handler)(struct http_request *request); /* answers, now or later */
	/* Its parameters (http_query.c), as an error lists them. Besides these, every route takes `cluster`, one below
	 * an existing log takes `id`, and a {key} may be given as `name`. */
	const char *query;
	/* The rest is optional. */
	enum http_view view;
	enum service_topic_kind topic; /* for http_topics_run */
	enum http_step step;           /* for http_consumer_run and http_worker_run */
	bool short_path;               /* the default log also has it below /v1 */
	bool creates;                  /* its log or reader need not exist */
	bool lists;                    /* the right on any log will do, because the handler checks each log */
	bool own_conditions;           /* the handler evaluates If-Match and the like */
	bool probe;                    /* it is served while the member stops */
	bool by_receipt;               /* it replaces the path's other row if the query has `receipt` */
};

#define ROUTE(method, scope, path, right, body, handler, ...) void handler(struct http_request *request);
#include "net/http/routes.def"
#undef ROUTE

/* The rows. The last one has no path. */
extern const struct http_route http_routes[];
/* Stands in until a request's route is known. It serves no method. */
extern const struct http_route http_route_none;

/* HTTP_OTHER for an unknown one. */
enum http_method http_method_of(const char *word);

/* The row for a method and a path within a scope; else the path's first row; else NULL. For a {flag} it sets *flag to
 * the command that changes it. */
const struct http_route *http_route_find(enum http_method method, enum http_route_scope scope, const char *path,
                                         enum service_command_kind *flag);
/* The row that replaces this one if the query has `receipt`, or the same. */
const struct http_route *http_route_by_receipt(const struct http_route *route);

bool http_route_serves(const struct http_route *route, enum http_method method);
/* Whether its path ends in that placeholder, such as "{key}". */
bool http_route_has(const struct http_route *route, const char *placeholder);
/* Whether it is about a named log that has to exist. */
bool http_route_needs_log(const struct http_route *route);
/* Whether http_readers_find runs before its handler. */
bool http_route_needs_readers(const struct http_route *route);

#define HTTP_ALLOWS_SIZE 64u
/* The methods of all rows with its path, for the header Allow. */
void http_route_allows(const struct http_route *route, char allows[HTTP_ALLOWS_SIZE]);

#endif
