/* The slips of a backup. They are not stored as a log: each run replaces them, so they do not accumulate in a folder.
 * In memory they stay in the compressed chunks in which they are written. */
#include "cmd/backup/backup_code.h"

#include <assert.h>
#include <errno.h>

/* The largest uncompressed chunk of slips, in bytes. Each slip is preceded by one byte with its size. */
#define PAGE_SIZE_MAX ((size_t)SERVICE_FAILING_MAX * (1 + SERVICE_SLIP_SIZE_MAX))
static_assert(SERVICE_SLIP_SIZE_MAX <= UINT8_MAX, "a slip's size takes one byte");
static_assert(2 * PAGE_SIZE_MAX <= BACKUP_CHUNK_SIZE_MAX, "there is room to compress it");

/* Decodes the slip at *at, and moves *at past it. */
static bool take_slip(struct service_slip *slip, const struct backup_chunk *chunk, size_t *at)
{
	const size_t size = chunk->data[(*at)++];
	const unsigned char *const data = chunk->data + *at;
	*at += size;
	return *at <= chunk->size && service_slip_decode(slip, data, size);
}

int backup_slips_take(struct backup_slips *slips, const struct backup_chunk *plain)
{
	struct backup_chunk chunk = {
		.kind = BACKUP_SLIPS, .reader = plain->reader, .data = plain->data, .size = plain->size};
	struct service_slip slip;
	uint64_t count = 0;
	if (chunk.size == 0 || chunk.size > PAGE_SIZE_MAX || chunk.reader == 0 || chunk.reader > UINT32_MAX)
		return -EBADMSG;
	for (size_t at = 0; at < chunk.size; count++)
		if (!take_slip(&slip, &chunk, &at))
			return -EBADMSG;
	if (count > BACKUP_SLIPS_MAX - slips->count)
		return -EOVERFLOW;
	backup_chunk_compress(&chunk);
	const struct backup_head head = backup_head_of(&chunk);
	if (buffer_reserve(&slips->chunks, sizeof head + chunk.size) != 0)
		return -ENOMEM;
	buffer_add(&slips->chunks, &head, sizeof head);
	buffer_add(&slips->chunks, chunk.data, chunk.size);
	slips->count += count;
	return 0;
}

int backup_slips_add(struct backup_slips *slips, uint32_t reader, const struct service_failing *rows, size_t count)
{
	struct backup_chunk chunk = {.reader = reader, .data = malloc(2 * PAGE_SIZE_MAX)};
	assert(count <= SERVICE_FAILING_MAX);
	if (chunk.data == NULL)
		return -ENOMEM;
	for (const struct service_failing *row = rows; row < rows + count; row++) {
		const struct service_slip slip = {.offset = row->offset,
		                                  .since_ns = row->since_ns,
		                                  .pause_ns = row->pause_ns,
		                                  .failures = row->attempts,
		                                  .cause = row->cause,
		                                  .reason = row->reason,
		                                  .reason_size = strlen(row->reason)};
		if (row->since_ns == 0) /* the job has no slip, only the mark that counts its failures */
			continue;
		const size_t size = service_slip_encode(&slip, chunk.data + chunk.size + 1);
		chunk.data[chunk.size] = (unsigned char)size;
		chunk.size += 1 + size;
	}
	const int rc = chunk.size > 0 ? backup_slips_take(slips, &chunk) : 0;
	free(chunk.data);
	return rc;
}

/* Calls cb with each chunk, decompressed, until cb returns an error. */
static int each_chunk(const struct backup_slips *slips, int (*cb)(void *arg, const struct backup_chunk *chunk),
                      void *arg)
{
	if (slips->count == 0)
		return 0;
	FILE *const file = fmemopen(slips->chunks.data, slips->chunks.size, "r");
	struct backup_chunk chunk = {.data = malloc(BACKUP_CHUNK_SIZE_MAX)};
	int rc = file == NULL || chunk.data == NULL ? -ENOMEM : 0;
	while (rc == 0 && (size_t)ftell(file) < slips->chunks.size) {
		rc = backup_chunk_read(&chunk, file);
		rc = rc == 0 ? cb(arg, &chunk) : rc;
	}
	free(chunk.data);
	if (file != NULL)
		(void)fclose(file);
	return rc;
}

struct keeping {
	struct backup_slips *to;
	const uint32_t *readers;
};

static int keep_chunk(void *arg, const struct backup_chunk *chunk)
{
	const struct keeping *const keeping = arg;
	const bool wanted = keeping->readers[chunk->reader % SERVICE_READER_SLOTS] == chunk->reader;
	return wanted ? backup_slips_take(keeping->to, chunk) : 0;
}

int backup_slips_keep(struct backup_slips *slips, const struct backup_slips *from,
                      const uint32_t readers[SERVICE_READER_SLOTS])
{
	return each_chunk(from, keep_chunk, &(struct keeping){slips, readers});
}

struct giving {
	backup_slip_cb cb;
	void *arg;
};

static int give_chunk(void *arg, const struct backup_chunk *chunk)
{
	const struct giving *const giving = arg;
	struct service_slip slip;
	int rc = 0;
	for (size_t at = 0; rc == 0 && at < chunk->size;)
		rc = take_slip(&slip, chunk, &at) ? giving->cb(giving->arg, (uint32_t)chunk->reader, &slip) : -EBADMSG;
	return rc;
}

int backup_slips_each(const struct backup_slips *slips, backup_slip_cb cb, void *arg)
{
	return each_chunk(slips, give_chunk, &(struct giving){cb, arg});
}

void backup_slips_finish(struct backup_slips *slips)
{
	buffer_finish(&slips->chunks);
	slips->count = 0;
}
