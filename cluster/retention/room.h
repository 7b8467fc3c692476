/* Which entries a full disk still takes. log/space.h tells why there is always room for commands again; this is who gets it.
 *
 *   entry                                          may use
 *   records, new logs, new readers                 ordinary segments, without a margin at the end of the last one
 *   settings                                       as the next row, but SETTINGS_SIZE at most while the disks stay full
 *   sessions, readers' places, retention's trims   the overflow stores too, without a margin at the end of the last one
 *   other commands, barriers, configurations       everything
 *
 * So whatever a program can repeat without end leaves room for an operator's trim of every log, also while the overflow stores
 * wait for reclaim. A cluster that has only its default log cannot archive, so there the overflow stores return only with the
 * records before them. They hold over 100,000 commands, and a trim that frees a segment renews them.
 *
 * **In a cluster** a command commits only after the records before it. So a leader must not get further ahead than the followers
 * can store. A follower reports a full disk while it still has half a segment, a leader has no more than that uncommitted, and it
 * refuses records when the voters that have room are no majority. Records that were on their way even so go into the overflow stores, once it is clear that they cannot
 * commit without this follower. A full follower that the others can do without falls behind and keeps its reserve. It does not get
 * the trims, so it asks the leader what is trimmed, frees that, and catches up. */
#ifndef CLOG_CLUSTER_RETENTION_ROOM_H
#define CLOG_CLUSTER_RETENTION_ROOM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cluster;
struct log_frame;
struct message;

#define COMMANDS_SIZE 6144u  /* bytes that the other rows leave to the last one, besides a trim for each log */
#define SETTINGS_SIZE 40960u /* and records leave these to settings */
#define ROOM_AHEAD_SIZE_MAX (LOG_SEGMENT_SIZE_DEFAULT / 2) /* uncommitted bytes, from which on records wait */

/* Whether this member's disk takes a frame of records of that size. */
bool room_for_records(const struct cluster *cluster, uint32_t size);
/* As leader: whether this member, or so many others that records cannot commit, have no room for records. */
bool room_is_short(const struct cluster *cluster);
/* As leader: whether records have to wait until earlier ones are committed. */
bool room_is_far_ahead(const struct cluster *cluster);
/* As leader: whether a command of the third row, or a setting, of so many bytes may be proposed: 0, or -ENOSPC. */
int room_admit(struct cluster *cluster, uint32_t size);
int room_admit_setting(struct cluster *cluster, uint32_t size);
/* As follower: how many of an APPEND's frames the disk takes. Notes whether to report it full. */
size_t room_take(struct cluster *cluster, const struct message *append, struct log_frame *const *frames, size_t count);
/* As follower without room for the next entry: asks what is trimmed, now and then. */
void room_look(struct cluster *cluster);

#endif
