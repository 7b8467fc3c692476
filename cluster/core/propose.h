/* Adds entries to the Raft log, as leader. The state machine includes an entry as soon as it is proposed.
 *
 * Proposing returns 0; VERDICT_NOT_LEADER or -ENOSPC, after which nothing has happened; or a fatal error. Failing the
 * member answers and frees all requests at once. So inner functions only return a fatal error, and the outermost caller
 * passes it to propose_check once it has finished with its request. */
#ifndef CLOG_CLUSTER_CORE_PROPOSE_H
#define CLOG_CLUSTER_CORE_PROPOSE_H

#include "log/log.h"

struct cluster;
struct control;

#define PROPOSE_FAILURE "cannot add an entry to the Raft log"

/* ---- Steps ---- */

/* The header of an entry that follows the tail. */
struct log_header propose_header(struct cluster *cluster, enum log_type type, const struct log_tail *tail);
/* Makes the frame of the next entry, with `data` as its only item, if any. The caller must unref the frame. */
int propose_make(struct cluster *cluster, enum log_type type, const void *data, size_t size, struct log_frame **frame);
/* Proposes an entry with `data` as its only item, if any. It may use up the disk's last reserve. */
int propose_entry(struct cluster *cluster, enum log_type type, const void *data, size_t size);
/* Encodes a control and proposes it, as propose_entry does. The caller has checked that it is valid now. */
int propose_control(struct cluster *cluster, const struct control *control);
/* Proposes a CONTROL_MOVE_READER for an existing reader. That erases its workers' progress, so a forward move sets the
 * offset instead. Every version then keeps the acknowledgements, waiting jobs and running jobs above it. */
int propose_move(struct cluster *cluster, const struct control *move);
/* Raises the cluster's format level to at least `level`, even on a full disk. With -EPROTONOSUPPORT, *member is too old
 * or unreachable. The first raise may also return what border_find_position does. */
int propose_level(struct cluster *cluster, uint32_t level, uint64_t *member);

/* ---- Outcomes ---- */

bool propose_is_fatal(int status);
/* Fails the member if this result of proposing is a fatal error. Returns the status. */
int propose_check(struct cluster *cluster, int status);

/* ---- Entries that no request waits for. These fail the member on a fatal error, and wake the loop to write. ---- */

/* Proposes a control of CONTROL_SIZE plus `size` bytes. -ENOSPC if it would eat into the disk's reserve for trims. */
int propose_own(struct cluster *cluster, const struct control *control, uint32_t size);
/* Whether new records must wait: for a check of the clock, for earlier ones to commit, or for a repair. */
bool propose_must_wait(struct cluster *cluster);
/* Closes a frame of records and proposes it. The caller has checked the disk space, so every error is fatal. */
int propose_records(struct cluster *cluster, struct log_frame *frame);

#endif
