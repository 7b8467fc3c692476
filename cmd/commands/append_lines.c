#include "cmd/commands/append_lines.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/input.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "service/record_json/record_json.h"
#include "service/text/printable.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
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

struct flight {
	struct service_append append; /* first */
	uint32_t count;               /* its records */
	bool is_piece;                /* it is one record that does not end its line */
};

struct lines {
	struct remote *remote;
	struct input *input;
	uint64_t expected; /* offset of the first batch that is not appended yet; SERVICE_ANYWHERE: any */
	bool json;
	bool cuts;                                   /* long lines into several records */
	const struct service_attributes *attributes; /* of every line; NULL: none */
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

static void take_answer(struct service_append *append, void *arg)
{
	struct lines *const lines = arg;
	const struct flight *const flight = (const struct flight *)append;
	const uint32_t count = flight->count;
	lines->count -= count;
	lines->answered++;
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

/* Finds the lines that make the next batch. Gives their bytes. */
static size_t gather(struct lines *lines, uint32_t *count)
{
	const size_t attributes_size = lines->attributes != NULL ? (size_t)service_attributes_size(lines->attributes)
	                                                         : 0;
	size_t used = 0, cost = 0;
	*count = 0;
	while (used < lines->size && *count < APPEND_LINES_COUNT_MAX) {
		const char *const line = lines->data + used;
		const char *const newline = memchr(line, '\n', lines->size - used);
		size_t size = newline != NULL ? (size_t)(newline - line) + 1 : lines->size - used;
		const bool is_cut = lines->cuts && size > SERVICE_RECORD_SIZE_MAX;
		if (is_cut)
			size = service_character_border(line, SERVICE_RECORD_SIZE_MAX);
		else if (newline == NULL && !lines->at_end)
			break;
		cost += size + attributes_size + RECORD_OVERHEAD_SIZE;
		if (size > SERVICE_RECORD_SIZE_MAX || (*count > 0 && cost > SERVICE_RECORD_SIZE_MAX))
			break;
		if (lines->attributes != NULL)
			lines->failure = service_builder_add(&lines->builder, line, size, lines->attributes);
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
	return size == 0;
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
	const size_t used = lines->json ? gather_json(lines, &count) : gather(lines, &count);
	if (count == 0 || lines->failure != 0)
		return false;
	uv_update_time(&lines->remote->loop);
	const struct service_batch plain = {.data = lines->data, .sizes = lines->sizes, .count = count};
	const struct service_batch *const batch = lines->builder.batch.count > 0 ? &lines->builder.batch : &plain;
	const struct service_target to = {.log = lines->remote->log,
	                                  .expected = lines->count > 0 ? SERVICE_AFTER_PREVIOUS : lines->expected};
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
	lines->count += count;
	lines->sent++;
	drop(lines, used);
	return true;
}

/* Compressed data and UTF-16 fall apart when they are cut at newline bytes. */
static void warn_of_format(const struct lines *lines)
{
	const char *const format = parse_compression(lines->data, lines->size);
	struct clog_error warning;
	if (format != NULL)
		clog_error_set(
			&warning, 0,
			"%.200s looks like %s data, so the appended records will be unreadable; decompress it first",
			lines->input->name, format);
	else if (parse_is_utf16(lines->data, lines->size))
		clog_error_set(&warning, 0,
		               "%.200s looks like UTF-16, so the appended records will be unreadable; convert it to "
		               "UTF-8 first",
		               lines->input->name);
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
		warn_of_format(lines);
	lines->sniffed = true;
	return true;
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
	if (lines->failure == 0 && !lines->too_long)
		return lines->status;
	if (lines->unknown_count > 0)
		snprintf(what, sizeof what,
		         "%.80s: %" PRIu64 " lines were appended, the next %" PRIu32
		         " may or may not have been appended, and the rest were not sent",
		         lines->input->name, lines->line_count, lines->unknown_count);
	else
		snprintf(what, sizeof what, "%.80s: %" PRIu64 " lines were appended, but the rest were refused",
		         lines->input->name, lines->line_count);
	if (lines->failure != 0)
		return append_lines_fail(lines->remote, lines->failure, lines->expected, what, lines->err);
	clog_error_set(
		lines->err, -EMSGSIZE,
		"%s: %" PRIu64
		" lines were appended, but not the rest: the next line is too long for a record (at most %u bytes)%s",
		lines->input->name, lines->line_count, SERVICE_RECORD_SIZE_MAX,
		lines->json || remote_log(lines->remote).compact ? "" : "; use --split to split such lines");
	return CLOG_FAILED;
}

int append_lines(struct remote *remote, struct input *input, bool json, bool cuts,
                 const struct service_attributes *attributes, uint64_t at, struct clog_error *err)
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
	lines->expected = at;
	lines->json = json;
	lines->cuts = cuts && !remote_log(remote).compact;
	lines->attributes = attributes;
	lines->capacity = json ? JSON_BUFFER_SIZE : BUFFER_SIZE;
	advance(lines);
	remote_wait(remote, &lines->over);
	service_unready(remote->service, advance, lines);
	const int status = conclude(lines);
	service_builder_finish(&lines->builder);
	free(lines);
	return status;
}
