/* jobs: what work queues have from SERVICE_JOBS_LEVEL on, each in the lives with its feature. Workers say `release`,
 * `retry`, `fail` and late `ok`s, readers have retry= and delay=, and operators pause them and skip records.
 *
 * The checks: a word that succeeded is committed, no record comes before its pause or delay is over, none comes from a
 * paused reader, and only a record that somebody has asked to skip is skipped. */
#ifndef CLOG_TESTS_SIM_QUEUE_JOBS_H
#define CLOG_TESTS_SIM_QUEUE_JOBS_H

#include "tests/sim/queue/worker.h"

struct control;

#define JOBS_REASON "it is so" /* in every word of a worker */

/* Starts the operator who pauses readers. */
void jobs_start(struct sim *sim);
/* Adds a reader's retry= and delay=, which are the same each time. */
void jobs_add_times(const struct sim *sim, uint32_t reader, struct service_delivery *delivery);
/* A worker does not succeed with its record. Returns whether it has said a word, or an operator skips the record. */
bool jobs_answer(struct worker *worker);
/* A worker's take is over. Returns whether it has said a late `ok`. */
bool jobs_say_late_ok(struct worker *worker);

/* Takes a committed CONTROL_SKIP into the truth. */
void jobs_take_skip(struct sim *sim, const struct control *control);
/* A worker has got a record; a worker hears that its word other than `ok` has succeeded. */
void jobs_check_given(const struct worker *worker);
void jobs_check_word(const struct worker *worker);

#endif
