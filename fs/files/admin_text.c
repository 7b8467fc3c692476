#include "fs/files/admin_text.h"

#include "base/parse/parse.h"
#include "service/text/reader_text.h"
#include "service/text/retention.h"
#include "service/text/typed.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

bool admin_text_take(const char *data, size_t size, char text[static ADMIN_TEXT_SIZE])
{
	if (size > 0 && data[size - 1] == '\n')
		size--;
	if (size >= ADMIN_TEXT_SIZE || memchr(data, '\0', size) != NULL)
		return false;
	memcpy(text, data, size);
	text[size] = '\0';
	return true;
}

static bool parse_role(const char *text, struct service_command *command)
{
	command->kind = SERVICE_TRANSFER;
	if (strcmp(text, "leader") == 0)
		return true;
	command->kind = SERVICE_SET_ROLE;
	for (enum service_role role = SERVICE_VOTER; role <= SERVICE_SPARE; role++)
		if (strcmp(text, service_role_name(role)) == 0) {
			command->role = role;
			return true;
		}
	return false;
}

void admin_text_tidy(const char *text, char words[static ADMIN_TEXT_SIZE])
{
	size_t size = 0;
	(void)snprintf(words, ADMIN_TEXT_SIZE, "%s", text);
	for (char *at = words; *at != '\0'; at++)
		memset(at, ' ', auth_blank(at, strlen(at)));
	service_typed_clean(words);
	for (const char *at = words; *at != '\0'; at++) {
		if (strchr(" \t\r\n", *at) == NULL)
			words[size++] = *at;
		else if (size > 0 && words[size - 1] != ' ')
			words[size++] = ' ';
	}
	words[size > 0 && words[size - 1] == ' ' ? size - 1 : size] = '\0';
}

bool admin_text_adds(const struct write *write)
{
	return (write->file.flags & O_APPEND) != 0;
}

static bool parse_retention(const char *text, bool keeps, struct service_command *command, struct clog_error *err)
{
	struct retention retention;
	if (retention_parse(&retention, text, err) != 0)
		return false;
	command->kind = SERVICE_RETAIN;
	command->retain = (struct service_retention){retention.bytes, retention.time_ns, retention.cap};
	command->kept = keeps ? retention.absent : 0;
	return true;
}

bool admin_text_delivery(const char *text, bool keeps, struct service_command *command,
                         char name[SERVICE_LOG_NAME_SIZE], struct clog_error *err)
{
	return service_delivery_parse(&command->delivery, name, keeps ? &command->kept : NULL, text, err) == 0;
}

static bool parse_ids(const struct write *write, const char *text, struct service_command *command)
{
	struct service_state state = {0};
	if (write->req != NULL)
		service_state(((const struct fs *)fuse_req_userdata(write->req))->service, &state);
	command->kind = SERVICE_IDS;
	return service_ids_parse(text, strlen(text), state.id_window_ms, &command->window_ms, NULL) == 0;
}

bool admin_text_parse(const struct write *write, const char *text, struct service_command *command,
                      const char **allowed, struct clog_error *err)
{
	const uint64_t node = write->node;
	command->kind = node_type(node_kind(node))->flag;
	if (command->kind != 0) {
		*allowed = "yes or no (or true/false, on/off, 1/0)";
		return parse_switch(text, strlen(text), &command->on);
	}
	switch (node_kind(node)) {
	case NODE_FIRST:
		*allowed = "the lowest offset to keep, as a decimal number no higher than the log's 'next'";
		command->kind = SERVICE_TRIM;
		return records_offset(text, &command->offset);
	case NODE_READER_OFFSET:
		*allowed = "the offset of the next record to read, as a decimal number no higher than the log's 'next'";
		command->kind = SERVICE_MOVE_READER;
		return records_offset(text, &command->offset);
	case NODE_LEVEL:
		*allowed = "the cluster's new format level, as a number";
		command->kind = SERVICE_RAISE;
		return records_offset(text, &command->level);
	case NODE_COMPRESSION:
		*allowed = SERVICE_COMPRESSION_WORDS;
		command->kind = SERVICE_COMPRESS;
		return service_compression_parse(text, &command->on);
	case NODE_IDS:
		*allowed = "on, off, or a duration from 5m to 1d";
		return parse_ids(write, text, command);
	case NODE_RETENTION:
		*allowed = retention_allowed;
		return parse_retention(text, admin_text_adds(write), command, err);
	case NODE_READER_DELIVERY:
		*allowed = SERVICE_DELIVERY_SYNTAX;
		command->kind = SERVICE_DELIVERY;
		return admin_text_delivery(text, admin_text_adds(write), command, (char[SERVICE_LOG_NAME_SIZE]){0},
		                           err);
	default:
		*allowed = "voter, standby, spare or leader";
		command->member = node_number(node);
		return parse_role(text, command);
	}
}

bool admin_text_is_comment(const char *text, const char *words)
{
	return words[0] == '\0' && strchr(text, '#') != NULL;
}

bool admin_is_valid(const struct write *write, const char *data, size_t size)
{
	const char *allowed;
	struct service_command command;
	char text[ADMIN_TEXT_SIZE], words[ADMIN_TEXT_SIZE];
	if (!admin_text_take(data, size, text))
		return false;
	admin_text_tidy(text, words);
	return admin_text_is_comment(text, words) || admin_text_parse(write, words, &command, &allowed, NULL);
}
