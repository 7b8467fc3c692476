/* write: a record as JSON. The user's bytes become base64, or text if the form allows it. */
#include "service/record_json/record_json.h"

#include "base/json_out/json_out.h"
#include "base/parse/parse.h"
#include "service/service.h"
#include "service/text/attribute_text.h"

#include <errno.h>
#include <string.h>

#include <openssl/evp.h>

#define FRAME_SIZE 128u /* bytes of a typical record's JSON besides its value and attributes */

static size_t base64_size(size_t size)
{
	return (size + 2) / 3 * 4;
}

static size_t encode_base64(char *to, const void *data, size_t size)
{
	return (size_t)EVP_EncodeBlock((unsigned char *)to, data, (int)size);
}

static void put_time(struct json_out *json, const char *key, uint64_t time_ns)
{
	char time[SERVICE_TIME_TEXT_SIZE];
	service_time_print(time_ns, time);
	json_out_string(json, key, time);
}

/* Writes bytes as text under `text_key` if `as_text` is set and they are valid UTF-8, or else as base64 or null under
 * `key`. Returns whether it has written base64. */
static bool put_bytes(struct json_out *json, const char *key, const char *text_key, bool as_text,
                      struct service_bytes bytes)
{
	const bool base64 = bytes.data != NULL && !(as_text && parse_is_utf8(bytes.data, bytes.size));
	if (base64)
		json_out_encoded(json, key, bytes.data, bytes.size, encode_base64, base64_size(bytes.size));
	else if (bytes.data != NULL)
		json_out_bytes(json, text_key, bytes.data, bytes.size);
	else
		json_out_null(json, key);
	return base64;
}

static void put_headers(struct json_out *json, const struct service_attributes *attributes, bool as_text)
{
	json_out_array(json, "headers");
	for (uint32_t i = 0; i < attributes->header_count; i++) {
		const struct service_bytes name = attributes->headers[i].name;
		json_out_object(json, NULL);
		put_bytes(json, "name_base64", "name", memchr(name.data, '\0', name.size) == NULL, name);
		put_bytes(json, "value", "text", as_text, attributes->headers[i].value);
		json_out_end(json);
	}
	json_out_end(json);
}

static void put_attributes(struct json_out *json, const struct service_attributes *attributes, bool as_text)
{
	if (attributes->key.data != NULL)
		put_bytes(json, "key", "key_text", as_text, attributes->key);
	if (attributes->header_count > 0)
		put_headers(json, attributes, as_text);
	if (attributes->time_ns != 0)
		put_time(json, "producer_time", attributes->time_ns);
	if (attributes->newline)
		json_out_bool(json, "newline", true);
}

static int write_record(enum record_json_form form, const char *log, const struct service_record *record,
                        const void *data, const char *before, const char *after, struct record_json_output *output)
{
	struct service_attributes attributes;
	*output = (struct record_json_output){0};
	if (service_attributes_decode(&attributes, record->attributes) != 0)
		return -EBADMSG;
	const struct service_bytes value = {attributes.null ? NULL : data != NULL ? data : "", record->size};
	const bool as_text = form == RECORD_JSON_TEXT, book = form == RECORD_JSON_BOOK;
	struct json_out json = {.ascii = form == RECORD_JSON_ASCII || book};
	json_out_reserve(&json, FRAME_SIZE + base64_size((size_t)record->size + record->attributes.size));
	json_out_raw(&json, before);
	json_out_object(&json, NULL);
	if (log != NULL)
		json_out_string(&json, "log", log);
	if (!book)
		json_out_number(&json, "offset", record->offset);
	const bool base64 = put_bytes(&json, "value", "text", as_text, value);
	if (book)
		json_out_number(&json, "offset", record->offset);
	else
		put_time(&json, "time", record->time_ns);
	put_attributes(&json, &attributes, as_text);
	output->text = json_out_finish(&json, after, &output->size);
	output->base64 = base64 && output->text != NULL;
	return output->text != NULL ? 0 : -ENOMEM;
}

int record_json_write(enum record_json_form form, const struct service_record *record, const void *data,
                      const char *before, const char *after, struct record_json_output *output)
{
	return write_record(form, NULL, record, data, before, after, output);
}

int record_json_write_of(enum record_json_form form, const char *log, const struct service_record *record,
                         const void *data, struct record_json_output *output)
{
	return write_record(form, log, record, data, "", "\n", output);
}
