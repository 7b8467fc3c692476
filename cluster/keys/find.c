/* Reads by key. A fresh one first learns from the leader where the log ends. Then each waits until the index has come
 * that far, and a SERVICE_KEY reads the record that the index names. */
#include "cluster/state.h"

#include <errno.h>

struct find {
	struct index_wait wait; /* must be first: its callback casts it to struct find */
	LIST_ENTRY(find) link;
	struct cluster *cluster;
	struct service_read *asked;
	struct service_command end;
	struct service_read value;
	uint64_t copy; /* a hint for gaps_read: the value's offset in the hidden log of kept records */
	struct buffer listing;
};

/* Each step of a read by key returns SERVICE_PENDING, SERVICE_DONE with the status in the caller's read, or AGAIN to
 * query the index once more. */
enum { AGAIN = SERVICE_DONE + 1 };

static int answer(const struct find *find, int status)
{
	find->asked->status = status;
	return SERVICE_DONE;
}

static void resume(struct find *find, int step);

/* ---- Values ---- */

static int take_value(struct find *find, int status)
{
	struct service_read *const asked = find->asked, *const value = &find->value;
	struct service_log log = {0};
	uint32_t position = 0;
	struct service_record record;
	if (status == 0 && service_read_next(value, &position, &record, &asked->data) &&
	    record.offset == value->offset) {
		asked->record = record;
		asked->data_size = asked->record.size;
		asked->memory_size = value->memory_size;
		return answer(find, 0);
	}
	service_read_end(&find->cluster->service, value);
	asked->data = NULL;
	if (asked->kind == SERVICE_KEY_STAT)
		return answer(find, 0);
	if (status != 0 && status != -ESTALE)
		return answer(find, status);
	/* Compaction or a trim has dropped the record that the index names. If the index is behind, ask it again. */
	served_log(find->cluster, asked->log, &log);
	return log.next_offset > asked->as_of || service_log_start(&log) > value->offset ? AGAIN : answer(find, -EIO);
}

static void value_read(struct service_read *read, void *arg)
{
	resume(arg, take_value(arg, read->status));
}

static int find_key(struct find *find, const struct index *index)
{
	struct service_read *const asked = find->asked;
	struct table_place place;
	const struct table_row *const row = table_find(&index->table, asked->key, &place);
	if (row == NULL || table_is_removed(&index->table, row))
		return answer(find, -ENOENT);
	asked->record = (struct service_record){.offset = row->offset, .time_ns = row->time_ns, .size = row->size};
	if (asked->kind == SERVICE_KEY_STAT && (asked->size == 0 || row->size > asked->size))
		return answer(find, 0);
	find->value = (struct service_read){.kind = SERVICE_RANGE, .log = asked->log, .offset = row->offset, .size = 1};
	find->copy = index_copy(index, row);
	const int rc = gaps_read(find->cluster, &find->value, &find->copy, value_read, find);
	return rc == SERVICE_PENDING ? rc : take_value(find, rc < 0 ? rc : find->value.status);
}

/* ---- Listings ---- */

static bool has_prefix(const struct table_row *row, struct service_bytes prefix)
{
	return row->name_size >= prefix.size && (prefix.size == 0 || memcmp(row->name, prefix.data, prefix.size) == 0);
}

static int list(struct find *find, const struct index *index)
{
	struct service_read *const asked = find->asked;
	struct table_place place, after = {0};
	table_find(&index->table, asked->prefix, &place);
	if (asked->key.data != NULL && table_find(&index->table, asked->key, &after) != NULL)
		after.row++;
	if (after.leaf > place.leaf || (after.leaf == place.leaf && after.row > place.row))
		place = after;
	asked->key_count = index->table.count;
	for (const struct table_row *row;;) {
		row = table_next(&index->table, &place);
		asked->more = row != NULL && has_prefix(row, asked->prefix);
		if (!asked->more || (find->listing.size > 0 && find->listing.size >= asked->size))
			break;
		const struct service_key key = {table_name(row), row->offset, row->time_ns, row->size};
		if (service_keys_add(&find->listing, &key) != 0)
			return answer(find, -ENOMEM);
	}
	asked->data = find->listing.data;
	asked->data_size = (uint32_t)find->listing.size;
	asked->memory_size = (uint32_t)find->listing.capacity;
	return answer(find, 0);
}

/* ---- The index ---- */

static int take_index(struct find *find, const struct index *index, int status)
{
	if (status == -ENOBUFS)
		pool_refuse_fixed(&(struct pool_rule){"indexed_keys", refusal_of(status)->sentence, status},
		                  &find->asked->user);
	if (index == NULL)
		return status == SERVICE_PENDING ? status : answer(find, status);
	find->asked->as_of = index->offset;
	return find->asked->kind == SERVICE_KEYS ? list(find, index) : find_key(find, index);
}

static void index_ready(struct index_wait *wait, const struct index *index, int status)
{
	struct find *const find = (struct find *)wait;
	resume(find, take_index(find, index, status));
}

static int go_on(struct find *find, int step)
{
	while (step == AGAIN) {
		struct service_log log = {0};
		int status;
		served_log(find->cluster, find->asked->log, &log);
		find->wait = (struct index_wait){.offset = log.next_offset, .cb = index_ready};
		if (find->asked->kind != SERVICE_KEYS)
			find->wait.key = find->asked->key;
		const struct index *const index = index_await(find->cluster, find->asked->log, &find->wait, &status);
		step = take_index(find, index, status);
	}
	if (step == SERVICE_DONE)
		LIST_REMOVE(find, link);
	return step;
}

static void resume(struct find *find, int step)
{
	if (go_on(find, step) == SERVICE_DONE)
		find->asked->cb(find->asked, find->asked->arg);
}

/* ---- Learning the log's end from the leader ---- */

static void end_found(struct service_command *command, void *arg)
{
	const int status = command->status == -ECONNABORTED ? -ESHUTDOWN : command->status;
	resume(arg, status == 0 ? AGAIN : answer(arg, status));
}

/* If the cheap refresh gave up before the leader confirmed the log's end, asks with a command, which waits longer. */
static int take_refresh(struct find *find)
{
	if (find->asked->refresh.freshness == SERVICE_CONFIRMED || MUTANT(KEY_READ_UNCONFIRMED))
		return AGAIN;
	find->end = (struct service_command){.kind = SERVICE_END, .log = find->asked->log, .user = find->asked->user};
	const int rc = service_command(&find->cluster->service, &find->end, end_found, find);
	return rc == SERVICE_PENDING ? rc : answer(find, rc);
}

static void refreshed(void *arg)
{
	resume(arg, take_refresh(arg));
}

int find_op(struct cluster *cluster, struct service_read *asked)
{
	struct find *const find = calloc(1, sizeof *find);
	if (find == NULL)
		return -ENOMEM;
	find->cluster = cluster;
	find->asked = asked;
	asked->state = find;
	asked->record = (struct service_record){0};
	asked->as_of = asked->key_count = asked->memory_size = 0;
	asked->more = false;
	LIST_INSERT_HEAD(&cluster->keys.finds, find, link);
	if (!asked->fresh)
		return go_on(find, AGAIN);
	const int rc = service_refresh(&cluster->service, &asked->refresh, asked->log, refreshed, find);
	if (rc != SERVICE_PENDING)
		return go_on(find, take_refresh(find));
	refresh_note_key_read(cluster);
	return rc;
}

void find_end(struct service_read *asked)
{
	struct find *const find = asked->state;
	if (find == NULL)
		return;
	service_read_end(&find->cluster->service, &find->value);
	buffer_finish(&find->listing);
	free(find);
}

void find_finish(struct cluster *cluster)
{
	for (struct find *find = LIST_FIRST(&cluster->keys.finds), *next; find != NULL; find = next) {
		next = LIST_NEXT(find, link);
		free(find);
	}
}
