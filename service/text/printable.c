#include "service/text/printable.h"

#include "base/parse/parse.h"

#include <stdio.h>
#include <string.h>

#define ESCAPE_SIZE 4U /* bytes of \xNN, and of the longest character */

size_t service_character_border(const char *text, size_t most)
{
	for (size_t size = most; size > 0 && most - size < SERVICE_CHARACTER_SIZE_MAX; size--)
		if ((unsigned char)text[size] >> 6 != 2)
			return size;
	return most;
}

bool service_character_is_printable(uint32_t character)
{
	const bool control = character < ' ' || (character >= 0x7f && character < 0xa0);
	const bool mark = character == 0x61c || character == 0x200e || character == 0x200f;
	return !control && !mark && (character < 0x2028 || character > 0x202e) &&
	       (character < 0x2066 || character > 0x2069);
}

size_t service_printable_copy(char *to, size_t capacity, const char *text)
{
	size_t size = 0;
	for (size_t left = strlen(text); left > 0 && size + ESCAPE_SIZE < capacity;) {
		uint32_t character = 0;
		size_t length = parse_utf8(text, left, &character);
		if (length > 0 && service_character_is_printable(character)) {
			memcpy(to + size, text, length);
			size += length;
		} else {
			size += (size_t)snprintf(to + size, ESCAPE_SIZE + 1, "\\x%02x", (unsigned char)*text);
			length = 1;
		}
		text += length;
		left -= length;
	}
	to[size] = '\0';
	return size;
}
