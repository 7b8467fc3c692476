/* A reader's *crew* is those who work on it, which only the leader's memory knows. CONTROL_CREWS asks for the crews of
 * a log's readers. The answer's data has a row for each reader whose crew is not all zeros. */
#ifndef CLOG_CLUSTER_QUEUE_CREWS_H
#define CLOG_CLUSTER_QUEUE_CREWS_H

#include "service/readers/activity.h"

struct cluster;

/* As in struct service_activity. */
struct crew {
	int32_t workers, in_flight;
};
#define CREW_NOT_KNOWN ((struct crew){SERVICE_NOT_KNOWN, SERVICE_NOT_KNOWN})
#define CREWS_ROW_SIZE 12u /* bytes: the reader's id and those two, little-endian */

/* CREW_NOT_KNOWN unless this member leads and has learnt of the takes that earlier leaders served. */
struct crew crews_count(struct cluster *cluster, uint32_t reader);
/* As leader: answers another member's CONTROL_CREWS. */
void crews_answer(struct cluster *cluster, uint64_t origin, uint64_t number, uint32_t log);
/* Decodes a row, and returns its reader's id. */
uint32_t crews_decode(const void *row, struct crew *crew);

#endif
