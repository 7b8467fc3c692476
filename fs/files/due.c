/* due: a name in due/ is a due time, and each write to it appends a record with that time.
 *
 * No lookup finds such a name. So every open(2) with O_CREAT arrives as a creation, which brings the name and gets a
 * node of its own. The open file keeps the time, so no table is needed. It has the handle type of an empty text, so
 * that 0.4.0 refuses its writes after a hand-over instead of appending them without their time. */
#include "fs/private.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "base/observe/observe.h"
#include "service/readers/due.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define WARN_MS 60000U /* the least time between two due_lacks_zone events */

static struct service_due due_of(const struct handle *handle)
{
	return (struct service_due){.absolute = handle->kept->dirty != 0, .ns = handle->kept->value};
}

/* Creates a handle that stores the due time. On failure the request has been answered, and it returns NULL. */
static struct handle *create(fuse_req_t req, uint64_t node, struct service_due due, struct fuse_file_info *file)
{
	struct handle *const handle = handle_create(req, &handle_newer_text, node, access_caller(req));
	if (handle == NULL)
		return NULL;
	handle->kept->dirty = due.absolute;
	handle->kept->value = due.ns;
	file->fh = handle_number(handle);
	file->direct_io = 1;
	file->noflush = 1;
	return handle;
}

static void refuse(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, const char *reason)
{
	struct service_log log;
	char cause[REFUSALS_LINE_SIZE];
	(void)snprintf(cause, sizeof cause, "invalid due time '%s': %s", name, reason);
	if (logs_of(fs, folder, &log) == 0 && submit_may_explain(fs))
		observe_event(OBSERVE_WARNING, "due_refused", OBSERVE_TEXT("log", log.name), OBSERVE_TEXT("due", name),
		              OBSERVE_NUMBER("uid", fuse_req_ctx(req)->uid), OBSERVE_TEXT("reason", reason));
	reply_refusal_of(req, NULL, -EINVAL, cause);
}

/* Warns that a date without a zone is UTC. A caller may have a TZ of its own, so status/errors always gets the warning.
 * The event needs a sign of a mistake: the mount's local time is not UTC. */
static void warn_of_utc(struct fs *fs, uid_t user, uint64_t folder, const char *name, uint64_t time_ns)
{
	struct clog_error warning;
	struct service_log log;
	char path[FS_PATH_SIZE];
	const bool differs = service_when_explain_utc(name, time_ns, &warning);
	logs_path(fs, folder, path);
	refusals_warn(&fs->refusals, user, folder, path, warning.text);
	if (differs && logs_of(fs, folder, &log) == 0 &&
	    observe_limit_allows(&fs->utc_warned, uv_now(fs->poll.loop), WARN_MS))
		observe_event(OBSERVE_WARNING, "due_lacks_zone", OBSERVE_TEXT("log", log.name),
		              OBSERVE_NUMBER("uid", user), OBSERVE_TEXT("advice", warning.text));
}

void due_create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name, mode_t mode,
                struct fuse_file_info *file)
{
	(void)mode;
	struct clog_error err = {0};
	struct service_due due;
	struct stat attr;
	if (service_due_parse(&due, name, strlen(name), clock_ns(CLOCK_REALTIME), &err) != 0) {
		refuse(fs, req, folder, name, err.text);
		return;
	}
	if (due.absolute && service_when_is_utc_date(name))
		warn_of_utc(fs, fuse_req_ctx(req)->uid, folder, name, due.ns);
	const uint64_t node = node_in(node_log(&fs->keep, folder), NODE_DUE_FILE, tree_number(fs, NODE_DUE_FILE));
	struct handle *const handle = create(req, node, due, file);
	if (handle == NULL)
		return;
	tree_attr_begin(fs, node, 0, &attr);
	tree_own(fs, req, node, &attr);
	if (!reply_created(req, node, &attr, file))
		handle_destroy(handle);
}

/* Finds the due time of the node's open files. Returns false if none is open, or if the counter of node ids has wrapped
 * around and files with different times share the node. */
static bool find_due(const struct fs *fs, uint64_t node, struct service_due *due)
{
	bool found = false;
	for (uint32_t i = 0; i < fs->handle_capacity; i++) {
		if (fs->handles[i] == NULL || fs->handles[i]->kept->node != node)
			continue;
		const struct service_due its = due_of(fs->handles[i]);
		if (found && (its.absolute != due->absolute || its.ns != due->ns))
			return false;
		*due = its;
		found = true;
	}
	return found;
}

void due_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	struct service_due due = {0};
	if (!find_due(fs, node, &due)) {
		reply_error(req, -ESTALE);
		return;
	}
	struct handle *const handle = create(req, node, due, file);
	if (handle != NULL)
		handle_open(req, file, handle);
}

struct service_bytes due_attributes(const struct handle *handle, char room[static DUE_ATTRIBUTES_SIZE])
{
	const struct service_due due = due_of(handle);
	struct service_attributes attributes;
	char text[SERVICE_DUE_SIZE];
	service_due_text(&due, text);
	service_attributes_init(&attributes);
	service_attributes_add(&attributes, (struct service_bytes){SERVICE_DUE_HEADER, sizeof SERVICE_DUE_HEADER - 1},
	                       (struct service_bytes){text, (uint32_t)strlen(text)});
	const int size = service_attributes_size(&attributes);
	assert(size > 0 && (unsigned)size <= DUE_ATTRIBUTES_SIZE);
	service_attributes_encode(&attributes, room);
	return (struct service_bytes){room, (uint32_t)size};
}
