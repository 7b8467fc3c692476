#include "cmd/search/sorter.h"

#include "base/error/error.h"
#include "cmd/search/heap.h"
#include "cmd/search/packed.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/temporary.h"
#include "log/crc.h"

#include <errno.h>
#include <stdlib.h>

/* Describes a packed record in memory. In a run, it stands before the record. */
struct row {
	struct heap_key key;
	const char *log;
	uint32_t size;
	union {
		uint32_t position; /* in memory */
		uint32_t checksum; /* in a run */
	};
};

/* Covers the row too, since that has a pointer. */
static uint32_t checksum_of(const struct row *row, const char *bytes)
{
	return crc32c(row, offsetof(struct row, checksum)) ^ crc32c(bytes, row->size);
}

struct run {
	FILE *file;
	struct row row; /* of the record that the file has next */
};

static struct row *rows_of(const struct sorter *sorter)
{
	return (struct row *)(void *)(sorter->memory + sorter->memory_size) - sorter->count;
}

static int compare(const void *a, const void *b)
{
	return (int)heap_precedes(b, a) - (int)heap_precedes(a, b);
}

/* ---- Writing runs ---- */

static int fail(int code, struct clog_error *err)
{
	return clog_fail(err, code,
	                 "%s: cannot sort in a temporary file: %s; set TMPDIR to another folder, or narrow the search",
	                 temporary_folder(), strerror(-code));
}

static int write_run(struct sorter *sorter, struct clog_error *err)
{
	struct row *const rows = rows_of(sorter);
	if (sorter->run_count == SORTER_RUNS_MAX)
		return clog_fail(
			err, -EFBIG,
			"too many records to sort (at most 32 GiB); narrow the search with --since, --until or "
			"--where");
	FILE *const file = temporary_create();
	if (file == NULL)
		return fail(-errno, err);
	sorter->runs[sorter->run_count++] = file;
	qsort(rows, sorter->count, sizeof *rows, compare);
	for (struct row *row = rows; row < rows + sorter->count; row++) {
		const char *const bytes = sorter->memory + row->position;
		row->checksum = checksum_of(row, bytes);
		if (fwrite(row, sizeof *row, 1, file) != 1 || fwrite(bytes, row->size, 1, file) != 1)
			return fail(-errno, err);
	}
	sorter->size = sorter->count = 0;
	return fflush(file) == 0 && fseek(file, 0, SEEK_SET) == 0 ? CLOG_OK : fail(-errno, err);
}

int sorter_add(struct sorter *sorter, const char *log, uint64_t time_ns, const struct service_record *record,
               const void *data, struct clog_error *err)
{
	const size_t size = packed_size(record);
	if (sorter->memory == NULL)
		sorter->memory = malloc(sorter->memory_size);
	if (sorter->memory == NULL)
		return clog_fail(err, -ENOMEM, "out of memory");
	if (sorter->size + size + (sorter->count + 1) * sizeof(struct row) > sorter->memory_size &&
	    write_run(sorter, err) != CLOG_OK)
		return CLOG_FAILED;
	packed_put(sorter->memory + sorter->size, record, data);
	sorter->count++;
	*rows_of(sorter) = (struct row){.key = {time_ns, {record->entry, record->offset}},
	                                .log = log,
	                                .size = (uint32_t)size,
	                                .position = (uint32_t)sorter->size};
	sorter->size += size;
	return CLOG_OK;
}

/* ---- Giving the records ---- */

static int give(const struct row *row, const char *bytes, sorter_cb cb, void *arg)
{
	struct service_record record;
	const char *const data = packed_take(bytes, &record);
	return cb(arg, row->log, row->key.time_ns, &record, data);
}

/* Reads the run's next row into its item of the heap. Returns 1, 0 at the run's end, or -EIO. */
static int advance(struct heap_item *item)
{
	struct run *const run = item->source;
	const size_t size = fread(&run->row, 1, sizeof run->row, run->file);
	item->key = run->row.key;
	if (size == 0 && feof(run->file))
		return 0;
	return size == sizeof run->row ? 1 : -EIO;
}

static int merge_runs(struct sorter *sorter, sorter_cb cb, void *arg, struct clog_error *err)
{
	struct run runs[SORTER_RUNS_MAX];
	struct heap_item heap[SORTER_RUNS_MAX];
	size_t count = sorter->run_count;
	for (size_t i = 0; i < count; i++) {
		runs[i].file = sorter->runs[i];
		heap[i].source = &runs[i];
		if (advance(&heap[i]) != 1)
			return fail(-EIO, err);
	}
	heap_build(heap, count);
	while (count > 0) {
		const struct run *const run = heap[0].source;
		if (run->row.size > sorter->memory_size || fread(sorter->memory, run->row.size, 1, run->file) != 1 ||
		    checksum_of(&run->row, sorter->memory) != run->row.checksum)
			return fail(-EIO, err);
		const int status = give(&run->row, sorter->memory, cb, arg);
		if (status != CLOG_OK)
			return status;
		const int rc = advance(&heap[0]);
		if (rc < 0)
			return fail(rc, err);
		if (rc == 0)
			heap[0] = heap[--count];
		heap_sink(heap, count, 0);
	}
	return CLOG_OK;
}

int sorter_drain(struct sorter *sorter, sorter_cb cb, void *arg, struct clog_error *err)
{
	if (sorter->run_count > 0)
		return write_run(sorter, err) == CLOG_OK ? merge_runs(sorter, cb, arg, err) : CLOG_FAILED;
	if (sorter->count == 0)
		return CLOG_OK;
	struct row *const rows = rows_of(sorter);
	int status = CLOG_OK;
	qsort(rows, sorter->count, sizeof *rows, compare);
	for (const struct row *row = rows; status == CLOG_OK && row < rows + sorter->count; row++)
		status = give(row, sorter->memory + row->position, cb, arg);
	return status;
}

void sorter_finish(struct sorter *sorter)
{
	while (sorter->run_count > 0)
		(void)fclose(sorter->runs[--sorter->run_count]);
	free(sorter->memory);
	sorter->memory = NULL;
}
