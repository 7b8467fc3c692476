#include "service/text/printable.h"

size_t service_character_decode(const unsigned char *at, size_t left, uint32_t *character)
{
	static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
	const size_t size = *at < 0x80 ? 1 : *at < 0xc0 ? 0 : *at < 0xe0 ? 2 : *at < 0xf0 ? 3 : *at < 0xf8 ? 4 : 0;
	if (size == 0 || size > left)
		return 0;
	*character = size == 1 ? *at : *at & (0x7fU >> size);
	for (size_t i = 1; i < size; i++) {
		if (at[i] >> 6 != 2)
			return 0;
		*character = *character << 6 | (at[i] & 0x3fU);
	}
	return *character < least[size] || *character > 0x10ffff || *character >> 11 == 0x1b ? 0 : size;
}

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
