#include "cmd/tool/usage.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/suggest.h"
#include "cmd/tool/syntax.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define LIST_SIZE 256U

/* Lists the verbs of a command, or with NULL the commands that have a verb that means `word`. */
static const char *list_verbs(const char *command, const char *word, char list[LIST_SIZE])
{
	bool is_verb = false;
	for (const struct usage *usage = usages; word != NULL && usage->command != NULL; usage++)
		is_verb = is_verb || strcmp(usage->verb, word) == 0;
	list[0] = '\0';
	for (const struct usage *usage = usages; usage->command != NULL; usage++) {
		const size_t size = strlen(list);
		if (command != NULL && strcmp(usage->command, command) == 0)
			snprintf(list + size, LIST_SIZE - size, "%s%s", size > 0 ? ", " : "", usage->verb);
		if (command == NULL && usage->verb[0] != '\0' &&
		    (is_verb ? strcmp(word, usage->verb) == 0 : suggest_means(word, usage->verb)))
			snprintf(list + size, LIST_SIZE - size, "%s'%s %s'", size > 0 ? " or " : "", usage->command,
			         usage->verb);
	}
	return list;
}

int usage_refuse_command(const char *word, struct clog_error *err)
{
	char nearest[SUGGEST_SIZE];
	char list[LIST_SIZE];
	const char *const kind = word[0] == '-' ? "option" : "command";
	const char *const instead = suggest_instead("clog", word);
	const bool is_near = suggest_command(word, nearest);
	if (instead != NULL)
		return clog_correct(err, "unknown %s '%s'; %s", kind, word, instead);
	if (!(is_near && suggest_means(word, nearest)) && list_verbs(NULL, word, list)[0] != '\0')
		return clog_correct(err, "unknown command '%s' (did you mean %s?)", word, list);
	if (is_near)
		return clog_correct(err, "unknown %s '%s' (did you mean '%s'?)", kind, word, nearest);
	return clog_correct(err, "unknown %s '%s'; %s", kind, word,
	                    word[0] == '-'
	                            ? "a command's options go after its name, and 'clog help options' lists the others"
	                            : "'clog help' lists the commands");
}

/* Tries every word as the verb, because the value of an option may come before it. */
static const struct usage *find(const char *command, int count, char *const words[])
{
	for (int i = 0; i <= count; i++)
		for (const struct usage *usage = usages; usage->command != NULL; usage++)
			if (strcmp(usage->command, command) == 0 && strcmp(usage->verb, i < count ? words[i] : "") == 0)
				return usage;
	return NULL;
}

static void refuse_verb(const char *command, int count, char *const words[], struct clog_error *err)
{
	char nearest[SUGGEST_SIZE];
	char list[LIST_SIZE];
	const char *const first = syntax_seen.count > 0 ? syntax_seen.operands[0] : count > 0 ? words[0] : NULL;
	const char *const typed = suggest_verb(command, count, words, nearest);
	if (first != NULL && suggest_instead(command, first) != NULL)
		clog_correct(err, "unknown command '%s %s'; %s", command, first, suggest_instead(command, first));
	else if (typed != NULL)
		clog_correct(err, "unknown command '%s %s' (did you mean '%s %s'?)", command, typed, command, nearest);
	else if (first != NULL && first[0] != '-')
		clog_refuse(err, "unknown command '%s %s': expected one of %s", command, first,
		            list_verbs(command, NULL, list));
	else
		clog_refuse(err, "missing subcommand after 'clog %s': expected one of %s", command,
		            list_verbs(command, NULL, list));
}

/* Compares the parsed words with the forms. Returns 0 if they seem to fit, or -EINVAL with a sentence. */
static int check(const struct usage *usage, struct clog_error *cause)
{
	const int verbs = syntax_seen.count > 0 && usage->verb[0] != '\0' &&
	                  strcmp(syntax_seen.operands[0], usage->verb) == 0;
	const int count = syntax_seen.count - verbs;
	const char *needed = usage->needed;
	for (enum syntax_option option = OPTION_NONE + 1; option < OPTION_END; option++) {
		char spelling[2 * SUGGEST_SIZE];
		snprintf(spelling, sizeof spelling, " --%s ", syntax_name(option));
		if (syntax_seen.given[option] && syntax_name(option)[0] != '\0' &&
		    strstr(usage->options, spelling) == NULL)
			return clog_error_set(cause, -EINVAL, "'%s' does not accept --%s", usage->verb,
			                      syntax_name(option));
	}
	if (count > usage->operands_max)
		return clog_error_set(cause, -EINVAL, "unexpected argument '%.64s'",
		                      syntax_seen.operands[verbs + usage->operands_max]);
	for (int i = 0; i < count && *needed != '\0'; i++)
		needed += strcspn(needed, " ") + 1;
	if (*needed != '\0' && count > 0) /* any of them may be the missing one */
		return clog_error_set(cause, -EINVAL, "too few arguments");
	return *needed != '\0' ? clog_error_set(cause, -EINVAL, "missing %.*s", (int)strcspn(needed, " "), needed) : 0;
}

void usage_explain(const char *command, int count, char *const words[], struct clog_error *err)
{
	const struct usage *const usage = find(command, count, words);
	struct clog_error cause;
	if (usage == NULL)
		refuse_verb(command, count, words, err);
	else if (err->refusal == REFUSAL_USAGE_OF_VERBS && check(usage, &cause) != 0)
		clog_error_wrap(err, err, "%s; usage: clog %s", cause.text, usage->text);
	else if (err->refusal == REFUSAL_USAGE_SHOWN && check(usage, &cause) != 0)
		clog_error_wrap(err, err, "%s; %s", cause.text, err->text);
	else if (err->refusal == REFUSAL_USAGE_OF_WORD)
		clog_error_wrap(err, err, "%s; usage: clog %s", err->text, usage->text);
}
