#include "cluster/machine/readers.h"

#include "base/search/search.h"
#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"
#include "cluster/machine/marks.h"
#include "cluster/mutant.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

struct readers_place readers_swap(struct readers_place place)
{
	static_assert(sizeof place == CONTROL_PLACE_SIZE, "no gaps");
	return (struct readers_place){htole32(place.reader), htole32(place.wish), htole64(place.holder),
	                              htole64(place.grant), htole64(place.offset)};
}

struct readers_place readers_place_of(const struct control *control, size_t i)
{
	struct readers_place place;
	memcpy(&place, (const char *)control->value + i * sizeof place, sizeof place);
	return readers_swap(place);
}

/* ---- Finding ---- */

static struct readers_row *in_slot(const struct readers *readers, uint32_t id)
{
	return readers->slots == NULL ? NULL : readers->slots[id % SERVICE_READER_SLOTS];
}

struct readers_row *readers_row(const struct readers *readers, uint32_t id)
{
	struct readers_row *row = in_slot(readers, id);
	return row != NULL && row->reader.id == id ? row : NULL;
}

static bool comes_before(const struct service_reader *reader, uint32_t log, const char *name, bool after)
{
	return reader->log < log || (reader->log == log && strcmp(reader->name, name) < (after ? 1 : 0));
}

static uint32_t search(const struct readers *readers, uint32_t log, const char *name, bool after)
{
	return SEARCH_FIRST(i, 0, readers->count, !comes_before(&readers->rows[i]->reader, log, name, after));
}

struct readers_row *readers_of_log(const struct readers *readers, uint32_t i, uint32_t log)
{
	return i < readers->count && readers->rows[i]->reader.log == log ? readers->rows[i] : NULL;
}

uint32_t readers_first(const struct readers *readers, uint32_t log)
{
	return search(readers, log, "", false);
}

struct readers_row *readers_from(const struct readers *readers, uint32_t log, const char *name, bool after)
{
	return readers_of_log(readers, search(readers, log, name, after), log);
}

struct readers_row *readers_named(const struct readers *readers, uint32_t log, const char *name, size_t size)
{
	char whole[SERVICE_LOG_NAME_SIZE] = "";
	struct readers_row *row = size < sizeof whole ? readers_from(readers, log, memcpy(whole, name, size), false)
	                                              : NULL;
	return row != NULL && strcmp(row->reader.name, whole) == 0 ? row : NULL;
}

uint32_t readers_free_id(const struct readers *readers, uint32_t count, uint32_t after)
{
	uint32_t id = (count > 0 ? after : readers->last_id) + 1;
	while (id != 0 && in_slot(readers, id) != NULL)
		id++;
	return readers->count + count < SERVICE_READERS_MAX ? id : 0;
}

uint64_t readers_kept(const struct readers *readers, uint32_t log)
{
	uint64_t least = UINT64_MAX;
	const struct readers_row *row;
	for (uint32_t i = readers_first(readers, log); (row = readers_of_log(readers, i, log)) != NULL; i++)
		if (row->reader.keep && row->reader.offset < least)
			least = row->reader.offset;
	return least;
}

bool readers_set_aside_to(const struct readers *readers, uint32_t log)
{
	for (uint32_t i = 0; i < readers->count; i++) {
		const struct service_delivery *delivery = &readers->rows[i]->reader.delivery;
		if (delivery->attempts != 0 && delivery->dead_letter == log)
			return true;
	}
	return false;
}

unsigned readers_flags_level(unsigned flags)
{
	return MAX(CATALOG_LEVEL, service_flags_level(SERVICE_OF_READER, flags));
}

/* ---- Changing ---- */

void readers_show(struct readers_row *row)
{
	row->reader.failing = MAX(row->failed_count, row->agenda_failing);
	row->reader.waiting = MAX(row->reader.failing, row->agenda_waiting);
	row->reader.has_agenda = row->agenda != 0;
}

bool readers_log_reaches(const struct catalog *catalog, uint32_t log, uint64_t offset)
{
	const struct catalog_row *row = catalog_shown(catalog, log);
	return row != NULL && (catalog->lost || offset <= row->log.next_offset);
}

bool readers_has_record(const struct catalog *catalog, uint32_t id, uint64_t offset)
{
	const struct readers_row *row = readers_row(&catalog->readers, id);
	return offset < LOG_RUN_VOID &&
	       (row == NULL ? catalog->lost : readers_log_reaches(catalog, row->reader.log, offset + 1));
}

bool readers_can_add(const struct catalog *catalog, const struct service_reader *reader)
{
	const struct readers *readers = &catalog->readers;
	const size_t size = strlen(reader->name);
	return reader->id != 0 && readers->count < SERVICE_READERS_MAX && in_slot(readers, reader->id) == NULL &&
	       readers_log_reaches(catalog, reader->log, reader->offset) &&
	       service_reader_name_flaw(reader->name, size) == NULL &&
	       readers_named(readers, reader->log, reader->name, size) == NULL;
}

int readers_add(struct catalog *catalog, const struct readers_row *row)
{
	struct readers *readers = &catalog->readers;
	if (!readers_can_add(catalog, &row->reader))
		return -EBADMSG;
	if (readers->slots == NULL)
		readers->slots = calloc(SERVICE_READER_SLOTS + SERVICE_READERS_MAX, sizeof *readers->slots);
	struct readers_row *copy = readers->slots == NULL ? NULL : malloc(sizeof *copy);
	if (copy == NULL)
		return -ENOMEM;
	*copy = *row;
	copy->ranges = (struct ranges){0};
	copy->failed = NULL;
	copy->reader.metadata = NULL;
	copy->reader.handled = copy->failed_count = copy->failed_capacity = 0;
	copy->reader.put_off = 0;
	readers_show(copy);
	readers->rows = readers->slots + SERVICE_READER_SLOTS;
	const uint32_t i = search(readers, row->reader.log, row->reader.name, false);
	memmove(readers->rows + i + 1, readers->rows + i, (readers->count++ - i) * sizeof *readers->rows);
	readers->rows[i] = readers->slots[row->reader.id % SERVICE_READER_SLOTS] = copy;
	if (row->reader.id > readers->last_id)
		readers->last_id = row->reader.id;
	return 0;
}

size_t readers_shared_size(const char *metadata)
{
	const size_t size = metadata != NULL ? strlen(metadata) : 0;
	return size > SERVICE_METADATA_OWN_SIZE ? size - SERVICE_METADATA_OWN_SIZE : 0;
}

int readers_set_metadata(struct readers *readers, struct readers_row *row, const char *metadata)
{
	readers->shared_metadata -= readers_shared_size(row->reader.metadata);
	free((void *)row->reader.metadata);
	row->reader.metadata = NULL;
	if (metadata == NULL || metadata[0] == '\0')
		return 0;
	if (strlen(metadata) > SERVICE_METADATA_SIZE_MAX ||
	    readers->shared_metadata + readers_shared_size(metadata) > SERVICE_METADATA_SHARED_SIZE)
		return -EMSGSIZE;
	row->reader.metadata = strdup(metadata);
	readers->shared_metadata += readers_shared_size(row->reader.metadata);
	return row->reader.metadata != NULL ? 0 : -ENOMEM;
}

static void remove_row(struct readers *readers, uint32_t i)
{
	struct readers_row *row = readers->rows[i];
	memmove(readers->rows + i, readers->rows + i + 1, (--readers->count - i) * sizeof *readers->rows);
	readers->slots[row->reader.id % SERVICE_READER_SLOTS] = NULL;
	marks_clear(readers, row);
	readers_set_metadata(readers, row, NULL);
	free(row);
}

void readers_remove(struct readers *readers, const struct readers_row *row)
{
	remove_row(readers, search(readers, row->reader.log, row->reader.name, false));
}

void readers_remove_of(struct readers *readers, uint32_t log)
{
	const uint32_t i = search(readers, log, "", false);
	while (readers_of_log(readers, i, log) != NULL)
		remove_row(readers, i);
}

void readers_finish(struct readers *readers)
{
	for (uint32_t i = 0; i < readers->count; i++) {
		marks_clear(readers, readers->rows[i]);
		free((void *)readers->rows[i]->reader.metadata);
		free(readers->rows[i]);
	}
	free(readers->slots);
	ranges_pool_finish(&readers->pages);
}

/* ---- Commands ---- */

static struct readers_row created_by(const struct control *control)
{
	struct readers_row row = {.reader = {.id = control->reader, .log = control->log, .offset = control->offset},
	                          .token = control->token};
	memcpy(row.reader.name, control->key, control->key_size);
	return row;
}

static bool places_fit(const struct catalog *catalog, const struct control *control)
{
	for (size_t i = 0; i < control->value_size / CONTROL_PLACE_SIZE; i++) {
		const struct readers_place place = readers_place_of(control, i);
		const struct readers_row *row = readers_row(&catalog->readers, place.reader);
		if (place.wish != READERS_SET ||
		    (row == NULL ? !catalog->lost : !readers_log_reaches(catalog, row->reader.log, place.offset)))
			return false;
	}
	return true;
}

bool readers_fits(const struct catalog *catalog, const struct control *control)
{
	const struct readers_row *row = readers_row(&catalog->readers, control->reader);
	const bool exists = row != NULL && row->reader.log == control->log;
	switch (control->type) {
	case CONTROL_CREATE_READER: {
		const struct readers_row fresh = created_by(control);
		return control->reader > catalog->readers.last_id && readers_can_add(catalog, &fresh.reader);
	}
	case CONTROL_PLACES:
		return places_fit(catalog, control);
	case CONTROL_MARKS:
	case CONTROL_OUTCOMES:
		return marks_fit(catalog, control);
	case CONTROL_REMOVE_READER:
	case CONTROL_READER_FLAG:
		return exists;
	case CONTROL_MOVE_READER:
		return exists && readers_log_reaches(catalog, control->log, control->offset);
	case CONTROL_DELIVERY:
		return exists && service_delivery_flaw(&control->delivery, control->log) == NULL;
	case CONTROL_SKIP:
		return exists && readers_has_record(catalog, control->reader, control->offset);
	default:
		return false;
	}
}

static void set(struct readers *readers, struct readers_place place)
{
	struct readers_row *row = readers_row(readers, place.reader);
	if (row == NULL)
		return;
	readers_set_holder(row, place.holder);
	row->grant = place.grant;
	row->idle_hours = 0;
	marks_advance(readers, row, place.offset);
}

int readers_apply(struct catalog *catalog, const struct control *control, const struct log_header *header)
{
	struct readers *readers = &catalog->readers;
	struct readers_row *row = readers_row(readers, control->reader);
	if (control->type == CONTROL_CREATE_READER) {
		const struct readers_row fresh = created_by(control);
		return readers_add(catalog, &fresh);
	}
	if (control->type == CONTROL_MARKS || control->type == CONTROL_OUTCOMES)
		return marks_apply(readers, control, header->time_ns);
	if (control->type == CONTROL_PLACES) {
		for (size_t i = 0; i < control->value_size / CONTROL_PLACE_SIZE; i++)
			set(readers, readers_place_of(control, i));
		return 0;
	}
	if (row == NULL)
		return -EBADMSG;
	switch (control->type) {
	case CONTROL_REMOVE_READER:
		agendas_drop(catalog, row, header->entry);
		readers_remove(readers, row);
		return 0;
	case CONTROL_READER_FLAG:
		service_reader_set_flags(&row->reader, 1u << control->flag, control->on ? ~0u : 0);
		return 0;
	case CONTROL_MOVE_READER: /* the holder keeps the reader, but needs a new grant */
		marks_clear(readers, row);
		if (!MUTANT(MOVE_KEEPS_AGENDA))
			agendas_drop(catalog, row, header->entry);
		set(readers, (struct readers_place){control->reader, READERS_SET, row->holder, 0, control->offset});
		return 0;
	case CONTROL_DELIVERY:
		row->reader.delivery = control->delivery;
		return 0;
	case CONTROL_SKIP:
		return marks_skip(catalog, row, control->offset);
	default:
		return -EBADMSG;
	}
}
