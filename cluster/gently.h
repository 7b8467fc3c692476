/* Runs work so that it yields the processor to all that appends wait for. */
#ifndef CLOG_CLUSTER_GENTLY_H
#define CLOG_CLUSTER_GENTLY_H

/* Not the lowest priority: the work may hold the allocator's lock, so it must get its turn on a busy machine, too. */
#define GENTLY_NICENESS 15

/* Calls run(arg), and returns when that has. An unprivileged thread cannot get its priority back, so one thread of
 * the process does all such work. Where the system refuses any of this, it runs as other work does. */
void gently_run(void (*run)(void *arg), void *arg);

#endif
