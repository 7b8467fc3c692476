/* skip_text: parses the offsets that are written to a reader's `skip` or `wake`. */
#ifndef CLOG_FS_FILES_SKIP_TEXT_H
#define CLOG_FS_FILES_SKIP_TEXT_H

#include <stddef.h>
#include <stdint.h>

#define SKIP_OFFSETS_MAX 4096U /* offsets in one write: as many as a reader's `failing` file can list */

struct skip_list {
	uint32_t count;
	uint64_t offsets[SKIP_OFFSETS_MAX];
};

/* Parses the offsets of one write. A program's buffer may end within a number, whose halves must not be taken for two
 * offsets. So *cut carries the first half to the next write, as its value plus 1, or is 0. Returns a static error
 * message if the text is invalid, otherwise NULL. */
const char *skip_text_parse(struct skip_list *list, uint64_t *cut, const char *text, size_t size);
/* Whether the text is the word `all`, with nothing but separators around it. */
bool skip_text_is_all(const char *text, size_t size);

#endif
