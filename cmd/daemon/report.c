#include "cmd/daemon/report.h"

#include "base/auth/auth.h"
#include "base/observe/observe.h"
#include "base/pool/ceiling.h"
#include "cmd/options/commit.h"
#include "cmd/options/options.h"
#include "service/readers/readers.h"
#include "service/text/reader_text.h"
#include "service/text/retention.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

static const struct options *told;
static char filesystem[512] = "unknown";

/* A line of mountinfo is: id, parent, device, root, mount point, options, tags, "-", type, source, more options. */
void report_init(const struct options *options)
{
	struct statx attr;
	char *line = NULL;
	size_t capacity = 0;
	told = options;
	if (statx(AT_FDCWD, options->data, 0, STATX_MNT_ID, &attr) != 0 || !(attr.stx_mask & STATX_MNT_ID))
		return;
	FILE *const table = fopen("/proc/self/mountinfo", "re");
	if (table == NULL)
		return;
	while (getline(&line, &capacity, table) > 0) {
		const char *const type = strstr(line, " - ");
		if (type != NULL && strtoull(line, NULL, 10) == attr.stx_mnt_id)
			(void)snprintf(filesystem, sizeof filesystem, "%.*s", (int)strcspn(type + 3, "\n"), type + 3);
	}
	free(line);
	(void)fclose(table);
}

static void write_member(struct service *service, FILE *stream)
{
	struct utsname system = {0};
	struct service_state state;
	struct service_health health;
	service_state(service, &state);
	service_health(&state, &health);
	uname(&system);
	(void)fprintf(stream,
	              "\n## member %s\nclogd       " CLOG_VERSION " (commit %s)\nhealth      %s\nkernel      %s %s %s\n"
	              "filesystem  %s\nprocessors  %ld\nuser        %u\n",
	              told->name, commit_name, health.text, system.sysname, system.release, system.machine, filesystem,
	              sysconf(_SC_NPROCESSORS_ONLN), (unsigned)geteuid());
	if (ceiling_limit() == 0)
		(void)fputs("memory      no limit\n", stream);
	else
		(void)fprintf(stream, "memory      %zu MiB of %zu MiB\n", ceiling_used() >> 20, ceiling_limit() >> 20);
}

static void write_options(FILE *stream)
{
	char *const text = options_render_public(told);
	(void)fprintf(stream, "\n## options\n%s", text != NULL ? text : "out of memory\n");
	free(text);
}

static void write_flags(FILE *stream, const struct service_log *log, const struct service_reader *reader)
{
	for (enum service_command_kind kind = 0; kind < SERVICE_COMMAND_KINDS; kind++) {
		const struct service_command_row *const row = service_command_row(kind);
		if (row->flag != NULL && (row->subject == SERVICE_OF_READER) == (reader != NULL) &&
		    service_flag_is_on(row, log, reader))
			(void)fprintf(stream, " %s", row->flag);
	}
	(void)fputc('\n', stream);
}

static void write_reader(struct service *service, FILE *stream, const struct service_log *log,
                         const struct service_reader *reader)
{
	char text[SERVICE_READER_TEXT_SIZE];
	struct service_log letters;
	const bool has_letters = service_log(service, reader->delivery.dead_letter, &letters) == 0;
	service_delivery_print(&reader->delivery, has_letters ? letters.name : "", text);
	(void)fprintf(stream, "reader %s/%s offset=%" PRIu64 " %.*s", log->name, reader->name, reader->offset,
	              (int)strcspn(text, "\n"), text);
	write_flags(stream, log, reader);
}

/* The values of the cluster's settings are the hashes of tokens, and the access list. So they are only counted. */
static void write_cluster(struct service *service, FILE *stream)
{
	static struct service_setting settings[SERVICE_SETTINGS_MAX];
	struct service_state state;
	bool has_acl = false;
	service_state(service, &state);
	const size_t count = service_settings(service, settings, SERVICE_SETTINGS_MAX);
	for (size_t i = 0; i < count && i < SERVICE_SETTINGS_MAX; i++)
		has_acl = has_acl || strcmp(settings[i].key, AUTH_ACL_KEY) == 0;
	(void)fprintf(stream,
	              "\n## settings\ncluster level=%u compression=%s ids=%" PRIu32
	              "s acl=%s settings=%zu logs=%" PRIu32 "\n",
	              state.level, service_compression_name(state.compresses), state.id_window_ms / 1000,
	              has_acl ? "yes" : "no", count, state.log_count + 1);
}

static void write_logs(struct service *service, FILE *stream)
{
	struct service_log log;
	unsigned readers = 0;
	for (uint32_t slot = 0, logs = 0; logs < REPORT_LOGS_MAX && service_log_next(service, &slot, &log); logs++) {
		char text[RETENTION_TEXT_SIZE];
		retention_print(&(struct retention){log.retain_bytes, log.retain_ns, log.cap}, text);
		(void)fprintf(stream, "log %s first=%" PRIu64 " next=%" PRIu64 " %.*s", log.name, log.first_offset,
		              log.next_offset, (int)strcspn(text, "\n"), text);
		write_flags(stream, &log, NULL);
		for (struct service_reader reader = {0};
		     readers < REPORT_READERS_MAX && service_reader_next(service, log.id, reader.name, &reader);
		     readers++)
			write_reader(service, stream, &log, &reader);
	}
}

/* Without the comments. */
static void write_metrics(struct service *service, FILE *stream)
{
	struct service_figure *const figures = malloc(SERVICE_FIGURES_MAX * sizeof *figures);
	struct observe_gauge *const gauges = malloc(SERVICE_FIGURES_MAX * sizeof *gauges);
	const size_t count = figures != NULL && gauges != NULL ? service_figures(service, figures) : 0;
	char *text = NULL;
	size_t size = 0;
	for (size_t i = 0; i < count; i++)
		gauges[i] = (struct observe_gauge){figures[i].name, figures[i].value, figures[i].label,
		                                   figures[i].text};
	(void)fputs("\n## metrics\n", stream);
	if (observe_render(gauges, count, &text, &size) == 0) {
		for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;)
			if (line[0] != '#' && line[0] != '\0')
				(void)fprintf(stream, "%s\n", line);
		free(text);
	}
	free(gauges);
	free(figures);
}

void report_write(struct service *service, FILE *stream)
{
	write_member(service, stream);
	write_options(stream);
	write_cluster(service, stream);
	write_logs(service, stream);
	write_metrics(service, stream);
}
