/* acl_text: normalises an access list into the form that every version reads. Removed bytes become blanks, so the text
 * keeps its size and its line numbers. */
#include "base/auth/auth.h"

#include "base/parse/parse.h"

#include <string.h>
#include <strings.h>

/* ---- Characters ---- */

size_t auth_blank(const char *text, size_t size)
{
	static const char *const signs[] = {"\"",           "\xef\xbb\xbf" /* byte-order mark */,
	                                    "\xc2\xa0",     "\xc2\xab",
	                                    "\xc2\xbb",     "\xe2\x80\xaf",
	                                    "\xe2\x80\xb9", "\xe2\x80\xba",
	                                    "\xe2\x81\xa0", "\xe3\x80\x80"};
	for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++)
		if (size >= strlen(signs[i]) && memcmp(text, signs[i], strlen(signs[i])) == 0)
			return strlen(signs[i]);
	/* U+2000 to U+200B are spaces, U+2018 to U+201F quotation marks. */
	const unsigned char last = size >= 3 && memcmp(text, "\xe2\x80", 2) == 0 ? (unsigned char)text[2] : 0;
	return (last >= 0x80 && last <= 0x8b) || (last >= 0x98 && last <= 0x9f) ? 3 : 0;
}

/* ---- Letter case ---- */

/* If the text begins with `word` in any letter case, overwrites that beginning with `word` and returns true. */
static bool spell(char *text, size_t size, const char *word)
{
	const bool same = size >= strlen(word) && strncasecmp(text, word, strlen(word)) == 0;
	if (same)
		memcpy(text, word, strlen(word));
	return same;
}

static void spell_action(char *text, size_t size)
{
	for (unsigned action = 0; action < AUTH_ACTION_COUNT; action++) {
		const char *const name = auth_action_name((enum auth_action)action);
		if (size == strlen(name) && spell(text, size, name))
			return;
	}
}

/* Normalises the letter case of the keywords in field `number` of a rule. Names are case-sensitive, and stay. */
static void spell_field(char *text, size_t size, unsigned number)
{
	static const char *const kinds[] = {"user:", "cert:", "jwt:", "token:"};
	if (number == 0 && size == 1)
		spell(text, size, "p");
	for (size_t i = 0; number == 1 && i < sizeof kinds / sizeof kinds[0]; i++)
		if (spell(text, size, kinds[i]))
			return;
	if (number == 2 && size == 3)
		spell(text, size, "log");
	if (number == 3)
		spell_action(text, size);
}

/* ---- Lines ---- */

static bool is_space(char c)
{
	return c == ' ' || c == '\t' || c == '\r';
}

static void clean_fields(char *line, const char *end)
{
	char *field = line;
	for (unsigned number = 0; field < end; number++) {
		char *next = memchr(field, ',', (size_t)(end - field));
		const char *last = next != NULL ? next : end;
		while (field < last && is_space(*field))
			field++;
		while (last > field && is_space(last[-1]))
			last--;
		spell_field(field, (size_t)(last - field), number);
		if (next == NULL)
			return;
		field = next + 1;
	}
}

/* Blanks out trailing empty fields beyond a rule's four, which spreadsheets add to short rows. Returns the new end. */
static char *cut_commas(const char *line, char *end)
{
	size_t commas = 0, others = 0;
	for (const char *at = line; at < end; at++) {
		commas += *at == ',';
		others += *at != ',' && !is_space(*at);
	}
	for (; end > line && (is_space(end[-1]) || end[-1] == ',') && (commas > 3 || others == 0); end--)
		if (end[-1] == ',') {
			end[-1] = ' ';
			commas--;
		}
	return end;
}

/* Replaces a spreadsheet's separators, tabs or semicolons, with commas. A name may contain a semicolon, so semicolons
 * count as separators only in a line that begins with "p;". */
static void put_commas(char *line, const char *end)
{
	char *tab = NULL; /* the first tab since the last non-blank byte */
	char last = ',';  /* the last non-blank byte */
	size_t count = 0; /* non-blank bytes so far */
	bool semicolons = false;
	for (char *at = line; at < end; at++) {
		tab = tab == NULL && *at == '\t' ? at : tab;
		if (is_space(*at))
			continue;
		semicolons = semicolons || (*at == ';' && count <= 1);
		if (semicolons && *at == ';')
			*at = ',';
		if (tab != NULL && last != ',' && *at != ',')
			*tab = ',';
		tab = NULL;
		last = *at;
		count++;
	}
}

static void clean_line(char *line, char *end)
{
	bool blank = true; /* the line has had only blanks so far */
	for (char *at = line; at < end;) {
		const size_t size = auth_blank(at, (size_t)(end - at));
		memset(at, ' ', size);
		if (*at == '#' && blank)
			return; /* a comment */
		blank = blank && (*at == ' ' || *at == '\t');
		at += size > 0 ? size : 1;
	}
	put_commas(line, end);
	clean_fields(line, cut_commas(line, end));
}

void auth_acl_clean(char *text, size_t size)
{
	char *const end = text + size;
	if (parse_is_utf16(text, size))
		return;
	for (char *at = text; at < end; at++)
		if (*at == '\r' && (at + 1 == end || at[1] != '\n'))
			*at = '\n';
	for (char *line = text; line < end;) {
		char *const newline = memchr(line, '\n', (size_t)(end - line));
		clean_line(line, newline != NULL ? newline : end);
		line = newline != NULL ? newline + 1 : end;
	}
}
