/* private: what the files of base/errand/ share.
 *
 *     errand.c  the queue and the runners, as the loop sees them
 *     server.c  the processes. Only errand_open refers to it, so libclog does not contain its constructor
 *     spawn.c   executes this program again */
#ifndef CLOG_BASE_ERRAND_PRIVATE_H
#define CLOG_BASE_ERRAND_PRIVATE_H

#include "base/errand/errand.h"

/* Precedes a question or an answer on a runner's socket. */
struct errand_head {
	char kind[sizeof((struct errand_kind *)0)->name]; /* of a question */
	int32_t status;                                   /* of an answer */
	uint32_t size;
};

/* Finds a kind of errand by its name. NULL if this program has no such kind. */
const struct errand_kind *errand_find(const char *name);
/* Initialises the queue. hire(socket) must start a helper process on a copy of the socket: 0 or a negative errno. */
void errand_begin(struct uv_loop_s *loop, int (*hire)(int socket));
void errand_end(void);

#endif
