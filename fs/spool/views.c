#include "fs/spool/views.h"

#include "fs/spool/private.h"

#include <fcntl.h>
#include <search.h>
#include <sys/param.h>

/* A use is the uid of write-only files, or one of these. */
constexpr uint64_t USE_PLAIN = UINT64_MAX;     /* no backing file */
constexpr uint64_t USE_MIXED = UINT64_MAX - 1; /* 0.8.0 has opened it for several users */
constexpr uint64_t USE_ANY = UINT64_MAX - 2;   /* not chosen yet */

/* The kernel tries again at once, so these limit only the detours of callers that have given up. */
constexpr uint64_t DETOUR_MS = 60'000;
constexpr size_t DETOURS_MAX = 1024;

/* A thread whose open got ESTALE. */
struct detour {
	uid_t uid;
	pid_t pid; /* 0 for all threads outside our pid namespace */
	struct view *view;
	uint64_t end_ms;
};

struct views {
	void *by_node; /* a tree of search.h */
	size_t detour_count;
	struct detour detours[DETOURS_MAX]; /* the oldest first */
};

/* ---- The table ---- */

static int compare(const void *one, const void *other)
{
	const struct view *const a = one;
	const struct view *const b = other;
	return (a->node > b->node) - (a->node < b->node);
}

static struct view *find(const struct fs *fs, uint64_t node)
{
	if (fs->spool.views == nullptr || node_kind(node) != NODE_SPOOL_FILE)
		return nullptr;
	struct view *const *const found = tfind(&(struct view){.node = node}, &fs->spool.views->by_node, compare);
	return found != nullptr ? *found : nullptr;
}

static struct view *insert(struct fs *fs, uint64_t node, uint64_t home)
{
	if (fs->spool.views == nullptr)
		fs->spool.views = calloc(1, sizeof *fs->spool.views);
	struct view *const view = fs->spool.views != nullptr ? malloc(sizeof *view) : nullptr;
	if (view == nullptr)
		return nullptr;
	*view = (struct view){.node = node, .home = home, .use = USE_PLAIN};
	if (tsearch(view, &fs->spool.views->by_node, compare) != nullptr)
		return view;
	free(view);
	return nullptr;
}

/* Finds a view, or adds it and its home. nullptr: no memory. */
static struct view *obtain(struct fs *fs, uint64_t node, uint64_t home)
{
	struct view *view = find(fs, node);
	struct view *first = find(fs, home);
	if (view != nullptr)
		return view;
	first = first != nullptr ? first : insert(fs, home, home);
	if (first == nullptr || node == home)
		return first;
	view = insert(fs, node, home);
	if (view != nullptr) {
		view->next = first->next;
		first->next = view;
	}
	return view;
}

/* Whether its use is settled. Otherwise the next open may change it. */
static bool is_taken(const struct view *view)
{
	return view->open_count > 0 || view->detour_count > 0;
}

static void destroy(struct fs *fs, struct view *view)
{
	tdelete(view, &fs->spool.views->by_node, compare);
	free(view);
}

/* Frees the views of a name that nothing refers to. */
static void tidy(struct fs *fs, uint64_t home)
{
	struct view *const first = find(fs, home);
	for (struct view **link = &first->next; *link != nullptr;) {
		struct view *const view = *link;
		if (is_taken(view) || view->lookups > 0) {
			link = &view->next;
		} else {
			*link = view->next;
			destroy(fs, view);
		}
	}
	if (first->next == nullptr && !is_taken(first))
		destroy(fs, first);
}

static struct view *taken_for(struct view *first, uint64_t use)
{
	while (first != nullptr && !(is_taken(first) && first->use == use))
		first = first->next;
	return first;
}

static int add(struct fs *fs, const struct view *first, uint64_t use, struct view **chosen)
{
	uint64_t node = 0;
	const int rc = node_make(&fs->keep, node_log(&fs->keep, first->node), NODE_SPOOL_FILE,
	                         spool_number(fs->spool.spool), &node);
	*chosen = rc == 0 ? obtain(fs, node, first->node) : nullptr;
	if (*chosen == nullptr)
		return rc != 0 ? rc : -ENOMEM;
	(*chosen)->use = use;
	return 0;
}

/* Gives the view that is taken for a use, or else a further one. */
static int choose(struct fs *fs, struct view *first, uint64_t use, struct view **chosen)
{
	*chosen = taken_for(first, use);
	for (struct view *view = first->next; view != nullptr && *chosen == nullptr; view = view->next)
		*chosen = view->use == use ? view : nullptr;
	return *chosen != nullptr ? 0 : add(fs, first, use, chosen);
}

const struct view *views_find_open(const struct fs *fs, uint64_t node)
{
	const struct view *const view = find(fs, node);
	return view != nullptr && view->name != nullptr ? view : nullptr;
}

uint64_t views_home(const struct fs *fs, uint64_t node)
{
	const struct view *const view = find(fs, node);
	return view != nullptr ? view->home : node;
}

void views_clear(struct fs *fs)
{
	if (fs->spool.views != nullptr)
		tdestroy(fs->spool.views->by_node, free);
	free(fs->spool.views);
	fs->spool.views = nullptr;
}

/* ---- Detours ---- */

/* The caller's latest detour to a view of that name and use, or nullptr. */
static struct detour *detour_of(const struct fs *fs, fuse_req_t req, uint64_t home, uint64_t use)
{
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	for (size_t i = fs->spool.views->detour_count; i-- > 0;) {
		struct detour *const detour = &fs->spool.views->detours[i];
		if (detour->view->home == home && detour->uid == caller->uid && detour->pid == caller->pid &&
		    (use == USE_ANY || detour->view->use == use))
			return detour;
	}
	return nullptr;
}

static void end_detour(struct fs *fs, struct detour *detour)
{
	struct views *const views = fs->spool.views;
	struct view *const view = detour->view;
	views->detour_count--;
	memmove(detour, detour + 1, (size_t)(views->detours + views->detour_count - detour) * sizeof *detour);
	view->detour_count--;
	tidy(fs, view->home);
}

static void end_old_detours(struct fs *fs)
{
	struct views *const views = fs->spool.views;
	while (views != nullptr && views->detour_count > 0 &&
	       (views->detour_count == DETOURS_MAX || views->detours[0].end_ms <= uv_now(fs->timers.loop)))
		end_detour(fs, &views->detours[0]);
}

static void send_on_detour(struct fs *fs, fuse_req_t req, uint64_t home, uint64_t use)
{
	struct views *const views = fs->spool.views;
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	struct view *view = nullptr;
	const int rc = choose(fs, find(fs, home), use, &view);
	if (rc != 0) {
		reply_error(req, rc);
		return;
	}
	view->detour_count++;
	views->detours[views->detour_count++] = (struct detour){caller->uid, caller->pid, view,
	                                                        uv_now(fs->timers.loop) + DETOUR_MS};
	reply_quietly(req, -ESTALE);
}

/* ---- Lookups ---- */

/* Most opens are write-only, so those need no detour unless the file is also open for reading. Callers with pid 0
 * cannot be told apart. So their detour lasts until it expires, and gives each lookup a new view, which suits any
 * open. */
int views_look_up(struct fs *fs, fuse_req_t req, bool may_open, uint64_t *node)
{
	const uid_t uid = fuse_req_ctx(req)->uid;
	end_old_detours(fs);
	struct view *const first = find(fs, *node);
	if (first == nullptr || !may_open)
		return 0;
	const struct detour *const detour = detour_of(fs, req, *node, USE_ANY);
	struct view *view = detour != nullptr ? detour->view : taken_for(first, uid);
	int rc = 0;
	if (detour != nullptr && detour->pid == 0)
		rc = add(fs, first, USE_ANY, &view);
	else if (view == nullptr && is_taken(first) && first->use != USE_PLAIN)
		rc = choose(fs, first, uid, &view);
	*node = view != nullptr ? view->node : *node;
	return rc;
}

void views_looked_up(struct fs *fs, uint64_t node)
{
	struct view *const view = find(fs, node);
	if (view != nullptr && view->home != node)
		view->lookups++;
}

/* The count may include lookups that the previous process has answered. */
void views_forget(struct fs *fs, uint64_t node, uint64_t count)
{
	struct view *const view = find(fs, node);
	if (view == nullptr)
		return;
	view->lookups -= MIN(count, view->lookups);
	tidy(fs, view->home);
}

/* ---- Open files ---- */

struct view *views_open(struct fs *fs, fuse_req_t req, uint64_t node, int flags)
{
	const struct fuse_ctx *const caller = fuse_req_ctx(req);
	const bool reads = (flags & O_ACCMODE) != O_WRONLY;
	const uint64_t use = reads || fs->spool.hindrance != nullptr ? USE_PLAIN : caller->uid;
	const uint64_t home = views_home(fs, node);
	end_old_detours(fs);
	struct view *const view = obtain(fs, node, home);
	if (view == nullptr) {
		reply_error(req, -ENOMEM);
		return nullptr;
	}
	struct detour *const detour = detour_of(fs, req, home, caller->pid != 0 ? use : USE_ANY);
	const bool is_again = detour != nullptr;
	/* Files of one use share a view, so that the kernel's locks of fcntl(2) hold among them. */
	const bool fits = is_taken(view) ? view->use == use : is_again || taken_for(find(fs, home), use) == nullptr;
	if (!fits && (!is_again || (reads && caller->pid == 0))) {
		send_on_detour(fs, req, home, use);
		return nullptr;
	}
	const bool is_refused = !fits && reads;
	view->use = is_taken(view) ? view->use : use;
	view->open_count += !is_refused;
	if (is_again && caller->pid != 0)
		end_detour(fs, detour);
	if (is_refused)
		reply_refusal_of(
			req, nullptr, -EACCES,
			"a file in spool/ that is open for writing cannot be opened for reading through /proc, "
			"/dev/stdout or a bind mount; open it write-only, or by its path");
	return is_refused ? nullptr : view;
}

bool views_wants_backing(const struct view *view, uid_t uid)
{
	return view->open_count == 1 && view->use == uid;
}

struct view *views_load(struct fs *fs, const struct keep_file *kept, bool is_shared)
{
	struct view *const view = obtain(fs, kept->node, kept->spool.home != 0 ? kept->spool.home : kept->node);
	if (view == nullptr)
		return nullptr;
	fs->spool.spool->number = MAX(fs->spool.spool->number, node_log_number(&fs->keep, view->node));
	view->open_count++;
	view->backing = kept->spool.backing;
	if (kept->spool.is_guest) {
		view->use = view->queue == 0 && view->backing != 0 ? USE_MIXED : view->use;
	} else if (view->backing != 0) {
		view->use = is_shared ? USE_MIXED : access_unpack(kept->opener).uid;
		view->queue = kept->value;
	}
	return view;
}

void views_close(struct fs *fs, struct view *view, bool is_released)
{
	if (--view->open_count > 0)
		return;
	if (is_released)
		queues_close_backing(fuse_session_fd(fs->session), view->backing);
	view->backing = 0;
	view->queue = 0;
	view->log = nullptr;
	view->name = nullptr;
	tidy(fs, view->home);
}
