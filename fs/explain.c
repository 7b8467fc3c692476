#include "fs/explain.h"

#include "base/hash/hash.h"
#include "fs/core/raw.h"
#include "fs/file.h"
#include "fs/reasons.h"

#include <errno.h>
#include <linux/fuse.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define PATH_SIZE (FS_PATH_SIZE + NAME_MAX + 1)

/* Writes the path of a name in a folder, or without a name that of the node. Returns a subject for refusals.h. */
static uint64_t write_path(const struct fs *fs, uint64_t node, const char *name, char path[static PATH_SIZE])
{
	char own[NAME_MAX + 1] = "";
	logs_path(fs, node, path);
	if (name == NULL && node_ops(fs, node)->name != NULL)
		node_ops(fs, node)->name(fs, node, own);
	name = name != NULL ? name : own;
	const size_t size = node_kind(node) > NODE_ROOT ? strlen(path) : 0;
	if (name[0] != '\0')
		(void)snprintf(path + size, PATH_SIZE - size, "%s%.*s", size > 0 ? "/" : "", NAME_MAX, name);
	return hash_name(0, path, strlen(path)) | 1;
}

static void compose(struct fs *fs, uid_t user, int error, const char *cause, const struct reason *usual,
                    char text[static REFUSALS_LINE_SIZE])
{
	struct explain *const explain = &fs->explain;
	if (cause == NULL && error == -EACCES && explain->denied == user && explain->denial[0] != '\0') {
		(void)snprintf(text, REFUSALS_LINE_SIZE, "%s", explain->denial); /* a local user's has its advice */
		explain->denial[0] = '\0';
		return;
	}
	if (cause == NULL && error == -EACCES && fs->service->denial != NULL) {
		(void)snprintf(text, REFUSALS_LINE_SIZE, "the server denies this mount: %s; %s", fs->service->denial,
		               "put a valid token or certificate in place of the mount's");
		return;
	}
	if (error == -ESHUTDOWN && service_is_stray(fs->service)) {
		(void)snprintf(text, REFUSALS_LINE_SIZE, "%s; use another member, and read status/health",
		               refusal_row(REFUSAL_MEMBER_STRAY)->sentence);
		return;
	}
	if (cause == NULL && error == -EIDRM && service_withholds(fs->service, SERVICE_WITHHELD_LOGS))
		cause = "the log or reader was removed, or the mount's certificate or token has lost its rights on it";
	const bool advises = usual->advice != NULL;
	(void)snprintf(text, REFUSALS_LINE_SIZE, "%s%s%s", cause != NULL ? cause : usual->cause, advises ? "; " : "",
	               advises ? usual->advice : "");
	explain->denial[0] = '\0';
}

void explain_note(struct fs *fs, uid_t user, uint64_t node, const char *path, int error, const char *cause)
{
	const struct reason usual = reasons_find(0, node_kind(node), error);
	char own[PATH_SIZE], text[REFUSALS_LINE_SIZE];
	if (path == NULL)
		logs_path(fs, node, own);
	compose(fs, user, error, cause, &usual, text);
	refusals_note(&fs->refusals, user, path != NULL ? path : own, "%s", text);
	fs->current.is_explained = fs->current.is_explained || fs->current.uid == user;
}

void explain_warn(struct fs *fs, uid_t user, uint64_t node, const char *name, const char *format, ...)
{
	char path[PATH_SIZE];
	char text[REFUSALS_LINE_SIZE];
	va_list args;
	va_start(args, format);
	(void)vsnprintf(text, sizeof text, format, args);
	va_end(args);
	write_path(fs, node, name, path);
	refusals_warn(&fs->refusals, user, hash_name(node_log(&fs->keep, node), format, strlen(format)) | 1, path,
	              text);
}

void explain_seeking(fuse_req_t req, uint64_t folder, const char *name)
{
	struct fs *const fs = fuse_req_userdata(req);
	const uid_t user = fuse_req_ctx(req)->uid;
	char path[PATH_SIZE];
	if (refusals_have_miss(&fs->refusals, user))
		refusals_withdraw(&fs->refusals, user, write_path(fs, folder, name, path));
}

void explain_making(fuse_req_t req, uint64_t folder, const char *name)
{
	struct fs *const fs = fuse_req_userdata(req);
	char path[PATH_SIZE];
	fs->explain.made = write_path(fs, folder, name, path);
	fs->explain.maker = fuse_req_ctx(req)->pid;
	fs->explain.is_unmade = false;
	refusals_withdraw(&fs->refusals, fuse_req_ctx(req)->uid, fs->explain.made);
}

static void write_line(struct fs *fs, const struct fuse_ctx *caller, const struct current *request, int error,
                       const char *cause)
{
	const enum node_kind kind = node_kind(request->node);
	const enum node_kind named = request->name != NULL ? node_find(kind, request->name) : NODE_NONE;
	struct reason usual = reasons_find(request->opcode, named != NODE_NONE ? named : kind, error);
	char path[PATH_SIZE], text[REFUSALS_LINE_SIZE];
	/* Programs look for .git and the like in every folder. */
	const bool is_probe = error == -ENOENT && request->name != NULL && request->name[0] == '.' && kind != NODE_KEYS;
	if (usual.weight == REASON_NONE || is_probe)
		return;
	/* Other misses, such as a held lock, get a subject that no lookup withdraws. */
	const uint64_t subject = write_path(fs, request->node, request->name, path) ^
	                         (request->opcode == FUSE_LOOKUP ? 0 : 2);
	/* mv and touch look again for a name that they could not make. That must not bury the reason. */
	const bool looks_again = fs->explain.is_unmade && fs->explain.maker == caller->pid &&
	                         fs->explain.made == subject;
	if (cause != NULL && request->has_advice)
		usual.advice = NULL;
	compose(fs, caller->uid, error, cause, &usual, text);
	if (usual.weight == REASON_REFUSAL)
		refusals_note(&fs->refusals, caller->uid, path, "%s", text);
	else if (!looks_again)
		refusals_miss(&fs->refusals, caller->uid, subject, path, text);
}

void explain_answer(fuse_req_t req, int error, const char *cause)
{
	struct fs *const fs = fuse_req_userdata(req);
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	pools_explain_answer(req, error);
	const struct current request = fs->current.uid == caller->uid ? fs->current : (struct current){0};
	/* A release has no user, and nobody sees its error. */
	if ((cause != NULL || !request.is_explained) && request.opcode != FUSE_RELEASE)
		write_line(fs, caller, &request, error, cause);
	if (fs->explain.maker == caller->pid && request.opcode != FUSE_LOOKUP)
		fs->explain.is_unmade = true;
	fs->current.is_explained = fs->current.has_advice = false;
	fs->current.name = NULL;
}
