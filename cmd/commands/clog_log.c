/* Lists, creates and removes logs, trims one, and sets its retention. */
#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/target.h"

#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { JSON = 256, ALL, FORCE, BYTES, AGE, FLAG /* plus the kind that sets it */ };

#define FORCE_ROUNDS 5u /* of trimming and removing, while others append */
#define FLAG_OPTION(kind, field, word, ...) {word, required_argument, NULL, FLAG + SERVICE_##kind},
#define FLAG_FORMAT(...) "%s"
#define FLAG_JSON(kind, field, ...) , log->field ? ",\"" #field "\":true" : ""
#define FLAG_WORD(kind, field, word, ...) , log->field ? " " word : ""

struct words {
	bool json, all, force;
	enum service_command_kind flag;
	const char *value;      /* of the flag; NULL: none is given */
	uint64_t bytes, age_ns; /* 0: not given */
	char **rest;            /* the words that are not options */
	int count;
};

static int take_limit(struct words *words, bool bytes, struct clog_error *err)
{
	const char *const option = bytes ? "--bytes" : "--age";
	uint64_t *const limit = bytes ? &words->bytes : &words->age_ns;
	struct clog_error reason = {0};
	if ((bytes ? service_parse_bytes : service_parse_time)(optarg, strlen(optarg), limit, &reason) != 0)
		return clog_refuse(err, "%s: %s", option, reason.text);
	return *limit != 0 ? CLOG_OK : clog_refuse(err, "%s 0 would keep nothing: leave it out", option);
}

static int take_words(struct words *words, int argc, char *argv[], const struct option *options, struct clog_error *err)
{
	*words = (struct words){0};
	optind = 0;
	for (int found; (found = getopt_long(argc, argv, ":", options, NULL)) != -1;) {
		if (found < JSON)
			return clog_refuse_option(found, argv, err);
		if ((found == BYTES || found == AGE) && take_limit(words, found == BYTES, err) != CLOG_OK)
			return CLOG_USAGE;
		words->json = words->json || found == JSON;
		words->all = words->all || found == ALL;
		words->force = words->force || found == FORCE;
		if (found < FLAG)
			continue;
		if (words->value != NULL && found != FLAG + (int)words->flag)
			return clog_refuse(err, "clog retain sets one flag at a time");
		words->flag = (enum service_command_kind)(found - FLAG);
		words->value = optarg;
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
	char bytes[32] = "", age[32] = "";
	if (json)
		return output_print(err,
		                    "{\"name\":\"%s\",\"first\":%" PRIu64 ",\"next\":%" PRIu64 ",\"bytes\":%" PRIu64
		                    ",\"retain_bytes\":%" PRIu64
		                    ",\"retain_ns\":%" PRIu64 SERVICE_LOG_FLAGS(FLAG_FORMAT) "}\n",
		                    log->name, log->first_offset, log->next_offset, size, log->retain_bytes,
		                    log->retain_ns SERVICE_LOG_FLAGS(FLAG_JSON));
	if (log->retain_bytes != 0)
		snprintf(bytes, sizeof bytes, " bytes=%" PRIu64, log->retain_bytes);
	if (log->retain_ns != 0)
		snprintf(age, sizeof age, " age=%.12gs", (double)log->retain_ns / 1e9);
	return output_print(err,
	                    "%-*s %10" PRIu64 " %10" PRIu64 " %13" PRIu64 " %s%s%s" SERVICE_LOG_FLAGS(FLAG_FORMAT) "\n",
	                    width, log->name, log->first_offset, log->next_offset, size, bytes, age,
	                    log->retain_bytes == 0 && log->retain_ns == 0 ? " all" : "" SERVICE_LOG_FLAGS(FLAG_WORD));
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
	if (before->retain_bytes != 0 && command->bytes == 0 && command->time_ns != 0)
		fprintf(stderr, "clog: the limit of %" PRIu64 " bytes is lifted; to keep it, give --bytes with --age\n",
		        before->retain_bytes);
	if (before->retain_ns != 0 && command->time_ns == 0 && command->bytes != 0)
		fprintf(stderr, "clog: the age limit of %.12gs is lifted; to keep it, give --age with --bytes\n",
		        (double)before->retain_ns / 1e9);
}

/* Gives a command about the target's log. to_end: its offset is the log's end. */
static int change(const struct target *target, struct service_command command, bool to_end, struct clog_error *err)
{
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	struct service_command end = {.kind = SERVICE_END, .log = remote.log};
	struct service_log before = {0};
	service_log(remote.service, remote.log, &before);
	int rc = to_end ? remote_command(&remote, &end) : 0;
	command.log = remote.log;
	command.offset = to_end ? end.value : command.offset;
	if (rc == 0)
		rc = command.kind == SERVICE_TRIM ? trim(&remote, &command) : remote_command(&remote, &command);
	if (rc != 0)
		status = remote_explain(&remote, &command, rc, err);
	else if (command.kind == SERVICE_TRIM)
		status = check_trim(&remote, command.offset, before.first_offset, err);
	else if (command.kind == SERVICE_RETAIN)
		warn_of_lifting(&before, &command);
	remote_close(&remote);
	return status;
}

/* Trims only once the records are all that stands in the way. */
static int remove_with_records(struct remote *remote, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_REMOVE_LOG, .log = remote->log};
	bool trimmed = false;
	int rc = remote_command(remote, &command);
	for (unsigned round = 0; rc == -ENOTEMPTY && round < FORCE_ROUNDS; round++) {
		command = (struct service_command){.kind = SERVICE_END, .log = remote->log};
		if ((rc = remote_command(remote, &command)) != 0)
			break;
		command = (struct service_command){.kind = SERVICE_TRIM, .log = remote->log, .offset = command.value};
		if ((rc = trim(remote, &command)) != 0)
			break;
		trimmed = true;
		command = (struct service_command){.kind = SERVICE_REMOVE_LOG, .log = remote->log};
		rc = remote_command(remote, &command);
	}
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
	status = remove_with_records(&remote, err);
	remote_close(&remote);
	return status;
}

int clog_log(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	static const struct option options[] = {
		{"json", no_argument, NULL, JSON}, {"force", no_argument, NULL, FORCE}, {NULL, 0, NULL, 0}};
	struct words words;
	if (take_words(&words, argc, argv, options, err) != CLOG_OK)
		return CLOG_USAGE;
	if (words.count == 1 && !words.force && strcmp(words.rest[0], "list") == 0)
		return list(target, words.json, err);
	if (words.count == 2 && !words.json && strcmp(words.rest[0], "remove") == 0)
		return remove_log(target, words.rest[1], words.force, err);
	if (words.count != 2 || words.json || words.force || strcmp(words.rest[0], "create") != 0)
		return clog_refuse(err, "clog log takes list [--json], create NAME or remove NAME [--force]");
	const char *const flaw = service_log_name_flaw(words.rest[1], strlen(words.rest[1]));
	if (flaw != NULL)
		return clog_refuse(err, "%s", flaw);
	return change(target, (struct service_command){.kind = SERVICE_CREATE_LOG, .name = words.rest[1]}, false, err);
}

int clog_trim(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	static const struct option options[] = {{"all", no_argument, NULL, ALL}, {NULL, 0, NULL, 0}};
	struct service_command command = {.kind = SERVICE_TRIM};
	struct words words;
	if (take_words(&words, argc, argv, options, err) != CLOG_OK)
		return CLOG_USAGE;
	if (words.count != (words.all ? 0 : 1))
		return clog_refuse(err, "clog trim takes the first offset to keep, or --all");
	if (words.count == 1 && !numbers_read(words.rest[0], UINT64_MAX - 1, &command.offset))
		return clog_refuse(err, "'%s' is not an offset", words.rest[0]);
	return change(target, command, words.all, err);
}

static int set_flag(const struct target *target, const struct words *words, struct clog_error *err)
{
	const bool on = strcmp(words->value, "yes") == 0;
	if ((!on && strcmp(words->value, "no") != 0) || words->count != 0 || words->all || words->bytes != 0 ||
	    words->age_ns != 0)
		return clog_refuse(err, "clog retain --%s takes yes or no, and no other option",
		                   service_command_row(words->flag)->word);
	return change(target, (struct service_command){.kind = words->flag, .on = on}, false, err);
}

int clog_retain(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	static const struct option options[] = {{"all", no_argument, NULL, ALL},
	                                        {"bytes", required_argument, NULL, BYTES},
	                                        {"age", required_argument, NULL, AGE},
	                                        SERVICE_LOG_FLAGS(FLAG_OPTION){NULL, 0, NULL, 0}};
	struct words words;
	if (take_words(&words, argc, argv, options, err) != CLOG_OK)
		return CLOG_USAGE;
	if (words.value != NULL)
		return set_flag(target, &words, err);
	if (words.count != 0 || words.all == (words.bytes != 0 || words.age_ns != 0))
		return clog_refuse(err, "clog retain takes --bytes SIZE, --age TIME or both, or else --all");
	const struct service_command command = {.kind = SERVICE_RETAIN, .bytes = words.bytes, .time_ns = words.age_ns};
	return change(target, command, false, err);
}
