/* http_route: the columns of routes.def, and finding the row for a request. */
#ifndef CLOG_NET_HTTP_HTTP_ROUTE_H
#define CLOG_NET_HTTP_HTTP_ROUTE_H

#include "service/gate/gate.h"
#include "service/topics/topics.h"

struct http_request;

enum http_method { HTTP_GET, HTTP_HEAD, HTTP_POST, HTTP_PUT, HTTP_PATCH, HTTP_DELETE, HTTP_OPTIONS, HTTP_OTHER };

/* The prefix of a route's path. Rights are checked on the log or topic in it; for CLUSTER, on the default log. */
enum http_route_scope {
	HTTP_SCOPE_CLUSTER, /* no prefix */
	HTTP_SCOPE_LOG,     /* /v1/logs/{log}. The handler finds its id in request->log */
	HTTP_SCOPE_READER,  /* /v1/logs/{log}/readers/{reader}. It implies HTTP_VIEW_READERS */
	HTTP_SCOPE_TOPIC,   /* /v1/topics/{topic} */
	HTTP_SCOPE_GROUP,   /* /v1/topics/{topic}/groups/{reader} */
};

/* The right that is checked before anything is looked up. A command's rights are checked again once it is complete. */
enum http_right {
	HTTP_RIGHT_PRODUCE = AUTH_PRODUCE,
	HTTP_RIGHT_READ = AUTH_READ,
	HTTP_RIGHT_CONSUME = AUTH_CONSUME,
	HTTP_RIGHT_OBSERVE = AUTH_OBSERVE,
	HTTP_RIGHT_ADMIN = AUTH_ADMIN,
	HTTP_RIGHT_ANY = GATE_ANY,
	HTTP_RIGHT_READ_OR_ADMIN = GATE_SEE_READERS,
	HTTP_RIGHT_CONSUME_OR_ADMIN = GATE_READERS,
	HTTP_RIGHT_PUBLIC = -1, /* needs no right, but an invalid token is still refused */
};

/* The kind of request body that a route accepts. http_body.c has the sizes and content types. */
enum http_body {
	HTTP_BODY_NONE,     /* no body; a short one still reaches the handler, which may refuse it */
	HTTP_BODY_TEXT,     /* a short body, such as a word or JSON; Content-Type is optional */
	HTTP_BODY_OPTIONAL, /* like HTTP_BODY_TEXT, but the handler may accept an empty body */
	HTTP_BODY_JSON,     /* a short body of the type application/json */
	HTTP_BODY_ACL,      /* an access list */
	HTTP_BODY_VALUE,    /* a key's value */
	HTTP_BODY_RECORDS,  /* one record's bytes, or records in JSON */
	HTTP_BODY_LINES,    /* a record in each line */
	HTTP_BODY_BOOK,     /* one record in the JSON format of POST / */
};

/* The state that this member refreshes from the leader before a route's handler runs. */
enum http_view {
	HTTP_VIEW_LOCAL,       /* nothing */
	HTTP_VIEW_UNCONFIRMED, /* nothing, so it works in an outage; the answer has Clog-Unconfirmed */
	HTTP_VIEW_LOGS,        /* the logs, their ends and the cluster's settings */
	HTTP_VIEW_RANGE,       /* as HTTP_VIEW_LOGS, unless the member has all the requested records */
	HTTP_VIEW_TAIL,        /* as HTTP_VIEW_LOGS, unless ?from= is given */
	HTTP_VIEW_READERS,     /* the log's readers. The handler finds the log and the reader in request->admin */
	HTTP_VIEW_ACTIVITY,    /* as HTTP_VIEW_READERS, plus the readers' workers and jobs in progress */
};

/* The operation of a consumer or a worker, named after the last part of its path: /next, /take and so on. */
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
	/* The accepted query parameters, worded as in error messages. Every route also accepts `cluster`, a route below
	 * an existing log accepts `id`, and a {key} may be given as `name`. */
	const char *query;
	/* The rest is optional. */
	enum http_view view;
	enum service_topic_kind topic; /* for http_topics_run */
	enum http_step step;           /* for http_consumer_run and http_worker_run */
	bool short_path;               /* also served directly below /v1, for the default log */
	bool creates;                  /* its log or reader need not exist */
	bool lists;                    /* the right on any one log suffices; the handler checks each log */
	bool own_conditions;           /* the handler evaluates If-Match and the like */
	bool probe;                    /* a health probe, which is served even during shutdown */
	bool by_receipt;               /* used instead of the path's other row if the query has `receipt` */
};

#define ROUTE(method, scope, path, right, body, handler, ...) void handler(struct http_request *request);
#include "net/http/routes.def"
#undef ROUTE

/* All rows of routes.def, followed by one whose path is NULL. */
extern const struct http_route http_routes[];
/* A placeholder for a request whose route is not known yet. It serves no method. */
extern const struct http_route http_route_none;

/* Parses a method's name. Returns HTTP_OTHER for an unknown method. */
enum http_method http_method_of(const char *word);
/* The reverse, for messages. */
const char *http_method_name(enum http_method method);

/* Returns the route for a method and path in a scope, or the path's first route if none has that method, or NULL. If
 * the path ends in a {flag}, sets *flag to the command that changes that flag. */
const struct http_route *http_route_find(enum http_method method, enum http_route_scope scope, const char *path,
                                         enum service_command_kind *flag);
/* Returns the route to use instead of this one if the query has `receipt`, or `route` itself if there is no other. */
const struct http_route *http_route_by_receipt(const struct http_route *route);

bool http_route_serves(const struct http_route *route, enum http_method method);
/* Whether the route's path ends in this placeholder, such as "{key}". */
bool http_route_has(const struct http_route *route, const char *placeholder);
/* Whether the route's path names a log that must already exist. */
bool http_route_needs_log(const struct http_route *route);
/* Whether the log's readers must be fetched (http_readers_find) before the route's handler runs. */
bool http_route_needs_readers(const struct http_route *route);

#define HTTP_ALLOWS_SIZE 64u
/* Lists the methods of all routes with this route's path, for the Allow header. */
void http_route_allows(const struct http_route *route, char allows[HTTP_ALLOWS_SIZE]);

#endif
