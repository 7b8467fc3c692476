/* json_out: writes compact JSON into a buffer, value by value, without building a tree.
 *
 *     struct json_out json = json_out_begin();
 *     json_out_string(&json, "name", name);
 *     json_out_array(&json, "offsets");
 *     json_out_number(&json, NULL, 7);
 *     char *text = json_out_finish(&json, "\n", &size);        {"name":"a","offsets":[7]}
 *
 * The writer adds the commas and escapes every string. `key` names a member of an object, and is NULL for an element of
 * an array or a whole document. Keys are the program's own words, and are not escaped. If memory runs out, the later
 * calls do nothing and json_out_finish reports it. */
#ifndef CLOG_BASE_JSON_OUT_JSON_OUT_H
#define CLOG_BASE_JSON_OUT_JSON_OUT_H

#include "base/buffer/buffer.h"

#include <stdint.h>

#define JSON_OUT_DEPTH_MAX 8U /* objects and arrays within one another */

/* All zeros is a writer with no text yet. */
struct json_out {
	bool ascii; /* the caller may set this, to have all characters beyond ASCII written as \uXXXX */
	/* The other fields are private. */
	bool failed;
	bool needs_comma;
	unsigned depth;
	char closers[JSON_OUT_DEPTH_MAX]; /* the closing bracket of each open object and array */
	struct buffer text;
};

/* Returns a writer with an open object. */
struct json_out json_out_begin(void);
/* Closes all open objects and arrays, adds `ending` as it is, and returns the text with a NUL after it. The caller
 * frees the text. Returns NULL, and 0 in *size, if memory ran out. The writer is all zeros afterwards. */
char *json_out_finish(struct json_out *json, const char *ending, size_t *size);
/* Allocates room for `size` more bytes at once, which spares a long text from being moved as it grows. */
void json_out_reserve(struct json_out *json, size_t size);
/* Adds text as it is, before or after a document. */
void json_out_raw(struct json_out *json, const char *text);

/* These open an object or an array, and close the innermost one. */
void json_out_object(struct json_out *json, const char *key);
void json_out_array(struct json_out *json, const char *key);
void json_out_end(struct json_out *json);

/* These write a value. */
void json_out_null(struct json_out *json, const char *key);
void json_out_bool(struct json_out *json, const char *key, bool value);
void json_out_number(struct json_out *json, const char *key, uint64_t value);
void json_out_signed(struct json_out *json, const char *key, int64_t value);
/* These write a real number with so many decimals, as %.*f does, or with so many significant digits, as %.*g does: at
 * most 17 of either. Infinity and NaN become null. */
void json_out_decimals(struct json_out *json, const char *key, double value, int decimals);
void json_out_digits(struct json_out *json, const char *key, double value, int digits);

/* These write a string. A byte that is not part of valid UTF-8 becomes U+FFFD. A NULL `text` becomes null. */
void json_out_string(struct json_out *json, const char *key, const char *text);
void json_out_bytes(struct json_out *json, const char *key, const void *data, size_t size);
/* Adds text to the end of the string that was written last. No other call may come between the two. */
void json_out_more(struct json_out *json, const char *text);
/* Writes an array of strings. */
void json_out_strings(struct json_out *json, const char *key, const char *const *texts, size_t count);
/* Lets `encode` turn the data into a string directly in the buffer, as for base64. It must write at most `room` bytes,
 * none of which needs escaping, and return how many. It may add a NUL after them. */
typedef size_t (*json_out_encode_cb)(char *to, const void *data, size_t size);
void json_out_encoded(struct json_out *json, const char *key, const void *data, size_t size, json_out_encode_cb encode,
                      size_t room);

#endif
