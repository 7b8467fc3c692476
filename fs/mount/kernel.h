/* kernel: checks that this machine's FUSE device and settings are suitable for a mount. */
#ifndef CLOG_FS_MOUNT_KERNEL_H
#define CLOG_FS_MOUNT_KERNEL_H

#include <stdint.h>

struct clog_error;

/* Pages that a request may have, whatever their size. Each buffer of a writev takes at least one, and so does the
 * unaligned beginning of a write. */
#define KERNEL_PIECE_PAGES 256u

/* Checks that /dev/fuse can be opened. A failure also fills in *err. */
int kernel_check_device(struct clog_error *err);
/* Checks that the sysctl max_pages_limit lets the kernel pass the largest record in one write request, since each
 * request becomes one record. Otherwise returns -EINVAL, and fills in *err. */
int kernel_check_limit(struct clog_error *err);
/* Since Linux 6.15, a sysctl can make the kernel abort a mount when one request waits too long, as a read of `follow`
 * may. If it is set, warns and returns how long we may let a request wait. Returns 0 if there is no limit. */
uint32_t kernel_patience_ms(void);

#endif
