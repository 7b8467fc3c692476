#include "cluster/machine/kept.h"

#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"
#include "service/keys.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

/* ---- Copies ---- */

/* The trailer of a copy's attributes. Its leading zero serves as the flags if the original has no attributes. */
struct stored_origin {
	uint8_t zero;
	uint64_t offset, time_ns;
	uint32_t alone_s;
} __attribute__((packed));

static_assert(sizeof(struct stored_origin) == KEPT_ORIGIN_SIZE, "no gaps");
static_assert(SERVICE_ATTRIBUTES_SIZE_MAX + KEPT_ORIGIN_SIZE <= LOG_ATTRIBUTES_SIZE_MAX, "every record can be copied");

void kept_encode(struct service_bytes attributes, const struct kept_origin *origin, void *to)
{
	const struct stored_origin stored = {0, htole64(origin->offset), htole64(origin->time_ns),
	                                     htole32(origin->alone_s)};
	memcpy(attributes.size > 0 ? mempcpy(to, attributes.data, attributes.size) : to, &stored, sizeof stored);
}

bool kept_decode(struct service_bytes *attributes, struct kept_origin *origin)
{
	struct stored_origin stored;
	if (attributes->size < sizeof stored)
		return false;
	memcpy(&stored, (const char *)attributes->data + attributes->size - sizeof stored, sizeof stored);
	if (stored.zero != 0)
		return false;
	*origin = (struct kept_origin){le64toh(stored.offset), le64toh(stored.time_ns), le32toh(stored.alone_s)};
	attributes->size -= (uint32_t)sizeof stored;
	return true;
}

/* ---- Rows ---- */

/* Names a companion. Users' logs cannot contain a slash, and the id separates owners whose long names begin alike. */
static void make_name(char name[SERVICE_LOG_NAME_SIZE], const struct catalog_row *owner, uint32_t id)
{
	snprintf(name, SERVICE_LOG_NAME_SIZE, "%.230s/kept.%u", owner->log.name, id);
}

int kept_add(struct catalog *table, uint32_t owner, uint32_t id)
{
	struct catalog_row *const of = catalog_shown(table, owner);
	if (of == NULL || of->companion != 0)
		return -EBADMSG;
	struct catalog_row row = {
		.log.id = id, .is_companion = true, .kept = {.owner = owner, .start = of->trimmed_offset}};
	make_name(row.log.name, of, id);
	const int rc = catalog_add(table, &row);
	of->companion = rc == 0 ? id : 0;
	kept_show(table, of);
	return rc;
}

struct catalog_row *kept_companion(const struct catalog *table, const struct catalog_row *owner)
{
	return owner->companion != 0 ? catalog_row(table, owner->companion) : NULL;
}

void kept_show(const struct catalog *table, struct catalog_row *owner)
{
	const struct catalog_row *const companion = kept_companion(table, owner);
	struct service_log *const log = &owner->log;
	log->compacted = companion != NULL ? log->first_offset - MIN(companion->kept.start, log->first_offset) : 0;
	log->counts_twice = companion != NULL;
	log->kept_count = log->kept_size = 0;
	if (companion == NULL || log->compacted == 0)
		return;
	log->kept_count = companion->log.next_offset - companion->log.first_offset;
	log->kept_size = companion->log.stream_end - companion->log.stream_begin;
}

bool kept_link(struct catalog *table)
{
	char name[SERVICE_LOG_NAME_SIZE];
	for (uint32_t i = 0; i < table->count; i++) {
		const struct catalog_row *const row = table->rows[i];
		struct catalog_row *const owner = row->is_companion ? catalog_shown(table, row->kept.owner) : NULL;
		if (!row->is_companion || row->agenda.reader != 0)
			continue;
		if (owner == NULL || owner->companion != 0 || table->level < SERVICE_KEYS_LEVEL)
			return false;
		make_name(name, owner, row->log.id);
		if (strcmp(name, row->log.name) != 0 || row->kept.start > owner->log.first_offset ||
		    row->kept.turn > row->log.next_offset ||
		    (service_log_flags(&row->log) | row->log.retain_bytes | row->log.retain_ns) != 0)
			return false;
		owner->companion = row->log.id;
		kept_show(table, owner);
	}
	return true;
}

/* ---- Entries ---- */

/* The compacted log that a row belongs to: a companion's owner, or else the row itself. */
static struct catalog_row *owner_of(const struct catalog *table, struct catalog_row *row)
{
	return row->is_companion ? catalog_row(table, row->kept.owner) : row;
}

bool kept_fits(const struct catalog *table, const struct control *control)
{
	struct catalog_row *const row = catalog_row(table, control->log);
	if (row == NULL || row->agenda.reader != 0)
		return false;
	if (control->type == CONTROL_COMPANION)
		return !row->is_companion && row->companion == 0 && control->companion >= table->next_id &&
		       catalog_has_room(table, control->companion);
	const struct catalog_row *const companion = kept_companion(table, owner_of(table, row));
	return control->type == CONTROL_PASS && companion != NULL &&
	       (table->lost || (control->offset <= row->log.next_offset && control->position <= row->log.stream_end &&
	                        control->turn <= companion->log.next_offset));
}

int kept_apply(struct catalog *table, const struct control *control)
{
	if (control->type == CONTROL_COMPANION)
		return kept_add(table, control->log, control->companion);
	struct catalog_row *const row = catalog_known(table, control->log);
	struct catalog_row *const owner = owner_of(table, row), *const companion = kept_companion(table, owner);
	companion->kept.turn = MIN(control->turn, companion->log.next_offset);
	companion->kept.forgotten = MAX(companion->kept.forgotten, control->forgotten);
	catalog_take_trim(table, row, control);
	kept_show(table, owner);
	return 0;
}

void kept_trim(struct catalog *table, struct catalog_row *owner, uint64_t offset)
{
	struct catalog_row *const companion = kept_companion(table, owner);
	if (companion != NULL)
		companion->kept.start = MAX(companion->kept.start, MIN(offset, owner->trimmed_offset));
	kept_show(table, owner);
}
