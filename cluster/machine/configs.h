/* The configs of Kafka topics (service/topics/configs.h) in the catalog. Each log's row owns its text of configs. */
#ifndef CLOG_CLUSTER_MACHINE_CONFIGS_H
#define CLOG_CLUSTER_MACHINE_CONFIGS_H

#include "service/topics/configs.h"

struct catalog;
struct catalog_row;

/* Whether all configs stay within SERVICE_ALL_CONFIGS_SIZE if the row's are replaced by `size` bytes. */
bool configs_fit(const struct catalog *table, const struct catalog_row *row, size_t size);
/* Replaces a row's configs with a copy of `text`; size 0 removes them. After an error nothing has changed: -EBADMSG if
 * the text is malformed or does not fit, or -ENOMEM. */
int configs_set(struct catalog *table, struct catalog_row *row, const char *text, size_t size);
/* From the configs of a compacted log's topic: how long to keep tombstones, and how long to keep history regardless of
 * the retention. 0 if the topic does not set it; at most INT64_MAX. */
uint64_t configs_tombstone_ns(const struct catalog *table, const struct service_log *log);
uint64_t configs_lag_ns(const struct catalog *table, const struct service_log *log);

#endif
