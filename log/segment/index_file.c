/* The file of an index: the records, the frames, from version 2 on the runs and their outline, the footer (runs of terms, configurations, the state of the log's
 * user), and a trailer of fixed size that tells how many of each there are. */
#include "log/segment/index.h"

#include "log/bytes.h"
#include "log/crc.h"
#include "log/segment/tail.h"
#include "log/state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define INDEX_MAGIC 0x58444e49474f4c43u /* "CLOGINDX" */
#define INDEX_VERSION 3u                /* with attributes; 2: with runs; 1: with neither */
#define TRAILER_SIZE 160u
#define TRAILER_CHECKSUM (TRAILER_SIZE - 4)
#define SKIMMED_STATE_SIZE_MAX (16u << 10)
#define TERM_SIZE 16u
#define CONFIGURATION_SIZE 8u
/* What a store of the greatest size and its last frame could need, and room for footers. */
#define FILE_SIZE_MAX (2 * ((uint64_t)LOG_SEGMENT_SIZE_MAX + LOG_FRAME_SIZE_MAX))

/* A trailer as decoded. */
struct trailer {
	struct log_tail base, end;
	uint32_t position, stream_size;
	uint32_t records, frames, terms, configurations, state_size;
	uint32_t body_checksum, footer_checksum;
	bool extended, attributed;
	uint32_t views, runs, outline_checksum;
};

static size_t body_size(const struct trailer *trailer)
{
	return (size_t)trailer->records * INDEX_RECORD_SIZE + (size_t)trailer->frames * INDEX_FRAME_SIZE +
	       (size_t)trailer->runs * RUNS_RUN_SIZE;
}

/* Where the footer begins: after the outline. */
static size_t footer_place(const struct trailer *trailer)
{
	return body_size(trailer) + trailer->views * runs_view_size(trailer->attributed);
}

static size_t footer_size(const struct trailer *trailer)
{
	return (size_t)trailer->terms * TERM_SIZE + (size_t)trailer->configurations * CONFIGURATION_SIZE +
	       trailer->state_size;
}

/* What the outline's checksum covers: all that a start needs, from the views up to the state. */
static size_t outline_size(const struct trailer *trailer)
{
	return trailer->views * runs_view_size(trailer->attributed) + footer_size(trailer) - trailer->state_size;
}

static void encode_trailer(unsigned char *to, const struct trailer *trailer)
{
	memset(to, 0, TRAILER_SIZE);
	put_u64(to, INDEX_MAGIC);
	put_u32(to + 8, trailer->attributed ? INDEX_VERSION : trailer->extended ? 2 : 1);
	put_u32(to + 12, trailer->records);
	put_u32(to + 16, trailer->frames);
	put_u32(to + 20, trailer->terms);
	put_u32(to + 24, trailer->configurations);
	put_u32(to + 28, trailer->position);
	put_u32(to + 32, trailer->stream_size);
	put_u32(to + 36, trailer->body_checksum);
	put_u32(to + 40, trailer->footer_checksum);
	put_u32(to + 44, trailer->state_size);
	tail_encode(to + 48, &trailer->base);
	tail_encode(to + 48 + TAIL_SIZE, &trailer->end);
	put_u32(to + 144, trailer->views);
	put_u32(to + 148, trailer->runs);
	put_u32(to + 152, trailer->outline_checksum);
	put_u32(to + TRAILER_CHECKSUM, crc32c(to, TRAILER_CHECKSUM));
}

static int decode_trailer(const unsigned char *from, uint64_t file_size, struct trailer *trailer)
{
	if (take_u64(from) != INDEX_MAGIC || take_u32(from + TRAILER_CHECKSUM) != crc32c(from, TRAILER_CHECKSUM))
		return -EBADMSG;
	if (take_u32(from + 8) == 0 || take_u32(from + 8) > INDEX_VERSION)
		return -EPROTONOSUPPORT;
	*trailer = (struct trailer){.records = take_u32(from + 12),
	                            .frames = take_u32(from + 16),
	                            .terms = take_u32(from + 20),
	                            .configurations = take_u32(from + 24),
	                            .position = take_u32(from + 28),
	                            .stream_size = take_u32(from + 32),
	                            .body_checksum = take_u32(from + 36),
	                            .footer_checksum = take_u32(from + 40),
	                            .state_size = take_u32(from + 44)};
	tail_decode(from + 48, &trailer->base);
	tail_decode(from + 48 + TAIL_SIZE, &trailer->end);
	if (take_u32(from + 8) > 1) {
		trailer->extended = true;
		trailer->attributed = take_u32(from + 8) == INDEX_VERSION;
		trailer->views = take_u32(from + 144);
		trailer->runs = take_u32(from + 148);
		trailer->outline_checksum = take_u32(from + 152);
	}
	return footer_place(trailer) + footer_size(trailer) + TRAILER_SIZE == file_size ? 0 : -EBADMSG;
}

static void encode_body(unsigned char *to, const struct log_index *index)
{
	for (uint32_t i = 0; i < index->record_count; i++, to += INDEX_RECORD_SIZE) {
		put_u32(to, index->records[i].position);
		put_u32(to + 4, index->records[i].stream);
	}
	for (uint32_t i = 0; i < index->frame_count; i++, to += INDEX_FRAME_SIZE)
		put_u32(to, index->frames[i]);
}

static void encode_footer(unsigned char *to, const struct index_footer *footer)
{
	for (uint32_t i = 0; i < footer->term_count; i++, to += TERM_SIZE) {
		put_u64(to, footer->terms[i].last_entry);
		put_u64(to + 8, footer->terms[i].term);
	}
	for (uint32_t i = 0; i < footer->configuration_count; i++, to += CONFIGURATION_SIZE)
		put_u64(to, footer->configurations[i]);
	if (footer->state_size > 0)
		memcpy(to, footer->state, footer->state_size);
}

int index_save(const struct log_index *index, const struct index_footer *footer, struct log_disk *disk,
               const char *folder, const char *path)
{
	struct trailer trailer = {.base = footer->base,
	                          .end = footer->end,
	                          .position = footer->position,
	                          .stream_size = index->stream_size,
	                          .records = index->record_count,
	                          .frames = index->frame_count,
	                          .terms = footer->term_count,
	                          .configurations = footer->configuration_count,
	                          .state_size = footer->state_size,
	                          .extended = index->runs != NULL,
	                          .attributed = index->runs != NULL && index->runs->attributed,
	                          .views = index->runs == NULL ? 0 : index->runs->view_count,
	                          .runs = index->runs == NULL ? 0 : runs_count(index->runs)};
	size_t body = body_size(&trailer), place = footer_place(&trailer), tail = footer_size(&trailer);
	size_t size = place + tail + TRAILER_SIZE;
	unsigned char *bytes = malloc(size);
	if (bytes == NULL)
		return -ENOMEM;
	encode_body(bytes, index);
	encode_footer(bytes + place, footer);
	if (index->runs != NULL) {
		runs_encode(index, bytes + body, bytes + body - (size_t)trailer.runs * RUNS_RUN_SIZE);
		trailer.outline_checksum = crc32c(bytes + body, outline_size(&trailer));
	}
	trailer.body_checksum = crc32c(bytes, body);
	trailer.footer_checksum = crc32c(bytes + place, tail);
	encode_trailer(bytes + place + tail, &trailer);
	int rc = log_file_save(disk, folder, path, bytes, size);
	free(bytes);
	return rc;
}

static int open_file(struct log_disk *disk, const char *path, struct trailer *trailer)
{
	int handle = disk->open(disk, path, O_RDONLY);
	if (handle < 0)
		return handle;
	unsigned char bytes[TRAILER_SIZE];
	uint64_t size;
	int rc = disk->size(disk, handle, &size);
	if (rc == 0)
		rc = size < TRAILER_SIZE || size > FILE_SIZE_MAX ? -EBADMSG : 0;
	if (rc == 0)
		rc = log_file_read(disk, handle, bytes, sizeof bytes, size - TRAILER_SIZE);
	if (rc == 0)
		rc = decode_trailer(bytes, size, trailer);
	if (rc != 0) {
		disk->close(disk, handle);
		return rc;
	}
	return handle;
}

static int open_described(struct log_disk *disk, const char *path, const struct log_tail *end, bool has_runs,
                          struct trailer *trailer)
{
	int handle = open_file(disk, path, trailer);
	if (handle < 0)
		return handle;
	if (!tail_same(&trailer->end, end) || trailer->extended != has_runs) {
		disk->close(disk, handle);
		return -EBADMSG;
	}
	return handle;
}

int index_open(struct log_disk *disk, const char *path, const struct log_tail *end, bool has_runs)
{
	return open_described(disk, path, end, has_runs, &(struct trailer){0});
}

static int decode_footer(const unsigned char *from, const struct trailer *trailer, struct index_footer *footer)
{
	footer->terms = calloc(trailer->terms + 1, sizeof *footer->terms);
	footer->configurations = calloc(trailer->configurations + 1, sizeof *footer->configurations);
	footer->state = malloc(trailer->state_size + 1);
	if (footer->terms == NULL || footer->configurations == NULL || footer->state == NULL) {
		index_footer_finish(footer);
		return -ENOMEM;
	}
	for (; footer->term_count < trailer->terms; from += TERM_SIZE)
		footer->terms[footer->term_count++] = (struct log_term){.last_entry = take_u64(from),
		                                                        .term = take_u64(from + 8)};
	for (; footer->configuration_count < trailer->configurations; from += CONFIGURATION_SIZE)
		footer->configurations[footer->configuration_count++] = take_u64(from);
	memcpy(footer->state, from, trailer->state_size);
	return 0;
}

/* The caller destroys it, also after an error. */
static int load_outline(struct runs **outline, struct log_disk *disk, int handle, const struct trailer *trailer)
{
	if (!trailer->extended)
		return 0;
	size_t size = outline_size(trailer);
	unsigned char *bytes = malloc(size + 1);
	int rc = bytes == NULL ? -ENOMEM : log_file_read(disk, handle, bytes, size, body_size(trailer));
	if (rc == 0 && crc32c(bytes, size) != trailer->outline_checksum)
		rc = -EBADMSG;
	if (rc == 0)
		rc = runs_decode_outline(outline, bytes, trailer->views, trailer->attributed);
	free(bytes);
	return rc;
}

int index_load_outline(struct runs **outline, struct log_disk *disk, const char *path, const struct log_tail *end)
{
	struct trailer trailer;
	struct runs *loaded = NULL;
	const int handle = open_described(disk, path, end, true, &trailer);
	if (handle < 0)
		return handle;
	const int rc = load_outline(&loaded, disk, handle, &trailer);
	disk->close(disk, handle);
	if (rc == 0)
		*outline = loaded;
	else
		runs_destroy(loaded);
	return rc;
}

static int load_footer(struct index_footer *footer, struct log_disk *disk, const char *path, bool skim)
{
	struct trailer trailer;
	int handle = open_file(disk, path, &trailer);
	if (handle < 0)
		return handle;
	*footer = (struct index_footer){.base = trailer.base, .end = trailer.end, .position = trailer.position};
	const uint32_t state_size = trailer.state_size;
	skim = skim && trailer.extended && state_size > SKIMMED_STATE_SIZE_MAX;
	if (skim)
		trailer.state_size = 0;
	size_t size = footer_size(&trailer);
	unsigned char *bytes = malloc(size + 1);
	int rc = bytes == NULL ? -ENOMEM : log_file_read(disk, handle, bytes, size, footer_place(&trailer));
	if (rc == 0 && !skim && crc32c(bytes, size) != trailer.footer_checksum)
		rc = -EBADMSG;
	if (rc == 0)
		rc = decode_footer(bytes, &trailer, footer);
	if (rc == 0)
		rc = load_outline(&footer->outline, disk, handle, &trailer);
	if (rc == 0)
		footer->state_size = state_size;
	else
		index_footer_finish(footer);
	free(bytes);
	disk->close(disk, handle);
	return rc;
}

int index_load_footer(struct index_footer *footer, struct log_disk *disk, const char *path)
{
	return load_footer(footer, disk, path, false);
}

int index_skim_footer(struct index_footer *footer, struct log_disk *disk, const char *path)
{
	return load_footer(footer, disk, path, true);
}

void index_footer_finish(struct index_footer *footer)
{
	free(footer->terms);
	free(footer->configurations);
	free(footer->state);
	runs_destroy(footer->outline);
	footer->outline = NULL;
	footer->terms = NULL;
	footer->configurations = NULL;
	footer->state = NULL;
}

/* What the searches rely on: places of frames, and of records in the stream, go upward, and no record is before the
 * first frame. */
static bool in_order(const struct log_index *index)
{
	for (uint32_t i = 1; i < index->frame_count; i++)
		if (index->frames[i] <= index->frames[i - 1])
			return false;
	for (uint32_t i = 0; i < index->record_count; i++) {
		const struct index_record *record = &index->records[i];
		uint32_t stream_end = i + 1 < index->record_count ? record[1].stream : index->stream_size;
		if (record->stream > stream_end || index->frame_count == 0 || record->position < index->frames[0])
			return false;
	}
	return true;
}

static int decode_body(const unsigned char *from, const struct trailer *trailer, struct log_index *index)
{
	index->records = malloc(((size_t)trailer->records + 1) * sizeof *index->records);
	index->frames = malloc(((size_t)trailer->frames + 1) * sizeof *index->frames);
	if (index->records == NULL || index->frames == NULL)
		return -ENOMEM;
	index->record_capacity = trailer->records + 1;
	index->frame_capacity = trailer->frames + 1;
	for (; index->record_count < trailer->records; from += INDEX_RECORD_SIZE)
		index->records[index->record_count++] = (struct index_record){.position = take_u32(from),
		                                                              .stream = take_u32(from + 4)};
	for (; index->frame_count < trailer->frames; from += INDEX_FRAME_SIZE)
		index->frames[index->frame_count++] = take_u32(from);
	index->stream_size = trailer->stream_size;
	index->end = trailer->position;
	if (!in_order(index))
		return -EBADMSG;
	/* Hidden frames are a byte apart. The file does not show one that is hidden alone. */
	for (uint32_t i = 1; i < index->frame_count && index->hidden == 0; i++)
		index->hidden = index->frames[i] == index->frames[i - 1] + 1 ? index->frames[i - 1] : 0;
	return index->runs == NULL ? 0 : runs_decode(index, from, trailer->runs);
}

int index_load(struct log_index **index, struct log_disk *disk, const char *path)
{
	struct trailer trailer;
	int handle = open_file(disk, path, &trailer);
	if (handle < 0)
		return handle;
	size_t size = body_size(&trailer);
	unsigned char *bytes = malloc(size + 1);
	struct log_index *loaded = index_create(0);
	int rc = bytes == NULL || loaded == NULL ? -ENOMEM : log_file_read(disk, handle, bytes, size, 0);
	if (rc == 0 && crc32c(bytes, size) != trailer.body_checksum)
		rc = -EBADMSG;
	if (rc == 0)
		rc = load_outline(&loaded->runs, disk, handle, &trailer);
	if (rc == 0)
		rc = decode_body(bytes, &trailer, loaded);
	free(bytes);
	disk->close(disk, handle);
	if (rc != 0) {
		index_destroy(loaded);
		return rc;
	}
	*index = loaded;
	return 0;
}
