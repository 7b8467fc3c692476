/* move: how removals that are held back (caller/movers.h) bear on other requests. */
#ifndef CLOG_FS_KEYS_MOVE_H
#define CLOG_FS_KEYS_MOVE_H

#include "fs/private.h"
#include "service/text/key_name.h"

#define MOVE_HOLD_MS 1000U /* for which the removal of a key is held back at most; also the pause between two tries */

struct fuse_in_header;
struct key_file;

/* Whether the caller has removed the name, though others may still find it. Its O_EXCL then replaces the key. */
bool move_hides(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);
/* The caller has opened the file. A draft takes the place of the removal of its name. */
void move_opened(struct key_file *file, fuse_req_t req);
/* Whether the call below needs a probe of the caller of that lookup. */
bool move_lookup_asks(const struct fs *fs, const struct fuse_in_header *head);
/* The error of a lookup that cannot show the caller a key, because it is blind or the name has a condition. */
int move_absence(const struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name);

#endif
