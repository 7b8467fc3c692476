/* Lists, creates, moves and removes a log's named readers, and shows and sets their settings. */
#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "service/reader_text.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define USAGE                                                                                                          \
	"clog reader takes list [--json], create NAME [PLACE], move NAME PLACE, keep NAME yes|no, delivery NAME "      \
	"[--json | SETTING...], holders NAME [--json] or remove NAME; a PLACE is an offset, first, end or --since "    \
	"WHEN"

#define FLAG_VERB(kind, field, word, ...) {word, SERVICE_##kind},

struct words {
	struct service_command command;
	enum { AT_OFFSET, AT_FIRST, AT_END, AT_TIME } place;
	uint64_t since_ns;
	bool json;
	bool shows; /* it changes nothing */
	char dead_letter[SERVICE_LOG_NAME_SIZE];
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
	} verbs[] = {
		{"list", SERVICE_FIND_READERS},    {"create", SERVICE_CREATE_READER},
		{"move", SERVICE_MOVE_READER},     {"delivery", SERVICE_DELIVERY},
		{"holders", SERVICE_FIND_HOLDERS}, SERVICE_READER_FLAGS(FLAG_VERB){"remove", SERVICE_REMOVE_READER}};
	for (size_t i = 0; count > 0 && i < sizeof verbs / sizeof verbs[0]; i++) {
		if (strcmp(rest[0], verbs[i].word) != 0)
			continue;
		words->command.kind = verbs[i].kind;
		words->command.name = count > 1 ? rest[1] : NULL;
		const bool delivery = verbs[i].kind == SERVICE_DELIVERY;
		words->shows = delivery ? count == 2 : service_command_row(verbs[i].kind)->read_only;
		return (verbs[i].kind == SERVICE_FIND_READERS ? count == 1 : count > 1) && (count <= 3 || delivery) &&
		       (words->shows || !words->json) && take_value(words, count > 2 && !delivery ? rest[2] : NULL);
	}
	return false;
}

static int take_delivery(struct words *words, int count, char *settings[], struct clog_error *err)
{
	char text[SERVICE_READER_TEXT_SIZE];
	struct clog_error reason = {0};
	size_t size = 0;
	for (int i = 0; i < count && size < sizeof text; i++)
		size += (size_t)snprintf(text + size, sizeof text - size, "%s%s", i > 0 ? " " : "", settings[i]);
	if (size >= sizeof text)
		return clog_refuse(err, "the settings are too long");
	return service_delivery_parse(&words->command.delivery, words->dead_letter, text, &reason) == 0
	               ? CLOG_OK
	               : clog_refuse(err, "%s; the settings are " SERVICE_DELIVERY_SYNTAX, reason.text);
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
		else if (numbers_read_when("--since", optarg, &words->since_ns, err))
			words->place = AT_TIME;
		else
			return CLOG_USAGE;
	}
	if (!take_verb(words, argc - optind, argv + optind))
		return clog_refuse(err, USAGE);
	const char *const name = words->command.name;
	const char *const flaw = name == NULL ? NULL : service_reader_name_flaw(name, strlen(name));
	if (flaw != NULL)
		return clog_refuse(err, "%s", flaw);
	return words->command.kind == SERVICE_DELIVERY && !words->shows
	               ? take_delivery(words, argc - optind - 2, argv + optind + 2, err)
	               : CLOG_OK;
}

static int list(struct remote *remote, bool json, struct clog_error *err)
{
	const struct service_log log = remote_log(remote);
	struct service_reader reader = {0};
	size_t width = strlen("NAME");
	while (service_reader_next(remote->service, remote->log, reader.name, &reader))
		width = strlen(reader.name) > width ? strlen(reader.name) : width;
	int status = json ? CLOG_OK
	                  : output_print(err, "%-*s %10s %10s  KEEP %10s\n", (int)width, "NAME", "OFFSET", "LAG",
	                                 "SKIPPED");
	reader.name[0] = '\0';
	while (status == CLOG_OK && service_reader_next(remote->service, remote->log, reader.name, &reader)) {
		char text[SERVICE_READER_TEXT_SIZE];
		if (json)
			service_reader_json(&log, &reader, text);
		else
			snprintf(text, sizeof text, "%-*s %10" PRIu64 " %10" PRIu64 "  %-4s %10" PRIu64, (int)width,
			         reader.name, reader.offset, service_reader_lag(&log, &reader),
			         reader.keep ? "yes" : "no", reader.skipped);
		status = output_print(err, "%s\n", text);
	}
	return status == CLOG_OK ? output_flush(err) : status;
}

static int show_delivery(struct remote *remote, const struct service_reader *reader, bool json, struct clog_error *err)
{
	char text[SERVICE_READER_TEXT_SIZE];
	(json ? service_delivery_json
	      : service_delivery_print)(&reader->delivery, client_dead_letter(remote->clients[0], reader->id), text);
	const int status = output_print(err, "%s\n", text);
	return status == CLOG_OK ? output_flush(err) : status;
}

static int list_holders(struct remote *remote, struct service_command *command, bool json, struct clog_error *err)
{
	static struct service_holder holders[SERVICE_HOLDERS_MAX]; /* large */
	char text[SERVICE_READER_TEXT_SIZE];
	command->holders = holders;
	const int rc = remote_command(remote, command);
	int status = rc == 0 ? CLOG_OK : remote_fail(remote, rc, "the holders cannot be listed", err);
	for (size_t i = 0; status == CLOG_OK && i < command->value && i < SERVICE_HOLDERS_MAX; i++) {
		(json ? service_holder_json : service_holder_print)(remote->service, &holders[i], text);
		status = output_print(err, "%s\n", text);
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
	if (command->kind == SERVICE_FIND_HOLDERS)
		return list_holders(remote, command, words->json, err);
	if (words->shows)
		return show_delivery(remote, &reader, words->json, err);
	if (words->dead_letter[0] != '\0' &&
	    remote_find_log(remote, words->dead_letter, &command->delivery.dead_letter, err) != CLOG_OK)
		return CLOG_FAILED;
	if (words->place == AT_FIRST)
		command->offset = remote_log(remote).first_offset;
	if (words->place == AT_END)
		command->offset = remote_log(remote).next_offset;
	if (words->place == AT_TIME && remote_seek(remote, words->since_ns, &command->offset, err) != CLOG_OK)
		return CLOG_FAILED;
	const int rc = remote_command(remote, command);
	const uint64_t first = remote_log(remote).first_offset, was = reader.offset > first ? reader.offset : first;
	if (rc == 0 && words->place == AT_TIME && command->kind == SERVICE_MOVE_READER && command->offset > was)
		fprintf(stderr,
		        "clog: reader %s skips the records %" PRIu64 " to %" PRIu64 "; clog reader move %s %" PRIu64
		        " takes it back\n",
		        reader.name, was, command->offset - 1, reader.name, was);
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
