/* Lists, creates and removes logs, trims one, and sets its retention; and the same for whole topics. */
#include "base/error/error.h"
#include "client/client.h"
#include "cmd/commands/compaction.h"
#include "cmd/commands/topic_text.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"
#include "service/keys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FORCE_ROUNDS 5u /* of trimming and removing, while others append */
#define FLAG_OPTION(kind, ...) {OPTION_RETAIN_##kind, SERVICE_##kind},
#define FLAG_FORMAT(...) "%s"
#define FLAG_JSON(kind, field, ...) , log->field ? ",\"" #field "\":true" : ""
#define FLAG_WORD(kind, field, word, ...) , log->field ? " " word : ""

struct words {
	bool json, all, force, change;
	bool compact, expire_keys; /* of a new log */
	enum service_command_kind flag;
	const char *value;      /* of the flag; NULL: none is given */
	uint64_t bytes, age_ns; /* 0: none */
	unsigned given;         /* the bits of those two that have an option */
	uint64_t cap;           /* as in struct service_retention */
	uint64_t partitions;    /* 0: not given */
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
	if (strcmp(optarg, "none") == 0)
		return CLOG_OK;
	if ((bytes ? service_parse_bytes : service_parse_time)(optarg, strlen(optarg), limit, &reason) != 0)
		return clog_refuse(err, "%s: %s", option, reason.text);
	return *limit != 0 ? CLOG_OK : clog_refuse(err, "%s 0 would keep nothing: leave it out, or give none", option);
}

static int take_cap(struct words *words, struct clog_error *err)
{
	struct clog_error reason = {0};
	words->cap = SERVICE_CAP_NONE;
	if (strcmp(optarg, "none") != 0 && service_parse_bytes(optarg, strlen(optarg), &words->cap, &reason) != 0)
		return clog_refuse(err, "--cap: %s", reason.text);
	return words->cap != 0 ? CLOG_OK : clog_refuse(err, "--cap 0 would take nothing: leave it out, or give none");
}

/* Takes the option if it sets one of the log's flags. */
static int take_flag(struct words *words, int found, struct clog_error *err)
{
	static const struct {
		int option;
		enum service_command_kind kind;
	} flags[] = {SERVICE_LOG_FLAGS(FLAG_OPTION)};
	for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
		if (found != flags[i].option)
			continue;
		if (words->value != NULL && words->flag != flags[i].kind)
			return clog_refuse(err, "clog retain sets one flag at a time");
		words->flag = flags[i].kind;
		words->value = optarg;
	}
	return CLOG_OK;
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
			return clog_refuse(err, "--partitions takes a number from 1 to %u", SERVICE_PARTITIONS_MAX);
		words->json = words->json || found == OPTION_LOG_JSON || found == OPTION_TOPIC_JSON;
		words->all = words->all || found == OPTION_TRIM_ALL || found == OPTION_RETAIN_ALL ||
		             found == OPTION_TOPIC_ALL;
		words->change = words->change || found == OPTION_RETAIN_CHANGE;
		words->force = words->force || found == OPTION_LOG_FORCE || found == OPTION_TOPIC_FORCE;
		words->compact = words->compact || found == OPTION_LOG_COMPACT;
		words->expire_keys = words->expire_keys || found == OPTION_LOG_EXPIRE_KEYS;
		if (take_flag(words, found, err) != CLOG_OK)
			return CLOG_USAGE;
	}
	words->rest = argv + optind;
	words->count = argc - optind;
	return CLOG_OK;
}

/* ---- Listing ---- */

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct service_log *)a)->name, ((const struct service_log *)b)->name);
}

/* Valid names need no escaping. */
static int print_log(const struct service_log *log, bool json, int width, struct clog_error *err)
{
	const uint64_t size = log->stream_end - log->stream_begin;
	char bytes[32] = "", age[32] = "", cap[SERVICE_CAP_JSON_SIZE] = "", kept[128] = "";
	if (json && (log->compact || log->compacted > 0))
		snprintf(kept, sizeof kept, ",\"start\":%" PRIu64 ",\"kept\":%" PRIu64 ",\"kept_bytes\":%" PRIu64,
		         service_log_start(log), log->kept_count, log->kept_size);
	else if (log->kept_count > 0)
		snprintf(kept, sizeof kept, " kept=%" PRIu64 " kept_bytes=%" PRIu64, log->kept_count, log->kept_size);
	if (json)
		return output_print(err,
		                    "{\"name\":\"%s\",\"first\":%" PRIu64 ",\"next\":%" PRIu64 ",\"bytes\":%" PRIu64
		                    ",\"retain_bytes\":%" PRIu64
		                    ",\"retain_ns\":%" PRIu64 "%s" SERVICE_LOG_FLAGS(FLAG_FORMAT) "%s}\n",
		                    log->name, log->first_offset, log->next_offset, size, log->retain_bytes,
		                    log->retain_ns, service_cap_json(log->cap, cap) SERVICE_LOG_FLAGS(FLAG_JSON), kept);
	if (log->retain_bytes != 0)
		snprintf(bytes, sizeof bytes, " bytes=%" PRIu64, log->retain_bytes);
	if (log->retain_ns != 0)
		snprintf(age, sizeof age, " age=%.12gs", (double)log->retain_ns / 1e9);
	if (log->cap != 0)
		snprintf(cap, sizeof cap, " cap=%" PRIu64, log->cap);
	const bool all = log->retain_bytes == 0 && log->retain_ns == 0 && !log->compact;
	return output_print(
		err, "%-*s %10" PRIu64 " %10" PRIu64 " %13" PRIu64 " %s%s%s%s" SERVICE_LOG_FLAGS(FLAG_FORMAT) "%s\n",
		width, log->name, log->first_offset, log->next_offset, size, bytes, age,
		all ? " all" : "", cap SERVICE_LOG_FLAGS(FLAG_WORD), kept);
}

static int print_logs(struct remote *remote, bool json, struct clog_error *err)
{
	static struct service_log logs[SERVICE_LOG_SLOTS + 1]; /* large */
	size_t count = 0, width = strlen("NAME");
	int status = CLOG_OK;
	if (remote->listed.name[0] != '\0')
		logs[count++] = remote->listed;
	for (uint32_t slot = 1; service_log_next(remote->service, &slot, &logs[count]); count++)
		width = strlen(logs[count].name) > width ? strlen(logs[count].name) : width;
	qsort(logs, count, sizeof logs[0], by_name);
	if (!json)
		status = output_print(err, "%-*s %10s %10s %13s  RETENTION\n", (int)width, "NAME", "FIRST", "NEXT",
		                      "BYTES");
	for (size_t i = 0; i < count && status == CLOG_OK; i++)
		status = print_log(&logs[i], json, (int)width, err);
	return status == CLOG_OK ? output_flush(err) : status;
}

static int list(const struct target *target, bool json, struct clog_error *err)
{
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = remote_list(&remote, err);
	if (status == CLOG_OK)
		status = print_logs(&remote, json, err);
	remote_close(&remote);
	return status;
}

/* ---- Changing ---- */

/* Under whole_parts a trim may stop short of its offset. first: the log's first offset before it. */
static int check_trim(struct remote *remote, uint64_t offset, uint64_t first, struct clog_error *err)
{
	struct service_log log;
	if (service_log(remote->service, remote->log, &log) != 0 || !log.whole_parts || log.first_offset >= offset)
		return CLOG_OK;
	if (log.first_offset > first) {
		fprintf(stderr, "clog: trimmed only below %" PRIu64 ": the log drops only whole parts\n",
		        log.first_offset);
		return CLOG_OK;
	}
	clog_error_set(err, -EINVAL,
	               "nothing was trimmed: the log drops only whole parts, and none ends at or below %" PRIu64
	               ". Use --all, or clog retain --whole-parts no",
	               offset);
	return CLOG_FAILED;
}

/* Fetches the readers of the target's log. False where the caller may not see them, or the server has none. */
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
	     listed && service_reader_next(remote->service, remote->log, reader.name, &reader); any = true) {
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
			fprintf(stderr, "clog: reader %s lost %" PRIu64 " record%s that it had not handled\n",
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
	const char *const advice = by_omission ? "; with --change, a limit that you leave out stays" : "";
	if ((lifted & SERVICE_RETAIN_BYTES) != 0)
		fprintf(stderr, "clog: the limit of %" PRIu64 " bytes is lifted%s\n", before->retain_bytes, advice);
	if ((lifted & SERVICE_RETAIN_AGE) != 0)
		fprintf(stderr, "clog: the age limit of %.12gs is lifted%s\n", (double)before->retain_ns / 1e9, advice);
}

static int explain_spared_keys(const char *name, struct clog_error *err)
{
	clog_error_set(
		err, -EPERM,
		"nothing was trimmed: the log is compacted, and a trim would drop current values. clog log compact %s "
		"drops only its history. To drop values, first run clog retain with --expire-keys yes or --compact no",
		name);
	return CLOG_FAILED;
}

/* Gives a command about the target's log. to_end: its offset is the log's end. */
static int change(const struct target *target, struct service_command command, bool to_end, struct clog_error *err)
{
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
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
	if (rc == -EPERM && command.kind == SERVICE_TRIM)
		status = explain_spared_keys(before.name, err);
	else if (rc != 0)
		status = remote_explain(&remote, &command, rc, err);
	else if (command.kind == SERVICE_EXPIRE_KEYS && command.on && !before.compact)
		fprintf(stderr, "clog: this has no effect until the log is compacted\n");
	else if (command.kind == SERVICE_TRIM)
		status = check_trim(&remote, command.offset, before.first_offset, err);
	else if (command.kind == SERVICE_RETAIN)
		warn_of_lifting(&before, &command);
	if (rc == 0 && command.kind == SERVICE_RETAIN && before.next_offset > 0) /* a warning may concern them */
		remote_command(&remote, &(struct service_command){.kind = SERVICE_FIND_READERS, .log = remote.log});
	const char *const warning = rc == 0 ? service_change_warning(remote.service, &command) : NULL;
	if (warning != NULL)
		fprintf(stderr, "clog: %s\n", warning);
	remote_close(&remote);
	return status;
}

/* Trims only once the records are all that stands in the way. */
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
		fprintf(stderr, "clog: the log is no longer compacted, and its retention may be lifted\n");
	if (rc == 0 && uncompacted && isatty(STDERR_FILENO))
		fprintf(stderr, "clog: in a new log of this name, " SERVICE_VERSIONS_RECUR "\n");
	if (rc == 0 || !trimmed)
		return rc == 0 ? CLOG_OK : remote_explain(remote, &command, rc, err);
	if (rc != -ENOTEMPTY)
		return remote_fail(remote, rc, "the records were dropped, but the log may still exist", err);
	clog_error_set(err, rc, "the records were dropped, but new ones keep coming: stop the log's writers first");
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
	if (words.count == 1 && !words.force && !flagged && strcmp(verb, "list") == 0)
		return list(target, words.json, err);
	if (words.count == 2 && !words.json && !flagged && strcmp(verb, "remove") == 0)
		return remove_log(target, words.rest[1], words.force, err);
	if (words.count == 2 && !words.json && !words.force && !flagged && strcmp(verb, "compact") == 0)
		return compaction_run(target, words.rest[1], err);
	if (words.count != 2 || words.json || words.force || strcmp(verb, "create") != 0)
		return clog_refuse(err, "clog log takes list [--json], create NAME [--compact], compact NAME or "
		                        "remove NAME [--force]");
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
	struct words words;
	if (take_words(&words, argc, argv, COMMAND_TRIM, err) != CLOG_OK)
		return CLOG_USAGE;
	if (words.count != (words.all ? 0 : 1))
		return clog_refuse(err, "clog trim takes the first offset to keep, or --all");
	if (words.count == 1 && !numbers_read(words.rest[0], UINT64_MAX - 1, &command.offset))
		return clog_refuse(err, "'%s' is not an offset", words.rest[0]);
	return change(target, command, words.all, err);
}

/* Makes the command that the options of `retain` stand for. */
static int take_retention(const struct words *words, struct service_command *command, struct clog_error *err)
{
	if (words->value != NULL) {
		*command = (struct service_command){.kind = words->flag, .on = strcmp(words->value, "yes") == 0};
		if ((!command->on && strcmp(words->value, "no") != 0) || words->count != 0 || words->all ||
		    words->given != 0 || words->change || words->cap != 0)
			return clog_refuse(err, "clog retain --%s takes yes or no, and no other option",
			                   service_command_row(words->flag)->word);
		return CLOG_OK;
	}
	const bool only_cap = words->cap != 0 && words->given == 0 && !words->all;
	*command = (struct service_command){.kind = SERVICE_RETAIN,
	                                    .retain = {words->bytes, words->age_ns, words->cap},
	                                    .kept = words->change || only_cap ? SERVICE_RETAIN_ALL & ~words->given : 0};
	if (words->count != 0 || (words->all == (words->given != 0) && !only_cap) || (words->all && words->change))
		return clog_refuse(err, "clog retain takes --bytes SIZE, --age TIME or both, or else --all; "
		                        "or --cap SIZE");
	return CLOG_OK;
}

int clog_retain(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct service_command command;
	struct words words;
	if (take_words(&words, argc, argv, COMMAND_RETAIN, err) != CLOG_OK ||
	    take_retention(&words, &command, err) != CLOG_OK)
		return CLOG_USAGE;
	return change(target, command, false, err);
}

/* ---- Topics ---- */

/* The request that the words ask for; SERVICE_TOPIC_KINDS if they fit no form. */
static enum service_topic_kind find_topic_form(const struct words *words)
{
	static const char *const verbs[] = {
		[SERVICE_TOPICS_LIST] = "list",    [SERVICE_TOPIC_SHOW] = "show", [SERVICE_TOPIC_CREATE] = "create",
		[SERVICE_TOPIC_REMOVE] = "remove", [SERVICE_TOPIC_TRIM] = "trim", [SERVICE_TOPIC_RETAIN] = "retain"};
	const bool retains = words->given != 0 || words->change || words->value != NULL || words->cap != 0;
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

int clog_topic(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_RETAIN};
	struct words words;
	if (take_words(&words, argc, argv, COMMAND_TOPIC, err) != CLOG_OK)
		return CLOG_USAGE;
	const enum service_topic_kind kind = find_topic_form(&words);
	if (kind == SERVICE_TOPIC_KINDS)
		return clog_refuse(err, "clog topic takes list [PREFIX], show NAME, create NAME [--partitions N], "
		                        "retain NAME OPTION..., trim NAME --all or remove NAME [--force]");
	const char *const name = words.count == 2 ? words.rest[1] : "";
	const bool shows_log = kind == SERVICE_TOPIC_SHOW && service_log_name_flaw(name, strlen(name)) == NULL;
	if (kind != SERVICE_TOPICS_LIST && !shows_log && service_topic_flaw(name) != NULL)
		return clog_refuse(err, "%s", service_topic_flaw(name));
	words.count = 0;
	if (kind == SERVICE_TOPIC_RETAIN && take_retention(&words, &command, err) != CLOG_OK)
		return CLOG_USAGE;
	struct service_topic_request request = topics_request(kind, name, NULL);
	request.partitions = words.partitions;
	request.force = words.force;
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
