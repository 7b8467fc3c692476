/* read: a record from JSON that jansson has parsed. */
#include "service/record_json/record_json.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "base/parse/parse.h"
#include "service/service.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <openssl/evp.h>

#define LOWER_CASE "abcdefghijklmnopqrstuvwxyz"
#define UPPER_CASE "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define BASE64_DIGITS UPPER_CASE LOWER_CASE "0123456789+/"
#define MARK "\xef\xbb\xbf"
#define WORD_SIZE_MAX 20u
#define PRINTED_TIME "0000-00-00T00:00:00.000000000Z" /* 0 stands for any digit */

/* ---- Fields ---- */

enum field { NAME, NAME_BASE64, VALUE, TEXT, KEY, KEY_TEXT, HEADERS, PRODUCER_TIME, NEWLINE, OFFSET, TIME, FIELDS };

/* The fields that each kind of object may have, as bits. */
#define HEADER_FIELDS (1U << NAME | 1U << NAME_BASE64 | 1U << VALUE | 1U << TEXT)
#define RECORD_FIELDS (~(1U << NAME | 1U << NAME_BASE64))

static const char *const names[FIELDS] = {
	"name",    "name_base64",   "value",   "text",   "key",  "key_text",
	"headers", "producer_time", "newline", "offset", "time",
};

struct fields {
	const json_t *of[FIELDS]; /* each known field's value, or NULL if the object lacks it */
	const char *unknown;      /* the name of a field that is unknown or not allowed, or NULL */
};

/* Collects a JSON object's fields; `allowed` has a bit for each known one. Any other JSON value has no fields. */
static struct fields find_fields(json_t *object, unsigned allowed)
{
	struct fields fields = {0};
	const char *name;
	json_t *value;
	json_object_foreach(object, name, value) {
		enum field field = 0;
		while (field < FIELDS && strcmp(name, names[field]) != 0)
			field++;
		if (field < FIELDS && (allowed & 1U << field) != 0)
			fields.of[field] = value;
		else
			fields.unknown = name;
	}
	return fields;
}

/* Decodes a string of base64 with its padding (RFC 4648). OpenSSL alone would also accept blanks and stray padding. */
static bool decode(struct record_json_reader *reader, const json_t *json, struct service_bytes *bytes)
{
	const char *const text = json_string_value(json);
	if (text == NULL)
		return false;
	const size_t size = json_string_length(json), digits = strspn(text, BASE64_DIGITS), padding = size - digits;
	if (size % 4 != 0 || padding > 2 || strspn(text + digits, "=") != padding)
		return false;
	/* The buffer is sized for the whole document, and no string is decoded twice, so this fits. */
	assert(size / 4 * 3 <= reader->capacity - reader->size);
	*bytes = (struct service_bytes){reader->decoded + reader->size, (uint32_t)(size / 4 * 3 - padding)};
	const int count = EVP_DecodeBlock(reader->decoded + reader->size, (const unsigned char *)text, (int)size);
	reader->size += bytes->size;
	return count >= 0;
}

/* Reads the bytes that an object has in one of two fields: in base64, or as text. Without either they are null. */
static int read_bytes(struct record_json_reader *reader, const struct fields *fields, enum field base64_field,
                      enum field text_field, struct service_bytes *bytes, struct clog_error *err)
{
	const json_t *const base64 = fields->of[base64_field], *const text = fields->of[text_field];
	*bytes = (struct service_bytes){0};
	if (base64 != NULL && text != NULL && reader->mode == RECORD_JSON_STRICT)
		return clog_error_set(err, -EINVAL, "'%s' and '%s' cannot be used together", names[base64_field],
		                      names[text_field]);
	if (base64 != NULL && !json_is_null(base64) && !decode(reader, base64, bytes))
		return clog_error_set(err, -EINVAL, "'%s' is not valid base64", names[base64_field]);
	if (base64 != NULL || text == NULL)
		return 0;
	*bytes = (struct service_bytes){json_string_value(text), (uint32_t)json_string_length(text)};
	return json_is_string(text) ? 0 : clog_error_set(err, -EINVAL, "'%s' must be a string", names[text_field]);
}

/* ---- Attributes ---- */

static int read_header(struct record_json_reader *reader, json_t *json, struct service_header *header,
                       struct clog_error *err)
{
	const struct fields fields = find_fields(json, HEADER_FIELDS);
	if (fields.unknown != NULL && reader->mode == RECORD_JSON_STRICT)
		return clog_error_set(err, -EINVAL, "unknown field: expected only 'name' and 'value'");
	const int rc = read_bytes(reader, &fields, NAME_BASE64, NAME, &header->name, err);
	if (rc == 0 && header->name.data == NULL)
		return clog_error_set(err, -EINVAL, "expected an object with 'name' and 'value'");
	return rc != 0 ? rc : read_bytes(reader, &fields, VALUE, TEXT, &header->value, err);
}

static int read_headers(struct record_json_reader *reader, const json_t *list, struct service_attributes *attributes,
                        struct clog_error *err)
{
	if (list != NULL && !json_is_null(list) && !json_is_array(list))
		return clog_error_set(err, -EINVAL, "'headers' must be an array of objects with 'name' and 'value'");
	for (size_t i = 0; i < json_array_size(list); i++) {
		struct service_header header = {0};
		struct clog_error cause;
		if (read_header(reader, json_array_get(list, i), &header, &cause) != 0)
			return clog_error_set(err, -EINVAL, "header %zu: %s", i + 1, cause.text);
		if (service_attributes_add(attributes, header.name, header.value) != 0)
			return clog_error_refuse(err, REFUSAL_HEADERS_TOO_LARGE);
	}
	return 0;
}

static int read_time(struct record_json_reader *reader, const json_t *json, uint64_t *time_ns, struct clog_error *err)
{
	const bool strict = reader->mode == RECORD_JSON_STRICT;
	const char *text = json_string_value(json);
	size_t size = json_string_length(json);
	struct clog_error cause;
	char number[24];
	if (json == NULL || json_is_null(json))
		return 0;
	if (json_is_integer(json)) {
		/* With "@" a number always counts from 1970. Without it, 20261218 is a date. */
		size = (size_t)snprintf(number, sizeof number, "%s%lld", strict ? "@" : "", json_integer_value(json));
		text = number;
	}
	if (text == NULL)
		return clog_error_set(err, -EINVAL, "'producer_time' must be a string or an integer");
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	if (service_parse_when(text, size, now_ns, time_ns, &cause) != 0)
		return clog_error_set(err, -EINVAL, "invalid 'producer_time': %s", cause.text);
	reader->has_relative_time |= service_when_is_relative(text, size, now_ns);
	if (strict && *time_ns == 0)
		return clog_error_set(err, -EINVAL, "'producer_time' must be after 1970-01-01T00:00Z");
	return 0;
}

static int read_attributes(struct record_json_reader *reader, const struct fields *fields,
                           struct service_attributes *attributes, struct clog_error *err)
{
	const json_t *const newline = fields->of[NEWLINE];
	attributes->newline = json_is_true(newline);
	if (newline != NULL && (!json_is_boolean(newline) || (attributes->null && attributes->newline)))
		return clog_error_set(err, -EINVAL,
		                      "'newline' must be true or false (and cannot be true for a null value)");
	int rc = read_bytes(reader, fields, KEY, KEY_TEXT, &attributes->key, err);
	if (rc == 0)
		rc = read_headers(reader, fields->of[HEADERS], attributes, err);
	return rc != 0 ? rc : read_time(reader, fields->of[PRODUCER_TIME], &attributes->time_ns, err);
}

/* ---- The user's own JSON ---- */

/* Whether an object without a numeric "offset" looks like the user's own JSON rather than an encoded record. */
static bool has_own_fields(const struct fields *fields)
{
	return fields->unknown != NULL || fields->of[OFFSET] != NULL || fields->of[TEXT] != NULL ||
	       (fields->of[HEADERS] != NULL && !json_is_array(fields->of[HEADERS]));
}

/* Whether a value is a plain word, such as "high", that is base64 by chance: it decodes to bytes that are not text. */
static bool is_word(const char *value, struct service_bytes decoded)
{
	const size_t capital = value[0] >= 'A' && value[0] <= 'Z';
	const size_t letters = capital + strspn(value + capital, LOWER_CASE);
	return value[letters] == '\0' && letters <= WORD_SIZE_MAX && !parse_is_utf8(decoded.data, decoded.size);
}

/* Whether the bytes have a control character that is unusual in text. NUL is left out: "AAAA" is hardly a word. */
static bool has_controls(struct service_bytes bytes)
{
	for (const unsigned char *at = bytes.data, *const end = at + bytes.size; at < end; at++)
		if (*at != '\0' && *at < ' ' && strchr("\t\n\r\033", *at) == NULL)
			return true;
	return false;
}

/* Guesses, for a warning, whether plain text was decoded as base64: words, hashes and paths rarely mix letter cases. */
static bool may_be_plain(const json_t *json, struct service_bytes decoded)
{
	const char *const text = json_string_value(json);
	return text != NULL && text[0] != '\0' && strchr(text, '=') == NULL &&
	       (strpbrk(text + 1, UPPER_CASE) == NULL || strpbrk(text, LOWER_CASE) == NULL) &&
	       (has_controls(decoded) || !parse_is_utf8(decoded.data, decoded.size));
}

/* Whether "offset" and "time" have the form that record_json_write prints. Then they are not the user's data. */
static bool is_printed(const struct fields *fields)
{
	const char *const time = json_string_value(fields->of[TIME]);
	bool same = json_is_integer(fields->of[OFFSET]) && time != NULL && strlen(time) == strlen(PRINTED_TIME);
	for (size_t i = 0; same && time[i] != '\0'; i++)
		same = PRINTED_TIME[i] == (time[i] >= '0' && time[i] <= '9' ? '0' : time[i]);
	return same;
}

/* The name of a field that will be lost when the object becomes a record, or NULL. */
static const char *dropped_field(const struct fields *fields)
{
	static const enum field pairs[][2] = {{VALUE, TEXT}, {KEY, KEY_TEXT}, {NAME_BASE64, NAME}};
	for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++)
		if (fields->of[pairs[i][0]] != NULL && fields->of[pairs[i][1]] != NULL)
			return names[pairs[i][1]];
	if (fields->unknown != NULL && is_printed(fields) && strcmp(fields->unknown, "log") == 0)
		return NULL; /* from record_json_write_of */
	if (fields->unknown != NULL || is_printed(fields))
		return fields->unknown;
	if (fields->of[TIME] != NULL)
		return names[TIME];
	/* RECORD_JSON_BOOK prints an offset without a time, but never together with "text". */
	return fields->of[OFFSET] != NULL && fields->of[TEXT] != NULL ? names[OFFSET] : NULL;
}

/* Puts a warning into err if an accepted record lost a field, or had plain text decoded as base64. */
static void warn(const struct fields *fields, struct service_bytes value, const struct service_attributes *attributes,
                 struct clog_error *err)
{
	const char *dropped = dropped_field(fields);
	for (size_t i = 0; dropped == NULL && i < json_array_size(fields->of[HEADERS]); i++) {
		const struct fields header = find_fields(json_array_get(fields->of[HEADERS], i), HEADER_FIELDS);
		dropped = dropped_field(&header);
	}
	const enum field plain = is_printed(fields)                               ? FIELDS
	                         : may_be_plain(fields->of[VALUE], value)         ? VALUE
	                         : may_be_plain(fields->of[KEY], attributes->key) ? KEY
	                                                                          : FIELDS;
	if (dropped != NULL)
		clog_error_set(err, 0, "ignoring the field '%.64s'", dropped);
	else if (plain != FIELDS)
		clog_error_set(err, 0, "the %s '%.32s' looks like plain text but was decoded as base64", names[plain],
		               json_string_value(fields->of[plain]));
}

/* ---- Records ---- */

/* Reads the value. "text" counts only beside an offset, as clog prints it, since users' own JSON often has a "text". */
static int read_value(struct record_json_reader *reader, const struct fields *fields, bool own,
                      struct service_bytes *value, struct clog_error *err)
{
	const json_t *const base64 = fields->of[VALUE];
	const bool as_text = base64 == NULL && json_is_string(fields->of[TEXT]) && json_is_integer(fields->of[OFFSET]);
	if (!as_text && !json_is_string(base64) && (own || !json_is_null(base64)))
		return clog_error_set(err, -EINVAL, "missing field 'value' (a base64 string)");
	const int rc = read_bytes(reader, fields, VALUE, TEXT, value, err);
	if (rc == 0 && own && is_word(json_string_value(base64), *value))
		return clog_error_set(err, -EINVAL, "the value '%s' looks like plain text; it must be base64-encoded",
		                      json_string_value(base64));
	return rc;
}

static int add(struct service_builder *batch, struct service_bytes value, const struct service_attributes *attributes,
               struct clog_error *err)
{
	const int rc = service_builder_add(batch, value.data, value.size, attributes);
	if (rc == -EMSGSIZE)
		return clog_error_set(err, rc, "record too large (at most %u bytes), or the batch is full",
		                      SERVICE_RECORD_SIZE_MAX);
	return rc == 0 ? 0 : clog_error_set(err, rc, "%s", rc == -ENOMEM ? "out of memory" : refusal_of(rc)->sentence);
}

int record_json_read(struct record_json_reader *reader, json_t *json, struct service_builder *batch,
                     struct clog_error *err)
{
	const struct fields fields = json_is_string(json) ? (struct fields){.of[VALUE] = json}
	                                                  : find_fields(json, RECORD_FIELDS);
	const bool strict = reader->mode == RECORD_JSON_STRICT, has_offset = json_is_integer(fields.of[OFFSET]);
	const bool may_be_own = !strict && !has_offset, own = may_be_own && has_own_fields(&fields);
	struct service_attributes attributes;
	struct service_bytes value = {0};
	if (strict && fields.unknown != NULL)
		return clog_error_set(err, -EINVAL,
		                      "unknown field: expected value, key, headers, producer_time or newline");
	if (strict && fields.of[OFFSET] != NULL && !has_offset)
		return clog_error_set(err, -EINVAL, "'offset' must be an integer");
	if (strict && fields.of[TIME] != NULL && !is_printed(&fields))
		return clog_error_set(err, -EINVAL,
		                      "'time' is set by the server; use 'producer_time' for your own timestamp");
	reader->size = 0;
	int rc = read_value(reader, &fields, own, &value, err);
	if (rc != 0)
		return rc;
	service_attributes_init(&attributes);
	attributes.null = value.data == NULL;
	rc = own ? -EINVAL : read_attributes(reader, &fields, &attributes, err);
	batch->has_relative_time |= reader->has_relative_time;
	if (rc == 0)
		warn(&fields, value, &attributes, err);
	if (rc != -EINVAL || !may_be_own || attributes.null)
		return rc != 0 ? rc : add(batch, value, &attributes, err);
	/* The other fields do not fit a record. Version 0.2.0 accepted such a line, so append just its value. */
	rc = add(batch, value, NULL, err);
	return rc != 0 ? rc
	               : clog_error_set(err, 0,
	                                "appended only the base64-decoded 'value' field of the JSON object; its other "
	                                "fields were ignored");
}

int record_json_reader_init(struct record_json_reader *reader, enum record_json_mode mode, size_t size,
                            struct clog_error *err)
{
	*reader = (struct record_json_reader){.mode = mode};
	if (size > RECORD_JSON_SIZE_MAX)
		return clog_error_set(err, -EMSGSIZE, "the JSON is too large (at most %u bytes)", RECORD_JSON_SIZE_MAX);
	reader->capacity = size / 4 * 3 + 3;
	reader->decoded = malloc(reader->capacity);
	return reader->decoded != NULL ? 0 : clog_error_set(err, -ENOMEM, "out of memory");
}

void record_json_reader_finish(struct record_json_reader *reader)
{
	free(reader->decoded);
	*reader = (struct record_json_reader){0};
}

size_t record_json_mark_size(const char *line, size_t size)
{
	return size >= strlen(MARK) && memcmp(line, MARK, strlen(MARK)) == 0 ? strlen(MARK) : 0;
}

int record_json_read_line(enum record_json_mode mode, const char *line, size_t size, struct service_builder *batch,
                          struct clog_error *err)
{
	struct record_json_reader reader;
	json_error_t wrong;
	const size_t mark = record_json_mark_size(line, size);
	int rc = record_json_reader_init(&reader, mode, size, err);
	if (rc != 0)
		return rc;
	json_t *const json = json_loadb(line + mark, size - mark,
	                                JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL | JSON_DECODE_ANY, &wrong);
	if (json != NULL)
		rc = record_json_read(&reader, json, batch, err);
	else if (json_error_code(&wrong) == json_error_out_of_memory)
		rc = clog_error_set(err, -ENOMEM, "out of memory");
	else
		rc = clog_error_set(err, -EINVAL, "invalid JSON: %s", wrong.text);
	json_decref(json);
	record_json_reader_finish(&reader);
	return rc;
}
