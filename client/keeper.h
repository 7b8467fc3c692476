/* keeper: calls that block, over a loop that must also run between them, so that leases are renewed however long the
 * caller works. The loop belongs to whoever has the lock: a call, or between calls the keeper's thread. */
#ifndef CLOG_CLIENT_KEEPER_H
#define CLOG_CLIENT_KEEPER_H

#include <stdbool.h>

struct keeper;
struct uv_loop_s;

/* NULL without memory. */
struct keeper *keeper_create(struct uv_loop_s *loop);
/* Frees it once the loop has run again. The thread must not be running. */
void keeper_destroy(struct keeper *keeper);
/* Starts the thread, with all signals blocked. -EAGAIN. */
int keeper_start(struct keeper *keeper);
/* Ends it: the loop is the caller's again. */
void keeper_stop(struct keeper *keeper);

/* Begins a call that does no I/O. */
void keeper_lock(struct keeper *keeper);
/* Begins any other call, and runs the loop if it has not run lately. */
void keeper_enter(struct keeper *keeper);
/* Waits for news. False once the call has waited for timeout_ms, which is for ever if it is negative. */
bool keeper_await(struct keeper *keeper, int timeout_ms);
/* Runs the loop without waiting, which sends what the call has queued. */
void keeper_flush(struct keeper *keeper);
/* Ends a call, and returns the status. */
int keeper_leave(struct keeper *keeper, int status);
/* A callback for news, with the keeper as its argument: keeper_await returns. */
void keeper_wake(void *keeper);

#endif
