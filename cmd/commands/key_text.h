/* key_text: how `clog key list` prints a key. */
#ifndef CLOG_CMD_COMMANDS_KEY_TEXT_H
#define CLOG_CMD_COMMANDS_KEY_TEXT_H

#include "service/keys.h"

enum key_text {
	KEY_TEXT_LINE,  /* the key and a newline; control bytes become \u00XX, so that each key is one line */
	KEY_TEXT_LONG,  /* version, size and time, then the key as in KEY_TEXT_LINE */
	KEY_TEXT_EXACT, /* the key, unescaped, and a NUL */
	KEY_TEXT_JSON,  /* {"key":BASE64,"version":N,"size":N,"time":...} */
	KEY_TEXT_JSON_TEXT, /* like KEY_TEXT_JSON, but with "key_text":STRING if the key is valid UTF-8 */
};

/* These print a listing's heading (if the shape has one) and one key. They return the status of output_write. */
int key_text_begin(enum key_text shape, struct clog_error *err);
int key_text_write(enum key_text shape, const struct service_key *key, struct clog_error *err);

#endif
