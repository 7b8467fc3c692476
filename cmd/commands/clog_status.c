/* The log and the cluster, as a server knows them. */
#include "base/error/error.h"
#include "cmd/commands/members_text.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const struct option long_options[] = {{"json", no_argument, NULL, 'j'}, {NULL, 0, NULL, 0}};

static const char *name_of(const struct service_member *members, size_t count, uint64_t id)
{
	for (size_t i = 0; i < count; i++)
		if (members[i].id == id && id != 0)
			return members[i].name;
	return "-";
}

static json_t *name_or_null(const char *name)
{
	return strcmp(name, "-") == 0 ? json_null() : json_line_text(name, strlen(name));
}

static int print(struct remote *remote, bool json, struct clog_error *err)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state state;
	struct service_health health;
	service_state(remote->service, &state);
	const struct service_log log = remote_log(remote);
	service_health(&state, &health);
	const size_t count = service_members(remote->service, members, SERVICE_MEMBERS_MAX);
	if (json) {
		json_t *const all = json_pack(
			"{s:o, s:o, s:I, s:I, s:I, s:I, s:I, s:s, s:o, s:o}", "server",
			name_or_null(name_of(members, count, state.self)), "leader",
			name_or_null(name_of(members, count, state.leader)), "first", (json_int_t)log.first_offset,
			"next", (json_int_t)log.next_offset, "bytes", (json_int_t)(log.stream_end - log.stream_begin),
			"term", (json_int_t)state.term, "commit", (json_int_t)state.commit, "health", health.name,
			"health_text", json_line_text(health.text, strlen(health.text)), "members",
			members_text_json(remote));
		return json_line_write(all, err) == CLOG_OK ? output_flush(err) : CLOG_FAILED;
	}
	int status = output_print(err,
	                          "server   %s\nleader   %s\nfirst    %" PRIu64 "\nnext     %" PRIu64
	                          "\nbytes    %" PRIu64 "\nterm     %" PRIu64 "\ncommit   %" PRIu64 "\nhealth   %s\n\n",
	                          name_of(members, count, state.self), name_of(members, count, state.leader),
	                          log.first_offset, log.next_offset, log.stream_end - log.stream_begin, state.term,
	                          state.commit, health.text);
	if (status == CLOG_OK)
		status = members_text_print(remote, err);
	if (status == CLOG_OK)
		status = output_flush(err);
	return status;
}

int clog_status(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	bool json = false;
	optind = 0;
	for (int found; (found = getopt_long(argc, argv, ":", long_options, NULL)) != -1; json = true)
		if (found != 'j')
			return clog_refuse_option(found, argv, err);
	if (optind < argc)
		return clog_refuse(err, "'%s' is one word too many", argv[optind]);
	struct remote remote;
	int status = remote_open(&remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	status = print(&remote, json, err);
	remote_close(&remote);
	return status;
}
