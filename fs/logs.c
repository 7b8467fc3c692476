/* logs: the folders at the top, one for each log, and requests for logs that this member does not know yet.
 *
 * A name that is unknown here may have been created at another member a moment ago, so the leader is asked. An id that
 * is unknown belongs to a removed log, except just after a restart: until the state is settled the member may not know
 * that the log's creation is committed. Requests for such an id are parked, and served from the start once it knows.
 *
 * A client learns of readers only by asking. After a hand-over the kernel still has nodes of readers that the last
 * process knew, such as a worker's current folder. So a request for an unknown reader is parked while we ask. */
#include "fs/files/readers.h"
#include "fs/parked.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FIND_MS 2000u /* how long the lookup of an unknown name waits for the leader */

struct finding {
	struct command command;
	LIST_ENTRY(finding) link;
	uint64_t deadline_ms; /* of the loop's clock */
	char name[SERVICE_LOG_NAME_SIZE];
};

/* A request for an id that is not known yet. */
struct stranger {
	struct parked parked;
	uint64_t deadline_ms;
	uint64_t node;
	int absence;                     /* the answer if its reader does not exist */
	struct service_command question; /* for the readers of its log */
	bool asking;                     /* the service has the question */
};

int logs_of(const struct fs *fs, uint64_t node, struct service_log *log)
{
	return service_log(fs->service, node_log(&fs->keep, node), log);
}

void logs_path(const struct fs *fs, uint64_t node, char path[static FS_PATH_SIZE])
{
	struct service_log log;
	struct service_reader reader;
	const char *const folder = logs_of(fs, node, &log) == 0 ? log.name : "?";
	const struct node_type *const type = node_type(node_kind(node));
	const char *const name = type->name != NULL ? type->name : node_type(type->folder)->name;
	if (node_is_of_reader(node) && readers_of(fs, node, &reader) == 0)
		snprintf(path, FS_PATH_SIZE, "%s/readers/%s/%s", folder, reader.name, name);
	else
		snprintf(path, FS_PATH_SIZE, "%s/%s", folder, name);
}

/* ---- Unknown names ---- */

void logs_reply_entry(fuse_req_t req, uint32_t log)
{
	const struct fs *fs = fuse_req_userdata(req);
	const uint64_t node = node_in(log, NODE_LOG, 0);
	struct service_state state;
	struct stat attr;
	service_state(fs->service, &state);
	tree_attr_begin(fs, node, state.start_ns, &attr);
	reply_entry(req, node, &attr);
}

static void look_up_here(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct service_log log;
	if (service_log_find(fs->service, settle->name, &log) == 0)
		logs_reply_entry(req, log.id);
	else
		reply_error(req, service_absence(settle->freshness));
}

/* The leader has not said whether the name exists. A refresh decides how long to wait, and whether this member may deny
 * it. */
static void fall_back(fuse_req_t req, const char *name)
{
	if (req != NULL)
		settle_fresh(fuse_req_userdata(req), req,
		             &(struct settle){.again = look_up_here, .node = node_id(NODE_ROOT, 0), .name = name});
}

static void found(struct command *command, fuse_req_t req, int status)
{
	struct finding *finding = (struct finding *)command;
	LIST_REMOVE(finding, link);
	if (req != NULL && status == 0)
		logs_reply_entry(req, (uint32_t)command->command.id);
	else if (req != NULL && status == -EACCES &&
	         service_withholds(((struct fs *)fuse_req_userdata(req))->service, SERVICE_WITHHELD_LOGS))
		reply_error(req, status); /* it may be one of those */
	else
		reply_error(req, -ENOENT);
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
	finding->deadline_ms = uv_now(fs->poll.loop) + FIND_MS;
	finding->command.command.kind = SERVICE_FIND_LOG;
	finding->command.command.name = finding->name;
	finding->command.answered = found;
	LIST_INSERT_HEAD(&fs->findings, finding, link);
	session_look(fs);
	command_start(&finding->command, fs, req);
	return 0;
}

void logs_lookup(struct fs *fs, fuse_req_t req, const char *name)
{
	struct service_log log;
	/* For any caller: on a refusal the kernel would drop the name for all users, and break their working
	 * directories. */
	if (service_log_find(fs->service, name, &log) == 0) {
		logs_reply_entry(req, log.id);
		return;
	}
	const struct auth_principal caller = access_caller(req);
	const bool entitled = access_any(fs, caller, name);
	const int rc = entitled ? ask_leader(fs, req, name) : access_ask(fs, caller, node_id(NODE_ROOT, 0), false);
	if (rc != 0 || !entitled)
		reply_error(req, rc != 0 ? rc : -ENOENT);
}

/* ---- Unknown ids ---- */

static void readers_found(struct service_command *question, void *arg)
{
	struct stranger *stranger = arg;
	struct service_reader reader;
	const bool answered = question->status == 0 || question->status == -EIDRM;
	stranger->asking = false;
	if (readers_of(stranger->parked.pending.fs, stranger->node, &reader) != 0)
		reply_error(pending_end(&stranger->parked.pending), answered ? stranger->absence : question->status);
}

static int ask_for_readers(struct fs *fs, struct stranger *stranger)
{
	stranger->question.kind = SERVICE_FIND_READERS;
	stranger->question.log = node_log(&fs->keep, stranger->node);
	stranger->asking = true;
	return service_command(fs->service, &stranger->question, readers_found, stranger);
}

static enum parked_turn turn(const struct parked *parked, uint64_t now_ms)
{
	const struct stranger *stranger = (const struct stranger *)parked;
	if (stranger->asking)
		return PARKED_WAITS;
	if (settle_done(parked->pending.fs))
		return PARKED_STARTS_OVER;
	return parked->pending.fs->draining || now_ms >= stranger->deadline_ms ? PARKED_TIMED_OUT : PARKED_WAITS;
}

static int park(struct fs *fs, fuse_req_t req, uint64_t node, int absence, bool asks)
{
	if (fs->draining)
		return -ESHUTDOWN;
	if (!parked_has_room(fs))
		return -EAGAIN;
	struct stranger *stranger = parked_create(fs, sizeof *stranger);
	if (stranger == NULL)
		return -ENOMEM;
	stranger->node = node;
	stranger->absence = absence;
	const int rc = asks ? ask_for_readers(fs, stranger) : 0;
	if (rc < 0) {
		free(stranger);
		return rc;
	}
	stranger->deadline_ms = uv_now(fs->poll.loop) + FS_DEADLINE_MS;
	stranger->parked.turn = turn;
	parked_start(&stranger->parked, fs, req);
	return 0;
}

bool logs_present(struct fs *fs, fuse_req_t req, uint64_t node, int error)
{
	struct service_log log;
	struct service_reader reader;
	const bool has_log = node_is_plain(node) || logs_of(fs, node, &log) == 0;
	if (has_log && (!node_is_of_reader(node) || readers_of(fs, node, &reader) == 0))
		return true;
	const bool asks = has_log && fs->taken && settle_done(fs) && !settle_leaderless(fs);
	const int rc = settle_done(fs) && !asks ? error : park(fs, req, node, error, asks);
	if (rc != 0)
		reply_error(req, rc);
	return false;
}

bool logs_look(struct fs *fs, uint64_t now_ms)
{
	for (struct finding *finding = LIST_FIRST(&fs->findings); finding != NULL; finding = LIST_NEXT(finding, link))
		if (finding->deadline_ms <= now_ms)
			fall_back(pending_end(&finding->command.pending), finding->name);
	return !LIST_EMPTY(&fs->findings);
}
