/* clog history: saves logs into a place, and checks what a place has. cmd/history/history.h has the design. */
#include "cmd/history/inventory.h"
#include "cmd/history/save.h"
#include "cmd/search/choice.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define SINCE_VERSION "0.8.0" /* from which members know SERVICE_HISTORY_READER */

struct words {
	bool now, all;
	struct place place;
	char **logs; /* each as the value of --merge */
	int count;
	struct buffer saved; /* the names of the logs that the place has */
};

/* As choice_of, for all words. */
static enum choice choice_by(const struct words *words, const char *log)
{
	enum choice choice = CHOICE_NONE;
	for (int i = 0; i < words->count; i++)
		choice = MAX(choice, choice_of(words->logs[i], log));
	return choice;
}

/* ---- Saving ---- */

struct run {
	const struct words *words;
	struct remote remote;
	struct buffer saves; /* struct save */
	bool is_incomplete;
	struct clog_error *err;
};

static void warn_of_older_members(struct remote *remote)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(remote->service, members, SERVICE_MEMBERS_MAX);
	for (const struct service_member *member = members; member < members + count; member++) {
		if (member->version[0] == '\0' || strverscmp(member->version, SINCE_VERSION) >= 0)
			continue;
		clog_warn("warning: the member '%s' runs %s; until all run " SINCE_VERSION
		          ", a saved log may accept a job "
		          "that is due beyond its retention and then drop it, unless its queue has 'keep'",
		          member->name, member->version);
		return;
	}
}

/* Reports a log's failure, so that the others are still saved. A failure that they would share ends the run. */
static int fail_log(struct run *run, const char *name)
{
	struct clog_error *const err = run->err;
	const struct clog_error cause = *err;
	clog_error_wrap(err, &cause, "cannot save '%.80s': %s", name, cause.text);
	if (run->saves.size == sizeof(struct save) || err->code == -EHOSTUNREACH || err->code == -EREMCHG ||
	    err->code == -ETIMEDOUT || err->code == -ENOEXEC)
		return CLOG_FAILED;
	clog_say(err);
	*err = (struct clog_error){0};
	run->is_incomplete = true;
	return CLOG_OK;
}

static bool matches_a_log(struct remote *remote, const struct choice_item *item)
{
	struct service_log log;
	for (uint32_t slot = 0; service_log_next(remote->service, &slot, &log);)
		if (choice_matches(item, log.name) && !service_withholds_log(remote->service, log.id))
			return true;
	return false;
}

/* A log that is missing must not keep the others from being saved, since their retention waits. */
static void check_items(struct run *run)
{
	struct choice_item item;
	bool has_patterns = false;
	uint32_t id;
	for (int i = 0; i < run->words->count; i++) {
		for (const char *list = run->words->logs[i]; choice_next(&list, &item);) {
			struct clog_error notice = {0};
			has_patterns = has_patterns || item.kind == CHOICE_PATTERN;
			if (matches_a_log(&run->remote, &item))
				continue;
			if (item.kind == CHOICE_PATTERN)
				clog_error_set(&notice, -ENOENT, "no log matches '%s'", item.text);
			else if (remote_find_log(&run->remote, item.text, &id, &notice) == CLOG_OK)
				continue;
			clog_say(&notice);
			run->is_incomplete = run->is_incomplete || item.kind == CHOICE_NAME;
		}
	}
	if (has_patterns && service_withholds(run->remote.service, SERVICE_WITHHELD_LOGS))
		clog_warn("a pattern matches only the logs on which you have a right, and others are withheld");
}

static int choose_logs(struct run *run)
{
	const struct words *const words = run->words;
	struct service *const service = run->remote.service;
	struct service_log log;
	if (remote_list(&run->remote, run->err) != CLOG_OK)
		return CLOG_FAILED;
	check_items(run);
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);) {
		const struct save save = {.log = log.id, .now = words->now};
		/* The default log is listed even if it is withheld. */
		const enum choice least = service_withholds_log(service, log.id) ? CHOICE_NAME : CHOICE_PATTERN;
		if (choice_by(words, log.name) >= least && buffer_add(&run->saves, &save, sizeof save) != 0)
			return clog_fail(run->err, -ENOMEM, "out of memory");
	}
	if (run->saves.size == 0)
		return clog_fail(run->err, -ENOENT, "nothing was saved; see 'clog log list'");
	return CLOG_OK;
}

static int save_log(struct run *run, struct save *save, const char *name)
{
	if (save_run(save, &run->remote, &run->words->place, run->err) != CLOG_OK)
		return fail_log(run, name);
	run->is_incomplete = run->is_incomplete || save->has_gap;
	int status = output_print(run->err, "%s: %" PRIu64 " record%s saved; the history ends below offset %" PRIu64,
	                          name, save->count, save->count == 1 ? "" : "s", save->offset);
	if (status == CLOG_OK && save->waiting > 0)
		status = output_print(run->err, ", and %" PRIu64 " newer %s", save->waiting,
		                      save->waiting == 1 ? "record waits (--now saves it)"
		                                         : "records wait (--now saves them)");
	if (status == CLOG_OK)
		status = output_write("\n", 1, run->err);
	return status == CLOG_OK ? output_flush(run->err) : status;
}

/* All logs get their readers first, because saving one may take hours. */
static int save_logs(struct run *run)
{
	struct save *const saves = run->saves.data;
	const size_t count = run->saves.size / sizeof *saves;
	int status = CLOG_OK;
	for (size_t step = 0; status == CLOG_OK && step < 2 * count; step++) {
		struct save *const save = &saves[step % count];
		struct service_log log;
		if (service_log(run->remote.service, save->log, &log) != 0)
			continue;
		if (step < count && save_prepare(save, &run->remote, run->err) != CLOG_OK) {
			save->reader = 0;
			status = fail_log(run, log.name);
		} else if (step >= count && save->reader != 0) {
			status = save_log(run, save, log.name);
		}
	}
	if (status == CLOG_OK && run->is_incomplete)
		return clog_fail(run->err, -ENODATA, "the history is incomplete; see the messages above");
	return status;
}

static int save(struct words *words, const struct target *target, struct clog_error *err)
{
	struct run run = {.words = words, .err = err};
	struct target all = *target;
	all.all_logs = true;
	all.pace = CLIENT_QUIET;
	/* This comes first, so that a mistyped place leaves no reader that stops the retention. */
	const int rc = life_list_logs(&words->place, &words->saved, err);
	if (rc != 0 && rc != -ENOENT)
		return CLOG_FAILED;
	if (rc == -ENOENT)
		clog_warn("%s does not exist yet; clog creates folders in it, but no bucket", words->place.name);
	*err = (struct clog_error){0};
	int status = remote_open(&run.remote, &all, 1, err);
	if (status != CLOG_OK)
		return status;
	warn_of_older_members(&run.remote);
	status = choose_logs(&run);
	if (status == CLOG_OK)
		status = save_logs(&run);
	remote_close(&run.remote);
	buffer_finish(&run.saves);
	return status;
}

/* ---- Checking ---- */

static int check_log(const struct place *place, const char *log, struct inventory *inventory, struct clog_error *err)
{
	struct buffer ids = {0};
	int status = life_list_lives(place, log, &ids, err) == 0 ? CLOG_OK : CLOG_FAILED;
	for (size_t i = 0; status == CLOG_OK && i < ids.size / sizeof(struct life_id); i++) {
		struct life life;
		life_init(&life, place, log, ((struct life_id *)ids.data)[i]);
		status = inventory_take(inventory, &life, err);
		life_finish(&life);
	}
	buffer_finish(&ids);
	return status;
}

/* A word that chooses nothing is an error, or a check could pass for a log that was never saved. */
static int check_logs(struct words *words, struct inventory *inventory, struct clog_error *err)
{
	struct choice_item item;
	int status = life_list_logs(&words->place, &words->saved, err) == 0 ? CLOG_OK : CLOG_FAILED;
	const char *const names = words->saved.data;
	for (size_t at = 0; status == CLOG_OK && at < words->saved.size; at += SERVICE_LOG_NAME_SIZE)
		if (words->count == 0 || choice_by(words, names + at) != CHOICE_NONE)
			status = check_log(&words->place, names + at, inventory, err);
	for (int i = 0; status == CLOG_OK && i < words->count; i++) {
		for (const char *list = words->logs[i]; status == CLOG_OK && choice_next(&list, &item);) {
			size_t at = 0;
			while (at < words->saved.size && !choice_matches(&item, names + at))
				at += SERVICE_LOG_NAME_SIZE;
			if (at == words->saved.size)
				status = clog_fail(err, -ENOENT, "%s has no history of '%s'", words->place.name,
				                   item.text);
		}
	}
	return status;
}

static int check(struct words *words, struct clog_error *err)
{
	struct inventory inventory = {.reads = words->all};
	struct life life;
	const enum life_result found = life_init_folder(&life, &words->place, err);
	const int status = found == LIFE_FOUND  ? inventory_take(&inventory, &life, err)
	                   : found == LIFE_NONE ? check_logs(words, &inventory, err)
	                                        : CLOG_FAILED;
	if (found == LIFE_FOUND)
		life_finish(&life);
	if (status != CLOG_OK)
		return status;
	if (inventory.files == 0)
		return clog_fail(err, -ENOENT, "%s has no history", words->place.name);
	if (inventory.losses > 0)
		return clog_fail(err, -ENODATA,
		                 "the history is incomplete; if the cluster still has those records, run 'clog reader "
		                 "move LOG/" SERVICE_HISTORY_READER " first' and save again");
	if (!words->all && output_errors_are_for_people())
		(void)fputs("clog: only names and sizes were checked; --all reads every file\n", stderr);
	return CLOG_OK;
}

/* ---- The command ---- */

int clog_history(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words = {0};
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_HISTORY, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		words.now = words.now || found == OPTION_HISTORY_NOW;
		words.all = words.all || found == OPTION_HISTORY_ALL;
	}
	const int count = argc - optind;
	const bool saves = count >= 3 && strcmp(argv[optind], "save") == 0;
	const char *const place = count >= 2 ? argv[optind + 1] : target->history;
	if (!saves && (count == 0 || strcmp(argv[optind], "check") != 0 || place == NULL))
		return clog_refuse_as(err, REFUSAL_USAGE_SHOWN,
		                      "expected 'save PLACE LOG...' or 'check PLACE [LOG...]'");
	if (saves ? words.all : words.now)
		return clog_refuse(err, saves ? "--all works only with 'check'; to save all logs, name them as '*'"
		                              : "--now works only with 'save'");
	words.logs = argv + optind + 2;
	words.count = count > 2 ? count - 2 : 0;
	for (int i = 0; i < words.count; i++)
		if (choice_check("log", words.logs[i], err) != CLOG_OK)
			return CLOG_USAGE;
	const int rc = place_open(&words.place, place, saves ? PLACE_WRITING : PLACE_READING, err);
	if (rc != 0)
		return rc == -EINVAL ? CLOG_USAGE : CLOG_FAILED;
	const int status = saves ? save(&words, target, err) : check(&words, err);
	buffer_finish(&words.saved);
	place_close(&words.place);
	return status;
}
