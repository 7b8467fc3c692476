/* kernel: whether this machine's FUSE, as its administrator has set it up, can carry a mount. */
#ifndef CLOG_FS_MOUNT_KERNEL_H
#define CLOG_FS_MOUNT_KERNEL_H

#include <stdint.h>

struct clog_error;

/* Pages that a request may have, whatever their size. Each buffer of a writev takes at least one, and so does the
 * unaligned beginning of a write. */
#define KERNEL_PIECE_PAGES 256u

/* Whether /dev/fuse can be opened. Errors have a sentence. */
int kernel_check_device(struct clog_error *err);
/* One write is one record only if the kernel passes it on in one piece; an administrator can limit that.
 * -EINVAL with a sentence. */
int kernel_check_limit(struct clog_error *err);
/* Since Linux 6.15 an administrator can have the kernel cut off a mount of which one request waits for too long. A read
 * of follow waits for as long as nothing is appended. Returns how long a request may wait, and warns; 0: no limit. */
uint32_t kernel_patience_ms(void);

#endif
