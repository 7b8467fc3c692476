#include "base/error/error.h"

#include <errno.h>
#include <string.h>

#define MARK "\xef\xbb\xbf"

/* With its mark or without: a text begins with ASCII in all that clog reads. */
static bool is_utf_16(const char *text, size_t size)
{
	return size >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0 ||
	                     (text[0] == '\0') != (text[1] == '\0'));
}

ssize_t clog_error_clean(char *text, size_t size, const char *path, struct clog_error *err)
{
	if (is_utf_16(text, size))
		return clog_error_set(err, -EINVAL, "%s: the text is in UTF-16; save it as UTF-8", path);
	const size_t mark = strlen(MARK);
	size_t kept = 0;
	for (size_t at = size >= mark && memcmp(text, MARK, mark) == 0 ? mark : 0; at < size; at++) {
		if (text[at] != '\r')
			text[kept++] = text[at];
		else if (at + 1 == size || text[at + 1] != '\n')
			text[kept++] = '\n';
	}
	return (ssize_t)kept;
}
