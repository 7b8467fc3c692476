/* A reader's *crew* is those who work on it, which only the leader's memory knows. CONTROL_CREWS asks for the crews of
 * a log's readers. The answer's data has a row for each reader whose crew is not all zeros.
 *
 * The same goes for the age of a reader with scheduled jobs, which needs the timetable. If it is known, the reader has
 * a row and a second one with the age. That never happens below SERVICE_AGENDA_LEVEL. */
#ifndef CLOG_CLUSTER_QUEUE_CREWS_H
#define CLOG_CLUSTER_QUEUE_CREWS_H

#include "service/readers/activity.h"

struct catalog;
struct cluster;
struct readers_row;

/* As in struct service_activity. */
struct crew {
	int32_t workers, in_flight;
	int64_t age_ms; /* only with crews_has_schedule */
};
#define CREW_NOT_KNOWN ((struct crew){SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN})
#define CREWS_ROW_SIZE 12u /* bytes: the reader's id, and the two counts or the age; little-endian */

/* Whether the reader's oldest record may be one that is not due yet, so that its time says nothing. */
bool crews_has_schedule(const struct catalog *table, const struct readers_row *row);
/* CREW_NOT_KNOWN unless this member leads and has learnt of the takes that earlier leaders served. */
struct crew crews_count(struct cluster *cluster, uint32_t reader);
/* As leader: answers another member's CONTROL_CREWS. */
void crews_answer(struct cluster *cluster, uint64_t origin, uint64_t number, uint32_t log);
/* Decodes the one or two rows at a position below the size, and moves that past them. Returns their reader's id. */
uint32_t crews_decode(const void *rows, size_t size, size_t *position, struct crew *crew);

#endif
