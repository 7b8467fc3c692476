#include "fs/keys/private.h"

#include "base/clock/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#define NO_SUCH_VERSION (SERVICE_TAG_BASE - 1) /* no key has it, so a commit that expects it fails */

static const uint32_t way_moves[KEY_WAYS] = {
	[KEY_REPLACES] = STATE(KEY_READS) | STATE(KEY_REPLACES_IF),
	[KEY_IN_PLACE] = STATE(KEY_READS) | STATE(KEY_REPLACES_IF),
	[KEY_APPENDS] = STATE(KEY_READS) | STATE(KEY_REPLACES) | STATE(KEY_IN_PLACE) | STATE(KEY_REPLACES_IF) |
                        STATE(KEY_APPENDS_IF),
	[KEY_SHARES] = STATE(KEY_SHARES_IF),
	[KEY_REPLACES_IF] = STATE(KEY_READS),
	[KEY_APPENDS_IF] = STATE(KEY_REPLACES_IF),
};

#define FROM_DIRTY                                                                                                     \
	(STATE(KEY_CLEAN) | STATE(KEY_DIRTY) | STATE(KEY_PROMISED) | STATE(KEY_REFUSED) | STATE(KEY_FAILED) |          \
	 STATE(KEY_UNLINKED_DIRTY))

static const uint32_t life_moves[KEY_LIVES] = {
	[KEY_CLEAN] = STATE(KEY_DIRTY) | STATE(KEY_FAILED) | STATE(KEY_UNLINKED_CLEAN),
	[KEY_DIRTY] = FROM_DIRTY,
	[KEY_PROMISED] = FROM_DIRTY,
	[KEY_REFUSED] = FROM_DIRTY,
	[KEY_FAILED] = STATE(KEY_UNLINKED_FAILED),
	[KEY_UNLINKED_CLEAN] = STATE(KEY_UNLINKED_DIRTY) | STATE(KEY_UNLINKED_FAILED) | STATE(KEY_CLEAN),
	[KEY_UNLINKED_DIRTY] = STATE(KEY_UNLINKED_CLEAN) | STATE(KEY_UNLINKED_FAILED) | STATE(KEY_DIRTY),
	[KEY_UNLINKED_FAILED] = STATE(KEY_FAILED),
	[KEY_LOST] = STATE(KEY_CLEAN),
};

static bool is_consistent(const struct key_file *file)
{
	return (file->error != 0) == (key_file_has_failed(file) || file->life == KEY_REFUSED) &&
	       (key_file_writes(file) || !key_file_is_dirty(file)) &&
	       file->committed <= (key_file_appends(file) ? file->content.size : 0) &&
	       (!key_file_shares(file) || file->content.size == 0) &&
	       (file->node != NULL ? file->life != KEY_LOST : file->life == KEY_LOST || file->life == KEY_CLEAN);
}

static void move_way(struct key_file *file, enum key_way way)
{
	if (way != file->way)
		STATE_MOVE(way_moves, file->way, way);
	if (!key_file_appends(file))
		file->committed = 0;
	assert(is_consistent(file));
}

/* If `unlinked` is set, `life` must be KEY_CLEAN, KEY_DIRTY or KEY_FAILED, and its unlinked variant is used. */
static void move_life(struct key_file *file, enum key_life life, bool unlinked)
{
	static const enum key_life of_unlinked[] = {
		[KEY_CLEAN] = KEY_UNLINKED_CLEAN, [KEY_DIRTY] = KEY_UNLINKED_DIRTY, [KEY_FAILED] = KEY_UNLINKED_FAILED};
	const enum key_life next = unlinked ? of_unlinked[life] : life;
	if (next != file->life)
		STATE_MOVE(life_moves, file->life, next);
	if (life != KEY_FAILED && life != KEY_REFUSED)
		file->error = 0;
	file->handle.kept->dirty = key_file_is_dirty(
		file); /* after a crash, the next process sees that changes were lost */
	assert(is_consistent(file));
}

struct buffer *key_file_content(struct key_file *file)
{
	return key_file_shares(file) ? &file->node->content : &file->content;
}

struct sighting *key_file_absence(const struct key_file *file)
{
	struct service_log log;
	if (file->log_end == 0 || file->stamp.version != SERVICE_VERSION_NONE ||
	    service_log(file->handle.fs->service, file->node->state.log, &log) != 0 || !log.compact)
		return NULL;
	return sightings_of_absence(file->log_end - 1);
}

/* file->error is EINTR if a writer was killed. Report EIO instead, or a program would retry for ever. */
int key_file_error(const struct key_file *file)
{
	return file->error == -EINTR ? -EIO : file->error;
}

/* ---- Opening ---- */

static enum key_way way_of(bool writes, bool shares, bool appends, bool exclusive, uint64_t expected)
{
	if (!writes)
		return shares ? KEY_READS_SHARED : KEY_READS;
	if (shares)
		return exclusive ? KEY_SHARES_IF : KEY_SHARES;
	if (appends)
		return exclusive ? KEY_APPENDS_IF : KEY_APPENDS;
	if (exclusive)
		return KEY_REPLACES_IF;
	return expected == SERVICE_VERSION_ANY ? KEY_REPLACES : KEY_IN_PLACE;
}

static void attach(struct key_file *file, struct key_node *node)
{
	file->node = node;
	file->charge = (struct pools_charge){.uid = file->handle.opener.uid, .kind = POOLS_KEY_BYTES};
	LIST_INSERT_HEAD(&node->files, file, link);
	nodes_tidy(file->handle.fs, node);
}

void key_file_open(struct key_file *file, const struct opening *opening)
{
	const int flags = opening->flags;
	const bool shares = opening->node->state.list == KEY_TEMPORARY;
	const bool exclusive = opening->expected != SERVICE_VERSION_ANY;
	const bool in_place = !exclusive && !opening->blind && !shares && !(flags & (O_APPEND | O_TRUNC));
	file->openings = 1;
	file->blind = opening->blind;
	file->expected = in_place ? opening->stamp.version : opening->expected;
	file->way = way_of(open_writes(flags) || opening->creates, shares, (flags & (O_APPEND | O_TRUNC)) == O_APPEND,
	                   exclusive, file->expected);
	file->stamp = opening->stamp;
	if (file->stamp.version == SERVICE_VERSION_NONE && file->stamp.time_ns == 0)
		file->stamp.time_ns = clock_ns(CLOCK_REALTIME);
	if (LIST_EMPTY(&opening->node->files)) {
		opening->node->state.stamp = file->stamp;
		opening->node->is_renamed = false;
	}
	attach(file, opening->node);
	if (key_file_writes(file))
		names_note_ino(file->node);
}

void key_file_reopen(struct key_file *file)
{
	file->handle.kept->value = file->openings++;
}

bool key_file_release(struct key_file *file)
{
	if (file->openings <= 1) { /* 0 for a file of the inotify helper */
		file->openings = 0;
		return true;
	}
	file->handle.kept->value = --file->openings - 1;
	return false;
}

/* ---- Whether it has something to commit ---- */

void key_file_change(struct key_file *file)
{
	move_life(file, KEY_DIRTY, key_file_is_unlinked(file));
}

void key_file_clean(struct key_file *file)
{
	if (!key_file_has_failed(file))
		move_life(file, KEY_CLEAN, key_file_is_unlinked(file));
}

void key_file_note_trial(struct key_file *file, int status)
{
	if (!key_file_is_dirty(file) || key_file_is_unlinked(file))
		return;
	file->error = status;
	move_life(file, status == 0 ? KEY_PROMISED : KEY_REFUSED, false);
}

void key_file_fail(struct key_file *file, int error, const char *reason)
{
	struct key_node *const node = file->node;
	if (key_file_has_failed(file))
		return;
	file->error = error;
	move_life(file, KEY_FAILED, key_file_is_unlinked(file));
	locks_end_creation(&file->handle);
	node->state.spoiled = key_file_shares(file);
	calls_report(file->handle.fs, node->state.log, (struct service_bytes){node->key, node->key_size},
	             file->handle.opener.uid, error, reason);
}

void key_file_set_unlinked(struct key_file *file, bool unlinked)
{
	if (key_file_has_failed(file))
		move_life(file, KEY_FAILED, unlinked);
	else
		move_life(file, key_file_is_dirty(file) ? KEY_DIRTY : KEY_CLEAN, unlinked);
}

/* ---- What a commit stores ---- */

void key_file_stop_writing(struct key_file *file)
{
	key_file_clean(file);
	move_way(file, KEY_READS);
}

int key_file_resize(struct key_file *file, uint64_t size)
{
	if (key_file_has_failed(file))
		return key_file_error(file);
	struct pools_charge *const charge = key_file_shares(file) ? &file->node->charge : &file->charge;
	const int rc = nodes_resize(file->handle.fs, key_file_content(file), charge, size);
	if (rc != 0) {
		key_file_fail(file, rc, rc == -ENOMEM ? NULL : "the value is too large (at most 1,044,480 bytes)");
		return rc;
	}
	/* Truncating below the stored part turns an append into a rewrite of the whole value. */
	if (size < file->committed) {
		if (file->handle.kept->key.is_outdated)
			file->expected = NO_SUCH_VERSION;
		else if (!file->blind && file->expected == SERVICE_VERSION_ANY)
			file->expected = file->stamp.version;
		move_way(file, way_of(true, false, false, key_file_is_exclusive(file), file->expected));
	}
	key_file_change(file);
	return 0;
}

void key_file_rename(struct key_file *file, uint64_t expected)
{
	file->log_end = 0;
	/* A file whose key was never stored replaces the value under its new name, even with O_APPEND. */
	const bool appends = key_file_appends(file) && file->stamp.version != SERVICE_VERSION_NONE;
	file->expected = expected;
	move_way(file, way_of(key_file_writes(file), key_file_shares(file), appends, true, expected));
}

/* ---- From one process to the next ---- */

/* An open key as a hand-over saves it, followed by its content. KEY_REFUSED is loaded as KEY_FAILED. */
struct saved {
	struct key_stamp stamp;
	uint64_t expected, committed, command;
	int32_t opener, writer, error;
	bool writes, appends, exclusive, blind, shares, written, unlinked;
	bool is_overdue; /* its commit awaits a retry. 0.5.0 ignores this, and sets it only without a node */
};
FORMAT(key_stamp, 24, AT(version, 0) && AT(time_ns, 8) && AT(size, 16));
FORMAT(saved, 72, AT(stamp, 0) && AT(expected, 24) && AT(committed, 32) && AT(command, 40) && AT(opener, 48) &&
       AT(writer, 52) && AT(error, 56) && AT(writes, 60) && AT(appends, 61) && AT(exclusive, 62) && AT(blind, 63) &&
       AT(shares, 64) && AT(written, 65) && AT(unlinked, 66) && AT(is_overdue, 67));

static void finish(struct handle *handle)
{
	struct key_file *const file = (struct key_file *)handle;
	overdue_forget(file);
	nodes_empty(handle->fs, &file->content, &file->charge);
	if (file->node == NULL)
		return;
	LIST_REMOVE(file, link);
	nodes_tidy(handle->fs, file->node);
}

static int save(struct handle *handle)
{
	const struct key_file *const file = (const struct key_file *)handle;
	const struct saved saved = {.stamp = file->stamp,
	                            .expected = file->expected,
	                            .committed = file->committed,
	                            .command = file->writers.command,
	                            .opener = file->writers.opener,
	                            .writer = file->writers.writer,
	                            .error = file->error,
	                            .writes = key_file_writes(file),
	                            .appends = key_file_appends(file),
	                            .exclusive = key_file_is_exclusive(file),
	                            .blind = file->blind,
	                            .shares = key_file_shares(file),
	                            .written = file->writers.has_written,
	                            .unlinked = key_file_is_unlinked(file),
	                            .is_overdue = overdue_has(file)};
	handle->kept->dirty = handle->kept->dirty && file->life != KEY_REFUSED;
	const int rc = handle_add(handle, &saved, sizeof saved);
	return rc != 0 ? rc : handle_add(handle, file->content.data, file->content.size);
}

static enum key_life life_of(const struct saved *saved, bool dirty)
{
	if (saved->error != 0)
		return saved->unlinked ? KEY_UNLINKED_FAILED : KEY_FAILED;
	if (dirty)
		return saved->unlinked ? KEY_UNLINKED_DIRTY : KEY_DIRTY;
	return saved->unlinked ? KEY_UNLINKED_CLEAN : KEY_CLEAN;
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	struct key_file *const file = (struct key_file *)handle;
	struct key_node *const node = nodes_find(handle->fs, handle->kept->node);
	struct saved saved;
	file->openings = (uint32_t)handle->kept->value + 1;
	if (bytes == NULL || node == NULL) {
		file->life = handle->kept->dirty ? KEY_LOST : KEY_CLEAN;
		return 0;
	}
	if (size < sizeof saved)
		return -EPROTO;
	memcpy(&saved, bytes, sizeof saved);
	file->way = way_of(saved.writes, saved.shares, saved.appends, saved.exclusive, saved.expected);
	file->life = life_of(&saved, handle->kept->dirty && saved.writes);
	file->error = saved.error;
	file->blind = saved.blind;
	file->stamp = saved.stamp;
	file->expected = saved.expected;
	file->committed = saved.writes ? saved.committed : 0;
	file->writers = writers_resume(saved.opener, saved.writer, saved.command, saved.written);
	attach(file, node);
	const int rc = nodes_restore(handle->fs, &file->content, &file->charge, bytes + sizeof saved,
	                             size - sizeof saved);
	if (rc != 0 || !is_consistent(file))
		return rc != 0 ? rc : -EPROTO;
	if (saved.is_overdue && file->life == KEY_DIRTY) {
		file->openings = 0;
		overdue_add(file);
	}
	return 0;
}

const struct handle_type handle_key = {.kind = HANDLE_KEY,
                                       .size = sizeof(struct key_file),
                                       .finish = finish,
                                       .destroyed = locks_end_handle,
                                       .save = save,
                                       .load = load};
