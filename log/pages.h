/* Pages that the disk cannot read: bad sectors, and any changed bit on a filesystem with checksums.
 *
 * All reads of the log's files go through these functions. An unreadable page reads as zeros, so the checksums find it
 * like any other damage, and the pages around it are not affected. Mapping the files would read 1.6 to 1.9 times as
 * fast, but an unreadable page would then raise a signal, and an uncached one would block the loop.
 *
 * The page may become readable again, so damage found in those zeros does not prove a loss. Code that would delete or
 * replace something because of damage compares pages_missed() before and after its reads.
 *
 * A write to a part of such a page fails too, because the kernel first reads the rest. Only a write of the whole page
 * makes it usable again. So all writes into existing bytes go through these functions too. */
#ifndef CLOG_LOG_PAGES_H
#define CLOG_LOG_PAGES_H

#include "log/disk.h"

#define PAGES_SIZE 4096u /* bytes */

/* Returns how many unreadable pages this thread's reads have replaced with zeros. */
uint64_t pages_missed(void);
/* Sets the total time that this thread's later calls may spend retrying unreadable pages. The default is 0. */
void pages_set_patience(unsigned ms);

/* As the disk's read, but gives zeros for a page that fails twice with EIO, provided the disk can still report the
 * file's size. Without `wait`, an unreadable page gives -EAGAIN, like any page that is not cached. */
ssize_t pages_read(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait);
/* Returns 1 if any of the bytes lie in an unreadable page, 0 if none do, or the disk's error. Blocks. */
int pages_unreadable(struct log_disk *disk, int handle, size_t size, uint64_t position);
/* As the disk's write. If the write fails because its first or last page is unreadable, it is retried with the rest of
 * that page set to zeros, which may extend the file. No other failure is retried. */
int pages_write(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position);

#endif
