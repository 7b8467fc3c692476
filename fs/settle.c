/* settle: requests that depend on where the log ends.
 *
 * Another member may have acknowledged more records. So these requests first ask the leader for the log's end (a
 * *refresh*): lookups of records and parts that are not here, and of stream and since/WHEN; listings of records/,
 * parts/ and the top folder; opening stream, follow, first or the last part; stat of the last part. Reads of an open
 * file, and fstat of stream, do not: programs that poll at the end cause no traffic.
 *
 * After a start a member may not know yet whether the last records in its log are committed, though it may have
 * acknowledged them itself: until then its log seems to end too early (service_state.settled). */
#include "fs/file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_CONTACT_MS 2000u /* time allowed after a restart for the leader to contact this member */

struct settling {
	struct service_read read;
	struct wait wait;
	struct settle settle;
};

static void decided(struct service_read *read, void *arg)
{
	struct settling *settling = arg;
	struct fs *fs = settling->wait.fs;
	const struct settle settle = settling->settle;
	const uint64_t offset = read->offset;
	const int status = read->status;
	fuse_req_t req = wait_end(&settling->wait);
	service_read_end(fs->service, read);
	free(settling);
	if (status != 0 && status != -ENOENT && status != -ESTALE && status != -EIDRM) {
		reply_error(req, status);
	} else if (req != NULL) {
		fs->decided = offset + 1;
		settle.again(fs, req, &settle);
		fs->decided = 0;
	}
}

bool settle_done(const struct fs *fs)
{
	struct service_state state;
	service_state(fs->service, &state);
	return state.settled;
}

bool settle_leaderless(const struct fs *fs)
{
	struct service_state state;
	service_state(fs->service, &state);
	return (state.leader == 0 || state.behind) && state.settled && !service_refresh_waits(fs->service) &&
	       (!fs->taken || uv_now(fs->poll.loop) - fs->mounted_ms >= FIRST_CONTACT_MS);
}

bool settle_first(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct service_log log;
	/* A request that has already waited here waits again only if the log has grown since. */
	if (settle_done(fs) || fs->draining || logs_of(fs, settle->node, &log) != 0 || log.next_offset < fs->decided)
		return false;
	struct settling *settling = calloc(1, sizeof *settling);
	if (settling == NULL)
		return false;
	/* Ask for the record just past the end: the service answers once it knows whether that record is committed. */
	settling->settle = *settle;
	settling->read = (struct service_read){.kind = SERVICE_STAT, .log = log.id, .offset = log.next_offset};
	settling->read.user = access_requester(fs, req);
	const int rc = service_read(fs->service, &settling->read, decided, settling);
	if (rc == SERVICE_PENDING) {
		wait_for_service(&settling->wait, fs, req);
		return true;
	}
	if (rc == SERVICE_DONE)
		service_read_end(fs->service, &settling->read);
	free(settling);
	return false;
}

/* ---- Catching up with records that other members have acknowledged ---- */

struct refreshing {
	struct service_refresh refresh;
	struct wait wait;
	struct settle settle;
	char name[];
};

static void refreshed(void *arg)
{
	struct refreshing *refreshing = arg;
	struct fs *fs = refreshing->wait.fs;
	struct service_log log;
	fuse_req_t req = wait_end(&refreshing->wait);
	refreshing->settle.freshness = refreshing->refresh.freshness;
	fs->current.name = req != NULL ? refreshing->settle.name : NULL;
	/* The log was removed. After ESTALE the kernel resolves the path again, and finds a new log of that name. */
	if (logs_of(fs, refreshing->settle.node, &log) != 0)
		reply_error(req, -ESTALE);
	else if (req != NULL)
		refreshing->settle.again(fs, req, &refreshing->settle);
	fs->current.name = NULL;
	free(refreshing);
}

void settle_fresh(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	const size_t name_size = settle->name != NULL ? strlen(settle->name) : 0;
	/* A mount that is shutting down refuses instead of waiting for the leader: its local state may be stale. */
	const bool refuses = fs->draining && service_refresh_waits(fs->service);
	struct refreshing *refreshing = refuses ? NULL : calloc(1, sizeof *refreshing + name_size + 1);
	if (refreshing == NULL) {
		reply_error(req, refuses ? -ESHUTDOWN : -ENOMEM);
		return;
	}
	const uint32_t log = node_kind(settle->node) == NODE_ROOT ? SERVICE_LOG_LIST
	                                                          : node_log(&fs->keep, settle->node);
	if (service_refresh(fs->service, &refreshing->refresh, log, refreshed, refreshing) == SERVICE_DONE) {
		struct settle done = *settle;
		done.freshness = refreshing->refresh.freshness;
		free(refreshing);
		done.again(fs, req, &done);
		return;
	}
	refreshing->settle = *settle;
	if (settle->name != NULL)
		refreshing->settle.name = memcpy(refreshing->name, settle->name, name_size);
	wait_for_service(&refreshing->wait, fs, req);
}

bool settle_shows_end(const struct fs *fs, uint64_t node)
{
	const enum node_kind kind = node_kind(node);
	struct service_log log;
	if (kind != NODE_PART)
		return kind == NODE_STREAM || kind == NODE_FOLLOW || kind == NODE_FIRST;
	/* Only the last part can grow. A part begins up to one record's size before a multiple of the part size, and is
	 * complete once the log extends past the next multiple. */
	const uint64_t part = (node_log_number(&fs->keep, node) + SERVICE_RECORD_SIZE_MAX) / SERVICE_PART_SIZE;
	return logs_of(fs, node, &log) == 0 && log.stream_end <= (part + 1) * SERVICE_PART_SIZE;
}

static void open_now(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct fuse_file_info file = settle->file;
	node_ops(fs, settle->node)->open(fs, req, settle->node, &file);
}

void settle_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	if (settle_shows_end(fs, node))
		settle_fresh(fs, req, &(struct settle){.again = open_now, .node = node, .file = *file});
	else
		node_ops(fs, node)->open(fs, req, node, file);
}
