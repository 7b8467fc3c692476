/* trace: OpenTelemetry spans of an append's way, sent to a collector by OTLP over HTTP (docs/reference/tracing.md).
 *
 * A span has a context: the trace it is in, and its own id. A request brings that of its caller's span in a W3C
 * traceparent; whoever takes a request in begins a span under it (trace_enter) and tells how it went at its end
 * (trace_add). The context goes with the request, so that others add what happens below.
 *
 * While tracing is off, or the sampler says no, contexts are all zero: nothing is added, and nothing costs more than a
 * look at them. Finished spans wait in a queue of the process; what it has no room for is dropped and counted
 * (clog_lost_spans_total). Nothing here waits for the collector. Everything belongs to the loop's thread. */
#ifndef CLOG_BASE_TRACE_TRACE_H
#define CLOG_BASE_TRACE_TRACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct clog_error;
struct uv_loop_s;

/* ---- Contexts ---- */

#define TRACE_ID_SIZE 16  /* bytes of a trace's id */
#define TRACE_SPAN_SIZE 8 /* bytes of a span's id */

/* Which span; all 0: none. */
struct trace_context {
	unsigned char trace[TRACE_ID_SIZE];
	unsigned char span[TRACE_SPAN_SIZE];
	bool sampled; /* it is recorded */
};

#define TRACE_PARENT_SIZE 56 /* bytes of a traceparent as text, its NUL included */
/* Reads the value of a traceparent, also of a later version than 00. -EINVAL, and no context, for a malformed one. */
int trace_parse(const char *text, size_t size, struct trace_context *context);
/* Writes it. */
void trace_print(const struct trace_context *context, char text[static TRACE_PARENT_SIZE]);

/* ---- Spans ---- */

/* A span under way: which, under which other one (all 0: none), and since when, in ns since 1970. */
struct trace_scope {
	struct trace_context context;
	unsigned char parent[TRACE_SPAN_SIZE];
	uint64_t begun_ns;
};

/* Whether spans are recorded at all. */
bool trace_on(void);
/* Begins the span of a request that its caller sent under parent; all 0: it names none, and a new trace begins. All 0
 * when it is not recorded. */
struct trace_scope trace_enter(const struct trace_context *parent);
/* A span under another one, which is recorded; NULL: in a trace of its own. */
struct trace_scope trace_under(const struct trace_context *parent, uint64_t begun_ns);
/* The same with an id that follows from its parent's, for the one child that another process has to know of before it
 * has ended: nobody needs to keep the id. */
struct trace_scope trace_relay(const struct trace_context *parent, uint64_t begun_ns);

/* What it is to who caused it: OTLP's numbers. */
enum trace_kind { TRACE_INTERNAL = 1, TRACE_SERVER = 2, TRACE_CLIENT = 3 };

/* A key with its value: text when text is not NULL, else number. */
struct trace_attribute {
	const char *key;
	const char *text;
	int64_t number;
};
#define TRACE_TEXT(name, value) ((struct trace_attribute){.key = (name), .text = (value)})
#define TRACE_NUMBER(name, value) ((struct trace_attribute){.key = (name), .number = (int64_t)(value)})

#define TRACE_ATTRIBUTES_MAX 8 /* of a span */
#define TRACE_LINKS_MAX 32     /* of a span; the rest are counted */

/* A finished span. Everything is copied; texts are UTF-8. */
struct trace_span {
	struct trace_scope scope;
	uint64_t ended_ns; /* 0: now */
	enum trace_kind kind;
	const char *name;
	struct trace_attribute attributes[TRACE_ATTRIBUTES_MAX]; /* up to the first without a key */
	const struct trace_context *links;                       /* other spans that it belongs to */
	size_t link_count;
	const char *error; /* what went wrong; NULL: nothing did */
};
/* Records it, if its context is sampled. */
void trace_add(const struct trace_span *span);

/* ---- Settings ---- */

#define TRACE_URL_SIZE 512u       /* bytes of a URL, its NUL included */
#define TRACE_PATH_SIZE 4096u     /* bytes of a file's path, its NUL included */
#define TRACE_VALUES_MAX 32       /* headers, or attributes of the process */
#define TRACE_VALUES_SIZE 4096u   /* bytes of all of them, with their NULs */
#define TRACE_QUEUE_MAX 65536u    /* spans that a setting may let wait */
#define TRACE_TIME_MAX_MS 600000u /* that a setting may have */

/* Names with values. */
struct trace_values {
	struct {
		const char *name, *value; /* in text */
	} all[TRACE_VALUES_MAX];
	size_t count;
	char text[TRACE_VALUES_SIZE];
};

/* Where spans go, and which. Not copied: it points into itself. */
struct trace_settings {
	char url[TRACE_URL_SIZE]; /* that is posted to; empty: tracing is off */
	struct trace_values headers;
	struct trace_values resource; /* attributes of this process, besides its service's name */
	char service[TRACE_URL_SIZE];
	char certificate[TRACE_PATH_SIZE]; /* of who signs the collector's; empty: the system's */
	char client_certificate[TRACE_PATH_SIZE], client_key[TRACE_PATH_SIZE]; /* empty: none */
	bool parent_based;             /* a caller's decision counts for more than the next */
	uint64_t share;                /* of 2^63 traces so many are recorded */
	uint32_t timeout_ms;           /* of a request */
	uint32_t export_ms;            /* and of a batch with all tries */
	uint32_t delay_ms;             /* how long a span waits for others */
	uint32_t queue_max, batch_max; /* spans that wait, that go at once */
};

/* Options, which override the environment; NULL where they are not given. */
struct trace_told {
	const char *url;    /* of the collector: without a path /v1/traces is added */
	const char *sample; /* the share of new traces that is recorded, from 0 to 1 */
};
/* Gives the value of a variable of the environment, or NULL. */
typedef const char *(*trace_lookup_cb)(const char *variable, void *arg);
/* Reads the OTEL_* variables (docs/reference/tracing.md), and the options. A variable with an unsupported value counts
 * as unset, and the event trace_setting_ignored names it. -EINVAL, with a sentence, for a wrong option. */
int trace_settings_read(struct trace_settings *settings, const struct trace_told *told, trace_lookup_cb lookup,
                        void *arg, struct clog_error *err);

/* ---- Sending ---- */

/* Checks, as trace_start does, that the settings' files can be read, and loads libcurl. An error comes with a
 * sentence. */
int trace_check(const struct trace_settings *settings, struct clog_error *err);
/* Turns tracing on: spans are sent to where the settings say, which stay in place until trace_stop is done. instance:
 * this process among others of its service, borrowed for the call. -ENOMEM, -EINVAL for a file that cannot be read,
 * with a sentence. */
int trace_start(struct uv_loop_s *loop, const struct trace_settings *settings, const char *instance,
                struct clog_error *err);
/* Turns it off: what waits is sent, for at most TRACE_STOP_MS; then its handles are closed, and the loop may end. */
void trace_stop(void);
#define TRACE_STOP_MS 1000u

#endif
