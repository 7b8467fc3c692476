#include "fs/files/mapped.h"

#include "fs/files/parts.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define BUCKET_BITS 10U
/* For this long after a getattr by read(2), page reads are taken for read(2) and not for mmap. Twice the cache time. */
#define READING_MS (UINT64_C(2000) * PARTS_TRUST_S)

/* The state of a tracked file. A hand-over saves it, followed by the bytes of the file's copy. */
struct state {
	uint64_t node;
	uint64_t reading_ms; /* until then its opener counts as using read(2), not mmap (loop's clock) */
	uint64_t idle_ms;    /* when to copy the file even without a page fault (loop's clock); 0: never */
	uint32_t opens;
	uint32_t opener;     /* the process that opened the file last */
	uint32_t size;       /* the file's size; 0: it may still grow, or is unknown */
	uint32_t begin, end; /* the range of file positions that the copy holds */
	uint32_t copy_size;  /* bytes allocated for the copy: `size`, or 0 if there is no copy */
};
FORMAT(state, 48, AT(node, 0) && AT(reading_ms, 8) && AT(idle_ms, 16) && AT(opens, 24) && AT(opener, 28) &&
       AT(size, 32) && AT(begin, 36) && AT(end, 40) && AT(copy_size, 44));

struct mapped_file {
	LIST_ENTRY(mapped_file) link;
	struct state state;
	char *copy;
	struct pools_charge slot, bytes; /* its user is the one whose request began the tracking */
	bool filling;
	bool is_refused; /* status/errors has said that there is no room for its copy */
	struct fs *fs;
	struct timer idle; /* fires at state.idle_ms, and starts the copy */
};

struct mapped {
	LIST_HEAD(mapped_bucket, mapped_file) buckets[1U << BUCKET_BITS];
};

/* A copy of a part in progress. Each step looks the file up again, because it may have been closed meanwhile. */
struct filling {
	struct service_read read;
	struct wait wait; /* holds the kernel's read request that waits for the copy, if any */
	struct settle settle;
};

/* ---- The table ---- */

static struct mapped_bucket *bucket_of(struct mapped *mapped, uint64_t node)
{
	return &mapped->buckets[node * UINT64_C(0x9e3779b97f4a7c15) >> (64 - BUCKET_BITS)];
}

static struct mapped_file *find(const struct fs *fs, uint64_t node)
{
	struct mapped_file *file = fs->mapped != NULL ? LIST_FIRST(bucket_of(fs->mapped, node)) : NULL;
	while (file != NULL && file->state.node != node)
		file = LIST_NEXT(file, link);
	return file;
}

/* Starts tracking a file, with an open count of 1. Returns NULL if there is no memory. */
static struct mapped_file *create(struct fs *fs, uint64_t node, uid_t user)
{
	if (fs->mapped == NULL)
		fs->mapped = calloc(1, sizeof *fs->mapped);
	struct mapped_file *const file = fs->mapped != NULL ? calloc(1, sizeof *file) : NULL;
	if (file == NULL)
		return NULL;
	file->state = (struct state){.node = node, .opens = 1};
	file->fs = fs;
	file->slot = (struct pools_charge){.kind = POOLS_MAPPED_FILES, .uid = user};
	file->bytes = (struct pools_charge){.kind = POOLS_MAPPED_BYTES, .uid = user};
	pools_set(fs, &file->slot, 1);
	LIST_INSERT_HEAD(bucket_of(fs->mapped, node), file, link);
	return file;
}

/* Also returns NULL if the caller has too many tracked files. */
static struct mapped_file *find_or_create(struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct mapped_file *const file = find(fs, node);
	if (file != NULL)
		return file;
	const uid_t user = fuse_req_ctx(req)->uid;
	const int rc = pools_check(fs, POOLS_MAPPED_FILES, user, 1);
	pools_explain(fs, access_without_groups(user), node, rc);
	return rc == 0 ? create(fs, node, user) : NULL;
}

/* Allocates the buffer for the file's copy, unless it has one. Returns false if its size is unknown or does not fit. */
static bool reserve(struct fs *fs, struct mapped_file *file)
{
	const uid_t user = file->bytes.uid;
	if (file->copy != NULL || file->state.size == 0)
		return file->copy != NULL;
	if (!pools_allow(fs, POOLS_MAPPED_BYTES, user, file->state.size)) {
		if (!file->is_refused)
			pools_explain(fs, access_without_groups(user), file->state.node,
			              pools_refuse(fs, POOLS_MAPPED_BYTES, user));
		file->is_refused = true;
		return false;
	}
	file->copy = calloc(1, file->state.size);
	file->state.copy_size = file->copy != NULL ? file->state.size : 0;
	pools_set(fs, &file->bytes, file->state.copy_size);
	return file->copy != NULL;
}

static void drop_copy(struct mapped_file *file)
{
	pools_set(file->fs, &file->bytes, 0);
	free(file->copy);
	file->copy = NULL;
	file->state.begin = file->state.end = file->state.copy_size = 0;
}

static void destroy(struct mapped_file *file)
{
	drop_copy(file);
	timer_stop(&file->fs->timers, &file->idle);
	LIST_REMOVE(file, link);
	pools_set(file->fs, &file->slot, 0);
	free(file);
}

/* Calls visit for each file, which it may destroy. */
static void visit_all(struct fs *fs, void (*visit)(struct fs *fs, struct mapped_file *file, void *arg), void *arg)
{
	for (uint32_t bucket = 0; fs->mapped != NULL && bucket < 1U << BUCKET_BITS; bucket++) {
		struct mapped_file *next = LIST_FIRST(&fs->mapped->buckets[bucket]);
		while (next != NULL) {
			struct mapped_file *const file = next;
			next = LIST_NEXT(file, link);
			visit(fs, file, arg);
		}
	}
}

/* ---- Copying a part ---- */

/* Sets up *read for the next piece of the file's copy. Returns false if nothing more can be copied. */
static bool next_piece(struct fs *fs, struct mapped_file *file, struct service_read *read)
{
	struct service_log log;
	if (file == NULL || fs->draining || logs_of(fs, file->state.node, &log) != 0)
		return false;
	struct state *const state = &file->state;
	const uint64_t base = node_log_number(&fs->keep, state->node);
	/* If a trim has removed the part's beginning, copy the rest: the next trim could remove that too. */
	const uint64_t position = state->begin == state->end ? MAX(base, log.stream_begin) - base : state->end;
	if (position >= state->size || base + position < log.stream_begin || !reserve(fs, file))
		return false;
	if (state->begin == state->end)
		state->begin = state->end = (uint32_t)position;
	*read = (struct service_read){.kind = SERVICE_STREAM,
	                              .log = log.id,
	                              .position = base + position,
	                              .size = MIN(state->size - state->end, SERVICE_READ_SIZE_MAX)};
	return true;
}

/* Adds the data that the service has read to the file's copy. Returns whether the copy has grown. */
static bool take_piece(struct filling *filling)
{
	struct fs *const fs = filling->wait.fs;
	const struct service_read *const read = &filling->read;
	struct mapped_file *const file = find(fs, filling->settle.node);
	const bool fits = file != NULL && file->copy != NULL && read->status == 0 &&
	                  read->position == node_log_number(&fs->keep, file->state.node) + file->state.end;
	const uint32_t size = fits ? MIN(read->data_size, file->state.size - file->state.end) : 0;
	if (size > 0) {
		memcpy(file->copy + file->state.end, read->data, size);
		file->state.end += size;
	}
	service_read_end(fs->service, &filling->read);
	return size > 0;
}

static void serve(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	if (req != NULL && !mapped_answer(fs, req, settle->node, settle->size, settle->position))
		settle->again(fs, req, settle);
}

/* Ends a copy and serves the waiting read. A failed copy keeps its bytes, and the next page fault tries again. */
static void end_filling(struct filling *filling)
{
	struct fs *const fs = filling->wait.fs;
	struct mapped_file *const file = find(fs, filling->settle.node);
	if (file != NULL)
		file->filling = false;
	if (file != NULL && file->state.begin == file->state.end)
		drop_copy(file);
	serve(fs, wait_end(&filling->wait), &filling->settle);
	free(filling);
}

static void piece_answered(struct service_read *read, void *arg);

static void fill(struct filling *filling)
{
	struct fs *const fs = filling->wait.fs;
	while (next_piece(fs, find(fs, filling->settle.node), &filling->read)) {
		filling->read.user = access_requester(fs, filling->wait.req);
		const int rc = service_read(fs->service, &filling->read, piece_answered, filling);
		if (rc == SERVICE_PENDING)
			return;
		if (rc < 0 || !take_piece(filling))
			break;
	}
	end_filling(filling);
}

static void piece_answered(struct service_read *read, void *arg)
{
	(void)read;
	if (take_piece(arg))
		fill(arg);
	else
		end_filling(arg);
}

/* Copies the rest of the file, and then serves req, which may be NULL. Returns false if it has started nothing. */
static bool start_filling(struct fs *fs, struct mapped_file *file, fuse_req_t req, const struct settle *settle)
{
	const bool due = !file->filling && file->state.end < file->state.size;
	struct filling *const filling = due ? calloc(1, sizeof *filling) : NULL;
	if (filling == NULL)
		return false;
	filling->settle = *settle;
	file->filling = true;
	wait_for_service(&filling->wait, fs, req);
	fill(filling);
	return true;
}

static void copy_if_idle(struct fs *fs, struct mapped_file *file, void *arg)
{
	(void)arg;
	if (file->state.idle_ms == 0 || fs->draining || fs->leaving)
		return;
	file->state.idle_ms = 0;
	start_filling(fs, file, NULL, &(struct settle){.node = file->state.node});
}

static void idle_for_long(struct timer *timer)
{
	struct mapped_file *const file = CONTAINER_OF(timer, struct mapped_file, idle);
	copy_if_idle(file->fs, file, NULL);
}

void mapped_hurry(struct fs *fs)
{
	visit_all(fs, copy_if_idle, NULL);
}

/* ---- Requests ---- */

void mapped_open(struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct mapped_file *file = find(fs, node);
	if (file != NULL)
		file->state.opens++;
	else if (node_kind(node) == NODE_PART)
		file = find_or_create(fs, req, node);
	if (file == NULL || node_kind(node) != NODE_PART)
		return;
	/* Expire the cached attributes, so that a read(2), unlike a page fault, reveals itself by a getattr. */
	fuse_lowlevel_notify_inval_inode(fs->session, node, -1, 0);
	file->state.opener = (uint32_t)caller_process(fuse_req_ctx(req)->pid);
	file->state.reading_ms = 0;
	file->state.idle_ms = uv_now(fs->poll.loop) + MAPPED_IDLE_MS;
	timer_set(&fs->timers, &file->idle, file->state.idle_ms, idle_for_long);
}

void mapped_close(struct fs *fs, uint64_t node)
{
	struct mapped_file *const file = find(fs, node);
	if (file != NULL && --file->state.opens == 0)
		destroy(file);
}

void mapped_note_size(struct fs *fs, uint64_t node, uint64_t size)
{
	struct mapped_file *const file = find(fs, node);
	if (file == NULL || file->state.size == size)
		return;
	/* A new retention may have moved the part's end. */
	drop_copy(file);
	file->state.size = size <= MAPPED_SIZE_MAX ? (uint32_t)size : 0;
}

void mapped_note_reader(struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct mapped_file *const file = find_or_create(fs, req, node);
	if (file == NULL ||
	    (file->state.opener != 0 && file->state.opener != (uint32_t)caller_process(fuse_req_ctx(req)->pid)))
		return;
	file->state.reading_ms = uv_now(fs->poll.loop) + READING_MS;
	file->state.idle_ms = 0;
}

void mapped_keep_record(struct fs *fs, fuse_req_t req, uint64_t node, const void *value, uint32_t size)
{
	struct mapped_file *const file = find_or_create(fs, req, node);
	if (file == NULL || file->copy != NULL)
		return;
	file->state.size = size;
	if (!reserve(fs, file))
		return;
	memcpy(file->copy, value, size);
	file->state.end = size;
}

bool mapped_answer(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position)
{
	const struct mapped_file *const file = find(fs, node);
	if (file == NULL || position < file->state.begin || position >= file->state.end ||
	    MIN((uint64_t)position + size, file->state.size) > file->state.end)
		return false;
	reply_piece(req, file->copy, file->state.end, size, position);
	return true;
}

void mapped_read(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct mapped_file *const file = find_or_create(fs, req, settle->node);
	if (file == NULL || uv_now(fs->poll.loop) < file->state.reading_ms || !start_filling(fs, file, req, settle))
		serve(fs, req, settle);
}

/* ---- Hand-over to the next process ----
 *
 * The slot KEEP_MAPPED points to the files, each a state and its copy. The first `rest_size` bytes hold those that fit
 * into MAPPED_SIZE_MAX, and the first `value` bytes all of them. A uid_t for each file follows. clogd 0.5.0 has no
 * reserve and no users: it reads only `rest_size` bytes, and leaves `value` 0. */

struct saving {
	bool saves_reserve; /* this pass saves the files that the first has left out */
	size_t size;        /* bytes of the copies that the first pass takes, so far */
	struct buffer users;
	int rc;
};

static void save_file(struct fs *fs, struct mapped_file *file, void *arg)
{
	struct saving *const saving = arg;
	uint64_t place;
	const bool fits = saving->size + file->state.copy_size <= MAPPED_SIZE_MAX;
	saving->size += fits ? file->state.copy_size : 0;
	if (fits == saving->saves_reserve)
		return;
	if (saving->rc == 0)
		saving->rc = keep_add(&fs->keep, &file->state, sizeof file->state, &place);
	if (saving->rc == 0)
		saving->rc = keep_add(&fs->keep, file->copy, file->state.copy_size, &place);
	if (saving->rc == 0)
		saving->rc = buffer_add(&saving->users, &file->slot.uid, sizeof file->slot.uid);
}

void mapped_save(struct fs *fs)
{
	struct keep_file slot = {.dirty = KEEP_MAPPED, .rest = fs->keep.head->end};
	struct saving saving = {0};
	uint64_t place;
	uint32_t number;
	visit_all(fs, save_file, &saving);
	slot.rest_size = fs->keep.head->end - slot.rest;
	saving.saves_reserve = true;
	saving.size = 0;
	visit_all(fs, save_file, &saving);
	slot.value = fs->keep.head->end - slot.rest;
	if (saving.rc == 0 && slot.value > 0 &&
	    keep_add(&fs->keep, saving.users.data, saving.users.size, &place) == 0 &&
	    keep_take(&fs->keep, &number) == 0)
		fs->keep.files[number] = slot;
	buffer_finish(&saving.users);
}

static bool read_saved(const struct fs *fs, uint64_t place, void *to, size_t size)
{
	char *bytes;
	if (keep_read(&fs->keep, place, size, &bytes) != 0)
		return false;
	memcpy(to, bytes, size);
	free(bytes);
	return true;
}

/* Restores one file from the hand-over state at `place`. Returns the bytes that it occupies there, or 0 on failure. */
static uint64_t load_file(struct fs *fs, uint64_t place, uid_t user)
{
	struct state state;
	struct mapped_file *const file = read_saved(fs, place, &state, sizeof state) ? create(fs, state.node, user)
	                                                                             : NULL;
	if (file == NULL ||
	    (state.copy_size > 0 && keep_read(&fs->keep, place + sizeof state, state.copy_size, &file->copy) != 0))
		return 0;
	file->state = state;
	pools_set(fs, &file->bytes, state.copy_size);
	timer_set(&fs->timers, &file->idle, MAX(state.idle_ms, timers_next_tick_ms(&fs->timers)), idle_for_long);
	return sizeof state + state.copy_size;
}

static void load_all(struct fs *fs, const struct keep_file *slot)
{
	uint64_t done = 0, step = 1;
	for (size_t index = 0; step != 0 && done < MAX(slot->rest_size, slot->value); index++) {
		uid_t user = (uid_t)-1;
		if (slot->value != 0)
			read_saved(fs, slot->rest + slot->value + index * sizeof user, &user, sizeof user);
		step = load_file(fs, slot->rest + done, user);
		done += step;
	}
}

void mapped_start(struct fs *fs)
{
	for (uint32_t number = 0; number < fs->keep.head->file_end; number++) {
		const struct keep_file *const kept = &fs->keep.files[number];
		if (kept->type != 0 || kept->dirty != KEEP_MAPPED)
			continue;
		if (fs->keep.head->ended != 0)
			load_all(fs, kept);
		keep_give(&fs->keep, number);
	}
}

static void finish_file(struct fs *fs, struct mapped_file *file, void *arg)
{
	(void)fs, (void)arg;
	destroy(file);
}

void mapped_finish(struct fs *fs)
{
	visit_all(fs, finish_file, NULL);
	free(fs->mapped);
}
