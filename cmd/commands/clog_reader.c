/* Lists, creates, moves and removes a log's named readers, and sets whether retention waits for one. */
#include "cmd/tool/clog.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"

#include <getopt.h>
#include <inttypes.h>
#include <string.h>

#define USAGE                                                                                                          \
	"clog reader takes list [--json], create NAME [PLACE], move NAME PLACE, keep NAME yes|no or remove NAME; a "   \
	"PLACE is an offset, first, end or --since WHEN"

#define FLAG_VERB(kind, field, word, ...) {word, SERVICE_##kind},

struct words {
	struct service_command command;
	enum { AT_OFFSET, AT_FIRST, AT_END, AT_TIME } place;
	uint64_t since_ns;
	bool json;
};

/* Takes the word after the name, which may be NULL. */
static bool take_value(struct words *words, const char *value)
{
	const enum service_command_kind kind = words->command.kind;
	const bool places = kind == SERVICE_CREATE_READER || kind == SERVICE_MOVE_READER;
	const bool is_flag = service_command_row(kind)->flag != NULL;
	if (words->place == AT_TIME)
		return places && value == NULL;
	if (value == NULL)
		return kind != SERVICE_MOVE_READER && !is_flag;
	if (!places) {
		words->command.on = strcmp(value, "yes") == 0;
		return is_flag && (words->command.on || strcmp(value, "no") == 0);
	}
	words->place = strcmp(value, "first") == 0 ? AT_FIRST : strcmp(value, "end") == 0 ? AT_END : AT_OFFSET;
	return words->place != AT_OFFSET || numbers_read(value, UINT64_MAX - 1, &words->command.offset);
}

static bool take_verb(struct words *words, int count, char *rest[])
{
	static const struct {
		const char *word;
		enum service_command_kind kind;
	} verbs[] = {{"list", SERVICE_FIND_READERS},
	             {"create", SERVICE_CREATE_READER},
	             {"move", SERVICE_MOVE_READER},
	             SERVICE_READER_FLAGS(FLAG_VERB){"remove", SERVICE_REMOVE_READER}};
	for (size_t i = 0; count > 0 && count <= 3 && i < sizeof verbs / sizeof verbs[0]; i++) {
		if (strcmp(rest[0], verbs[i].word) != 0)
			continue;
		words->command.kind = verbs[i].kind;
		words->command.name = count > 1 ? rest[1] : NULL;
		return (verbs[i].kind == SERVICE_FIND_READERS ? count == 1 : count > 1 && !words->json) &&
		       take_value(words, count > 2 ? rest[2] : NULL);
	}
	return false;
}

static int take_words(struct words *words, int argc, char *argv[], struct clog_error *err)
{
	static const struct option options[] = {
		{"json", no_argument, NULL, 'j'}, {"since", required_argument, NULL, 's'}, {NULL, 0, NULL, 0}};
	optind = 0;
	for (int found; (found = getopt_long(argc, argv, ":", options, NULL)) != -1;) {
		if (found == 'j')
			words->json = true;
		else if (found != 's')
			return clog_refuse_option(found, argv, err);
		else if (numbers_read_since(optarg, &words->since_ns, err))
			words->place = AT_TIME;
		else
			return CLOG_USAGE;
	}
	if (!take_verb(words, argc - optind, argv + optind))
		return clog_refuse(err, USAGE);
	const char *const name = words->command.name;
	const char *const flaw = name == NULL ? NULL : service_reader_name_flaw(name, strlen(name));
	return flaw == NULL ? CLOG_OK : clog_refuse(err, "%s", flaw);
}

/* Valid names need no escaping. */
static int list(struct remote *remote, bool json, struct clog_error *err)
{
	const struct service_log log = remote_log(remote);
	struct service_reader reader = {0};
	size_t width = strlen("NAME");
	while (service_reader_next(remote->service, remote->log, reader.name, &reader))
		width = strlen(reader.name) > width ? strlen(reader.name) : width;
	int status = json ? CLOG_OK : output_print(err, "%-*s %10s %10s  KEEP\n", (int)width, "NAME", "OFFSET", "LAG");
	reader.name[0] = '\0';
	while (status == CLOG_OK && service_reader_next(remote->service, remote->log, reader.name, &reader)) {
		const uint64_t lag = service_reader_lag(&log, &reader);
		if (json)
			status = output_print(err,
			                      "{\"name\":\"%s\",\"offset\":%" PRIu64
			                      ",\"lag\":%" PRIu64 SERVICE_READER_FLAGS(SERVICE_FLAG_JSON) "}\n",
			                      reader.name, reader.offset,
			                      lag SERVICE_READER_FLAGS(SERVICE_FLAG_JSON_VALUE));
		else
			status = output_print(err, "%-*s %10" PRIu64 " %10" PRIu64 "  %s\n", (int)width, reader.name,
			                      reader.offset, lag, reader.keep ? "yes" : "no");
	}
	return status == CLOG_OK ? output_flush(err) : status;
}

static int carry_out(struct remote *remote, struct words *words, struct clog_error *err)
{
	struct service_command *command = &words->command;
	struct service_reader reader = {0};
	if (remote_reader(remote, command->kind == SERVICE_CREATE_READER ? NULL : command->name, &reader, err) !=
	    CLOG_OK)
		return CLOG_FAILED;
	if (command->kind == SERVICE_FIND_READERS)
		return list(remote, words->json, err);
	command->log = remote->log;
	command->reader = reader.id;
	if (words->place == AT_FIRST)
		command->offset = remote_log(remote).first_offset;
	if (words->place == AT_END)
		command->offset = remote_log(remote).next_offset;
	if (words->place == AT_TIME && remote_seek(remote, words->since_ns, &command->offset, err) != CLOG_OK)
		return CLOG_FAILED;
	const int rc = remote_command(remote, command);
	return rc == 0 ? CLOG_OK : remote_explain(remote, command, rc, err);
}

int clog_reader(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words = {0};
	struct remote remote;
	int status = take_words(&words, argc, argv, err);
	if (status == CLOG_OK)
		status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = carry_out(&remote, &words, err);
	remote_close(&remote);
	return status;
}
