#include "cluster/machine/catalog.h"

#include "base/search/search.h"
#include "cluster/machine/commits.h"
#include "cluster/machine/control.h"
#include "cluster/mutant.h"
#include "service/keys.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* ---- Rows ---- */

static int compare(const struct catalog_row *row, const char *name, size_t size)
{
	const int order = strncmp(row->log.name, name, size);
	return order != 0 ? order : strlen(row->log.name) != size;
}

/* The index in table->rows of the log with this name, or where it would be inserted. */
static uint32_t place_of(const struct catalog *table, const char *name, size_t size)
{
	return SEARCH_FIRST(i, 0, table->count, compare(table->rows[i], name, size) >= 0);
}

struct catalog_row *catalog_named(const struct catalog *table, const char *name, size_t size)
{
	const uint32_t i = place_of(table, name, size);
	return i < table->count && compare(table->rows[i], name, size) == 0 ? table->rows[i] : NULL;
}

uint32_t catalog_free_id(const struct catalog *table)
{
	uint32_t id = table->next_id;
	while (id < UINT32_MAX && table->slots[id % SERVICE_LOG_SLOTS] != NULL)
		id++;
	return id < UINT32_MAX && table->count <= SERVICE_LOGS_MAX ? id : 0;
}

uint64_t catalog_floor(const struct catalog *table, uint32_t id, uint64_t *position)
{
	const struct catalog_row *row = catalog_row(table, id);
	*position = row != NULL ? row->log.stream_begin : 0;
	return row != NULL ? row->log.first_offset : id < table->next_id && !table->lost ? UINT64_MAX : 0;
}

void catalog_trim(struct catalog_row *row, uint64_t offset, uint64_t position)
{
	struct service_log *log = &row->log;
	if (offset <= log->first_offset)
		return;
	log->first_offset = offset < log->next_offset ? offset : log->next_offset;
	log->stream_begin = offset < log->next_offset ? position : log->stream_end;
}

void catalog_take_trim(struct catalog *table, struct catalog_row *row, const struct control *control)
{
	const uint64_t offset = MIN(control->offset, row->log.next_offset);
	marks_trim(table, control->log, row->trimmed_offset, offset, control->type == CONTROL_PASS);
	row->trimmed_offset = MAX(offset, row->trimmed_offset);
	catalog_trim(row, control->offset, control->position);
}

static bool is_retained(const struct catalog_row *row)
{
	return row->log.retain_bytes > 0 || row->log.retain_ns > 0;
}

bool catalog_has_room(const struct catalog *table, uint32_t id)
{
	return id < UINT32_MAX && table->count <= SERVICE_LOGS_MAX && table->slots[id % SERVICE_LOG_SLOTS] == NULL;
}

static bool is_free(const struct catalog *table, uint32_t id, const char *name, size_t size)
{
	return catalog_has_room(table, id) && service_log_name_flaw(name, size) == NULL &&
	       catalog_named(table, name, size) == NULL;
}

int catalog_add(struct catalog *table, const struct catalog_row *row)
{
	const struct service_log *log = &row->log;
	const size_t size = strlen(log->name);
	const bool is_default = log->id == SERVICE_DEFAULT_LOG && strcmp(log->name, SERVICE_DEFAULT_LOG_NAME) == 0;
	if (row->is_companion       ? !catalog_active(table) || !catalog_has_room(table, log->id)
	    : catalog_active(table) ? !is_free(table, log->id, log->name, size)
	                            : !is_default)
		return -EBADMSG;
	if (table->slots == NULL)
		table->slots = calloc(SERVICE_LOG_SLOTS + SERVICE_LOGS_MAX + 1, sizeof *table->slots);
	struct catalog_row *copy = table->slots == NULL ? NULL : malloc(sizeof *copy);
	if (copy == NULL)
		return -ENOMEM;
	*copy = *row;
	copy->log.configs = NULL;
	copy->trimmed_offset = log->first_offset;
	if (table->level < CATALOG_LEVEL)
		table->level = CATALOG_LEVEL;
	table->rows = table->slots + SERVICE_LOG_SLOTS;
	const uint32_t i = place_of(table, log->name, size);
	memmove(table->rows + i + 1, table->rows + i, (table->count++ - i) * sizeof *table->rows);
	table->rows[i] = table->slots[log->id % SERVICE_LOG_SLOTS] = copy;
	table->retained += is_retained(copy);
	table->companions += copy->is_companion;
	if (copy->token == CATALOG_RECEIPTS_TOKEN)
		table->receipts = log->id;
	if (log->id >= table->next_id)
		table->next_id = log->id + 1;
	return 0;
}

void catalog_remove(struct catalog *table, struct catalog_row *row)
{
	const struct readers *readers = &table->readers;
	for (uint32_t k = readers_first(readers, row->log.id); readers_of_log(readers, k, row->log.id) != NULL; k++)
		agendas_drop(table, readers->rows[k], 0);
	const uint32_t i = place_of(table, row->log.name, strlen(row->log.name));
	memmove(table->rows + i, table->rows + i + 1, (--table->count - i) * sizeof *table->rows);
	table->slots[row->log.id % SERVICE_LOG_SLOTS] = NULL;
	table->retained -= is_retained(row);
	table->companions -= row->is_companion;
	if (table->receipts == row->log.id)
		table->receipts = 0;
	readers_remove_of(&table->readers, row->log.id);
	configs_set(table, row, NULL, 0);
	free(row);
}

bool catalog_has_new_names(const struct catalog *table)
{
	for (uint32_t i = 0; i < table->count + table->readers.count; i++) {
		const char *const name = i < table->count ? table->rows[i]->log.name
		                                          : table->readers.rows[i - table->count]->reader.name;
		if (service_name_level(name, strlen(name)) > CATALOG_LEVEL)
			return true;
	}
	return false;
}

unsigned catalog_flags_level(unsigned flags)
{
	return MAX(CATALOG_LEVEL, service_flags_level(SERVICE_OF_LOG, flags));
}

void catalog_finish(struct catalog *table)
{
	for (uint32_t i = 0; i < table->count; i++) {
		free((void *)table->rows[i]->log.configs);
		free(table->rows[i]);
	}
	free(table->slots);
	readers_finish(&table->readers);
	*table = (struct catalog){0};
}

/* ---- Records ---- */

void catalog_place(struct catalog *table, struct log_run *run)
{
	struct catalog_row *row = catalog_row(table, run->log);
	run->offset = row != NULL ? row->log.next_offset : LOG_RUN_VOID;
	run->position = row != NULL ? row->log.stream_end : 0;
	if (row == NULL)
		return;
	row->log.next_offset += run->count;
	row->log.stream_end += run->size;
}

void catalog_unplace(struct catalog *table, const struct log_run *run)
{
	struct catalog_row *row = catalog_row(table, run->log);
	if (row == NULL || run->offset >= row->log.next_offset)
		return;
	row->log.next_offset = run->offset;
	row->log.stream_end = run->position;
}

static bool runs_follow(struct catalog *table, const struct log_run *runs, size_t count)
{
	size_t right = 0;
	for (; right < count; right++) {
		struct log_run placed = runs[right];
		catalog_prefetch(table, runs, right, count);
		/* A run of an existing log can be void too: a producer's batch that was refused, or is a duplicate. */
		if (placed.offset == LOG_RUN_VOID && placed.position == 0 && table->level > CATALOG_LEVEL)
			continue;
		catalog_place(table, &placed);
		if (placed.offset != runs[right].offset || placed.position != runs[right].position) {
			catalog_unplace(table, &placed);
			break;
		}
	}
	for (size_t i = 0; i < right; i++)
		catalog_unplace(table, &runs[i]);
	return right == count;
}

/* Whether the catalog has reached a level. If damage hid entries, it is assumed to have. */
static bool has_level(const struct catalog *table, uint32_t level)
{
	return catalog_level(table) >= level || (table->lost && catalog_active(table));
}

static bool aside_fits(const struct catalog *table, const struct marks_change *aside)
{
	return aside->reader == 0 ||
	       (has_level(table, SERVICE_QUEUE_LEVEL) && readers_has_record(table, aside->reader, aside->offset));
}

static int apply_runs(struct catalog *table, const struct catalog_change *change)
{
	const struct log_run *runs = change->data;
	struct readers_row *reader = readers_row(&table->readers, change->aside.reader);
	if (reader != NULL && marks_reserve(&table->readers, reader) != 0)
		return -ENOMEM;
	if (reader != NULL && !MUTANT(ASIDE_NOT_ACKNOWLEDGED))
		marks_acknowledge(&table->readers, reader, change->aside.offset);
	for (size_t i = 0; i < change->size / sizeof *runs; i++) {
		struct catalog_row *row = catalog_row(table, runs[i].log);
		if (row == NULL || runs[i].offset == LOG_RUN_VOID)
			continue;
		row->log.next_offset = runs[i].offset + runs[i].count;
		row->log.stream_end = runs[i].position + runs[i].size;
		row->log.time_ns = change->header.time_ns;
	}
	return 0;
}

/* ---- Commands ---- */

/* The level that a control's arguments need, which may be above the level of its type. */
static uint32_t arguments_level(const struct control *control)
{
	switch (control->type) {
	case CONTROL_CREATE_LOG:
	case CONTROL_CREATE_READER:
		return service_name_level(control->key, control->key_size);
	case CONTROL_RETAIN_LOG:
		return control->cap != 0 ? SERVICE_CAP_LEVEL : 1;
	case CONTROL_LOG_FLAG:
		return catalog_flags_level(1U << control->flag);
	case CONTROL_READER_FLAG:
		return readers_flags_level(1U << control->flag);
	case CONTROL_DELIVERY:
		return service_delivery_level(&control->delivery);
	default:
		return 1;
	}
}

static bool own_control_fits(const struct catalog *table, const struct log_header *header,
                             const struct control *control)
{
	const struct catalog_row *row = catalog_shown(table, control->log);
	switch (control->type) {
	case CONTROL_LEVEL:
		return !catalog_active(table) && control->offset <= header->first_offset &&
		       control->position <= header->stream_size;
	case CONTROL_CREATE_LOG:
		return control->log >= table->next_id && is_free(table, control->log, control->key, control->key_size);
	case CONTROL_REMOVE_LOG:
		return row != NULL && control->log != SERVICE_DEFAULT_LOG &&
		       (table->lost || row->log.first_offset == row->log.next_offset);
	case CONTROL_TRIM_LOG:
		return row != NULL && (table->lost || (control->offset <= row->log.next_offset &&
		                                       control->position <= row->log.stream_end));
	case CONTROL_RETAIN_LOG:
	case CONTROL_LOG_FLAG:
	case CONTROL_HAS_DUE:
		return row != NULL;
	case CONTROL_CONFIGS:
		return row != NULL && control->kept == 0 && configs_fit(table, row, control->value_size);
	case CONTROL_RAISE:
		return control->level > table->level && control->level <= CATALOG_LEVEL_MAX;
	case CONTROL_COMPRESS:
		return true;
	case CONTROL_LOCK_FLOOR:
		return control->offset < header->entry;
	default:
		return false;
	}
}

static bool control_fits(const struct catalog *table, const struct log_header *header, const struct control *control)
{
	const struct control_row row = control_row(control->type);
	/* The state machine checks the levels of its own controls. */
	const bool exempt = row.owner == CONTROL_OF_MACHINE || control->type == CONTROL_LEVEL;
	if (!row.stored || !(exempt || has_level(table, row.level)) || !has_level(table, arguments_level(control)))
		return false;
	switch (row.owner) {
	case CONTROL_OF_MACHINE:
		return !catalog_active(table) || (control->type != CONTROL_TRIM && control->type != CONTROL_RETAIN);
	case CONTROL_OF_CATALOG:
		return own_control_fits(table, header, control);
	case CONTROL_OF_READERS:
		return readers_fits(table, control);
	case CONTROL_OF_COMMITS:
		return control->type == CONTROL_COMMITS && commits_fit(table, control);
	case CONTROL_OF_KEPT:
		return kept_fits(table, control);
	case CONTROL_OF_AGENDAS:
		return agendas_fit(table, control);
	}
	return false;
}

/* Creates the catalog with the default log, which gets all existing records. */
static int activate(struct catalog *table, const struct log_header *header, const struct control *control)
{
	const struct catalog_row row = {.log = {.name = SERVICE_DEFAULT_LOG_NAME,
	                                        .first_offset = control->offset,
	                                        .next_offset = header->first_offset,
	                                        .stream_begin = control->position,
	                                        .stream_end = header->stream_size,
	                                        .time_ns = control->time_ns,
	                                        .retain_bytes = control->retain_bytes,
	                                        .retain_ns = control->retain_ns}};
	return catalog_add(table, &row);
}

void catalog_raise(struct catalog *table, uint32_t level)
{
	table->level = level;
	marks_set_level(&table->readers, level);
	for (uint32_t i = 0; i < table->readers.count; i++) {
		struct readers_row *row = table->readers.rows[i];
		const struct catalog_row *log = catalog_row(table, row->reader.log);
		if (log != NULL && marks_count(row) > 0 && row->reader.offset < log->trimmed_offset)
			marks_advance(&table->readers, row, log->trimmed_offset);
		/* Match members that loaded a state of level 2, which stores `skipped` in place of the token. */
		if (row->reader.skipped > 0)
			row->token = 0;
	}
}

static void set_retention(struct catalog *table, struct catalog_row *row, const struct control *control)
{
	table->retained -= is_retained(row);
	row->log.retain_bytes = control->retain_bytes;
	row->log.retain_ns = control->retain_ns;
	row->log.cap = service_cap_after(control->cap, row->log.cap);
	row->look_ms = row->sized_end = 0;
	table->retained += is_retained(row);
}

static int apply_control(struct catalog *table, const struct log_header *header, const struct control *control)
{
	struct catalog_row *row = catalog_row(table, control->log),
			   fresh = {.log.id = control->log, .token = control->token};
	if (control->type == CONTROL_LEVEL)
		return activate(table, header, control);
	if (control->type == CONTROL_CREATE_LOG) {
		memcpy(fresh.log.name, control->key, control->key_size);
		return catalog_add(table, &fresh);
	}
	if (row == NULL) /* a control for the whole cluster has the default log's id */
		return -EBADMSG;
	switch (control->type) {
	case CONTROL_RAISE:
		catalog_raise(table, control->level);
		return 0;
	case CONTROL_COMPRESS:
		table->compresses = control->on;
		return 0;
	case CONTROL_LOCK_FLOOR:
		table->lock_floor = control->offset;
		return 0;
	case CONTROL_REMOVE_LOG:
		if (row->companion != 0)
			catalog_remove(table, kept_companion(table, row));
		catalog_remove(table, row);
		return 0;
	case CONTROL_TRIM_LOG:
		catalog_take_trim(table, row, control);
		kept_trim(table, row, control->offset);
		return 0;
	case CONTROL_LOG_FLAG:
		service_log_set_flags(&row->log, 1u << control->flag, control->on ? ~0u : 0);
		return 0;
	case CONTROL_RETAIN_LOG:
		set_retention(table, row, control);
		return 0;
	case CONTROL_HAS_DUE: /* if damage hid the raise of the level, the catalog's format cannot store the flag */
		row->log.has_due = table->level >= SERVICE_AGENDA_LEVEL;
		return 0;
	case CONTROL_CONFIGS: /* if damage hid the raise of the level, the catalog's format cannot store configs */
		return configs_set(table, row, control->value,
		                   table->level >= SERVICE_CONFIGS_LEVEL ? control->value_size : 0);
	default:
		return -EBADMSG;
	}
}

/* ---- Entries ---- */

void catalog_change_of(const struct log_frame *frame, struct catalog_change *change)
{
	const struct log_run *runs;
	uint32_t size = log_frame_runs(frame, &runs) * sizeof *runs;
	*change = (struct catalog_change){.header = *log_frame_header(frame), .data = runs};
	if (change->header.type == LOG_CONTROL && change->header.count == 1)
		log_frame_item(frame, 0, &change->data, &size);
	change->size = size;
	struct log_session row = {0};
	if (log_frame_sessions(frame) == 1)
		log_frame_session(frame, 0, &row);
	if (row.session >> 32 == CATALOG_ASIDE >> 32 && row.sequence < CATALOG_ASIDE) /* not a producer's row */
		change->aside = (struct marks_change){.reader = (uint32_t)row.session, .offset = row.sequence - 1};
}

int catalog_check(struct catalog *table, const struct catalog_change *change)
{
	const struct log_header *header = &change->header;
	struct control control;
	bool right = !header->extended;
	if (header->type == LOG_RECORDS)
		right = header->extended == catalog_active(table) && aside_fits(table, &change->aside) &&
		        (table->lost || runs_follow(table, change->data, change->size / sizeof(struct log_run)));
	else if (header->type == LOG_CONTROL)
		right = control_decode(change->data, change->size, &control) == 0 &&
		        header->extended == control_is_extended(&control) && control_fits(table, header, &control);
	return right ? 0 : -EBADMSG;
}

int catalog_apply(struct catalog *table, const struct catalog_change *change)
{
	struct control control = {0};
	int rc = catalog_check(table, change);
	/* Damage hid the entry that created the catalog. Create it now, since this entry's offsets are per log. */
	if (rc != 0 && table->lost && change->header.extended && !catalog_active(table)) {
		rc = activate(table, &change->header, &control);
		rc = rc == 0 ? catalog_check(table, change) : rc;
	}
	if (rc == 0)
		marks_date(&table->readers, change->header.time_ns);
	if (rc != 0 || !change->header.extended)
		return rc;
	if (change->header.type == LOG_RECORDS)
		return apply_runs(table, change);
	control_decode(change->data, change->size, &control);
	switch (control_row(control.type).owner) {
	case CONTROL_OF_MACHINE:
		return 0;
	case CONTROL_OF_READERS:
		return readers_apply(table, &control, &change->header);
	case CONTROL_OF_AGENDAS:
		return agendas_apply(table, &control);
	case CONTROL_OF_COMMITS:
		return commits_apply(table, &control, change->header.entry);
	case CONTROL_OF_KEPT:
		rc = kept_apply(table, &control);
		break;
	case CONTROL_OF_CATALOG:
		rc = apply_control(table, &change->header, &control);
		break;
	}
	/* Configs, locks, and compaction's trims of the hidden log do not change the list of logs. */
	if (rc == 0 && control.type != CONTROL_CONFIGS && control.type != CONTROL_LOCK_FLOOR &&
	    (control.type != CONTROL_PASS || catalog_shown(table, control.log) != NULL))
		table->changed = change->header.entry;
	return rc;
}
