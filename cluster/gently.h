/* Runs work at a low priority, so that it does not delay the threads that appends wait for. */
#ifndef CLOG_CLUSTER_GENTLY_H
#define CLOG_CLUSTER_GENTLY_H

/* Not the lowest priority: background work may hold malloc's lock, so it must also get to run on a busy machine. */
#define GENTLY_NICENESS 15

/* Calls run(arg) at a low priority, and waits for it. An unprivileged thread cannot regain its priority, so one thread
 * does all such work. If that thread cannot be started or deprioritised, the work runs at normal priority. */
void gently_run(void (*run)(void *arg), void *arg);

#endif
