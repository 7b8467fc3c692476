#include "log/archive/search.h"

#include "log/archive/evict.h"
#include "log/reading/probe.h"
#include "log/reading/view.h"

#include <errno.h>
#include <stdlib.h>

struct pack_search {
	struct log_pack_file stand_in;
	struct log_span span; /* of the piece */
	uint64_t swept;       /* the archive's count when the read began */
	uint64_t failed;      /* the number of a pack whose directory could not be read, */
	int error;            /* and why */
	size_t count;
	uint64_t numbers[]; /* of the packs, lowest first; 0 for one that has been looked into */
};

int search_begin(const struct archive *archive, struct log_read *read, const struct archive_piece *piece)
{
	size_t count = 0;
	for (size_t at = 0; evict_next(archive, piece, &at) != NULL;)
		count++;
	struct pack_search *search = calloc(1, sizeof *search + count * sizeof *search->numbers);
	if (search == NULL)
		return -ENOMEM;
	search->span = piece->span;
	search->swept = archive->swept;
	search->error = -EBADMSG;
	for (size_t at = 0; search->count < count;)
		search->numbers[search->count++] = evict_next(archive, piece, &at)->number;
	read->pack_search = search;
	read->pack = &search->stand_in;
	read->block = NULL;
	return 0;
}

/* Sets read->block if the stand-in has the record. Otherwise gives its last block within the piece, if it has any. */
static bool scan(struct log_read *read, struct log_span *span)
{
	const struct log_span *piece = &read->pack_search->span;
	bool has = false;
	for (uint32_t i = read->pack->directory.count; i-- > 0 && read->block == NULL;) {
		const struct log_block *block = &read->pack->directory.blocks[i];
		if (block->log != read->log || block->offset >= piece->next_offset ||
		    block->offset + block->count <= piece->offset)
			continue;
		const struct log_span own = archive_piece_of(read->pack, i).span;
		read->block = view_compare(read, &own) == 0 ? block : NULL;
		*span = has && read->block == NULL ? *span : own;
		has = true;
	}
	return has;
}

static bool probe(struct log_read *read, size_t i, struct log_span *span)
{
	struct pack_search *search = read->pack_search;
	char path[PATH_MAX];
	if (search->numbers[i] == 0)
		return false;
	read->pack->number = search->numbers[i];
	search->numbers[i] = 0;
	free(read->pack->directory.blocks);
	segment_path(path, read->folder, read->pack->number, LOG_SUFFIX_PACK);
	const int rc = pack_load(&read->pack->directory, read->disk, path);
	if (rc == 0)
		return scan(read, span);
	search->failed = read->pack->number;
	search->error = rc == -ENOENT ? -EBADMSG : rc;
	return false;
}

int search_run(struct log_read *read)
{
	const struct pack_search *search = read->pack_search;
	struct log_span span;
	size_t place = 0;
	if (read->block != NULL || probe_files(read, search->count, search->span, probe, &place))
		return 0;
	/* Merges and repairs put packs out of order, so look into the others too, the nearest first. */
	for (size_t distance = 0; read->block == NULL && distance < search->count; distance++) {
		if (place + distance < search->count)
			probe(read, place + distance, &span);
		if (read->block == NULL && distance < place)
			probe(read, place - distance - 1, &span);
	}
	return read->block != NULL ? 0 : search->error;
}

void search_end(struct log *log, struct log_read *read)
{
	struct archive *archive = &log->archive;
	struct pack_search *search = read->pack_search;
	struct pack_directory *directory = &search->stand_in.directory;
	const size_t place = archive_file_place(archive, search->stand_in.number);
	struct log_pack_file *file = read->block != NULL && place < archive->file_count ? archive->files[place] : NULL;
	if (file != NULL && (file->number != search->stand_in.number || file->directory.count != directory->count ||
	                     file->directory.size != directory->size || evict_load(log, file, directory) != 0))
		file = NULL;
	if (file != NULL)
		file->pins++;
	else if (read->status == -EBADMSG && search->swept != archive->swept)
		read->status = -ESTALE;
	else if (search->failed != 0 && (read->status == -EBADMSG || read->status == -EIO))
		log->scrubbed.suspect_pack = search->failed;
	free(directory->blocks);
	free(search);
	read->pack_search = NULL;
	read->block = NULL;
	read->pack = file;
}
