/* Appends what a file or stdin has: as one record, or each line as one (append_lines.c). */
#include "base/clock/clock.h"
#include "base/error/error.h"
#include "cmd/append/append_whole.h"
#include "cmd/options/init.h"
#include "cmd/options/stop.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/input.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TEXT_ADVICE "name one existing file, or pass text on stdin: echo TEXT | clog append --log %s"

struct words {
	bool lines;
	struct append_lines_options options; /* `at` also applies to a single record */
	const char *path;
	const char *id;                   /* NULL: none */
	const char *time_text, *due_text; /* the arguments of --time and --due, or NULL */
	char due[SERVICE_DUE_SIZE]; /* the value of its header; empty: no --due */
	struct service_attributes attributes;
};

static struct service_bytes bytes_of(const char *text)
{
	return (struct service_bytes){text, (uint32_t)strlen(text)};
}

/* NAME=VALUE, or NAME for a null value. */
static int take_header(struct service_attributes *attributes, const char *text, struct clog_error *err)
{
	const struct service_bytes name = {text, (uint32_t)strcspn(text, "=")};
	const struct service_bytes value = text[name.size] == '=' ? bytes_of(text + name.size + 1)
	                                                          : (struct service_bytes){0};
	return service_attributes_add(attributes, name, value) == 0
	               ? CLOG_OK
	               : clog_refuse(err, "%s", refusal_of(-E2BIG)->sentence);
}

static int take_due(struct words *words, const char *text, struct clog_error *err)
{
	struct service_due due;
	struct clog_error cause;
	if (service_due_parse(&due, text, strlen(text), clock_ns(CLOCK_REALTIME), &cause) != 0)
		return clog_refuse(err, "invalid --due '%s': %s", text, cause.text);
	if (due.absolute && service_when_is_utc_date(text))
		numbers_warn_of_utc("--due", text, due.ns);
	service_due_text(&due, words->due);
	return CLOG_OK;
}

/* Warns if the valid header clog.due names no zone. Unlike --due, it means UTC even with a time such as 09:00. */
static void warn_of_header(const struct service_attributes *attributes)
{
	const char *const text = service_due_header(attributes)->value.data; /* an argument, so it ends with a NUL */
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	struct service_due due;
	struct service_due local;
	if (service_due_read(&due, attributes, now_ns, NULL) == 1 && due.absolute &&
	    service_due_parse(&local, text, strlen(text), now_ns, NULL) == 0 &&
	    (local.ns != due.ns || service_when_is_utc_date(text)))
		numbers_warn_of_utc("--header " SERVICE_DUE_HEADER, text, due.ns);
}

/* Adds the header of --due, and checks one that --header has given. */
static int finish_due(struct words *words, struct clog_error *err)
{
	struct service_due due;
	struct clog_error cause;
	const int found = service_due_read(&due, &words->attributes, clock_ns(CLOCK_REALTIME), &cause);
	if (found != 0 && words->due[0] != '\0')
		return clog_refuse(err, "--due cannot be used together with --header " SERVICE_DUE_HEADER);
	if (found < 0)
		return clog_refuse(err, "--header " SERVICE_DUE_HEADER ": %s", cause.text);
	if (found > 0)
		warn_of_header(&words->attributes);
	if (words->due[0] != '\0' &&
	    service_attributes_add(&words->attributes, bytes_of(SERVICE_DUE_HEADER), bytes_of(words->due)) != 0)
		return clog_refuse(err, "%s", refusal_of(-E2BIG)->sentence);
	return CLOG_OK;
}

static int take_option(struct words *words, int found, char *argv[], struct clog_error *err)
{
	switch (found) {
	case OPTION_APPEND_JSON:
	case OPTION_APPEND_LINES:
		words->lines = true;
		words->options.json = words->options.json || found == OPTION_APPEND_JSON;
		return CLOG_OK;
	case OPTION_APPEND_SPLIT:
		words->options.cuts = true;
		return CLOG_OK;
	case OPTION_APPEND_END_LINES:
		words->options.ends_lines = true;
		return CLOG_OK;
	case OPTION_APPEND_WAIT:
		words->options.waits = true;
		return CLOG_OK;
	case OPTION_APPEND_AT:
		return numbers_read(optarg, UINT64_MAX - 1, &words->options.at)
		               ? CLOG_OK
		               : clog_correct(
					 err,
					 "invalid offset '%s' for --at: expected a number; to delay a job, use --due",
					 optarg);
	case OPTION_APPEND_KEY:
		words->attributes.key = bytes_of(optarg);
		return CLOG_OK;
	case OPTION_APPEND_HEADER:
		return take_header(&words->attributes, optarg, err);
	case OPTION_APPEND_ID:
		words->id = optarg;
		return service_id_fits(strlen(optarg)) ? CLOG_OK : clog_refuse(err, SERVICE_ID_INVALID);
	case OPTION_APPEND_TIME:
		words->time_text = optarg;
		return numbers_read_when("--time", optarg, &words->attributes.time_ns, err) ? CLOG_OK : CLOG_USAGE;
	case OPTION_APPEND_DUE:
		words->due_text = optarg;
		return take_due(words, optarg, err);
	case OPTION_APPEND_NULL:
		words->attributes.null = true;
		return CLOG_OK;
	default:
		return clog_refuse_option(found, argv, err);
	}
}

static int take_words(struct words *words, const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	*words = (struct words){.options.at = SERVICE_ANYWHERE};
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_APPEND, argc, argv)) != -1;) {
		const int status = take_option(words, found, argv, err);
		if (status != CLOG_OK)
			return status;
	}
	if (argc - optind > 1 && (access(argv[optind], F_OK) == 0 || strcmp(argv[optind], "-") == 0))
		return clog_correct(err,
		                    "unexpected argument '%s'; append one file at a time, and name the log with --log",
		                    argv[optind + 1]);
	if (argc - optind > 1) { /* the first word is not a file, so it may be meant as the log or as text */
		struct clog_error cause;
		clog_refuse_log(argv[optind], &cause);
		const bool is_text = target->log_told ||
		                     service_log_name_flaw(argv[optind], strlen(argv[optind])) != NULL;
		return is_text ? clog_correct(err, "unexpected argument '%s'; " TEXT_ADVICE, argv[optind],
		                              target->log_told ? target->log : "LOG")
		               : clog_correct(err, "%s; " TEXT_ADVICE, cause.text, "LOG");
	}
	words->path = optind < argc ? argv[optind] : NULL;
	if (finish_due(words, err) != CLOG_OK)
		return CLOG_USAGE;
	const int attributes_size = service_attributes_size(&words->attributes);
	if (attributes_size < 0)
		return clog_refuse(err, "%s", refusal_of(-E2BIG)->sentence);
	if (words->options.json && attributes_size > 0)
		return clog_refuse(err, "--json cannot be used with --key, --header, --time, --due or --null: these "
		                        "values are read from each JSON line");
	if ((words->options.cuts || words->options.ends_lines) && (!words->lines || words->options.json))
		return clog_refuse(err, "%s needs --lines and cannot be used with --json",
		                   words->options.cuts ? "--split" : "--end-lines");
	if (words->options.waits && !words->lines)
		return clog_refuse(err, "--wait needs --lines or --json");
	if (words->id != NULL && (words->options.at != SERVICE_ANYWHERE || words->options.waits || words->options.cuts))
		return clog_refuse(err, "--id cannot be used with --at, --wait or --split");
	if (words->attributes.null && (words->lines || words->path != NULL))
		return clog_refuse(
			err, "--null cannot be used with --lines or a file: it appends one record without a value");
	return CLOG_OK;
}

/* Returns the option whose argument meant another time one window ago, or NULL. The first try may have been then, so
 * this one would have other attributes, and be appended again. */
static const char *moving_option(const struct words *words, uint64_t window_ms)
{
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME), then_ns = now_ns - window_ms * 1000000;
	const char *const time = words->time_text, *const due = words->due_text;
	struct service_due due_then;
	char text[SERVICE_DUE_SIZE];
	uint64_t time_then_ns;
	if (time != NULL && service_parse_when(time, strlen(time), then_ns, &time_then_ns, NULL) == 0 &&
	    time_then_ns != words->attributes.time_ns)
		return "--time";
	if (due != NULL && service_due_parse(&due_then, due, strlen(due), then_ns, NULL) == 0 &&
	    strcmp(service_due_text(&due_then, text), words->due) != 0)
		return "--due";
	return NULL;
}

static int append_batch(struct remote *remote, const struct words *words, const struct service_batch *batch,
                        struct clog_error *err)
{
	const struct service_id id = {.text = bytes_of(words->id != NULL ? words->id : "")};
	const struct service_target to = {.expected = words->options.at, .id = words->id != NULL ? &id : NULL};
	struct service_state state;
	struct service_append append;
	service_state(remote->service, &state);
	const char *const moving = to.id != NULL && state.id_window_ms != 0 ? moving_option(words, state.id_window_ms)
	                                                                    : NULL;
	if (moving != NULL)
		return clog_refuse(
			err, "with --id, %s needs a date: a repeat would mean another time, and be appended again",
			moving);
	const int status = remote_append_batch(remote, to, batch, &append);
	if (status == -EMSGSIZE && words->lines)
		return clog_fail(err, status, "nothing was appended: " APPEND_WHOLE_TOO_LARGE);
	const char *const unknown = to.id != NULL ? "the outcome is unknown (it is safe to repeat the command now)"
	                                          : "the outcome is unknown (the record may still appear in the log)";
	if (status != 0)
		return append_lines_fail(remote, status, to.expected,
		                         service_unknown(status) ? unknown : "nothing was appended", err);
	if (append.repeated)
		clog_say(&(struct clog_error){.text = "repeated: the log already has this append; nothing was added"});
	if (words->lines)
		output_print(err, "%" PRIu64 " %" PRIu32 "\n", append.first_offset, batch->count);
	else
		output_print(err, "%" PRIu64 "\n", append.first_offset);
	return output_flush(err);
}

static int read_record(const struct words *words, struct input *input, struct service_builder *builder,
                       struct clog_error *err)
{
	char *const data = malloc(SERVICE_RECORD_SIZE_MAX);
	if (data == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	const ssize_t size = words->attributes.null ? 0 : input_read_all(input, data, SERVICE_RECORD_SIZE_MAX, err);
	int status = CLOG_FAILED;
	if (size == 0 && !words->attributes.null)
		clog_error_set(err, -EINVAL, APPEND_WHOLE_EMPTY, input->name);
	else if (size > (ssize_t)SERVICE_RECORD_SIZE_MAX)
		clog_error_set(err, -EMSGSIZE,
		               "nothing was appended: %s is too large for one record (at most %u bytes); to append "
		               "each line as a record, use --lines",
		               input->name, SERVICE_RECORD_SIZE_MAX);
	else if (size >= 0 && service_builder_add(builder, data, (size_t)size, &words->attributes) != 0)
		clog_error_set(err, -ENOMEM, "out of memory");
	else if (size >= 0)
		status = CLOG_OK;
	free(data);
	return status;
}

/* Reads the whole input, and appends it as one batch: one record, or with an id all its lines. */
static int append_at_once(const struct target *target, const struct words *words, struct input *input,
                          struct clog_error *err)
{
	struct service_builder builder = {0};
	struct remote remote;
	int status = words->lines ? append_whole_read(input, &words->options, &builder, err)
	                          : read_record(words, input, &builder, err);
	if (status == CLOG_OK)
		status = remote_open(&remote, target, 1, err);
	if (status == CLOG_OK) {
		status = append_batch(&remote, words, &builder.batch, err);
		remote_close(&remote);
	}
	service_builder_finish(&builder);
	return status;
}

/* The argument names no file, so it may be meant as the log or as the record. */
static void explain_path(const struct target *target, const char *path, struct clog_error *err)
{
	struct clog_error hint = {0};
	if (!target->log_told && strchr(path, '.') == NULL && service_log_name_flaw(path, strlen(path)) == NULL)
		clog_error_set(&hint, 0, " (did you mean --log %s?)", path);
	clog_error_set(err, err->code, "%.200s: %s%s; " TEXT_ADVICE, path, strerror(-err->code), hint.text,
	               target->log != NULL ? target->log : "LOG");
}

int clog_append(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words;
	struct input input;
	int status = take_words(&words, target, argc, argv, err);
	if (status == CLOG_OK)
		status = input_open(&input, words.path, err);
	if (status == CLOG_FAILED && (err->code == -ENOENT || err->code == -ENAMETOOLONG))
		explain_path(target, words.path, err);
	if (status != CLOG_OK)
		return status;
	struct target appending = *target;
	appending.early.session = words.id == NULL;
	appending.waits = words.options.waits;
	target = &appending;
	words.options.attributes = service_attributes_size(&words.attributes) == 0 ? NULL : &words.attributes;
	if (!words.lines || words.id != NULL) {
		status = append_at_once(target, &words, &input, err);
		input_close(&input);
		return status;
	}
	struct remote remote;
	status = remote_open(&remote, target, 1, err);
	if (status == CLOG_OK) {
		status = append_lines(&remote, &input, &words.options, err);
		input_close(&input);
		remote_close(&remote);
	}
	if (stop_signal != 0) {
		if (status != CLOG_OK)
			clog_say(err);
		init_die(stop_signal);
	}
	return status;
}
