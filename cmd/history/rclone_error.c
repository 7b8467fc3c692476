#include "cmd/history/rclone_error.h"

#include <stdio.h>
#include <string.h>

constexpr size_t LONG_WORD_SIZE = 32; /* bytes that remain of a path or a URL in a message that is too long */
static constexpr char ELLIPSIS[] = "...";

/* Copies a part of a text to an earlier or the same position, with at most size_max bytes. Returns its end there. */
static char *copy_ends(char *to, const char *from, size_t size, size_t size_max)
{
	if (size <= size_max)
		return (char *)memmove(to, from, size) + size;
	const size_t kept = size_max - strlen(ELLIPSIS), head = kept / 2, tail = kept - head;
	memmove(to, from, head);
	memmove(mempcpy(to + head, ELLIPSIS, strlen(ELLIPSIS)), from + size - tail, tail);
	return to + size_max;
}

char *rclone_error_shorten(char *text, size_t size_max)
{
	*copy_ends(text, text, strlen(text), size_max) = '\0';
	return text;
}

/* A message begins with a time, and may have several lines. */
static char *last_message(char *text)
{
	char *last = text;
	for (char *rest = text, *line; (line = strsep(&rest, "\n")) != nullptr;) {
		int stamp = 0;
		(void)sscanf(line, "%*4[0-9]/%*2[0-9]/%*2[0-9] %*8[0-9:] %n", &stamp);
		last = stamp > 0 ? line + stamp : last;
		if (rest != nullptr)
			rest[-1] = ' ';
	}
	return last;
}

/* Gives the size of the phrase at the text's beginning, if that tells a user nothing. */
static size_t noise_size(const char *text)
{
	static const struct {
		const char *phrase;
		bool has_id; /* which follows it */
	} rows[] = {{"NOTICE: ", false},
	            {"CRITICAL: ", false},
	            {"error in ListJSON: ", false},
	            {"operation error ", false},
	            {"https response error ", false},
	            {"api error ", false},
	            {", RequestID:", true},
	            {", HostID:", true},
	            {", request id:", true},
	            {", host id:", true}};
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		const size_t size = strlen(rows[i].phrase);
		if (strncmp(text, rows[i].phrase, size) != 0)
			continue;
		const size_t id = size + strspn(text + size, " ");
		return rows[i].has_id ? id + strcspn(text + id, ", ") : size;
	}
	return 0;
}

static void drop_noise(char *text)
{
	char *to = text;
	for (const char *from = text; *from != '\0';) {
		const size_t size = noise_size(from);
		from += size;
		if (size == 0)
			*to++ = *from++;
	}
	*to = '\0';
}

/* Leaves one space between words, and at most size_max bytes of each. */
static void shorten_words(char *text, size_t size_max)
{
	static constexpr char blanks[] = " \t\r";
	char *to = text;
	for (const char *word = text + strspn(text, blanks); *word != '\0';) {
		const size_t size = strcspn(word, blanks);
		const char *const next = word + size + strspn(word + size, blanks);
		to = copy_ends(to, word, size, size_max);
		if (*next != '\0')
			*to++ = ' ';
		word = next;
	}
	*to = '\0';
}

const char *rclone_error_find(char *text)
{
	static constexpr char summary[] = " errors: last error was: ";
	char *message = last_message(text);
	char *const counted = strstr(message, summary);
	if (counted != nullptr)
		message = counted + strlen(summary);
	drop_noise(message);
	shorten_words(message, RCLONE_ERROR_SIZE_MAX);
	if (strlen(message) > RCLONE_ERROR_SIZE_MAX)
		shorten_words(message, LONG_WORD_SIZE);
	return rclone_error_shorten(message, RCLONE_ERROR_SIZE_MAX);
}
