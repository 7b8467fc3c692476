/* parked: requests that are put aside before they have had any effect, and served later from their start. */
#ifndef CLOG_FS_PARKED_H
#define CLOG_FS_PARKED_H

#include "fs/private.h"

#define PARKED_SIZE_MAX (32U << 20) /* bytes of parked requests */

enum parked_turn {
	PARKED_WAITS,
	PARKED_STARTS_OVER,
	PARKED_GOES_ON, /* it needs no new facts about its caller */
	PARKED_TIMED_OUT,
};

/* It begins a larger struct. */
struct parked {
	struct pending pending;
	/* Asked at each look, also after the caller has died, until it gives another answer than PARKED_WAITS. */
	enum parked_turn (*turn)(const struct parked *parked, uint64_t now_ms);
	/* Private. */
	TAILQ_ENTRY(parked) link;
	void *request; /* as the kernel sent it */
};

/* Whether the request at hand would keep within PARKED_SIZE_MAX. */
bool parked_has_room(const struct fs *fs);
/* Makes a zeroed struct of that size, with a copy of the request at hand. Free it, or start it. NULL: no memory. */
void *parked_create(const struct fs *fs, size_t size);
void parked_start(struct parked *parked, struct fs *fs, fuse_req_t req);
/* Whether the request at hand has been parked. */
bool parked_was(const struct fs *fs);
/* Serves those whose turn it is. Returns whether others still wait. */
bool parked_look(struct fs *fs, uint64_t now_ms);

#endif
