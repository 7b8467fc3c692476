#include "cmd/tool/record_text.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "service/service.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SECOND_NS 1000000000u
#define PIECE_SIZE 3072u /* bytes that are encoded at once: a multiple of 3 */

/* Without an encoder of its own a room would be linked for this alone. */
static int write_base64(const unsigned char *data, size_t size, struct clog_error *err)
{
	static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	char text[PIECE_SIZE / 3 * 4];
	int status = CLOG_OK;
	for (size_t at = 0; at < size && status == CLOG_OK;) {
		size_t used = 0;
		for (const size_t end = size - at < PIECE_SIZE ? size : at + PIECE_SIZE; at < end; at += 3) {
			const size_t left = end - at;
			const unsigned bits = (unsigned)data[at] << 16 | (left > 1 ? (unsigned)data[at + 1] << 8 : 0) |
			                      (left > 2 ? data[at + 2] : 0);
			text[used++] = digits[bits >> 18];
			text[used++] = digits[bits >> 12 & 63];
			text[used++] = left > 1 ? digits[bits >> 6 & 63] : '=';
			text[used++] = left > 2 ? digits[bits & 63] : '=';
		}
		at = at < size ? at : size;
		status = output_write(text, used, err);
	}
	return status;
}

/* A line of JSON that is being written. After a failure the calls do nothing. */
struct line {
	bool as_text;
	int status;
	struct clog_error *err;
};

static void put(struct line *line, const char *text)
{
	if (line->status == CLOG_OK)
		line->status = output_write(text, strlen(text), line->err);
}

/* Writes bytes after the text `as_string` as a string, if that is given and they are UTF-8; else after `as_base64` in base64, and
 * then returns false. */
static bool put_bytes(struct line *line, const char *as_base64, const char *as_string, struct service_bytes bytes)
{
	json_t *const string = as_string != NULL && bytes.data != NULL ? json_stringn(bytes.data, bytes.size) : NULL;
	char *const text = string != NULL ? json_dumps(string, JSON_ENCODE_ANY) : NULL;
	const bool base64 = text == NULL && bytes.data != NULL;
	put(line, text != NULL ? as_string : as_base64);
	put(line, text != NULL ? text : base64 ? "\"" : "null");
	if (base64 && line->status == CLOG_OK)
		line->status = write_base64(bytes.data, bytes.size, line->err);
	put(line, base64 ? "\"" : "");
	free(text);
	json_decref(string);
	return !base64;
}

static void put_time(struct line *line, const char *before, uint64_t time_ns)
{
	const time_t seconds = (time_t)(time_ns / SECOND_NS);
	struct tm parts;
	char text[48];
	gmtime_r(&seconds, &parts);
	const size_t size = strftime(text, sizeof text, "\"%Y-%m-%dT%H:%M:%S", &parts);
	snprintf(text + size, sizeof text - size, ".%09uZ\"", (unsigned)(time_ns % SECOND_NS));
	put(line, before);
	put(line, text);
}

static void put_attributes(struct line *line, const struct service_attributes *attributes)
{
	if (attributes->key.data != NULL)
		put_bytes(line, ",\"key\":", line->as_text ? ",\"key_text\":" : NULL, attributes->key);
	for (uint32_t i = 0; i < attributes->header_count; i++) {
		const struct service_header *const header = &attributes->headers[i];
		const bool has_nul = memchr(header->name.data, '\0', header->name.size) != NULL;
		put(line, i == 0 ? ",\"headers\":[{" : ",{");
		put_bytes(line, "\"name_base64\":", has_nul ? NULL : "\"name\":", header->name);
		put_bytes(line, ",\"value\":", line->as_text ? ",\"text\":" : NULL, header->value);
		put(line, i + 1 == attributes->header_count ? "}]" : "}");
	}
	if (attributes->time_ns != 0)
		put_time(line, ",\"producer_time\":", attributes->time_ns);
	if (attributes->newline)
		put(line, ",\"newline\":true");
}

static int write_json(const struct service_read *read, bool as_text, struct clog_error *err)
{
	static bool warned;
	struct service_attributes attributes;
	struct line line = {.as_text = as_text, .err = err};
	char head[32];
	if (service_attributes_decode(&attributes, read->record.attributes) != 0) {
		clog_error_set(err, -EBADMSG, "the attributes of record %" PRIu64 " are malformed",
		               read->record.offset);
		return CLOG_FAILED;
	}
	const struct service_bytes value = {attributes.null       ? NULL
	                                    : read->data_size > 0 ? read->data
	                                                          : "",
	                                    read->data_size};
	snprintf(head, sizeof head, "{\"offset\":%" PRIu64, read->record.offset);
	put(&line, head);
	/* jq prints null for a field that is missing, so the first such record is named. */
	if (!put_bytes(&line, ",\"value\":", as_text ? ",\"text\":" : NULL, value) && as_text && !warned) {
		fprintf(stderr,
		        "clog: record %" PRIu64
		        " is not UTF-8: such records have \"value\", in base64, instead of \"text\"\n",
		        read->record.offset);
		warned = true;
	}
	put_time(&line, ",\"time\":", read->record.time_ns);
	put_attributes(&line, &attributes);
	put(&line, "}\n");
	return line.status;
}

int record_text_write(enum record_text text, const struct service_read *read, struct clog_error *err)
{
	const char *const data = read->data;
	if (text == RECORD_TEXT_JSON || text == RECORD_TEXT_JSON_TEXT)
		return write_json(read, text == RECORD_TEXT_JSON_TEXT, err);
	const size_t size = read->data_size + read->record.newline;
	int status = CLOG_OK;
	if (text == RECORD_TEXT_OFFSETS)
		status = output_print(err, "%" PRIu64 "\t", read->record.offset);
	if (status == CLOG_OK)
		status = output_write(data, size, err);
	if (status == CLOG_OK && text == RECORD_TEXT_OFFSETS && (size == 0 || data[size - 1] != '\n'))
		status = output_write("\n", 1, err);
	return status;
}
