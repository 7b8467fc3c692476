#include "cmd/tool/json_line.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

int json_line_finish(struct json_out *json, struct clog_error *err)
{
	size_t size;
	char *const text = json_out_finish(json, "\n", &size);
	const int status = text != NULL ? output_write(text, size, err) : clog_fail(err, -ENOMEM, "out of memory");
	free(text);
	return status;
}

void json_line_text(struct json_out *json, const char *key, const char *text, size_t size)
{
	if (parse_is_utf8(text, size)) {
		json_out_bytes(json, key, text, size);
		return;
	}
	json_out_string(json, key, "");
	for (size_t i = 0; i < size; i++)
		json_out_more(json, (unsigned char)text[i] > 127 ? "?" : (const char[]){text[i], '\0'});
}

void json_line_optional(struct json_out *json, const char *key, const char *text)
{
	if (text == NULL || strcmp(text, "-") == 0)
		json_out_null(json, key);
	else
		json_line_text(json, key, text, strlen(text));
}

void json_line_lines(struct json_out *json, const char *key, const char *text)
{
	json_out_array(json, key);
	for (size_t size; *text != '\0'; text += size + (text[size] == '\n')) {
		size = strcspn(text, "\n");
		json_line_text(json, NULL, text, size);
	}
	json_out_end(json);
}
