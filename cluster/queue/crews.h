/* A reader's *crew* is the workers that consume it. Only the leader knows them. CONTROL_CREWS asks for the crews of
 * a log's readers. The answer's data has a row for each reader whose crew is not all zeros.
 *
 * The same goes for the age of a reader with scheduled jobs, which needs the timetable. If it is known, the reader has
 * a row and a second one with the age. That never happens below SERVICE_AGENDA_LEVEL.
 *
 * A work queue always has a row, and a last one with its outcomes. That has the id 0, so older members ignore it. */
#ifndef CLOG_CLUSTER_QUEUE_CREWS_H
#define CLOG_CLUSTER_QUEUE_CREWS_H

#include "service/readers/activity.h"

struct catalog;
struct cluster;
struct readers_row;

/* A reader's workers and records in flight, as in struct service_activity. */
struct crew {
	int32_t workers, in_flight;
	int64_t age_ms; /* how long the oldest due job has waited; valid only if crews_has_schedule holds */
	int64_t failing_offset; /* as in struct service_activity; other members do not get it */
	struct service_outcomes outcomes;
};
#define CREW_NOT_KNOWN ((struct crew){SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN})
#define CREWS_ROW_SIZE 12u /* bytes: the reader's id, then two counts or an age; little-endian */

/* Whether the reader has jobs that are due later, so that its oldest record's time does not show how far it lags. */
bool crews_has_schedule(const struct catalog *table, const struct readers_row *row);
/* Counts a reader's workers. CREW_NOT_KNOWN unless this member leads, and knows what earlier leaders gave out. */
struct crew crews_count(struct cluster *cluster, uint32_t reader);
/* As leader: answers another member's CONTROL_CREWS with the workers of each reader of a log. */
void crews_answer(struct cluster *cluster, uint64_t origin, uint64_t number, uint32_t log);
/* Decodes one reader's rows at *position, which must be below `size`, and advances it. Returns the id. */
uint32_t crews_decode(const void *rows, size_t size, size_t *position, struct crew *crew);

#endif
