/* raw: serves a request as the kernel sent it, and tells what libfuse hides about the one at hand. */
#ifndef CLOG_FS_CORE_RAW_H
#define CLOG_FS_CORE_RAW_H

#include "fs/private.h"

/* Passes a request to libfuse, and so to operations.c. During the call it is the request at hand. */
void raw_serve(struct fs *fs, const struct fuse_buf *request);
/* For a setattr at hand that came with an open file: libfuse erases that mark in the request. This puts it back, or a
 * copy that is served later would truncate by name. */
void raw_restore_file(struct fs *fs);
/* Tells libfuse that the caller of the request with that number has had a signal. */
void raw_interrupt(struct fs *fs, uint64_t number);

/* The node that a request is about, just after it was served or taken from its wait. Later it may be 0, or the node of
 * another request of the same user. So it suits only messages. */
uint64_t raw_node(fuse_req_t req);
/* Bytes of the request at hand. */
size_t raw_size(const struct fs *fs);
/* The number of the request at hand: never 0, and the same when it is sent again. */
uint64_t raw_number(const struct fs *fs);
/* Whether a process that has since crashed had read the request at hand, so that it may already have taken effect. */
bool raw_is_resent(const struct fs *fs);
/* For the poll at hand: the kernel's number for the open file if somebody waits on it, else 0. Unlike libfuse's handle,
 * the number is valid in the next process, too. */
uint64_t raw_poller(const struct fs *fs);
/* Makes the programs that wait on that file poll again. Returns whether the kernel took the notice. */
bool raw_wake(const struct fs *fs, uint64_t poller);

#endif
