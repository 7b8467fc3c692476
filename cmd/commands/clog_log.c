/* Lists, creates and removes logs, trims one, and sets its retention; and the same for whole topics. */
#include "base/error/error.h"
#include "cmd/commands/compaction.h"
#include "cmd/commands/log_list.h"
#include "cmd/commands/topic_text.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"
#include "service/keys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define FORCE_ROUNDS 5u /* attempts to empty and remove a log while others keep appending */
#define FLAG_OPTION(kind, ...) {OPTION_RETAIN_##kind, SERVICE_##kind},

struct words {
	bool json, all, force, change, partial;
	bool compact, expire_keys; /* flags for a log or topic that is being created */
	enum service_command_kind flag;
	unsigned flags;         /* a bit for each flag on the command line; `flag` is the last one given */
	bool on;                /* the value given for `flag` */
	uint64_t bytes, age_ns; /* retention limits; 0 means no limit */
	unsigned given;         /* SERVICE_RETAIN_BYTES and SERVICE_RETAIN_AGE, if those options are given */
	uint64_t cap;           /* as in struct service_retention */
	uint64_t partitions;    /* from --partitions; 0 if not given */
	char **rest;            /* the words that are not options */
	int count;
};

static int take_limit(struct words *words, bool bytes, struct clog_error *err)
{
	const char *const option = bytes ? "--bytes" : "--age";
	uint64_t *const limit = bytes ? &words->bytes : &words->age_ns;
	struct clog_error reason = {0};
	words->given |= bytes ? SERVICE_RETAIN_BYTES : SERVICE_RETAIN_AGE;
	*limit = 0;
	if (strcasecmp(optarg, "none") == 0)
		return CLOG_OK;
	if ((bytes ? service_parse_bytes : service_parse_time)(optarg, strlen(optarg), limit, &reason) != 0)
		return clog_refuse(err, "invalid %s '%.64s': %s", option, optarg, reason.text);
	return *limit != 0 ? CLOG_OK
	                   : clog_correct(err, "%s 0 would delete every record; for no limit, use 'none'", option);
}

static int take_cap(struct words *words, struct clog_error *err)
{
	struct clog_error reason = {0};
	words->cap = SERVICE_CAP_NONE;
	if (strcasecmp(optarg, "none") != 0 && service_parse_bytes(optarg, strlen(optarg), &words->cap, &reason) != 0)
		return clog_refuse(err, "invalid --cap '%.64s': %s", optarg, reason.text);
	return words->cap != 0 ? CLOG_OK
	                       : clog_correct(err, "--cap 0 would refuse every append; for no cap, use 'none'");
}

static unsigned flag_bit(enum service_command_kind kind)
{
	return 1U << service_command_row(kind)->bit;
}

/* Records the parsed option `found` in `words` if it sets one of a log's on/off flags. */
static void take_flag(struct words *words, int found)
{
	static const struct {
		int option;
		enum service_command_kind kind;
	} flags[] = {SERVICE_LOG_FLAGS(FLAG_OPTION)};
	for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
		if (found != flags[i].option)
			continue;
		words->flags |= flag_bit(flags[i].kind);
		words->flag = flags[i].kind;
		words->on = syntax_on;
	}
	if (found == OPTION_LOG_COMPACT || found == OPTION_RETAIN_COMPACT)
		words->compact = syntax_on;
	if (found == OPTION_LOG_EXPIRE_KEYS || found == OPTION_RETAIN_EXPIRE_KEYS)
		words->expire_keys = syntax_on;
}

static int take_words(struct words *words, int argc, char *argv[], enum syntax_command command, struct clog_error *err)
{
	*words = (struct words){0};
	optind = 0;
	for (int found; (found = syntax_next(command, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		if ((found == OPTION_RETAIN_BYTES || found == OPTION_RETAIN_AGE) &&
		    take_limit(words, found == OPTION_RETAIN_BYTES, err) != CLOG_OK)
			return CLOG_USAGE;
		if (found == OPTION_RETAIN_CAP && take_cap(words, err) != CLOG_OK)
			return CLOG_USAGE;
		if (found == OPTION_TOPIC_PARTITIONS &&
		    (!numbers_read(optarg, SERVICE_PARTITIONS_MAX, &words->partitions) || words->partitions == 0))
			return clog_refuse(err, "invalid --partitions '%s': expected a number from 1 to %u", optarg,
			                   SERVICE_PARTITIONS_MAX);
		words->json = words->json || found == OPTION_LOG_JSON || found == OPTION_TOPIC_JSON;
		words->all = words->all || found == OPTION_TRIM_ALL || found == OPTION_RETAIN_ALL ||
		             found == OPTION_TOPIC_ALL;
		words->change = words->change || found == OPTION_RETAIN_CHANGE;
		words->force = words->force || found == OPTION_LOG_FORCE || found == OPTION_TOPIC_FORCE;
		words->partial = words->partial || found == OPTION_LOG_PARTIAL;
		take_flag(words, found);
	}
	words->rest = argv + optind;
	words->count = argc - optind;
	return CLOG_OK;
}

/* ---- Changing ---- */

/* Reports a trim's result. A log with whole_parts drops only whole files, so the trim may stop short of its offset. */
static int check_trim(struct remote *remote, const struct service_command *command, const struct service_log *before,
                      struct clog_error *err)
{
	const struct service_log log = remote_log(remote);
	const bool fell_short = log.whole_parts && log.first_offset < command->offset;
	if (fell_short && log.first_offset == before->first_offset) {
		clog_error_set(err, -EINVAL,
		               "nothing was trimmed: with --whole-parts, the log is trimmed one whole file at a time, "
		               "and offset %" PRIu64 " is in its first file; run 'clog retain %s --whole-parts no' "
		               "and try again%s",
		               command->offset, log.name, clog_same_server);
		return CLOG_FAILED;
	}
	report_command(remote, command, before);
	if (fell_short)
		fprintf(stderr,
		        "clog: trimmed only up to offset %" PRIu64
		        ": with --whole-parts, the log is trimmed one whole file at a time\n",
		        log.first_offset);
	return CLOG_OK;
}

/* Fetches the log's readers. Returns false if the caller may not see them, or the server does not support readers. */
static bool find_readers(struct remote *remote)
{
	return remote_command(remote, &(struct service_command){.kind = SERVICE_FIND_READERS, .log = remote->log}) == 0;
}

/* Trims, and says on stderr which readers have lost records. */
static int trim(struct remote *remote, struct service_command *command)
{
	static uint64_t before[SERVICE_READER_SLOTS]; /* large */
	static uint32_t ids[SERVICE_READER_SLOTS];
	const bool listed = find_readers(remote);
	bool any = false;
	for (struct service_reader reader = {0};
	     listed && service_reader_next(remote->service, remote->log, reader.name, &reader);) {
		any = any || reader.offset < command->offset;
		ids[reader.id % SERVICE_READER_SLOTS] = reader.id;
		before[reader.id % SERVICE_READER_SLOTS] = reader.skipped;
	}
	const int rc = remote_command(remote, command);
	if (rc != 0 || !any || !find_readers(remote))
		return rc;
	for (struct service_reader reader = {0};
	     service_reader_next(remote->service, remote->log, reader.name, &reader);) {
		const size_t slot = reader.id % SERVICE_READER_SLOTS;
		const uint64_t known = ids[slot] == reader.id ? before[slot] : 0;
		if (reader.skipped > known)
			fprintf(stderr, "clog: the reader '%s' lost %" PRIu64 " record%s that it had not handled yet\n",
			        reader.name, reader.skipped - known, reader.skipped - known == 1 ? "" : "s");
	}
	return 0;
}

static void warn_of_lifting(const struct service_log *before, const struct service_command *command)
{
	struct service_retention merged = command->retain;
	const int lifted = service_retention_merge(
		&merged, command->kept, &(struct service_retention){before->retain_bytes, before->retain_ns});
	const bool by_omission = command->kept == 0 && (merged.bytes != 0 || merged.time_ns != 0);
	const char *const advice =
		by_omission ? " because it was not specified; use --change to update only the limits you specify" : "";
	char size[SERVICE_SIZE_TEXT_SIZE], age[SERVICE_DURATION_TEXT_SIZE];
	if ((lifted & SERVICE_RETAIN_BYTES) != 0)
		fprintf(stderr, "clog: removed the size limit of %s%s\n",
		        service_size_print(before->retain_bytes, size), advice);
	if ((lifted & SERVICE_RETAIN_AGE) != 0)
		fprintf(stderr, "clog: removed the age limit of %s%s\n", service_duration_print(before->retain_ns, age),
		        advice);
}

static int explain_spared_keys(const char *name, struct clog_error *err)
{
	clog_error_set(err, -EPERM,
	               "cannot trim a compacted log: keys would lose their current values. To delete only old values, "
	               "run 'clog log compact %s'; to let trimming and retention delete keys, use 'clog retain %s' "
	               "with --expire-keys yes%s",
	               name, name, clog_same_server);
	return CLOG_FAILED;
}

/* Runs a command on the target's log and reports the result. With `to_end`, the command's offset is the log's end. */
static int change(const struct target *target, struct service_command command, bool to_end, struct clog_error *err)
{
	struct remote remote;
	struct target asking = *target;
	asking.early.end = to_end;
	asking.early.readers = command.kind == SERVICE_TRIM || command.kind == SERVICE_RETAIN;
	int status = remote_open(&remote, &asking, 1, err);
	if (status != CLOG_OK)
		return status;
	if (command.kind != SERVICE_CREATE_LOG)
		topics_hint(&remote, target,
		            command.kind == SERVICE_TRIM         ? TOPICS_TRIM
		            : command.kind == SERVICE_REMOVE_LOG ? TOPICS_REMOVE
		                                                 : TOPICS_RETAIN);
	struct service_command end = {.kind = SERVICE_END, .log = remote.log};
	struct service_log before = {0};
	service_log(remote.service, remote.log, &before);
	int rc = to_end ? remote_command(&remote, &end) : 0;
	command.log = remote.log;
	if (to_end)
		command.offset = end.next_offset;
	if (rc == 0)
		rc = command.kind == SERVICE_TRIM ? trim(&remote, &command) : remote_command(&remote, &command);
	if (rc == 0 && command.kind != SERVICE_TRIM)
		report_command(&remote, &command, &before);
	if (rc == -EPERM && command.kind == SERVICE_TRIM)
		status = explain_spared_keys(before.name, err);
	else if (rc != 0)
		status = remote_explain(&remote, &command, rc, err);
	else if (command.kind == SERVICE_EXPIRE_KEYS && command.on && !before.compact)
		fprintf(stderr, "clog: --expire-keys has no effect until you turn on --compact\n");
	else if (command.kind == SERVICE_TRIM)
		status = check_trim(&remote, &command, &before, err);
	else if (command.kind == SERVICE_RETAIN)
		warn_of_lifting(&before, &command);
	if (rc == 0 && command.kind == SERVICE_RETAIN && before.next_offset > 0) /* a warning may name readers */
		find_readers(&remote);
	const char *const warning = rc == 0 ? service_change_warning(remote.service, &command) : NULL;
	if (warning != NULL)
		fprintf(stderr, "clog: %s\n", warning);
	else if (rc == 0 && command.kind == SERVICE_COMPACT && !command.on && service_log_has_keys(&before))
		fprintf(stderr, "clog: " SERVICE_KEYS_ENDED "\n");
	remote_close(&remote);
	return status;
}

/* Removes a log by force. It deletes the records only after they have proved to be the sole obstacle (-ENOTEMPTY). */
static int remove_with_records(struct remote *remote, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_REMOVE_LOG, .log = remote->log};
	bool trimmed = false, uncompacted = false;
	int rc = remote_command(remote, &command);
	for (unsigned round = 0; rc == -ENOTEMPTY && round < FORCE_ROUNDS; round++) {
		command = (struct service_command){.kind = SERVICE_END, .log = remote->log};
		if ((rc = remote_command(remote, &command)) != 0)
			break;
		const uint64_t end = command.next_offset;
		command = (struct service_command){.kind = SERVICE_COMPACT, .log = remote->log, .on = false};
		uncompacted = uncompacted || remote_log(remote).compact;
		if (remote_log(remote).compact && (rc = remote_command(remote, &command)) != 0)
			break;
		command = (struct service_command){.kind = SERVICE_TRIM, .log = remote->log, .offset = end};
		if ((rc = trim(remote, &command)) != 0)
			break;
		trimmed = true;
		command = (struct service_command){.kind = SERVICE_REMOVE_LOG, .log = remote->log};
		rc = remote_command(remote, &command);
	}
	if (rc != 0 && uncompacted && !remote_log(remote).compact)
		fprintf(stderr,
		        "clog: compaction is now off for this log, because the removal failed partway; if you keep the "
		        "log, turn compaction back on and check its retention limits\n");
	if (rc == 0 && uncompacted && isatty(STDERR_FILENO))
		fprintf(stderr, "clog: if you create a log with this name again, " SERVICE_VERSIONS_RECUR "\n");
	if (rc == 0 || !trimmed)
		return rc == 0 ? CLOG_OK : remote_explain(remote, &command, rc, err);
	if (rc != -ENOTEMPTY)
		return remote_fail(remote, rc, "the log's records were deleted, but the log itself may still exist",
		                   err);
	clog_error_set(err, rc,
	               "the log was not removed: its records were deleted, but new ones keep arriving; stop the "
	               "writers and try again");
	return CLOG_FAILED;
}

static int remove_log(const struct target *target, const char *name, bool force, struct clog_error *err)
{
	struct target named = *target;
	struct remote remote;
	named.log = name;
	if (!force)
		return change(&named, (struct service_command){.kind = SERVICE_REMOVE_LOG}, false, err);
	int status = remote_open(&remote, &named, 1, err);
	if (status != CLOG_OK)
		return status;
	topics_hint(&remote, &named, TOPICS_REMOVE);
	status = remove_with_records(&remote, err);
	if (status == CLOG_OK)
		report_change("removed the log '%s' and its records", name);
	remote_close(&remote);
	return status;
}

int clog_log(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words;
	if (take_words(&words, argc, argv, COMMAND_LOG, err) != CLOG_OK)
		return CLOG_USAGE;
	const char *const verb = words.count > 0 ? words.rest[0] : "";
	const bool flagged = words.compact || words.expire_keys;
	if (words.partial && strcmp(verb, "compact") != 0)
		return clog_refuse(err, "--partial works only with 'clog log compact'");
	if (words.count == 1 && !words.force && !flagged && strcmp(verb, "list") == 0)
		return log_list(target, words.json, err);
	if (words.count == 2 && !words.json && !flagged && strcmp(verb, "remove") == 0)
		return remove_log(target, words.rest[1], words.force, err);
	if (words.count == 2 && !words.json && !words.force && !flagged && strcmp(verb, "compact") == 0)
		return compaction_run(target, words.rest[1], words.partial, err);
	if (words.count != 2 || words.json || words.force || strcmp(verb, "create") != 0)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_VERBS,
		                      "expected 'list [--json]', 'create NAME [--compact]', 'compact NAME' or "
		                      "'remove NAME [--force]'");
	const char *const flaw = service_log_name_flaw(words.rest[1], strlen(words.rest[1]));
	if (flaw != NULL)
		return clog_refuse(err, "%s", flaw);
	if (flagged)
		return words.compact ? compaction_create(target, words.rest[1], words.expire_keys, err)
		                     : clog_refuse(err, "--expire-keys needs --compact");
	return change(target, (struct service_command){.kind = SERVICE_CREATE_LOG, .name = words.rest[1]}, false, err);
}

int clog_trim(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_TRIM};
	struct target named = *target;
	struct words words;
	if (take_words(&words, argc, argv, COMMAND_TRIM, err) != CLOG_OK)
		return CLOG_USAGE;
	const int logs = words.count > 0 && !numbers_is_range(words.rest[0]);
	if (words.count - logs != (words.all ? 0 : 1))
		return clog_refuse_as(err, REFUSAL_USAGE_SHOWN,
		                      "expected either the first offset to keep or --all (which deletes every "
		                      "record), after the log's name");
	if (!words.all && !numbers_read(words.rest[logs], UINT64_MAX - 1, &command.offset))
		return clog_correct(
			err, "invalid offset '%s': expected a number; to delete by age or size, see 'clog help retain'",
			words.rest[logs]);
	if (target_take_log(&named, logs, words.rest, err) != CLOG_OK)
		return CLOG_USAGE;
	return change(&named, command, words.all, err);
}

/* Translates the options of `clog retain` into a command, and refuses invalid combinations. */
static int take_retention(const struct words *words, struct service_command *command, struct clog_error *err)
{
	if (words->flags != 0) {
		*command = (struct service_command){.kind = words->flag, .on = words->on};
		if (words->flags != flag_bit(words->flag) || words->all || words->given != 0 || words->change ||
		    words->cap != 0)
			return clog_correct(err,
			                    "--%s cannot be combined with other settings; set it in a separate command",
			                    service_command_row(words->flag)->word);
		return CLOG_OK;
	}
	const bool only_cap = words->cap != 0 && words->given == 0 && !words->all;
	*command = (struct service_command){.kind = SERVICE_RETAIN,
	                                    .retain = {words->bytes, words->age_ns, words->cap},
	                                    .kept = words->change || only_cap ? SERVICE_RETAIN_ALL & ~words->given : 0};
	if ((words->all == (words->given != 0) && !only_cap) || (words->all && words->change))
		return clog_refuse(err, "specify either retention limits (--bytes, --age, --cap) or --all, which keeps "
		                        "all records");
	return CLOG_OK;
}

int clog_retain(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct service_command command;
	struct target named = *target;
	struct words words;
	if (take_words(&words, argc, argv, COMMAND_RETAIN, err) != CLOG_OK ||
	    target_take_log(&named, words.count, words.rest, err) != CLOG_OK ||
	    take_retention(&words, &command, err) != CLOG_OK)
		return CLOG_USAGE;
	return change(&named, command, false, err);
}

/* ---- Topics ---- */

/* Returns the kind of topic request on the command line, or SERVICE_TOPIC_KINDS if it matches no valid form. */
static enum service_topic_kind find_topic_form(const struct words *words)
{
	static const char *const verbs[] = {
		[SERVICE_TOPICS_LIST] = "list",    [SERVICE_TOPIC_SHOW] = "show", [SERVICE_TOPIC_CREATE] = "create",
		[SERVICE_TOPIC_REMOVE] = "remove", [SERVICE_TOPIC_TRIM] = "trim", [SERVICE_TOPIC_RETAIN] = "retain"};
	const bool creates = words->count > 0 && strcmp(words->rest[0], verbs[SERVICE_TOPIC_CREATE]) == 0;
	const unsigned at_creation = creates ? flag_bit(SERVICE_COMPACT) | flag_bit(SERVICE_EXPIRE_KEYS) : 0;
	const bool retains = words->given != 0 || words->change || (words->flags & ~at_creation) != 0 ||
	                     words->cap != 0;
	for (enum service_topic_kind kind = 0; words->count > 0 && kind < sizeof verbs / sizeof verbs[0]; kind++)
		if (verbs[kind] != NULL && strcmp(words->rest[0], verbs[kind]) == 0 &&
		    (words->count == 2 || (words->count == 1 && kind == SERVICE_TOPICS_LIST)) &&
		    (!words->json || kind == SERVICE_TOPICS_LIST || kind == SERVICE_TOPIC_SHOW) &&
		    (!words->force || kind == SERVICE_TOPIC_REMOVE) &&
		    (words->partitions == 0 || kind == SERVICE_TOPIC_CREATE) &&
		    (kind == SERVICE_TOPIC_RETAIN || (!retains && words->all == (kind == SERVICE_TOPIC_TRIM))))
			return kind;
	return SERVICE_TOPIC_KINDS;
}

static int create_topic(const struct target *target, const struct service_topic_request *request,
                        const struct words *words, struct clog_error *err)
{
	struct service_topic_request flag = topics_request(SERVICE_TOPIC_FLAG, request->topic, NULL);
	if (words->expire_keys && !words->compact)
		return clog_refuse(err, "--expire-keys needs --compact");
	int status = topic_text_run(target, request, false, err);
	flag.on = true;
	flag.flag = SERVICE_COMPACT;
	if (status == CLOG_OK && words->compact)
		status = topic_text_run(target, &flag, false, err);
	flag.flag = SERVICE_EXPIRE_KEYS;
	return status == CLOG_OK && words->expire_keys ? topic_text_run(target, &flag, false, err) : status;
}

int clog_topic(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_RETAIN};
	struct words words;
	if (take_words(&words, argc, argv, COMMAND_TOPIC, err) != CLOG_OK)
		return CLOG_USAGE;
	const enum service_topic_kind kind = find_topic_form(&words);
	if (kind == SERVICE_TOPIC_KINDS && words.count == 2 && !words.all && strcmp(words.rest[0], "trim") == 0)
		return clog_correct(
			err,
			"missing --all, which deletes every record; to delete only old ones, use 'clog topic retain'");
	if (kind == SERVICE_TOPIC_KINDS)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_VERBS,
		                      "expected 'list [PREFIX]', 'show NAME', 'create NAME [--partitions N]', "
		                      "'retain NAME OPTION...', 'trim NAME --all' or 'remove NAME [--force]'");
	const char *const name = words.count == 2 ? words.rest[1] : "";
	const bool shows_log = kind == SERVICE_TOPIC_SHOW && service_log_name_flaw(name, strlen(name)) == NULL;
	if (kind != SERVICE_TOPICS_LIST && !shows_log && service_topic_flaw(name) != NULL)
		return clog_refuse(err, "%s", service_topic_flaw(name));
	if (kind == SERVICE_TOPIC_RETAIN && take_retention(&words, &command, err) != CLOG_OK)
		return CLOG_USAGE;
	struct service_topic_request request = topics_request(kind, name, NULL);
	request.partitions = words.partitions;
	request.force = words.force;
	if (kind == SERVICE_TOPIC_CREATE)
		return create_topic(target, &request, &words, err);
	if (command.kind == SERVICE_RETAIN) {
		request.retention = command.retain;
		request.kept = command.kept;
	} else {
		request.kind = SERVICE_TOPIC_FLAG;
		request.flag = command.kind;
		request.on = command.on;
	}
	return topic_text_run(target, &request, words.json, err);
}
