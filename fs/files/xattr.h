/* xattr: a record's key, headers, producer's time and flags as extended attributes.
 *
 *   user.clog.key                      the key
 *   user.clog.producer_time            RFC 3339, in UTC
 *   user.clog.null, user.clog.newline  "true"
 *   user.clog.header.NAME              the first header with that name. NAME is percent-encoded as in HTTP
 *   user.clog.header.NAME;2            the second one, and so on
 *   user.clog.header;N                 the Nth header, counted from 1, if its encoded name exceeds 224 bytes
 *   user.clog.header;N;name            that header's name
 *
 * If a header's value is null, its attribute is empty, and has ";null" after its name. Reading an attribute that the
 * record lacks fails with ENODATA. */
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
