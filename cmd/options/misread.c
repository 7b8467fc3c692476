#include "cmd/options/misread.h"

#include "base/error/error.h"

#include <errno.h>
#include <string.h>

#include <yaml.h>

enum place { FIRST, LAST, ANYWHERE };

#define QUOTES "the value has curly quotes; use straight ones (\" or ')"
#define INVISIBLE "the value contains an invisible character; retype it"

static const struct {
	const char *text;
	enum place place;
	const char *cause;
} oddities[] = {
	{"\u201c", FIRST, QUOTES},
	{"\u201d", FIRST, QUOTES},
	{"\u201e", FIRST, QUOTES},
	{"\u2018", FIRST, QUOTES},
	{"\u2019", FIRST, QUOTES},
	{"\u201a", FIRST, QUOTES},
	{"\u00ab", FIRST, QUOTES},
	{"\u00bb", FIRST, QUOTES},
	{"\u00a0", ANYWHERE, INVISIBLE}, /* no-break space */
	{"\u202f", ANYWHERE, INVISIBLE}, /* narrow no-break space */
	{"\u200b", ANYWHERE, INVISIBLE}, /* zero-width space */
	{"\ufeff", ANYWHERE, INVISIBLE}, /* byte-order mark */
	{";", LAST, "the line ends with a semicolon; remove it, or quote the value if the semicolon is part of it"},
	{"~/", FIRST, "~ is not expanded here; write the full path"},
	{"$", FIRST, "shell variables are not expanded here; write out the value"},
	{", /", ANYWHERE, "to specify several folders, use a list: [/one, /two]"},
};

static bool has(const char *value, const char *text, enum place place)
{
	const size_t size = strlen(value), wanted = strlen(text);
	if (place == ANYWHERE)
		return strstr(value, text) != NULL;
	return size >= wanted && memcmp(place == FIRST ? value : value + size - wanted, text, wanted) == 0;
}

static int check_value(const char *path, const yaml_event_t *event, struct clog_error *err)
{
	const char *const value = (const char *)event->data.scalar.value;
	if (event->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
		return 0;
	for (size_t i = 0; i < sizeof oddities / sizeof oddities[0]; i++)
		if (has(value, oddities[i].text, oddities[i].place))
			return clog_error_set(err, -EINVAL, "%s, line %zu: %.100s: %s", path,
			                      event->start_mark.line + 1, value, oddities[i].cause);
	return 0;
}

/* After a parse error: if the failing line is indented with a tab, reports that as the cause. */
static int check_tab(const char *path, const yaml_parser_t *parser, const char *text, size_t size,
                     struct clog_error *err)
{
	const char *at = text;
	for (size_t line = 0; line < parser->problem_mark.line && at != NULL; line++) {
		at = memchr(at, '\n', size - (size_t)(at - text));
		at = at == NULL ? NULL : at + 1;
	}
	while (at != NULL && at < text + size && *at == ' ')
		at++;
	if (parser->error != YAML_SCANNER_ERROR || at == NULL || at == text + size || *at != '\t')
		return 0;
	return clog_error_set(err, -EINVAL, "%s, line %zu: YAML does not allow tabs for indentation; use spaces", path,
	                      parser->problem_mark.line + 1);
}

int misread_check(const char *path, const char *text, size_t size, struct clog_error *err)
{
	yaml_parser_t parser;
	int status = 0;
	if (!yaml_parser_initialize(&parser))
		return clog_error_set(err, -ENOMEM, "%s: out of memory", path);
	yaml_parser_set_input_string(&parser, (const unsigned char *)text, size);
	for (bool more = true; more && status == 0;) {
		yaml_event_t event;
		if (!yaml_parser_parse(&parser, &event)) {
			status = check_tab(path, &parser, text, size, err);
			break;
		}
		more = event.type != YAML_STREAM_END_EVENT;
		if (event.type == YAML_SCALAR_EVENT)
			status = check_value(path, &event, err);
		yaml_event_delete(&event);
	}
	yaml_parser_delete(&parser);
	return status;
}

unsigned misread_line(const char *text, size_t size, const char *key, unsigned nth)
{
	yaml_parser_t parser;
	size_t line = 0, depth = 0, items = 0; /* items counts top-level nodes: keys and values alternate */
	if (!yaml_parser_initialize(&parser))
		return 0;
	yaml_parser_set_input_string(&parser, (const unsigned char *)text, size);
	for (bool more = true; more && line == 0;) {
		yaml_event_t event;
		if (!yaml_parser_parse(&parser, &event)) {
			/* The scanner notices a missing quote or colon late, so use the line where the token began. */
			const bool begun = parser.error == YAML_SCANNER_ERROR && parser.context != NULL;
			line = parser.error == YAML_READER_ERROR
			               ? 0
			               : (begun ? parser.context_mark : parser.problem_mark).line + 1;
			break;
		}
		const bool opens = event.type == YAML_MAPPING_START_EVENT || event.type == YAML_SEQUENCE_START_EVENT;
		const bool is_key = depth == 1 && (opens || event.type == YAML_SCALAR_EVENT) && items++ % 2 == 0;
		if (event.type == YAML_ALIAS_EVENT ||
		    (is_key && !opens && key != NULL && strcmp((const char *)event.data.scalar.value, key) == 0 &&
		     --nth == 0))
			line = event.start_mark.line + 1;
		depth += opens;
		depth -= event.type == YAML_MAPPING_END_EVENT || event.type == YAML_SEQUENCE_END_EVENT;
		more = event.type != YAML_STREAM_END_EVENT;
		yaml_event_delete(&event);
	}
	yaml_parser_delete(&parser);
	return (unsigned)line;
}
