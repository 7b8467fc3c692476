#include "net/http/records/http_batch.h"

#include "base/error/error.h"
#include "service/service.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include <jansson.h>

/* These make an array of the elements that follow or precede a comma. Their 0 keeps a stray comma an error. */
#define OPENING "[0,"
#define CLOSING "0]"

/* ---- NDJSON ---- */

static bool is_empty(const char *line, size_t size)
{
	for (size_t i = 0; i < size; i++)
		if (memchr(" \t\r\n", line[i], 4) == NULL)
			return false;
	return true;
}

static int take_line(struct record_json_reader *reader, const char *line, size_t size, struct service_builder *batch,
                     struct clog_error *err)
{
	const uint32_t index = batch->batch.count;
	struct clog_error cause = {0};
	json_t *json;
	int rc = http_json_scan(&(struct http_json_scan){0}, line, size, err);
	if (rc != 0)
		return rc;
	const char *first = line;
	while (first < line + size && (*first == ' ' || *first == '\t'))
		first++;
	if (first < line + size && *first == '[')
		return clog_error_set(err, -EINVAL,
		                      "record %" PRIu32
		                      " is a JSON array, but NDJSON needs one record per line; send arrays with "
		                      "Content-Type: application/json",
		                      index);
	/* A record alone may be a text, which is no document of its own to all parsers. */
	rc = http_saved_parse(line, size, JSON_DECODE_ANY | JSON_ALLOW_NUL, &json, &cause);
	if (rc != 0)
		return clog_error_set(err, rc, "record %" PRIu32 ": %s", index, cause.text);
	rc = http_json_take_record(reader, json, batch, err);
	json_decref(json);
	return rc;
}

static int step_lines(struct http_batch *batch, struct service_builder *records, struct clog_error *err)
{
	const size_t size = batch->saved.size, pause_at = batch->scan.at + batch->step_size;
	const uint32_t pause_count = records->batch.count + HTTP_BATCH_STEP_COUNT;
	size_t at = batch->scan.at;
	int rc = 0;
	while (rc == 0 && at < size && at < pause_at && records->batch.count < pause_count) {
		const char *const line = batch->saved.text + at;
		size_t line_size = 0;
		/* Neither of the two is ever in a text of JSON. */
		while (at + line_size < size && line[line_size] != '\n' && line[line_size] != '\r')
			line_size++;
		line_size += at + line_size < size;
		if (!is_empty(line, line_size))
			rc = take_line(&batch->reader, line, line_size, records, err);
		at += line_size;
	}
	batch->scan.at = at;
	batch->done = at == size;
	return rc;
}

/* ---- An array ---- */

static void note_flaw(struct http_batch *batch, enum http_batch_flaw flaw, int status)
{
	if (status == 0)
		return;
	batch->flaw = flaw;
	batch->status = status;
}

/* Parses the text from `begin` to the end of the scan as a document of its own. NULL after noting a flaw. */
static json_t *parse_piece(struct http_batch *batch, size_t begin, struct clog_error *err)
{
	const size_t opening = begin > 0 ? strlen(OPENING) : 0, closing = batch->done ? 0 : strlen(CLOSING);
	const size_t size = batch->scan.at - begin;
	struct buffer piece = {0};
	json_error_t error;
	if (buffer_reserve(&piece, opening + size + closing + 1) != 0) {
		note_flaw(batch, HTTP_BATCH_SYNTAX, clog_error_set(err, -ENOMEM, "out of memory"));
		return NULL;
	}
	buffer_add(&piece, OPENING, opening);
	buffer_add(&piece, batch->saved.text + begin, size);
	buffer_add(&piece, CLOSING, closing);
	json_t *const json = json_loadb(piece.data, piece.size, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
	buffer_finish(&piece);
	if (json == NULL) {
		error.position += (int)begin - (int)opening;
		note_flaw(batch, HTTP_BATCH_SYNTAX,
		          http_saved_refuse(batch->saved.text, batch->saved.size, &error, err));
	}
	return json;
}

static int take_elements(struct http_batch *batch, const json_t *json, size_t first, struct service_builder *records,
                         struct clog_error *err)
{
	if (!json_is_array(json))
		return clog_error_set(
			err, -EINVAL,
			"invalid body: expected an array of records, each either \"BASE64\" or {\"value\":\"BASE64\"}");
	int rc = 0;
	for (size_t i = first; rc == 0 && i + !batch->done < json_array_size(json); i++)
		rc = http_json_take_record(&batch->reader, json_array_get(json, i), records, err);
	return rc;
}

static bool begins_array(const struct http_saved *saved)
{
	size_t at = 0;
	while (at < saved->size && is_empty(saved->text + at, 1))
		at++;
	return at < saved->size && saved->text[at] == '[';
}

/* After a flaw it goes on, but only looks for worse ones. Exceeding a maximum is worse than all. */
static int step_array(struct http_batch *batch, struct service_builder *records, struct clog_error *err)
{
	const size_t begin = batch->scan.at;
	batch->scan.pause_at = begin > 0 || begins_array(&batch->saved) ? begin + batch->step_size : 0;
	batch->scan.pause_values = batch->scan.values + HTTP_BATCH_STEP_COUNT;
	const int rc = http_json_scan(&batch->scan, batch->saved.text, batch->saved.size, err);
	if (rc != 0)
		return rc;
	batch->done = batch->scan.at == batch->saved.size;
	json_t *const json = batch->flaw < HTTP_BATCH_SYNTAX ? parse_piece(batch, begin, err) : NULL;
	if (batch->flaw < HTTP_BATCH_KEY)
		note_flaw(batch, HTTP_BATCH_KEY, http_saved_normalize(json, err));
	if (batch->flaw < HTTP_BATCH_RECORD)
		note_flaw(batch, HTTP_BATCH_RECORD, take_elements(batch, json, begin > 0, records, err));
	json_decref(json);
	return batch->done ? batch->status : 0;
}

/* ---- Both ---- */

int http_batch_init(struct http_batch *batch, bool is_array, const char *text, size_t size, struct clog_error *err)
{
	*batch = (struct http_batch){.step_size = HTTP_BATCH_STEP_SIZE, .is_array = is_array};
	const int rc = http_saved_take(&batch->saved, text, size, err);
	return rc != 0 ? rc : record_json_reader_init(&batch->reader, RECORD_JSON_STRICT, size, err);
}

int http_batch_step(struct http_batch *batch, struct service_builder *records, struct clog_error *err)
{
	return (batch->is_array ? step_array : step_lines)(batch, records, err);
}

void http_batch_finish(struct http_batch *batch)
{
	record_json_reader_finish(&batch->reader);
	http_saved_finish(&batch->saved);
}
