#include "cmd/tool/suggest.h"

#include "cmd/tool/syntax.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#define LOWER_CASE "abcdefghijklmnopqrstuvwxyz"
#define FAR 3u        /* words at this edit distance or more are not suggested */
#define SHORT_SIZE 4u /* a word of up to this many letters may have only one mistake */
#define PREFIX_SIZE_MIN 3u

enum kind { KIND_COMMON, KIND_COMMAND, KIND_FORM, KIND_OPTION };

static const char *const option_names[OPTION_END - OPTION_NONE] = {
#define OPTION(id, name, ...) [OPTION_##id - OPTION_NONE] = (name),
#include "cmd/tool/commands.def"
};

static const struct row {
	enum kind kind;
	int option;
	const char *text; /* NULL for a command's option */
} rows[] = {
#define COMMON(id, name, ...) {KIND_COMMON, 0, name},
#define COMMAND(id, name, ...) {KIND_COMMAND, 0, name},
#define FORM(words) {KIND_FORM, 0, words},
#define OPTION(id, ...) {KIND_OPTION, OPTION_##id, NULL},
#define SHARED(id) {KIND_OPTION, OPTION_##id, NULL},
#define REFUSED(id)
#include "cmd/tool/commands.def"
	{KIND_COMMON, 0, "help"},
};
#define ROWS_END (rows + sizeof rows / sizeof rows[0])

/* Pairs of a word that other programs use and clog's word for the same thing. */
static const char *const synonyms[][2] = {
	{"ls", "list"},    {"rm", "remove"}, {"delete", "remove"},    {"rm", "revoke"},      {"delete", "revoke"},
	{"add", "create"}, {"cat", "read"},  {"consume", "read"},     {"produce", "append"}, {"write", "append"},
	{"get", "show"},   {"list", "show"}, {"retention", "retain"},
};

struct search {
	char typed[SUGGEST_SIZE];
	char nearest[SUGGEST_SIZE];
	unsigned mistakes;
	bool right; /* the typed word is one of the candidates */
};

/* Counts the letters that are missing, too many, wrong, or swapped with their neighbour. */
static unsigned distance(const char *typed, const char *word)
{
	unsigned table[SUGGEST_SIZE][SUGGEST_SIZE] = {0};
	const size_t height = strlen(typed), width = strlen(word);
	for (size_t i = 0; i <= height; i++)
		for (size_t j = 0; j <= width; j++) {
			if (i == 0 || j == 0) {
				table[i][j] = (unsigned)(i + j);
				continue;
			}
			const unsigned changed = table[i - 1][j - 1] +
			                         (tolower((unsigned char)typed[i - 1]) != word[j - 1]);
			table[i][j] = MIN(changed, MIN(table[i - 1][j], table[i][j - 1]) + 1);
			if (i > 1 && j > 1 && typed[i - 1] == word[j - 2] && typed[i - 2] == word[j - 1])
				table[i][j] = MIN(table[i][j], table[i - 2][j - 2] + 1);
		}
	return table[height][width];
}

static struct search begin(const char *typed, size_t size)
{
	struct search search = {.mistakes = FAR};
	if (size < SUGGEST_SIZE)
		memcpy(search.typed, typed, size);
	return search;
}

static void consider(struct search *search, const char *text, size_t size)
{
	char word[SUGGEST_SIZE];
	const size_t typed_size = strlen(search->typed);
	snprintf(word, sizeof word, "%.*s", (int)size, text);
	if (size == 0 || typed_size == 0)
		return;
	unsigned mistakes = distance(search->typed, word);
	if (mistakes > 1 && typed_size <= SHORT_SIZE)
		mistakes = FAR;
	if (typed_size >= PREFIX_SIZE_MIN && strncasecmp(search->typed, word, typed_size) == 0)
		mistakes = MIN(mistakes, 1);
	for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++)
		if (strcmp(search->typed, synonyms[i][0]) == 0 && strcmp(word, synonyms[i][1]) == 0)
			mistakes = 0;
	search->right = search->right || strcmp(search->typed, word) == 0;
	if (mistakes < search->mistakes) {
		search->mistakes = mistakes;
		memcpy(search->nearest, word, sizeof word);
	}
}

/* Compares the typed word with the table's rows of one kind: those of `command`, or all if that is NULL. */
static void consider_rows(struct search *search, enum kind kind, const char *command)
{
	const char *owner = "";
	for (const struct row *row = rows; row < ROWS_END; row++) {
		const char *const text = row->text != NULL ? row->text : option_names[row->option - OPTION_NONE];
		owner = row->kind == KIND_COMMAND ? text : owner;
		if (row->kind == kind && (command == NULL || strcmp(owner, command) == 0))
			consider(search, text, kind == KIND_FORM ? strspn(text, LOWER_CASE) : strlen(text));
	}
}

static bool conclude(const struct search *search, const char *prefix, char nearest[SUGGEST_SIZE])
{
	snprintf(nearest, SUGGEST_SIZE, "%.2s%.29s", prefix, search->nearest);
	return search->mistakes < FAR && !search->right;
}

bool suggest_option(const char *command, const char *typed, char nearest[SUGGEST_SIZE])
{
	if (strncmp(typed, "--", 2) != 0)
		return false;
	struct search search = begin(typed + 2, strcspn(typed + 2, "="));
	consider_rows(&search, KIND_OPTION, command);
	consider_rows(&search, KIND_COMMON, NULL);
	if (command[0] == '\0')
		consider(&search, "version", strlen("version"));
	return conclude(&search, "--", nearest);
}

bool suggest_command(const char *typed, char nearest[SUGGEST_SIZE])
{
	if (typed[0] == '-')
		return suggest_option("", typed, nearest);
	struct search search = begin(typed, strlen(typed));
	consider_rows(&search, KIND_COMMAND, NULL);
	return conclude(&search, "", nearest);
}

const char *suggest_verb(const char *command, int count, char *const words[], char nearest[SUGGEST_SIZE])
{
	const char *typed = NULL;
	/* Try every word, because the value of an option may come before the verb. */
	for (int i = 0; i < count; i++) {
		struct search search = begin(words[i], words[i][0] == '-' ? 0 : strlen(words[i]));
		consider_rows(&search, KIND_FORM, command);
		if (search.right)
			return NULL;
		if (typed == NULL && conclude(&search, "", nearest))
			typed = words[i];
	}
	return typed;
}
