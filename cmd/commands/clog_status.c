/* The log and the cluster, as a server knows them. */
#include "base/error/error.h"
#include "client/client.h"
#include "cmd/commands/local_spools.h"
#include "cmd/commands/members_text.h"
#include "cmd/commands/mount_caveats.h"
#include "cmd/commands/reader_notes.h"
#include "cmd/commands/status.h"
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
#include <stdlib.h>
#include <string.h>

#define FOUNDING_MS 5000u
#define CALM_MS 1500u /* without a new entry, after which the first members are taken to have joined */
#define LOOK_MS 20u

static const char *const log_keys[] = {"first",       "next",  "bytes", "compact",
                                       "expire_keys", "start", "kept",  "kept_bytes"};
#define LOG_KEYS (sizeof log_keys / sizeof log_keys[0])
#define COMMON_LOG_KEYS 3u /* the first ones; the others are about compaction */

#define IDS_FILLING "%" PRIu64 " of at most %" PRIu64 "; beyond that, appends with new ids are refused"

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

/* Scripts count the lines in a pipe. */
static int print_caveats(const char *lines, struct clog_error *err)
{
	int status = CLOG_OK;
	for (size_t size; status == CLOG_OK && output_is_for_people() && (size = strcspn(lines, "\n")) > 0;
	     lines += size + (lines[size] != '\0'))
		status = output_print(err, "mount    %.*s\n", (int)size, lines);
	return status;
}

static bool are_ids_filling(const struct service_state *state)
{
	return state->id_max != 0 && state->id_count >= state->id_max / 2;
}

/* These too are only for people. */
static int print_limits(const struct service_state *state, struct clog_error *err)
{
	int status = CLOG_OK;
	if (state->memory_limit != 0 && output_is_for_people())
		status = output_print(err, "memory   %" PRIu64 " MiB of %" PRIu64 " MiB\n", state->memory_size >> 20,
		                      state->memory_limit >> 20);
	if (status == CLOG_OK && are_ids_filling(state) && output_is_for_people())
		status = output_print(err, "ids      " IDS_FILLING "\n", state->id_count, state->id_max);
	return status;
}

static int print_ends(const struct service_log *log, bool withheld, struct clog_error *err)
{
	if (withheld)
		return output_print(err, "first    withheld\nnext     withheld\nbytes    withheld\n");
	return output_print(err, "first    %" PRIu64 "\nnext     %" PRIu64 "\nbytes    %" PRIu64 "\n",
	                    log->first_offset, log->next_offset, log->stream_end - log->stream_begin);
}

static void add_figure(struct json_out *json, const char *key, uint64_t value, bool is_known)
{
	if (is_known)
		json_out_number(json, key, value);
	else
		json_out_null(json, key);
}

static void add_limits(struct json_out *json, const struct service_state *state)
{
	add_figure(json, "memory_bytes", state->memory_size, state->memory_limit != 0);
	add_figure(json, "memory_limit_bytes", state->memory_limit, state->memory_limit != 0);
	add_figure(json, "ids", state->id_count, state->id_max != 0);
	add_figure(json, "ids_max", state->id_max, state->id_max != 0);
}

static void add_compaction(struct json_out *json, const struct service_log *log, bool withheld)
{
	if (withheld)
		json_out_strings(json, SERVICE_WITHHELD, log_keys, LOG_KEYS);
	if (log->compact || log->compacted != 0) {
		json_out_bool(json, "compact", log->compact);
		json_out_bool(json, "expire_keys", log->expire_keys);
		json_out_number(json, "start", service_log_start(log));
		json_out_number(json, "kept", log->kept_count);
		json_out_number(json, "kept_bytes", log->kept_size);
	} else if (withheld) {
		for (size_t i = COMMON_LOG_KEYS; i < LOG_KEYS; i++)
			json_out_null(json, log_keys[i]);
	}
}

static int print(struct remote *remote, const char *caveats, bool json, struct clog_error *err)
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
		struct json_out all = json_out_begin();
		json_line_optional(&all, "server", name_of(members, count, state.self));
		json_line_optional(&all, "leader", name_of(members, count, state.leader));
		add_figure(&all, "first", log.first_offset, !withheld);
		add_figure(&all, "next", log.next_offset, !withheld);
		add_figure(&all, "bytes", log.stream_end - log.stream_begin, !withheld);
		json_out_number(&all, "term", state.term);
		json_out_number(&all, "commit", state.commit);
		json_out_string(&all, "health", health.name);
		json_line_text(&all, "health_text", health.text, strlen(health.text));
		members_text_array(&all, remote);
		add_figure(&all, "level", state.level, state.level != 0);
		json_line_optional(&all, "level_text", outlook);
		json_line_lines(&all, "mount_caveats", caveats);
		add_limits(&all, &state);
		add_compaction(&all, &log, withheld);
		reader_notes_json(&all, client_reader_notes(remote->clients[0]));
		return json_line_finish(&all, err) == CLOG_OK ? output_flush(err) : CLOG_FAILED;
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
		status = print_limits(&state, err);
	if (status == CLOG_OK)
		status = print_caveats(caveats, err);
	if (status == CLOG_OK)
		status = reader_notes_print(client_reader_notes(remote->clients[0]), "note     ", err);
	if (status == CLOG_OK)
		status = print_level(state.level, outlook, err);
	if (status == CLOG_OK)
		status = members_text_print(remote, err);
	if (status == CLOG_OK)
		status = output_flush(err);
	return status;
}

static bool has(const char *row, size_t size, const char *words)
{
	return memmem(row, size, words, strlen(words)) != NULL;
}

/* The spool's words come from fs/spool/report.c. */
static bool is_warning(const char *row, size_t size)
{
	if (strncmp(row, "spool: ", strlen("spool: ")) == 0)
		return has(row, size, " bytes for '") || has(row, size, "below level 3");
	return strncmp(row, "buffered: ", strlen("buffered: ")) == 0;
}

/* Unsent lines and missing attributes matter also to somebody who reads a pipe. While all is well, stderr is empty. */
static void warn_of_lines(const char *lines)
{
	for (size_t size; (size = strcspn(lines, "\n")) > 0; lines += size + (lines[size] != '\0'))
		if (is_warning(lines, size))
			(void)fprintf(stderr, "clog: %.*s\n", (int)size, lines);
}

/* Prints the status with the caveats of the server's mount, and of all mounts that cannot lock for the cluster. */
static int print_with_caveats(struct remote *remote, bool json, struct clog_error *err)
{
	struct service_state state;
	char *caveats = NULL;
	size_t size;
	FILE *const stream = open_memstream(&caveats, &size);
	if (stream == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	service_state(remote->service, &state);
	(void)fputs(client_mount_caveats(remote->clients[0]), stream);
	(void)fputs(local_spools(), stream);
	mount_caveats_print(remote, state.level, stream);
	const int status = fclose(stream) == 0 ? print(remote, caveats, json, err)
	                                       : clog_fail(err, -ENOMEM, "out of memory");
	if (!json && !output_is_for_people()) {
		mount_caveats_warn(remote, state.level);
		warn_of_lines(caveats != NULL ? caveats : "");
		if (are_ids_filling(&state))
			(void)fprintf(stderr, "clog: append ids: " IDS_FILLING "\n", state.id_count, state.id_max);
	}
	free(caveats);
	return status;
}

int status_print(struct remote *remote, struct clog_error *err)
{
	output_assume_people();
	return print_with_caveats(remote, false, err);
}

static bool has_members(const struct remote *remote)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	return service_members(remote->service, members, SERVICE_MEMBERS_MAX) > 0;
}

/* Members that have just been started need a moment to found their cluster, elect a leader and join it. So
 * `clog status` waits for that, for up to FOUNDING_MS, except with --json. */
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
	named.with_mounts = named.with_notes = named.accepts_stray = true;
	struct remote remote;
	int status = target_take_log(&named, argc - optind, argv + optind, err);
	if (status != CLOG_OK)
		return status;
	status = remote_open(&remote, &named, 1, err);
	if (status != CLOG_OK) {
		warn_of_lines(local_spools()); /* a machine that is cut off needs them most */
		return status;
	}
	if (!json)
		await_founding(&remote);
	topics_hint(&remote, &named, TOPICS_STATUS);
	status = print_with_caveats(&remote, json, err);
	if (status == CLOG_OK && !json && remote.log == SERVICE_DEFAULT_LOG) /* the lines on compaction are missing */
		remote_say_withheld(&remote, SERVICE_WITHHELD_DEFAULT_LOG);
	if (status == CLOG_OK && output_errors_are_for_people())
		remote_say_withheld(&remote, SERVICE_WITHHELD_MEMBERS);
	if (status == CLOG_OK && !json && !has_members(&remote))
		clog_error_set(err, 0, MEMBERS_TEXT_UNJOINED);
	else if (status == CLOG_OK && client_backup_warning(remote.clients[0])[0] != '\0')
		clog_error_set(err, 0, "%s", client_backup_warning(remote.clients[0]));
	else if (status == CLOG_OK && !json && !output_is_for_people())
		warn_of_callers(client_mount_caveats(remote.clients[0]), err);
	remote_close(&remote);
	return status;
}
