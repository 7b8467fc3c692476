/* trace: OpenTelemetry spans of an append's path, sent to a collector by OTLP over HTTP (docs/reference/tracing.md).
 *
 * A span's context is its trace's id and its own. A request carries its caller's context in a W3C traceparent. The
 * receiver begins a child span (trace_enter), and records it with the outcome when the request ends (trace_add). The
 * context travels with the request, so that other modules can add child spans.
 *
 * While tracing is off, or a trace is not sampled, contexts are all zero: nothing is recorded, and the only cost is to
 * check them. Finished spans wait in one queue; when it is full they are dropped and counted (clog_lost_spans_total).
 * No call waits for the collector. Only the loop's thread may call. */
#ifndef CLOG_BASE_TRACE_TRACE_H
#define CLOG_BASE_TRACE_TRACE_H

#include <stddef.h>
#include <stdint.h>

struct clog_error;
struct uv_loop_s;

/* ---- Contexts ---- */

#define TRACE_ID_SIZE 16  /* bytes of a trace's id */
#define TRACE_SPAN_SIZE 8 /* bytes of a span's id */

/* Identifies a span; all zeros means no span. */
struct trace_context {
	unsigned char trace[TRACE_ID_SIZE];
	unsigned char span[TRACE_SPAN_SIZE];
	bool sampled; /* the span is being recorded */
};

#define TRACE_PARENT_SIZE 56 /* bytes of a traceparent as text, its NUL included */
/* Parses a traceparent header, even of a version after 00. If it is malformed, returns -EINVAL and zeroes *context. */
int trace_parse(const char *text, size_t size, struct trace_context *context);
/* Formats a context as a traceparent header. */
void trace_print(const struct trace_context *context, char text[static TRACE_PARENT_SIZE]);

/* ---- Spans ---- */

/* A span in progress: its context, its parent's span id (all zeros for a root), and its start in ns since 1970. */
struct trace_scope {
	struct trace_context context;
	unsigned char parent[TRACE_SPAN_SIZE];
	uint64_t begun_ns;
};

/* Whether spans are recorded at all. */
bool trace_on(void);
/* Begins the span of a request, as a child of the caller's span `parent`. If that is all zeros, a new trace begins.
 * Returns all zeros if the span is not sampled. */
struct trace_scope trace_enter(const struct trace_context *parent);
/* Begins a child of `parent`, which must be sampled. If `parent` is NULL, the span begins a new trace. */
struct trace_scope trace_under(const struct trace_context *parent, uint64_t begun_ns);
/* As trace_under, but derives the span's id from its parent's, so nobody needs to store it. Use it for the one child
 * whose id another process must know before the span ends. */
struct trace_scope trace_relay(const struct trace_context *parent, uint64_t begun_ns);

/* A span's role in its request, with OTLP's numbers. */
enum trace_kind { TRACE_INTERNAL = 1, TRACE_SERVER = 2, TRACE_CLIENT = 3 };

/* A key with its value, which is `text` unless that is NULL, and otherwise `number`. */
struct trace_attribute {
	const char *key;
	const char *text;
	int64_t number;
};
#define TRACE_TEXT(name, value) ((struct trace_attribute){.key = (name), .text = (value)})
#define TRACE_NUMBER(name, value) ((struct trace_attribute){.key = (name), .number = (int64_t)(value)})

#define TRACE_ATTRIBUTES_MAX 8 /* attributes of one span */
#define TRACE_LINKS_MAX 32     /* links of one span; further ones are only counted */

/* A finished span. Everything is copied; texts are UTF-8. */
struct trace_span {
	struct trace_scope scope;
	uint64_t ended_ns; /* ns since 1970; 0 means now */
	enum trace_kind kind;
	const char *name;
	struct trace_attribute attributes[TRACE_ATTRIBUTES_MAX]; /* the first NULL key ends the list */
	const struct trace_context *links;                       /* related spans besides the parent */
	size_t link_count;
	const char *error; /* the error's message; NULL on success */
};
/* Queues a finished span for sending, if its context is sampled. */
void trace_add(const struct trace_span *span);

/* ---- Settings ---- */

#define TRACE_URL_SIZE 512u       /* bytes of a URL, its NUL included */
#define TRACE_PATH_SIZE 4096u     /* bytes of a file's path, its NUL included */
#define TRACE_VALUES_MAX 32       /* entries in a list of HTTP headers or of resource attributes */
#define TRACE_VALUES_SIZE 4096u   /* bytes of such a list's names and values, with their NULs */
#define TRACE_QUEUE_MAX 65536u    /* the largest queue of spans that can be configured */
#define TRACE_TIME_MAX_MS 600000u /* the longest timeout or delay that can be configured */

/* A list of names with values. */
struct trace_values {
	struct {
		const char *name, *value; /* they point into `text` */
	} all[TRACE_VALUES_MAX];
	size_t count;
	char text[TRACE_VALUES_SIZE];
};

/* Where spans are sent, and which traces are sampled. Do not copy the struct: it points into itself. */
struct trace_settings {
	char url[TRACE_URL_SIZE]; /* the collector's endpoint; empty: tracing is off */
	struct trace_values headers;
	struct trace_values resource; /* attributes of this process, besides its service's name */
	char service[TRACE_URL_SIZE];
	char certificate[TRACE_PATH_SIZE]; /* the path of the collector's CA; empty: the system's CAs */
	char client_certificate[TRACE_PATH_SIZE], client_key[TRACE_PATH_SIZE]; /* paths, or empty */
	bool parent_based;             /* a caller's sampling decision overrides `share` */
	uint64_t share;                /* the sampling ratio, multiplied by 2^63 */
	uint32_t timeout_ms;           /* the time limit for one HTTP request */
	uint32_t export_ms;            /* the time limit for one batch, including retries */
	uint32_t delay_ms;             /* how long a span waits for others to fill a batch */
	uint32_t queue_max, batch_max; /* the most spans in the queue (2,048 by default), and in one batch */
};

/* clogd's options for tracing, which override the environment; NULL if not given. */
struct trace_told {
	const char *url;    /* the collector's URL; /v1/traces is added if it has no path */
	const char *sample; /* the share of new traces that is recorded, from 0 to 1 */
};
/* Returns the value of an environment variable, or NULL. */
typedef const char *(*trace_lookup_cb)(const char *variable, void *arg);
/* Reads the OTEL_* variables (docs/reference/tracing.md), and the options. A variable with an unsupported value counts
 * as unset, and the event trace_setting_ignored names it. -EINVAL, with a message, for an invalid option. */
int trace_settings_read(struct trace_settings *settings, const struct trace_told *told, trace_lookup_cb lookup,
                        void *arg, struct clog_error *err);

/* ---- Sending ---- */

/* Checks, as trace_start does, that the configured TLS files can be read, and loads libcurl. An error has a message. */
int trace_check(const struct trace_settings *settings, struct clog_error *err);
/* Turns tracing on. The settings must stay in place until trace_stop is done. `instance` names this process among
 * others of its service, and is borrowed for the call. Fails with -ENOMEM, or as trace_check, with a message. */
int trace_start(struct uv_loop_s *loop, const struct trace_settings *settings, const char *instance,
                struct clog_error *err);
/* Turns tracing off. Waiting spans are sent for at most TRACE_STOP_MS; then the handles close, so the loop can end. */
void trace_stop(void);
#define TRACE_STOP_MS 1000u

#endif
