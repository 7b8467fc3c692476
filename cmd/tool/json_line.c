#include "cmd/tool/json_line.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Writes and frees a text, which is NULL if memory ran out. */
static int write_line(char *text, struct clog_error *err)
{
	if (text == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	const int status = output_write(text, strlen(text), err);
	free(text);
	return status == CLOG_OK ? output_write("\n", 1, err) : status;
}

int json_line_write(json_t *value, struct clog_error *err)
{
	char *const text = json_dumps(value, JSON_COMPACT);
	json_decref(value);
	return write_line(text, err);
}

int json_line_finish(struct json_out *json, struct clog_error *err)
{
	size_t size;
	return write_line(json_out_finish(json, "", &size), err);
}

json_t *json_line_text(const char *text, size_t size)
{
	json_t *string = json_stringn(text, size);
	char *const copy = string == NULL ? malloc(size + 1) : NULL;
	if (copy == NULL)
		return string;
	memcpy(copy, text, size);
	for (size_t i = 0; i < size; i++)
		if ((unsigned char)copy[i] > 127)
			copy[i] = '?';
	string = json_stringn(copy, size);
	free(copy);
	return string;
}

json_t *json_line_optional(const char *text)
{
	return strcmp(text, "-") == 0 ? json_null() : json_line_text(text, strlen(text));
}

json_t *json_line_withhold(json_t *object, const char *key)
{
	if (json_object_get(object, "withheld") == NULL)
		json_object_set_new(object, "withheld", json_array());
	if (json_array_append_new(json_object_get(object, "withheld"), json_string(key)) == 0 &&
	    json_object_set_new(object, key, json_null()) == 0)
		return object;
	json_decref(object);
	return NULL;
}
