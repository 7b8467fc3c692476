/* letters: dead letters by the checker's own account, and operators who redrive them.
 *
 * A letter is a copy of its record, with headers that name the reader. A redrive sends it to no other log than the one
 * that it came from, never twice, and only if a run has asked for it. A run that succeeds leaves none in its range. */
#ifndef CLOG_TESTS_SIM_QUEUE_LETTERS_H
#define CLOG_TESTS_SIM_QUEUE_LETTERS_H

#include "tests/sim/check.h"

struct marks_change;

/* Operators begin, in the lives with redrives. Their runs overlap, and end at the first error. */
void letters_start(struct sim *sim);
/* A command about readers is committed, and the checker's machine has it: notes names, and moved trackers. */
void letters_follow(struct sim *sim, const struct control *control);
/* Judges a committed frame that copies a record, in either direction. Gives the copy, all but its place, and returns
 * the log that gets it. */
uint32_t letters_take(struct sim *sim, const struct log_frame *frame, const struct marks_change *aside,
                      struct check_record *copy);
/* The new record, from the one that letters_take has given. */
struct check_record letters_copy_of(const struct check_record *taken);
/* The copy is now the log's last record. It has the original's key, and has changed no value that a user wrote. */
void letters_check_key(struct sim *sim, struct check_log *log, const struct check_record *original);
/* Retention is about to trim a log to the offset. The jobs that wait there are dead letters by now, if they can be. */
void letters_check_expiry(struct sim *sim, uint32_t log, uint64_t offset);
/* Whether a read has given the right attributes for a record. */
bool letters_same_attributes(const struct check *check, const struct check_record *record, struct service_bytes given);

#endif
