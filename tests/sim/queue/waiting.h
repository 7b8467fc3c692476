/* waiting: operators who list the jobs that wait, and wake them. Once the trouble is over they also wake each job that
 * would wait for longer than a life lasts, if workers ask for its reader.
 *
 * A listing has the jobs that wait, in order, with their attempts, causes, times and reasons. A wake that has succeeded
 * is committed. */
#ifndef CLOG_TESTS_SIM_QUEUE_WAITING_H
#define CLOG_TESTS_SIM_QUEUE_WAITING_H

struct sim;

void waiting_start(struct sim *sim);

#endif
