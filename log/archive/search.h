/* Reads from evicted pieces (evict.h). The begin lists the packs that may have the record, the run searches their
 * directories, and the end loads the pack that it has found. A search pins nothing: if its pack is deleted meanwhile,
 * the read ends with -ESTALE. */
#ifndef CLOG_LOG_ARCHIVE_SEARCH_H
#define CLOG_LOG_ARCHIVE_SEARCH_H

#include "log/state.h"

/* Sets read->pack_search, and read->pack to a private stand-in. -ENOMEM. */
int search_begin(const struct archive *archive, struct log_read *read, const struct archive_piece *piece);
/* Fills in the stand-in, and sets read->block. Blocks; any thread. -EBADMSG, -ENOMEM, or the disk's error. */
int search_run(struct log_read *read);
/* Ends the search. Leaves in read->pack the archive's own file, loaded and pinned, or NULL. */
void search_end(struct log *log, struct log_read *read);

#endif
