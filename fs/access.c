/* access: who asks, and what that user may. By the mount's mode, the files need:
 *
 *   w         append, lines, buffered, due/, once/, spool/ (which makes its own checks)
 *   r         records, stream, follow, next, cluster/, status/; a reader's take, pending, follow, offset and skip, and
 *             creating or removing a reader
 *   r and w   a conditional append in records/
 *   r         to read first, retention and a member's role, which only the owner may write. Only the owner may use acl
 *
 * With an access list, the list must allow the request too. `ls` then shows users only `log`, and the logs that they
 * may produce to, read or observe. status/help needs r and any right on any log. status/errors needs only r, whatever
 * the list says, and shows each user only their own errors. */
#include "fs/private.h"

#include "service/gate/gate.h"

#include <errno.h>
#include <string.h>

/* Each of these lets a user see the nodes that are `common` (node.h). */
static const enum auth_action common_actions[] = {AUTH_PRODUCE, AUTH_READ, AUTH_CONSUME, AUTH_OBSERVE};
#define COMMON_ACTIONS (sizeof common_actions / sizeof common_actions[0])

struct auth_principal access_caller(fuse_req_t req)
{
	struct fs *fs = fuse_req_userdata(req);
	const struct auth_policy *policy = fs->auth;
	const struct fuse_ctx *ctx = fuse_req_ctx(req);
	struct auth_principal caller = {.kind = AUTH_USER, .uid = ctx->uid, .gid = ctx->gid};
	/* /proc is asked only where the answer matters: where the group may do what others may not. */
	bool matters = caller.uid != 0 && caller.uid != policy->owner && caller.gid != policy->group &&
	               (policy->mode >> 3 & ~policy->mode & 06) != 0;
	if (matters && caller_is_in_group(&fs->callers, req, policy->group, uv_now(fs->poll.loop)))
		caller.gid = policy->group;
	return caller;
}

struct auth_principal access_without_groups(uid_t uid)
{
	return (struct auth_principal){.kind = AUTH_USER, .uid = uid, .gid = (gid_t)-1};
}

uint64_t access_pack(struct auth_principal principal)
{
	return (uint64_t)principal.gid << 32 | principal.uid;
}

struct auth_principal access_unpack(uint64_t packed)
{
	return (struct auth_principal){.kind = AUTH_USER, .uid = (uid_t)packed, .gid = (gid_t)(packed >> 32)};
}

/* Returns 0 or -EACCES for the outcome of a check, and keeps the sentence of a denial for the answer. */
static int conclude(struct fs *fs, const struct gate_caller *caller, int status)
{
	if (status == 0)
		return 0;
	memcpy(fs->explain.denial, caller->refusal, sizeof fs->explain.denial);
	fs->explain.denied = caller->principal.uid;
	return -EACCES;
}

int access_named(struct fs *fs, struct auth_principal principal, enum auth_action action, const char *log)
{
	struct gate_caller caller;
	gate_init(&caller, "mount", fs->service, fs->auth, &principal, NULL);
	/* Also while the list is not known: EAGAIN would tell a program to poll and try again. */
	return conclude(fs, &caller, gate_check(&caller, action, log));
}

bool access_any(const struct fs *fs, struct auth_principal principal, const char *log)
{
	for (size_t i = 0; i < COMMON_ACTIONS; i++)
		if (auth_authorize(fs->auth, &principal, common_actions[i], log) == 0)
			return true;
	return false;
}

bool access_has(const struct fs *fs, struct auth_principal principal, enum auth_action action, uint32_t log)
{
	struct service_log known;
	return service_log(fs->service, log, &known) == 0 &&
	       auth_authorize(fs->auth, &principal, action, known.name) == 0;
}

static bool uses_another_log(const struct fs *fs, struct auth_principal principal)
{
	struct service_state state;
	service_state(fs->service, &state);
	return state.log_count > 0 && access_any(fs, principal, NULL);
}

/* Whether a node would show a log whose state a client's server withholds. The folder and its links show nothing. */
static bool is_withheld(const struct fs *fs, const struct node_type *type, uint32_t log)
{
	return service_withholds_log(fs->service, log) && type->action == AUTH_READ && type->folder != NODE_ROOT &&
	       !S_ISLNK(type->mode);
}

int access_ask(struct fs *fs, struct auth_principal principal, uint64_t node, bool change)
{
	const struct node_type *type = node_type(node_kind(node));
	struct service_log log = {.name = SERVICE_DEFAULT_LOG_NAME};
	if (!node_is_plain(node) && logs_of(fs, node, &log) != 0)
		return -EIDRM;
	if (is_withheld(fs, type, log.id))
		return -EACCES;
	/* It shows only the user's own lines, and a user without any right needs them most. */
	if (!change && node_kind(node) == NODE_ERRORS)
		return 0;
	if (!change && type->common && access_any(fs, principal, log.name))
		return 0;
	const bool of_all_logs = node_kind(node) == NODE_ROOT || node_kind(node) == NODE_STATUS ||
	                         type->folder == NODE_STATUS;
	if (!change && type->common && of_all_logs && uses_another_log(fs, principal))
		return 0;
	return access_named(fs, principal, change ? type->change : type->action, log.name);
}

bool access_is_revoked(const struct handle *handle)
{
	const enum auth_action action = node_type(node_kind(handle->kept->node))->action;
	struct service_log log;
	if (logs_of(handle->fs, handle->kept->node, &log) != 0)
		return false;
	if (service_withholds_log(handle->fs->service, log.id))
		return true;
	const int rc = auth_authorize(handle->fs->auth, &handle->opener, action, log.name);
	/* A hand-over must not end a job. Its next request waits for the name. */
	return rc == -EAGAIN ? !auth_name_is_awaited(handle->fs->auth, handle->opener.uid) : rc != 0;
}

int access_take(struct fs *fs, struct auth_principal principal, uint64_t node)
{
	struct gate_caller caller;
	struct service_log log;
	if (logs_of(fs, node, &log) != 0)
		return -ESTALE;
	gate_init(&caller, "mount", fs->service, fs->auth, &principal, NULL);
	return conclude(fs, &caller, gate_take(&caller, log.name));
}

void access_id(const struct handle *handle, struct service_bytes text, struct service_id *id)
{
	struct gate_caller caller;
	gate_init(&caller, "mount", handle->fs->service, handle->fs->auth, &handle->opener, NULL);
	gate_id(&caller, text, id);
}

void access_worker(const struct handle *handle, struct service_worker *worker)
{
	struct gate_caller caller;
	gate_init(&caller, "mount", handle->fs->service, handle->fs->auth, &handle->opener, NULL);
	gate_worker(&caller, handle->kept->pid, worker);
}

struct pool_user access_user(const struct fs *fs, uid_t uid)
{
	return auth_pool_user(fs->auth, &(struct auth_principal){.kind = AUTH_USER, .uid = uid}, NULL);
}

struct pool_user access_requester(const struct fs *fs, fuse_req_t req)
{
	return req != NULL ? access_user(fs, fuse_req_ctx(req)->uid) : (struct pool_user){0};
}

const char *access_limit(const struct fs *fs, struct auth_principal principal, int status, char text[POOL_REASON_SIZE])
{
	struct gate_caller caller;
	gate_init(&caller, "mount", fs->service, fs->auth, &principal, NULL);
	return gate_limit(&caller, status, text);
}

const char *access_space(const struct fs *fs, struct auth_principal principal, int status, uint32_t log,
                         char text[SERVICE_HEALTH_SIZE])
{
	struct gate_caller caller;
	gate_init(&caller, "mount", fs->service, fs->auth, &principal, NULL);
	return gate_space_refusal(&caller, status, log, text);
}

void access_health(const struct fs *fs, struct auth_principal principal, struct service_health *health)
{
	struct gate_caller caller;
	gate_init(&caller, "mount", fs->service, fs->auth, &principal, NULL);
	gate_health(&caller, health);
}

mode_t access_mode(const struct fs *fs, enum node_kind kind)
{
	const struct node_type *type = node_type(kind);
	mode_t writers = auth_classes(fs->auth, type->change);
	mode_t readers = type->closed ? writers : auth_classes(fs->auth, type->action);
	if (S_ISLNK(type->mode))
		return type->mode;
	for (size_t i = 0; type->common && i < COMMON_ACTIONS; i++)
		readers |= auth_classes(fs->auth, common_actions[i]);
	mode_t mode = (type->mode & S_IFMT) | readers << 2;
	if (type->mode & 0222)
		mode |= writers << 1;
	return S_ISDIR(type->mode) ? mode | readers : mode;
}
