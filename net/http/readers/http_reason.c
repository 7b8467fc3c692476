#include "net/http/readers/http_reason.h"

#include "base/parse/parse.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define UNIT_SIZE ((size_t)6) /* bytes of \uXXXX */

/* The number of the escape \uXXXX that begins here, or -1. */
static long read_unit(const char *at, size_t left)
{
	char digits[5] = "";
	if (left < UNIT_SIZE || at[0] != '\\' || at[1] != 'u')
		return -1;
	memcpy(digits, at + 2, 4);
	return strspn(digits, "0123456789abcdefABCDEF") == 4 ? strtol(digits, NULL, 16) : -1;
}

/* Returns the size of the character or escape that begins here. Sets *stand_in if it is invalid. */
static size_t measure(const char *at, size_t left, char *stand_in)
{
	const long unit = read_unit(at, left);
	uint32_t character;
	if (unit >> 10 == 0xd800 >> 10 && read_unit(at + UNIT_SIZE, left - UNIT_SIZE) >> 10 == 0xdc00 >> 10)
		return 2 * UNIT_SIZE;
	if (unit >= 0) {
		*stand_in = (char)(unit == 0 ? ' ' : unit >> 11 == 0xd800 >> 11 ? '?' : '\0');
		return UNIT_SIZE;
	}
	if (at[0] == '\\' && left > 1 && at[1] != '\0' && strchr("\"\\/bfnrt", at[1]) != NULL)
		return 2;
	const size_t size = at[0] != '\\' ? parse_utf8(at, left, &character) : 0;
	*stand_in = (char)(size == 0 ? '?' : character < ' ' ? ' ' : '\0');
	return size > 0 ? size : 1;
}

/* The position of the quote that ends a string, or the text's size. */
static size_t find_end(const char *text, size_t at, size_t size)
{
	while (at < size && text[at] != '"')
		at += text[at] == '\\' ? 2 : 1;
	return at < size ? at : size;
}

size_t http_reason_repair(char *text, size_t size)
{
	size_t to = 0;
	if (size >= 2 && (text[0] == '\0' || text[1] == '\0' || parse_is_utf16(text, size)))
		return size;
	for (size_t at = 0; at < size;) {
		if ((text[to++] = text[at++]) != '"')
			continue;
		const size_t end = find_end(text, at, size);
		for (const size_t begin = to; at < end && to - begin < HTTP_REASON_SIZE_MAX;) {
			char stand_in = '\0';
			const size_t step = measure(text + at, end - at, &stand_in);
			memmove(text + to, stand_in != '\0' ? &stand_in : text + at, stand_in != '\0' ? 1 : step);
			to += stand_in != '\0' ? 1 : step;
			at += step;
		}
		if (end < size)
			text[to++] = '"';
		at = end + 1;
	}
	return to;
}
