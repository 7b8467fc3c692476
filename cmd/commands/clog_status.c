/* The log and the cluster, as a server knows them. */
#include "base/error/error.h"
#include "client/client.h"
#include "cmd/commands/members_text.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "cmd/tool/topics.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FOUNDING_MS 5000u
#define CALM_MS 1500u /* without a new entry, after which the first members are taken to have joined */
#define LOOK_MS 20u

static const char *const log_keys[] = {"first", "next", "bytes",      "compact", "expire_keys",
                                       "start", "kept", "kept_bytes", NULL};

static const char *name_of(const struct service_member *members, size_t count, uint64_t id)
{
	for (size_t i = 0; i < count; i++)
		if (members[i].id == id && id != 0)
			return members[i].name;
	return "-";
}

/* The last line before the members. */
static int print_level(unsigned level, const char *outlook, struct clog_error *err)
{
	if (level == 0)
		return output_print(err, "level    -\n\n");
	return outlook != NULL ? output_print(err, "level    %u (%s)\n\n", level, outlook)
	                       : output_print(err, "level    %u\n\n", level);
}

/* Adds what a compacted log has besides. Returns the object, or NULL without memory. */
static json_t *add_compaction(json_t *all, const struct service_log *log)
{
	if (!log->compact && log->compacted == 0)
		return all;
	if (json_object_update_new(all, json_pack("{s:b, s:b, s:I, s:I, s:I}", "compact", log->compact, "expire_keys",
	                                          log->expire_keys, "start", (json_int_t)service_log_start(log), "kept",
	                                          (json_int_t)log->kept_count, "kept_bytes",
	                                          (json_int_t)log->kept_size)) == 0)
		return all;
	json_decref(all);
	return NULL;
}

static int print_compaction(const struct service_log *log, struct clog_error *err)
{
	if (!log->compact && log->compacted == 0)
		return CLOG_OK;
	return output_print(
		err, "compact  %s\nkept     %" PRIu64 " record%s with %" PRIu64 " bytes, from offset %" PRIu64 "\n",
		!log->compact      ? "no"
		: log->expire_keys ? "yes, and keys expire"
				   : "yes",
		log->kept_count, log->kept_count == 1 ? "" : "s", log->kept_size, service_log_start(log));
}

static json_t *caveats_json(const char *lines)
{
	json_t *const rows = json_array();
	for (size_t size; (size = strcspn(lines, "\n")) > 0; lines += size + (lines[size] != '\0'))
		json_array_append_new(rows, json_line_text(lines, size));
	return rows;
}

/* Scripts count the lines in a pipe. */
static int print_caveats(const char *lines, struct clog_error *err)
{
	int status = CLOG_OK;
	for (size_t size; status == CLOG_OK && output_is_for_people() && (size = strcspn(lines, "\n")) > 0;
	     lines += size + (lines[size] != '\0'))
		status = output_print(err, "mount    %.*s\n", (int)size, lines);
	return status;
}

static int print_ends(const struct service_log *log, bool withheld, struct clog_error *err)
{
	if (withheld)
		return output_print(err, "first    withheld\nnext     withheld\nbytes    withheld\n");
	return output_print(err, "first    %" PRIu64 "\nnext     %" PRIu64 "\nbytes    %" PRIu64 "\n",
	                    log->first_offset, log->next_offset, log->stream_end - log->stream_begin);
}

static int print(struct remote *remote, bool json, struct clog_error *err)
{
	const bool withheld = remote_withholds_log(remote);
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state state;
	struct service_health health;
	service_state(remote->service, &state);
	const struct service_log log = remote_log(remote);
	service_health(&state, &health);
	const size_t count = service_members(remote->service, members, SERVICE_MEMBERS_MAX);
	char text[SERVICE_LEVEL_TEXT_SIZE];
	const char *const outlook = service_level_outlook(remote->service, text);
	if (json) {
		json_t *all = json_pack("{s:o, s:o, s:I, s:I, s:I, s:I, s:I, s:s, s:o, s:o, s:o, s:o}", "server",
		                        json_line_optional(name_of(members, count, state.self)), "leader",
		                        json_line_optional(name_of(members, count, state.leader)), "first",
		                        (json_int_t)log.first_offset, "next", (json_int_t)log.next_offset, "bytes",
		                        (json_int_t)(log.stream_end - log.stream_begin), "term", (json_int_t)state.term,
		                        "commit", (json_int_t)state.commit, "health", health.name, "health_text",
		                        json_line_text(health.text, strlen(health.text)), "members",
		                        members_text_json(remote), "level",
		                        state.level != 0 ? json_integer(state.level) : json_null(), "level_text",
		                        outlook != NULL ? json_line_text(outlook, strlen(outlook)) : json_null());
		json_object_set_new(all, "mount_caveats", caveats_json(client_mount_caveats(remote->clients[0])));
		for (const char *const *key = log_keys; withheld && *key != NULL; key++)
			all = json_line_withhold(all, *key);
		return json_line_write(add_compaction(all, &log), err) == CLOG_OK ? output_flush(err) : CLOG_FAILED;
	}
	int status = output_print(err, "server   %s\nleader   %s\n", name_of(members, count, state.self),
	                          name_of(members, count, state.leader));
	if (status == CLOG_OK)
		status = print_ends(&log, withheld, err);
	if (status == CLOG_OK)
		status = output_print(err, "term     %" PRIu64 "\ncommit   %" PRIu64 "\nhealth   %s\n", state.term,
		                      state.commit, health.text);
	if (status == CLOG_OK)
		status = print_compaction(&log, err);
	if (status == CLOG_OK)
		status = print_caveats(client_mount_caveats(remote->clients[0]), err);
	if (status == CLOG_OK)
		status = print_level(state.level, outlook, err);
	if (status == CLOG_OK)
		status = members_text_print(remote, err);
	if (status == CLOG_OK)
		status = output_flush(err);
	return status;
}

static bool has_members(const struct remote *remote)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	return service_members(remote->service, members, SERVICE_MEMBERS_MAX) > 0;
}

/* Members that have just been started need a moment to found their cluster, elect a leader and join it. */
static void await_founding(struct remote *remote)
{
	struct service_state state;
	service_state(remote->service, &state);
	if (has_members(remote) && state.commit > 1)
		return;
	for (unsigned waited_ms = 0, calm_ms = 0; calm_ms < CALM_MS && waited_ms < FOUNDING_MS; waited_ms += LOOK_MS) {
		const uint64_t commit = state.commit;
		uv_sleep(LOOK_MS);
		remote_send(remote);
		service_state(remote->service, &state);
		calm_ms = state.leader != 0 && state.commit == commit ? calm_ms + LOOK_MS : 0;
	}
}

/* These two rows come first. Unlike the others, they cost a safeguard and have a remedy. */
static void warn_of_callers(const char *lines, struct clog_error *err)
{
	if (strncmp(lines, "foreign:", strlen("foreign:")) == 0 || strncmp(lines, "hidepid:", strlen("hidepid:")) == 0)
		clog_error_set(err, 0, "%.*s", (int)strcspn(lines, "\n"), lines);
}

int clog_status(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	bool json = false;
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_STATUS, argc, argv)) != -1; json = true)
		if (found != OPTION_STATUS_JSON)
			return clog_refuse_option(found, argv, err);
	struct target named = *target;
	struct remote remote;
	int status = target_take_log(&named, argc - optind, argv + optind, err);
	if (status == CLOG_OK)
		status = remote_open(&remote, &named, 1, err);
	if (status != CLOG_OK)
		return status;
	if (!json)
		await_founding(&remote);
	topics_hint(&remote, &named, TOPICS_STATUS);
	status = print(&remote, json, err);
	if (status == CLOG_OK && !json && remote.log == SERVICE_DEFAULT_LOG) /* the lines on compaction are missing */
		remote_say_withheld(&remote, SERVICE_WITHHELD_DEFAULT_LOG);
	if (status == CLOG_OK && output_errors_are_for_people())
		remote_say_withheld(&remote, SERVICE_WITHHELD_MEMBERS);
	if (status == CLOG_OK && !json && !has_members(&remote))
		clog_error_set(err, 0,
		               "this member has not joined a cluster yet; check that the members in its 'join' setting "
		               "are running and reachable");
	else if (status == CLOG_OK && client_backup_warning(remote.clients[0])[0] != '\0')
		clog_error_set(err, 0, "%s", client_backup_warning(remote.clients[0]));
	else if (status == CLOG_OK && !json && !output_is_for_people())
		warn_of_callers(client_mount_caveats(remote.clients[0]), err);
	remote_close(&remote);
	return status;
}
