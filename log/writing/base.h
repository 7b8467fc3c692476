/* The file LOG_BASE: where the log begins, and the lowest offset that it shows. */
#ifndef CLOG_LOG_WRITING_BASE_H
#define CLOG_LOG_WRITING_BASE_H

#include "log/listing.h"

/* Saves it, as log_cell_save does. */
int base_save(struct log_disk *disk, const char *folder, struct log_cell *cell, const struct log_tail *base,
              uint64_t first_offset, uint64_t first_stream, struct clog_error *err);
/* While a log is opened: reads it. A log that was never trimmed may have no such file, and begins at the beginning. If
 * the disk cannot read it, the log begins with its first store, and shows all records there until its user trims them
 * again. Errors as log_cell_load. */
int base_load(struct log *log, struct listing *listing, struct log_tail *base, struct clog_error *err);

#endif
