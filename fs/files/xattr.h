/* xattr: a record's key, headers, producer's time and flags as extended attributes. docs/reference/attributes.md has
 * their names. */
#ifndef CLOG_FS_FILES_XATTR_H
#define CLOG_FS_FILES_XATTR_H

#include "fs/private.h"

/* Whether any record could have an extended attribute of this name. If not, the record need not be read. */
bool xattr_is_possible(const char *name);
/* Answers getxattr(2) from a record's encoded attributes. `size` is that of the caller's buffer. */
void xattr_reply(fuse_req_t req, struct service_bytes attributes, const char *name, size_t size);
/* Answers listxattr(2) with the NUL-terminated names in `own`, followed by those from the record's attributes. */
void xattr_reply_list(fuse_req_t req, struct service_bytes own, struct service_bytes attributes, size_t size);

#endif
