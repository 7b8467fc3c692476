#include "cmd/history/transfer.h"

#include "cmd/history/history.h"

#include <assert.h>
#include <sys/param.h>

/* ---- One file ---- */

static int fetch(struct transfer *transfer, struct buffer *bytes)
{
	char path[PLACE_PATH_SIZE];
	const bool proves = transfer->kind != TRANSFER_FETCH && transfer->kind != TRANSFER_CHECK;
	return place_get(transfer->life->place, life_path(transfer->life, &transfer->file, path), HISTORY_FILE_SIZE_MAX,
	                 proves, bytes, &transfer->error);
}

static int check(struct transfer *transfer, struct history_head *head)
{
	struct buffer bytes = {0};
	int rc = fetch(transfer, &bytes);
	if (rc == 0)
		rc = life_confirm(transfer->life, &transfer->file, &bytes, history_file_check(&bytes, head), head,
		                  &transfer->error);
	buffer_finish(&bytes);
	return rc;
}

static int prove(struct transfer *transfer)
{
	struct history_records records = {};
	int rc = fetch(transfer, &transfer->bytes);
	if (rc == 0)
		rc = life_confirm(transfer->life, &transfer->file, &transfer->bytes,
		                  history_file_open(&transfer->bytes, &records), &records.head, &transfer->error);
	transfer->mark = lineage_of(&records);
	history_records_finish(&records);
	return rc;
}

/* Compares what the file decompresses to, since a competing run may have compressed the same records differently. */
static int compare(struct transfer *transfer)
{
	char path[PLACE_PATH_SIZE];
	const struct history_head *const ours = &transfer->head;
	struct history_head theirs = {0};
	const int rc = check(transfer, &theirs);
	if (rc != 0 || (theirs.position == ours->position && theirs.time_ns == ours->time_ns &&
	                theirs.stream_size == ours->stream_size && theirs.stream_checksum == ours->stream_checksum &&
	                theirs.table_size == ours->table_size && theirs.table_checksum == ours->table_checksum))
		return rc;
	return clog_error_set(&transfer->error, -ENOTUNIQ, "%s%s has other records than the cluster",
	                      transfer->life->place->name, life_path(transfer->life, &transfer->file, path));
}

static int store(struct transfer *transfer)
{
	char path[PLACE_PATH_SIZE];
	int rc = transfer->kind == TRANSFER_REPLACE ? compare(transfer) : -ENOENT;
	if (!history_is_damage(rc))
		return rc;
	rc = place_put(transfer->life->place, life_path(transfer->life, &transfer->file, path), &transfer->bytes,
	               &transfer->error);
	if (rc != 0)
		return rc;
	buffer_finish(&transfer->bytes);
	rc = compare(transfer);
	if (history_is_damage(rc))
		clog_error_set(&transfer->error, rc, "the store has not kept what was written: %s",
		               (struct clog_error[]){transfer->error}->text);
	return rc;
}

int transfer_run(struct transfer *transfer)
{
	switch (transfer->kind) {
	case TRANSFER_FETCH:
		return transfer->status = fetch(transfer, &transfer->bytes);
	case TRANSFER_CHECK:
		transfer->status = check(transfer, &transfer->head);
		break;
	case TRANSFER_PROVE:
		transfer->status = prove(transfer);
		break;
	case TRANSFER_STORE:
	case TRANSFER_REPLACE:
		transfer->status = store(transfer);
		break;
	}
	buffer_finish(&transfer->bytes);
	return transfer->status;
}

/* ---- The queue ---- */

static void *run(void *arg)
{
	transfer_run(arg);
	return NULL;
}

bool transfers_have_room(const struct transfers *transfers, uint64_t size)
{
	uint64_t total = MIN(size, HISTORY_FILE_SIZE_MAX);
	for (size_t i = 0; i < transfers->count; i++)
		total += MIN(transfers->ring[(transfers->first + i) % TRANSFERS_MAX].file.size, HISTORY_FILE_SIZE_MAX);
	return transfers->count < TRANSFERS_MAX && total <= TRANSFERS_SIZE_MAX;
}

void transfers_begin(struct transfers *transfers, const struct transfer *transfer)
{
	static_assert(HISTORY_FILE_SIZE_MAX <= TRANSFERS_SIZE_MAX, "an empty queue has room for any file");
	assert(transfers->count < TRANSFERS_MAX);
	struct transfer *const own = &transfers->ring[(transfers->first + transfers->count++) % TRANSFERS_MAX];
	*own = *transfer;
	own->has_thread = pthread_create(&own->thread, NULL, run, own) == 0;
}

const struct life_file *transfers_oldest(const struct transfers *transfers)
{
	return transfers->count > 0 ? &transfers->ring[transfers->first].file : NULL;
}

int transfers_end(struct transfers *transfers, struct transfer *done)
{
	struct transfer *const own = &transfers->ring[transfers->first];
	assert(transfers->count > 0);
	if (own->has_thread)
		pthread_join(own->thread, NULL);
	else
		transfer_run(own);
	*done = *own;
	transfers->first = (transfers->first + 1) % TRANSFERS_MAX;
	transfers->count--;
	return done->status;
}

void transfers_drop(struct transfers *transfers)
{
	for (struct transfer done; transfers->count > 0; buffer_finish(&done.bytes))
		transfers_end(transfers, &done);
}
