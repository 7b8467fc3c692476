#include "fs/private.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "service/readers/due.h"
#include "service/readers/excess.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Appends wait, and none was acknowledged for so long: it may be an outage. */
#define OUTAGE_MS 250u
#define EXPLAIN_MS 1000u /* between two events about refused appends */
#define TOO_OLD                                                                                                        \
	"cannot append with a due time: a member is unreachable or too old to support it; start or upgrade that "      \
	"member"
#define KEYLESS "a compacted log accepts only records with a key; write to a file in keys/"

void submit_set_timeout(struct fs *fs, uint64_t timeout_ms)
{
	/* A write may wait twice, and the kernel cuts the whole mount off when one waits longer than it allows. */
	const bool limited = fs->patience_ms != 0 && timeout_ms > fs->patience_ms / 2;
	fs->patience.timeout_ms = limited ? fs->patience_ms / 2 : timeout_ms;
}

void submit_hurry(struct fs *fs)
{
	if (fs->patience.timeout_ms > FS_DEADLINE_MS)
		fs->patience.timeout_ms = FS_DEADLINE_MS;
	fs->buffered.patience.timeout_ms = FS_DEADLINE_MS;
}

int fs_obstacle(const struct fs *fs, struct clog_error *err)
{
	const bool has_writes = fs->submit_count > 0 || fs->pools[POOLS_WRITES].total > 0;
	const int rc = buffered_obstacle(fs, err);
	if (rc == 0 && has_writes && fs->patience.timeout_ms > FS_DEADLINE_MS &&
	    uv_now(fs->poll.loop) - fs->appended_ms >= OUTAGE_MS)
		return clog_error_set(err, -EAGAIN, "they are waiting for the cluster to become available");
	return rc;
}

bool submit_refused(int status)
{
	return status != 0 && !service_unknown(status);
}

bool submit_may_explain(struct fs *fs)
{
	return observe_limit_allows(&fs->explained, uv_now(fs->poll.loop), EXPLAIN_MS);
}

const char *submit_reason(int status)
{
	/* The table's sentence is a member's answer to a client. Here the client is this mount. */
	if (status == -EREMCHG)
		return "the cluster was replaced by a restore or recovery";
	const char *const message = refusal_of(status)->sentence;
	return message != NULL ? message : strerror(-status);
}

/* "No data available", "Disk quota exceeded" and "out of range" do not tell the writer what is wrong. */
void submit_explain(struct fs *fs, const struct handle *handle, int status)
{
	struct service_log log;
	struct service_reader reader;
	char cause[SERVICE_HEALTH_SIZE];
	if (status == 0 || status == -EAGAIN || logs_of(fs, handle->kept->node, &log) != 0)
		return;
	const bool too_old = status == -EPROTONOSUPPORT && node_kind(handle->kept->node) == NODE_DUE_FILE;
	const char *reason = access_space(fs, handle->opener, status, log.id, cause);
	if (reason == NULL)
		reason = too_old ? TOO_OLD : status == -ENODATA ? KEYLESS : submit_reason(status);
	explain_note(fs, handle->opener.uid, handle->kept->node, NULL, status,
	             reason == submit_reason(status) ? NULL : reason);
	if ((status != -ENODATA && status != -EDQUOT && status != -ERANGE && !too_old) || !submit_may_explain(fs))
		return;
	if (status == -EDQUOT)
		observe_event(OBSERVE_WARNING, "append_capped", OBSERVE_TEXT("log", log.name),
		              OBSERVE_NUMBER("uid", handle->opener.uid), OBSERVE_NUMBER("cap", log.cap),
		              OBSERVE_TEXT("advice", refusal_of(status)->http_advice),
		              OBSERVE_TEXT("reason", service_excess_blame(fs->service, status, log.id, &log, &reader)
		                                             ? service_excess_print(&log, &reader, cause)
		                                             : reason));
	else if (status == -ENODATA)
		observe_event(OBSERVE_WARNING, "append_keyless", OBSERVE_TEXT("log", log.name),
		              OBSERVE_NUMBER("uid", handle->opener.uid), OBSERVE_TEXT("reason", reason));
	else
		observe_event(OBSERVE_WARNING, "due_refused", OBSERVE_TEXT("log", log.name),
		              OBSERVE_NUMBER("uid", handle->opener.uid), OBSERVE_TEXT("reason", reason));
}

static void append_answered(struct service_append *append, void *arg)
{
	struct submit *submit = arg;
	struct fs *fs = submit->wait.fs;
	struct handle *handle = submit->handle;
	const int status = append->status;
	fs->submit_count -= submit->patience == NULL;
	wait_focus(&submit->wait);
	if (status == 0)
		fs->appended_ms = uv_now(fs->poll.loop);
	if (status == -EAGAIN)
		handle_explain(handle, status);
	if (!submit->is_repeat)
		submit_explain(fs, handle, status);
	if (append->span.context.sampled)
		trace_add(&(struct trace_span){
			.scope = append->span,
			.kind = TRACE_INTERNAL,
			.name = "write",
			.attributes = {TRACE_NUMBER("clog.records", append->count),
		                       status == 0 ? TRACE_NUMBER("clog.offset", append->first_offset)
		                                   : TRACE_TEXT("error.type", strerrorname_np(-status))},
			.error = status == 0 ? NULL : strerrordesc_np(-status)});
	submit->answered(submit, wait_end(&submit->wait), status);
	free(submit);
	handle_destroy(handle);
}

int submit_start(struct submit *submit, struct fs *fs, fuse_req_t req, const void *data, const uint32_t *sizes,
                 uint32_t count)
{
	const struct service_patience *const usual = fs->patience.timeout_ms != 0 ? &fs->patience : NULL;
	if (fs->draining && submit->patience == NULL)
		return -ESHUTDOWN;
	const struct trace_scope span = trace_enter(&(struct trace_context){0});
	const struct service_bytes *const attributes = &submit->attributes;
	const struct service_batch batch = {data, sizes, count, attributes->data,
	                                    attributes->size > 0 ? &attributes->size : NULL};
	const struct service_target target = {.log = node_log(&fs->keep, submit->handle->kept->node),
	                                      .expected = submit->expected,
	                                      .id = submit->id,
	                                      .user = access_user(fs, submit->handle->opener.uid),
	                                      .patience = submit->patience != NULL ? submit->patience : usual};
	int rc = service_append_to(fs->service, &submit->append, &target, &batch, append_answered, submit);
	if (!submit->is_repeat)
		submit_explain(fs, submit->handle, rc);
	if (rc < 0)
		return rc;
	submit->append.span = span;
	fs->submit_count += submit->patience == NULL;
	handle_keep(submit->handle);
	wait_for_service(&submit->wait, fs, req);
	return 0;
}
