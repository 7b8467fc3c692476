/* viewed: reads of one log among many, from files that may say anything. */
#ifndef CLOG_TESTS_FUZZ_VIEWED_H
#define CLOG_TESTS_FUZZ_VIEWED_H

#include "log/views.h"

/* Reads in every way at an offset and a position, and checks that each answer is consistent. Returns whether all reads
 * by offset succeeded. */
bool viewed_read(struct log *log, uint32_t id, uint64_t offset, uint64_t position);

#endif
