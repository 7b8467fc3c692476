/* waiting: operators who list the jobs that wait, and wake them. Once the trouble is over they also wake each job that
 * would wait for longer than a life lasts, if workers ask for its reader.
 *
 * A listing has the jobs that wait, in order, with their attempts, causes, times and reasons. A wake that has succeeded
 * is committed. */
#ifndef CLOG_TESTS_SIM_QUEUE_WAITING_H
#define CLOG_TESTS_SIM_QUEUE_WAITING_H

#include <stdint.h>

struct node;
struct sim;

void waiting_start(struct sim *sim);
/* That leader carries out a wake of a record, or of SERVICE_WAKE_ALL. */
void waiting_note_wake(struct node *node, uint32_t reader, uint64_t offset);

#endif
