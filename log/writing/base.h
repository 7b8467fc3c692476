/* The cell file LOG_BASE stores where the log begins, and its lowest untrimmed offset. */
#ifndef CLOG_LOG_WRITING_BASE_H
#define CLOG_LOG_WRITING_BASE_H

#include "log/listing.h"

/* Saves the log's base and first offset in the file LOG_BASE, as log_cell_save does. */
int base_save(struct log_disk *disk, const char *folder, struct log_cell *cell, const struct log_tail *base,
              uint64_t first_offset, uint64_t first_stream, struct clog_error *err);
/* Part of log_open: reads the file LOG_BASE. A log that was never trimmed may lack the file, and begins at entry 1. If
 * the disk cannot read the file, the log begins with its first store, and shows all records there until its user trims
 * them again. Errors as log_cell_load. */
int base_load(struct log *log, struct listing *listing, struct log_tail *base, struct clog_error *err);

#endif
