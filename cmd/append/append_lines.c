#include "cmd/append/append_lines.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "client/client.h"
#include "cmd/options/stop.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/input.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "service/record_json/record_json.h"
#include "service/text/printable.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A line of the longest, and one byte more, by which it is known that a line is longer. In JSON a byte of text takes up to
 * six, and a line says more. */
#define BUFFER_SIZE (2u << 20)
#define JSON_BUFFER_SIZE (7u << 20)
#define JSON_HINT "--json expects the output of 'clog read --json'; to append your own JSON unchanged, use --lines"
/* What a message has for each record besides its bytes, at most: a batch of several has to fit in one. */
#define RECORD_OVERHEAD_SIZE 10u
/* A batch from JSON takes no more records once it has so many bytes: the largest record still fits in a message. */
#define JSON_BATCH_SIZE (900u << 10)

#define FLIGHTS_MAX 8u /* batches under way */
#define NOTICE_MS 3000U /* without an answer, after which --wait says that it waits; most elections are shorter */
#define STOP_MS 3000U   /* the deadline of a batch after a signal */

struct flight {
	struct service_append append; /* first */
	uint32_t count;               /* its records */
	bool is_piece;                /* it is one record that does not end its line */
};

struct lines {
	struct remote *remote;
	struct input *input;
	uint64_t expected; /* offset of the first batch that is not appended yet; SERVICE_ANYWHERE: any */
	struct append_lines_options options;
	struct service_patience patience;            /* of the batches */
	uint64_t progress_ms;                        /* when the oldest batch under way became the oldest */
	bool said_waiting;                           /* for that batch */
	bool is_interrupted;                         /* a signal has ended the input */
	struct service_builder builder;              /* the batch, unless it is of plain lines */
	struct clog_error *err;
	struct flight flights[FLIGHTS_MAX]; /* by their numbers, which are also the order of their answers */
	uint64_t sent, answered;            /* batches so far */
	uint32_t count;               /* records under way */
	bool is_piece;                /* of the batch that was gathered last, as in struct flight */
	bool has_failed;              /* a batch that was sent has */
	uint64_t line_count;          /* lines that were appended */
	uint32_t unknown_count;       /* lines behind them that may have been */
	uint64_t run_first, run_count;
	int status;           /* of the exit */
	int failure;          /* of the batch that was not appended; 0: none */
	bool at_end;          /* of the input */
	bool too_long;        /* the next line is */
	bool wrong;           /* the next line is no record in JSON: err says why */
	uint64_t blank_count; /* lines without anything, which JSON may have between records */
	bool waiting_room;    /* for room in the service's queue */
	bool warned;          /* of a line in JSON */
	bool sniffed;         /* the first bytes of the input were checked */
	bool over;
	size_t size; /* bytes in data */
	size_t capacity; /* of it, that is used */
	char data[JSON_BUFFER_SIZE];
	uint32_t sizes[APPEND_LINES_COUNT_MAX];
};

static void advance(void *arg);

static void print_run(struct lines *lines)
{
	if (lines->run_count == 0)
		return;
	if (lines->status == CLOG_OK)
		lines->status = output_print(lines->err, "%" PRIu64 " %" PRIu64 "\n", lines->run_first,
		                             lines->run_count);
	if (lines->status == CLOG_OK)
		lines->status = output_flush(lines->err);
	lines->run_count = 0;
}

static void begin_wait(struct lines *lines)
{
	lines->progress_ms = uv_now(&lines->remote->loop);
	lines->said_waiting = false;
}

/* Says once for each outage that it waits, and why. */
static void report_wait(struct lines *lines)
{
	struct service_state state;
	struct clog_error notice;
	if (lines->count == 0 || lines->said_waiting || lines->is_interrupted ||
	    uv_now(&lines->remote->loop) < lines->progress_ms + NOTICE_MS)
		return;
	service_state(lines->remote->service, &state);
	clog_error_set(&notice, 0, "waiting to append line %" PRIu64 " of %.80s: %s",
	               lines->line_count + lines->blank_count + 1, lines->input->name,
	               state.leader == 0 && state.no_server == NULL ? "the cluster has no leader"
	                                                            : client_sentence(lines->remote->clients[0]));
	clog_say(&notice);
	lines->said_waiting = true;
}

static void take_answer(struct service_append *append, void *arg)
{
	struct lines *const lines = arg;
	const struct flight *const flight = (const struct flight *)append;
	const uint32_t count = flight->count;
	lines->count -= count;
	lines->answered++;
	begin_wait(lines);
	if (append->status != 0 && !lines->has_failed) {
		lines->failure = append->status;
		lines->has_failed = true;
	}
	lines->unknown_count += service_unknown(append->status) ? count : 0;
	if (append->status == 0) {
		if (lines->run_count > 0 && lines->run_first + lines->run_count != append->first_offset)
			print_run(lines);
		if (lines->run_count == 0)
			lines->run_first = append->first_offset;
		lines->run_count += count;
		lines->line_count += flight->is_piece ? 0 : count;
		if (lines->expected != SERVICE_ANYWHERE)
			lines->expected += count;
	}
	advance(lines);
}

/* Takes bytes away from the front. */
static void drop(struct lines *lines, size_t used)
{
	lines->size -= used;
	memmove(lines->data, lines->data + used, lines->size);
}

/* Adds a piece of a split line to the builder, with a newline. That borrows the first byte of the next piece. */
static int add_ended_piece(struct lines *lines, char *piece, size_t size)
{
	const char next = piece[size];
	piece[size] = '\n';
	const int rc = service_builder_add(&lines->builder, piece, size + 1, lines->options.attributes);
	piece[size] = next;
	return rc;
}

/* Finds the lines that make the next batch. Gives their bytes. */
static size_t gather(struct lines *lines, uint32_t *count)
{
	const struct service_attributes *const attributes = lines->options.attributes;
	const size_t attributes_size = attributes != NULL ? (size_t)service_attributes_size(attributes) : 0;
	size_t used = 0, cost = 0;
	*count = 0;
	while (used < lines->size && *count < APPEND_LINES_COUNT_MAX) {
		char *const line = lines->data + used;
		const char *const newline = memchr(line, '\n', lines->size - used);
		size_t size = newline != NULL ? (size_t)(newline - line) + 1 : lines->size - used;
		const bool is_cut = lines->options.cuts && size > SERVICE_RECORD_SIZE_MAX;
		if (is_cut)
			size = service_character_border(line, SERVICE_RECORD_SIZE_MAX - lines->options.ends_lines);
		else if (newline == NULL && !lines->at_end)
			break;
		cost += size + attributes_size + RECORD_OVERHEAD_SIZE;
		if (size > SERVICE_RECORD_SIZE_MAX || (*count > 0 && cost > SERVICE_RECORD_SIZE_MAX))
			break;
		if (is_cut && lines->options.ends_lines) /* it fills the batch */
			lines->failure = add_ended_piece(lines, line, size);
		else if (attributes != NULL)
			lines->failure = service_builder_add(&lines->builder, line, size, attributes);
		if (lines->failure != 0)
			break;
		lines->sizes[(*count)++] = (uint32_t)size;
		lines->is_piece = is_cut;
		used += size;
	}
	lines->too_long = *count == 0 && lines->size > SERVICE_RECORD_SIZE_MAX;
	return used;
}

/* Whether there is a whole line at a place; gives its size. */
static bool find_line(const struct lines *lines, size_t at, size_t *size)
{
	const char *const newline = memchr(lines->data + at, '\n', lines->size - at);
	*size = newline != NULL ? (size_t)(newline - lines->data) + 1 - at : lines->size - at;
	return newline != NULL || (lines->at_end && *size > 0);
}

static bool is_blank(const char *line, size_t size)
{
	while (size > 0 && isspace((unsigned char)line[size - 1]))
		size--;
	return size == record_json_mark_size(line, size);
}

static void skip_blanks(struct lines *lines)
{
	size_t size;
	while (find_line(lines, 0, &size) && is_blank(lines->data, size)) {
		drop(lines, size);
		lines->blank_count++;
	}
}

/* The same of lines in JSON. */
static size_t gather_json(struct lines *lines, uint32_t *count)
{
	struct service_builder *const builder = &lines->builder;
	size_t used = 0, size = 0;
	*count = 0;
	skip_blanks(lines);
	while (*count < APPEND_LINES_COUNT_MAX && find_line(lines, used, &size)) {
		const char *const line = lines->data + used;
		if (is_blank(line, size) ||
		    builder->data.size + builder->attributes.size + (size_t)*count * RECORD_OVERHEAD_SIZE >=
		            JSON_BATCH_SIZE)
			break;
		struct clog_error err = {0};
		const int rc = record_json_read_line(RECORD_JSON_LENIENT, line, size, builder, &err);
		if (rc != 0 && *count == 0) {
			lines->too_long = rc == -EMSGSIZE;
			lines->wrong = !lines->too_long;
			*lines->err = err;
		}
		if (rc != 0)
			break;
		if (err.text[0] != '\0' && !lines->warned) {
			struct clog_error warning;
			clog_error_set(&warning, 0, "%.200s: line %" PRIu64 ": %s. " JSON_HINT, lines->input->name,
			               lines->line_count + lines->count + lines->blank_count + *count + 1, err.text);
			clog_say(&warning);
			lines->warned = true;
		}
		++*count;
		used += size;
	}
	lines->too_long = lines->too_long || (*count == 0 && lines->size == lines->capacity && !lines->wrong);
	return used;
}

/* Sends a batch of the lines that are there. False when there is none, or no room for it yet. */
static bool send_batch(struct lines *lines)
{
	uint32_t count;
	service_builder_clear(&lines->builder);
	const size_t used = lines->options.json ? gather_json(lines, &count) : gather(lines, &count);
	if (count == 0 || lines->failure != 0)
		return false;
	uv_update_time(&lines->remote->loop);
	const struct service_batch plain = {.data = lines->data, .sizes = lines->sizes, .count = count};
	const struct service_batch *const batch = lines->builder.batch.count > 0 ? &lines->builder.batch : &plain;
	const struct service_target to = {.log = lines->remote->log,
	                                  .expected = lines->count > 0 ? SERVICE_AFTER_PREVIOUS : lines->expected,
	                                  .patience = lines->options.waits ? &lines->patience : NULL};
	struct flight *const flight = &lines->flights[lines->sent % FLIGHTS_MAX];
	*flight = (struct flight){.count = count, .is_piece = lines->is_piece};
	const int rc = service_append_to(lines->remote->service, &flight->append, &to, batch, take_answer, lines);
	if (rc == -EAGAIN) {
		lines->waiting_room = true;
		service_ready(lines->remote->service, advance, lines);
		return false;
	}
	lines->failure = rc;
	if (rc != 0)
		return false;
	if (lines->count == 0 && lines->options.waits) {
		begin_wait(lines);
		static const struct clog_error silence = {-EHOSTUNREACH, "no answer from the cluster"};
		client_recall(lines->remote->clients[0], &silence); /* forget an earlier outage */
	}
	lines->count += count;
	lines->sent++;
	drop(lines, used);
	return true;
}

void append_lines_warn_of_format(const struct input *input, const char *data, size_t size)
{
	const char *const format = parse_compression(data, size);
	struct clog_error warning;
	if (format != NULL)
		clog_error_set(
			&warning, 0,
			"%.200s looks like %s data, so the appended records will be unreadable; decompress it first",
			input->name, format);
	else if (parse_is_utf16(data, size))
		clog_error_set(&warning, 0,
		               "%.200s looks like UTF-16, so the appended records will be unreadable; convert it to "
		               "UTF-8 first",
		               input->name);
	else
		return;
	clog_say(&warning);
}

/* Reads what there is. False when there is nothing yet, or nothing more. */
static bool read_more(struct lines *lines)
{
	if (lines->at_end || lines->size == lines->capacity)
		return false;
	if (input_await(lines->input, &lines->remote->loop, advance, lines))
		return false;
	const ssize_t got = input_read(lines->input, lines->data + lines->size, lines->capacity - lines->size,
	                               lines->err);
	if (got < 0)
		lines->status = CLOG_FAILED;
	lines->at_end = got <= 0;
	lines->size += got > 0 ? (size_t)got : 0;
	if (!lines->sniffed)
		append_lines_warn_of_format(lines->input, lines->data, lines->size);
	lines->sniffed = true;
	if (got == 0 && lines->options.ends_lines && lines->size > 0 && lines->data[lines->size - 1] != '\n')
		lines->data[lines->size++] = '\n';
	return true;
}

/* After a signal, ends the input at the last whole line that has arrived, and ends the wait. */
static void interrupt(struct lines *lines)
{
	lines->patience.timeout_ms = STOP_MS;
	lines->is_interrupted = true;
	if (lines->at_end)
		return;
	while (read_more(lines))
		continue;
	const char *const newline = memrchr(lines->data, '\n', lines->size);
	lines->size = newline != NULL ? (size_t)(newline - lines->data) + 1 : 0;
	lines->at_end = true;
}

static bool stopped(const struct lines *lines)
{
	return lines->failure != 0 || lines->status != CLOG_OK || lines->too_long || lines->wrong;
}

/* Beside other batches, only one that cannot grow any more is worth sending. */
static bool may_send(const struct lines *lines)
{
	if (lines->count == 0)
		return true;
	return (lines->at_end || lines->size >= lines->capacity / 2) && lines->sent - lines->answered < FLIGHTS_MAX &&
	       client_can_chain(lines->remote->clients[0]);
}

/* Called when something has come about: an answer, input, room. */
static void advance(void *arg)
{
	struct lines *const lines = arg;
	if (lines->waiting_room && !service_awaits_room(lines->remote->service))
		lines->waiting_room = false;
	if (stop_signal != 0 && !lines->is_interrupted)
		interrupt(lines);
	bool more = true;
	while (more && !stopped(lines)) {
		const bool sent = may_send(lines) && !lines->waiting_room && send_batch(lines);
		more = sent || (!stopped(lines) && read_more(lines));
	}
	lines->over = lines->count == 0 && (stopped(lines) || (lines->at_end && lines->size == 0));
}

int append_lines_fail(const struct remote *remote, int status, uint64_t expected, const char *what,
                      struct clog_error *err)
{
	if (status == -EEXIST || status == -ENXIO) {
		clog_error_set(err, status, "%s: %s %" PRIu64, what,
		               status == -EEXIST ? "a record already exists at offset" : "the log ends before offset",
		               expected);
		err->refusal = refusal_of(status)->refusal;
		return CLOG_FAILED;
	}
	if (status == -ENODATA) {
		clog_error_set(err, status,
		               "%s: the log is compacted, so every record needs a key; use --key KEY or 'clog key "
		               "put', or --json with a key on each line",
		               what);
		return CLOG_FAILED;
	}
	return remote_fail(remote, status, what, err);
}

static int conclude(struct lines *lines)
{
	char what[256];
	print_run(lines);
	if (lines->failure == 0 && lines->wrong) {
		const struct clog_error wrong = *lines->err;
		clog_error_set(lines->err, wrong.code,
		               "%s: line %" PRIu64
		               " is not a valid record (%s), so nothing was appended from that line on. " JSON_HINT,
		               lines->input->name, lines->line_count + lines->blank_count + 1, wrong.text);
		return CLOG_FAILED;
	}
	const bool timed_out = lines->failure == -EHOSTUNREACH || lines->failure == -ETIMEDOUT;
	const bool was_stopped = lines->is_interrupted && (timed_out || !stopped(lines));
	if (lines->failure == 0 && !lines->too_long && !was_stopped)
		return lines->status;
	if (lines->unknown_count > 0)
		snprintf(what, sizeof what,
		         "%.80s: %" PRIu64 " lines were appended, the next %" PRIu32
		         " may or may not have been appended, and the rest were not sent",
		         lines->input->name, lines->line_count, lines->unknown_count);
	else
		snprintf(what, sizeof what, "%.80s: %" PRIu64 " lines were appended%s", lines->input->name,
		         lines->line_count, was_stopped ? "" : ", but the rest were refused");
	if (was_stopped)
		return clog_fail(lines->err, -EINTR, "%s; stopped by SIG%s%s", what, sigabbrev_np(stop_signal),
		                 timed_out ? " while waiting for the cluster" : "");
	if (timed_out && lines->options.waits) /* there was no deadline, so the server's reason says it all */
		return clog_fail(lines->err, lines->failure, "%s: %s; check the log before you append them again", what,
		                 client_sentence(lines->remote->clients[0]));
	if (lines->failure != 0)
		return append_lines_fail(lines->remote, lines->failure, lines->expected, what, lines->err);
	clog_error_set(
		lines->err, -EMSGSIZE,
		"%s: %" PRIu64
		" lines were appended, but not the rest: the next line is too long for a record (at most %u bytes)%s",
		lines->input->name, lines->line_count, SERVICE_RECORD_SIZE_MAX,
		lines->options.json || remote_log(lines->remote).compact ? "" : "; use --split to split such lines");
	return CLOG_FAILED;
}

int append_lines(struct remote *remote, struct input *input, const struct append_lines_options *options,
                 struct clog_error *err)
{
	struct lines *const lines = malloc(sizeof *lines);
	if (lines == NULL) {
		clog_error_set(err, -ENOMEM, "out of memory");
		return CLOG_FAILED;
	}
	memset(lines, 0, offsetof(struct lines, data));
	lines->remote = remote;
	lines->input = input;
	lines->err = err;
	lines->expected = options->at;
	lines->options = *options;
	lines->options.cuts = options->cuts && !remote_log(remote).compact;
	lines->patience.timeout_ms = SERVICE_NEVER;
	lines->capacity = options->json ? JSON_BUFFER_SIZE : BUFFER_SIZE;
	if (options->waits)
		stop_catch_signals();
	advance(lines);
	while (!lines->over) {
		uv_run(&remote->loop, UV_RUN_ONCE); /* the client's timer ends it within a second */
		if (stop_signal != 0)
			advance(lines);
		if (options->waits)
			report_wait(lines);
	}
	service_unready(remote->service, advance, lines);
	const int status = conclude(lines);
	service_builder_finish(&lines->builder);
	free(lines);
	return status;
}
