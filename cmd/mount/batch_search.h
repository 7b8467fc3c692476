/* batch_search: finds out whether a log has a spool's batch whose id it does not know. */
#ifndef CLOG_CMD_MOUNT_BATCH_SEARCH_H
#define CLOG_CMD_MOUNT_BATCH_SEARCH_H

#include "fs/stranded.h"

struct clog_error;
struct target;

/* Reads the folder's log from about the batch's first try on, and sets the verdict. Returns CLOG_OK, or another status
 * with a sentence. */
[[nodiscard]] int batch_search(const struct target *target, struct fs_stranded *folder, struct clog_error *err);

#endif
