/* transfer: stores or fetches files on threads of their own, so that a store's latency overlaps with other work. A
 * queue gives their results in the order in which they began. */
#ifndef CLOG_CMD_HISTORY_TRANSFER_H
#define CLOG_CMD_HISTORY_TRANSFER_H

#include "base/error/error.h"
#include "cmd/history/life.h"
#include "cmd/history/lineage.h"

#include <pthread.h>

#define TRANSFERS_MAX 4U               /* files in flight */
#define TRANSFERS_SIZE_MAX (36U << 20) /* bytes of those files, unless there is only one */

enum transfer_kind {
	TRANSFER_FETCH, /* gets the file's bytes, unchecked */
	TRANSFER_CHECK, /* gets and checks them, and then drops them */
	TRANSFER_PROVE, /* the same, but also makes sure that the place has them durably, and sets `mark` */
	/* Stores `bytes`, and proves that the file has the records of `head`. -ENOTUNIQ: it has others. */
	TRANSFER_STORE,
	TRANSFER_REPLACE, /* the same, but stores nothing unless the place's file is damaged */
};

struct transfer {
	/* Set by the caller. */
	enum transfer_kind kind;
	const struct life *life;
	struct life_file file;
	struct history_head head;
	struct buffer bytes; /* owned by the transfer */
	/* The result. */
	int status; /* 0, or an errno of history.h */
	struct clog_error error;
	struct lineage_mark mark;
	/* Private. */
	pthread_t thread;
	bool has_thread;
};

/* A queue of transfers. All zeros at first. It must not move while it has any. */
struct transfers {
	size_t count;
	/* Private. */
	struct transfer ring[TRANSFERS_MAX];
	size_t first;
};

/* Does a transfer on this thread, and returns its status. */
int transfer_run(struct transfer *transfer);

/* Whether the queue has room for a file of so many bytes. */
bool transfers_have_room(const struct transfers *transfers, uint64_t size);
/* Begins a copy of the transfer. There must be room for it. */
void transfers_begin(struct transfers *transfers, const struct transfer *transfer);
/* The oldest transfer's file, or NULL. */
const struct life_file *transfers_oldest(const struct transfers *transfers);
/* Waits for the oldest transfer, removes it and returns its status. The caller frees done->bytes. */
int transfers_end(struct transfers *transfers, struct transfer *done);
/* Waits for all transfers, and drops their results. */
void transfers_drop(struct transfers *transfers);

#endif
