/* settle: requests that depend on where the log ends.
 *
 * After a start a member may not know yet whether the last records in its log are committed, though it may have acknowledged
 * them itself: until then its log seems to end too early (service_state.settled). */
#include "fs/private.h"

#include <errno.h>
#include <stdlib.h>

#define FIRST_CONTACT_MS 2000u /* after a start, until the leader has found the member */

struct settling {
	struct service_read read;
	struct pending pending;
	struct settle settle;
};

static void decided(struct service_read *read, void *arg)
{
	struct settling *settling = arg;
	struct fs *fs = settling->pending.fs;
	const struct settle settle = settling->settle;
	const uint64_t offset = read->offset;
	const int status = read->status;
	fuse_req_t req = pending_end(&settling->pending);
	service_read_end(fs->service, read);
	free(settling);
	if (status != 0 && status != -ENOENT && status != -ESTALE && status != -EIDRM) {
		reply_error(req, status);
	} else if (req != NULL) {
		fs->decided = offset + 1;
		settle.again(fs, req, &settle);
		fs->decided = 0;
	}
	session_answered(fs);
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
	return state.leader == 0 && state.settled &&
	       (!fs->taken || uv_now(fs->poll.loop) - fs->mounted_ms >= FIRST_CONTACT_MS);
}

bool settle_first(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct service_log log;
	/* Asked again, it waits for more only if there was more. */
	if (settle_done(fs) || fs->draining || logs_of(fs, settle->node, &log) != 0 || log.next_offset < fs->decided)
		return false;
	struct settling *settling = calloc(1, sizeof *settling);
	if (settling == NULL)
		return false;
	/* The read of the record that may come next is answered when it is known whether there is one. */
	settling->settle = *settle;
	settling->read = (struct service_read){.kind = SERVICE_STAT, .log = log.id, .offset = log.next_offset};
	const int rc = service_read(fs->service, &settling->read, decided, settling);
	if (rc == SERVICE_PENDING) {
		session_wait(fs);
		pending_start(&settling->pending, fs, req);
		return true;
	}
	if (rc == SERVICE_DONE)
		service_read_end(fs->service, &settling->read);
	free(settling);
	return false;
}
