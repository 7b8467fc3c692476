#include "cmd/tool/escape.h"

#include "base/parse/parse.h"
#include "service/text/printable.h"

#include <stdint.h>
#include <string.h>

static char *put_escape(char *to, char letter, uint32_t number, unsigned digits)
{
	*to++ = '\\';
	*to++ = letter;
	while (digits-- > 0)
		*to++ = "0123456789abcdef"[number >> 4 * digits & 15];
	return to;
}

size_t escape_text(const char *text, size_t size, bool last, char *to, size_t *used)
{
	const unsigned char *const bytes = (const unsigned char *)text;
	char *end = to;
	size_t at = 0;
	while (at < size) {
		if (bytes[at] >= ' ' && bytes[at] <= '~') { /* most text is plain ASCII */
			*end++ = text[at++];
			continue;
		}
		uint32_t character = 0;
		const size_t left = size - at, length = parse_utf8(bytes + at, left, &character);
		if (!last && (length == 0 ? left < SERVICE_CHARACTER_SIZE_MAX : character == '\r' && left == 1))
			break;
		const bool layout = character == '\t' || character == '\n' ||
		                    (character == '\r' && left > 1 && text[at + 1] == '\n');
		if (length == 0)
			end = put_escape(end, 'x', bytes[at], 2);
		else if (layout || service_character_is_printable(character))
			end = mempcpy(end, text + at, length);
		else
			end = put_escape(end, 'u', character, 4);
		at += length > 0 ? length : 1;
	}
	*used = at;
	return (size_t)(end - to);
}
