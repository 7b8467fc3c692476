/* Shows and changes a group: the readers of one name in all partitions of a topic. */
#include "base/parse/parse.h"
#include "cmd/commands/topic_text.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/syntax.h"

#include <string.h>

#define USAGE "expected 'list [TOPIC]', 'show|move|pause|resume|remove TOPIC GROUP' or 'keep TOPIC GROUP yes|no'"

/* The subcommands other than `list`, and the request that each one makes. */
static const struct form {
	const char *verb;
	const char *argument; /* the word that must follow the topic and the group, or NULL */
	struct service_topic_request request;
} forms[] = {
	{"show", NULL, {SERVICE_GROUP_SHOW}},
	{"move", "first", {SERVICE_GROUP_MOVE, .place = SERVICE_AT_FIRST}},
	{"move", "end", {SERVICE_GROUP_MOVE, .place = SERVICE_AT_END}},
	{"move", NULL, {SERVICE_GROUP_MOVE, .place = SERVICE_AT_TIME}},
	{"keep", "yes", {SERVICE_TOPIC_FLAG, .flag = SERVICE_KEEP_READER, .on = true}},
	{"keep", "no", {SERVICE_TOPIC_FLAG, .flag = SERVICE_KEEP_READER}},
	{"pause", NULL, {SERVICE_TOPIC_FLAG, .flag = SERVICE_PAUSE_READER, .on = true}},
	{"resume", NULL, {SERVICE_TOPIC_FLAG, .flag = SERVICE_PAUSE_READER}},
	{"remove", NULL, {SERVICE_GROUP_REMOVE}},
};

static const struct form *find_form(int count, char *words[], bool since)
{
	const char *argument = count == 4 ? words[3] : "";
	bool on;
	if (parse_switch(argument, strlen(argument), &on))
		argument = on ? "yes" : "no";
	for (const struct form *form = forms; form < forms + sizeof forms / sizeof forms[0]; form++)
		if (count == (form->argument != NULL ? 4 : 3) && strcmp(words[0], form->verb) == 0 &&
		    (form->argument == NULL || strcmp(argument, form->argument) == 0) &&
		    since == (form->request.place == SERVICE_AT_TIME))
			return form;
	return NULL;
}

int clog_group(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct service_topic_request request = {.kind = SERVICE_GROUPS_LIST};
	bool json = false, since = false;
	uint64_t time_ns = 0;
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_GROUP, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		if (found == OPTION_GROUP_SINCE && !numbers_read_when("--since", optarg, &time_ns, err))
			return CLOG_USAGE;
		json = json || found == OPTION_GROUP_JSON;
		since = since || found == OPTION_GROUP_SINCE;
	}
	char **const words = argv + optind;
	const int count = argc - optind;
	const struct form *const form = find_form(count, words, since);
	if (form == NULL && count == 4 && !since && strcmp(words[0], "move") == 0)
		return clog_refuse(err, "invalid position '%s': expected first | end | --since WHEN", words[3]);
	if (form == NULL && count == 4 && !since && strcmp(words[0], "keep") == 0)
		return clog_refuse(err, "invalid value '%s': " PARSE_SWITCH_EXPECTED, words[3]);
	if (form == NULL && count > 0 && strcmp(words[0], "move") == 0)
		return clog_refuse_as(err, REFUSAL_USAGE_SHOWN,
		                      "usage: clog group move TOPIC GROUP first | end | --since WHEN");
	if (form == NULL && (count < 1 || count > 2 || since || strcmp(words[0], "list") != 0))
		return clog_refuse_as(err, REFUSAL_USAGE_SHOWN, USAGE);
	if (form != NULL)
		request = form->request;
	if (json && service_topic_changes(&request))
		return clog_refuse(err, "--json works only with 'list' and 'show'");
	const char *flaw = count > 1 ? service_topic_flaw(words[1]) : NULL;
	if (flaw == NULL && count > 2)
		flaw = service_reader_name_flaw(words[2], strlen(words[2]));
	if (flaw != NULL)
		return clog_refuse(err, "%s", flaw);
	for (int i = 1; i < count && i < 3; i++)
		memcpy(i == 1 ? request.topic : request.group, words[i], strlen(words[i]) + 1);
	request.time_ns = time_ns;
	return topic_text_run(target, &request, json, err);
}
