#include "cluster/members/stoppage.h"

#include <stdio.h>

/* Whether workers use the reader, and its log has records that are neither done nor waiting. */
static bool has_new_records(const struct catalog *table, const struct readers_row *row)
{
	const struct service_reader *const reader = &row->reader;
	return row->holder == READERS_WORKERS && !reader->paused &&
	       reader->offset + reader->handled + reader->waiting < catalog_known(table, reader->log)->log.next_offset;
}

/* Whether a reader that has no agenda (its log of waiting jobs) has hit the limits on tracked acks and failures. */
static bool lacks_marks(const struct catalog *table, const struct readers_row *row)
{
	const bool probes = table->readers.shared_marks >= MARKS_WAITING_MAX && row->reader.delivery.in_flight > 1 &&
	                    row->failed_count >= row->reader.delivery.in_flight;
	return probes || !marks_admit(table, row, (struct marks_need){0});
}

/* Returns the limit that keeps new records from a reader's workers, as the end of a sentence; or NULL. A reader without
 * out-of-order acknowledgements, failures or waiting jobs is never stopped. */
static const char *limit_of(const struct catalog *table, const struct readers_row *row, uint64_t all_waiting)
{
	if (row->reader.waiting == 0 && marks_count(row) == 0)
		return NULL;
	if (table->level < SERVICE_AGENDA_LEVEL)
		return lacks_marks(table, row)
		               ? "there are too many waiting jobs; run 'clog cluster raise' to allow more"
		               : NULL;
	if (row->reader.waiting > 0 && row->reader.waiting + all_waiting >= SERVICE_WAITING_MAX)
		return "the limit on waiting jobs has been reached";
	if (!marks_admit(table, row, (struct marks_need){.slips = true}))
		return "there is no room to track more finished jobs while older ones are unfinished";
	if (row->agenda == 0 && lacks_marks(table, row))
		return "there is no room to store more waiting jobs; free up disk space or remove unused logs";
	return NULL;
}

void stoppage_describe(const struct catalog *table, char text[SERVICE_HEALTH_SIZE])
{
	const struct readers *const readers = &table->readers;
	const struct service_reader *worst = NULL;
	const char *cause = NULL;
	uint64_t all_waiting = 0;
	for (uint32_t i = 0; i < readers->count; i++)
		all_waiting += readers->rows[i]->reader.waiting;
	for (uint32_t i = 0; i < readers->count; i++) {
		const struct readers_row *const row = readers->rows[i];
		const char *const limit = limit_of(table, row, all_waiting);
		if (limit != NULL && has_new_records(table, row) &&
		    (worst == NULL || row->reader.waiting > worst->waiting)) {
			worst = &row->reader;
			cause = limit;
		}
	}
	text[0] = '\0';
	if (worst != NULL)
		snprintf(text, SERVICE_HEALTH_SIZE,
		         "reader '%.128s' of log '%.128s' is not delivering new jobs until earlier ones finish: %s",
		         worst->name, catalog_known(table, worst->log)->log.name, cause);
}
