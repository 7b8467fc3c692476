#include "service/text/printable.h"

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
