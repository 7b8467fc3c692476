/* Lists, creates, moves and removes a log's named readers, and shows and sets their settings. */
#include "base/error/error.h"
#include "base/parse/parse.h"
#include "client/client.h"
#include "cmd/commands/reader_list.h"
#include "cmd/queue/redrive.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"
#include "service/text/reader_text.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct verb;

/* The command line. */
struct words {
	struct target target;
	const struct verb *verb;
	struct service_command command; /* its `name` is the reader's name */
	int count;                      /* the number of `arguments`, which follow the reader's name */
	char **arguments;
	enum { AT_OFFSET, AT_FIRST, AT_END, AT_TIME } place;
	uint64_t since_ns;
	bool json;
	bool change; /* --change: keep the settings that are not given */
	bool all;    /* --all: list the readers of every log */
	char dead_letter[SERVICE_LOG_NAME_SIZE];
	struct redrive_words redrive;
};

/* One form of `clog reader VERB`. A verb may have several forms, which differ in their number of arguments. */
struct verb {
	const char *word;
	const char *usage; /* the syntax after the verb, for usage messages */
	enum service_command_kind kind;
	int least, most; /* the allowed number of arguments */
	bool json;       /* --json is allowed */
	bool since;      /* --since is allowed */
	/* Parses the arguments before connecting; may be NULL. Returns CLOG_OK, or CLOG_USAGE with a message. */
	int (*parse)(struct words *words, struct clog_error *err);
	/* Runs any verb but `list`. `reader` is zeroed if the verb creates it. */
	int (*run)(struct remote *remote, struct words *words, const struct service_reader *reader,
	           struct clog_error *err);
};

/* ---- Arguments ---- */

static int refuse_usage(const char *word, struct clog_error *err);

static int take_log(struct words *words, struct clog_error *err)
{
	return target_take_log(&words->target, words->count, words->arguments, err);
}

static int take_place(struct words *words, struct clog_error *err)
{
	const char *const value = words->count > 0 ? words->arguments[0] : NULL;
	bool valid = value == NULL && (words->place == AT_TIME || words->command.kind == SERVICE_CREATE_READER);
	if (value != NULL && words->place != AT_TIME) {
		words->place = strcmp(value, "first") == 0 ? AT_FIRST : strcmp(value, "end") == 0 ? AT_END : AT_OFFSET;
		valid = words->place != AT_OFFSET || numbers_read(value, UINT64_MAX - 1, &words->command.offset);
	}
	if (!valid && words->place == AT_OFFSET && value != NULL)
		return clog_correct(err, "invalid position '%.64s'; usage: clog reader %s %s", value, words->verb->word,
		                    words->verb->usage);
	return valid ? CLOG_OK : refuse_usage(words->verb->word, err);
}

static int take_flag(struct words *words, struct clog_error *err)
{
	const char *const value = words->arguments[0];
	return parse_switch(value, strlen(value), &words->command.on)
	               ? CLOG_OK
	               : clog_correct(err, "invalid value '%.64s'; usage: clog reader %s %s", value, words->verb->word,
	                              words->verb->usage);
}

static int switch_on(struct words *words, struct clog_error *err)
{
	words->command.on = true;
	return CLOG_OK;
}

static int check_offsets(struct words *words, struct clog_error *err)
{
	for (int i = 0; i < words->count; i++)
		if (!numbers_read(words->arguments[i], UINT64_MAX - 1, &words->command.offset))
			return clog_refuse(err, "invalid offset '%.32s': expected numbers after LOG/NAME",
			                   words->arguments[i]);
	return CLOG_OK;
}

static int take_offsets_or_all(struct words *words, struct clog_error *err)
{
	if (strcmp(words->arguments[0], "all") != 0)
		return check_offsets(words, err);
	words->command.offset = SERVICE_WAKE_ALL;
	return words->count == 1 ? CLOG_OK : refuse_usage(words->verb->word, err);
}

static int take_ranges(struct words *words, struct clog_error *err)
{
	words->redrive.count = words->count;
	words->redrive.ranges = words->arguments;
	words->redrive.json = words->json;
	return redrive_check(&words->redrive, err);
}

static int take_delivery(struct words *words, struct clog_error *err)
{
	char text[SERVICE_READER_TEXT_SIZE];
	struct clog_error reason = {0};
	size_t size = 0;
	for (int i = 0; i < words->count && size < sizeof text; i++)
		size += (size_t)snprintf(text + size, sizeof text - size, "%s%s", i > 0 ? " " : "",
		                         words->arguments[i]);
	if (size >= sizeof text)
		return clog_refuse(err, "the list of settings is too long (at most %zu bytes)", sizeof text - 1);
	clog_warn_of_amounts(text);
	clog_command = "reader delivery"; /* its help lists the settings */
	unsigned *const kept = words->change ? &words->command.kept : NULL;
	return service_delivery_parse(&words->command.delivery, words->dead_letter, kept, text, &reason) == 0
	               ? CLOG_OK
	               : clog_refuse(err, "%s", reason.text);
}

/* ---- Showing ---- */

static int show_delivery(struct remote *remote, struct words *words, const struct service_reader *reader,
                         struct clog_error *err)
{
	char text[SERVICE_READER_TEXT_SIZE];
	struct json_out json = {0};
	const char *const dead_letter = client_dead_letter(remote->clients[0], reader->id);
	if (words->json)
		service_delivery_json(&json, &reader->delivery, dead_letter);
	else
		service_delivery_print(&reader->delivery, dead_letter, text);
	const int status = words->json ? json_line_finish(&json, err) : output_print(err, "%s\n", text);
	return status == CLOG_OK ? output_flush(err) : status;
}

static int list_holders(struct remote *remote, struct words *words, const struct service_reader *reader,
                        struct clog_error *err)
{
	static struct service_holder holders[SERVICE_HOLDERS_MAX]; /* large */
	struct service_command *command = &words->command;
	char text[SERVICE_READER_TEXT_SIZE];
	command->holders = holders;
	const int rc = remote_command(remote, command);
	int status = rc == 0 ? CLOG_OK : remote_fail(remote, rc, "cannot list the jobs in progress", err);
	for (size_t i = 0; status == CLOG_OK && i < command->holder_count && i < SERVICE_HOLDERS_MAX; i++) {
		struct json_out json = {0};
		if (words->json)
			service_holder_json(&json, remote->service, &holders[i]);
		else
			service_holder_print(remote->service, &holders[i], text);
		status = words->json ? json_line_finish(&json, err) : output_print(err, "%s\n", text);
	}
	return status == CLOG_OK ? output_flush(err) : status;
}

static int print_job(const struct words *words, const struct service_failing *job, struct clog_error *err)
{
	char text[SERVICE_READER_TEXT_SIZE];
	struct json_out json = {0};
	const bool waiting = words->command.kind == SERVICE_FIND_WAITING;
	if (words->json)
		service_job_json(&json, job, waiting);
	else
		service_job_print(job, waiting, text);
	return words->json ? json_line_finish(&json, err) : output_print(err, "%s\n", text);
}

static int list_jobs(struct remote *remote, struct words *words, const struct service_reader *reader,
                     struct clog_error *err)
{
	static struct service_failing page[SERVICE_FAILING_MAX]; /* large */
	struct service_command *command = &words->command;
	const char *const what = command->kind == SERVICE_FIND_WAITING ? "cannot list the waiting jobs"
	                                                               : "cannot list the failing jobs";
	int status;
	command->failing = page;
	do {
		const int rc = remote_command(remote, command);
		status = rc == 0 ? CLOG_OK : remote_fail(remote, rc, what, err);
		for (size_t i = 0; status == CLOG_OK && i < command->failing_count; i++)
			status = print_job(words, &page[i], err);
		if (status == CLOG_OK)
			status = output_flush(err);
	} while (status == CLOG_OK && service_next_page(command));
	return status;
}

/* ---- Changing ---- */

static int give_command(struct remote *remote, struct words *words, struct clog_error *err)
{
	const int rc = remote_command(remote, &words->command);
	return rc == 0 ? CLOG_OK : remote_explain(remote, &words->command, rc, err);
}

static int change(struct remote *remote, struct words *words, const struct service_reader *reader,
                  struct clog_error *err)
{
	const struct service_log log = remote_log(remote);
	const int status = give_command(remote, words, err);
	if (status == CLOG_OK)
		report_command(remote, &words->command, &log);
	return status;
}

static int set_delivery(struct remote *remote, struct words *words, const struct service_reader *reader,
                        struct clog_error *err)
{
	if (words->dead_letter[0] != '\0' &&
	    remote_find_log(remote, words->dead_letter, &words->command.delivery.dead_letter, err) != CLOG_OK)
		return CLOG_FAILED;
	char text[SERVICE_READER_TEXT_SIZE];
	struct service_delivery merged = words->command.delivery;
	const int lifted = service_delivery_merge(&merged, words->command.kept, &reader->delivery);
	service_delivery_print_some(&reader->delivery, client_dead_letter(remote->clients[0], reader->id),
	                            lifted > 0 ? (unsigned)lifted : 0, text);
	const bool by_omission = !words->change && strcasecmp(words->arguments[0], "default") != 0;
	const int status = change(remote, words, reader, err);
	if (status == CLOG_OK && lifted > 0)
		fprintf(stderr, "clog: removed %s%s\n", text,
		        by_omission
		                ? " (omitted settings are reset); use --change to update only the settings you specify"
		                : "");
	return status;
}

static int place(struct remote *remote, struct words *words, const struct service_reader *reader,
                 struct clog_error *err)
{
	struct service_command *command = &words->command;
	if (words->place == AT_FIRST)
		command->offset = remote_log(remote).first_offset;
	if (words->place == AT_END)
		command->offset = remote_log(remote).next_offset;
	if (words->place == AT_TIME && remote_seek(remote, words->since_ns, &command->offset, err) != CLOG_OK)
		return CLOG_FAILED;
	const struct service_log log = remote_log(remote);
	if (words->place == AT_TIME)
		remote_warn_of_cut(&log, false, words->since_ns, command->offset);
	const uint64_t asked = command->offset;
	const int status = change(remote, words, reader, err);
	const uint64_t first = remote_log(remote).first_offset, was = reader->offset > first ? reader->offset : first;
	if (status == CLOG_OK && words->place == AT_TIME && command->kind == SERVICE_MOVE_READER &&
	    command->offset > was)
		fprintf(stderr,
		        "clog: the reader will skip records %" PRIu64 " to %" PRIu64
		        "; to undo this, run 'clog reader move %s/%s %" PRIu64 "'\n",
		        was, command->offset - 1, remote_log(remote).name, reader->name, was);
	/* The leader creates no reader below the first offset, and only a number moves one there. */
	if (status == CLOG_OK && remote_log(remote).kept_count > 0 && asked <= first &&
	    (command->kind == SERVICE_CREATE_READER || words->place != AT_OFFSET))
		fprintf(stderr,
		        "clog: the reader starts at offset %" PRIu64 ", after the values that compaction has kept; "
		        "to get those too, run 'clog reader move %s/%s 0'\n",
		        first, remote_log(remote).name, command->name);
	return status;
}

/* Runs the command for the offset in argument `index`. An error message ends with `done` if earlier ones succeeded. */
static int change_at(struct remote *remote, struct words *words, int index, const char *done, struct clog_error *err)
{
	struct clog_error cause = {0};
	numbers_read(words->arguments[index], UINT64_MAX - 1, &words->command.offset);
	if (give_command(remote, words, &cause) == CLOG_OK)
		return CLOG_OK;
	clog_error_wrap(err, &cause, "offset %" PRIu64 ": %s%s", words->command.offset, cause.text,
	                index > 0 ? done : "");
	return CLOG_FAILED;
}

static int skip(struct remote *remote, struct words *words, const struct service_reader *reader, struct clog_error *err)
{
	int status = CLOG_OK;
	for (int i = 0; status == CLOG_OK && i < words->count; i++)
		status = change_at(remote, words, i, "; the offsets listed before it were marked as done", err);
	if (status == CLOG_OK)
		report_change("marked %d job%s as done for the reader '%s/%s'", words->count,
		              words->count == 1 ? "" : "s", remote_log(remote).name, reader->name);
	return status;
}

static int print_woken(uint64_t woken, struct clog_error *err)
{
	struct json_out json = json_out_begin();
	json_out_number(&json, "woken", woken);
	return json_line_finish(&json, err);
}

static int wake(struct remote *remote, struct words *words, const struct service_reader *reader, struct clog_error *err)
{
	const struct service_command *command = &words->command;
	const bool all = command->offset == SERVICE_WAKE_ALL;
	uint64_t woken = 0;
	for (int i = 0; i < words->count; i++) {
		const int status = all ? give_command(remote, words, err)
		                       : change_at(remote, words, i, "; jobs listed before this one were woken", err);
		if (status != CLOG_OK)
			return status;
		if (!all && command->woken_count == 0)
			fprintf(stderr,
			        "clog: nothing to wake at offset %" PRIu64
			        ": that job is not scheduled for later or awaiting a retry\n",
			        command->offset);
		woken += command->woken_count;
	}
	const int status = words->json ? print_woken(woken, err)
	                               : output_print(err, "woke %" PRIu64 " %srecord%s\n", woken, all ? "failed " : "",
	                                              woken == 1 ? "" : "s");
	return status == CLOG_OK ? output_flush(err) : status;
}

static int redrive(struct remote *remote, struct words *words, const struct service_reader *reader,
                   struct clog_error *err)
{
	return redrive_run(remote, &words->redrive, reader->id, err);
}

/* ---- The verbs ---- */

#define FLAG_VERB(kind, field, word, ...)                                                                              \
	{word, "[LOG/]NAME yes|no", SERVICE_##kind, 1, 1, .parse = take_flag, .run = change},

/* clang-format off */
static const struct verb verbs[] = {
	{"list", "[LOG | --all] [--json]", SERVICE_FIND_READERS, 0, 1, .json = true, .parse = take_log},
	{"create", "[LOG/]NAME [OFFSET | first | end | --since WHEN]", SERVICE_CREATE_READER, 0, 1, .since = true,
	 .parse = take_place, .run = place},
	{"move", "[LOG/]NAME OFFSET | first | end | --since WHEN", SERVICE_MOVE_READER, 0, 1, .since = true,
	 .parse = take_place, .run = place},
	SERVICE_READER_FLAGS(FLAG_VERB)
	{"delivery", "[LOG/]NAME [--json]", SERVICE_DELIVERY, 0, 0, .json = true, .run = show_delivery},
	{"delivery", "[LOG/]NAME [--change] SETTING...", SERVICE_DELIVERY, 1, INT_MAX, .parse = take_delivery,
	 .run = set_delivery},
	{"holders", "[LOG/]NAME [--json]", SERVICE_FIND_HOLDERS, 0, 0, .json = true, .run = list_holders},
	{"failing", "[LOG/]NAME [--json]", SERVICE_FIND_FAILING, 0, 0, .json = true, .run = list_jobs},
	{"waiting", "[LOG/]NAME [--json]", SERVICE_FIND_WAITING, 0, 0, .json = true, .run = list_jobs},
	{"wake", "[LOG/]NAME OFFSET... | all [--json]", SERVICE_WAKE, 1, INT_MAX, .json = true,
	 .parse = take_offsets_or_all, .run = wake},
	{"skip", "[LOG/]NAME OFFSET...", SERVICE_SKIP, 1, INT_MAX, .parse = check_offsets, .run = skip},
	{"redrive", "[LOG/]NAME [OFFSET | FIRST..LAST]... [--dead-letter LOG] [--unlabelled] [--json]",
	 SERVICE_REDRIVE, 0, INT_MAX, .json = true, .parse = take_ranges, .run = redrive},
	{"pause", "[LOG/]NAME", SERVICE_PAUSE_READER, 0, 0, .parse = switch_on, .run = change},
	{"resume", "[LOG/]NAME", SERVICE_PAUSE_READER, 0, 0, .run = change},
	{"remove", "[LOG/]NAME", SERVICE_REMOVE_READER, 0, 0, .run = change},
};
/* clang-format on */
#define VERBS_END (verbs + sizeof verbs / sizeof verbs[0])

/* Sets a usage error that lists the forms of the verb `word`. */
static int refuse_usage(const char *word, struct clog_error *err)
{
	char forms[256] = "";
	for (const struct verb *verb = verbs; verb < VERBS_END; verb++) {
		if (strcmp(verb->word, word) == 0)
			snprintf(forms + strlen(forms), sizeof forms - strlen(forms), "%s%s %s",
			         forms[0] != '\0' ? ", or " : "", word, verb->usage);
	}
	return forms[0] != '\0' ? clog_refuse_as(err, REFUSAL_USAGE_SHOWN, "usage: clog reader %s", forms)
	                        : clog_refuse(err, "the subcommand must come directly after 'reader'");
}

/* Finds the verb's form that fits the operands (at least one) and options. Returns false if none fits. */
static bool take_verb(struct words *words, int count, char *rest[])
{
	for (const struct verb *verb = verbs; verb < VERBS_END; verb++) {
		const int before = verb->kind == SERVICE_FIND_READERS ? 1 : 2; /* the verb, and a name */
		if (strcmp(rest[0], verb->word) != 0 || count - before < verb->least || count - before > verb->most)
			continue;
		words->verb = verb;
		words->command.kind = verb->kind;
		words->command.name = before == 2 ? rest[1] : NULL;
		words->count = count - before;
		words->arguments = rest + before;
		if (verb->kind != SERVICE_REDRIVE && (words->redrive.dead_letter != NULL || words->redrive.unlabelled))
			return false;
		if (words->change && verb->parse != take_delivery)
			return false;
		return (verb->json || !words->json) && (verb->since || words->place != AT_TIME) &&
		       (verb->kind == SERVICE_FIND_READERS || !words->all);
	}
	return false;
}

static int take_words(struct words *words, int argc, char *argv[], struct clog_error *err)
{
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_READER, argc, argv)) != -1;) {
		if (found == OPTION_READER_JSON)
			words->json = true;
		else if (found == OPTION_READER_CHANGE)
			words->change = true;
		else if (found == OPTION_READER_ALL)
			words->all = true;
		else if (found == OPTION_READER_DEAD_LETTER)
			words->redrive.dead_letter = optarg;
		else if (found == OPTION_READER_UNLABELLED)
			words->redrive.unlabelled = true;
		else if (found != OPTION_READER_SINCE)
			return clog_refuse_option(found, argv, err);
		else if (numbers_read_when("--since", optarg, &words->since_ns, err))
			words->place = AT_TIME;
		else
			return CLOG_USAGE;
	}
	if (optind == argc || !take_verb(words, argc - optind, argv + optind))
		return refuse_usage(optind < argc ? argv[optind] : "", err);
	if (words->command.name != NULL && target_name_reader(&words->target, &words->command.name, err) != CLOG_OK)
		return CLOG_USAGE;
	const char *const name = words->command.name;
	const char *const flaw = name == NULL ? NULL : service_reader_name_flaw(name, strlen(name));
	if (flaw != NULL)
		return clog_refuse(err, "%s", flaw);
	return words->verb->parse != NULL ? words->verb->parse(words, err) : CLOG_OK;
}

/* The refused words may have been meant as LOG NAME. Correcting anything else would act on the default log. */
static void suggest_slash(struct clog_error *err)
{
	char **const rest = syntax_seen.operands;
	if (syntax_seen.count > 2 && strchr(rest[1], '/') == NULL && isalpha((unsigned char)rest[2][0]) &&
	    strchr(rest[2], '=') == NULL && strcmp(rest[0], "list") != 0) {
		clog_error_wrap(err, err, "%s; if '%s' is the log, write %s/%s", err->text, rest[1], rest[1], rest[2]);
		err->has_advice = true;
	}
}

static int carry_out(struct remote *remote, struct words *words, struct clog_error *err)
{
	struct service_command *command = &words->command;
	struct service_reader reader = {0};
	const char *const name = command->kind == SERVICE_CREATE_READER ? NULL : command->name;
	if (remote_reader(remote, name, &reader, err) != CLOG_OK)
		return CLOG_FAILED;
	command->log = remote->log;
	command->reader = reader.id;
	if (command->kind == SERVICE_MOVE_READER || command->kind == SERVICE_REMOVE_READER)
		topics_warn_of_members(remote, &reader);
	return words->verb->run(remote, words, &reader, err);
}

static bool only_shows(const struct words *words)
{
	return service_command_row(words->command.kind)->read_only || words->verb->run == show_delivery;
}

int clog_reader(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words = {.target = *target};
	struct remote remote;
	int status = take_words(&words, argc, argv, err);
	struct target opened = words.target;
	if (status == CLOG_USAGE && !opened.log_told)
		suggest_slash(err);
	if (status == CLOG_OK && words.all && opened.log_told)
		status = clog_refuse(err, "--all cannot be used together with a log name");
	if (words.all)
		opened.log = NULL; /* --all overrides the variable CLOG_LOG */
	if (status == CLOG_OK && words.command.kind == SERVICE_FIND_READERS)
		return reader_list(&opened, words.all ? READER_LIST_ALL : READER_LIST_LOG, words.json, err);
	opened.early.readers = true;
	if (status == CLOG_OK)
		status = remote_open(&remote, &opened, 1, err);
	if (status != CLOG_OK)
		return status;
	topics_hint(&remote, &opened, only_shows(&words) ? TOPICS_READERS : TOPICS_CHANGE_READER);
	status = carry_out(&remote, &words, err);
	remote_close(&remote);
	return status;
}
