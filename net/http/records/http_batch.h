/* http_batch: the body of POST /v1/records, a JSON array or NDJSON, as a batch of records.
 *
 * Parsing megabytes of JSON takes too long for one turn of the event loop, so it goes in steps. Where the steps end
 * has no effect on the records, the errors or their messages. */
#ifndef CLOG_NET_HTTP_RECORDS_HTTP_BATCH_H
#define CLOG_NET_HTTP_RECORDS_HTTP_BATCH_H

#include "net/http/http_json.h"
#include "net/http/http_saved.h"
#include "service/record_json/record_json.h"

/* A step ends with the record that reaches either limit. */
#define HTTP_BATCH_STEP_SIZE (64u << 10) /* bytes of JSON */
#define HTTP_BATCH_STEP_COUNT 1024u      /* records */

/* The flaws that an array can have, from the least to the worst. The first one of the worst kind is reported. */
enum http_batch_flaw { HTTP_BATCH_SOUND, HTTP_BATCH_RECORD, HTTP_BATCH_KEY, HTTP_BATCH_SYNTAX };

struct http_batch {
	size_t step_size; /* HTTP_BATCH_STEP_SIZE, unless a test lowers it */
	bool done;        /* the whole text is parsed */
	/* Private. */
	bool is_array;
	struct http_saved saved;
	struct record_json_reader reader;
	struct http_json_scan scan; /* of NDJSON, only `at` */
	enum http_batch_flaw flaw;
	int status; /* that flaw's error */
};

/* Borrows a text: an array of records, or else a record on each line, where empty lines are ignored. Call
 * http_batch_finish even after an error. */
int http_batch_init(struct http_batch *batch, bool is_array, const char *text, size_t size, struct clog_error *err);
/* Adds the next records to `records`. Call it with the same arguments until it fails or sets `done`. Errors are those
 * of http_json.h, and leave records that must not be appended. Without an error, `err` may get a warning. */
int http_batch_step(struct http_batch *batch, struct service_builder *records, struct clog_error *err);
/* It is safe on a zeroed struct. */
void http_batch_finish(struct http_batch *batch);

#endif
