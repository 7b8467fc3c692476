/* keeper: calls that block, over a loop that must also run between them, so that leases are renewed however long the caller works.
 * The loop belongs to whoever has the lock: a call, or between calls the keeper's thread. */
#ifndef CLOG_CLIENT_KEEPER_H
#define CLOG_CLIENT_KEEPER_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

/* The first member of its owner's struct. */
struct keeper {
	uv_loop_t *loop;
	uv_mutex_t lock;
	/* Private. */
	uv_cond_t stop;
	uv_timer_t timer;
	pthread_t thread;
	bool stopping, late;
	uint64_t turned_ms;
};

/* Allocates the owner's struct of so many bytes, all zero behind the keeper. NULL without memory. */
void *keeper_create(uv_loop_t *loop, size_t size);
/* Frees that struct once the loop has run again. The thread must not be running. */
void keeper_destroy(struct keeper *keeper);
/* Starts the thread, with all signals blocked. -EAGAIN. */
int keeper_start(struct keeper *keeper);
/* Ends it: the loop is the caller's again. */
void keeper_stop(struct keeper *keeper);

/* Begins a call: takes the lock, and runs the loop if it has not run lately. */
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
