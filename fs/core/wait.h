/* wait: the one way in which the mount waits, with or without a request of the kernel.
 *
 * A wait is a field of its owner's struct. It has the request, a copy of it if one is needed, its share of the memory
 * for such copies, and its deadline. It ends the request when the caller dies, and handles a stop and a hand-over.
 *
 * To wait for the service, call wait_for_service, and answer the request that wait_end returns. For anything else:
 *
 *     wait_begin(&wait, fs, &type);
 *     wait_set_deadline(&wait, ...);    and wait_join, wait_copy or wait_charge, as needed
 *     wait_attach(&wait, req);          last, because it may call aborted()
 *
 * 1. A request belongs to one wait at a time. A NULL from wait_take or wait_end means that it has been answered, and
 *    the functions of reply.c that answer writes, reads and errors accept it.
 * 2. The mount neither stops nor is handed over until all waits have ended, except the open-ended ones.
 * 3. Only wait_attach, waits_drain and waits_save call a callback of a type at once.
 *
 * A killed caller's wait ends within about a second. The exception is a process that waits inside the kernel, behind
 * another one's write to the same open file or lookup of the same name: it ends when that request does. The same holds
 * for a close(2) of `lines` during a reload.
 *
 * May use: caller/, and mount/keep.c and mount/handshake.c. */
#ifndef CLOG_FS_CORE_WAIT_H
#define CLOG_FS_CORE_WAIT_H

#include "fs/core/timer.h"
#include "fs/pools.h"

#include <sys/queue.h>
#include <sys/types.h>

#define WAIT_WRITES_MAX (16U << 10)      /* deferred writes */
#define WAIT_WRITES_SIZE_MAX (32U << 20) /* bytes of their data */
#define WAIT_OUTAGE_FACTOR 8U            /* on those bytes, with several users or a long --append-timeout */
/* Bytes of parked requests, which wait for a late commit (late.h) or a restart. Beyond that, a write of more than
 * LATE_SMALL_SIZE goes ahead of the commit, and after a restart a request fails with EAGAIN. */
#define WAIT_PARKED_SIZE_MAX (32U << 20)
/* Bytes of one user's inquiries. All users together have twice that for names, and again for facts. */
#define WAIT_INQUIRIES_SIZE_MAX (8U << 20)

struct fs;
struct fuse_buf;
struct fuse_req;
struct wait;

enum wait_ending {
	/* A stop or a hand-over waits for it. */
	WAIT_FINISHES,
	/* The same, but its deadline also comes early when the stop or hand-over begins. due() must check the time. */
	WAIT_HURRIES,
	/* It may last for ever, as a read of `follow` does, and its request is the one at hand. Any signal ends it,
	 * a stop refuses it, and after a hand-over the next process serves it from the start. */
	WAIT_IS_OPEN_ENDED,
};

struct wait_type {
	enum wait_ending ending;
	/* The answer at the deadline if there is no due(); and that of an open-ended wait before the kernel's own
	 * timeout for requests would end the mount. */
	int timeout_error;
	/* The deadline has come. May be NULL. */
	void (*due)(struct wait *wait);
	/* The request is gone: it got an error because of a signal, a timeout or a stop, or the next process has it. An
	 * open-ended wait has ended with it; any other lasts until wait_end. NULL: nothing to do. */
	void (*aborted)(struct wait *wait);
};

TAILQ_HEAD(wait_queue, wait);

struct wait {
	/* The owner sets these before the wait begins. */
	bool closes;     /* the request is a close(2), which may be part of its caller's exit */
	bool any_signal; /* any signal ends the request, not only a fatal one */
	/* The owner may read these. */
	struct fs *fs;
	struct fuse_req *req; /* NULL while none is attached */
	char *copy;           /* the request as the kernel sent it; NULL without wait_copy, and once it is aborted */
	uint64_t since_ms;    /* when the wait began, by the loop's clock */
	TAILQ_ENTRY(wait) in_queue;
	/* Private. */
	const struct wait_type *type; /* NULL once the wait has ended */
	TAILQ_ENTRY(wait) in_all;
	struct wait_queue *queue;
	struct timer timer;
	struct pools_charge charge; /* for the copy */
	uint64_t node;              /* that the request is about */
	uint32_t opcode;
	uint64_t check_ms; /* when to check next whether the caller is dying */
	bool is_signalled;
	bool is_probed; /* inquiry_renew was called for the caller */
};

/* All waits of a mount. Private. */
struct waits {
	struct wait_queue all; /* oldest first */
	struct wait *next;     /* in the walk over all that is under way */
	uint32_t finishing;    /* waits that are not open-ended */
	const void *unparked;  /* the copy from wait_park that is being replayed */
	struct timer watch;   /* checks for dying callers */
	uint32_t watched;     /* requests that the last check has covered */
	struct timer idle;    /* calls on_idle */
	void (*on_idle)(struct fs *fs);
};

/* ---- One wait ---- */

/* Begins a wait without a request. The struct stays in place until the wait has ended. */
void wait_begin(struct wait *wait, struct fs *fs, const struct wait_type *type);
/* Gives it the request, which may be NULL. Aborts that at once if its caller has had a signal that ends it. */
void wait_attach(struct wait *wait, struct fuse_req *req);
/* Both calls, for a wait that has no callbacks. */
void wait_for_service(struct wait *wait, struct fs *fs, struct fuse_req *req);
/* Sets the deadline, by the loop's clock: 0 is the loop's next turn, and TIMER_NEVER none. */
void wait_set_deadline(struct wait *wait, uint64_t deadline_ms);
/* Append the wait to a queue of its owner's, and take it out. It also leaves when it ends. */
void wait_join(struct wait *wait, struct wait_queue *queue);
void wait_leave(struct wait *wait);
/* Makes its request the current one (explain.h), so that a line written before wait_take counts as its reason. */
void wait_focus(struct wait *wait);
/* Returns the request to answer, and lets the wait go on without it. */
struct fuse_req *wait_take(struct wait *wait);
/* The same, but ends the wait. It may have ended already. */
struct fuse_req *wait_end(struct wait *wait);

/* ---- Copies of requests ---- */

/* Charges the wait to a pool, whether or not there is room. Replaces an earlier charge. */
void wait_charge(struct wait *wait, enum pools_kind kind, uid_t user, size_t size);
/* Copies a request as the kernel sent it. -ENOMEM. */
int wait_copy(struct wait *wait, const void *request);
/* As wait_attach, but also copies the request at hand and charges POOLS_PARKED_BYTES. Aborts it without memory. */
void wait_park(struct wait *wait, struct fuse_req *req);
/* Ends the wait, and passes its copy to serve() as if the kernel had just sent it. Without a copy it only ends. req is
 * what wait_take has returned. */
void wait_replay(struct wait *wait, struct fuse_req *req, void (*serve)(struct fs *fs, const struct fuse_buf *request));
/* Whether the request at hand is being replayed after wait_park. */
bool wait_was_parked(const struct fs *fs);

/* ---- For mount/ ---- */

void waits_init(struct fs *fs);
/* Whether rule 2 lets the mount end. */
bool waits_are_idle(const struct fs *fs);
/* A stop or a hand-over begins. on_idle is called in a later turn of the loop in which the waits are idle. */
void waits_hurry(struct fs *fs, void (*on_idle)(struct fs *fs));
/* Refuses the open-ended waits. */
void waits_drain(struct fs *fs);
/* Once the waits are idle: adds the open-ended ones to the keep, and aborts them without an answer. */
int waits_save(struct fs *fs);
/* Passes the requests that the previous process has saved to serve(). */
void waits_load(struct fs *fs, void (*serve)(struct fs *fs, const struct fuse_buf *request));

#endif
