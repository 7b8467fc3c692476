#include "cluster/machine/agendas.h"

#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"

#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

struct agendas_change agendas_swap(struct agendas_change change)
{
	static_assert(sizeof change == CONTROL_AGENDA_SIZE, "no gaps");
	return (struct agendas_change){htole32(change.reader),   htole32(change.log),    htole32(change.waiting),
	                               htole32(change.failing),  htole64(change.woken),  htole64(change.offset),
	                               htole64(change.position), htole64(change.put_off)};
}

/* ---- Rows ---- */

/* Names an agenda. The slash prevents a clash with users' logs, whose names cannot contain one. */
static void make_name(char name[SERVICE_LOG_NAME_SIZE], const struct catalog *table, const struct readers_row *row,
                      uint32_t id)
{
	snprintf(name, SERVICE_LOG_NAME_SIZE, "%.230s/agenda.%u", catalog_known(table, row->reader.log)->log.name, id);
}

struct catalog_row *agendas_find(const struct catalog *table, const struct readers_row *row)
{
	return row->agenda != 0 ? catalog_row(table, row->agenda) : NULL;
}

int agendas_add(struct catalog *table, struct readers_row *row, uint32_t id)
{
	struct catalog_row agenda = {.log.id = id, .is_companion = true, .agenda.reader = row->reader.id};
	make_name(agenda.log.name, table, row, id);
	const int rc = row->agenda == 0 ? catalog_add(table, &agenda) : -EBADMSG;
	if (rc == 0)
		row->agenda = id;
	return rc;
}

void agendas_show(const struct catalog *table, struct readers_row *row)
{
	const struct catalog_row *const agenda = agendas_find(table, row);
	row->agenda_waiting = agenda != NULL ? agenda->agenda.waiting : 0;
	row->agenda_failing = agenda != NULL ? agenda->agenda.failing : 0;
	row->reader.put_off = agenda != NULL ? agenda->agenda.put_off : 0;
	readers_show(row);
}

static void remove_agenda(struct catalog *table, struct readers_row *row)
{
	struct catalog_row *const agenda = agendas_find(table, row);
	if (agenda == NULL)
		return;
	table->slips_dropped = table->slips_dropped || agenda->log.first_offset < agenda->log.next_offset;
	catalog_remove(table, agenda);
	row->agenda = 0;
	agendas_show(table, row);
}

void agendas_drop(struct catalog *table, struct readers_row *row, uint64_t entry)
{
	row->rewound = entry;
	remove_agenda(table, row);
}

bool agendas_link(struct catalog *table)
{
	char name[SERVICE_LOG_NAME_SIZE];
	for (uint32_t i = 0; i < table->count; i++) {
		const struct catalog_row *const agenda = table->rows[i];
		struct readers_row *const row = readers_row(&table->readers, agenda->agenda.reader);
		if (agenda->agenda.reader == 0)
			continue;
		if (row == NULL || row->agenda != 0 || table->level < SERVICE_AGENDA_LEVEL)
			return false;
		make_name(name, table, row, agenda->log.id);
		if (strcmp(name, agenda->log.name) != 0 || agenda->agenda.woken > agenda->log.next_offset ||
		    (service_log_flags(&agenda->log) | agenda->log.retain_bytes | agenda->log.retain_ns) != 0)
			return false;
		row->agenda = agenda->log.id;
		agendas_show(table, row);
	}
	return true;
}

/* ---- Entries ---- */

struct agendas_change agendas_change_of(const struct control *control, size_t i)
{
	struct agendas_change change;
	memcpy(&change, (const char *)control->value + i * sizeof change, sizeof change);
	return agendas_swap(change);
}

/* Whether the change validly creates an agenda. It must be its entry's only row, so the entry is atomic. */
static bool creates(const struct catalog *table, const struct agendas_change *change, bool alone)
{
	return alone && change->log >= table->next_id && catalog_has_room(table, change->log) &&
	       (change->offset | change->position | change->woken) == 0;
}

static bool change_fits(const struct catalog *table, const struct agendas_change *change, bool alone)
{
	const struct readers_row *const row = readers_row(&table->readers, change->reader);
	const struct catalog_row *const agenda = row != NULL ? agendas_find(table, row) : NULL;
	if (table->lost || agenda == NULL)
		return table->lost || (row != NULL && creates(table, change, alone));
	const struct service_log *const log = &agenda->log;
	if (change->log == 0)
		return log->first_offset == log->next_offset;
	return change->log == log->id && change->offset <= log->next_offset && change->position <= log->stream_end &&
	       change->woken <= log->next_offset;
}

bool agendas_fit(const struct catalog *table, const struct control *control)
{
	if (control->type == CONTROL_SLIPPED)
		return marks_fit(table, control);
	const size_t count = control->value_size / CONTROL_AGENDA_SIZE;
	for (size_t i = 0; i < count; i++) {
		const struct agendas_change change = agendas_change_of(control, i);
		if (!change_fits(table, &change, count == 1))
			return false;
	}
	return true;
}

static int apply_change(struct catalog *table, const struct agendas_change *change, bool alone)
{
	struct readers_row *const row = readers_row(&table->readers, change->reader);
	/* If damage hid the entry that raised the level, the catalog's format cannot store an agenda. */
	if (row == NULL || table->level < SERVICE_AGENDA_LEVEL)
		return 0;
	/* The reader of a new agenda still has an old one only if damage hid its removal. */
	const bool is_new = creates(table, change, alone);
	if (is_new || change->log == 0)
		remove_agenda(table, row);
	const int rc = is_new ? agendas_add(table, row, change->log) : 0;
	struct catalog_row *const agenda = agendas_find(table, row);
	if (agenda == NULL || agenda->log.id != change->log)
		return rc;
	table->slips_dropped = table->slips_dropped || change->offset > agenda->log.first_offset;
	catalog_trim(agenda, change->offset, change->position);
	agenda->trimmed_offset = agenda->log.first_offset;
	agenda->agenda = (struct agenda_state){change->reader, change->waiting, change->failing,
	                                       MIN(change->woken, agenda->log.next_offset), (uint32_t)change->put_off};
	agendas_show(table, row);
	return 0;
}

int agendas_apply(struct catalog *table, const struct control *control)
{
	int rc = 0;
	for (size_t i = 0; control->type == CONTROL_SLIPPED && i < marks_change_count(control); i++) {
		const struct marks_change change = marks_change_of(control, i);
		struct readers_row *const row = readers_row(&table->readers, change.reader);
		if (row != NULL)
			marks_forget(&table->readers, row, change.offset);
	}
	for (size_t i = 0; control->type == CONTROL_AGENDAS && rc == 0 && i < control->value_size / CONTROL_AGENDA_SIZE;
	     i++) {
		const struct agendas_change change = agendas_change_of(control, i);
		rc = apply_change(table, &change, control->value_size == CONTROL_AGENDA_SIZE);
	}
	return rc;
}
