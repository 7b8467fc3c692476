#include "cmd/history/history_file.h"

#include "base/channel/framing.h"
#include "log/crc.h"

#include <assert.h>
#include <endian.h>
#include <zstd.h>
#include <zstd_errors.h>

#define MAGIC "CLOGHIST"
#define SKIPPABLE_MAGIC (ZSTD_MAGIC_SKIPPABLE_START + 0xcU)
#define SKIPPABLE_HEAD_SIZE 8U /* bytes of its magic number and its size, which that size does not count */
#define LEVEL 1
#define WINDOW_LOG_MAX 23      /* so that a check takes at most 8 MiB; clog itself writes 19 */
#define STEP_SIZE (128U << 10) /* bytes that are compressed or checked at once */
#define ROW_SIZE_MAX 32U       /* bytes of a row's four numbers */
#define STREAM_SIZE_MAX (HISTORY_FILE_SPAN + SERVICE_RECORD_SIZE_MAX)
#define TABLE_SIZE_MAX (HISTORY_FILE_SPAN + ROW_SIZE_MAX + SERVICE_ATTRIBUTES_SIZE_MAX)

/* The low bits of a row's first number. The others are 1 + the record's size, or 0 if the record is one whole line: the
 * sizes of lines would add 7 % to their file. */
enum { ROW_STAMPED = 1, ROW_ATTRIBUTED = 2, ROW_FLAG_BITS = 2 };

/* The beginning of the skippable frame, little-endian. The table and the checksum of the whole file follow it. */
struct __attribute__((packed)) stored_head {
	uint32_t frame_magic, frame_size;
	char magic[8];
	uint32_t version, log;
	uint64_t cluster, offset, position, time_ns;
	uint32_t count, stream_size, stream_checksum, table_size, table_checksum;
};

static_assert(sizeof(struct stored_head) + sizeof(uint32_t) == HISTORY_FILE_SIZE_MIN);
static_assert(ZSTD_COMPRESSBOUND(STREAM_SIZE_MAX) + ZSTD_COMPRESSBOUND(TABLE_SIZE_MAX) + HISTORY_FILE_SIZE_MIN <=
              HISTORY_FILE_SIZE_MAX);

/* ---- Writing ---- */

/* Compresses bytes onto the end of the file. */
static int compress(struct history_writer *writer, const struct buffer *plain, ZSTD_EndDirective directive)
{
	struct buffer *const file = &writer->file;
	ZSTD_inBuffer input = {plain->data, plain->size, 0};
	size_t left;
	do {
		if (buffer_reserve(file, ZSTD_CStreamOutSize()) != 0)
			return -ENOMEM;
		ZSTD_outBuffer output = {file->data, file->capacity, file->size};
		left = ZSTD_compressStream2(writer->zstd, &output, &input, directive);
		file->size = output.pos;
		if (ZSTD_isError(left))
			return -ENOMEM;
	} while (directive == ZSTD_e_end ? left > 0 : input.pos < input.size);
	return 0;
}

static int compress_stage(struct history_writer *writer, ZSTD_EndDirective directive)
{
	struct buffer *const stage = &writer->stage;
	writer->head.stream_checksum = crc32c_more(writer->head.stream_checksum, stage->data, stage->size);
	const int rc = compress(writer, stage, directive);
	stage->size = 0;
	return rc;
}

int history_writer_begin(struct history_writer *writer, const struct history_head *start, uint32_t span)
{
	assert(span > 0 && span <= HISTORY_FILE_SPAN);
	writer->head = (struct history_head){
		.cluster = start->cluster, .log = start->log, .offset = start->offset, .position = start->position};
	writer->file.size = writer->table.size = writer->stage.size = writer->entry = 0;
	writer->span = span;
	if (writer->zstd == NULL)
		writer->zstd = ZSTD_createCCtx();
	if (writer->zstd == NULL)
		return -ENOMEM;
	ZSTD_CCtx_reset(writer->zstd, ZSTD_reset_session_only);
	ZSTD_CCtx_setParameter(writer->zstd, ZSTD_c_compressionLevel, LEVEL);
	ZSTD_CCtx_setParameter(writer->zstd, ZSTD_c_checksumFlag, 1);
	return 0;
}

bool history_writer_is_full(const struct history_writer *writer)
{
	return writer->head.position % writer->span + writer->head.stream_size >= writer->span ||
	       writer->table.size >= writer->span;
}

bool history_writer_takes(const struct history_writer *writer, uint64_t time_ns)
{
	return writer->head.count == 0 || (!history_writer_is_full(writer) &&
	                                   time_ns / HISTORY_FILE_DAY_NS == writer->head.time_ns / HISTORY_FILE_DAY_NS);
}

/* The size of the line that the bytes begin with, or 0 if they have no newline. */
static size_t line_size(const char *data, size_t size)
{
	const char *const newline = size > 0 ? memchr(data, '\n', size) : NULL;
	return newline != NULL ? (size_t)(newline + 1 - data) : 0;
}

static int add_row(struct history_writer *writer, const struct service_record *record, const void *data)
{
	const struct service_bytes attributes = record->attributes;
	const uint32_t size = record->size + record->newline;
	const uint32_t code = size > 0 && line_size(data, size) == size ? 0 : 1 + size;
	const bool is_stamped = record->time_ns != writer->time_ns || record->entry != writer->entry;
	if (buffer_reserve(&writer->table, ROW_SIZE_MAX + attributes.size) != 0)
		return -ENOMEM;
	unsigned char *at = framing_put_varint(buffer_end(&writer->table),
	                                       code << ROW_FLAG_BITS | (is_stamped ? ROW_STAMPED : 0) |
	                                               (attributes.size > 0 ? ROW_ATTRIBUTED : 0));
	if (is_stamped)
		at = framing_put_varint(framing_put_varint(at, record->time_ns - writer->time_ns),
		                        record->entry - writer->entry);
	if (attributes.size > 0)
		at = mempcpy(framing_put_varint(at, attributes.size), attributes.data, attributes.size);
	writer->table.size = (size_t)(at - (unsigned char *)writer->table.data);
	writer->time_ns = record->time_ns;
	writer->entry = record->entry;
	return 0;
}

int history_writer_add(struct history_writer *writer, const struct service_record *record, const void *data)
{
	const uint32_t size = record->size + record->newline;
	if (writer->head.count == 0)
		writer->head.time_ns = writer->time_ns = record->time_ns;
	if (add_row(writer, record, data) != 0 || buffer_add(&writer->stage, data, size) != 0)
		return -ENOMEM;
	writer->head.count++;
	writer->head.stream_size += size;
	return writer->stage.size < STEP_SIZE ? 0 : compress_stage(writer, ZSTD_e_continue);
}

static struct stored_head store_head(const struct history_head *head, size_t frame_size)
{
	struct stored_head stored = {.frame_magic = htole32(SKIPPABLE_MAGIC),
	                             .frame_size = htole32((uint32_t)frame_size - SKIPPABLE_HEAD_SIZE),
	                             .version = htole32(HISTORY_FILE_VERSION),
	                             .log = htole32(head->log),
	                             .cluster = htole64(head->cluster),
	                             .offset = htole64(head->offset),
	                             .position = htole64(head->position),
	                             .time_ns = htole64(head->time_ns),
	                             .count = htole32(head->count),
	                             .stream_size = htole32(head->stream_size),
	                             .stream_checksum = htole32(head->stream_checksum),
	                             .table_size = htole32(head->table_size),
	                             .table_checksum = htole32(head->table_checksum)};
	memcpy(stored.magic, MAGIC, sizeof stored.magic);
	return stored;
}

int history_writer_end(struct history_writer *writer, struct buffer *file)
{
	struct buffer *const bytes = &writer->file;
	struct stored_head stored = {0};
	uint32_t checksum;
	assert(writer->head.count > 0);
	if (compress_stage(writer, ZSTD_e_end) != 0)
		return -ENOMEM;
	const size_t begin = bytes->size;
	if (buffer_add(bytes, &stored, sizeof stored) != 0 || compress(writer, &writer->table, ZSTD_e_end) != 0)
		return -ENOMEM;
	writer->head.table_size = (uint32_t)writer->table.size;
	writer->head.table_checksum = crc32c(writer->table.data, writer->table.size);
	stored = store_head(&writer->head, bytes->size + sizeof checksum - begin);
	memcpy((char *)bytes->data + begin, &stored, sizeof stored);
	checksum = htole32(crc32c(bytes->data, bytes->size));
	if (buffer_add(bytes, &checksum, sizeof checksum) != 0)
		return -ENOMEM;
	*file = *bytes;
	*bytes = (struct buffer){0};
	return 0;
}

void history_writer_finish(struct history_writer *writer)
{
	ZSTD_freeCCtx(writer->zstd);
	buffer_finish(&writer->file);
	buffer_finish(&writer->table);
	buffer_finish(&writer->stage);
	*writer = (struct history_writer){0};
}

/* ---- Checking ---- */

/* Checks the file's checksum, decodes and bounds its head, and finds the frames of its stream and its table. */
static int split(const struct buffer *file, struct history_head *head, ZSTD_inBuffer *stream, ZSTD_inBuffer *table)
{
	const char *const bytes = file->data;
	struct stored_head stored;
	uint32_t checksum;
	if (!history_file_size_is_valid(file->size))
		return -EBADMSG;
	const size_t end = file->size - sizeof checksum;
	memcpy(&checksum, bytes + end, sizeof checksum);
	if (le32toh(checksum) != crc32c(bytes, end))
		return -EBADMSG;
	const size_t begin = ZSTD_findFrameCompressedSize(bytes, end - sizeof stored);
	if (ZSTD_isError(begin))
		return -EBADMSG;
	memcpy(&stored, bytes + begin, sizeof stored);
	if (le32toh(stored.frame_magic) != SKIPPABLE_MAGIC || memcmp(stored.magic, MAGIC, sizeof stored.magic) != 0 ||
	    le32toh(stored.frame_size) != file->size - begin - SKIPPABLE_HEAD_SIZE || stored.version == 0)
		return -EBADMSG;
	if (le32toh(stored.version) > HISTORY_FILE_VERSION)
		return -EPROTONOSUPPORT;
	*head = (struct history_head){.cluster = le64toh(stored.cluster),
	                              .offset = le64toh(stored.offset),
	                              .position = le64toh(stored.position),
	                              .time_ns = le64toh(stored.time_ns),
	                              .log = le32toh(stored.log),
	                              .count = le32toh(stored.count),
	                              .stream_size = le32toh(stored.stream_size),
	                              .stream_checksum = le32toh(stored.stream_checksum),
	                              .table_size = le32toh(stored.table_size),
	                              .table_checksum = le32toh(stored.table_checksum)};
	*stream = (ZSTD_inBuffer){bytes, begin, 0};
	*table = (ZSTD_inBuffer){bytes + begin + sizeof stored, end - begin - sizeof stored, 0};
	const bool is_bounded = head->stream_size <= STREAM_SIZE_MAX && head->table_size <= TABLE_SIZE_MAX;
	return is_bounded && head->count > 0 && head->count < UINT64_MAX - head->offset ? 0 : -EBADMSG;
}

/* Decompresses exactly one frame, which must give `size` bytes with this checksum. `plain` then has them all if
 * `keeps`, and is otherwise only scratch memory. */
static int decompress(ZSTD_inBuffer frame, uint32_t size, uint32_t checksum, struct buffer *plain, bool keeps)
{
	const size_t room = keeps ? size + 1 : STEP_SIZE;
	size_t total = 0, left = 1;
	uint32_t found = 0;
	plain->size = 0;
	ZSTD_DCtx *const zstd = buffer_reserve(plain, room) == 0 ? ZSTD_createDCtx() : NULL;
	if (zstd == NULL)
		return -ENOMEM;
	ZSTD_DCtx_setParameter(zstd, ZSTD_d_windowLogMax, WINDOW_LOG_MAX);
	for (bool has_moved = true; has_moved && left > 0 && !ZSTD_isError(left) && total <= size;) {
		const size_t before = frame.pos, at = keeps ? total : 0;
		ZSTD_outBuffer output = {(char *)plain->data + at, room - at < STEP_SIZE ? room - at : STEP_SIZE, 0};
		left = ZSTD_decompressStream(zstd, &output, &frame);
		found = crc32c_more(found, output.dst, output.pos);
		total += output.pos;
		has_moved = output.pos > 0 || frame.pos > before;
	}
	ZSTD_freeDCtx(zstd);
	if (ZSTD_getErrorCode(left) == ZSTD_error_memory_allocation)
		return -ENOMEM;
	plain->size = keeps ? total : 0;
	return left == 0 && frame.pos == frame.size && total == size && found == checksum ? 0 : -EBADMSG;
}

static int decode(const struct buffer *file, struct history_records *records, bool keeps)
{
	struct history_head *const head = &records->head;
	ZSTD_inBuffer stream, table;
	int rc = split(file, head, &stream, &table);
	if (rc == 0)
		rc = decompress(stream, head->stream_size, head->stream_checksum, &records->stream, keeps);
	return rc == 0 ? decompress(table, head->table_size, head->table_checksum, &records->table, keeps) : rc;
}

int history_file_check(const struct buffer *file, struct history_head *head)
{
	struct history_records scratch = {0};
	const int rc = decode(file, &scratch, false);
	*head = scratch.head;
	history_records_finish(&scratch);
	return rc;
}

/* ---- Records ---- */

/* Moves to the record of the next row. Returns false if that row is missing or malformed. */
static bool take_row(struct history_records *records)
{
	struct service_record *const record = &records->record;
	const unsigned char *const table = records->table.data, *const end = table + records->table.size;
	const unsigned char *at = table + records->row;
	const char *const data = records->data + record->size + record->newline;
	uint64_t first, time_ns = 0, entries = 0, attributes_size = 0;
	if (!framing_take_varint(&at, end, &first) ||
	    ((first & ROW_STAMPED) &&
	     !(framing_take_varint(&at, end, &time_ns) && framing_take_varint(&at, end, &entries))) ||
	    ((first & ROW_ATTRIBUTED) && !framing_take_varint(&at, end, &attributes_size)))
		return false;
	const size_t rest = (size_t)((const char *)buffer_end(&records->stream) - data);
	const uint64_t code = first >> ROW_FLAG_BITS, size = code > 0 ? code - 1 : line_size(data, rest);
	if (size > SERVICE_RECORD_SIZE_MAX || size > rest || size + code == 0 ||
	    attributes_size > SERVICE_ATTRIBUTES_SIZE_MAX || attributes_size > (size_t)(end - at))
		return false;
	*record = (struct service_record){.offset = record->offset + 1,
	                                  .entry = record->entry + entries,
	                                  .time_ns = record->time_ns + time_ns,
	                                  .size = (uint32_t)size};
	if (attributes_size > 0)
		service_record_show(record, (struct service_bytes){at, (uint32_t)attributes_size}, false);
	records->data = data;
	records->row = (size_t)(at + attributes_size - table);
	return true;
}

static bool take_first_row(struct history_records *records)
{
	records->record = (struct service_record){.offset = records->head.offset - 1, .time_ns = records->head.time_ns};
	records->data = records->stream.data;
	records->row = 0;
	return take_row(records) && records->record.time_ns == records->head.time_ns;
}

/* Whether the rows describe exactly the stream, with records of one day. */
static bool rows_fit(struct history_records *records)
{
	const struct service_record *const record = &records->record;
	const uint64_t day_ns = records->head.time_ns - records->head.time_ns % HISTORY_FILE_DAY_NS;
	bool fits = take_first_row(records);
	for (uint32_t i = 1; fits && i < records->head.count; i++)
		fits = take_row(records) && record->time_ns - day_ns < HISTORY_FILE_DAY_NS;
	records->last_ns = record->time_ns;
	records->last_entry = record->entry;
	return fits && records->row == records->table.size &&
	       records->data + record->size + record->newline == buffer_end(&records->stream);
}

int history_file_open(const struct buffer *file, struct history_records *records)
{
	int rc = decode(file, records, true);
	if (rc == 0 && !(rows_fit(records) && take_first_row(records)))
		rc = -EBADMSG;
	if (rc != 0)
		history_records_finish(records);
	return rc;
}

bool history_records_next(struct history_records *records)
{
	return records->row < records->table.size && take_row(records);
}

void history_records_finish(struct history_records *records)
{
	buffer_finish(&records->stream);
	buffer_finish(&records->table);
	*records = (struct history_records){0};
}
