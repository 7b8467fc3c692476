/* http_json: what the HTTP door takes and gives as JSON.
 *
 * service/record_json/ reads and writes each record; this has the documents around records, and the other bodies. A key
 * that is not known or is given twice, a value of another type, nesting or values past the maxima are refused, each
 * with a sentence. */
#ifndef CLOG_NET_HTTP_HTTP_JSON_H
#define CLOG_NET_HTTP_HTTP_JSON_H

#include <stddef.h>
#include <stdint.h>

struct clog_error;
struct json_t;
struct record_json_reader;
struct service_builder;
struct service_delivery;
struct service_record;
struct service_retention;
struct service_word;

#define HTTP_JSON_DEPTH_MAX 4                 /* objects and lists in one another */
#define HTTP_BATCH_COUNT_MAX (64u << 10)      /* records in a batch */
#define HTTP_BATCH_SIZE_MAX (8u << 20)        /* bytes of their values and attributes */
#define HTTP_OFFSET_MAX ((uint64_t)INT64_MAX) /* JSON has no larger integers for most of its readers */

/* All of these: -EINVAL with a sentence; -EMSGSIZE for a record or a batch that is too large; -E2BIG for its
 * attributes; -ENOMEM. A record is "BASE64", or an object as in docs/reference/attributes.md. */

/* Any JSON within the maxima, after http_saved_convert; the caller's. */
int http_json_parse(const char *text, size_t size, struct json_t **json, struct clog_error *err);
/* {"record":{"value":"BASE64"}}, the book's request to append; an offset beside the value is passed over, as the book
 * does. */
int http_json_produce(const char *text, size_t size, struct service_builder *batch, struct clog_error *err);
/* {"offset":N}, its request to read. */
int http_json_consume(const char *text, size_t size, uint64_t *offset, struct clog_error *err);
/* Adds one parsed record to a batch, and keeps the batch within its maxima. */
int http_json_take_record(struct record_json_reader *reader, struct json_t *json, struct service_builder *batch,
                          struct clog_error *err);
/* How far a text has been checked against the maxima. Zero it to check a whole text. */
struct http_json_scan {
	size_t at;
	unsigned values;
	size_t pause_at;       /* unless it is 0: pause after a comma of the outermost array, from this position on, */
	unsigned pause_values; /* or once there are so many values */
};
/* Bounds what the parser will build, before it builds anything. */
int http_json_scan(struct http_json_scan *scan, const char *text, size_t size, struct clog_error *err);
/* What service_delivery_json writes, each key optional; or the text that service_delivery_parse reads, which gives the
 * results. 0, "" and null lift a setting. The text has a NUL behind it. */
int http_json_delivery(const char *text, size_t size, struct service_delivery *delivery, char *dead_letter,
                       unsigned *kept, struct clog_error *err);
/* {"bytes":N,"seconds":N}. With `kept`, which is as for a delivery, each key is optional and null is 0. */
int http_json_retention(const char *text, size_t size, struct service_retention *retention, unsigned *kept,
                        struct clog_error *err);
/* The arguments of a word whose kind is set. {"reason":"TEXT","pause_ms":N} for SERVICE_WORD_RETRY and
 * SERVICE_WORD_RELEASE. For SERVICE_WORD_FAIL {"reason":"TEXT","final":true}: without "final" it becomes a retry. Each
 * key is optional, except the pause of a release. */
int http_json_word(const char *text, size_t size, struct service_word *word, struct clog_error *err);

/* Gives a record as {"offset":N,"value":"BASE64","time":"RFC 3339"}, or as the book's {"record":{"value":..,"offset":N}},
 * each with its attributes. Allocated; NULL without memory. before and after are put around it. */
char *http_json_record(const struct service_record *record, const void *data, const char *before, const char *after,
                       size_t *size);
char *http_json_book(const struct service_record *record, const void *data, size_t *size);

#endif
