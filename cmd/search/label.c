#include "cmd/search/label.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/escape.h"
#include "cmd/tool/output.h"
#include "log/crc.h"
#include "service/service.h"
#include "service/text/attribute_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS 1000000000U
#define US_NS 1000U
#define WORD_SIZE (3 * LABEL_WORD_SIZE_MAX + sizeof "...")
#define LABEL_SIZE (4 * (WORD_SIZE + sizeof "\033[00m\033[0m "))
#define PIECE_SIZE 4096U /* bytes of a line that are escaped at once */
#define DIM "2"

static bool wants_colours(void)
{
	const char *const refusal = getenv("NO_COLOR");
	const char *const terminal = getenv("TERM");
	return isatty(STDOUT_FILENO) && output_is_for_people() && (refusal == NULL || refusal[0] == '\0') &&
	       (terminal == NULL || strcmp(terminal, "dumb") != 0);
}

/* A name has the same colour in every run. Red is left out, since it would look like an error. */
static const char *colour_of(const char *name)
{
	static const char *const colours[] = {"32", "33", "34", "35", "36"};
	return colours[crc32c(name, strlen(name)) % (sizeof colours / sizeof colours[0])];
}

/* Returns a static text. It has microseconds, because `grep -w 500` would match milliseconds. */
static const char *time_text(uint64_t time_ns)
{
	static char text[SERVICE_TIME_TEXT_SIZE];
	static time_t second = -1;
	if (second != (time_t)(time_ns / SECOND_NS)) {
		struct tm parts;
		second = (time_t)(time_ns / SECOND_NS);
		localtime_r(&second, &parts);
		const size_t size = strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S.000000Z", &parts);
		const long minutes = labs(parts.tm_gmtoff) / 60;
		if (minutes != 0)
			(void)snprintf(text + size - 1, sizeof text - size, "%c%02ld:%02ld",
			               parts.tm_gmtoff < 0 ? '-' : '+', minutes / 60, minutes % 60);
	}
	char *digit = strchr(text, '.') + 6;
	for (uint64_t us = time_ns % SECOND_NS / US_NS; *digit != '.'; us /= 10)
		*digit-- = (char)('0' + us % 10);
	return text;
}

/* Of several headers with the name, the last one counts. */
static const char *header_word(const struct service_attributes *attributes, const char *name, char word[WORD_SIZE])
{
	struct service_bytes value = {0};
	for (uint32_t i = 0; i < attributes->header_count; i++) {
		const struct service_header *const header = &attributes->headers[i];
		if (header->name.size == strlen(name) && memcmp(header->name.data, name, header->name.size) == 0)
			value = header->value;
	}
	if (value.size == 0)
		return "-";
	const struct service_bytes shown = {value.data, MIN(value.size, LABEL_WORD_SIZE_MAX)};
	const int size = service_escape(shown, word, WORD_SIZE);
	if (shown.size < value.size)
		memcpy(word + size, "...", sizeof "...");
	return strcmp(word, "-") == 0 ? "%2D" : word;
}

/* Adds a word and a blank at `to`, and returns their end. `colour` may be NULL. */
static char *put_word(char *to, const char *word, const char *colour)
{
	if (colour == NULL)
		return stpcpy(stpcpy(to, word), " ");
	return stpcpy(stpcpy(stpcpy(stpcpy(stpcpy(to, "\033["), colour), "m"), word), "\033[0m ");
}

static size_t make_label(const char *log, uint64_t time_ns, const struct service_record *record, char label[LABEL_SIZE])
{
	static int colours = -1;
	struct service_attributes attributes;
	char word[WORD_SIZE];
	if (colours < 0)
		colours = wants_colours();
	if (service_attributes_decode(&attributes, record->attributes) != 0)
		service_attributes_init(&attributes);
	char *end = put_word(label, time_text(time_ns), colours ? DIM : NULL);
	end = put_word(end, log, colours ? colour_of(log) : NULL);
	const char *const host = header_word(&attributes, "clog.host", word);
	end = put_word(end, host, colours ? colour_of(host) : NULL);
	end = put_word(end, header_word(&attributes, "clog.file", word), colours ? DIM : NULL);
	return (size_t)(end - label);
}

static int write_escaped(const char *text, size_t size, struct clog_error *err)
{
	char escaped[ESCAPE_GROWTH_MAX * PIECE_SIZE];
	int status = CLOG_OK;
	for (size_t used = 0; status == CLOG_OK && size > 0; text += used, size -= used) {
		const size_t piece = MIN(size, PIECE_SIZE);
		status = output_write(escaped, escape_text(text, piece, piece == size, escaped, &used), err);
	}
	return status;
}

int label_write(const char *log, uint64_t time_ns, const struct service_record *record, const void *data,
                struct clog_error *err)
{
	char label[LABEL_SIZE];
	const size_t label_size = make_label(log, time_ns, record, label);
	const char *line = data;
	const char *const end = line + record->size + record->newline;
	output_trust();
	do {
		const char *const newline = memchr(line, '\n', (size_t)(end - line));
		const char *const next = newline != NULL ? newline + 1 : end;
		if (output_write(label, label_size, err) != CLOG_OK ||
		    write_escaped(line, (size_t)(next - line), err) != CLOG_OK ||
		    (newline == NULL && output_write("\n", 1, err) != CLOG_OK))
			return CLOG_FAILED;
		line = next;
	} while (line < end);
	return CLOG_OK;
}
