#include "service/text/key_name.h"

#include "base/parse/parse.h"
#include "service/keys.h"
#include "service/text/printable.h"

#include <errno.h>
#include <string.h>

#define EMPTY "@"      /* the name of the empty key */
#define DIGITS_MAX 19U /* the most digits of a version, which keeps it below the SERVICE_VERSION_* values */

/* Parses a suffix "@VERSION" or "@none". Returns SERVICE_VERSION_ANY for any other text. */
static uint64_t condition(const char *text, size_t size)
{
	uint64_t version = 0;
	if (size == strlen("@none") && memcmp(text, "@none", size) == 0)
		return SERVICE_VERSION_NONE;
	if (size < 2 || size > 1 + DIGITS_MAX || text[0] != '@' ||
	    !parse_canonical_decimal(text + 1, size - 1, UINT64_MAX, &version))
		return SERVICE_VERSION_ANY;
	return version;
}

int service_key_name_parse(struct service_key_name *parsed, const char *name)
{
	size_t size = strlen(name);
	if (size > SERVICE_KEY_NAME_MAX)
		return -ENAMETOOLONG;
	const char *const sign = strrchr(name, '@');
	parsed->version = sign != NULL ? condition(sign, strlen(sign)) : SERVICE_VERSION_ANY;
	if (parsed->version != SERVICE_VERSION_ANY)
		size = (size_t)(sign - name);
	/* KEY@$v with an unset variable must not become another key. */
	if (size == 0 || (sign != NULL && sign != name && sign[1] == '\0'))
		return -EINVAL;
	if (size == strlen(EMPTY) && memcmp(name, EMPTY, size) == 0)
		size = 0;
	parsed->size = 0;
	for (size_t at = 0; at < size;) {
		const int byte = parse_percent_escape(name + at, size - at);
		parsed->key[parsed->size++] = (char)(byte >= 0 ? byte : name[at]);
		at += byte >= 0 ? 3 : 1;
	}
	parsed->key[parsed->size] = '\0';
	return 0;
}

/* The length of the key's character at `at` if it can appear unescaped in a file name; 0 if it needs an escape. */
static size_t plain_size(struct service_bytes key, size_t at)
{
	const char *const text = (const char *)key.data + at;
	const size_t left = key.size - at;
	uint32_t character;
	const bool reserved = (at == 0 && left <= 2 && memcmp(text, "..", left) == 0) || (left == 1 && *text == '@');
	if (reserved || *text == '/' || parse_percent_escape(text, left) >= 0 ||
	    condition(text, left) != SERVICE_VERSION_ANY)
		return 0;
	const size_t size = parse_utf8(text, left, &character);
	return size > 0 && service_character_is_printable(character) ? size : 0;
}

bool service_key_name_escape(struct service_bytes key, char *name, size_t capacity)
{
	static const char digits[] = "0123456789ABCDEF";
	const unsigned char *const bytes = key.data;
	size_t size = 0;
	memcpy(name, EMPTY, sizeof EMPTY);
	for (size_t at = 0; at < key.size;) {
		const size_t plain = plain_size(key, at);
		const char escape[] = {'%', digits[bytes[at] >> 4], digits[bytes[at] & 15]};
		const size_t added = plain > 0 ? plain : sizeof escape;
		if (size + added >= capacity)
			return false;
		memcpy(name + size, plain > 0 ? (const char *)bytes + at : escape, added);
		size += added;
		name[size] = '\0';
		at += plain > 0 ? plain : 1;
	}
	return true;
}

bool service_key_name_print(struct service_bytes key, char name[static SERVICE_KEY_NAME_MAX + 1])
{
	return service_key_name_escape(key, name, SERVICE_KEY_NAME_MAX + 1);
}
