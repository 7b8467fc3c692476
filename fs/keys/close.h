/* close: what close.c has to hear of a draft before its close. */
#ifndef CLOG_FS_KEYS_CLOSE_H
#define CLOG_FS_KEYS_CLOSE_H

#include "fs/private.h"

struct key_file;

/* Evidence for which close completes a draft. A hand-over loses it, and the commit may then be late. */
struct close_hints {
	uint32_t descriptors; /* that the opener had at the open; 0: unknown */
	bool opener_closed;   /* one of its descriptors */
};

/* The caller has opened the file, which has its node. */
void close_opened(struct key_file *file, fuse_req_t req);
void close_wrote(struct key_file *file, pid_t caller);

#endif
