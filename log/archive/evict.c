#include "log/archive/evict.h"

#include "base/chain/chain.h"
#include "log/pages.h"
#include "log/writing/job.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define BATCH_SHARE 32U /* an eviction frees 1/BATCH_SHARE of the pool, since it passes over the pieces of its logs */

/* ---- States ---- */

/* Bytes of a loaded pack's directory and pieces, whose arrays have room to grow. */
static size_t memory_of(const struct log_pack_file *file)
{
	return file->directory.count * (sizeof(struct log_block) + 3 * sizeof(struct archive_piece) / 2);
}

static void set_state(struct archive *archive, struct log_pack_file *file, enum pack_state state)
{
	CHAIN_LEAVE(file, next, place);
	archive->loaded_size -= file->state == PACK_LOADED ? memory_of(file) : 0;
	archive->lost -= file->state == PACK_LOST;
	file->state = state;
	archive->lost += state == PACK_LOST;
	if (state == PACK_STALE)
		CHAIN_JOIN(archive->stale, file, next, place);
	if (state != PACK_LOADED)
		return;
	CHAIN_JOIN(archive->loaded, file, next, place);
	archive->loaded_size += memory_of(file);
	file->used = ++archive->uses;
}

void evict_admit(struct archive *archive, struct log_pack_file *file)
{
	file->lowest_log = UINT32_MAX;
	for (uint32_t i = 0; i < file->directory.count; i++) {
		file->lowest_log = MIN(file->lowest_log, file->directory.blocks[i].log);
		file->highest_log = MAX(file->highest_log, file->directory.blocks[i].log);
	}
	set_state(archive, file, PACK_LOADED);
}

void evict_destroy(struct archive *archive, struct log_pack_file *file)
{
	set_state(archive, file, PACK_EVICTED);
	free(file->directory.blocks);
	free(file);
}

/* ---- Stale packs ---- */

struct log_pack_file *evict_next(const struct archive *archive, const struct archive_piece *piece, size_t *at)
{
	if (*at == 0)
		*at = archive_file_place(archive, piece->first);
	while (*at < archive->file_count && archive->files[*at]->number <= piece->last) {
		struct log_pack_file *file = archive->files[(*at)++];
		if (file->state != PACK_LOADED && file->alive > 0 && file->lowest_log <= piece->span.log &&
		    file->highest_log >= piece->span.log)
			return file;
	}
	return NULL;
}

void evict_want(struct archive *archive, struct log_pack_file *file)
{
	archive->load_failed = false;
	if (file->state == PACK_EVICTED)
		set_state(archive, file, PACK_STALE);
}

void evict_want_all(struct archive *archive, const struct archive_piece *piece)
{
	size_t at = 0;
	for (struct log_pack_file *file; piece->file == NULL && (file = evict_next(archive, piece, &at)) != NULL;)
		evict_want(archive, file);
}

void evict_follow_trim(struct archive *archive, struct archive_log *log, uint64_t number)
{
	struct archive_piece *head = log->pieces;
	size_t at = 0;
	if (head->shuffled)
		evict_want_all(archive, head);
	struct log_pack_file *file = head->file == NULL && !head->shuffled ? evict_next(archive, head, &at) : NULL;
	if (file != NULL)
		head->first = file->number;
	while (file != NULL && file->number < number)
		file = evict_next(archive, head, &at);
	log->awaited = file == NULL ? 0 : file->number;
	if (file != NULL)
		evict_want(archive, file);
}

static bool may_be_in(const struct archive_piece *piece, const struct log_pack_file *file)
{
	return piece->file == NULL && piece->first <= file->number && piece->last >= file->number;
}

void evict_lose(struct log *log, struct log_pack_file *file, bool unreadable)
{
	struct archive *archive = &log->archive;
	const bool fresh = file->state != PACK_LOST;
	bool needed = log_archive_provisional(log) != 0;
	set_state(archive, file, PACK_LOST);
	for (size_t i = archive_log_place(archive, file->lowest_log);
	     i < archive->log_count && archive->logs[i].id <= file->highest_log; i++) {
		for (size_t k = 0; k < archive->logs[i].count; k++) {
			struct archive_piece *piece = &archive->logs[i].pieces[k];
			if (!may_be_in(piece, file) || !(fresh || piece->damaged))
				continue;
			needed = piece->damaged = true;
			if (fresh)
				evict_want_all(archive, piece);
		}
	}
	file->damaged = needed;
	file->unreadable = needed && unreadable;
	file->alive = needed ? file->alive : 0;
	archive->sweep = archive->sweep || !needed;
}

/* ---- Evicting ---- */

/* Whether packs with these bases are deleted together, if at all, when the log's base is `base`. */
static bool share_fate(uint64_t left, uint64_t right, const struct log_tail *base)
{
	return left == right || MAX(left, right) <= base->entry;
}

/* Goes through the pieces that overlap the pack's blocks, and returns whether all are its own. With `evicts`, its own
 * ones forget it. */
static bool visit(struct archive *archive, struct log_pack_file *file, bool evicts)
{
	bool own = true;
	for (uint32_t i = 0; i < file->directory.count; i++) {
		const struct log_block *block = &file->directory.blocks[i];
		size_t count = 0;
		struct archive_piece *piece = archive_pieces_from(archive, block->log, block->offset, &count);
		for (; count > 0 && piece->span.offset < block->offset + block->count; piece++, count--) {
			own = own && piece->file == file;
			if (!evicts || piece->file != file)
				continue;
			piece->file = NULL;
			piece->first = piece->last = file->number;
			archive->logs[archive_log_place(archive, block->log)].loose = true;
		}
	}
	return own;
}

static void unload(struct archive *archive, struct log_pack_file *file)
{
	visit(archive, file, true);
	free(file->directory.blocks);
	file->directory.blocks = NULL;
	set_state(archive, file, PACK_EVICTED);
}

/* Joins a log's evicted pieces. Searches and trims take long in a piece that is shuffled, or wider than
 * EVICT_PACKS_A_PIECE. So pieces become that only where there would otherwise be too many. */
static void join(const struct archive *archive, struct archive_log *log, const struct log_tail *base)
{
	const size_t most = 2 + 3 * archive->file_count / EVICT_PACKS_A_PIECE / 2;
	size_t kept = 1;
	size_t evicted = log->pieces[0].file == NULL;
	for (size_t i = 1; i < log->count; i++) {
		struct archive_piece *last = &log->pieces[kept - 1];
		const struct archive_piece *piece = &log->pieces[i];
		const uint64_t lowest = MIN(last->first, piece->first);
		const uint64_t highest = MAX(last->last, piece->last);
		const bool shuffled = last->shuffled || piece->shuffled || last->last > piece->first;
		if (last->file != NULL || piece->file != NULL || last->damaged || piece->damaged ||
		    last->span.next_offset != piece->span.offset || !share_fate(last->base, piece->base, base) ||
		    ((shuffled || highest - lowest >= EVICT_PACKS_A_PIECE) && evicted < most)) {
			evicted += piece->file == NULL;
			log->pieces[kept++] = *piece;
			continue;
		}
		last->span.next_offset = piece->span.next_offset;
		last->span.next_position = piece->span.next_position;
		last->first = lowest;
		last->last = highest;
		last->shuffled = shuffled;
	}
	log->count = kept;
	log->loose = false;
	const size_t capacity = kept + kept / 4 + 2;
	struct archive_piece *pieces = log->capacity > capacity ? realloc(log->pieces, capacity * sizeof *pieces)
	                                                        : NULL;
	if (pieces != NULL) {
		log->pieces = pieces;
		log->capacity = capacity;
	}
}

static bool may_evict(struct archive *archive, struct log_pack_file *file)
{
	file->replaces = file->replaces && (archive->stale != NULL || archive->lost > 0);
	return file->alive > 0 && file->pins == 0 && file->damaged == 0 && !file->unreadable && !file->chosen &&
	       !file->replaces && visit(archive, file, false);
}

static int by_use(const void *left, const void *right)
{
	const struct log_pack_file *a = *(struct log_pack_file *const *)left;
	const struct log_pack_file *b = *(struct log_pack_file *const *)right;
	return a->used < b->used ? -1 : a->used > b->used;
}

void evict_shrink(struct log *log)
{
	struct archive *archive = &log->archive;
	const size_t size = log->pool_size / 2;
	if (archive->loaded_size <= size || log->bulk || log->read_only)
		return;
	size_t count = 0;
	for (const struct log_pack_file *file = archive->loaded; file != NULL; file = file->next)
		count++;
	struct log_pack_file **files = calloc(count + 1, sizeof(struct log_pack_file *));
	if (files == NULL)
		return;
	count = 0;
	for (struct log_pack_file *file = archive->loaded; file != NULL; file = file->next)
		files[count++] = file;
	qsort(files, count, sizeof(struct log_pack_file *), by_use);
	for (size_t i = 0; i < count && archive->loaded_size > size - size / BATCH_SHARE; i++) {
		if (may_evict(archive, files[i]))
			unload(archive, files[i]);
		else
			files[i]->used = ++archive->uses;
	}
	free(files);
	archive->evicts = true;
	struct log_tail base;
	log_base(log, &base);
	for (size_t i = 0; i < archive->log_count; i++)
		if (archive->logs[i].loose)
			join(archive, &archive->logs[i], &base);
}

/* ---- Loading ---- */

/* Puts a pack's pieces into the evicted piece `old`, and narrows the ranges of what is left of that. */
static int split(struct archive *archive, const struct archive_piece *old, const struct archive_piece *pieces,
                 size_t count)
{
	const struct archive_piece whole = *old;
	struct archive_log *log = &archive->logs[archive_log_place(archive, old->span.log)];
	const size_t place = (size_t)(old - log->pieces);
	const uint64_t number = pieces->file->number;
	/* Narrowing would hide the packs that evict_follow_trim has not reached. */
	if (place == 0 && log->awaited != 0 && log->awaited != number) {
		evict_want_all(archive, old);
		log->awaited = 0;
	}
	if (archive_put(archive, pieces, count) != 0)
		return -ENOMEM;
	log = &archive->logs[archive_log_place(archive, whole.span.log)];
	const bool has_before = whole.span.offset < pieces->span.offset;
	if (has_before && !whole.shuffled)
		log->pieces[place].last = number;
	if (whole.span.next_offset > pieces[count - 1].span.next_offset && !whole.shuffled)
		log->pieces[place + has_before + count].first = number;
	return 0;
}

/* Gives the pack what it has of evicted pieces in `count` blocks from `first` on, which are consecutive in one log.
 * They are put in together, since that moves all later pieces. `room` has space for as many pieces. */
static int claim(struct log *log, struct log_pack_file *file, uint32_t first, uint32_t count,
                 struct archive_piece *room)
{
	const struct log_block *blocks = file->directory.blocks + first;
	const uint64_t end = blocks[count - 1].offset + blocks[count - 1].count;
	struct log_tail base;
	log_base(log, &base);
	for (uint64_t offset = blocks->offset; offset < end;) {
		size_t left = 0;
		const struct archive_piece *old = archive_pieces_from(&log->archive, blocks->log, offset, &left);
		if (left == 0 || old->span.offset >= end)
			return 0;
		offset = old->span.next_offset;
		if (!may_be_in(old, file) || !share_fate(old->base, file->directory.base, &base))
			continue;
		size_t made = 0;
		for (uint32_t i = 0; i < count; i++) {
			room[made] = archive_piece_of(file, first + i);
			struct log_span *span = &room[made].span;
			span->offset = MAX(span->offset, old->span.offset);
			span->position = MAX(span->position, old->span.position);
			span->next_offset = MIN(span->next_offset, old->span.next_offset);
			span->next_position = MIN(span->next_position, old->span.next_position);
			made += span->offset < span->next_offset;
		}
		if (split(&log->archive, old, room, made) != 0)
			return -ENOMEM;
	}
	return 0;
}

static bool continues(const struct log_block *block)
{
	return block->log == block[-1].log && block->offset == block[-1].offset + block[-1].count;
}

int evict_load(struct log *log, struct log_pack_file *file, struct pack_directory *directory)
{
	struct archive *archive = &log->archive;
	if (file->state == PACK_LOADED)
		return 0;
	struct archive_piece *room = calloc(directory->count, sizeof *room);
	if (room == NULL)
		return -ENOMEM;
	const struct log_pack_file before = *file;
	file->directory.blocks = directory->blocks;
	directory->blocks = NULL;
	file->alive = file->damaged = 0;
	file->unreadable = false;
	set_state(archive, file, PACK_LOADED);
	int rc = 0;
	/* Backwards, because the later of two blocks with the same record is the live one. */
	for (uint32_t end = directory->count, first = end; rc == 0 && end > 0; end = first) {
		for (first--; first > 0 && continues(&file->directory.blocks[first]);)
			first--;
		rc = claim(log, file, first, end - first, room);
	}
	free(room);
	if (rc != 0) {
		unload(archive, file);
		file->alive = before.alive;
		evict_want(archive, file);
		return rc;
	}
	for (size_t i = archive_log_place(archive, file->lowest_log);
	     i < archive->log_count && archive->logs[i].id <= file->highest_log; i++)
		if (archive->logs[i].awaited == file->number)
			evict_follow_trim(archive, &archive->logs[i], file->number + 1);
	archive->sweep = archive->sweep || file->alive == 0;
	log->chore_failed = log->chore_failed && file->alive > 0;
	return 0;
}

int evict_read(const struct log_pack_file *file, struct pack_directory *directory, struct log_disk *disk,
               const char *folder)
{
	char path[PATH_MAX];
	segment_path(path, folder, file->number, LOG_SUFFIX_PACK);
	const int rc = pack_load(directory, disk, path);
	if (rc != 0)
		return rc == -ENOENT ? -EBADMSG : rc;
	if (directory->count == file->directory.count && directory->size == file->directory.size)
		return 0;
	free(directory->blocks);
	directory->blocks = NULL;
	return -EBADMSG;
}

/* ---- The chore ---- */

int job_plan_load(struct log *log, struct log_job **job)
{
	struct log_pack_file *file = log->archive.stale;
	if (file == NULL || log->archive.load_failed)
		return 0;
	*job = job_create(log, JOB_LOAD);
	if (*job == NULL)
		return -ENOMEM;
	(*job)->pack_file = file;
	file->pins++;
	return 0;
}

int job_run_load(struct log_job *job)
{
	char path[PATH_MAX];
	const uint64_t missed = pages_missed();
	const int rc = evict_read(job->pack_file, &job->directory, job->disk, job->folder);
	job->unreadable = rc == -EIO || pages_missed() != missed;
	segment_path(path, job->folder, job->pack_file->number, LOG_SUFFIX_PACK);
	return rc == 0 ? 0 : job_fail(job, path, "reading the directory", rc);
}

void job_end_load(struct log *log, struct log_job *job)
{
	struct log_pack_file *file = job->pack_file;
	log->chore = NULL;
	file->pins--;
	if (job->error.code == 0 && evict_load(log, file, &job->directory) != 0)
		clog_error_set(&job->error, -ENOMEM, "%s: out of memory while loading an archive file", log->path);
	const bool damaged = job->error.code == -EBADMSG || job->error.code == -EIO;
	if (damaged && file->state != PACK_LOADED) {
		evict_lose(log, file, job->unreadable);
		log->scrubbed.suspect_pack = file->number;
	}
	log->archive.load_failed = job->error.code != 0 && !damaged;
	log->archive.sweep = log->archive.sweep || file->alive == 0;
	evict_shrink(log);
}
