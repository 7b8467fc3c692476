/* Any bytes as a file of history, and as the table of one.
 *
 * The input: the bytes. No fuzzer finds a checksum, so the target also tries them with the right ones. */
#include "cmd/history/history_file.h"
#include "log/crc.h"

#include <assert.h>
#include <endian.h>
#include <zstd.h>

#define STREAM_SIZE 300U /* bytes of the records that an input has as a table */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Whatever opens also passes the check, and its records lie in its stream, and fill it. */
static void try_file(const struct buffer *file)
{
	struct history_records records = {0};
	struct history_head head = {0};
	const int checked = history_file_check(file, &head);
	if (history_file_open(file, &records) != 0)
		return;
	const char *at = records.stream.data;
	uint64_t offset = head.offset;
	do {
		assert(records.data == at && records.record.offset == offset);
		crc32c(records.record.attributes.data, records.record.attributes.size);
		at += records.record.size + records.record.newline;
		offset++;
	} while (history_records_next(&records));
	assert(checked == 0 && offset == head.offset + head.count && at == buffer_end(&records.stream));
	history_records_finish(&records);
}

static void put(char *at, uint32_t number)
{
	number = htole32(number);
	memcpy(at, &number, sizeof number);
}

static void seal_and_try(struct buffer *file)
{
	put((char *)buffer_end(file) - 4, crc32c(file->data, file->size - 4));
	try_file(file);
}

/* The first byte is the count, the second the stream's size, and the others are the table. */
static void try_table(const uint8_t *data, size_t size)
{
	static const char stream[STREAM_SIZE] = "one\ntwo\n\nlast";
	const size_t room = ZSTD_compressBound(size) + 2 * STREAM_SIZE;
	char *const bytes = calloc(1, room);
	assert(bytes != NULL);
	char *const frame = bytes + ZSTD_compress(bytes, STREAM_SIZE, stream, data[1], 1);
	const size_t frame_size = HISTORY_FILE_SIZE_MIN +
	                          ZSTD_compress(frame + 76, ZSTD_compressBound(size), data + 2, size - 2, 1);
	put(frame, 0x184d2a5c);
	put(frame + 4, (uint32_t)frame_size - 8);
	memcpy(frame + 8, "CLOGHIST\1", 9);
	put(frame + 56, data[0]);
	put(frame + 60, data[1]);
	put(frame + 64, crc32c(stream, data[1]));
	put(frame + 68, (uint32_t)size - 2);
	put(frame + 72, crc32c(data + 2, size - 2));
	seal_and_try(&(struct buffer){bytes, (size_t)(frame - bytes) + frame_size});
	free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer file = {0};
	if (size < 4 || buffer_add(&file, data, size) != 0)
		return 0;
	try_file(&file);
	seal_and_try(&file);
	try_table(data, size);
	buffer_finish(&file);
	return 0;
}
