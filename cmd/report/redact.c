#include "cmd/report/redact.h"

#include <string.h>

static bool is_among(const char *word, size_t size, const char *const *list)
{
	while (*list != NULL && (strlen(*list) != size || memcmp(*list, word, size) != 0))
		list++;
	return *list != NULL;
}

/* The size of the value at this place: up to a space, or in double quotes with backslashes as escapes. */
static size_t value_size(const char *value)
{
	size_t size = 1;
	if (value[0] != '"')
		return strcspn(value, " ");
	while (value[size] != '\0' && value[size] != '"')
		size += value[size] == '\\' && value[size + 1] != '\0' ? 2 : 1;
	return size + (value[size] == '"');
}

void redact_line(const char *line, FILE *stream)
{
	static const char *const private_fields[] = {"key", "text", "due", "configs", "url", NULL};
	/* The reasons of these events may quote what a user has sent, or the URL of a collector of traces. */
	static const char *const quoting_events[] = {
		"dead_letter",   "word_refused", "lines_refused", "due_refused",           "input_ambiguous",
		"admin_refused", "http_refused", "spans_lost",    "trace_setting_ignored", NULL};
	bool quotes = false;
	if (strncmp(line, "time=", strlen("time=")) != 0) {
		(void)fprintf(stream, "%s\n", line);
		return;
	}
	while (strchr(line, '=') != NULL) {
		const char *const name = line + strspn(line, " ");
		const size_t name_size = strcspn(name, "=");
		const char *const value = name + name_size + 1;
		const size_t size = value_size(value);
		if (is_among(name, name_size, (const char *const[]){"event", NULL}))
			quotes = is_among(value, size, quoting_events);
		const bool hides = is_among(name, name_size, private_fields) ||
		                   (quotes && is_among(name, name_size, (const char *const[]){"reason", NULL}));
		(void)fprintf(stream, "%.*s%s", (int)(value - line + (hides ? 0 : size)), line, hides ? "..." : "");
		line = value + size;
	}
	(void)fputc('\n', stream);
}
