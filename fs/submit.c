#include "fs/private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

bool submit_refused(int status)
{
	return status != 0 && !service_unknown(status);
}

static void append_answered(struct service_append *append, void *arg)
{
	struct submit *submit = arg;
	struct fs *fs = submit->pending.fs;
	struct handle *handle = submit->handle;
	const int status = append->status;
	if (append->span.context.sampled)
		trace_add(&(struct trace_span){
			.scope = append->span,
			.kind = TRACE_INTERNAL,
			.name = "write",
			.attributes = {TRACE_NUMBER("clog.records", append->count),
		                       status == 0 ? TRACE_NUMBER("clog.offset", append->first_offset)
		                                   : TRACE_TEXT("error.type", strerrorname_np(-status))},
			.error = status == 0 ? NULL : strerrordesc_np(-status)});
	submit->answered(submit, pending_end(&submit->pending), status);
	free(submit);
	handle_destroy(handle);
	session_answered(fs);
}

int submit_start(struct submit *submit, struct fs *fs, fuse_req_t req, const void *data, const uint32_t *sizes,
                 uint32_t count)
{
	if (fs->draining)
		return -ESHUTDOWN;
	const struct trace_scope span = trace_enter(&(struct trace_context){0});
	const struct service_batch batch = {data, sizes, count};
	const struct service_target target = {.log = node_log(&fs->keep, submit->handle->kept->node),
	                                      .expected = submit->expected};
	int rc = service_append_to(fs->service, &submit->append, &target, &batch, append_answered, submit);
	if (rc < 0)
		return rc;
	submit->append.span = span;
	session_wait(fs);
	handle_keep(submit->handle);
	pending_start(&submit->pending, fs, req);
	return 0;
}
