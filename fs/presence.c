/* presence: requests for logs and readers that this member does not know yet.
 *
 * A name that is unknown here may have been created at another member a moment ago, so the leader is asked. An id that
 * is unknown belongs to a removed log, except just after a restart: the member may not know yet that the log's creation
 * is committed. Requests for such an id are parked, and served from the start once it knows.
 *
 * A mount that is a network client learns of readers only by asking. After a hand-over the kernel still has nodes of
 * readers that the last process knew, such as a worker's current folder. So a request for an unknown reader is parked
 * while we ask.
 *
 * A stray member refuses every request for the contents of a log, since it may have another cluster's logs. */
#include "fs/caller/inquiry.h"
#include "fs/core/raw.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define FIND_MS 2000u /* how long the lookup of an unknown name waits for the leader */

struct finding {
	struct command command;
	struct timer deadline;
	char name[SERVICE_LOG_NAME_SIZE];
};

/* A parked request for a node whose log or reader this member does not know yet. */
struct stranger {
	struct wait wait;
	uint64_t node;
	int absence;                     /* the error to return if the node's reader does not exist */
	struct service_command question; /* asks the leader for the readers of the node's log */
	bool asking;                     /* the service has not answered `question` yet */
};

/* ---- Unknown names ---- */

static void look_up_here(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct service_log log;
	if (service_log_find(fs->service, settle->name, &log) == 0)
		tree_log_entry(req, log.id);
	else
		reply_refusal_of(req, settle->name, service_absence(settle->freshness), NULL);
}

/* Used when the leader has not said whether a log of this name exists: refreshes the list of logs and looks the name up
 * locally. The refresh decides how long to wait, and whether the answer may be ENOENT. */
static void fall_back(fuse_req_t req, const char *name)
{
	if (req != NULL)
		settle_fresh(fuse_req_userdata(req), req,
		             &(struct settle){.again = look_up_here, .node = node_id(NODE_ROOT, 0), .name = name});
}

static void time_out(struct timer *timer)
{
	struct finding *finding = CONTAINER_OF(timer, struct finding, deadline);
	fall_back(wait_take(&finding->command.wait), finding->name);
}

static void found(struct command *command, fuse_req_t req, int status)
{
	struct fs *fs = command->wait.fs;
	timer_stop(&fs->timers, &CONTAINER_OF(command, struct finding, command)->deadline);
	if (req != NULL && status == 0)
		tree_log_entry(req, (uint32_t)command->command.id);
	else if (req != NULL && status == -EACCES && service_withholds(fs->service, SERVICE_WITHHELD_LOGS))
		reply_error(req, status); /* the name may be a log that the server hides from this client */
	else
		reply_refusal_of(req, command->command.name, -ENOENT, NULL);
}

static int ask_leader(struct fs *fs, fuse_req_t req, const char *name)
{
	if (settle_leaderless(fs)) {
		fall_back(req, name);
		return 0;
	}
	struct finding *finding = calloc(1, sizeof *finding);
	if (finding == NULL)
		return -ENOMEM;
	snprintf(finding->name, sizeof finding->name, "%s", name);
	finding->command.command.kind = SERVICE_FIND_LOG;
	finding->command.command.name = finding->name;
	finding->command.answered = found;
	timer_set(&fs->timers, &finding->deadline, uv_now(fs->timers.loop) + FIND_MS, time_out);
	command_start(&finding->command, fs, req);
	return 0;
}

/* ---- Unknown ids ---- */

static void readers_found(struct service_command *question, void *arg)
{
	struct stranger *stranger = arg;
	struct service_reader reader;
	const bool answered = question->status == 0 || question->status == -EIDRM;
	stranger->asking = false;
	if (readers_of(stranger->wait.fs, stranger->node, &reader) != 0)
		reply_error(wait_take(&stranger->wait), answered ? stranger->absence : question->status);
}

static int ask_for_readers(struct fs *fs, struct stranger *stranger)
{
	stranger->question.kind = SERVICE_FIND_READERS;
	stranger->question.log = node_log(&fs->keep, stranger->node);
	stranger->question.user = access_requester(fs, stranger->wait.req);
	stranger->asking = true;
	return service_command(fs->service, &stranger->question, readers_found, stranger);
}

static void check(struct wait *wait)
{
	struct stranger *stranger = CONTAINER_OF(wait, struct stranger, wait);
	struct fs *fs = wait->fs;
	const bool has_time = !fs->draining && uv_now(fs->timers.loop) - wait->since_ms < FS_DEADLINE_MS;
	if (stranger->asking || (!settle_done(fs) && has_time)) {
		wait_set_deadline(wait, timers_next_tick_ms(&fs->timers));
		return;
	}
	if (settle_done(fs) && wait->req != NULL)
		wait_replay(wait, wait_take(wait), inquiry_serve);
	else
		reply_error(wait_end(wait), -EHOSTUNREACH);
	free(stranger);
}

static const struct wait_type stranger_wait = {.due = check};

static int park(struct fs *fs, fuse_req_t req, uint64_t node, int absence, bool asks)
{
	if (fs->draining)
		return -ESHUTDOWN;
	if (pools_check(fs, POOLS_PARKED_BYTES, fuse_req_ctx(req)->uid, raw_size(fs)) != 0)
		return -EAGAIN;
	struct stranger *stranger = calloc(1, sizeof *stranger);
	if (stranger == NULL)
		return -ENOMEM;
	stranger->node = node;
	stranger->absence = absence;
	const int rc = asks ? ask_for_readers(fs, stranger) : 0;
	if (rc < 0) {
		free(stranger);
		return rc;
	}
	wait_begin(&stranger->wait, fs, &stranger_wait);
	wait_set_deadline(&stranger->wait, timers_next_tick_ms(&fs->timers));
	wait_park(&stranger->wait, req);
	return 0;
}

/* ---- Requests ---- */

/* Whether the member is stray, or has yet to find out. If so, the request is refused or parked. */
static bool is_stopped(struct fs *fs, fuse_req_t req, uint64_t node)
{
	if (!service_is_stray(fs->service) && !service_is_listening(fs->service))
		return false;
	const int rc = service_is_stray(fs->service) ? -ESHUTDOWN : park(fs, req, node, -ENOENT, false);
	if (rc != 0)
		reply_error(req, rc);
	return true;
}

static bool lies_in_log(enum node_kind kind)
{
	while (kind != NODE_NONE && kind != NODE_LOG)
		kind = node_type(kind)->folder;
	return kind == NODE_LOG;
}

/* A log's own folder shows nothing, and is on the way to its spool/. */
static bool shows_data(enum node_kind kind)
{
	return kind == NODE_ACL || (kind != NODE_LOG && lies_in_log(kind));
}

void presence_lookup(struct fs *fs, fuse_req_t req, const char *name)
{
	struct service_log log;
	/* A known log is found by any caller, even without rights: after a refusal the kernel would drop the name for
	 * all users, and break their working directories. */
	if (service_log_find(fs->service, name, &log) == 0) {
		tree_log_entry(req, log.id);
		return;
	}
	if (is_stopped(fs, req, node_id(NODE_ROOT, 0)))
		return;
	if (presence_is_blank(fs)) { /* it cannot say that there is no such log */
		const int rc = park(fs, req, node_id(NODE_ROOT, 0), -ENOENT, false);
		if (rc != 0)
			reply_error(req, rc);
		return;
	}
	const struct auth_principal caller = access_caller(req);
	const bool entitled = access_any(fs, caller, name);
	const int rc = entitled ? ask_leader(fs, req, name) : access_ask(fs, caller, node_id(NODE_ROOT, 0), false);
	if (rc != 0 || !entitled)
		reply_error(req, rc != 0 ? rc : -ENOENT);
}

bool presence_is_blank(const struct fs *fs)
{
	struct service_state state;
	if (fs->spool.spool == NULL) /* only a spool lets a mount begin without a server */
		return false;
	service_state(fs->service, &state);
	return state.unreached;
}

/* Whether the node would show the default log, for which such a client has only zeros. */
static bool is_placeholder(const struct fs *fs, uint64_t node)
{
	return lies_in_log(node_kind(node)) && presence_is_blank(fs);
}

bool presence_check(struct fs *fs, fuse_req_t req, uint64_t node, int error)
{
	struct service_log log;
	struct service_reader reader;
	if (shows_data(node_kind(node)) && is_stopped(fs, req, node))
		return false;
	const bool has_log = node_is_plain(node) ? !is_placeholder(fs, node) : logs_of(fs, node, &log) == 0;
	if (has_log && (!node_is_of_reader(node) || readers_of(fs, node, &reader) == 0))
		return true;
	const bool asks = has_log && fs->taken && settle_done(fs) && !settle_leaderless(fs);
	const int rc = settle_done(fs) && !asks ? error : park(fs, req, node, error, asks);
	if (rc != 0)
		reply_error(req, rc);
	return false;
}
