/* pairs: settings as people type them, such as "bytes=10 GB age = 7d". A value reaches up to the next key. */
#ifndef CLOG_FS_FILES_PAIRS_H
#define CLOG_FS_FILES_PAIRS_H

#include <stdbool.h>
#include <stddef.h>

struct pair {
	const char *key, *value; /* borrowed from the text */
	size_t key_size, value_size;
};

/* Reads the pair that *text begins with, and moves past it. False if no "=" follows the key; the key is set all the same. */
bool pairs_next(const char **text, struct pair *pair);
/* Compares without regard to letter case. */
bool pairs_has_key(const struct pair *pair, const char *key);
/* Whether the text is that word, apart from letter case and white space. */
bool pairs_is_word(const char *text, const char *word);

#endif
