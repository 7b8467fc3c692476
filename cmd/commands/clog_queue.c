/* `clog queue`: its command line, and its report of how a queue differs from the one that was asked for. */
#include "base/error/error.h"
#include "base/parse/parse.h"
#include "cmd/commands/reader_list.h"
#include "cmd/queue/queue_setup.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"
#include "service/text/reader_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#define DEAD_LETTER_SUFFIX "-failed" /* the dead-letter log's default name is the log's with this */
#define WORKER_JOBS 4U               /* the --jobs of the printed worker, if in_flight allows that many */
#define DIFFERENCES_MAX (SERVICE_CHANGE_KEYS_MAX + 3) /* delivery settings, keep, retention and dead_letter_log */

/* The command line. */
struct words {
	const char *values[OPTION_END]; /* of the options that are given, by their ids */
	bool keep, json;
	bool has_settings; /* it has an option that only `create` takes */
};

/* ---- The plan ---- */

static const char *value_of(const struct words *words, enum syntax_option option, const char *usual)
{
	return words->values[option] != NULL ? words->values[option] : usual;
}

static int plan_names(struct queue_plan *plan, const struct words *words, const char *name, struct clog_error *err)
{
	struct target named = {.log = name};
	plan->reader = words->values[OPTION_QUEUE_READER];
	if (strchr(name, '/') != NULL) {
		if (target_name_reader(&named, &name, err) != CLOG_OK)
			return CLOG_USAGE;
		if (plan->reader != NULL && strcmp(plan->reader, name) != 0)
			return clog_correct(err, "conflicting reader names; specify either LOG/READER or --reader");
		plan->reader = name;
	}
	plan->log = named.log;
	const bool is_default = strcmp(plan->log, SERVICE_DEFAULT_LOG_NAME) == 0;
	const char *flaw = is_default ? NULL : service_log_name_flaw(plan->log, strlen(plan->log));
	if (flaw == NULL && plan->reader != NULL)
		flaw = service_reader_name_flaw(plan->reader, strlen(plan->reader));
	return flaw == NULL ? CLOG_OK : clog_refuse(err, "%s", flaw);
}

/* This and plan_retention put the options into the text that the mount's files take, and parse that. Each setting has a
 * line, so that no value can hide or replace another. */
static int plan_delivery(struct queue_plan *plan, const struct words *words, struct clog_error *err)
{
	char usual[SERVICE_LOG_NAME_SIZE + sizeof DEAD_LETTER_SUFFIX], topic[SERVICE_LOG_NAME_SIZE], *text;
	struct clog_error reason = {0};
	service_topic_of(plan->log, topic);
	snprintf(usual, sizeof usual, "%s" DEAD_LETTER_SUFFIX, topic);
	const char *const attempts = value_of(words, OPTION_QUEUE_ATTEMPTS, "15");
	const char *const dead = value_of(words, OPTION_QUEUE_DEAD_LETTER,
	                                  strcasecmp(attempts, "none") == 0 ? NULL : usual);
	if (dead == usual && strlen(usual) >= SERVICE_LOG_NAME_SIZE)
		return clog_correct(err, "the log name is too long to add '" DEAD_LETTER_SUFFIX
		                         "' to it; name the dead-letter log with --dead-letter");
	if (asprintf(&text, "in_flight=%s\ntimeout=%s\nretry=%s\ndelay=%s\nattempts=%s\n%s%s",
	             value_of(words, OPTION_QUEUE_IN_FLIGHT, "16"), value_of(words, OPTION_QUEUE_TIMEOUT, "5m"),
	             value_of(words, OPTION_QUEUE_RETRY, "10s..10m"), value_of(words, OPTION_QUEUE_DELAY, "none"),
	             attempts, dead != NULL ? "dead_letter=" : "", dead != NULL ? dead : "") < 0)
		return clog_fail(err, -ENOMEM, "out of memory");
	const int rc = service_delivery_parse(&plan->delivery, plan->dead_letter, NULL, text, &reason);
	free(text);
	if (rc != 0)
		return clog_refuse(err, "%s", reason.text);
	if (strcmp(plan->dead_letter, plan->log) == 0)
		return clog_refuse(err, "the dead-letter log cannot be the queue's own log");
	return CLOG_OK;
}

static int plan_retention(struct queue_plan *plan, const struct words *words, struct clog_error *err)
{
	struct clog_error reason = {0};
	char *text;
	plan->keep = words->keep;
	if (asprintf(&text, "age=%s\nbytes=%s\ncap=%s", value_of(words, OPTION_QUEUE_AGE, plan->keep ? "3d" : "none"),
	             value_of(words, OPTION_QUEUE_BYTES, "none"), value_of(words, OPTION_QUEUE_CAP, "none")) < 0)
		return clog_fail(err, -ENOMEM, "out of memory");
	const int rc = retention_parse(&plan->retention, text, &reason);
	free(text);
	if (rc != 0)
		return clog_refuse(err, "%s", reason.text);
	plan->retention.cap = service_cap_after(plan->retention.cap, 0);
	if (service_delay_is_overtaken(plan->delivery.delay_ns, plan->keep, plan->retention.time_ns))
		return clog_refuse(err, "with --keep no, --delay must be shorter than --age, or no job would ever run");
	return CLOG_OK;
}

/* ---- The report ---- */

/* The names of the settings that differ from the plan, for --json. */
struct differences {
	const char *names[DIFFERENCES_MAX];
	size_t count;
};

static void compare_delivery(const struct remote *remote, const struct queue_plan *plan,
                             const struct service_reader *reader, struct differences *differences)
{
	char has[SERVICE_READER_TEXT_SIZE], wanted[SERVICE_READER_TEXT_SIZE];
	const char *const dead_letter = client_dead_letter(remote->clients[0], reader->id);
	unsigned settings = strcmp(dead_letter, plan->dead_letter) != 0 ? SERVICE_DELIVERY_DEAD_LETTER : 0;
	for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++) {
		const struct service_delivery_field *field = &service_delivery_fields[i];
		const uint64_t least = field->form == SERVICE_FORM_WIDTH; /* in_flight=0 means 1 */
		const uint64_t found = service_delivery_value(&reader->delivery, field);
		if (field->form != SERVICE_FORM_LOG &&
		    MAX(found, least) != service_delivery_value(&plan->delivery, field))
			settings |= field->mask;
	}
	differences->count = service_change_keys(settings, differences->names);
	service_delivery_print(&reader->delivery, dead_letter, has);
	service_delivery_print(&plan->delivery, plan->dead_letter, wanted);
	if (settings != 0)
		fprintf(stderr,
		        "clog: the existing reader has '%s' instead of '%s'; to change that, use 'clog reader delivery "
		        "--change'\n",
		        has, wanted);
}

static void compare_retention(const struct remote *remote, const struct queue_plan *plan,
                              const struct service_reader *reader, struct differences *differences)
{
	char has[RETENTION_TEXT_SIZE], wanted[RETENTION_TEXT_SIZE];
	const struct service_log log = remote_log(remote);
	if (reader->keep != plan->keep) {
		differences->names[differences->count++] = "keep";
		fprintf(stderr,
		        "clog: the existing reader has keep=%s; to change that, run 'clog reader keep %s/%s %s'\n",
		        reader->keep ? "yes" : "no", log.name, reader->name, plan->keep ? "yes" : "no");
	}
	retention_print(&(struct retention){log.retain_bytes, log.retain_ns, log.cap}, has);
	retention_print(&plan->retention, wanted);
	if (strcmp(has, wanted) != 0) {
		differences->names[differences->count++] = "retention";
		fprintf(stderr,
		        "clog: the existing log has the retention '%s' instead of '%s'; to change that, use 'clog "
		        "retain LOG --change'\n",
		        has, wanted);
	}
	if (!reader->keep && (log.retain_bytes != 0 || log.retain_ns != 0))
		fprintf(stderr, "clog: warning: without 'keep', the retention also deletes jobs that are not done\n");
}

static int check_dead_letter(struct remote *remote, const struct service_reader *reader,
                             struct differences *differences, struct clog_error *err)
{
	char name[SERVICE_LOG_NAME_SIZE];
	struct service_log log = {0};
	uint32_t id;
	if (snprintf(name, sizeof name, "%s", client_dead_letter(remote->clients[0], reader->id)) == 0)
		return CLOG_OK;
	if (remote_find_log(remote, name, &id, err) != CLOG_OK)
		return CLOG_FAILED;
	service_log(remote->service, id, &log);
	if (!log.compact && log.retain_bytes == 0 && log.retain_ns == 0)
		return CLOG_OK;
	differences->names[differences->count++] = "dead_letter_log";
	fprintf(stderr,
	        "clog: warning: the dead-letter log %s, so it may drop dead letters; to keep them, run "
	        "'clog retain %s %s'\n",
	        log.compact ? "is compacted" : "has a retention", name, log.compact ? "--compact no" : "--all");
	return CLOG_OK;
}

/* Prints `before` and then a word, quoted for a shell if it needs that. Prints nothing if the word is NULL. */
static void print_word(FILE *line, const char *before, const char *word)
{
	if (word == NULL)
		return;
	const char *const quote = word[strspn(word, PARSE_NAME_BYTES "/:,@%+")] != '\0' ? "'" : "";
	fprintf(line, "%s%s", before, quote);
	for (; *word != '\0'; word++)
		fputs(*word == '\'' ? "'\\''" : (char[]){*word, '\0'}, line);
	fputs(quote, line);
}

/* Gives the command that starts a worker, which the caller frees; NULL without memory. Its handler does not exist, so
 * that the line consumes no job if it is pasted as it is. */
static char *worker_line(const struct target *target, const char *log, const struct service_reader *reader)
{
	char *text = NULL;
	size_t size;
	FILE *const line = open_memstream(&text, &size);
	if (line == NULL)
		return NULL;
	print_word(line, "", program_invocation_name);
	print_word(line, " --server ", target->servers_told ? target->servers : NULL);
	print_word(line, " --tls ", target->tls_folder);
	print_word(line, " --token-file ", target->token_file);
	fprintf(line, " read --reader %s/%s --follow --jobs %" PRIu32 " --exec ./handler", log, reader->name,
	        MAX(1, MIN(reader->delivery.in_flight, WORKER_JOBS)));
	if (fclose(line) == 0)
		return text;
	free(text);
	return NULL;
}

static int report(struct remote *remote, const struct target *target, const struct queue_plan *plan,
                  const struct service_reader *reader, bool as_json, struct clog_error *err)
{
	struct differences differences = {0};
	topics_hint(remote, &(struct target){.log = plan->log}, TOPICS_KEYED);
	compare_delivery(remote, plan, reader, &differences);
	compare_retention(remote, plan, reader, &differences);
	if (check_dead_letter(remote, reader, &differences, err) != CLOG_OK)
		return CLOG_FAILED;
	char *const worker = worker_line(target, plan->log, reader);
	if (worker == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	int status;
	if (as_json) {
		struct json_out json = json_out_begin();
		json_out_string(&json, "log", plan->log);
		json_out_string(&json, "name", reader->name);
		json_out_strings(&json, "differs", differences.names, differences.count);
		json_out_string(&json, "worker", worker);
		status = json_line_finish(&json, err);
	} else {
		report_change("start a worker with this line, and your program in place of ./handler:");
		status = output_print(err, "%s\n", worker);
	}
	free(worker);
	return status == CLOG_OK ? output_flush(err) : status;
}

/* ---- The command ---- */

static int create(const struct target *target, const struct words *words, const char *name, struct clog_error *err)
{
	struct queue_plan plan = {0};
	struct service_reader reader;
	struct remote remote;
	int status = plan_names(&plan, words, name, err);
	if (status == CLOG_OK)
		status = plan_delivery(&plan, words, err);
	if (status == CLOG_OK)
		status = plan_retention(&plan, words, err);
	if (status == CLOG_OK)
		status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = queue_setup(&remote, &plan, &reader, err);
	if (status == CLOG_OK)
		status = report(&remote, target, &plan, &reader, words->json, err);
	remote_close(&remote);
	return status;
}

int clog_queue(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words = {.keep = true};
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_QUEUE, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		words.values[found] = optarg;
		words.keep = found == OPTION_QUEUE_KEEP ? syntax_on : words.keep;
		words.json = words.json || found == OPTION_QUEUE_JSON;
		words.has_settings = words.has_settings || found != OPTION_QUEUE_JSON;
	}
	if (argc - optind == 2 && strcmp(argv[optind], "create") == 0)
		return create(target, &words, argv[optind + 1], err);
	if (argc - optind == 1 && strcmp(argv[optind], "list") == 0 && !words.has_settings)
		return reader_list(target, READER_LIST_QUEUES, words.json, err);
	return clog_refuse_as(err, REFUSAL_USAGE_OF_VERBS,
	                      "expected 'create LOG[/READER] [OPTION]...' or 'list [--json]'");
}
