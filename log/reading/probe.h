/* Finds the file that has a viewed read's record, among files in the order of their records. Each look into a file
 * reads the disk, so the first ones are guesses by interpolation. */
#ifndef CLOG_LOG_READING_PROBE_H
#define CLOG_LOG_READING_PROBE_H

#include "log/views.h"

/* Looks into file i, and gives its records of the read's log. Returns false if it has none, or cannot be read. */
typedef bool (*probe_cb)(struct log_read *read, size_t i, struct log_span *span);

/* Searches `count` files whose records lie within `bounds`, and looks into none twice. Returns true if the last file
 * that it has looked into has the record. Otherwise *place is where that file should have been. */
bool probe_files(struct log_read *read, size_t count, struct log_span bounds, probe_cb cb, size_t *place);

#endif
