/* folder: the way to a log's spool/, and the names in it. The kernel checks modes, and this file checks the rest. */
#include "fs/spool/private.h"

#include "base/clock/clock.h"
#include "fs/core/raw.h"
#include "fs/file.h"
#include "fs/spool/views.h"

#include <fcntl.h>
#include <strings.h>

/* ---- The way to spool/ ---- */

static void stat_folder(const struct fs *fs, uint64_t node, struct stat *attr)
{
	struct service_state state;
	service_state(fs->service, &state);
	tree_attr_begin(fs, node, state.start_ns, attr);
}

static bool has_log(struct fs *fs, uint64_t node)
{
	struct about about;
	struct spool_log *log;
	return known_find(fs->spool.spool, node_log(&fs->keep, node), &about, &log) == 0;
}

/* Any caller finds these folders: after a refusal the kernel would drop the name for all users. */
bool spool_lookup(fuse_req_t req, uint64_t folder, const char *name)
{
	struct fs *const fs = fuse_req_userdata(req);
	struct service_log known;
	struct stat attr;
	if (fs->spool.spool == NULL)
		return false;
	if (node_kind(folder) == NODE_ROOT) {
		const struct spool_log *const log = known_named(fs->spool.spool, name);
		const bool is_found = log != NULL || service_log_find(fs->service, name, &known) == 0;
		if (is_found)
			tree_log_entry(req, log != NULL ? log->about.id : known.id);
		return is_found;
	}
	if (node_find(node_kind(folder), name) != NODE_SPOOL || !has_log(fs, folder))
		return false;
	const uint64_t node = node_in(node_log(&fs->keep, folder), NODE_SPOOL, 0);
	stat_folder(fs, node, &attr);
	reply_entry(req, node, &attr);
	return true;
}

static void folder_attr(struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct stat attr;
	stat_folder(fs, node, &attr);
	if (has_log(fs, node))
		reply_attr(req, node, &attr);
	else
		reply_error(req, -ESTALE);
}

bool spool_attr(fuse_req_t req, uint64_t node)
{
	struct fs *const fs = fuse_req_userdata(req);
	if (node_kind(node) != NODE_LOG || !has_log(fs, node))
		return false;
	folder_attr(fs, req, node);
	return true;
}

const char *spool_next_log(struct fs *fs, uint32_t *slot, uint32_t *id)
{
	const struct spool_log *found = fs->spool.spool != NULL ? known_first(fs->spool.spool, *slot) : NULL;
	while (found != NULL && (found->about.is_gone || found->about.is_redirected || found->was_present))
		found = known_next(found);
	if (found == NULL)
		return NULL;
	*id = found->about.id;
	*slot = *id % SERVICE_LOG_SLOTS + 1;
	return found->about.name;
}

/* ---- Checks ---- */

bool folder_may_produce(struct fs *fs, fuse_req_t req, const struct about *about, struct spool_log *log)
{
	const int rc = known_may_produce(fs, about, log, access_caller(req));
	if (rc != 0)
		reply_error(req, rc);
	return rc == 0;
}

static bool is_owner(fuse_req_t req, const struct spool_name *name)
{
	const uid_t caller = fuse_req_ctx(req)->uid;
	return caller == 0 || caller == name->uid;
}

bool folder_is_owner(fuse_req_t req, const struct spool_name *name)
{
	if (is_owner(req, name))
		return true;
	reply_refusal_of(req, name->text, -EACCES,
	                 "only a file's owner and root may open, rename or remove it in spool/; use another name, or "
	                 "have root change the owner");
	return false;
}

/* Finds the folder's log, and checks that the caller may look into it, or with `changes` produce. */
static bool enter(struct fs *fs, fuse_req_t req, uint64_t folder, bool changes, struct about *about,
                  struct spool_log **log)
{
	const int rc = changes && fs->draining ? -ESHUTDOWN
	                                       : known_find(fs->spool.spool, node_log(&fs->keep, folder), about, log);
	if (rc != 0) {
		reply_error(req, rc);
		return false;
	}
	return (!changes && access_any(fs, access_caller(req), about->name)) ||
	       folder_may_produce(fs, req, about, *log);
}

static bool is_compressed(const char *name)
{
	static const char *const endings[] = {"gz",  "gzip", "tgz", "bz2", "xz", "lzma", "lz", "lz4",    "lzo",
	                                      "zst", "zstd", "zip", "7z",  "br", "z",    "sz", "snappy", "deflate"};
	const char *const dot = strrchr(name, '.');
	for (size_t i = 0; dot != NULL && i < sizeof endings / sizeof endings[0]; i++)
		if (strcasecmp(dot + 1, endings[i]) == 0)
			return true;
	return false;
}

static bool is_valid(fuse_req_t req, const char *name)
{
	bool has_control = false;
	for (const char *at = name; *at != '\0'; at++)
		has_control = has_control || (unsigned char)*at < ' ' || *at == '\x7f';
	if (strlen(name) > SPOOL_NAME_MAX)
		reply_refusal_of(req, name, -ENAMETOOLONG, "the name is too long for spool/ (at most 200 bytes)");
	else if (has_control)
		reply_refusal_of(req, name, -EINVAL, "a name in spool/ cannot have control characters");
	else if (is_compressed(name))
		reply_refusal_of(
			req, name, -EPERM,
			"a compressed file would put its bytes into the log; turn the program's compression off");
	else
		return true;
	return false;
}

/* ---- Answers ---- */

void folder_stat(const struct fs *fs, uint64_t node, const struct spool_name *name, struct stat *attr)
{
	tree_attr_begin(fs, views_home(fs, node), name->time_ns, attr);
	attr->st_mode = S_IFREG | name->mode;
	attr->st_uid = name->uid;
	attr->st_gid = name->gid;
	attr->st_nlink = !name->is_removed;
}

int folder_find(const struct fs *fs, uint64_t node, struct spool_log **log, struct spool_name **name)
{
	const uint64_t number = node_log_number(&fs->keep, views_home(fs, node));
	const struct view *const view = views_find_open(fs, node);
	if (fs->spool.spool == NULL)
		return -ESTALE;
	if (view != NULL) { /* whatever has become of its log */
		*log = view->log;
		*name = view->name;
		return 0;
	}
	const uint32_t slot = node_log(&fs->keep, node) % SERVICE_LOG_SLOTS;
	for (*log = known_first(fs->spool.spool, slot); *log != NULL && (*log)->about.id % SERVICE_LOG_SLOTS == slot;
	     *log = known_next(*log)) {
		*name = (*log)->about.id == node_log(&fs->keep, node) ? names_from(*log, number) : NULL;
		if (*name != NULL && (*name)->number == number)
			return 0;
	}
	return -ESTALE;
}

struct later {
	struct lane_job job;
	struct wait wait;
	uint64_t node; /* 0: the answer has no attributes */
	struct stat attr;
};

static void reply_now(struct lane_job *job)
{
	struct later *const later = CONTAINER_OF(job, struct later, job);
	fuse_req_t req = wait_end(&later->wait);
	if (req != NULL && later->node != 0)
		reply_attr(req, later->node, &later->attr);
	else
		reply_error(req, 0);
	free(later);
}

void folder_reply_later(struct fs *fs, fuse_req_t req, uint64_t node, const struct stat *attr)
{
	struct later *const later = calloc(1, sizeof *later);
	if (later == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	later->job.done = reply_now;
	if (attr != NULL) {
		later->node = node;
		later->attr = *attr;
	}
	wait_for_service(&later->wait, fs, req);
	lane_add(&fs->spool.spool->calls, &later->job);
}

/* ---- Operations ---- */

static void look_up(struct fs *fs, fuse_req_t req, uint64_t folder, const char *text)
{
	struct about about;
	struct spool_log *log;
	struct stat attr;
	uint64_t node = 0;
	if (!enter(fs, req, folder, false, &about, &log))
		return;
	const struct spool_name *const name = names_find(log, text);
	int rc = name == NULL ? -ENOENT : node_make(&fs->keep, about.id, NODE_SPOOL_FILE, name->number, &node);
	if (rc == 0)
		rc = views_look_up(fs, req, is_owner(req, name), &node);
	if (rc != 0) {
		reply_error(req, rc);
		return;
	}
	folder_stat(fs, node, name, &attr);
	reply_entry(req, node, &attr);
}

static int add_name(struct fs *fs, fuse_req_t req, const struct about *about, struct spool_log **log,
                    struct spool_name *model)
{
	struct spool *const spool = fs->spool.spool;
	char folder[DIRECTORY_FOLDER_SIZE];
	const int rc = names_make_room(spool, model->uid);
	if (rc != 0)
		return rc;
	if (*log == NULL) {
		directory_name_folder(folder, about->name);
		*log = known_add(spool, folder, about);
		if (*log == NULL)
			return -ENOMEM;
		(*log)->was_present = about->cluster != 0;
		known_save(*log);
	}
	model->number = spool_number(spool);
	model->gid = fuse_req_ctx(req)->gid;
	model->time_ns = clock_ns(CLOCK_REALTIME);
	struct spool_name *const name = names_add(*log, model);
	if (name == NULL)
		return -ENOMEM;
	names_save(*log, name);
	return 0;
}

/* The name may exist: through another mount, or if a process that has crashed had this request. */
static void create(struct fs *fs, fuse_req_t req, uint64_t folder, const char *text, mode_t mode,
                   struct fuse_file_info *info)
{
	struct about about;
	struct spool_log *log;
	struct spool_name model = {.uid = fuse_req_ctx(req)->uid, .mode = mode & 0777};
	uint64_t node = 0;
	if (!enter(fs, req, folder, true, &about, &log) || !is_valid(req, text) || !file_may_open(req, &about))
		return;
	const struct spool_name *const name = names_find(log, text);
	memcpy(model.text, text, strlen(text));
	int rc = name != NULL && (info->flags & O_EXCL) && !raw_is_resent(fs) ? -EEXIST : 0;
	if (name == NULL)
		rc = add_name(fs, req, &about, &log, &model);
	if (rc == 0)
		rc = node_make(&fs->keep, about.id, NODE_SPOOL_FILE, name != NULL ? name->number : model.number, &node);
	if (rc == 0)
		file_open_name(fs, req, node, info, true);
	else
		reply_error(req, rc);
}

/* Gives the name that the caller may rename or remove. A request that is sent again may have done that already. */
static struct spool_name *own_name(struct fs *fs, fuse_req_t req, uint64_t folder, const char *text,
                                   struct spool_log **log)
{
	struct about about;
	if (!enter(fs, req, folder, true, &about, log))
		return NULL;
	struct spool_name *const name = names_find(*log, text);
	if (name == NULL)
		reply_error(req, raw_is_resent(fs) ? 0 : -ENOENT);
	return name != NULL && folder_is_owner(req, name) ? name : NULL;
}

static void remove_name(struct fs *fs, fuse_req_t req, uint64_t folder, const char *text)
{
	struct spool_log *log;
	struct spool_name *const name = own_name(fs, req, folder, text, &log);
	if (name == NULL)
		return;
	names_remove(log, name);
	folder_reply_later(fs, req, folder, NULL);
}

static void rename_name(struct fs *fs, fuse_req_t req, uint64_t folder, const char *from, const char *to, bool replaces)
{
	struct spool_log *log;
	struct spool_name *const name = own_name(fs, req, folder, from, &log);
	if (name == NULL || !is_valid(req, to))
		return;
	const struct spool_name *const replaced = names_find(log, to);
	if (replaced != NULL && !replaces) {
		reply_error(req, -EEXIST);
	} else if (replaced == NULL || folder_is_owner(req, replaced)) {
		names_rename(log, name, to);
		folder_reply_later(fs, req, folder, NULL);
	}
}

static void open_folder(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info)
{
	struct about about;
	struct spool_log *log;
	info->fh = access_pack(access_caller(req));
	if (enter(fs, req, node, false, &about, &log))
		reply_open(req, info);
}

const char *spool_next_name(struct fs *fs, uint64_t folder, uint64_t *number)
{
	struct about about;
	struct spool_log *log;
	known_find(fs->spool.spool, node_log(&fs->keep, folder), &about, &log);
	const struct spool_name *name = names_from(log, *number);
	while (name != NULL && name->is_removed)
		name = names_from(log, name->number + 1);
	if (name == NULL)
		return NULL;
	*number = name->number;
	return name->text;
}

const struct file_ops ops_spool = {.skips = FILE_SKIPS_ALL,
                                   .lookup = look_up,
                                   .create = create,
                                   .unlink = remove_name,
                                   .rename = rename_name,
                                   .list = listing_add_spool,
                                   .attr = folder_attr,
                                   .open = open_folder,
                                   .read = listing_read};
