/* xattr: a record's key, headers, producer's time and flags as extended attributes.
 * docs/reference/attributes.md has their names. */
#ifndef CLOG_FS_FILES_XATTR_H
#define CLOG_FS_FILES_XATTR_H

#include "fs/private.h"

/* Whether some record may have an extended attribute of this name. Other names need no read. */
bool xattr_is_possible(const char *name);
/* Answers getxattr(2) from encoded attributes. size: the caller's room. */
void xattr_reply(fuse_req_t req, struct service_bytes attributes, const char *name, size_t size);
/* Answers listxattr(2) with the file's own names, each with its NUL, and then those of the attributes. */
void xattr_reply_list(fuse_req_t req, struct service_bytes own, struct service_bytes attributes, size_t size);

#endif
