#include "cluster/machine/commits.h"

#include "cluster/machine/catalog.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>

struct commits_row commits_swap(struct commits_row row)
{
	static_assert(sizeof row == CONTROL_COMMIT_SIZE, "no gaps");
	return (struct commits_row){htole32(row.reader), htole32(row.log), htole64(row.offset), htole32(row.flags),
	                            htole32(row.idle_hours)};
}

size_t commits_count(const struct control *control)
{
	return control->value_size / CONTROL_COMMIT_SIZE;
}

struct commits_row commits_row_of(const struct control *control, size_t i)
{
	struct commits_row row;
	memcpy(&row, (const char *)control->value + i * sizeof row, sizeof row);
	return commits_swap(row);
}

bool commits_logs_add(struct commits_logs *logs, uint32_t log)
{
	uint64_t *word = &logs->slots[log % SERVICE_LOG_SLOTS / 64];
	const uint64_t bit = UINT64_C(1) << log % 64, before = *word;
	*word |= bit;
	return (before & bit) == 0;
}

static struct readers_row created_by(const struct control *control, const struct commits_row *row)
{
	struct readers_row fresh = {
		.reader = {.id = row->reader, .log = row->log, .offset = row->offset, .of_group = true}};
	memcpy(fresh.reader.name, control->key, control->key_size);
	return fresh;
}

static bool change_fits(const struct catalog *catalog, const struct commits_row *row)
{
	const struct readers_row *old = readers_row(&catalog->readers, row->reader);
	if (old == NULL)
		return catalog->lost;
	return old->reader.log == row->log && readers_log_reaches(catalog, row->log, row->offset) &&
	       (old->reader.of_group || row->idle_hours == 0);
}

static bool texts_fit(const struct catalog *catalog, const struct control *control)
{
	size_t at = 0;
	for (size_t i = 0; i < commits_count(control); i++) {
		if (!(commits_row_of(control, i).flags & COMMITS_METADATA))
			continue;
		if (at == control->texts_size || strlen(control->texts + at) > SERVICE_METADATA_SIZE_MAX)
			return false;
		at += strlen(control->texts + at) + 1;
	}
	return at == control->texts_size && (at == 0 || catalog->level >= SERVICE_METADATA_LEVEL || catalog->lost);
}

bool commits_fit(const struct catalog *catalog, const struct control *control)
{
	const struct readers *readers = &catalog->readers;
	struct commits_logs logs = {0};
	uint32_t count = readers->count, first_id = 0, last_id = readers->last_id;
	for (size_t i = 0; i < commits_count(control); i++) {
		const struct commits_row row = commits_row_of(control, i);
		const bool creates = row.flags & COMMITS_CREATES;
		if (row.flags > (COMMITS_CREATES | COMMITS_HOLDS | COMMITS_METADATA) || row.idle_hours > UINT16_MAX ||
		    (!creates && !change_fits(catalog, &row)))
			return false;
		if (!creates)
			continue;
		const struct readers_row fresh = created_by(control, &row);
		first_id = first_id == 0 ? row.reader : first_id;
		/* No two of the new readers may need the same slot, or the same name in one log. */
		if (row.reader <= last_id || row.reader - first_id >= SERVICE_READER_SLOTS ||
		    ++count > SERVICE_READERS_MAX || !commits_logs_add(&logs, row.log) ||
		    !readers_can_add(catalog, &fresh.reader))
			return false;
		last_id = row.reader;
	}
	return texts_fit(catalog, control);
}

/* Adds all the new readers, or none. */
static int create(struct catalog *catalog, const struct control *control)
{
	struct readers *readers = &catalog->readers;
	const uint32_t last_id = readers->last_id;
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < commits_count(control); i++) {
		const struct commits_row row = commits_row_of(control, i);
		if (row.flags & COMMITS_CREATES) {
			const struct readers_row fresh = created_by(control, &row);
			rc = readers_add(catalog, &fresh);
		}
	}
	for (; rc != 0 && readers->last_id > last_id; readers->last_id--)
		if (readers_row(readers, readers->last_id) != NULL)
			readers_remove(readers, readers_row(readers, readers->last_id));
	return rc;
}

int commits_apply(struct catalog *catalog, const struct control *control, uint64_t entry)
{
	struct readers *readers = &catalog->readers;
	const char *texts = control->texts;
	int rc = create(catalog, control);
	for (size_t i = 0; rc == 0 && i < commits_count(control); i++) {
		const struct commits_row row = commits_row_of(control, i);
		struct readers_row *to = readers_row(readers, row.reader);
		const char *const metadata = row.flags & COMMITS_METADATA ? texts : NULL;
		if (metadata != NULL)
			texts += strlen(metadata) + 1;
		if (to == NULL)
			continue;
		if (row.offset < to->reader.offset) {
			marks_clear(readers, to);
			agendas_drop(catalog, to, entry);
		}
		marks_advance(readers, to, row.offset);
		readers_set_holder(to, row.flags & COMMITS_HOLDS ? READERS_GROUP : 0);
		to->grant = row.flags & COMMITS_HOLDS ? entry : 0;
		to->idle_hours = to->reader.of_group ? (uint16_t)row.idle_hours : 0;
		/* Leaders respect the limit on all metadata. If one does not, every member drops the excess. */
		if (metadata != NULL && catalog->level >= SERVICE_METADATA_LEVEL &&
		    readers_set_metadata(readers, to, metadata) == -ENOMEM)
			rc = -ENOMEM;
	}
	return rc;
}
