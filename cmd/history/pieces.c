#include "cmd/history/pieces.h"

#include "base/error/advice.h"
#include "cmd/tool/temporary.h"

#include <sys/resource.h>

#define ROW_SIZE 8U /* about the bytes that a record takes besides its value and attributes */

static int fail(int rc, struct clog_error *err)
{
	return clog_error_advised(err, -EIO,
	                          "%s: cannot keep the history of many logs in temporary files: %s; set TMPDIR to "
	                          "another folder, or merge fewer logs",
	                          temporary_folder(), strerror(-rc));
}

/* Each log of a merge may need a file. */
static FILE *create_file(void)
{
	struct rlimit files;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < files.rlim_max)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
	return temporary_create();
}

static size_t size_of(const struct service_record *record)
{
	return ROW_SIZE + record->size + record->attributes.size;
}

/* Writes one piece, after its size. Returns 1 if records are left, 0 if not, or an error. */
static int write_piece(FILE *file, struct history_writer *writer, struct history_records *records, size_t span)
{
	struct buffer bytes = {0};
	bool has_more = true;
	int rc = history_writer_begin(writer, &(struct history_head){.offset = records->record.offset},
	                              HISTORY_FILE_SPAN);
	for (size_t size = 0; rc == 0 && has_more && (size == 0 || size + size_of(&records->record) <= span);) {
		size += size_of(&records->record);
		rc = history_writer_add(writer, &records->record, records->data);
		has_more = history_records_next(records);
	}
	if (rc == 0)
		rc = history_writer_end(writer, &bytes);
	if (rc == 0 &&
	    (fwrite(&bytes.size, sizeof bytes.size, 1, file) != 1 || fwrite(bytes.data, bytes.size, 1, file) != 1))
		rc = -errno;
	buffer_finish(&bytes);
	return rc == 0 ? has_more : rc;
}

int pieces_write(struct pieces *pieces, struct history_records *records, size_t span, struct clog_error *err)
{
	struct history_writer writer = {0};
	pieces_finish(pieces);
	pieces->file = create_file();
	int rc = pieces->file != NULL ? 1 : -errno;
	while (rc == 1)
		rc = write_piece(pieces->file, &writer, records, span);
	if (rc == 0 && (fflush(pieces->file) != 0 || fseeko(pieces->file, 0, SEEK_SET) != 0))
		rc = -errno;
	history_writer_finish(&writer);
	history_records_finish(records);
	return rc == 0 ? 0 : fail(rc, err);
}

int pieces_read(struct pieces *pieces, bool again, struct history_records *records, struct clog_error *err)
{
	struct buffer bytes = {0};
	size_t size = 0;
	history_records_finish(records); /* or each log would keep the memory of its largest record */
	if (!again)
		pieces->position = ftello(pieces->file);
	const bool has_size = (!again || fseeko(pieces->file, pieces->position, SEEK_SET) == 0) &&
	                      fread(&size, sizeof size, 1, pieces->file) == 1 && size <= HISTORY_FILE_SIZE_MAX;
	int rc = has_size ? buffer_reserve(&bytes, size) : -EIO;
	if (rc == 0) {
		bytes.size = fread(bytes.data, 1, size, pieces->file);
		rc = history_file_open(&bytes, records);
	}
	buffer_finish(&bytes);
	return rc == 0 ? 0 : fail(rc, err);
}

void pieces_finish(struct pieces *pieces)
{
	if (pieces->file != NULL)
		(void)fclose(pieces->file);
	*pieces = (struct pieces){0};
}
