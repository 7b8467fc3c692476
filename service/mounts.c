#include "service/mounts.h"

#include "base/buffer/buffer.h"
#include "service/locks.h"
#include "service/service.h"
#include "service/text/printable.h"

#include <stdio.h>
#include <sys/param.h>

#define FRAME_SIZE (SERVICE_NAME_SIZE + 64U) /* the most bytes of a line besides its place, or of a line with a count */

static const struct {
	const char *name;
	const char *advice;
} causes[SERVICE_MOUNT_CAUSE_COUNT] = {
	[SERVICE_MOUNT_OLD_MOUNT] = {"old-mount", "clog 0.4.0 or older made the mount; stop and start its clogd or "
                                                  "'clog mount' (a reload or 'systemctl restart' keeps the mount)"},
	[SERVICE_MOUNT_OLD_CLIENT] = {"old-client", "it runs clog 0.5.0 or older (0.5.0 covers only logs with "
                                                    "'compact'); upgrade it"},
	[SERVICE_MOUNT_LOW_LEVEL] = {"low-level", "the cluster's format level is below 5; upgrade all members, then "
                                                  "run 'clog cluster raise'"},
};

static TAILQ_HEAD(, service_mount) list = TAILQ_HEAD_INITIALIZER(list);
static uint64_t changes;

const char *service_mount_cause_name(enum service_mount_cause cause)
{
	return causes[cause].name;
}

const char *service_mount_cause_advice(enum service_mount_cause cause)
{
	return causes[cause].advice;
}

static int add(struct service_mount *mount, const char *text, size_t size)
{
	mount->text = calloc(1, size + 1);
	if (mount->text == NULL)
		return -ENOMEM;
	memcpy(mount->text, text, size);
	TAILQ_INSERT_TAIL(&list, mount, in_list);
	changes += !mount->is_report;
	return 0;
}

int service_mount_add(struct service_mount *mount, struct service *service, enum service_mount_cause cause,
                      const char *place)
{
	struct service_state state;
	char escaped[SERVICE_MOUNT_PLACE_SIZE];
	service_state(service, &state);
	if (cause == SERVICE_MOUNT_LOW_LEVEL && state.level >= SERVICE_LOCKS_LEVEL)
		return 0;
	mount->cause = cause;
	return add(mount, escaped, service_printable_copy(escaped, sizeof escaped, place));
}

int service_mount_add_report(struct service_mount *mount, const char *report, size_t size)
{
	service_mount_remove(mount);
	mount->is_report = true;
	const char *const last = size == 0 ? NULL : memrchr(report, '\n', MIN(size, SERVICE_MOUNTS_REPORT_SIZE));
	return last == NULL ? 0 : add(mount, report, (size_t)(last + 1 - report));
}

void service_mount_remove(struct service_mount *mount)
{
	if (mount->text == NULL)
		return;
	TAILQ_REMOVE(&list, mount, in_list);
	changes += !mount->is_report;
	free(mount->text);
	mount->text = NULL;
}

uint64_t service_mounts_changes(void)
{
	return changes;
}

const struct service_mount *service_mounts_first(void)
{
	return TAILQ_FIRST(&list);
}

/* Appends the lines for one cause to a report of `size` bytes, and returns the new size. */
static size_t report_cause(enum service_mount_cause cause, const char *member, char *report, size_t size)
{
	const size_t room = SERVICE_MOUNTS_REPORT_SIZE - SERVICE_MOUNT_CAUSE_COUNT * FRAME_SIZE; /* less the counts */
	size_t unnamed = 0;
	for (const struct service_mount *mount = TAILQ_FIRST(&list); mount != NULL;
	     mount = TAILQ_NEXT(mount, in_list)) {
		if (mount->is_report || mount->cause != cause)
			continue;
		if (size + strlen(mount->text) + FRAME_SIZE > room)
			unnamed++;
		else
			size += (size_t)snprintf(report + size, SERVICE_MOUNTS_REPORT_SIZE - size,
			                         "%s: %s (member %s)\n", causes[cause].name, mount->text, member);
	}
	if (unnamed > 0)
		size += (size_t)snprintf(report + size, SERVICE_MOUNTS_REPORT_SIZE - size,
		                         "%s: %zu more mount%s (member %s)\n", causes[cause].name, unnamed,
		                         unnamed == 1 ? "" : "s", member);
	return size;
}

size_t service_mounts_report(const char *member, char report[static SERVICE_MOUNTS_REPORT_SIZE])
{
	size_t size = 0;
	report[0] = '\0';
	for (enum service_mount_cause cause = 0; cause < SERVICE_MOUNT_CAUSE_COUNT; cause++)
		size = report_cause(cause, member, report, size);
	return size;
}

int service_mounts_gather(const char *member, struct buffer *reports)
{
	char own[SERVICE_MOUNTS_REPORT_SIZE];
	int rc = buffer_add(reports, own, service_mounts_report(member, own));
	unsigned count = 1;
	for (const struct service_mount *mount = TAILQ_FIRST(&list); mount != NULL; mount = TAILQ_NEXT(mount, in_list))
		if (rc == 0 && mount->is_report && count++ < SERVICE_MEMBERS_MAX)
			rc = buffer_add(reports, mount->text, strlen(mount->text));
	return rc == 0 ? buffer_add(reports, "", 1) : rc;
}
