/* Pages that the disk cannot read: bad sectors, and any changed bit on a filesystem with checksums.
 *
 * All reads of the log's files come through here. Such a page reads as zeros, so the checksums find it like any other
 * damage, and the pages around it are not affected.
 *
 * But the disk may read it again later, so damage that was found in such zeros proves nothing. Code that would delete
 * or replace something because of it compares pages_missed() before and after its reads.
 *
 * A write to a part of such a page fails too, because the kernel first reads the rest. Only a write of the whole page
 * makes it usable again. So all writes into existing bytes come through here as well. */
#ifndef CLOG_LOG_PAGES_H
#define CLOG_LOG_PAGES_H

#include "log/disk.h"

#define PAGES_SIZE 4096u /* bytes of a page */

/* Counts the pages that have read as zeros on this thread. */
uint64_t pages_missed(void);
/* From now on this thread's calls wait for such pages, for so long in all. It begins with 0. */
void pages_set_patience(unsigned ms);

/* As the disk's read, but a page that fails with EIO twice, in a file whose size the disk can still tell, gives zeros.
 * Without `wait` such a page is -EAGAIN, like any that is not cached. */
ssize_t pages_read(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait);
/* Returns whether any of these bytes are in such a page, or the disk's error. Blocks. */
int pages_unreadable(struct log_disk *disk, int handle, size_t size, uint64_t position);
/* As the disk's write. If that fails because its first or last page cannot be read, the rest of that page becomes
 * zeros, which may extend the file. No other failure is tried again. */
int pages_write(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position);

#endif
