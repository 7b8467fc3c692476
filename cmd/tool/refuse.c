#include "cmd/tool/clog.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "cmd/tool/escape.h"
#include "cmd/tool/progress.h"
#include "cmd/tool/suggest.h"
#include "cmd/tool/syntax.h"
#include "service/service.h"
#include "service/text/typed.h"

#include <errno.h>
#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

const char *clog_command = "";
const char *clog_same_server = "";

void clog_say(struct clog_error *err)
{
	/* A path may have control bytes, and so may what somebody else said. */
	for (char *byte = err->text; *byte != '\0'; byte++)
		if ((unsigned char)*byte < ' ' || *byte == 0x7f)
			*byte = '?';
	char escaped[ESCAPE_GROWTH_MAX * CLOG_ERROR_TEXT_SIZE];
	size_t used;
	escaped[escape_text(err->text, strlen(err->text), true, escaped, &used)] = '\0';
	fprintf(stderr, "clog: %s\n", isatty(STDERR_FILENO) ? escaped : err->text);
}

void clog_warn(const char *format, ...)
{
	struct clog_error notice = {0};
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(notice.text, sizeof notice.text, format, arguments);
	va_end(arguments);
	progress_erase();
	clog_say(&notice);
}

void clog_warn_of_amounts(const char *text)
{
	struct clog_error warning;
	if (service_typed_is_ambiguous(text, &warning))
		clog_say(&warning);
}

int clog_refuse_option(int found, char *const argv[], struct clog_error *err)
{
	/* Within a word of several letters, getopt_long has not advanced optind yet. */
	const char letter[] = {'-', (char)(optopt > 0 && optopt < 0x7f ? optopt : '?'), '\0'};
	const char *const word = found == '?' && optopt != 0 && optopt < OPTION_NONE ? letter : argv[optind - 1];
	char nearest[SUGGEST_SIZE];
	if (found == ':')
		clog_refuse(err, "option %s needs a value, as in %s %s", word, word,
		            optopt > OPTION_NONE ? syntax_argument(optopt) : "10");
	else if (found == SYNTAX_BAD_SWITCH)
		clog_refuse(err, "invalid option '%s': " PARSE_SWITCH_EXPECTED, word);
	else if (optopt > OPTION_NONE)
		clog_refuse(err, "--%s does not take a value", syntax_name(optopt));
	else if (suggest_instead(clog_command, word) != NULL)
		clog_correct(err, "unknown option '%s'; %s", word, suggest_instead(clog_command, word));
	else if (suggest_option(clog_command, word, nearest))
		clog_correct(err, "unknown option '%s' (did you mean %s?)", word, nearest);
	else
		clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "unknown option '%s'", word);
	return CLOG_USAGE;
}

int clog_refuse_extra(const char *word, struct clog_error *err)
{
	return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "unexpected argument '%s'", word);
}

int clog_refuse_log(const char *word, struct clog_error *err)
{
	if (service_log_name_flaw(word, strlen(word)) != NULL)
		return clog_refuse_extra(word, err);
	return clog_correct(err, "unexpected argument '%s' (did you mean --log %s?)", word, word);
}
