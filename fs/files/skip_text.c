#include "fs/files/skip_text.h"

#include "fs/node.h"

#include <ctype.h>
#include <string.h>

#define BUFFER_UNIT 512U /* the sizes of programs' output buffers are multiples of this */

/* Returns the length of the separator at text[at], or 0: a blank, a comma before a blank, or a # comment. A comma or
 * comment that may continue in the next write does not count, since digits there would be taken for an offset. */
static size_t separator_size(const char *text, size_t size, size_t at)
{
	const bool whole = size % BUFFER_UNIT != 0;
	if (text[at] == ',')
		return at + 1 < size ? isspace((unsigned char)text[at + 1]) != 0 : whole;
	if (text[at] != '#' || (at > 0 && !isspace((unsigned char)text[at - 1])))
		return isspace((unsigned char)text[at]) != 0;
	const char *const newline = memchr(text + at, '\n', size - at);
	return newline != NULL ? (size_t)(newline - text) - at : whole ? size - at : 0;
}

const char *skip_text_parse(struct skip_list *list, uint64_t *cut, const char *text, size_t size)
{
	bool in_number = *cut != 0;
	uint64_t offset = in_number ? *cut - 1 : 0;
	*cut = 0;
	list->count = 0;
	for (size_t at = 0, gap; at <= size; at += gap > 0 ? gap : 1) {
		gap = at < size ? separator_size(text, size, at) : 1;
		if (gap == 0) {
			if (!isdigit((unsigned char)text[at]) || offset >= NODE_NUMBER_MAX / 10)
				return "the text contains something that is not a valid offset";
			offset = offset * 10 + (uint64_t)(text[at] - '0');
			in_number = true;
		} else if (in_number && at == size && size % BUFFER_UNIT == 0) {
			*cut = offset + 1;
		} else if (in_number) {
			if (list->count == SKIP_OFFSETS_MAX)
				return "too many offsets in one write (at most 4096)";
			list->offsets[list->count++] = offset;
			offset = 0;
			in_number = false;
		}
	}
	return NULL;
}

static size_t pass_separators(const char *text, size_t size, size_t at)
{
	for (size_t gap; at < size && (gap = separator_size(text, size, at)) > 0;)
		at += gap;
	return at;
}

bool skip_text_is_all(const char *text, size_t size)
{
	static const char word[] = "all";
	const size_t at = pass_separators(text, size, 0), end = at + strlen(word);
	return end <= size && memcmp(text + at, word, strlen(word)) == 0 && pass_separators(text, size, end) == size;
}
