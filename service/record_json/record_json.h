/* record_json: a record as JSON, for HTTP and for clog. docs/reference/attributes.md has the fields.
 *
 * The reader accepts every record that the writer writes, in both of its modes, and gives the same value and
 * attributes. It ignores "offset" and "time", which the log assigns, if they are as the writer has them.
 *
 * Beyond the modes, `clog append --json` and HTTP differ on input that the writer never prints. clog treats a
 * field's name in other letter case as unknown, and an offset of "7" or 7.0 as malformed; HTTP accepts both. As a
 * producer's time, clog also reads the number 20261218 as a date and a negative one as an age; HTTP counts every
 * number from 1970. */
#ifndef CLOG_SERVICE_RECORD_JSON_RECORD_JSON_H
#define CLOG_SERVICE_RECORD_JSON_RECORD_JSON_H

#include <stddef.h>

struct clog_error;
struct json_t;
struct service_builder;
struct service_record;

/* ---- Reading ---- */

#define RECORD_JSON_SIZE_MAX (16u << 20) /* bytes of a document that holds records */

/* How the reader treats a part of the JSON that the record cannot keep: an unknown field, a "time" that is not
 * the log's, bytes that are given both in base64 and as text, or a producer's time of 0. */
enum record_json_mode {
	/* It refuses the record. This is HTTP's mode, where few clients would see a warning. */
	RECORD_JSON_STRICT,
	/* It drops that part. An object without an offset that has unknown fields or malformed attributes is the
	 * user's own JSON, and gives only its value, without key or headers. This is clog's mode. A line that
	 *   is a string, or has "value"             gives that, decoded from base64
	 *   has "text" and an "offset"              gives the text as the value
	 *   has neither                             is refused, which stops `clog append --json`
	 *   has an offset and a malformed attribute is refused
	 * The user's own JSON is also refused if its value is a plain word that is base64 only by chance, as in
	 * {"sensor":"a","value":"high"}. */
	RECORD_JSON_LENIENT,
};

/* Reads the records of one document. The fields are private. */
struct record_json_reader {
	enum record_json_mode mode;
	unsigned char *decoded; /* the bytes of the current record that came in base64 */
	size_t size, capacity;
	bool has_relative_time;
};

/* Prepares a reader for a document of `size` bytes. -EMSGSIZE or -ENOMEM, with a sentence; calling
 * record_json_reader_finish is optional then. */
int record_json_reader_init(struct record_json_reader *reader, enum record_json_mode mode, size_t size,
                            struct clog_error *err);
void record_json_reader_finish(struct record_json_reader *reader);

/* Adds a record of the reader's document to a batch: an object, or a string that is the value in base64. Parse the
 * document with JSON_ALLOW_NUL, because a text may contain one. Each error has a sentence and adds nothing: -EINVAL,
 * -EMSGSIZE (the value or the batch), -E2BIG (the attributes), -ENOMEM. With 0, err gets a warning if the record may be
 * the user's own JSON: a field is dropped, or plain text may have been decoded as base64. In the strict mode a warning
 * is printable ASCII. */
int record_json_read(struct record_json_reader *reader, struct json_t *json, struct service_builder *batch,
                     struct clog_error *err);
/* The bytes of the byte order mark with which a line begins: 3 or 0. */
size_t record_json_mark_size(const char *line, size_t size);
/* Parses a line of JSON that holds one record, and adds that to the batch as record_json_read does. Any line may
 * begin with a byte order mark, since files get joined. */
int record_json_read_line(enum record_json_mode mode, const char *line, size_t size, struct service_builder *batch,
                          struct clog_error *err);

/* ---- Writing ---- */

/* The JSON forms in which a record can be written. Each adds the record's attributes as further fields. */
enum record_json_form {
	RECORD_JSON_UTF8,  /* {"offset":N,"value":"BASE64","time":"RFC 3339"}; names of headers are in UTF-8 */
	RECORD_JSON_TEXT,  /* like RECORD_JSON_UTF8, but bytes that are valid UTF-8 go into "text" or "key_text" */
	RECORD_JSON_ASCII, /* like RECORD_JSON_UTF8, but names of headers are escaped to ASCII */
	RECORD_JSON_BOOK,  /* {"value":"BASE64","offset":N}, in ASCII too */
};

/* A record as JSON: the result of record_json_write. */
struct record_json_output {
	char *text;  /* the caller frees it; a NUL follows it */
	size_t size; /* without that NUL */
	bool base64; /* the value is in base64: it is neither text nor null */
};

/* Writes a record and the record->size bytes of its value, between the texts `before` and `after`. -EBADMSG if its
 * attributes are malformed, -ENOMEM: the output is all zeros. */
int record_json_write(enum record_json_form form, const struct service_record *record, const void *data,
                      const char *before, const char *after, struct record_json_output *output);
/* The same as one line, which begins with the field "log" unless that is NULL. */
int record_json_write_of(enum record_json_form form, const char *log, const struct service_record *record,
                         const void *data, struct record_json_output *output);

#endif
