#include "cmd/commands/key_text.h"

#include "base/parse/parse.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "service/text/attribute_text.h"

#include <inttypes.h>
#include <openssl/evp.h>

#define SECONDS_SIZE 19 /* bytes of a time up to its seconds */

static int write_json(const struct service_key *key, const char *time, bool as_text, struct clog_error *err)
{
	static unsigned char base64[(SERVICE_ATTRIBUTES_SIZE_MAX / 3 + 1) * 4 + 1]; /* large */
	struct json_out json = json_out_begin();
	if (as_text && parse_is_utf8(key->name.data, key->name.size)) {
		json_out_bytes(&json, "key_text", key->name.data, key->name.size);
	} else {
		EVP_EncodeBlock(base64, key->name.data, (int)key->name.size);
		json_out_string(&json, "key", (const char *)base64);
	}
	json_out_number(&json, "version", key->version);
	json_out_number(&json, "size", key->size);
	json_out_string(&json, "time", time);
	return json_line_finish(&json, err);
}

static int write_line(struct service_bytes name, struct clog_error *err)
{
	const unsigned char *const bytes = name.data;
	uint32_t begin = 0;
	for (uint32_t at = 0; at < name.size; at++) {
		if (bytes[at] >= ' ')
			continue;
		if (output_write(bytes + begin, at - begin, err) != CLOG_OK ||
		    output_print(err, "\\u%04x", bytes[at]) != CLOG_OK)
			return CLOG_FAILED;
		begin = at + 1;
	}
	return output_write(bytes + begin, name.size - begin, err) == CLOG_OK ? output_write("\n", 1, err)
	                                                                      : CLOG_FAILED;
}

int key_text_begin(enum key_text shape, struct clog_error *err)
{
	return shape == KEY_TEXT_LONG ? output_print(err, "%10s %7s  %-20s  KEY\n", "VERSION", "SIZE", "TIME")
	                              : CLOG_OK;
}

int key_text_write(enum key_text shape, const struct service_key *key, struct clog_error *err)
{
	char time[SERVICE_TIME_TEXT_SIZE];
	if (shape == KEY_TEXT_LINE)
		return write_line(key->name, err);
	if (shape == KEY_TEXT_EXACT)
		return output_write(key->name.data, key->name.size, err) == CLOG_OK ? output_write("", 1, err)
		                                                                    : CLOG_FAILED;
	service_time_print(key->time_ns, time);
	if (shape != KEY_TEXT_LONG)
		return write_json(key, time, shape == KEY_TEXT_JSON_TEXT, err);
	const int status = output_print(err, "%10" PRIu64 " %7" PRIu32 "  %.*sZ  ", key->version, key->size,
	                                SECONDS_SIZE, time);
	return status == CLOG_OK ? write_line(key->name, err) : status;
}
