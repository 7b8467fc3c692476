#include "tests/fuzz/viewed.h"

#include <assert.h>

#include "log/crc.h"
#include "tests/log/fixture/many.h"

static void check(const struct log_read *read)
{
	struct log_record record = read->record;
	const void *data;
	if (read->kind == LOG_READ_STREAM || read->kind == LOG_READ_LOCATE)
		assert(read->position - read->record_stream < record.size);
	else
		assert(record.offset == read->offset);
	if (read->kind == LOG_READ_STREAM)
		assert(read->data_size > 0 && read->data_size <= read->size);
	if (read->kind == LOG_READ_RECORD)
		assert(record.crc32c == crc32c(read->data, read->data_size));
	for (uint32_t at = 0, i = 0; read->kind == LOG_READ_RANGE && log_read_next(read, &at, &record, &data); i++) {
		assert(at <= read->data_size && record.offset == read->offset + i);
		assert(record.crc32c == crc32c(data, record.size));
	}
}

bool viewed_read(struct log *log, uint32_t id, uint64_t offset, uint64_t position)
{
	struct log_read read = {.viewed = true,
	                        .attributes = offset % 2 == 0,
	                        .log = id,
	                        .offset = offset,
	                        .position = position,
	                        .size = 500};
	bool whole = true;
	for (unsigned kind = LOG_READ_STAT; kind <= LOG_READ_LOCATE; kind++) {
		if (kind == LOG_READ_FRAMES)
			continue;
		read.kind = (enum log_read_kind)kind;
		if (many_read(log, &read) == 0)
			check(&read);
		else if (kind != LOG_READ_STREAM && kind != LOG_READ_LOCATE)
			whole = false;
	}
	log_read_finish(&read);
	return whole;
}
