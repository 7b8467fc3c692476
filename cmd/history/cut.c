#include "cmd/history/cut.h"

#include "cmd/tool/numbers.h"
#include "cmd/tool/ranges.h"
#include "cmd/tool/remote.h"

/* Adds the record at ranges->offset, unless the file has ended. Returns 0 or -ENOMEM. */
static int add(struct ranges *ranges, const struct service_record *record, const void *data)
{
	struct cut *const cut = ranges->arg;
	if (!history_writer_takes(&cut->writer, record->time_ns)) {
		cut->is_finished = true;
		ranges->end = ranges->offset;
		return 0;
	}
	if (record->offset != ranges->offset)
		return -EPROTO;
	ranges->offset++;
	return history_writer_add(&cut->writer, record, data);
}

static int take_block(struct ranges *ranges, struct ranges_block *block)
{
	struct log_cursor *const cursor = &block->cursor;
	int rc = 0;
	while (rc == 0 && ranges->offset < ranges->end && log_cursor_next(cursor)) {
		struct service_record record = {.offset = cursor->record.offset,
		                                .entry = cursor->record.entry,
		                                .time_ns = cursor->record.time_ns,
		                                .size = cursor->record.size};
		if (cursor->attributes.size > 0)
			service_record_show(&record,
			                    (struct service_bytes){cursor->attributes.data, cursor->attributes.size},
			                    false);
		rc = add(ranges, &record, cursor->data);
	}
	return rc;
}

static int take_range(struct ranges *ranges, const struct service_read *read)
{
	struct service_record record;
	const void *data;
	int rc = 0;
	for (uint32_t position = 0;
	     rc == 0 && ranges->offset < ranges->end && service_read_next(read, &position, &record, &data);)
		rc = add(ranges, &record, data);
	return rc;
}

static uint32_t span(void)
{
	const char *const text = getenv(CUT_SPAN_VARIABLE);
	uint64_t size;
	return text != NULL && numbers_read(text, HISTORY_FILE_SPAN, &size) && size > 0 ? (uint32_t)size
	                                                                                : HISTORY_FILE_SPAN;
}

int cut_file(struct cut *cut, struct remote *remote, uint64_t cluster, uint64_t offset, uint64_t end)
{
	struct remote_question question;
	remote_ask(remote, &question, SERVICE_POSITION, remote->log, offset, 0);
	int rc = remote_await(remote, &question);
	const struct history_head start = {
		.cluster = cluster, .log = remote->log, .offset = offset, .position = question.read.record_position};
	remote_forget(remote, &question);
	cut->is_finished = false;
	if (history_writer_begin(&cut->writer, &start, span()) != 0)
		return -ENOMEM;
	if (rc == 0)
		rc = ranges_run(&(struct ranges){.remote = remote,
		                                 .log = remote->log,
		                                 .offset = offset,
		                                 .end = end,
		                                 .size = RANGES_SIZE,
		                                 .take = take_range,
		                                 .take_block = take_block,
		                                 .arg = cut});
	cut->is_finished = cut->is_finished || history_writer_is_full(&cut->writer);
	return cut->is_finished && rc != -ENOMEM ? 0 : rc;
}
