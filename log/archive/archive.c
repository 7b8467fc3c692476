#include "log/archive/archive.h"

#include "base/search/search.h"
#include "log/archive/evict.h"
#include "log/reading/view.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SMALL_SHARE 16u  /* a pack is small if it is under 1/SMALL_SHARE of the target size */
#define FULL_DEAD_MIN 4u /* on a full disk, merging starts at this many packs' worth of dead bytes */
#define SMALL_MAX 32u    /* with this many small packs, the smallest are merged */

/* ---- Pieces ---- */

/* Estimates how many uncompressed bytes of its pack the piece takes, including directory rows. Never 0. */
static uint64_t weight(const struct archive_piece *piece)
{
	const struct log_block *block = &piece->file->directory.blocks[piece->block];
	const struct log_span *span = &piece->span;
	const uint64_t overhead = block->plain_size - block->stream_size, size = span->next_position - span->position;
	return 2 * PACK_ROW_SIZE + (size < block->stream_size ? size : block->stream_size) +
	       overhead * (span->next_offset - span->offset) / block->count;
}

static void count_in(const struct archive_piece *piece)
{
	if (piece->file == NULL)
		return;
	piece->file->alive += weight(piece);
	piece->file->damaged += piece->damaged;
}

static void count_out(struct archive *archive, const struct archive_piece *piece)
{
	if (piece->file == NULL)
		return;
	piece->file->alive -= weight(piece);
	piece->file->damaged -= piece->damaged;
	archive->sweep = archive->sweep || piece->file->alive == 0;
}

size_t archive_file_place(const struct archive *archive, uint64_t number)
{
	return SEARCH_FIRST(i, 0, archive->file_count, archive->files[i]->number >= number);
}

size_t archive_log_place(const struct archive *archive, uint32_t id)
{
	return SEARCH_FIRST(i, 0, archive->log_count, archive->logs[i].id >= id);
}

static struct archive_log *log_of(const struct archive *archive, uint32_t id)
{
	const size_t i = archive_log_place(archive, id);
	return i < archive->log_count && archive->logs[i].id == id ? &archive->logs[i] : NULL;
}

/* The index of the first piece that ends above `asked`, which is an offset, or with by_position a stream position. */
static size_t piece_after(const struct archive_log *log, uint64_t asked, bool by_position)
{
	if (by_position)
		return SEARCH_FIRST(i, 0, log->count, log->pieces[i].span.next_position > asked);
	return SEARCH_FIRST(i, 0, log->count, log->pieces[i].span.next_offset > asked);
}

/* Replaces the records in `span` with `count` pieces, which may be 0. The caller has allocated space for the pieces
 * that this adds. */
static void replace(struct archive *archive, struct archive_log *log, const struct log_span *span,
                    const struct archive_piece *pieces, size_t count)
{
	struct archive_piece before = {0}, after = {0};
	size_t first = piece_after(log, span->offset, false), end = first;
	while (end < log->count && log->pieces[end].span.offset < span->next_offset)
		end++;
	const bool has_before = first < end && log->pieces[first].span.offset < span->offset;
	const bool has_after = first < end && log->pieces[end - 1].span.next_offset > span->next_offset;
	if (has_before) {
		before = log->pieces[first];
		before.span.next_offset = span->offset;
		before.span.next_position = span->position;
	}
	if (has_after) {
		after = log->pieces[end - 1];
		after.span.offset = span->next_offset;
		after.span.position = span->next_position;
	}
	count_in(&before);
	count_in(&after);
	for (size_t i = 0; i < count; i++)
		count_in(&pieces[i]);
	for (size_t i = first; i < end; i++)
		count_out(archive, &log->pieces[i]);
	const size_t added = has_before + count + has_after;
	struct archive_piece *to = log->pieces + first;
	memmove(to + added, log->pieces + end, (log->count - end) * sizeof *to);
	if (has_before)
		*to++ = before;
	for (size_t i = 0; i < count; i++)
		*to++ = pieces[i];
	if (has_after)
		*to = after;
	log->count = log->count - (end - first) + added;
}

static void drop_if_empty(struct archive *archive, struct archive_log *log)
{
	if (log->count > 0)
		return;
	free(log->pieces);
	memmove(log, log + 1, (size_t)(archive->logs + --archive->log_count - log) * sizeof *log);
}

int archive_put(struct archive *archive, const struct archive_piece *pieces, size_t count)
{
	struct log_span span = pieces[0].span;
	span.next_offset = pieces[count - 1].span.next_offset;
	span.next_position = pieces[count - 1].span.next_position;
	if (log_reserve((void **)&archive->logs, &archive->log_capacity, archive->log_count, sizeof *archive->logs) !=
	    0)
		return -ENOMEM;
	const size_t i = archive_log_place(archive, span.log);
	struct archive_log *log = &archive->logs[i];
	if (i == archive->log_count || log->id != span.log) {
		memmove(log + 1, log, (archive->log_count++ - i) * sizeof *log);
		*log = (struct archive_log){.id = span.log};
	}
	if (log->count + count + 1 > log->capacity) {
		const size_t capacity = log->count * 3 / 2 + count + 1;
		struct archive_piece *grown = realloc(log->pieces, capacity * sizeof *grown);
		if (grown == NULL) {
			drop_if_empty(archive, log);
			return -ENOMEM;
		}
		log->pieces = grown;
		log->capacity = capacity;
	}
	replace(archive, log, &span, pieces, count);
	return 0;
}

struct archive_piece archive_piece_of(struct log_pack_file *file, uint32_t block)
{
	const struct log_block *row = &file->directory.blocks[block];
	return (struct archive_piece){.span = {row->log, row->offset, row->offset + row->count, row->position,
	                                       row->position + row->stream_size},
	                              .file = file,
	                              .base = file->directory.base,
	                              .block = block};
}

/* Adds a piece of a new pack. */
static int add_piece(struct archive *archive, const struct archive_piece *piece)
{
	size_t count = 0;
	const struct archive_piece *old = archive_pieces_from(archive, piece->span.log, piece->span.offset, &count);
	for (; count > 0 && old->span.offset < piece->span.next_offset; old++, count--) {
		piece->file->replaces = piece->file->replaces || old->file == NULL || old->file->replaces;
		evict_want_all(archive, old);
	}
	return archive_put(archive, piece, 1);
}

/* Adds a piece of a provisional pack. That pack may still be deleted, so it must not replace intact records of a pack
 * that could outlive it. */
static int add_provisional(struct archive *archive, struct archive_piece rest)
{
	for (uint64_t offset = rest.span.offset; rest.span.offset < rest.span.next_offset;) {
		const struct archive_log *log = log_of(archive, rest.span.log);
		const size_t i = log == NULL ? 0 : piece_after(log, offset, false);
		if (log == NULL || i == log->count || log->pieces[i].span.offset >= rest.span.next_offset)
			return add_piece(archive, &rest);
		const struct archive_piece old = log->pieces[i];
		offset = old.span.next_offset;
		if (old.damaged && old.file != NULL && old.file->unreadable && old.file->kept_until < rest.base)
			old.file->kept_until = rest.base;
		if (old.damaged || old.base >= rest.base)
			continue;
		struct archive_piece before = rest;
		before.span.next_offset = old.span.offset;
		before.span.next_position = old.span.position;
		if (before.span.offset < before.span.next_offset && add_piece(archive, &before) != 0)
			return -ENOMEM;
		rest.span.offset = old.span.next_offset;
		rest.span.position = old.span.next_position;
	}
	return 0;
}

int archive_add(struct archive *archive, uint64_t number, struct pack_directory *directory, bool provisional)
{
	int rc = log_reserve((void **)&archive->files, &archive->file_capacity, archive->file_count,
	                     sizeof *archive->files);
	struct log_pack_file *file = rc == 0 ? malloc(sizeof *file) : NULL;
	if (file == NULL)
		return -ENOMEM;
	*file = (struct log_pack_file){.number = number, .directory = *directory};
	directory->blocks = NULL;
	archive->files[archive->file_count++] = file;
	archive->sweep = true;
	evict_admit(archive, file);
	for (uint32_t i = 0; rc == 0 && i < file->directory.count; i++) {
		const struct archive_piece piece = archive_piece_of(file, i);
		rc = provisional ? add_provisional(archive, piece) : add_piece(archive, &piece);
	}
	return rc;
}

void archive_finish(struct archive *archive)
{
	for (size_t i = 0; i < archive->log_count; i++)
		free(archive->logs[i].pieces);
	for (size_t i = 0; i < archive->file_count; i++) {
		free(archive->files[i]->directory.blocks);
		free(archive->files[i]);
	}
	unpacked_finish(&archive->unpacked);
	free(archive->logs);
	free(archive->files);
}

/* ---- Dropping ---- */

void log_archive_trim(struct log *log, uint32_t id, uint64_t offset, uint64_t position)
{
	struct archive_log *found = log_of(&log->archive, id);
	if (found == NULL || found->pieces[0].span.offset >= offset)
		return;
	for (size_t i = 0; i < found->count && found->pieces[i].span.next_offset <= offset; i++)
		evict_want_all(&log->archive, &found->pieces[i]);
	replace(&log->archive, found, &(struct log_span){.next_offset = offset, .next_position = position}, NULL, 0);
	if (found->count > 0)
		evict_follow_trim(&log->archive, found, 0);
	drop_if_empty(&log->archive, found);
	if (log->archive.sweep)
		log->chore_failed = false;
}

uint64_t log_archive_provisional(const struct log *log)
{
	struct log_tail base;
	uint64_t highest = 0;
	log_base(log, &base);
	for (size_t i = 0; i < log->archive.file_count; i++) {
		const struct log_pack_file *file = log->archive.files[i];
		if (file->alive > 0 && file->directory.base > highest)
			highest = file->directory.base;
	}
	return highest > base.entry ? highest : 0;
}

void log_archive_abandon(struct log *log)
{
	struct archive *archive = &log->archive;
	struct log_tail base;
	log_base(log, &base);
	for (size_t i = archive->log_count; i-- > 0;) {
		struct archive_log *each = &archive->logs[i];
		size_t kept = 0;
		for (size_t k = 0; k < each->count; k++) {
			if (each->pieces[k].base > base.entry)
				count_out(archive, &each->pieces[k]);
			else
				each->pieces[kept++] = each->pieces[k];
		}
		each->count = kept;
		drop_if_empty(archive, each);
	}
	for (size_t i = 0; i < archive->file_count; i++) {
		if (archive->files[i]->directory.base > base.entry) {
			archive->files[i]->alive = 0;
			archive->sweep = true;
		}
	}
}

/* ---- Lookups ---- */

struct archive_piece *archive_find(const struct archive *archive, const struct log_read *read)
{
	const struct archive_log *log = log_of(archive, read->log);
	const bool by_position = view_by_position(read);
	if (log == NULL)
		return NULL;
	const size_t i = piece_after(log, by_position ? read->position : read->offset, by_position);
	return i < log->count && view_compare(read, &log->pieces[i].span) == 0 ? &log->pieces[i] : NULL;
}

struct archive_piece *archive_pieces_from(const struct archive *archive, uint32_t id, uint64_t offset, size_t *count)
{
	const struct archive_log *log = log_of(archive, id);
	const size_t i = log == NULL ? 0 : piece_after(log, offset, false);
	*count = log == NULL ? 0 : log->count - i;
	return log == NULL ? NULL : log->pieces + i;
}

bool log_archive_first(const struct log *log, uint32_t id, struct log_span *span)
{
	const size_t place = archive_log_place(&log->archive, id);
	if (place == log->archive.log_count)
		return false;
	const struct archive_log *found = &log->archive.logs[place];
	*span = found->pieces[0].span;
	span->next_offset = found->pieces[found->count - 1].span.next_offset;
	span->next_position = found->pieces[found->count - 1].span.next_position;
	return true;
}

bool log_archive_lacks(const struct log *log, struct log_span *span)
{
	const struct archive_log *found = log_of(&log->archive, span->log);
	const size_t count = found == NULL ? 0 : found->count;
	for (size_t i = found == NULL ? 0 : piece_after(found, span->offset, false); i < count; i++) {
		const struct archive_piece *piece = &found->pieces[i];
		if (piece->span.offset >= span->next_offset)
			break;
		if (piece->damaged)
			continue;
		if (piece->span.offset > span->offset)
			span->next_offset = piece->span.offset;
		else
			span->offset = piece->span.next_offset;
	}
	return span->offset < span->next_offset;
}

void log_archive_stat(const struct log *log, struct log_archive_stat *stat)
{
	const struct archive *archive = &log->archive;
	*stat = (struct log_archive_stat){.packs = (uint32_t)archive->file_count, .unreadable = archive->unreadable};
	for (size_t i = 0; i < archive->file_count; i++) {
		const struct log_pack_file *file = archive->files[i];
		stat->bytes += file->directory.size;
		stat->plain_bytes += file->directory.plain_size;
		stat->alive_bytes += file->alive * file->directory.size / file->directory.plain_size;
	}
}

/* ---- Merging ---- */

/* Whether a merge would free the pack: it has live records, and all of them can be read. */
static bool is_candidate(const struct log_pack_file *file)
{
	return file->alive > 0 && file->damaged == 0;
}

/* The most live bytes that the pack could hold. Merging goes by uncompressed sizes, so that a pack does not count as
 * small just because it compressed well. */
static uint64_t capacity_of(const struct log_pack_file *file)
{
	return file->directory.plain_size - 2 * PACK_HEAD_SIZE;
}

/* Whether the dead bytes exceed three quarters of the live ones. */
static bool is_sparse(uint64_t capacity, uint64_t alive)
{
	return 4 * capacity > 7 * alive;
}

static int order(uint64_t left, uint64_t right, const struct log_pack_file *a, const struct log_pack_file *b)
{
	return left < right || (left == right && a->number < b->number) ? -1 : a != b;
}

static int by_density(const void *left, const void *right)
{
	const struct log_pack_file *a = *(struct log_pack_file *const *)left,
				   *b = *(struct log_pack_file *const *)right;
	return order(a->alive * capacity_of(b), b->alive * capacity_of(a), a, b);
}

static int by_size(const void *left, const void *right)
{
	const struct log_pack_file *a = *(struct log_pack_file *const *)left,
				   *b = *(struct log_pack_file *const *)right;
	return order(a->directory.plain_size, b->directory.plain_size, a, b);
}

static int by_number(const void *left, const void *right)
{
	return order(0, 0, *(struct log_pack_file *const *)left, *(struct log_pack_file *const *)right);
}

/* Marks the packs to merge, and returns whether a merge is due. It waits until the whole archive is sparse, because by
 * then most packs have no live records left, and the sparsest have little to copy. A full disk cannot wait. */
static bool choose(struct archive *archive, size_t pack_size, bool full)
{
	uint64_t capacity = 0, alive = 0, chosen_size = 0;
	size_t small = 0, chosen = 0;
	for (size_t i = 0; i < archive->file_count; i++) {
		struct log_pack_file *file = archive->files[i];
		file->chosen = false;
		if (!is_candidate(file))
			continue;
		capacity += capacity_of(file);
		alive += file->alive;
		small += capacity_of(file) < pack_size / SMALL_SHARE;
	}
	const bool eager = full && capacity >= alive + FULL_DEAD_MIN * pack_size;
	const bool sparse = eager || is_sparse(capacity, alive + pack_size);
	if (!sparse && small < SMALL_MAX)
		return false;
	/* Evicted pieces join, and are quickly searched, if their packs are in order. So those merge oldest first. */
	const bool in_order = archive->evicts && !eager;
	if (!in_order)
		qsort(archive->files, archive->file_count, sizeof *archive->files, sparse ? by_density : by_size);
	for (size_t i = 0; i < archive->file_count && chosen < SMALL_SHARE; i++) {
		struct log_pack_file *file = archive->files[i];
		const bool gains = eager ? capacity_of(file) > file->alive : is_sparse(capacity_of(file), file->alive);
		if (!is_candidate(file) ||
		    (in_order && !(sparse ? gains : capacity_of(file) < pack_size / SMALL_SHARE)))
			continue;
		chosen_size += file->alive;
		if ((chosen > 0 && chosen_size > pack_size) || (sparse && !gains))
			break;
		file->chosen = true;
		chosen++;
	}
	if (!in_order)
		qsort(archive->files, archive->file_count, sizeof *archive->files, by_number);
	return true;
}

/* Whether all chosen packs are loaded. If not, chores will load them. */
static bool load_chosen(struct archive *archive)
{
	bool loaded = true;
	for (size_t i = 0; i < archive->file_count; i++) {
		if (archive->files[i]->chosen && archive->files[i]->state != PACK_LOADED) {
			evict_want(archive, archive->files[i]);
			loaded = false;
		}
	}
	return loaded;
}

int log_archive_sparse(struct log *log, size_t pack_size, struct log_span **spans)
{
	struct archive *archive = &log->archive;
	size_t count = 0, capacity = 0;
	*spans = NULL;
	/* A merge would make provisional records permanent. */
	if (log_archive_provisional(log) != 0 ||
	    !choose(archive, pack_size, log_room(log, LOG_SEGMENT_SIZE_MAX) == -ENOSPC) || !load_chosen(archive))
		return 0;
	for (size_t i = 0; i < archive->log_count; i++) {
		for (size_t k = 0; k < archive->logs[i].count; k++) {
			const struct archive_piece *piece = &archive->logs[i].pieces[k];
			if (piece->file == NULL || !piece->file->chosen)
				continue;
			if (log_reserve((void **)spans, &capacity, count, sizeof **spans) != 0)
				return -ENOMEM;
			(*spans)[count++] = piece->span;
		}
	}
	return (int)count;
}
