/* table: the logs, as far as this client knows them.
 *
 * Updates come from the Watch stream and in answers, from members that may lag behind each other. The logs_entry that
 * comes with an update decides which log is in a slot and what its retention is; a log's ends only grow. An update of
 * the default log, which also exists while logs_entry is 0, may come with the commit index instead. */
#include "client/private.h"

#include "proto/clog.pb-c.h"

#include <assert.h>
#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static int by_name(const void *a, const void *b)
{
	return strcmp(a, b);
}

static struct table_row *row_named(const struct table *table, const char *name)
{
	char *const *found = tfind(name, &table->names, by_name);
	return found == NULL ? NULL : (void *)(*found - offsetof(struct table_row, log.name));
}

static struct table_row *row_of(const struct table *table, uint32_t id)
{
	struct table_row *row = table->rows[id % SERVICE_LOG_SLOTS];
	return row != NULL && row->log.id == id ? row : NULL;
}

void table_init(struct table *table)
{
	table->first.log = (struct service_log){.name = SERVICE_DEFAULT_LOG_NAME};
	table->rows[0] = &table->first;
}

bool table_at(struct service *service, uint32_t slot, struct service_log *log)
{
	const struct table_row *row = client_of(service)->table.rows[slot];
	view_use(client_of(service));
	if (row == NULL || row->log.id % SERVICE_LOG_SLOTS != slot)
		return false;
	*log = row->log;
	return true;
}

const struct service_log *table_named(struct service *service, const char *name)
{
	const struct table_row *row = row_named(&client_of(service)->table, name);
	return row != NULL ? &row->log : NULL;
}

int table_subject(struct client *client, uint32_t id, struct service_log *log)
{
	if (id != CLIENT_WATCHED_LOG)
		return service_log(&client->service, id, log);
	*log = (struct service_log){0};
	memcpy(log->name, client->table.name, sizeof log->name);
	return 0;
}

/* ---- Changing rows ---- */

static bool raise_to(uint64_t *value, uint64_t least)
{
	if (*value >= least)
		return false;
	*value = least;
	return true;
}

static void note_change(struct table *table)
{
	table->version++;
	table->news = true;
}

static void vacate(struct table *table, struct table_row *row, uint64_t entry)
{
	if (row == NULL || row->log.id == 0)
		return;
	tdelete(row->log.name, &table->names, by_name);
	row->log.id = 0;
	raise_to(&row->entry, entry);
	table->count--;
	table->list_news = true;
	note_change(table);
}

void table_merge(struct table *table, const struct service_log *log, uint64_t entry)
{
	struct table_row *row = row_of(table, log->id);
	assert(row != NULL);
	table_learn(table, log->id, log->next_offset, log->stream_end);
	/* first_offset and the start of the compacted part only grow, but their distance, `compacted`, may shrink. */
	uint64_t start = service_log_start(&row->log);
	bool changed = raise_to(&row->log.first_offset, log->first_offset);
	changed |= raise_to(&start, service_log_start(log));
	row->log.compacted = row->log.first_offset - start;
	changed |= log->has_due && !row->log.has_due;
	row->log.has_due |= log->has_due; /* it is never cleared */
	table->news |= raise_to(&row->log.stream_begin, log->stream_begin);
	if (raise_to(&row->time_offset, log->next_offset))
		row->log.time_ns = log->time_ns;
	raise_to(&row->entry, entry);
	if (row->entry == entry &&
	    (row->log.retain_bytes != log->retain_bytes || row->log.retain_ns != log->retain_ns ||
	     row->log.cap != log->cap || service_log_flags(&row->log) != service_log_flags(log))) {
		service_log_set_flags(&row->log, ~0u, service_log_flags(log));
		row->log.retain_bytes = log->retain_bytes;
		row->log.retain_ns = log->retain_ns;
		row->log.cap = log->cap;
		changed = true;
	}
	if (row->entry == entry && log->first_offset == row->log.first_offset && log->compacted == row->log.compacted) {
		row->log.kept_count = log->kept_count;
		row->log.kept_size = log->kept_size;
	}
	if (changed && table->version != 0) /* version 0 means that the cluster is at the first format level */
		note_change(table);
}

/* Adds a log to the table, unless the table has newer information about its slot or its name. */
static int insert(struct table *table, const struct service_log *log, uint64_t entry)
{
	struct table_row **place = &table->rows[log->id % SERVICE_LOG_SLOTS];
	struct table_row *namesake = row_named(table, log->name);
	if (*place == NULL)
		*place = calloc(1, sizeof **place);
	struct table_row *row = *place;
	if (row == NULL)
		return -ENOMEM;
	if (row->entry > entry || (namesake != NULL && namesake->entry > entry))
		return 0;
	vacate(table, namesake, entry);
	vacate(table, row, entry);
	*row = (struct table_row){.log = *log, .entry = entry};
	row->time_offset = row->end_offset = log->next_offset;
	if (tsearch(row->log.name, &table->names, by_name) == NULL) {
		row->log.id = 0;
		return -ENOMEM;
	}
	table->count++;
	table->list_news = true;
	table->unreported = true;
	note_change(table);
	return 0;
}

static int put(struct table *table, const struct service_log *log, uint64_t entry)
{
	if (row_of(table, log->id) == NULL)
		return insert(table, log, entry);
	table_merge(table, log, entry);
	return 0;
}

/* Converts a log's message. It validates the name, which ends up in folder listings and on terminals. */
static int decode(const Clog__V1__LogInfo *info, struct service_log *log)
{
	const size_t size = strlen(info->name);
	if (info->id == SERVICE_DEFAULT_LOG
	            ? strcmp(info->name, SERVICE_DEFAULT_LOG_NAME) != 0
	            : info->id % SERVICE_LOG_SLOTS == 0 || service_log_name_flaw(info->name, size) != NULL)
		return -EPROTO;
	*log = (struct service_log){.id = info->id,
	                            .first_offset = info->first_offset,
	                            .next_offset = info->next_offset,
	                            .stream_begin = info->stream_begin,
	                            .stream_end = info->stream_end,
	                            .time_ns = info->time_ns,
	                            .retain_bytes = info->retain_bytes,
	                            .retain_ns = info->retain_ns,
	                            .cap = info->cap,
	                            .has_due = info->has_due,
	                            .compacted = MIN(info->compacted, info->first_offset),
	                            .kept_count = info->kept_count,
	                            .kept_size = info->kept_size};
	service_log_set_flags(log, ~0u, info->flags | info->whole_parts); /* older members send only bit 0 */
	memcpy(log->name, info->name, size + 1);
	return 0;
}

/* ---- From the Watch ---- */

static bool is_watched(const struct table *table, const char *name)
{
	return table->all || strcmp(table->name, name) == 0;
}

/* Drops the logs that the Watch stream would have reported by now if they still existed. */
static void sweep(struct table *table, uint64_t entry)
{
	table->unreported = false;
	for (uint32_t slot = 1; slot < SERVICE_LOG_SLOTS; slot++) {
		struct table_row *row = table->rows[slot];
		if (row == NULL || row->log.id == 0 || row->watch == table->watch || !is_watched(table, row->log.name))
			continue;
		if (row->entry <= entry)
			vacate(table, row, entry);
		else
			table->unreported = true;
	}
}

void table_rewatch(struct table *table)
{
	table->watch++;
	table->unreported = true;
}

int table_changes(struct table *table, const Clog__V1__LogChanges *changes)
{
	for (size_t i = 0; i < changes->n_vacated; i++) {
		struct table_row *row = table->rows[changes->vacated[i] % SERVICE_LOG_SLOTS];
		if (row != NULL)
			row->watch = 0;
		table->unreported = true;
	}
	for (size_t i = 0; i < changes->n_logs; i++) {
		struct service_log log;
		int rc = decode(changes->logs[i], &log);
		if (rc == 0)
			rc = put(table, &log, changes->logs_entry);
		if (rc != 0)
			return rc;
		struct table_row *row = row_of(table, log.id);
		if (row != NULL)
			row->watch = table->watch;
	}
	table->partial = changes->more;
	if (table->partial)
		return 0;
	raise_to(&table->complete_entry, changes->complete_entry);
	if (table->unreported)
		sweep(table, changes->complete_entry);
	return 0;
}

/* ---- From answers ---- */

int table_take(struct table *table, const Clog__V1__LogInfo *info, uint64_t entry, struct service_log *log)
{
	const int rc = decode(info, log);
	if (rc != 0)
		return rc;
	const bool removed = entry < table->complete_entry && is_watched(table, log->name) &&
	                     row_of(table, log->id) == NULL;
	return removed ? 0 : put(table, log, entry);
}

void table_remove(struct table *table, uint32_t id, uint64_t entry)
{
	struct table_row *row = row_of(table, id);
	if (row != NULL)
		vacate(table, row, entry > row->entry ? entry : row->entry + 1);
}

void table_learn(struct table *table, uint32_t id, uint64_t next_offset, uint64_t stream_end)
{
	struct table_row *row = row_of(table, id);
	table_appended(table, id, next_offset, 0, 0);
	if (row == NULL)
		return;
	raise_to(&row->end_offset, next_offset);
	if (raise_to(&row->log.stream_end, stream_end))
		table->news = true;
}

void table_appended(struct table *table, uint32_t id, uint64_t offset, uint32_t count, uint64_t size)
{
	struct table_row *row = row_of(table, id);
	if (row != NULL && raise_to(&row->log.next_offset, offset + count))
		table->news = true;
	/* If the records begin at the known end, their size gives the new stream_end without the server's help. */
	if (row != NULL && offset == row->end_offset) {
		row->end_offset += count;
		row->log.stream_end += size;
	}
}

void table_know_readers(struct table *table, uint32_t id)
{
	struct table_row *row = row_of(table, id);
	if (row != NULL)
		row->log.knows_readers = true;
}

void table_finish(struct table *table)
{
	for (uint32_t slot = 1; slot < SERVICE_LOG_SLOTS; slot++) {
		vacate(table, table->rows[slot], 0);
		free(table->rows[slot]);
	}
}
