#include "fs/spool/redirect.h"

#include "fs/spool/private.h"
#include "fs/stranded.h"

#include <stdio.h>
#include <unistd.h>

/* A full batch has more records than this, unless its lines are long; and then it has more bytes. */
constexpr uint64_t TWIN_LINES = 256;
constexpr uint64_t TWIN_SIZE = 32 << 10;

FORMAT(fs_stranded, 768, AT(log, 88) && AT(cluster, 344) && AT(batch, 368) && AT(waiting_size, 488));
static_assert(FS_STRANDED_FOLDER_SIZE >= DIRECTORY_FOLDER_SIZE);

static bool is_stranded(const struct spool_log *log)
{
	return log->about.is_gone || log->about.is_redirected;
}

/* ---- Finding a folder ---- */

/* Folders are in the order of their logs' slots and ids, and then of their names. */
static int find_next(struct spool *spool, const struct service_state *state, const struct fs_stranded *after,
                     struct spool_log **found)
{
	const uint32_t slot = after->own_id % SERVICE_LOG_SLOTS;
	for (struct spool_log *log = known_first(spool, slot);
	     log != nullptr && (*found == nullptr || (*found)->about.id == log->about.id); log = known_next(log)) {
		const uint32_t id = log->about.id;
		if (id % SERVICE_LOG_SLOTS == slot &&
		    (id < after->own_id || (id == after->own_id && strcmp(log->folder, after->folder) <= 0)))
			continue;
		if (!known_review(log, state) && !log->about.is_gone)
			return -EAGAIN;
		if (is_stranded(log) && (*found == nullptr || strcmp(log->folder, (*found)->folder) < 0))
			*found = log;
	}
	return *found != nullptr ? 0 : -ENOENT;
}

static int find(struct spool *spool, const struct service_state *state, const struct fs_stranded *asked,
                struct spool_log **found)
{
	*found = known_folder(spool, asked->log, asked->folder);
	if (*found != nullptr)
		known_review(*found, state);
	return *found != nullptr && is_stranded(*found) ? 0 : -ENOENT;
}

/* ---- Describing it ---- */

static const struct progress_batch *batch_of(const struct spool_log *log)
{
	return (log->sender.progress.batch.flags & PROGRESS_BATCH) ? &log->sender.progress.batch : nullptr;
}

static bool is_busy(const struct spool_log *log)
{
	const struct log_sender *const sender = &log->sender;
	return sender->round != nullptr || sender->save != nullptr || sender->append != nullptr || sender->is_dropping;
}

/* A mark with many equal lines fills several batches that are equal too, and each has one piece. */
static struct fs_stranded_batch describe_batch(const struct spool_log *log)
{
	const struct progress_batch *const batch = &log->sender.progress.batch;
	const struct progress_piece *const pieces = log->sender.pieces.data;
	const size_t piece_count = log->sender.pieces.size / sizeof *pieces;
	const uint64_t lines = sending_batch_lines(log);
	struct fs_stranded_batch told = {.first_try_ns = batch->first_ns,
	                                 .time_ns = batch->loss.lines > 0 || piece_count == 0 ? batch->loss.time_ns
	                                                                                      : pieces->time_ns,
	                                 .count = (uint32_t)lines + (batch->loss.lines > 0),
	                                 .checksum = batch->checksum,
	                                 .has_twin = piece_count == 1 && pieces->begin > 0 &&
	                                             (lines >= TWIN_LINES || pieces->end - pieces->begin >= TWIN_SIZE)};
	static_assert(sizeof told.id == sizeof batch->id && sizeof told.host == sizeof batch->host);
	memcpy(told.id, batch->id, sizeof told.id);
	memcpy(told.host, batch->host, sizeof told.host);
	return told;
}

/* Why no log can take the lines of a folder that is gone, or nullptr. */
static const char *find_home(const struct spool_log *log, struct service_log *home)
{
	if (log->is_nameless)
		return log->unsent.hold != nullptr ? log->unsent.hold : "";
	if (service_log_find(log->spool->service, log->about.name, home) != 0)
		return "this mount sees no log of that name; create it, or grant the mount the right 'produce' on it";
	return home->compact ? "the log is compacted, and lines have no keys" : nullptr;
}

static uint64_t oldest_ns(const struct spool_log *log)
{
	for (const struct queue *queue = TAILQ_FIRST(&log->queues); queue != nullptr; queue = TAILQ_NEXT(queue, in_log))
		if (queue->is_unseen && queue->state != QUEUE_RETIRED)
			return 0;
	return log->unsent.waiting_size > 0 ? log->by_age.major : UINT64_MAX;
}

static void describe(struct spool_log *log, const struct service_state *state, struct fs_stranded *told)
{
	struct service_log home = {.id = log->about.id};
	sending_review(log);
	report_log(log);
	const char *reason = log->about.is_gone ? find_home(log, &home) : nullptr;
	*told = (struct fs_stranded){.cluster = state->cluster,
	                             .log_id = home.id,
	                             .own_id = log->about.id,
	                             .waiting_size = log->unsent.waiting_size,
	                             .oldest_ns = oldest_ns(log),
	                             .held_size = log->unsent.held_size};
	if (!log->about.is_gone) {
		told->state = FS_STRANDED_REDIRECTED;
		reason = log->unsent.hold;
		if (reason == nullptr && log->sender.refusal != 0)
			reason = submit_reason(log->sender.refusal);
	} else if (reason != nullptr && told->oldest_ns != 0) {
		told->state = FS_STRANDED_HOMELESS;
	} else if (reason == nullptr && !is_busy(log) && batch_of(log) != nullptr &&
	           (batch_of(log)->flags & PROGRESS_ATTRIBUTES)) {
		told->state = FS_STRANDED_IN_DOUBT;
		told->batch = describe_batch(log);
	} else {
		told->state = FS_STRANDED_PENDING;
	}
	(void)snprintf(told->folder, sizeof told->folder, "%s", log->folder);
	(void)snprintf(told->log, sizeof told->log, "%s", log->about.name);
	(void)snprintf(told->reason, sizeof told->reason, "%s", reason != nullptr ? reason : "");
}

/* ---- Sending it ---- */

/* Without attributes, nothing tells a batch's records from others. */
static void settle(struct spool_log *log, const struct fs_stranded *asked)
{
	const struct progress_batch *const batch = batch_of(log);
	const bool is_checkable = (batch->flags & PROGRESS_ATTRIBUTES) != 0;
	const enum fs_stranded_verdict verdict = is_checkable ? asked->verdict : FS_STRANDED_UNCHECKED;
	if (is_checkable && (verdict == FS_STRANDED_NO_VERDICT || verdict > FS_STRANDED_UNCHECKED ||
	                     memcmp(batch->id, asked->batch.id, sizeof batch->id) != 0))
		return;
	if (verdict == FS_STRANDED_UNCHECKED)
		report_repeat(log, sending_batch_lines(log), "the log was not checked for a stranded batch");
	sending_settle(log, verdict == FS_STRANDED_STORED);
}

static void take_step(struct spool_log *log, const struct service_state *state, const struct fs_stranded *asked)
{
	struct service_log home;
	if (!log->about.is_gone || is_busy(log) || find_home(log, &home) != nullptr ||
	    asked->cluster != state->cluster || asked->log_id != home.id)
		return;
	if (batch_of(log) != nullptr)
		settle(log, asked);
	else if (!log->sender.is_dirty)
		known_redirect(log, state->cluster, home.id);
}

/* ---- Requests ---- */

static int serve(struct fs *fs, fuse_req_t req, bool sends, struct fs_stranded *folder)
{
	struct service_state state;
	struct spool_log *log = nullptr;
	service_state(fs->service, &state);
	if (fs->draining || state.cluster == 0 || !state.settled || state.leader == 0 || state.no_server != nullptr)
		return -EAGAIN;
	folder->folder[sizeof folder->folder - 1] = folder->log[sizeof folder->log - 1] = '\0';
	int rc = (sends ? find : find_next)(fs->spool.spool, &state, folder, &log);
	if (rc == 0 && sends && !log->is_nameless)
		rc = access_named(fs, access_caller(req), AUTH_PRODUCE, log->about.name);
	if (rc == 0 && sends)
		take_step(log, &state, folder);
	if (rc == 0)
		describe(log, &state, folder);
	return rc;
}

static void answer(struct fs *fs, fuse_req_t req, bool sends, struct fs_stranded *folder)
{
	const int rc = serve(fs, req, sends, folder);
	if (rc == 0)
		reply_ioctl(req, folder, sizeof *folder);
	else
		reply_quietly(req, rc); /* the command says why */
}

/* Without the leader's word, a mount that has not noticed a restore yet would report that nothing is stranded. A spare
 * gets no entries, but knows its cluster. */
static void answer_first(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct service_state state;
	service_state(fs->service, &state);
	if (settle->freshness == SERVICE_CONFIRMED || state.spare)
		answer(fs, req, false, &(struct fs_stranded){});
	else
		reply_quietly(req, -EAGAIN);
}

/* The mount's user can read and change the spool's directory anyway. Others must not choose who gets to read a line. */
void redirect_ioctl(fuse_req_t req, fuse_ino_t node, unsigned command, void *, struct fuse_file_info *, unsigned,
                    const void *data, size_t data_size, size_t answer_size)
{
	struct fs *const fs = fuse_req_userdata(req);
	const uid_t caller = fuse_req_ctx(req)->uid;
	struct fs_stranded folder;
	if (node_kind(node) != NODE_SPOOL_STATUS || fs->spool.spool == nullptr || data_size != sizeof folder ||
	    answer_size != sizeof folder || (command != FS_STRANDED_NEXT && command != FS_STRANDED_SEND)) {
		reply_error(req, -ENOTTY);
		return;
	}
	memcpy(&folder, data, sizeof folder);
	if (caller != 0 && caller != geteuid())
		reply_quietly(req, -EPERM);
	else if (command == FS_STRANDED_NEXT && folder.folder[0] == '\0')
		settle_fresh(fs, req, &(struct settle){.again = answer_first, .node = node_id(NODE_ROOT, 0)});
	else
		answer(fs, req, command == FS_STRANDED_SEND, &folder);
}
