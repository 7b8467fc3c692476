#include "net/http/http_json.h"

#include "base/error/error.h"
#include "net/http/http_saved.h"
#include "service/record_json/record_json.h"
#include "service/text/reader_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <jansson.h>

/* ---- Writing ---- */

char *http_json_record(const struct service_record *record, const void *data, const char *before, const char *after,
                       size_t *size)
{
	struct record_json_output output;
	record_json_write(RECORD_JSON_ASCII, record, data, before, after, &output);
	*size = output.size;
	return output.text;
}

char *http_json_book(const struct service_record *record, const void *data, size_t *size)
{
	struct record_json_output output;
	record_json_write(RECORD_JSON_BOOK, record, data, "{\"record\":", "}\n", &output);
	*size = output.size;
	return output.text;
}

/* ---- Reading ---- */

int http_json_take_record(struct record_json_reader *reader, json_t *json, struct service_builder *batch,
                          struct clog_error *err)
{
	const uint32_t index = batch->batch.count;
	struct clog_error cause;
	cause.text[0] = '\0';
	if (index >= HTTP_BATCH_COUNT_MAX)
		return clog_error_set(err, -EMSGSIZE, "too many records in one batch (at most %u)",
		                      HTTP_BATCH_COUNT_MAX);
	const int rc = record_json_read(reader, json, batch, &cause);
	if (rc != 0)
		return clog_error_set(err, rc, "record %" PRIu32 ": %s", index, cause.text);
	if (cause.text[0] != '\0' && err != NULL && err->text[0] == '\0')
		clog_error_set(err, 0, "record %" PRIu32 ": %s", index, cause.text);
	if (batch->data.size + batch->attributes.size > HTTP_BATCH_SIZE_MAX)
		return clog_error_set(err, -EMSGSIZE, "the batch is too large (at most %u bytes)", HTTP_BATCH_SIZE_MAX);
	return 0;
}

int http_json_scan(struct http_json_scan *scan, const char *text, size_t size, struct clog_error *err)
{
	unsigned depth = scan->at > 0, values = scan->values;
	bool quoted = false;
	for (size_t i = scan->at; i < size; i++) {
		if (quoted) {
			if (text[i] == '\\')
				i++;
			else if (text[i] == '"')
				quoted = false;
			continue;
		}
		quoted = text[i] == '"';
		if ((text[i] == '[' || text[i] == '{') && ++depth > HTTP_JSON_DEPTH_MAX)
			return clog_error_set(err, -EINVAL,
			                      "the JSON is nested too deeply (at most %d levels) at byte %zu",
			                      HTTP_JSON_DEPTH_MAX, i);
		if ((text[i] == ']' || text[i] == '}') && depth > 0)
			depth--;
		if (text[i] == ',' && ++values > HTTP_BATCH_COUNT_MAX)
			return clog_error_set(err, -EMSGSIZE, "the JSON has too many values (at most %u)",
			                      HTTP_BATCH_COUNT_MAX);
		if (text[i] == ',' && depth == 1 && scan->pause_at > 0 &&
		    (i >= scan->pause_at || values >= scan->pause_values))
			size = i + 1;
	}
	scan->at = size;
	scan->values = values;
	return 0;
}

static int parse(const char *text, size_t size, size_t flags, json_t **json, struct clog_error *err)
{
	struct http_saved saved;
	int rc = http_saved_take(&saved, text, size, err);
	if (rc == 0)
		rc = http_json_scan(&(struct http_json_scan){0}, saved.text, saved.size, err);
	if (rc == 0)
		rc = http_saved_parse(saved.text, saved.size, flags, json, err);
	http_saved_finish(&saved);
	return rc;
}

int http_json_parse(const char *text, size_t size, json_t **json, struct clog_error *err)
{
	int rc = parse(text, size, 0, json, err);
	if (rc == 0 && (rc = http_saved_convert(*json, err)) != 0) {
		json_decref(*json);
		*json = NULL;
	}
	return rc;
}

/* The value of an object's only key. NULL when it is not so. */
static json_t *only(const json_t *object, const char *key)
{
	return json_object_size(object) == 1 ? json_object_get(object, key) : NULL;
}

int http_json_produce(const char *text, size_t size, struct service_builder *batch, struct clog_error *err)
{
	struct record_json_reader reader;
	json_t *json;
	int rc = parse(text, size, JSON_ALLOW_NUL, &json, err);
	if (rc != 0)
		return rc;
	json_t *record = only(json, "record");
	const json_t *value = json_object_get(record, "value");
	/* Go writes null for a value that was never set, so here a tombstone needs its key. */
	const bool tombstone = json_is_null(value) && json_is_string(json_object_get(record, "key"));
	rc = record_json_reader_init(&reader, RECORD_JSON_STRICT, size, err);
	if (!json_is_string(value) && !tombstone)
		rc = clog_error_set(err, -EINVAL, "invalid body: expected {\"record\":{\"value\":\"BASE64\"}}");
	if (rc == 0)
		rc = http_json_take_record(&reader, record, batch, err);
	record_json_reader_finish(&reader);
	json_decref(json);
	return rc;
}

int http_json_consume(const char *text, size_t size, uint64_t *offset, struct clog_error *err)
{
	json_t *json;
	int rc = http_json_parse(text, size, &json, err);
	if (rc != 0)
		return rc;
	const json_t *value = only(json, "offset");
	if (!json_is_integer(value) || json_integer_value(value) < 0)
		rc = clog_error_set(err, -EINVAL, "invalid body: expected {\"offset\":N}, with N from 0 to 2^63 - 1");
	else
		*offset = (uint64_t)json_integer_value(value);
	json_decref(json);
	return rc;
}

/* Adds a field of a delivery to the text that says the same. False if the value has another type. */
static bool add_field(const json_t *json, const struct service_delivery_field *field, char *text, size_t room)
{
	const json_t *value = json_object_get(json, field->json);
	const long long number = json_integer_value(value);
	const char *const name = json_is_string(value) ? json_string_value(value) : "";
	const bool is_log = field->form == SERVICE_FORM_LOG;
	if (value == NULL || !(json_is_null(value) || (is_log ? json_is_string(value) : json_is_integer(value))))
		return value == NULL;
	const json_t *const before = field->form >= SERVICE_FORM_MOST ? json_object_get(json, field[-1].json) : NULL;
	if (field->form == SERVICE_FORM_WIDTH)
		snprintf(text, room, " %s=%lld", field->key, json_is_null(value) ? 1 : number);
	else if (field->form == SERVICE_FORM_MOST && number != 0)
		snprintf(text, room, "..%lldms", number);
	else if (is_log && (name[0] != '\0' || json_integer_value(before) != 0))
		snprintf(text, room, " %s=%.256s", field->key, name);
	else if (is_log && before == NULL)
		snprintf(text, room, " %s=none", field[-1].key);
	else if (field->form < SERVICE_FORM_MOST && number == 0)
		snprintf(text, room, " %s=none", field->key);
	else if (field->form < SERVICE_FORM_MOST)
		snprintf(text, room, " %s=%lld%s", field->key, number, field->form == SERVICE_FORM_TIME ? "ms" : "");
	return strpbrk(name, " \t\r\n=#,;") == NULL && (field->form != SERVICE_FORM_MOST || before != NULL);
}

int http_json_delivery(const char *text, size_t size, struct service_delivery *delivery, char *dead_letter,
                       unsigned *kept, struct clog_error *err)
{
	char settings[2 * SERVICE_READER_TEXT_SIZE] = "";
	size_t known = 0;
	json_t *json = NULL;
	if (strlen(text) != size)
		return clog_error_set(err, -EINVAL, "the body contains a NUL byte");
	if (text[strspn(text, " \t\r\n")] != '{')
		return service_delivery_parse(delivery, dead_letter, kept, text, err);
	int rc = http_json_parse(text, size, &json, err);
	if (rc != 0)
		return rc;
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++) {
		const size_t used = strlen(settings);
		known += json_object_get(json, service_delivery_fields[i].json) != NULL &&
		         add_field(json, &service_delivery_fields[i], settings + used, sizeof settings - used);
	}
	json_object_del(json, SERVICE_WITHHELD); /* the body may be an edited answer */
	if (known != json_object_size(json))
		rc = clog_error_set(err, -EINVAL,
		                    "invalid delivery settings: the valid keys are " SERVICE_DELIVERY_JSON_KEYS);
	json_decref(json);
	if (rc == 0)
		rc = service_delivery_parse(delivery, dead_letter, kept, known > 0 ? settings : "default", err);
	if (known == 0 && kept != NULL)
		*kept = SERVICE_DELIVERY_ALL;
	return rc;
}

/* Reads a limit of a retention, which may be null or absent only in a change. */
static bool take_limit(const json_t *value, bool changes, uint64_t unit, uint64_t *limit)
{
	const json_int_t number = json_integer_value(value);
	*limit = (uint64_t)number * unit;
	return json_is_integer(value) ? number >= 0 && (uint64_t)number <= INT64_MAX / unit
	                              : changes && (value == NULL || json_is_null(value));
}

int http_json_retention(const char *text, size_t size, struct service_retention *retention, unsigned *kept,
                        struct clog_error *err)
{
	json_t *json, *bytes = NULL, *seconds = NULL, *cap = NULL;
	int rc = http_json_parse(text, size, &json, err);
	if (rc != 0)
		return rc;
	/* A replacement names both, so that nobody sets one and forgets the other. */
	if (json_unpack(json, "{s?o, s?o, s?o !}", "bytes", &bytes, "seconds", &seconds, "cap", &cap) != 0 ||
	    !take_limit(cap, true, 1, &retention->cap) || !take_limit(bytes, kept != NULL, 1, &retention->bytes) ||
	    !take_limit(seconds, kept != NULL, UINT64_C(1000000000), &retention->time_ns))
		rc = clog_error_set(err, -EINVAL,
		                    "invalid retention: expected {\"bytes\":SIZE,\"seconds\":TIME}, optionally with "
		                    "\"cap\":SIZE; use 0 for no limit, or PATCH to change only one field");
	if (cap != NULL && retention->cap == 0)
		retention->cap = SERVICE_CAP_NONE;
	if (kept != NULL)
		*kept = (bytes == NULL ? SERVICE_RETAIN_BYTES : 0) | (seconds == NULL ? SERVICE_RETAIN_AGE : 0);
	json_decref(json);
	return rc;
}

int http_json_word(const char *text, size_t size, struct service_word *word, struct clog_error *err)
{
	const bool fails = word->kind == SERVICE_WORD_FAIL, releases = word->kind == SERVICE_WORD_RELEASE;
	json_t *json = NULL, *pause = NULL;
	const char *reason = "";
	size_t reason_size = 0;
	int final = false;
	int rc = http_json_parse(text, size, &json, err);
	if (rc != 0)
		return rc;
	if (json_is_null(json_object_get(json, "reason")))
		json_object_del(json, "reason");
	rc = fails ? json_unpack(json, "{s?s%, s?b !}", "reason", &reason, &reason_size, "final", &final)
	           : json_unpack(json, "{s?s%, s?o !}", "reason", &reason, &reason_size, "pause_ms", &pause);
	const json_int_t pause_ms = json_integer_value(pause);
	if (rc != 0 || (pause != NULL && !json_is_integer(pause)) || pause_ms < 0 || pause_ms > INT64_MAX / 1000000) {
		rc = clog_error_set(
			err, -EINVAL, "invalid body: the valid keys are \"reason\" (a string) and %s",
			fails ? "\"final\" (true or false)"
			      : "\"pause_ms\" (a number from 0 to 9223372036854, or a duration such as \"30s\")");
	} else if (releases && pause_ms == 0 && (pause == NULL || reason_size > 0)) {
		rc = clog_error_set(err, -EINVAL,
		                    "invalid body: \"pause_ms\" is missing or 0; to release the job immediately, send "
		                    "no body");
	} else if (releases) {
		word->pause_ns = (uint64_t)pause_ms * 1000000;
		service_failure_copy(word->reason, reason, reason_size);
	} else {
		word->kind = final ? SERVICE_WORD_FAIL : SERVICE_WORD_RETRY;
		word->pause_ns = pause == NULL ? 0 : pause_ms == 0 ? 1 : (uint64_t)pause_ms * 1000000;
		service_failure_copy(word->reason, reason, reason_size);
	}
	json_decref(json);
	return rc;
}
