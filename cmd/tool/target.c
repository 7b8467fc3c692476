#include "cmd/tool/target.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "cmd/tool/clog.h"
#include "service/service.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

enum {
#define COMMON(id, ...) id,
#include "cmd/tool/commands.def"
	KEY_COUNT
};

static const char *const names[KEY_COUNT] = {
#define COMMON(id, name, ...) "--" name,
#include "cmd/tool/commands.def"
};
static const char *const arguments[KEY_COUNT] = {
#define COMMON(id, name, argument, ...) argument,
#include "cmd/tool/commands.def"
};
static const char *const variables[KEY_COUNT] = {
#define COMMON(id, name, argument, variable, description) variable,
#include "cmd/tool/commands.def"
};

/* Which of them a word is, with its value where that is in the same word. KEY_COUNT: none. */
static int key_of(const char *word, const char **value)
{
	*value = NULL;
	for (int key = 0; key < KEY_COUNT; key++) {
		const size_t size = strlen(names[key]);
		if (strncmp(word, names[key], size) != 0 || (word[size] != '\0' && word[size] != '='))
			continue;
		if (word[size] == '=')
			*value = word + size + 1;
		return key;
	}
	return KEY_COUNT;
}

static int take_words(const char *texts[KEY_COUNT], int *argc, char *argv[], struct clog_error *err)
{
	int kept = 1, at = 1;
	for (; at < *argc && strcmp(argv[at], "--") != 0; at++) {
		const char *value;
		const int key = key_of(argv[at], &value);
		/* Further back, --quiet may be the value of an option, so syntax_next looks for it there. */
		if (key == KEY_COUNT || (key == QUIET && kept > 2)) {
			argv[kept++] = argv[at];
			continue;
		}
		if (key == QUIET && value == NULL)
			value = "yes";
		if (value == NULL && ++at == *argc)
			return clog_error_set(err, -EINVAL, "option %s needs a value, as in %s %s", names[key],
			                      names[key], arguments[key]);
		texts[key] = value != NULL ? value : argv[at];
		if (texts[key][0] == '\0')
			return clog_error_set(err, -EINVAL, "the value of %s is empty; give it one, or omit the option",
			                      names[key]);
	}
	while (at < *argc)
		argv[kept++] = argv[at++];
	*argc = kept;
	argv[kept] = NULL;
	return 0;
}

int target_take(struct target *target, int *argc, char *argv[], target_lookup_cb lookup, void *arg,
                struct clog_error *err)
{
	const char *texts[KEY_COUNT] = {NULL};
	const int rc = take_words(texts, argc, argv, err);
	if (rc != 0)
		return rc;
	*target = (struct target){.log_told = texts[LOG] != NULL};
	for (int key = 0; key < KEY_COUNT; key++) {
		target->told = target->told || (key != LOG && key != QUIET && texts[key] != NULL);
		const char *const variable = texts[key] == NULL ? lookup(variables[key], arg) : NULL;
		if (variable != NULL && variable[0] != '\0')
			texts[key] = variable;
	}
	target->servers_told = texts[SERVER] != NULL;
	target->servers = texts[SERVER] != NULL ? texts[SERVER] : TARGET_SERVERS;
	target->log = texts[LOG];
	target->tls_folder = texts[TLS];
	target->token_file = texts[TOKEN_FILE];
	if (texts[QUIET] != NULL && !parse_switch(texts[QUIET], strlen(texts[QUIET]), &target->quiet))
		return clog_error_set(err, -EINVAL,
		                      "invalid value '%s' for --quiet or CLOG_QUIET: " PARSE_SWITCH_EXPECTED,
		                      texts[QUIET]);
	return 0;
}

int target_name_log(struct target *target, const char *name, struct clog_error *err)
{
	if (name[0] == '\0')
		return clog_refuse(err, "the log name is empty");
	if (target->log_told && strcmp(target->log, name) != 0)
		return clog_correct(err, "conflicting log names '%s' and '%s'; specify only one", target->log, name);
	target->log = name;
	target->log_told = true;
	return CLOG_OK;
}

int target_name_reader(struct target *target, const char **reader, struct clog_error *err)
{
	static char log[SERVICE_LOG_NAME_SIZE];
	const char *const name = *reader, *const slash = strchr(name, '/');
	if (slash == NULL)
		return CLOG_OK;
	if (snprintf(log, sizeof log, "%.*s", (int)(slash - name), name) >= (int)sizeof log)
		return clog_refuse(err, "the log name is too long");
	*reader = slash + 1;
	return target_name_log(target, log, err);
}

int target_take_log(struct target *target, int count, char *const words[], struct clog_error *err)
{
	if (count > 1)
		return clog_refuse_extra(words[1], err);
	return count == 1 ? target_name_log(target, words[0], err) : CLOG_OK;
}
