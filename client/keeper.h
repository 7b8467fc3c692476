/* keeper: supports blocking calls on an event loop that must also run between them, to renew leases however long the
 * caller works. The holder of the lock owns the loop: a call, or between calls the keeper's background thread. */
#ifndef CLOG_CLIENT_KEEPER_H
#define CLOG_CLIENT_KEEPER_H

struct keeper;
struct uv_loop_s;

/* Creates a keeper, which runs the loop in a background thread between blocking calls. NULL if memory runs out. */
struct keeper *keeper_create(struct uv_loop_s *loop);
/* Frees the keeper once the loop has run again. Its thread must not be running. */
void keeper_destroy(struct keeper *keeper);
/* Starts the background thread that runs the loop between calls, with all signals blocked. -EAGAIN. */
int keeper_start(struct keeper *keeper);
/* Stops and joins the background thread. The loop then belongs to the caller again. */
void keeper_stop(struct keeper *keeper);

/* Takes the loop's lock for a call that does no I/O. */
void keeper_lock(struct keeper *keeper);
/* Takes the loop's lock for a call that may wait, and runs the loop if it has not run lately. */
void keeper_enter(struct keeper *keeper);
/* Runs the loop until something happens. False once the call has waited for timeout_ms in all; negative: no limit. */
bool keeper_await(struct keeper *keeper, int timeout_ms);
/* Runs the loop without waiting, which sends what the call has queued. */
void keeper_flush(struct keeper *keeper);
/* Ends a call and releases the loop's lock. Returns `status`, for convenience. */
int keeper_leave(struct keeper *keeper, int status);
/* Makes keeper_await return. Usable as a callback, with the keeper as its argument. */
void keeper_wake(void *keeper);

#endif
