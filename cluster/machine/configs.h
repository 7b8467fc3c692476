/* Topics' configs (service/topics/configs.h) in the table of logs. A row owns its text. */
#ifndef CLOG_CLUSTER_MACHINE_CONFIGS_H
#define CLOG_CLUSTER_MACHINE_CONFIGS_H

#include "service/topics/configs.h"

struct catalog;
struct catalog_row;

/* Whether SERVICE_ALL_CONFIGS_SIZE allows a row a text of that size in place of its own. */
bool configs_fit(const struct catalog *table, const struct catalog_row *row, size_t size);
/* Gives a row a copy of a text; none if the size is 0. After an error nothing has changed: -EBADMSG (it is malformed,
 * or does not fit), -ENOMEM. */
int configs_set(struct catalog *table, struct catalog_row *row, const char *text, size_t size);
/* For how long the topic of a compacted log asks it to keep tombstones, and history beyond what its retention says.
 * 0: it does not ask. At most INT64_MAX. */
uint64_t configs_tombstone_ns(const struct catalog *table, const struct service_log *log);
uint64_t configs_lag_ns(const struct catalog *table, const struct service_log *log);

#endif
