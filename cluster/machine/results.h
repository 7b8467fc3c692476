/* results: the outcomes of a session's batches. The machine and dedup.h keep them by the same rules: in an array,
 * lowest sequence first, which drops its lowest result when it is full. */
#ifndef CLOG_CLUSTER_MACHINE_RESULTS_H
#define CLOG_CLUSTER_MACHINE_RESULTS_H

#include "cluster/machine/machine.h"

/* Goes through the session rows of a frame. All zeros is before the first one. */
struct results_walk {
	uint32_t taken;
	struct log_session row;
	uint32_t run, place; /* of the row's first record: in that run, or else in the frame */
	uint64_t offset;     /* of that record */
	bool produced;       /* the row is a producer's; then: */
	struct producers_batch batch;
	bool aligned; /* it has a run of its own */
};
/* Moves to the next row. False after the last one. */
bool results_walk_on(struct results_walk *walk, const struct log_frame *frame);

/* Adds the walk's row, which is in that entry and has valid numbers. The array has room for one more result, or for
 * MACHINE_RESULTS_MAX. False if the row overlaps a result; nothing has changed then. */
bool results_add(struct machine_result *results, uint32_t *count, const struct results_walk *walk, uint64_t entry);
/* The sequence below which results may have been dropped; 0 if the array is not full. */
uint64_t results_floor(const struct machine_result *results, uint32_t count);
/* As machine_find, for a batch of record_count records with valid numbers. Never MACHINE_ENDED. */
enum machine_answer results_find(const struct machine_result *results, uint32_t count, uint64_t sequence,
                                 uint32_t record_count, struct machine_result *result);
/* As machine_previous. */
const struct machine_result *results_previous(const struct machine_result *results, uint32_t count, uint64_t sequence);

#endif
