/* http_json_write: records as JSON. Users' bytes become base64, or go through jansson. */
#include "net/http/http_json.h"

#include "net/http/http_target.h"
#include "service/attribute_text.h"

#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <openssl/evp.h>

#define FRAME_SIZE 256u       /* bytes of a record's JSON besides its value, key and headers, at most */
#define HEADER_FRAME_SIZE 48u /* likewise, of a header's */
#define ESCAPED_SIZE 6u       /* bytes for one byte of a text, at most: \u0001 */

static char *put_bytes(char *at, const char *before, struct service_bytes bytes)
{
	at = stpcpy(at, before);
	if (bytes.data == NULL)
		return stpcpy(at, "null");
	*at++ = '"';
	at += EVP_EncodeBlock((unsigned char *)at, bytes.data, (int)bytes.size);
	return stpcpy(at, "\"");
}

static char *put_time(char *at, const char *before, uint64_t time_ns)
{
	char time[SERVICE_TIME_TEXT_SIZE];
	service_time_print(time_ns, time);
	return stpcpy(stpcpy(stpcpy(stpcpy(at, before), "\""), time), "\"");
}

static char *put_header(char *at, const struct service_header *header)
{
	const struct service_bytes name = header->name;
	const size_t room = ESCAPED_SIZE * (size_t)name.size + 2, before = strlen("{\"name\":");
	json_t *text = memchr(name.data, '\0', name.size) == NULL ? json_stringn(name.data, name.size) : NULL;
	const size_t size = text != NULL ? json_dumpb(text, at + before, room, JSON_ENCODE_ANY | JSON_ENSURE_ASCII) : 0;
	json_decref(text);
	if (size > 0)
		at = (char *)mempcpy(at, "{\"name\":", before) + size;
	else
		at = put_bytes(at, "{\"name_base64\":", name);
	return stpcpy(put_bytes(at, ",\"value\":", header->value), "}");
}

static char *put_attributes(char *at, const struct service_attributes *attributes)
{
	if (attributes->key.data != NULL)
		at = put_bytes(at, ",\"key\":", attributes->key);
	for (uint32_t i = 0; i < attributes->header_count; i++)
		at = put_header(stpcpy(at, i == 0 ? ",\"headers\":[" : ","), &attributes->headers[i]);
	if (attributes->header_count > 0)
		at = stpcpy(at, "]");
	if (attributes->time_ns != 0)
		at = put_time(at, ",\"producer_time\":", attributes->time_ns);
	return attributes->newline ? stpcpy(at, ",\"newline\":true") : at;
}

static char *print(const struct service_record *record, const void *data, bool book, const char *before,
                   const char *after, size_t *size)
{
	struct service_attributes attributes;
	char digits[HTTP_DIGITS_SIZE];
	if (service_attributes_decode(&attributes, record->attributes) != 0)
		return NULL;
	char *const text = malloc(strlen(before) + FRAME_SIZE + (size_t)record->size / 3 * 4 + strlen(after) +
	                          ESCAPED_SIZE * (size_t)record->attributes.size +
	                          HEADER_FRAME_SIZE * (size_t)attributes.header_count);
	if (text == NULL)
		return NULL;
	const struct service_bytes value = {attributes.null ? NULL : data != NULL ? data : "", record->size};
	const char *const offset = http_digits(record->offset, digits);
	char *at = stpcpy(text, before);
	if (book)
		at = stpcpy(stpcpy(put_bytes(at, "{\"value\":", value), ",\"offset\":"), offset);
	else
		at = put_time(put_bytes(stpcpy(stpcpy(at, "{\"offset\":"), offset), ",\"value\":", value),
		              ",\"time\":", record->time_ns);
	*size = (size_t)(stpcpy(stpcpy(put_attributes(at, &attributes), "}"), after) - text);
	return text;
}

char *http_json_record(const struct service_record *record, const void *data, const char *before, const char *after,
                       size_t *size)
{
	return print(record, data, false, before, after, size);
}

char *http_json_book(const struct service_record *record, const void *data, size_t *size)
{
	return print(record, data, true, "{\"record\":", "}\n", size);
}
