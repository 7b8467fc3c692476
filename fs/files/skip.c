/* skip and wake: each offset that is written becomes a SERVICE_SKIP or a SERVICE_WAKE, one after the other. */
#include "fs/files/readers.h"

#include "base/observe/observe.h"
#include "fs/files/skip_text.h"
#include "service/gate/gate.h"
#include "service/readers/queue.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ALLOWED "up to 4096 decimal offsets, separated by white space"
#define REFUSED UINT64_MAX /* in keep_file.value: a write was refused. Other values are skip_text_parse's *cut */

/* A write to `skip` or `wake` in progress: one command runs for each of its offsets. */
struct skipping {
	struct gate_caller caller;
	uint64_t node;
	size_t size;
	uint32_t done;
	struct skip_list list;
};

struct skip_step {
	struct command command;
	struct skipping *skipping;
};

static void skip_next(struct fs *fs, fuse_req_t req, struct skipping *skipping);

static void answered(struct command *command, fuse_req_t req, int status)
{
	struct skipping *skipping = ((struct skip_step *)command)->skipping;
	struct fs *fs = command->wait.fs;
	char path[FS_PATH_SIZE], text[24] = "all";
	struct clog_error cause;
	logs_path(fs, skipping->node, path);
	if (command->command.offset != SERVICE_WAKE_ALL)
		snprintf(text, sizeof text, "%" PRIu64, command->command.offset);
	const bool is_known = service_explain(fs->service, &command->command, status, &cause);
	const struct gate_file file = {path, text, reply_errno(status), is_known ? cause.text : NULL};
	gate_record(&skipping->caller, &command->command, status, &file);
	if (status != 0 && status != -EAGAIN) /* command.c has explained that */
		explain_note(fs, skipping->caller.principal.uid, skipping->node, path, status, file.reason);
	if (status == 0 && req != NULL) {
		skip_next(fs, req, skipping);
		return;
	}
	free(skipping);
	reply_error(req, status);
}

/* Starts the next command, or answers the write and frees `skipping`. */
static void skip_next(struct fs *fs, fuse_req_t req, struct skipping *skipping)
{
	if (skipping->done == skipping->list.count) {
		reply_written(req, skipping->size);
		free(skipping);
		return;
	}
	const bool wakes = node_kind(skipping->node) == NODE_READER_WAKE;
	struct service_command command = {.kind = wakes ? SERVICE_WAKE : SERVICE_SKIP,
	                                  .log = node_log(&fs->keep, skipping->node),
	                                  .reader = (uint32_t)node_log_number(&fs->keep, skipping->node),
	                                  .offset = skipping->list.offsets[skipping->done++]};
	const int rc = gate_judge(&skipping->caller, &command);
	struct skip_step *step = rc == 0 ? malloc(sizeof *step) : NULL;
	if (step == NULL) {
		reply_refusal_of(req, NULL,
		                 rc == 0         ? -ENOMEM
		                 : rc == -EAGAIN ? -EACCES
		                                 : rc,
		                 rc != 0 ? skipping->caller.refusal : NULL);
		free(skipping);
		return;
	}
	*step = (struct skip_step){.command = {.command = command, .answered = answered}, .skipping = skipping};
	command_start(&step->command, fs, req);
}

void skip_write(struct fs *fs, const struct write *write)
{
	const struct handle *handle = handle_of(fs, &write->file);
	struct skipping *skipping = calloc(1, sizeof *skipping);
	char path[FS_PATH_SIZE];
	if (skipping == NULL) {
		handle->kept->value = REFUSED;
		reply_error(write->req, -ENOMEM);
		return;
	}
	const char *flaw = "an earlier write to this open file was refused";
	const bool wakes = node_kind(write->node) == NODE_READER_WAKE;
	if (wakes && handle->kept->value == 0 && skip_text_is_all(write->data, write->size)) {
		skipping->list.offsets[skipping->list.count++] = SERVICE_WAKE_ALL;
		flaw = NULL;
	} else if (handle->kept->value != REFUSED) {
		flaw = skip_text_parse(&skipping->list, &handle->kept->value, write->data, write->size);
	}
	if (flaw == NULL) {
		gate_init(&skipping->caller, "mount", fs->service, fs->auth, &handle->opener, NULL);
		skipping->node = write->node;
		skipping->size = write->size;
		skip_next(fs, write->req, skipping);
		return;
	}
	static_assert(SKIP_OFFSETS_MAX == 4096, "a sentence names it");
	logs_path(fs, write->node, path);
	observe_event(OBSERVE_WARNING, "admin_refused", OBSERVE_TEXT("file", path), OBSERVE_NUMBER("size", write->size),
	              OBSERVE_NUMBER("uid", handle->opener.uid),
	              OBSERVE_TEXT("allowed", wakes ? ALLOWED ", or 'all'" : ALLOWED), OBSERVE_TEXT("reason", flaw));
	char cause[REFUSALS_LINE_SIZE];
	(void)snprintf(cause, sizeof cause, "%s; expected %s", flaw, wakes ? ALLOWED ", or 'all'" : ALLOWED);
	handle->kept->value = REFUSED;
	free(skipping);
	reply_refusal(write->req, -EINVAL, cause);
}
