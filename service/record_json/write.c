/* write: a record as JSON. The user's bytes become base64, or go through jansson. */
#include "service/record_json/record_json.h"

#include "service/service.h"
#include "service/text/attribute_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <openssl/evp.h>

#define FRAME_SIZE 256u       /* bytes of a record's JSON besides its value, key and headers, at most */
#define HEADER_FRAME_SIZE 48u /* likewise, of a header's */
#define ESCAPED_SIZE 6u       /* bytes for one byte of a text, at most: \u0001 */

/* The text has room for the whole record before the first byte is written. */
struct writer {
	enum record_json_form form;
	char *at;
};

static void put(struct writer *writer, const char *text)
{
	writer->at = stpcpy(writer->at, text);
}

static void put_number(struct writer *writer, const char *field, uint64_t number)
{
	char digits[24] = "", *first = digits + sizeof digits - 1;
	do
		*--first = (char)('0' + number % 10);
	while ((number /= 10) > 0);
	put(writer, field);
	put(writer, first);
}

static void put_time(struct writer *writer, const char *field, uint64_t time_ns)
{
	char time[SERVICE_TIME_TEXT_SIZE];
	service_time_print(time_ns, time);
	writer->at = stpcpy(stpcpy(stpcpy(stpcpy(writer->at, field), "\""), time), "\"");
}

static void put_base64(struct writer *writer, const char *field, struct service_bytes bytes)
{
	put(writer, field);
	if (bytes.data == NULL) {
		put(writer, "null");
		return;
	}
	put(writer, "\"");
	writer->at += EVP_EncodeBlock((unsigned char *)writer->at, bytes.data, (int)bytes.size);
	put(writer, "\"");
}

/* Writes nothing and returns false unless the bytes are valid UTF-8. */
static bool put_text(struct writer *writer, const char *field, struct service_bytes bytes)
{
	const bool ascii = writer->form == RECORD_JSON_ASCII || writer->form == RECORD_JSON_BOOK;
	json_t *const string = json_stringn(bytes.data, bytes.size);
	if (string == NULL)
		return false;
	char *const start = stpcpy(writer->at, field);
	const size_t size = json_dumpb(string, start, ESCAPED_SIZE * (size_t)bytes.size + 2,
	                               JSON_ENCODE_ANY | (ascii ? JSON_ENSURE_ASCII : 0));
	json_decref(string);
	if (size > 0)
		writer->at = start + size;
	return size > 0;
}

/* Writes a value or a key as text if the form and the bytes allow it. Returns whether it has written base64. */
static bool put_bytes(struct writer *writer, const char *field, const char *text_field, struct service_bytes bytes)
{
	if (writer->form == RECORD_JSON_TEXT && put_text(writer, text_field, bytes))
		return false;
	put_base64(writer, field, bytes);
	return bytes.data != NULL;
}

static void put_attributes(struct writer *writer, const struct service_attributes *attributes)
{
	if (attributes->key.data != NULL)
		put_bytes(writer, ",\"key\":", ",\"key_text\":", attributes->key);
	for (uint32_t i = 0; i < attributes->header_count; i++) {
		const struct service_bytes name = attributes->headers[i].name;
		put(writer, i == 0 ? ",\"headers\":[" : ",");
		if (memchr(name.data, '\0', name.size) != NULL || !put_text(writer, "{\"name\":", name))
			put_base64(writer, "{\"name_base64\":", name);
		put_bytes(writer, ",\"value\":", ",\"text\":", attributes->headers[i].value);
		put(writer, i + 1 == attributes->header_count ? "}]" : "}");
	}
	if (attributes->time_ns != 0)
		put_time(writer, ",\"producer_time\":", attributes->time_ns);
	if (attributes->newline)
		put(writer, ",\"newline\":true");
}

int record_json_write(enum record_json_form form, const struct service_record *record, const void *data,
                      const char *before, const char *after, struct record_json_output *output)
{
	struct service_attributes attributes;
	*output = (struct record_json_output){0};
	if (service_attributes_decode(&attributes, record->attributes) != 0)
		return -EBADMSG;
	const size_t size = record->size, value_size = form == RECORD_JSON_TEXT ? ESCAPED_SIZE * size : size / 3 * 4;
	output->text = malloc(strlen(before) + FRAME_SIZE + value_size + strlen(after) +
	                      ESCAPED_SIZE * (size_t)record->attributes.size +
	                      HEADER_FRAME_SIZE * (size_t)attributes.header_count);
	if (output->text == NULL)
		return -ENOMEM;
	const struct service_bytes value = {attributes.null ? NULL : data != NULL ? data : "", record->size};
	struct writer writer = {form, stpcpy(output->text, before)};
	if (form == RECORD_JSON_BOOK) {
		output->base64 = put_bytes(&writer, "{\"value\":", "{\"text\":", value);
		put_number(&writer, ",\"offset\":", record->offset);
	} else {
		put_number(&writer, "{\"offset\":", record->offset);
		output->base64 = put_bytes(&writer, ",\"value\":", ",\"text\":", value);
		put_time(&writer, ",\"time\":", record->time_ns);
	}
	put_attributes(&writer, &attributes);
	put(&writer, "}");
	put(&writer, after);
	output->size = (size_t)(writer.at - output->text);
	return 0;
}
