/* printable: finds the characters in a user's text that a terminal would interpret instead of showing. */
#ifndef CLOG_SERVICE_TEXT_PRINTABLE_H
#define CLOG_SERVICE_TEXT_PRINTABLE_H

#include <stddef.h>
#include <stdint.h>

#define SERVICE_CHARACTER_SIZE_MAX 4u /* bytes of UTF-8 */

/* Where to cut a text that has more than `most` bytes: as late as possible, but not within a UTF-8 character. */
size_t service_character_border(const char *text, size_t most);

/* False for control characters, tab and newline among them, for line separators, and for the marks that change the
 * direction of text. */
bool service_character_is_printable(uint32_t character);

/* Copies text, with \xNN for each byte of an unprintable character or of invalid UTF-8. Cuts it so that it fits with
 * its NUL into `capacity` bytes, at least 1. Returns the size of the copy. */
size_t service_printable_copy(char *to, size_t capacity, const char *text);

#endif
