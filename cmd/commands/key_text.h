/* key_text: how `clog key list` prints a key. */
#ifndef CLOG_CMD_COMMANDS_KEY_TEXT_H
#define CLOG_CMD_COMMANDS_KEY_TEXT_H

#include "service/keys.h"

enum key_text {
	KEY_TEXT_LINE,  /* its bytes and a newline. Bytes below a blank become \u00XX, so a key is always one line */
	KEY_TEXT_LONG,  /* the same after its version, size and time */
	KEY_TEXT_EXACT, /* its bytes and a NUL */
	KEY_TEXT_JSON,  /* {"key":BASE64,"version":N,"size":N,"time":...} */
	KEY_TEXT_JSON_TEXT, /* the same, but with "key_text":STRING if the key is valid UTF-8 */
};

/* Write a listing's heading, if it has one, and a key, by output_write. They return its status. */
int key_text_begin(enum key_text shape, struct clog_error *err);
int key_text_write(enum key_text shape, const struct service_key *key, struct clog_error *err);

#endif
