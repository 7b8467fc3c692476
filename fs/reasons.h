/* reasons: the usual cause of each error of the mount, and the user's next step, by operation and kind of file. */
#ifndef CLOG_FS_REASONS_H
#define CLOG_FS_REASONS_H

#include "fs/node.h"

/* Compacting a log that is in use would make its writers fail, so the advice is a new one. */
#define REASONS_NEW_LOG "for keys, create a log with mkdir, and write yes to its 'compact' before you store them"

#define REASONS_RIGHTS "'acl' grants rights for each log, within the mount's --allow-other, --mode and --owner"

enum reason_weight {
	REASON_REFUSAL,
	REASON_MISS, /* correct programs meet it too, such as a name that does not exist (refusals_miss) */
	REASON_NONE, /* no refusal: a signal, "no data yet", or a cue for the kernel or a library to take another way */
};

struct reason {
	const char *cause;
	const char *advice; /* may be NULL */
	enum reason_weight weight;
};

/* Returns a reason for any negative errno. `opcode` is FUSE's, or 0. `kind` is that of the file, or of its folder if
 * the request is about a name that is not fixed; it may be NODE_NONE. The texts are static. */
struct reason reasons_find(uint32_t opcode, enum node_kind kind, int error);

#endif
