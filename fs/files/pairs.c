#include "fs/files/pairs.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

static const char *skip_blanks(const char *text)
{
	return text + strspn(text, " \t\r\n");
}

static bool is_of_key(char letter)
{
	return isalpha((unsigned char)letter) || letter == '_';
}

/* Gives where the value ends that begins here: at the next key, or the text's end. */
static const char *end_of_value(const char *text)
{
	const char *end = strchr(text, '=');
	if (end == NULL)
		return text + strlen(text);
	while (end > text && isspace((unsigned char)end[-1]))
		end--;
	while (end > text && is_of_key(end[-1]))
		end--;
	return end;
}

bool pairs_next(const char **text, struct pair *pair)
{
	*pair = (struct pair){.key = skip_blanks(*text)};
	while (is_of_key(pair->key[pair->key_size]))
		pair->key_size++;
	const char *const sign = skip_blanks(pair->key + pair->key_size);
	if (*sign != '=')
		return false;
	pair->value = skip_blanks(sign + 1);
	*text = end_of_value(pair->value);
	pair->value_size = (size_t)(*text - pair->value);
	while (pair->value_size > 0 && isspace((unsigned char)pair->value[pair->value_size - 1]))
		pair->value_size--;
	return true;
}

bool pairs_has_key(const struct pair *pair, const char *key)
{
	return pair->key_size == strlen(key) && strncasecmp(pair->key, key, pair->key_size) == 0;
}

bool pairs_is_word(const char *text, const char *word)
{
	text = skip_blanks(text);
	return strncasecmp(text, word, strlen(word)) == 0 && *skip_blanks(text + strlen(word)) == '\0';
}
