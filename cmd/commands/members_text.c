#include "cmd/commands/members_text.h"

#include "base/error/advice.h"
#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

/* Returns the members as the server knows them, valid until the next call. */
static const struct members_text *fetch(const struct remote *remote)
{
	static struct members_text table; /* large */
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(remote->service, members, SERVICE_MEMBERS_MAX);
	table.count = MIN(count, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < table.count; i++) {
		memcpy(table.rows[i][0], members[i].name, sizeof members[i].name);
		for (enum service_member_field field = 0; field < SERVICE_MEMBER_FIELDS; field++) {
			char room[SERVICE_FIELD_SIZE];
			const char *const text = service_member_field(remote->service, &members[i], field, room);
			snprintf(table.rows[i][1 + field], MEMBERS_TEXT_CELL_SIZE, "%s", text[0] != '\0' ? text : "-");
		}
	}
	return &table;
}

static int print_table(const struct members_text *table, struct clog_error *err)
{
	static const char titles[MEMBERS_TEXT_COLUMNS][MEMBERS_TEXT_CELL_SIZE] = {
		"NAME", "ADDRESS", "ROLE", "STATE", "MATCH", "LAG", "ID", "VERSION"};
	int widths[MEMBERS_TEXT_COLUMNS] = {16, 24, 8, 12, 12, 8, 15};
	int status = CLOG_OK;
	for (size_t i = 0; i < table->count; i++)
		for (size_t column = 0; column < MEMBERS_TEXT_COLUMNS; column++)
			widths[column] = MAX(widths[column], (int)strlen(table->rows[i][column]));
	for (size_t i = 0; i <= table->count && status == CLOG_OK; i++) {
		const char(*const row)[MEMBERS_TEXT_CELL_SIZE] = i == 0 ? titles : table->rows[i - 1];
		status = output_print(err, "%-*s %-*s %-*s %-*s %*s %*s  %-*s  %s\n", widths[0], row[0], widths[1],
		                      row[1], widths[2], row[2], widths[3], row[3], widths[4], row[4], widths[5],
		                      row[5], widths[6], row[6], row[7]);
	}
	return status;
}

int members_text_print(struct remote *remote, struct clog_error *err)
{
	return print_table(fetch(remote), err);
}

/* Adds a member's fields to an open object; "-" becomes null. */
static void add_fields(struct json_out *json, const char columns[MEMBERS_TEXT_COLUMNS][MEMBERS_TEXT_CELL_SIZE])
{
	static const char *const keys[MEMBERS_TEXT_COLUMNS] = {"name",  "address", "role", "state",
	                                                       "match", "lag",     "id",   "version"};
	static const bool is_number[MEMBERS_TEXT_COLUMNS] = {[4] = true, [5] = true, [6] = true};
	const char *withheld[MEMBERS_TEXT_COLUMNS];
	size_t count = 0;
	json_line_text(json, keys[0], columns[0], strlen(columns[0]));
	for (size_t i = 1; i < MEMBERS_TEXT_COLUMNS; i++) {
		const bool is_withheld = strcmp(columns[i], SERVICE_WITHHELD) == 0;
		uint64_t number;
		if (is_withheld)
			withheld[count++] = keys[i];
		if (is_number[i] && numbers_read(columns[i], INT64_MAX, &number))
			json_out_number(json, keys[i], number);
		else
			json_line_optional(json, keys[i], is_withheld || is_number[i] ? NULL : columns[i]);
	}
	if (count > 0)
		json_out_strings(json, "withheld", withheld, count);
}

void members_text_array(struct json_out *json, struct remote *remote)
{
	const struct members_text *const table = fetch(remote);
	json_out_array(json, "members");
	for (size_t i = 0; i < table->count; i++) {
		json_out_object(json, NULL);
		add_fields(json, table->rows[i]);
		json_out_end(json);
	}
	json_out_end(json);
}

int members_text_write(const struct members_text *table, bool json, struct clog_error *err)
{
	if (!json)
		return print_table(table, err);
	int status = CLOG_OK;
	for (size_t i = 0; status == CLOG_OK && i < table->count; i++) {
		struct json_out object = json_out_begin();
		add_fields(&object, table->rows[i]);
		status = json_line_finish(&object, err);
	}
	return status;
}

int members_text_list(const struct target *target, bool json, struct clog_error *err)
{
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	const struct members_text *const table = fetch(&remote);
	status = members_text_write(table, json, err);
	if (status == CLOG_OK)
		status = output_flush(err);
	if (status == CLOG_OK && output_errors_are_for_people())
		remote_say_withheld(&remote, SERVICE_WITHHELD_MEMBERS);
	if (status == CLOG_OK && output_errors_are_for_people() && table->count == 0)
		clog_error_set(err, 0, MEMBERS_TEXT_UNJOINED);
	remote_close(&remote);
	return status;
}

static bool find_member(struct remote *remote, const char *name, struct service_member *member)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(remote->service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++)
		if (strcmp(members[i].name, name) == 0) {
			*member = members[i];
			return true;
		}
	return false;
}

void members_text_set_up(struct service_command *command, const char *role)
{
	command->kind = role == NULL ? SERVICE_REMOVE : SERVICE_SET_ROLE;
	if (role == NULL)
		return;
	if (strcmp(role, "leader") == 0)
		command->kind = SERVICE_TRANSFER;
	for (unsigned value = SERVICE_VOTER; value <= SERVICE_SPARE; value++)
		if (strcmp(role, service_role_name((enum service_role)value)) == 0)
			command->role = (enum service_role)value;
}

bool members_text_explain(struct service *service, const struct service_command *command, const char *name,
                          const char *has, int status, struct clog_error *err)
{
	struct clog_error cause;
	/* To members of earlier versions a standby is no such member. */
	if (command->kind == SERVICE_TRANSFER && (status == -EINVAL || status == -ENOENT) && has != NULL &&
	    strcmp(has, service_role_name(SERVICE_VOTER)) != 0)
		clog_error_as(err, REFUSAL_NOT_A_VOTER,
		              "nothing was changed: '%s' is a %s, and only a voter can become the leader", name, has);
	else if (service_explain(service, command, status, &cause))
		clog_error_wrap(err, &cause, "%s: %s", name, cause.text);
	else
		return false;
	clog_error_advise(err, status, service_explain_advice(service, command, err));
	return true;
}

static void explain(const struct remote *remote, int status, const struct service_command *command,
                    const struct service_member *member, const char *name, struct clog_error *err)
{
	char what[192];
	const char *const role = command->member != 0 ? service_role_name(member->role) : NULL;
	if (members_text_explain(remote->service, command, name, role, status, err))
		return;
	snprintf(what, sizeof what, "%s: %s", name,
	         service_unknown(status) ? "the outcome is unknown (the change may still take effect)"
	                                 : "nothing was changed");
	remote_fail(remote, status, what, err);
}

int members_text_change(const struct target *target, const char *name, const char *role, struct clog_error *err)
{
	struct remote remote;
	struct service_command command = {0};
	struct service_member member = {0};
	const int opened = remote_open(&remote, target, 1, err);
	if (opened != CLOG_OK)
		return opened;
	members_text_set_up(&command, role);
	int status = -ENOENT;
	if (find_member(&remote, name, &member)) {
		command.member = member.id;
		status = remote_command(&remote, &command);
	}
	if (status != 0)
		explain(&remote, status, &command, &member, name, err);
	remote_close(&remote);
	return status == 0 ? CLOG_OK : CLOG_FAILED;
}
