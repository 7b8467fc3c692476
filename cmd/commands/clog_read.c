/* Reads records: those that are named, the last ones, and those to come. */
#include "base/error/error.h"
#include "cmd/consume/consume.h"
#include "cmd/search/choice.h"
#include "cmd/search/search.h"
#include "cmd/search/selection.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/reader.h"
#include "cmd/tool/record_text.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TAIL_COUNT 10u /* records that tail begins with where nothing is said */

struct words {
	struct target target;
	struct selection selection;
	const char *merge;
	const char *history, *life;
	char log[SERVICE_LOG_NAME_SIZE]; /* the name of the one log that is read without a search */
	bool as_text;
	bool follow;
	bool kept;
	bool has_read; /* some record */
	bool from_told;
	uint64_t from;
	uint64_t count; /* tail: of the last records to begin with; read: of those to print */
	bool count_told;
	const char *range;
	struct consume_options consume;
};

static int give(struct reader *reader, const struct service_read *read)
{
	struct words *const words = reader->arg;
	const int status = selection_take(&words->selection, words->log, &read->record, read->data);
	words->has_read = true;
	if (status != SELECTION_FULL)
		return status;
	reader->end = reader->offset + 1;
	return CLOG_OK;
}

static int give_joined(struct reader *reader, const void *data, size_t size)
{
	((struct words *)reader->arg)->selection.has_printed = true;
	return output_write(data, size, reader->err);
}

static int flush(struct reader *reader)
{
	return output_flush(reader->err);
}

/* The options that say which records are printed, and how. */
static int take_selecting_option(struct selection *selection, int found, char *const argv[], struct clog_error *err)
{
	switch (found) {
	case OPTION_READ_JSON:
		selection->text = RECORD_TEXT_JSON;
		return CLOG_OK;
	case OPTION_READ_OFFSETS:
		selection->text = RECORD_TEXT_OFFSETS;
		return CLOG_OK;
	case OPTION_READ_LABEL:
		selection->labels = true;
		return CLOG_OK;
	case OPTION_READ_WRITTEN:
		selection->written = true;
		return CLOG_OK;
	case OPTION_READ_WHERE:
		return selection_add_where(selection, optarg, err);
	case OPTION_READ_SINCE:
		selection->has_since = true;
		return numbers_read_when("--since", optarg, &selection->since_ns, err) ? CLOG_OK : CLOG_USAGE;
	case OPTION_READ_UNTIL:
		selection->has_until = true;
		return numbers_read_when("--until", optarg, &selection->until_ns, err) ? CLOG_OK : CLOG_USAGE;
	default:
		return clog_refuse_option(found, argv, err);
	}
}

static int take_option(struct words *words, int found, char *const argv[], struct clog_error *err)
{
	switch (found) {
	case OPTION_READ_TEXT:
		words->as_text = true;
		return CLOG_OK;
	case OPTION_READ_MERGE:
		words->merge = optarg;
		words->selection.names_logs = true;
		return choice_check("--merge", optarg, err);
	case OPTION_READ_FOLLOW:
		words->follow = true;
		return CLOG_OK;
	case OPTION_READ_HISTORY:
		words->history = optarg;
		return CLOG_OK;
	case OPTION_READ_LIFE:
		words->life = optarg;
		return CLOG_OK;
	case OPTION_READ_KEPT:
		words->kept = true;
		return CLOG_OK;
	case OPTION_TAIL_FROM:
		words->from_told = true;
		if (numbers_read(optarg, UINT64_MAX - 1, &words->from))
			return CLOG_OK;
		return clog_correct(
			err, "invalid offset '%s' for --from: expected a number; for a time, use 'clog read --since'",
			optarg);
	case OPTION_READ_COUNT:
	case OPTION_TAIL_COUNT:
		words->count_told = true;
		return numbers_read(optarg, UINT64_MAX - 1, &words->count)
		               ? CLOG_OK
		               : clog_refuse(err, "invalid count '%s' for -n: expected a number of records", optarg);
	case OPTION_READ_READER:
		words->consume.reader = optarg;
		return CLOG_OK;
	case OPTION_READ_EXEC:
		words->consume.command = optarg;
		return optarg[0] != '\0' ? CLOG_OK : clog_refuse(err, "the command for --exec is empty");
	case OPTION_READ_DEAD_LETTER:
		words->consume.dead_letter = optarg;
		return CLOG_OK;
	case OPTION_READ_JOBS:
		return numbers_read(optarg, SERVICE_IN_FLIGHT_MAX, &words->consume.jobs) && words->consume.jobs > 0
		               ? CLOG_OK
		               : clog_refuse(err, "invalid --jobs '%s': expected a number from 1 to %u", optarg,
		                             SERVICE_IN_FLIGHT_MAX);
	case OPTION_READ_ATTEMPTS:
		return numbers_read(optarg, UINT32_MAX, &words->consume.attempts) && words->consume.attempts > 0
		               ? CLOG_OK
		               : clog_refuse(err, "invalid --attempts '%s': expected a number of at least 1", optarg);
	default:
		return take_selecting_option(&words->selection, found, argv, err);
	}
}

/* The operands of read: [LOG] [RANGE]. */
static int take_operands(struct words *words, int count, char *const rest[], struct clog_error *err)
{
	const int logs = count > 0 && !numbers_is_range(rest[0]);
	if (count > logs + 1)
		return clog_correct(
			err, "unexpected argument '%s'; name the log and then one range, as in 'clog read LOG 5..9'",
			rest[logs + 1]);
	if (logs > 0 && strchr(rest[0], '/') != NULL)
		return clog_correct(
			err, "invalid log name '%s'; give the name without a path, or use --reader LOG/NAME", rest[0]);
	words->range = count > logs ? rest[logs] : NULL;
	if (target_take_log(&words->target, logs, rest, err) != CLOG_OK)
		return CLOG_USAGE;
	return words->consume.reader != NULL ? target_name_reader(&words->target, &words->consume.reader, err)
	                                     : CLOG_OK;
}

/* What `read` and `tail` both refuse of --merge, --label, --where and --written. */
static int check_search(const struct words *words, int count, char *const rest[], struct clog_error *err)
{
	const struct selection *const selection = &words->selection;
	if (selection->labels && selection->text != RECORD_TEXT_BYTES)
		return clog_refuse(err, "--label cannot be used with --offsets or --json");
	if (selection->written && words->follow)
		return clog_correct(err,
		                    "--written cannot be used with --follow: a record that was written earlier may "
		                    "arrive at any time, so the output could not be sorted");
	if (words->consume.reader != NULL &&
	    (words->merge != NULL || selection->labels || selection->where_count > 0 || selection->written))
		return clog_refuse(err, "--reader cannot be used with --merge, --label, --where or --written");
	if (words->merge == NULL)
		return CLOG_OK;
	if (words->from_told || (count > 0 && numbers_is_range(rest[0]) && strcmp(rest[0], "0..") != 0))
		return clog_correct(err, "--merge cannot start at an offset, since each log has its own; use "
		                         "'clog read --merge LOGS --since WHEN'");
	if (count > 1 || (count == 1 && !numbers_is_range(rest[0])))
		return clog_correct(err,
		                    "unexpected argument '%.64s'; join the logs with commas and quote patterns, as in "
		                    "--merge 'web*,db'",
		                    rest[count > 1 && numbers_is_range(rest[0])]);
	if (words->target.log_told)
		return clog_refuse(err, "--merge and --log cannot be used together");
	return CLOG_OK;
}

static int take_words(struct words *words, const struct target *target, int argc, char *argv[],
                      enum syntax_command command, struct clog_error *err)
{
	*words = (struct words){.target = *target,
	                        .selection = {.until_ns = UINT64_MAX, .left = UINT64_MAX, .err = err},
	                        .count = TAIL_COUNT};
	optind = 0;
	for (int found; (found = syntax_next(command, argc, argv)) != -1;) {
		const int status = take_option(words, found, argv, err);
		if (status != CLOG_OK)
			return status;
	}
	if (words->as_text && words->selection.text != RECORD_TEXT_JSON)
		return clog_refuse(err, "--text needs --json");
	if (words->as_text)
		words->selection.text = RECORD_TEXT_JSON_TEXT;
	if (check_search(words, argc - optind, argv + optind, err) != CLOG_OK)
		return CLOG_USAGE;
	return command == COMMAND_READ ? take_operands(words, argc - optind, argv + optind, err)
	                               : target_take_log(&words->target, argc - optind, argv + optind, err);
}

/* Reads N, N..M (both are meant) or N.. (to the end as it is now: *end is READER_END). */
static bool read_range(const char *text, uint64_t *first, uint64_t *end)
{
	const char *const dots = strstr(text, "..");
	char *const copy = strdup(text);
	if (copy == NULL)
		return false;
	copy[dots != NULL ? (size_t)(dots - text) : strlen(text)] = '\0';
	bool right = numbers_read(copy, UINT64_MAX - 2, first);
	*end = *first;
	if (right && dots != NULL && dots[2] != '\0')
		right = numbers_read(dots + 2, UINT64_MAX - 2, end) && *end >= *first;
	*end = dots != NULL && dots[2] == '\0' ? READER_END : *end + 1;
	free(copy);
	return right;
}

/* As remote_open. */
static int open_log(struct remote *remote, const struct target *target, struct clog_error *err)
{
	int status = remote_open(remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = remote_check_log(remote, err);
	if (status == CLOG_OK)
		topics_hint(remote, target, TOPICS_READ);
	else
		remote_close(remote);
	return status;
}

/* Whether the selection prints each record that is read, in that order. */
static bool prints_all(const struct selection *selection)
{
	return selection->where_count == 0 && !selection->written;
}

static int print_range(struct remote *remote, struct words *words, uint64_t first, uint64_t end, struct clog_error *err)
{
	static struct reader reader; /* large */
	const struct selection *const selection = &words->selection;
	const struct service_log log = remote_log(remote);
	memcpy(words->log, log.name, strlen(log.name) + 1);
	reader = (struct reader){.offset = first, .end = end, .give = give, .pause = flush, .arg = words, .err = err};
	if (selection_is_plain(selection))
		reader.give_joined = give_joined;
	output_watch(&remote->loop);
	const int status = reader_run(&reader, remote);
	output_unwatch();
	return status;
}

/* Gives the search its place: that of --history, or else the default, where the other options allow one. */
static int take_place(const struct words *words, struct search *search, struct clog_error *err)
{
	const bool excludes = words->kept || words->consume.reader != NULL;
	const char *const place = words->history != NULL || excludes ? words->history : words->target.history;
	search->place = place != NULL && strcmp(place, "none") != 0 ? place : NULL;
	search->is_default_place = words->history == NULL && words->life == NULL;
	search->life = words->life;
	if (excludes && (search->place != NULL || words->life != NULL))
		return clog_refuse(err, "--history cannot be used with --kept or --reader, which see only the cluster");
	if (words->life != NULL && search->place == NULL)
		return clog_refuse(err, "--life needs --history PLACE");
	return CLOG_OK;
}

static int check_read(const struct words *words, struct clog_error *err)
{
	const struct consume_options *const consume = &words->consume;
	if (consume->command != NULL && consume->reader == NULL)
		return clog_correct(err, "--exec needs --reader LOG/NAME; 'clog reader list --all' shows the readers");
	if (consume->command != NULL && words->selection.text != RECORD_TEXT_BYTES)
		return clog_refuse(err, "--exec cannot be used with --offsets or --json");
	if (consume->command == NULL && (consume->jobs != 0 || consume->attempts != 0 || consume->dead_letter != NULL))
		return clog_refuse(err, "--jobs, --attempts and --dead-letter need --exec");
	if (consume->command != NULL && words->count_told)
		return clog_refuse(err, "--exec and -n cannot be used together");
	if (words->selection.has_until && (words->follow || consume->reader != NULL))
		return clog_refuse(err, "--until cannot be used with --follow or --reader");
	if (words->kept && consume->reader != NULL)
		return clog_refuse(err, "--reader and --kept cannot be used together: named readers cannot read the "
		                        "compacted part of a log");
	if (words->selection.has_until && words->selection.has_since &&
	    words->selection.until_ns < words->selection.since_ns)
		return clog_refuse(err, "the --until time is earlier than the --since time");
	const char *const log = words->target.log;
	const int beginnings = (words->range != NULL) + words->selection.has_since + (consume->reader != NULL);
	if (beginnings > 1)
		return clog_refuse(err, "specify only one starting point: OFFSET, --since or --reader");
	const bool lacks_start = beginnings == 0 && !words->selection.has_until && !words->count_told && !words->kept;
	if (lacks_start && words->merge != NULL)
		return clog_correct(err, "missing --since; to read everything, add 0.. to the command");
	if (lacks_start)
		return clog_correct(err,
		                    "missing OFFSET, --since or --reader; to read everything, run 'clog read %s%s0..', "
		                    "or give a range such as 5..9%s",
		                    log != NULL ? log : "", log != NULL ? " " : "", clog_same_server);
	return CLOG_OK;
}

static int read_by_reader(const struct target *target, const struct words *words, struct clog_error *err)
{
	struct consume_options options = words->consume;
	options.text = words->selection.text;
	options.follow = words->follow;
	options.count = words->count_told ? words->count : UINT64_MAX;
	if (options.dead_letter != NULL && options.attempts == 0)
		options.attempts = CONSUME_ATTEMPTS;
	return consume_run(target, &options, err);
}

/* Lowers *end to leave out the records appended after a time. */
static int end_at_time(struct remote *remote, uint64_t time_ns, uint64_t *end, struct clog_error *err)
{
	uint64_t later = *end;
	const int status = remote_seek(remote, time_ns + 1, &later, err);
	*end = later < *end ? later : *end;
	return status;
}

/* Narrows a range of offsets to the times of --since and --until, and warns if a trim may have cut it. */
static int find_times(struct remote *remote, const struct selection *selection, uint64_t *first, uint64_t *end,
                      struct clog_error *err)
{
	int status = selection->has_since ? remote_seek(remote, selection->since_ns, first, err) : CLOG_OK;
	if (status == CLOG_OK && selection->has_until && !selection->written)
		status = end_at_time(remote, selection->until_ns, end, err);
	const struct service_log log = remote_log(remote);
	if (status == CLOG_OK && (selection->has_since || (selection->has_until && *end <= *first)))
		remote_warn_of_cut(&log, remote->kept, selection->since_ns, *first);
	return status;
}

/* Reads one log by offsets. */
static int read_log(struct words *words, uint64_t first, uint64_t end, struct clog_error *err)
{
	struct remote remote;
	struct selection *const selection = &words->selection;
	const struct target *const target = &words->target;
	const struct service_read seeks[] = {{.kind = SERVICE_SEEK, .time_ns = selection->since_ns},
	                                     {.kind = SERVICE_SEEK, .time_ns = selection->until_ns + 1}};
	words->target.early = (struct early_plan){
		.end = end == READER_END,
		.reads = {selection->has_since ? seeks : NULL, selection->has_until ? seeks + 1 : NULL}};
	int status = open_log(&remote, target, err);
	if (status != CLOG_OK)
		return status;
	const bool single = words->range != NULL && end == first + 1;
	if (end == READER_END)
		end = remote_end(&remote, target);
	const struct service_log log = remote_log(&remote);
	remote.kept = words->kept && (log.compact || log.compacted > 0); /* an older server would refuse it */
	if (words->range == NULL)
		first = remote.kept ? service_log_start(&log) : log.first_offset;
	status = find_times(&remote, selection, &first, &end, err);
	if (prints_all(selection) && !remote.kept && first < end && end - first > selection->left)
		end = first + selection->left;
	if (status == CLOG_OK && (first < end || words->follow) && selection->left > 0)
		status = print_range(&remote, words, first, words->follow ? READER_END : end, err);
	if (status == CLOG_OK && remote.kept && single && first < end && !words->has_read && words->count > 0)
		status = clog_fail(err, -ESTALE, "record %" PRIu64 " was dropped by compaction", first);
	remote_close(&remote);
	return selection_end(selection, status);
}

int clog_read(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words;
	uint64_t first = 0, end = READER_END;
	if (take_words(&words, target, argc, argv, COMMAND_READ, err) != CLOG_OK || check_read(&words, err) != CLOG_OK)
		return CLOG_USAGE;
	struct search search = {.logs = words.merge, .kept = words.kept, .follow = words.follow};
	if (take_place(&words, &search, err) != CLOG_OK)
		return CLOG_USAGE;
	if (words.consume.reader != NULL)
		return read_by_reader(&words.target, &words, err);
	if (words.range != NULL && !read_range(words.range, &first, &end))
		return clog_refuse(err, "invalid offset or range '%s': expected a form like 5, 5..10 or 5..",
		                   words.range);
	if (words.follow && end != READER_END)
		return clog_refuse(err, "--follow needs an open-ended range, such as 5..");
	if (words.count_told)
		words.selection.left = words.count;
	search.has_range = words.merge == NULL && words.range != NULL;
	search.first = first;
	search.end = end;
	if (words.merge != NULL || search.place != NULL || (words.range == NULL && !prints_all(&words.selection)))
		return search_logs(&search, &words.target, &words.selection, err);
	return read_log(&words, first, end, err);
}

int clog_tail(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words;
	struct remote remote;
	int status = take_words(&words, target, argc, argv, COMMAND_TAIL, err);
	target = &words.target;
	words.target.early.end = words.merge == NULL;
	if (status == CLOG_OK && words.from_told && words.count_told)
		return clog_refuse(err, "--from and -n cannot be used together");
	if (status == CLOG_OK && words.selection.written)
		return clog_correct(err, "--written needs a range of time; use 'clog read --since 10m --written'");
	const struct search search = {
		.logs = words.merge, .follow = words.follow, .is_tail = true, .tail_count = words.count};
	if (status == CLOG_OK && (words.merge != NULL || (!words.from_told && !prints_all(&words.selection))))
		return search_logs(&search, target, &words.selection, err);
	if (status == CLOG_OK)
		status = open_log(&remote, target, err);
	if (status != CLOG_OK)
		return status;
	const uint64_t end = remote_end(&remote, target);
	uint64_t first = words.from;
	if (!words.from_told)
		first = end > words.count ? end - words.count : 0;
	const struct service_log log = remote_log(&remote);
	if (first < log.first_offset) {
		if (words.from_told)
			fprintf(stderr,
			        "clog: --from %" PRIu64 ": the records before offset %" PRIu64
			        " were trimmed, so the output starts there\n",
			        first, log.first_offset);
		first = log.first_offset;
	}
	if (first < end || words.follow)
		status = print_range(&remote, &words, first, words.follow ? READER_END : end, err);
	remote_close(&remote);
	return selection_end(&words.selection, status);
}
