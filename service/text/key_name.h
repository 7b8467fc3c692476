/* Keys as file names: KEY, KEY@VERSION or KEY@none. docs/reference/keys.md has the rules.
 *
 * In a name, %XX is that byte and every other byte is itself, so a key has several names. Listings show the one with
 * the fewest escapes that is safe to print. */
#ifndef CLOG_SERVICE_TEXT_KEY_NAME_H
#define CLOG_SERVICE_TEXT_KEY_NAME_H

#include "service/attributes.h"

#define SERVICE_KEY_NAME_MAX 255U /* bytes of a file's name, without its NUL */

/* A parsed file name: a key, and perhaps a condition on its version. */
struct service_key_name {
	uint64_t version; /* the version that the key must have (keys.h); SERVICE_VERSION_ANY without a suffix */
	uint32_t size;
	char key[SERVICE_KEY_NAME_MAX + 1]; /* may contain NULs, and is followed by one */
};

/* Parses KEY, KEY@VERSION or KEY@none. -ENAMETOOLONG; -EINVAL if the key is missing, or nothing follows its @. */
int service_key_name_parse(struct service_key_name *parsed, const char *name);
/* Writes a key's file name, with %XX escapes, as listings show it. False if it exceeds SERVICE_KEY_NAME_MAX. */
bool service_key_name_print(struct service_bytes key, char name[static SERVICE_KEY_NAME_MAX + 1]);
/* Like service_key_name_print for any capacity; false if the name and NUL do not fit. Each byte takes up to three. */
bool service_key_name_escape(struct service_bytes key, char *name, size_t capacity);

#endif
