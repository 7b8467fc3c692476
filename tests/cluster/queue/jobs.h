/* jobs: a work queue in the fixture's cluster, and takes from it. */
#ifndef CLOG_TESTS_CLUSTER_QUEUE_JOBS_H
#define CLOG_TESTS_CLUSTER_QUEUE_JOBS_H

#include "tests/cluster/many.h"

#define JOBS_TAKES_MAX (SERVICE_TAKES_MAX + 64)

/* A log, its reader, and a log for dead letters. */
extern uint32_t jobs_log, jobs_reader, jobs_failed;

/* Founds a cluster with so many records. */
void jobs_found(size_t members, unsigned records);
#define JOBS_DELIVER(...)                                                                                              \
	assert_int_equal(MANY(0, DELIVERY, .log = jobs_log, .reader = jobs_reader, .delivery = {__VA_ARGS__}), 0)
/* The reader as a node shows it, no older than the call. */
struct service_reader jobs_seen(size_t at);

/* Starts a take; reader and token may be left 0. It stays in place until the next cluster is founded. Time stands
 * still. */
struct service_take *jobs_start(size_t at, struct service_take asked);
/* The same, and settles. */
struct service_take *jobs_ask(size_t at);
/* Waits until it is in hand, and asserts its record. */
void jobs_expect(struct service_take *take, uint64_t offset, uint32_t attempt);
struct service_take *jobs_take(size_t at, uint64_t offset, uint32_t attempt);
/* Waits until it is over. Returns its status. */
int jobs_outcome(struct service_take *take);
/* Acknowledges and waits. Returns the status. */
int jobs_ok(size_t at, struct service_take *take);
void jobs_end(size_t at, struct service_take *take, enum service_take_end how);
/* Says a word and waits. Returns the take's status. */
int jobs_say(size_t at, struct service_take *take, const char *text);

#define JOBS_SLACK_MS 300 /* in which a leader notices that a pause is over */
/* The take gets the record after that time, and not before. */
void jobs_expect_after(struct service_take *take, uint64_t ms, uint64_t offset, uint32_t attempt);
/* Appends records in few entries, a multiple of 64. */
void jobs_fill(unsigned count);
/* Appends so many records of 1,000 bytes with that due time, in one entry. */
void jobs_append_due(size_t at, const char *due, unsigned count);
/* Kills the only member, starts it again, and waits until it leads. */
void jobs_restart(void);

#endif
