#include "cmd/history/inventory.h"

#include "cmd/history/history.h"
#include "cmd/history/transfer.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

struct taking {
	struct inventory *inventory;
	const struct life *life;
	struct clog_error *err;
	struct life_file first, last;
	uint64_t end; /* of the files so far */
	uint64_t count, size;
};

/* Prints a line about the records from `offset` to `end`. */
static int print(const struct taking *taking, const char *word, uint64_t offset, uint64_t end, const char *rest)
{
	char name[LIFE_NAME_SIZE];
	progress_erase();
	const int status = output_print(taking->err, "%s/%s: %s %" PRIu64 "..%" PRIu64 "%s%s\n", taking->life->log,
	                                life_name(taking->life->id, name), word, offset, end - 1,
	                                rest[0] != '\0' ? " in " : "", rest);
	return status == CLOG_OK ? output_flush(taking->err) : status;
}

static int take_file(struct taking *taking, const struct life_file *file, bool is_damaged)
{
	char path[PLACE_PATH_SIZE];
	const char *const name = life_path(taking->life, file, path) + strlen(taking->life->path);
	int status = CLOG_OK;
	if (taking->count++ == 0) {
		taking->first = *file;
		taking->end = file->start.offset;
	}
	taking->inventory->losses += is_damaged + (file->start.offset > taking->end);
	if (file->start.offset > taking->end)
		status = print(taking, "missing", taking->end, file->start.offset, "");
	else if (file->start.offset < taking->end)
		status = print(taking, "twice", file->start.offset, MIN(file->end, taking->end), name);
	if (status == CLOG_OK && is_damaged)
		status = print(taking, "damaged", file->start.offset, file->end, name);
	progress_add(file->end - file->start.offset, file->size);
	taking->last = *file;
	taking->end = MAX(taking->end, file->end);
	taking->size += file->size;
	return status;
}

static int take_oldest(struct taking *taking, struct transfers *transfers)
{
	struct transfer done;
	const int rc = transfers_end(transfers, &done);
	if (rc == 0 || history_is_damage(rc))
		return take_file(taking, &done.file, rc != 0);
	return clog_fail(taking->err, rc, "%s", done.error.text);
}

static int take_files(struct taking *taking, struct life *life, struct transfers *transfers)
{
	size_t position[2] = {0};
	struct life_file file;
	enum life_result found;
	int status = CLOG_OK;
	while (status == CLOG_OK && (found = life_next(life, position, &file, taking->err)) == LIFE_FOUND) {
		if (!taking->inventory->reads) {
			status = take_file(taking, &file, !history_file_size_is_valid(file.size));
			continue;
		}
		while (status == CLOG_OK && !transfers_have_room(transfers, file.size))
			status = take_oldest(taking, transfers);
		if (status == CLOG_OK)
			transfers_begin(transfers, &(struct transfer){TRANSFER_CHECK, life, file});
	}
	while (status == CLOG_OK && found == LIFE_NONE && transfers->count > 0)
		status = take_oldest(taking, transfers);
	return found == LIFE_FAILED ? CLOG_FAILED : status;
}

int inventory_take(struct inventory *inventory, struct life *life, struct clog_error *err)
{
	struct taking taking = {.inventory = inventory, .life = life, .err = err};
	struct transfers transfers = {0};
	char size[SERVICE_SIZE_TEXT_SIZE], rest[128];
	progress_begin(life->log, 0);
	const int status = take_files(&taking, life, &transfers);
	transfers_drop(&transfers);
	progress_end();
	inventory->files += taking.count;
	if (status != CLOG_OK || taking.count == 0)
		return status;
	(void)snprintf(rest, sizeof rest, "%" PRIu64 " file%s of %s, from %.10s to %.10s", taking.count,
	               taking.count == 1 ? "" : "s", service_size_print_rounded(taking.size, size),
	               taking.first.start.time, taking.last.start.time);
	return print(&taking, "records", taking.first.start.offset, taking.end, rest);
}
