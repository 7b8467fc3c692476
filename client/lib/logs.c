/* logs: the calls that manage logs. */
#include "client/lib/private.h"

#include <errno.h>

int clog_trim(struct clog_log *log, uint64_t offset)
{
	return lib_command(log, &(struct service_command){.kind = SERVICE_TRIM, .log = log->id, .offset = offset});
}

int clog_retain(struct clog_log *log, uint64_t bytes, uint64_t age_ns)
{
	struct service_command command = {.kind = SERVICE_RETAIN, .log = log->id, .retain = {bytes, age_ns}};
	return lib_command(log, &command);
}

int clog_create(struct clog_log *log, const char *name)
{
	return lib_command(log, &(struct service_command){.kind = SERVICE_CREATE_LOG, .name = name});
}

int clog_remove(struct clog_log *log, const char *name)
{
	struct service_command find = {.kind = SERVICE_FIND_LOG, .name = name};
	int status = lib_command(log, &find);
	struct service_command command = {.kind = SERVICE_REMOVE_LOG, .log = (uint32_t)find.id};
	if (status == 0)
		status = lib_command(log, &command);
	return status == -EIDRM ? -ENOENT : status;
}

struct listing {
	struct clog_log *log;
	int (*each)(const struct clog_info *info, void *arg);
	void *arg;
	uint32_t page;
};

static void take_page(void *arg, int status, const struct service_log *logs, size_t count, uint32_t next_page)
{
	struct listing *const listing = arg;
	for (size_t i = 0; i < count && status == 0; i++) {
		const struct clog_info info = {.name = logs[i].name,
		                               .first_offset = logs[i].first_offset,
		                               .next_offset = logs[i].next_offset,
		                               .bytes = logs[i].stream_end - logs[i].stream_begin,
		                               .retain_bytes = logs[i].retain_bytes,
		                               .retain_ns = logs[i].retain_ns,
		                               .whole_parts = logs[i].whole_parts,
		                               .compact = logs[i].compact,
		                               .expire_keys = logs[i].expire_keys,
		                               .start_offset = service_log_start(&logs[i]),
		                               .kept_count = logs[i].kept_count,
		                               .kept_bytes = logs[i].kept_size,
		                               .cap = logs[i].cap};
		status = listing->each(&info, listing->arg);
	}
	listing->page = next_page;
	listing->log->status = status;
	listing->log->done = true;
}

int clog_list(struct clog_log *log, int (*each)(const struct clog_info *info, void *arg), void *arg)
{
	struct listing listing = {.log = log, .each = each, .arg = arg};
	struct signals signals;
	do {
		lib_enter(log, &signals);
		log->status = client_logs(log->client, listing.page, take_page, &listing);
		if (log->status == 0)
			lib_wait(log);
	} while (lib_leave(log, &signals, log->status) == 0 && listing.page != 0);
	return log->status;
}
