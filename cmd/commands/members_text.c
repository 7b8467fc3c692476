#include "cmd/commands/members_text.h"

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

struct row {
	const char *columns[MEMBERS_TEXT_COLUMNS];
	char rooms[SERVICE_MEMBER_FIELDS][SERVICE_FIELD_SIZE];
};

static void fill_row(struct row *row, const struct remote *remote, const struct service_member *member)
{
	row->columns[0] = member->name;
	for (enum service_member_field field = 0; field < SERVICE_MEMBER_FIELDS; field++) {
		const char *const text = service_member_field(remote->service, member, field, row->rooms[field]);
		row->columns[1 + field] = text[0] != '\0' ? text : "-";
	}
}

int members_text_print(struct remote *remote, struct clog_error *err)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(remote->service, members, SERVICE_MEMBERS_MAX);
	int status = output_print(err, MEMBERS_TEXT_FORMAT, MEMBERS_TEXT_TITLES);
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX && status == CLOG_OK; i++) {
		struct row row;
		fill_row(&row, remote, &members[i]);
		status = output_print(err, MEMBERS_TEXT_FORMAT, row.columns[0], row.columns[1], row.columns[2],
		                      row.columns[3], row.columns[4], row.columns[5], row.columns[6], row.columns[7]);
	}
	return status;
}

static json_t *number_or_null(const char *text)
{
	uint64_t number;
	return numbers_read(text, INT64_MAX, &number) ? json_integer((json_int_t)number) : json_null();
}

json_t *members_text_object(const char *const columns[MEMBERS_TEXT_COLUMNS])
{
	static const char *const keys[MEMBERS_TEXT_COLUMNS] = {"name",  "address", "role", "state",
	                                                       "match", "lag",     "id",   "version"};
	json_t *object = json_pack(
		"{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "name", json_line_text(columns[0], strlen(columns[0])),
		"address", json_line_optional(columns[1]), "role", json_line_optional(columns[2]), "state",
		json_line_optional(columns[3]), "match", number_or_null(columns[4]), "lag", number_or_null(columns[5]),
		"id", number_or_null(columns[6]), "version", json_line_optional(columns[7]));
	for (size_t i = 1; i < MEMBERS_TEXT_COLUMNS; i++)
		if (strcmp(columns[i], SERVICE_WITHHELD) == 0)
			object = json_line_withhold(object, keys[i]);
	return object;
}

json_t *members_text_json(struct remote *remote)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(remote->service, members, SERVICE_MEMBERS_MAX);
	json_t *const all = json_array();
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++) {
		struct row row;
		fill_row(&row, remote, &members[i]);
		if (json_array_append_new(all, members_text_object(row.columns)) != 0) {
			json_decref(all);
			return NULL;
		}
	}
	return all;
}

static int print_json(struct remote *remote, struct clog_error *err)
{
	json_t *const all = members_text_json(remote);
	int status = all != NULL ? CLOG_OK : json_line_write(NULL, err);
	for (size_t i = 0; status == CLOG_OK && i < json_array_size(all); i++)
		status = json_line_write(json_incref(json_array_get(all, i)), err);
	json_decref(all);
	return status;
}

int members_text_list(const struct target *target, bool json, struct clog_error *err)
{
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = json ? print_json(&remote, err) : members_text_print(&remote, err);
	if (status == CLOG_OK)
		status = output_flush(err);
	if (status == CLOG_OK && output_errors_are_for_people())
		remote_say_withheld(&remote, SERVICE_WITHHELD_MEMBERS);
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

static void set_up(struct service_command *command, const char *role)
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

bool members_text_explain(const char *name, const char *has, enum service_command_kind kind, int status,
                          struct clog_error *err)
{
	const char *const reason = service_member_reason(kind, status);
	/* To members of earlier versions a standby is no such member. */
	if (kind == SERVICE_TRANSFER && (status == -EINVAL || status == -ENOENT) && has != NULL &&
	    strcmp(has, service_role_name(SERVICE_VOTER)) != 0)
		clog_error_set(err, status, "nothing was changed: '%s' is a %s, and only a voter can become the leader",
		               name, has);
	else if (reason != NULL)
		clog_error_set(err, status, "%s: %s", name, reason);
	else
		return false;
	return true;
}

static void explain(const struct remote *remote, int status, const struct service_command *command,
                    const struct service_member *member, const char *name, struct clog_error *err)
{
	char what[192];
	const char *const role = command->member != 0 ? service_role_name(member->role) : NULL;
	if (members_text_explain(name, role, command->kind, status, err))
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
	set_up(&command, role);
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
