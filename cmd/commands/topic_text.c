/* Scripts rely on the order of the columns: new ones go at the end. */
#include "cmd/commands/topic_text.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/report.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define CELL_SIZE 128u
#define COLUMNS_MAX 8u
#define SECOND_NS 1000000000u

/* ---- Tables ---- */

struct column {
	const char *heading; /* NULL ends a table's columns */
	const char *key;     /* the key of this column's value in a row's JSON object */
	bool right;          /* align the column to the right */
};

/* clang-format off */
static const struct column topic_columns[] = {{"NAME", "name"}, {"PARTITIONS", "partitions", true},
	{"RECORDS", "records", true}, {"BYTES", "bytes", true}, {"RETENTION", "retention"}, {0}};
static const struct column log_columns[] = {{"LOG", "name"}, {"FIRST", "first_offset", true},
	{"NEXT", "next_offset", true}, {"BYTES", "bytes", true}, {"RETENTION", "retention"}, {0}};
static const struct column group_columns[] = {{"TOPIC", "topic"}, {"GROUP", "name"}, {"LAG", "lag", true},
	{"PARTITIONS", "partitions", true}, {"MEMBERS", "member_count", true}, {"STATE", "state"}, {0}};
static const struct column offset_columns[] = {{"PARTITION", "partition", true}, {"LOG", "log"},
	{"OFFSET", "offset", true}, {"NEXT", "next_offset", true}, {"LAG", "lag", true}, {0}};
static const struct column member_columns[] = {{"MEMBER", "id"}, {"CLIENT", "client_id"}, {"HOST", "host"},
	{"PARTITIONS", "partitions"}, {0}};
static const struct column setting_columns[] = {{"SETTING", "name"}, {"VALUE", "value"}, {"EFFECT", "effect"}, {0}};
/* clang-format on */

static const char *retention_text(const json_t *row, char cell[CELL_SIZE])
{
	const json_t *const limits = json_object_get(row, "retention");
	const uint64_t bytes = topics_number(limits, "bytes"), seconds = topics_number(limits, "seconds");
	if (json_is_true(json_object_get(row, "mixed_retention")) ||
	    json_is_true(json_object_get(row, "mixed_compaction")))
		return "mixed";
	report_limits(bytes, seconds * SECOND_NS, topics_number(limits, "cap"), output_is_for_people(), cell);
	int size = (int)strlen(cell);
	if (json_is_true(json_object_get(row, "compact")))
		size += snprintf(cell + size, CELL_SIZE - (size_t)size, " compact%s",
		                 json_is_true(json_object_get(row, "expire_keys")) ? " expire-keys" : "");
	return size > 0 ? cell + 1 : "all";
}

/* Whether to show a group as a named reader with workers. A group's state and members describe Kafka consumers, so it
 * would look empty. For compatibility, piped output keeps those cells, with the state `empty`, unless the reader is
 * known to have workers. Only the leader knows them. */
static bool is_plain_reader(const json_t *row)
{
	return json_is_false(json_object_get(row, "kafka")) &&
	       (output_is_for_people() || topics_number(row, "workers") > 0);
}

/* Returns a cell's text, or the heading if `row` is NULL. An array gives "": print_cell prints its numbers. */
static const char *cell_text(const json_t *row, const struct column *column, char cell[CELL_SIZE])
{
	const char *const key = strcmp(column->key, "member_count") == 0 && is_plain_reader(row) ? "workers"
	                                                                                         : column->key;
	const json_t *const value = json_object_get(row, key);
	if (row == NULL)
		return column->heading;
	if (strcmp(key, "state") == 0 && is_plain_reader(row))
		return "reader";
	if (json_is_object(value))
		return retention_text(row, cell);
	if (json_is_integer(value)) {
		snprintf(cell, CELL_SIZE, "%" PRIu64, topics_number(row, key));
		return cell;
	}
	return json_string_length(value) > 0 ? json_string_value(value) : json_array_size(value) > 0 ? "" : "-";
}

static int print_cell(const json_t *row, const struct column *column, int width, struct clog_error *err)
{
	const json_t *const numbers = json_object_get(row, column->key);
	const bool last = column[1].heading == NULL;
	char cell[CELL_SIZE];
	int status = output_print(err, "%*s", column->right ? width : last ? 0 : -width, cell_text(row, column, cell));
	for (size_t i = 0; status == CLOG_OK && i < json_array_size(numbers); i++)
		status = output_print(err, "%s%lld", i > 0 ? "," : "", json_integer_value(json_array_get(numbers, i)));
	return status == CLOG_OK ? output_print(err, last ? "\n" : "  ") : status;
}

/* Returns row i of a table, counting from 1. Row 0 is NULL, which stands for the headings. */
static const json_t *row_at(const json_t *rows, size_t i)
{
	return i == 0 ? NULL : json_is_array(rows) ? json_array_get(rows, i - 1) : rows;
}

/* Prints a table with aligned columns. `rows` is a JSON array of objects, or a single object. */
static int print_table(const struct column *columns, const json_t *rows, struct clog_error *err)
{
	const size_t count = json_is_object(rows) ? 1 : json_array_size(rows);
	int widths[COLUMNS_MAX] = {0}, status = CLOG_OK;
	char cell[CELL_SIZE];
	for (size_t i = 0; i <= count; i++)
		for (size_t j = 0; columns[j].heading != NULL; j++)
			widths[j] = MAX(widths[j], (int)strlen(cell_text(row_at(rows, i), &columns[j], cell)));
	for (size_t i = 0; i <= count; i++)
		for (size_t j = 0; status == CLOG_OK && columns[j].heading != NULL; j++)
			status = print_cell(row_at(rows, i), &columns[j], widths[j], err);
	return status;
}

/* ---- Answers ---- */

/* The tables to print for each kind of request. `key` names the rows in the JSON answer; if NULL, it is the one row. */
static const struct part {
	const char *key;
	const struct column *columns;
} parts[SERVICE_TOPIC_KINDS][5] = {
	[SERVICE_TOPICS_LIST] = {{"topics", topic_columns}},
	[SERVICE_TOPIC_SHOW] = {{NULL, topic_columns},
                                {"logs", log_columns},
                                {"groups", group_columns},
                                {"settings", setting_columns}},
	[SERVICE_GROUPS_LIST] = {{"groups", group_columns}},
	[SERVICE_GROUP_SHOW] = {{NULL, group_columns}, {"offsets", offset_columns}, {"members", member_columns}},
};

static int print_tables(const struct part *first, const json_t *answer, struct clog_error *err)
{
	int status = CLOG_OK;
	for (const struct part *part = first; status == CLOG_OK && part->columns != NULL; part++) {
		const json_t *const rows = part->key != NULL ? json_object_get(answer, part->key) : answer;
		if (part > first && json_array_size(rows) == 0)
			continue;
		if (part > first)
			status = output_print(err, "\n");
		if (status == CLOG_OK)
			status = print_table(part->columns, rows, err);
	}
	return status;
}

/* Passes on a part of the server's answer. */
static int print_parsed(const json_t *value, struct clog_error *err)
{
	char *const text = json_dumps(value, JSON_COMPACT);
	const int status = text != NULL ? output_write(text, strlen(text), err)
	                                : clog_fail(err, -ENOMEM, "out of memory");
	free(text);
	return status == CLOG_OK ? output_write("\n", 1, err) : status;
}

static int print_json(const struct part *first, json_t *answer, struct clog_error *err)
{
	if (first->key == NULL)
		return print_parsed(answer, err);
	const json_t *const rows = json_object_get(answer, first->key);
	int status = CLOG_OK;
	for (size_t i = 0; status == CLOG_OK && i < json_array_size(rows); i++)
		status = print_parsed(json_array_get(rows, i), err);
	return status;
}

/* Warns on stderr if the server left out rows for lack of rights, since neither output format can show that. */
static void say_withheld(const struct service_topic_request *request, const json_t *answer)
{
	const enum service_withheld part = request->kind == SERVICE_TOPICS_LIST ? SERVICE_WITHHELD_LOGS
	                                                                        : SERVICE_WITHHELD_READERS;
	if (json_object_get(answer, SERVICE_WITHHELD) != NULL)
		fprintf(stderr, "clog: %s\n", service_withheld_sentence(part));
}

/* Warns if setting only the size or only the age limit has removed the other one, which is easy to miss. */
static void warn_of_lifting(const json_t *before, const struct service_topic_request *request)
{
	const json_t *const limits = json_object_get(before, "retention");
	const bool by_age = request->retention.time_ns != 0;
	if (topics_number(limits, by_age ? "bytes" : "seconds") != 0)
		fprintf(stderr,
		        "clog: removed the %s limit because it was not specified; use --change to update only the "
		        "limits you specify\n",
		        by_age ? "size" : "age");
}

/* Looks up the topic's first partition if the request changes flags or retention. Otherwise returns a zeroed log. */
static struct service_log find_first(struct remote *remote, const struct service_topic_request *request)
{
	struct service_command find = {.kind = SERVICE_FIND_LOG, .name = request->topic};
	struct service_log log = {0};
	if ((request->kind == SERVICE_TOPIC_FLAG || request->kind == SERVICE_TOPIC_RETAIN) &&
	    remote_command(remote, &find) == 0)
		service_log(remote->service, (uint32_t)find.id, &log);
	return log;
}

/* Sends the request. After a change, reports it, and prints the warning of `clog retain` for the first partition. */
static int ask_and_warn(struct remote *remote, const struct service_topic_request *request, json_t **answer,
                        struct clog_error *err)
{
	const struct service_log before = find_first(remote, request);
	const int status = topics_ask(remote, request, answer, err);
	if (status != CLOG_OK || !service_topic_changes(request))
		return status;
	const struct service_log after = find_first(remote, request);
	report_request(request, &after);
	if (before.name[0] == '\0')
		return CLOG_OK;
	const struct service_command command = {
		.kind = request->kind == SERVICE_TOPIC_FLAG ? request->flag : SERVICE_RETAIN,
		.log = before.id,
		.on = request->on,
		.kept = request->kept,
		.lifted = after.retain_bytes == 0 && after.retain_ns == 0 ? service_retention_exposed(&before) : 0};
	const char *const warning = after.name[0] != '\0' ? service_change_warning(remote->service, &command) : NULL;
	if (warning != NULL)
		fprintf(stderr, "clog: %s\n", warning);
	return CLOG_OK;
}

int topic_text_run(const struct target *target, const struct service_topic_request *request, bool json,
                   struct clog_error *err)
{
	struct remote remote;
	json_t *before = NULL, *answer = NULL;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	if (request->kind == SERVICE_TOPIC_RETAIN && request->kept == 0 &&
	    (request->retention.bytes == 0) != (request->retention.time_ns == 0)) {
		struct service_topic_request show = topics_request(SERVICE_TOPIC_SHOW, request->topic, NULL);
		show.limit = 1;
		status = topics_ask(&remote, &show, &before, err);
	}
	if (status == CLOG_OK)
		status = ask_and_warn(&remote, request, &answer, err);
	remote_close(&remote);
	if (status == CLOG_OK && service_topic_changes(request))
		warn_of_lifting(before, request);
	else if (status == CLOG_OK)
		status = json ? print_json(parts[request->kind], answer, err)
		              : print_tables(parts[request->kind], answer, err);
	if (status == CLOG_OK)
		status = output_flush(err);
	if (status == CLOG_OK)
		say_withheld(request, answer);
	json_decref(before);
	json_decref(answer);
	return status;
}
