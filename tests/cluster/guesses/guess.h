/* guess: damages single entries in a member's first store, and checks what the cluster then does. */
#ifndef CLOG_TESTS_CLUSTER_GUESSES_GUESS_H
#define CLOG_TESTS_CLUSTER_GUESSES_GUESS_H

#include "log/segment/store.h"
#include "tests/cluster/harm.h"

#define STORE MEMBER_DATA "/log/00000000000000000001.store"
#define BODY FRAME_HEADER_SIZE /* the first byte after a frame's header */

struct memory_disk *guess_disk(size_t at);
/* The member's last durable entry. */
uint64_t guess_last(size_t at);
/* The position of an entry's frame. */
long guess_place(size_t at, uint64_t entry);
/* Flips a bit at this distance from the frame's beginning. */
void guess_flip(size_t at, uint64_t entry, long distance);
void guess_flip_text(size_t at, const char *text);

/* Lets time pass, in which neither member leads. */
void guess_expect_no_leader(size_t one, size_t other);
void guess_expect_health(size_t at, const char *name, const char *words);
/* Lets time pass. Then all members have that record, and neither damage nor probation. */
void guess_expect_all_whole(uint64_t offset, const char *text);

#endif
