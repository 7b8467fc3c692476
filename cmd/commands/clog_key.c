/* Reads, lists and changes the keys of a compacted log, and lists and breaks their locks. */
#include "base/error/error.h"
#include "cmd/commands/key_text.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/input.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/record_text.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"
#include "service/text/lock_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PAGE_SIZE (256U << 10) /* bytes of a listing that are fetched at once */
#define BIT(option) (1U << (OPTION_KEY_##option - OPTION_KEY_STALE))
#define CONDITIONS (BIT(IF_VERSION) | BIT(IF_ABSENT) | BIT(IF_PRESENT))
#define SHAPES (BIT(WITH_VERSION) | BIT(PRINT_TAG) | BIT(JSON) | BIT(LONG) | BIT(NULL))

struct words {
	unsigned given; /* a BIT() for each option on the command line */
	struct service_bytes key, second;
	uint64_t version; /* from --if-version, or SERVICE_VERSION_ANY, _NONE or _SOME */
	uint64_t pid;     /* from --pid, or 0 */
};

static bool has(const struct words *words, unsigned bits)
{
	return (words->given & bits) != 0;
}

/* ---- Outcomes ---- */

/* Puts a message for a failed request into `err`, starting with `what`. Returns the exit status. */
static int explain(struct remote *remote, int status, const char *what, struct clog_error *err)
{
	if (status == -E2BIG || status == -EMSGSIZE || status == -ENOBUFS)
		clog_error_set(err, status, "%s: %s", what, refusal_of(status)->sentence);
	else
		remote_fail(remote, status, what, err);
	return CLOG_FAILED;
}

static int explain_absence(const struct words *words, struct clog_error *err)
{
	clog_error_as(err, REFUSAL_NO_SUCH_KEY, "no such key '%.200s'", (const char *)words->key.data);
	return CLOG_ABSENT;
}

static int explain_change(struct remote *remote, const struct words *words, const struct service_key_change *change,
                          int status, struct clog_error *err)
{
	if (status == -ENOENT)
		return explain_absence(words, err);
	if (service_unknown(status)) {
		remote_fail(remote, status, "the outcome is unknown (the change may still take effect)", err);
		return CLOG_UNKNOWN;
	}
	if (status != -EEXIST)
		return explain(remote, status, "nothing was changed", err);
	const char *const key = change->at_target ? words->second.data : words->key.data;
	if (change->offset == SERVICE_VERSION_NONE)
		clog_error_as(err, REFUSAL_NO_SUCH_KEY, "nothing was changed: the key '%.200s' does not exist", key);
	else
		clog_error_as(err, REFUSAL_VERSION_MISMATCH,
		              "nothing was changed: the key '%.200s' is at version %" PRIu64, key, change->offset);
	return CLOG_MISMATCH;
}

/* ---- Reading ---- */

static int get(struct remote *remote, const struct words *words, struct clog_error *err)
{
	struct remote_question question = {
		.read = {.kind = SERVICE_KEY, .log = remote->log, .key = words->key, .fresh = !has(words, BIT(STALE))}};
	const struct service_read *const early = early_read(remote, 0);
	const struct service_read *const read = early != NULL ? early : &question.read;
	if (early == NULL)
		remote_begin(remote, &question);
	const int rc = early != NULL ? early->status : remote_await(remote, &question);
	int status = CLOG_OK;
	if (rc != 0)
		status = rc == -ENOENT ? explain_absence(words, err) : explain(remote, rc, "cannot read the key", err);
	else if (has(words, BIT(JSON)))
		status = record_text_write(has(words, BIT(TEXT)) ? RECORD_TEXT_JSON_TEXT : RECORD_TEXT_JSON, read, err);
	else if (has(words, BIT(WITH_VERSION)))
		status = output_print(err, "%" PRIu64 "\n", read->record.offset);
	else if (has(words, BIT(PRINT_TAG)))
		status = output_print(err, "%" PRIu64 "\n", service_key_tag(read->record.offset, read->record.time_ns));
	if (status == CLOG_OK && !has(words, BIT(JSON)) && read->data_size > 0)
		status = output_write(read->data, read->data_size, err);
	if (early == NULL)
		remote_forget(remote, &question);
	return status;
}

static enum key_text shape_of(const struct words *words)
{
	if (has(words, BIT(JSON)))
		return has(words, BIT(TEXT)) ? KEY_TEXT_JSON_TEXT : KEY_TEXT_JSON;
	return has(words, BIT(LONG)) ? KEY_TEXT_LONG : has(words, BIT(NULL)) ? KEY_TEXT_EXACT : KEY_TEXT_LINE;
}

static int list(struct remote *remote, const struct words *words, struct clog_error *err)
{
	static char last[SERVICE_ATTRIBUTES_SIZE_MAX]; /* large */
	struct service_key key = {0};
	int status = CLOG_OK;
	for (bool more = true; more && status == CLOG_OK;) {
		struct remote_question question = {.read = {.kind = SERVICE_KEYS,
		                                            .log = remote->log,
		                                            .key = key.name,
		                                            .prefix = words->key,
		                                            .size = PAGE_SIZE,
		                                            .fresh = !has(words, BIT(STALE))}};
		remote_begin(remote, &question);
		const int rc = remote_await(remote, &question);
		if (rc != 0)
			status = explain(remote, rc, "cannot list the keys", err);
		else if (key.name.data == NULL)
			status = key_text_begin(shape_of(words), err);
		for (uint32_t position = 0; status == CLOG_OK && service_keys_next(&question.read, &position, &key);)
			status = key_text_write(shape_of(words), &key, err);
		more = status == CLOG_OK && question.read.more;
		if (more)
			key.name.data = memcpy(last, key.name.data, key.name.size);
		remote_forget(remote, &question);
	}
	return status;
}

/* ---- Locks ---- */

static struct service_lock_row lock_rows[SERVICE_LOCK_ROWS_MAX]; /* large */

static int print_locks(struct remote *remote, const struct words *words, const struct service_command *command,
                       struct clog_error *err)
{
	const struct service_lock_row *const rows = command->locks;
	const size_t count = service_lock_rows(command);
	char text[SERVICE_LOCK_TEXT_SIZE];
	int status = CLOG_OK;
	for (size_t i = 0; status == CLOG_OK && i < count; i++) {
		struct json_out json = {0};
		if (has(words, BIT(JSON)))
			service_lock_json(&json, remote->service, &rows[i]);
		else
			service_lock_print(remote->service, &rows[i], text);
		status = has(words, BIT(JSON)) ? json_line_finish(&json, err) : output_print(err, "%s\n", text);
	}
	if (status == CLOG_OK && count < command->lock_count)
		fprintf(stderr, "clog: showing only the first %zu of %" PRIu64 " locks\n", count, command->lock_count);
	return status;
}

static int list_locks(struct remote *remote, const struct words *words, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_FIND_LOCKS, .log = remote->log, .locks = lock_rows};
	const int rc = remote_command(remote, &command);
	return rc != 0 ? remote_fail(remote, rc, "cannot list the locks", err)
	               : print_locks(remote, words, &command, err);
}

static int break_locks(struct remote *remote, const struct words *words, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_BREAK_LOCKS,
	                                  .log = remote->log,
	                                  .locks = lock_rows,
	                                  .lock_key = words->key,
	                                  .lock_pid = (uint32_t)words->pid};
	const int rc = remote_command(remote, &command);
	if (rc == -ESRCH) {
		service_explain(remote->service, &command, rc, err);
		clog_error_wrap(err, err, "cannot break the lock on '%.200s': %s", (const char *)words->key.data,
		                err->text);
		return CLOG_ABSENT;
	}
	if (service_unknown(rc)) {
		remote_fail(remote, rc, "the outcome is unknown (the lock may be broken)", err);
		return CLOG_UNKNOWN;
	}
	if (rc != 0)
		return remote_fail(remote, rc, "cannot break the lock", err);
	report_change("broke the lock on '%.200s'; it passes on when its lease has run out",
	              (const char *)words->key.data);
	return print_locks(remote, words, &command, err);
}

/* ---- Changing ---- */

static int change_key(struct remote *remote, const struct words *words, struct service_key_change change,
                      struct clog_error *err)
{
	change.log = remote->log;
	change.key = words->key;
	change.version = words->version;
	change.known = early_read(remote, 0);
	change.to_known = early_read(remote, 1);
	const int rc = remote_change_key(remote, &change);
	if (rc != 0)
		return explain_change(remote, words, &change, rc, err);
	const struct service_log log = remote_log(remote);
	if (!service_key_change_reads(&change) && !log.compact)
		fprintf(stderr,
		        "clog: the record was appended, but you cannot look it up by key because the log '%s' is not "
		        "compacted; name a compacted log with --log\n",
		        log.name);
	if (change.action != SERVICE_KEY_REMOVE)
		return output_print(err, "%" PRIu64 "\n", change.offset);
	report_change("removed the key '%.200s' from the log '%s'", (const char *)words->key.data, log.name);
	return CLOG_OK;
}

static int put(struct remote *remote, const struct words *words, struct clog_error *err)
{
	const enum service_key_action action = has(words, BIT(APPEND)) ? SERVICE_KEY_APPEND : SERVICE_KEY_PUT;
	return change_key(remote, words, (struct service_key_change){.action = action, .value = words->second}, err);
}

static int remove_key(struct remote *remote, const struct words *words, struct clog_error *err)
{
	return change_key(remote, words, (struct service_key_change){.action = SERVICE_KEY_REMOVE}, err);
}

static int rename_key(struct remote *remote, const struct words *words, struct clog_error *err)
{
	const uint64_t version = has(words, BIT(NO_REPLACE)) ? SERVICE_VERSION_NONE : SERVICE_VERSION_ANY;
	return change_key(
		remote, words,
		(struct service_key_change){.action = SERVICE_KEY_RENAME, .to = words->second, .to_version = version},
		err);
}

/* ---- The command line ---- */

static const struct verb {
	const char *name, *operands;
	int least, most; /* the allowed number of operands */
	unsigned options;
	int (*run)(struct remote *remote, const struct words *words, struct clog_error *err);
} verbs[] = {
	{"get", "KEY", 1, 1, BIT(STALE) | BIT(WITH_VERSION) | BIT(PRINT_TAG) | BIT(JSON) | BIT(TEXT), get},
	{"list", "[PREFIX]", 0, 1, BIT(STALE) | BIT(LONG) | BIT(NULL) | BIT(JSON) | BIT(TEXT), list},
	{"locks", "", 0, 0, BIT(JSON), list_locks},
	{"put", "KEY [VALUE]", 1, 2, CONDITIONS | BIT(APPEND), put},
	{"remove", "KEY", 1, 1, BIT(IF_VERSION) | BIT(IF_PRESENT), remove_key},
	{"rename", "KEY NEW", 2, 2, BIT(IF_VERSION) | BIT(NO_REPLACE), rename_key},
	{"unlock", "KEY", 1, 1, BIT(PID) | BIT(JSON), break_locks},
};

static const char *first_option(unsigned bits)
{
	return syntax_name((enum syntax_option)(OPTION_KEY_STALE + __builtin_ctz(bits)));
}

static int take_options(struct words *words, int argc, char *argv[], struct clog_error *err)
{
	*words = (struct words){.version = SERVICE_VERSION_ANY};
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_KEY, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		const unsigned bit = 1U << (found - OPTION_KEY_STALE);
		const unsigned rivals = words->given & ((bit & CONDITIONS) != 0 ? CONDITIONS
		                                        : (bit & SHAPES) != 0   ? SHAPES & ~bit
		                                                                : 0);
		if (rivals != 0)
			return clog_refuse(err, "--%s cannot be used together with --%s", first_option(bit),
			                   first_option(rivals));
		words->given |= bit;
		if (found == OPTION_KEY_IF_VERSION && !numbers_read(optarg, SERVICE_VERSION_SOME - 1, &words->version))
			return clog_refuse(err, "invalid --if-version '%s': expected a number", optarg);
		if (found == OPTION_KEY_PID && (!numbers_read(optarg, UINT32_MAX, &words->pid) || words->pid == 0))
			return clog_refuse(err, "invalid --pid '%s': expected a process id", optarg);
		if (found == OPTION_KEY_IF_ABSENT || found == OPTION_KEY_IF_PRESENT)
			words->version = found == OPTION_KEY_IF_ABSENT ? SERVICE_VERSION_NONE : SERVICE_VERSION_SOME;
	}
	return has(words, BIT(TEXT)) && !has(words, BIT(JSON)) ? clog_refuse(err, "--text needs --json") : CLOG_OK;
}

static struct service_bytes bytes_of(const char *text)
{
	return (struct service_bytes){text, (uint32_t)strlen(text)};
}

/* Finds the subcommand and checks its operands and options. Returns NULL, with a message, if they are invalid. */
static const struct verb *take_verb(struct words *words, int count, char *const rest[], bool log_told,
                                    struct clog_error *err)
{
	const struct verb *verb = NULL;
	for (size_t i = 0; count > 0 && i < sizeof verbs / sizeof verbs[0]; i++)
		verb = strcmp(verbs[i].name, rest[0]) == 0 ? &verbs[i] : verb;
	if (count > 1)
		words->key = bytes_of(rest[1]);
	if (count > 2)
		words->second = bytes_of(rest[2]);
	if (verb == NULL)
		clog_correct(err, "the subcommand must come directly after 'key'; name the log with --log");
	else if (count - 1 == verb->most + 1 && verb->run != put && !log_told)
		clog_refuse_log(rest[1], err);
	else if (count - 1 > verb->most && verb->run == put)
		clog_correct(err,
		             "unexpected argument '%s'; name the log with --log, and quote a value that has spaces",
		             rest[verb->most + 1]);
	else if (count - 1 > verb->most)
		clog_refuse_extra(rest[verb->most + 1], err);
	else if (count - 1 < verb->least)
		clog_refuse_as(err, REFUSAL_USAGE_SHOWN, "usage: clog key %s %s", verb->name, verb->operands);
	else if (has(words, ~verb->options))
		clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "'clog key %s' does not accept --%s", verb->name,
		               first_option(words->given & ~verb->options));
	else if (verb->run == rename_key && count > 2 && strcmp(rest[1], rest[2]) == 0)
		clog_refuse(err, "the old and new keys are the same");
	else
		return verb;
	return NULL;
}

/* Reads the value from stdin. Empty input is refused: it usually means a failed pipeline, and would erase the value. */
static int read_value(struct words *words, struct clog_error *err)
{
	static char value[SERVICE_RECORD_SIZE_MAX]; /* large */
	struct input input;
	input_open(&input, NULL, err);
	const ssize_t size = input_read_all(&input, value, sizeof value, err);
	input_close(&input);
	words->second = (struct service_bytes){value, (uint32_t)size};
	if (size == 0)
		clog_error_set(err, -EINVAL,
		               "nothing was changed: stdin is empty; to store an empty value, pass '' as VALUE");
	else if (size > (ssize_t)sizeof value)
		clog_error_set(err, -EMSGSIZE,
		               "nothing was changed: the value on stdin is too large (at most %u bytes); split it, or "
		               "store it elsewhere and put its location here",
		               SERVICE_RECORD_SIZE_MAX);
	return size > 0 && size <= (ssize_t)sizeof value ? CLOG_OK : CLOG_FAILED;
}

/* As remote_open. The verb's lookups travel with the first request. */
static int open_for(struct remote *remote, struct target target, const struct verb *verb, const struct words *words,
                    struct clog_error *err)
{
	const bool needs_value = verb->run == get || verb->run == rename_key || has(words, BIT(APPEND));
	const struct service_read key = {.kind = needs_value ? SERVICE_KEY : SERVICE_KEY_STAT,
	                                 .key = words->key,
	                                 .fresh = !has(words, BIT(STALE))};
	const struct service_read to = {.kind = SERVICE_KEY_STAT, .key = words->second, .fresh = true};
	target.early.session = verb->run == put || verb->run == remove_key || verb->run == rename_key;
	target.early.reads[0] = needs_value || has(words, CONDITIONS) ? &key : NULL;
	target.early.reads[1] = has(words, BIT(NO_REPLACE)) ? &to : NULL;
	return remote_open(remote, &target, 1, err);
}

int clog_key(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words;
	struct remote remote;
	if (argc > 1 && strcmp(argv[1], "lock") == 0)
		return clog_key_lock(target, argc - 1, argv + 1, err);
	if (take_options(&words, argc, argv, err) != CLOG_OK)
		return CLOG_USAGE;
	const struct verb *const verb = take_verb(&words, argc - optind, argv + optind, target->log_told, err);
	if (verb == NULL)
		return CLOG_USAGE;
	int status = verb->run == put && words.second.data == NULL ? read_value(&words, err) : CLOG_OK;
	if (status == CLOG_OK)
		status = open_for(&remote, *target, verb, &words, err);
	if (status != CLOG_OK)
		return status;
	topics_hint(&remote, target, TOPICS_KEYED);
	status = verb->run(&remote, &words, err);
	const int flushed = output_flush(status == CLOG_OK ? err : NULL);
	remote_close(&remote);
	return status == CLOG_OK ? flushed : status;
}
