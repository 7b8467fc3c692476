/* http_lines: the body of POST /v1/lines as records. Each record is one line with its newline, as in the mount. */
#ifndef CLOG_NET_HTTP_RECORDS_HTTP_LINES_H
#define CLOG_NET_HTTP_RECORDS_HTTP_LINES_H

#include <stddef.h>
#include <stdint.h>

struct clog_error;
struct service_attributes;
struct service_builder;

/* The most lines in a request's body. This many fit into one batch, even in a body of the maximum size. */
#define HTTP_LINES_COUNT_MAX (256u << 10)

/* A step ends with the line that reaches either limit. */
#define HTTP_LINES_STEP_SIZE (256u << 10) /* bytes */
#define HTTP_LINES_STEP_COUNT 4096u       /* lines */

enum http_lines_form {
	/* Each line is a record. A missing final newline is added; otherwise the next request's first line would join
	 * this one in the mount's file `stream`. */
	HTTP_LINES_TEXT,
	/* Each top-level object or array is a record, or each element if the text is one JSON array. Line breaks and
	 * the indentation after them are removed, and nothing else changes. The splitter only pairs brackets and
	 * quotes, without validating the JSON, and fails with -EINVAL if it cannot tell where a value ends. */
	HTTP_LINES_JSON,
	HTTP_LINES_ELEMENTS, /* private: the JSON has turned out to be one array */
};

/* Splits a text in steps, so that a large one does not hold up the event loop. The caller sets the first three fields,
 * and zeroes the others. */
struct http_splitter {
	enum http_lines_form form;
	bool cuts; /* a line that is too long for a record becomes several, of which only the last has the newline */
	const struct service_attributes *attributes; /* of each record; may be NULL */
	size_t step_size;                            /* HTTP_LINES_STEP_SIZE, unless a test lowers it after the start */
	bool done;
	/* Private. */
	char *at;     /* where the next line or value begins */
	char *scan;   /* how far the search for that value's end has come */
	size_t depth; /* the brackets that are open there */
	char *last;   /* the text's end, or the array's closing bracket */
	uint32_t line_count;
};

/* Borrows a text, which the steps modify, and which needs one spare byte after it. -EMEDIUMTYPE with a message if it is
 * compressed or UTF-16. */
int http_lines_start(struct http_splitter *splitter, char *text, size_t size, struct clog_error *err);
/* Adds the next records to a batch. Call it until it fails or sets `done`. Errors come with a message, and leave a
 * batch that must not be appended: -EINVAL, -EMSGSIZE, -E2BIG, -ENOMEM. */
int http_lines_step(struct http_splitter *splitter, struct service_builder *batch, struct clog_error *err);

#endif
