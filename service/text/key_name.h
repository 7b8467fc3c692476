/* Keys as file names: KEY, KEY@VERSION or KEY@none. docs/reference/keys.md has the rules.
 *
 * In a name, %XX is that byte and every other byte is itself, so a key has several names. Listings show the one with
 * the fewest escapes that is safe to print. */
#ifndef CLOG_SERVICE_TEXT_KEY_NAME_H
#define CLOG_SERVICE_TEXT_KEY_NAME_H

#include "service/attributes.h"

#define SERVICE_KEY_NAME_MAX 255U /* bytes of a file's name, without its NUL */

/* What a name stands for. */
struct service_key_name {
	uint64_t version; /* its condition (keys.h); SERVICE_VERSION_ANY if it has none */
	uint32_t size;
	char key[SERVICE_KEY_NAME_MAX + 1]; /* may contain NULs, and is followed by one */
};

/* -ENAMETOOLONG; -EINVAL if nothing precedes the condition, or nothing follows the @ after a key. */
int service_key_name_parse(struct service_key_name *parsed, const char *name);
/* Gives the name that listings show. False if it would be longer than SERVICE_KEY_NAME_MAX. */
bool service_key_name_print(struct service_bytes key, char name[static SERVICE_KEY_NAME_MAX + 1]);
/* The same for any length; false if the name and its NUL do not fit. Each byte of a key takes at most three. */
bool service_key_name_escape(struct service_bytes key, char *name, size_t capacity);

#endif
