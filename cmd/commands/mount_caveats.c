#include "cmd/commands/mount_caveats.h"

#include "client/client.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "service/locks.h"
#include "service/mounts.h"
#include "service/text/printable.h"

#include <string.h>

#define EFFECT "flock on a key does not lock for the cluster in"
#define REPORTS_SINCE "0.6.0" /* the first version whose members report their mounts */
#define LINE_SIZE (2U * SERVICE_MOUNT_PLACE_SIZE)

/* Explains one line of a report. A newer member may name a cause that this version does not know. */
static void print_mount(char *line, uint64_t level, const char *prefix, FILE *stream)
{
	const char *const name = strsep(&line, ":");
	const char *advice = "a newer clog can show the reason";
	for (enum service_mount_cause cause = 0; cause < SERVICE_MOUNT_CAUSE_COUNT; cause++) {
		if (strcmp(name, service_mount_cause_name(cause)) != 0)
			continue;
		if (cause == SERVICE_MOUNT_LOW_LEVEL && (level == 0 || level >= SERVICE_LOCKS_LEVEL))
			return;
		advice = service_mount_cause_advice(cause);
	}
	if (line != NULL)
		(void)fprintf(stream, "%s%s: " EFFECT "%s: %s\n", prefix, name, line, advice);
}

static void print_old_members(struct remote *remote, const char *prefix, FILE *stream)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(remote->service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < count && i < SERVICE_MEMBERS_MAX; i++) {
		const struct service_member *const member = &members[i];
		char name[SERVICE_NAME_SIZE];
		if (member->version[0] == '\0' || strverscmp(member->version, REPORTS_SINCE) >= 0)
			continue;
		service_printable_copy(name, sizeof name, member->name);
		(void)fprintf(stream,
		              "%sold-member: " EFFECT " any mount of member %s: it runs clog %s, which %scannot report "
		              "its own or its clients' mounts; upgrade it\n",
		              prefix, name, member->version,
		              member->level >= SERVICE_LOCKS_LEVEL ? "covers only logs with 'compact' at level 5, and "
		                                                   : "");
	}
}

static void print_mounts(struct remote *remote, uint64_t level, const char *prefix, FILE *stream)
{
	for (const char *rest = client_local_mounts(remote->clients[0]); *rest != '\0';) {
		const size_t size = strcspn(rest, "\n");
		char line[LINE_SIZE];
		char escaped[LINE_SIZE];
		(void)snprintf(line, sizeof line, "%.*s", (int)size, rest);
		service_printable_copy(escaped, sizeof escaped, line);
		print_mount(escaped, level, prefix, stream);
		rest += size + (rest[size] != '\0');
	}
}

void mount_caveats_print(struct remote *remote, uint64_t level, FILE *stream)
{
	print_mounts(remote, level, "", stream);
	print_old_members(remote, "", stream);
}

void mount_caveats_warn(struct remote *remote, uint64_t level)
{
	const bool for_people = output_errors_are_for_people();
	print_mounts(remote, for_people ? level : SERVICE_LOCKS_LEVEL, "clog: ", stderr);
	if (for_people)
		print_old_members(remote, "clog: ", stderr);
}
