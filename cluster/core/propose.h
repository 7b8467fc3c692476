/* Adds entries to the Raft log, as leader. The machine includes an entry as soon as it is proposed.
 *
 * Proposing returns 0; VERDICT_NOT_LEADER or -ENOSPC, after which nothing has happened; or a fatal error, after which
 * the member cannot go on. A failing member answers and frees all requests at once. So the steps of a decision only
 * return a fatal error, and the outermost caller passes it to propose_check when it needs its request no more. */
#ifndef CLOG_CLUSTER_CORE_PROPOSE_H
#define CLOG_CLUSTER_CORE_PROPOSE_H

#include "log/log.h"

struct cluster;
struct control;

#define PROPOSE_FAILURE "cannot add an entry to the Raft log"

/* ---- Steps ---- */

/* The header of an entry that follows the tail. */
struct log_header propose_header(struct cluster *cluster, enum log_type type, const struct log_tail *tail);
/* Makes the frame of the next entry, with one item or none. The caller drops it. */
int propose_make(struct cluster *cluster, enum log_type type, const void *data, size_t size, struct log_frame **frame);
/* Makes that frame and proposes it. It may use the disk's last reserve. */
int propose_entry(struct cluster *cluster, enum log_type type, const void *data, size_t size);
/* As propose_entry, for a control that fits the machine. */
int propose_control(struct cluster *cluster, const struct control *control);
/* Raises the cluster to the level if it is lower, also on a full disk. With -EPROTONOSUPPORT, *member is too old or
 * away. The first raise may also return as border_find_position. */
int propose_level(struct cluster *cluster, uint32_t level, uint64_t *member);

/* ---- Outcomes ---- */

bool propose_is_fatal(int status);
/* Fails the member if the status is fatal. Returns the status. */
int propose_check(struct cluster *cluster, int status);

/* ---- Entries that no request waits for. These check their outcome, and ask for a turn to write the entry. ---- */

/* Proposes a control that has `size` bytes besides CONTROL_SIZE, if room_admit allows it. */
int propose_own(struct cluster *cluster, const struct control *control, uint32_t size);
/* Whether an entry of records has to wait for a moment. */
bool propose_must_wait(struct cluster *cluster);
/* Closes a frame of records and proposes it. The caller has seen to the room for it, so every error is fatal. */
int propose_records(struct cluster *cluster, struct log_frame *frame);

#endif
