/* Finds a work queue that hands out no new records because it has reached a limit, for the member's health. It uses
 * only the replicated catalog, so all members report the same. */
#ifndef CLOG_CLUSTER_MEMBERS_STOPPAGE_H
#define CLOG_CLUSTER_MEMBERS_STOPPAGE_H

#include "cluster/machine/catalog.h"

/* Writes a sentence about the stopped queue with the most waiting jobs, or an empty text if no queue is stopped. */
void stoppage_describe(const struct catalog *table, char text[SERVICE_HEALTH_SIZE]);

#endif
