/* since: a name in since/ is a point in time, and its file is the stream from that time on. */
#include "fs/private.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "fs/inotify/inotify.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct seeking {
	struct service_read read;
	struct wait wait;
};

static void answer(struct fs *fs, fuse_req_t req, struct service_read *read)
{
	uint64_t node;
	int rc = read->status;
	if (rc == 0)
		rc = node_make(&fs->keep, read->log, NODE_STREAM, read->record_position, &node);
	service_read_end(fs->service, read);
	if (rc == 0 && req != NULL)
		tree_entry(fs, req, node_since(node));
	else
		reply_error(req, rc);
}

static void found(struct service_read *read, void *arg)
{
	struct seeking *seeking = arg;
	answer(seeking->wait.fs, wait_end(&seeking->wait), read);
	free(seeking);
}

static void seek(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	if (settle_first(fs, req, settle))
		return;
	struct seeking *seeking = fs->draining ? NULL : calloc(1, sizeof *seeking);
	if (seeking == NULL) {
		reply_error(req, fs->draining ? -ESHUTDOWN : -ENOMEM);
		return;
	}
	seeking->read = (struct service_read){
		.kind = SERVICE_SEEK, .log = node_log(&fs->keep, settle->node), .time_ns = settle->time_ns};
	seeking->read.user = access_requester(fs, req);
	const int rc = service_read(fs->service, &seeking->read, found, seeking);
	if (rc == SERVICE_PENDING) {
		wait_for_service(&seeking->wait, fs, req);
		return;
	}
	if (rc == SERVICE_DONE)
		answer(fs, req, &seeking->read);
	else
		reply_error(req, rc);
	free(seeking);
}

void since_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	struct settle settle = {.again = seek, .node = folder};
	struct clog_error err = {0};
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	/* ENOENT and not EINVAL for an invalid time: programs look for .git and the like in every folder. */
	if (service_parse_when(name, strlen(name), now_ns, &settle.time_ns, &err) != 0) {
		reply_refusal(req, -ENOENT, err.text);
		return;
	}
	inotify_note_since(fs, folder, name);
	seek(fs, req, &settle);
}
