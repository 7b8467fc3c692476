/* Frees disk space, and keeps a member working on a full disk:
 *   reclaim.c   archives live records, and deletes segments       collect.c   reads records into a pack
 *   refill.c    fetches records that the archive lacks            scrub.c     searches the disk for damage (scrub.h)
 *   room.c      decides which entries a full disk accepts
 *
 * **Space.** With many logs, the archive (log/views.h) is what allows segments to be deleted.
 *
 * The rule: **a member has in its archive every live record from before the beginning of its Raft log.** So it archives
 * the live records of its first segment before it deletes that (reclaim.c), and those below a leader's base before it
 * installs that (refill.c). It fetches records that it cannot read from another member, by log and offset, because
 * members archive independently, without any entry.
 *
 * **Compression** uses the same steps. While it is on, packs are compressed, and the first segment is archived
 * once more than RECLAIM_PLAIN_SEGMENTS are sealed and every healthy member has it: one that lacks it would
 * need a snapshot. Records from a compressed block are always compressed again, so no merge or refill makes them grow.
 * Each block holds records of one log, and is verified before its segment is deleted. The work runs at a low priority
 * (cluster/gently.h). A member with a full disk, or more than RECLAIM_WAIT_SEGMENTS, does not wait for the others.
 * Appends, frames and Raft know nothing of compression.
 *
 * Damaged records, here or at the leader, delay neither step for long. The archive then has a hole, which reads as
 * EIO, and the member keeps asking all others for these records until they are trimmed. But records that its own disk
 * fails to read may be intact: their segment stays until they are read, fetched or trimmed. A segment with
 * corrupt records goes after RECLAIM_TRIES attempts to fetch them, with the event records_abandoned.
 *
 * **A full disk** (room.c) still accepts some entries. log/space.h proves that room for commands always returns. This
 * table shows which entries may use which space.
 *
 *   entry                                          may use
 *   records, new logs                              ordinary segments, without a margin at the end of the last one
 *   dead letters, copies of a pass, removed keys   as the row of readers, while a majority has the headroom for them
 *   settings                                       as the next row, but SETTINGS_SIZE at most while the disks stay full
 *   sessions, readers, places, retention's trims   the overflow stores too, without a margin at the end of the last one
 *   levels, other commands, barriers, members      everything
 *
 * So whatever a program can repeat without end leaves room for an operator's trim of every log, also while the overflow
 * stores wait for reclaim. A cluster that has only its default log cannot archive, so there the overflow stores return
 * only with the records before them. They hold over 100,000 commands, and a trim that frees a segment renews them.
 *
 * **Consumers** may be the only ones who can free the disk, so they run at full speed. Only in the last overflow store,
 * which has to last until reclaim has made room for another, are their entries spaced out (room_is_scarce). A dead
 * letter is a *move* if retention waits for nothing but that record: the original goes next, and its space returns.
 * Moves may use most of the reserve. Other dead letters stop much earlier, so that they never keep a move from being
 * made. With segments of the default size, a dead letter may use the 64 MiB that appends leave free and about 16 MiB of
 * the reserve; a move may use all but 40 MiB of the reserve. About 100,000 acknowledgements use up the overflow stores.
 * Reclaim then copies the records into packs, and meanwhile the readers' offsets are saved less often.
 *
 * **Removing keys** may be the only way to free a compacted log. Removals count as moves, since a pass or reclaim may
 * have borrowed the rest of the reserve. But they need not free anything, and must leave room for the next pass.
 * So once a leader has admitted an overflow store of them, they count as other copies.
 *
 * **In a cluster** a command commits only after the records before it. So a leader must not get further ahead than the
 * followers can store. A follower reports a full disk while it still has half a segment, a leader has no more than that
 * uncommitted, and it refuses records when the voters that have room are no majority. Records that were on their way
 * even so go into the overflow stores, once it is clear that they cannot commit without this follower. A full follower
 * that the others can do without falls behind and keeps its reserve. It does not get the trims, so it asks the leader
 * what is trimmed, frees that, and catches up. */
#ifndef CLOG_CLUSTER_STORAGE_STORAGE_H
#define CLOG_CLUSTER_STORAGE_STORAGE_H

#include "base/observe/limit.h"
#include "cluster/machine/catalog.h"
#include "cluster/message.h"

struct cluster;
struct machine;

#define RECLAIM_PACK_SIZE (8u << 20) /* uncompressed bytes in a full pack, but at most an eighth of a segment */
#define RECLAIM_AGAIN_MS 1000u       /* the wait before retrying a failed archiving or an unanswered fetch */
#define RECLAIM_TRIES 5u             /* failed tries to get damaged records, after which they are given up */
#define RECLAIM_PLAIN_SEGMENTS 4U    /* the newest sealed segments, which stay uncompressed */
#define RECLAIM_WAIT_SEGMENTS 16U    /* sealed segments left uncompressed while a member still needs the first */

#define COMMANDS_SIZE 6144u  /* bytes of a full disk reserved for operators' commands, besides a trim of each log */
#define SETTINGS_SIZE 40960u /* bytes of a full disk that records must leave free for changes of settings */
#define ROOM_AHEAD_SIZE_MAX (LOG_SEGMENT_SIZE_DEFAULT / 2) /* uncommitted bytes at which new records must wait */

/* A list of ranges of records, each in one log. */
struct spans {
	struct log_span *all;
	size_t count;
	uint64_t entry; /* the entry of the snapshot from which the ranges were computed; 0: not computed yet */
};

/* Reads records into a pack (a file of the archive) and compresses them, on another thread. While a read is running,
 * that thread owns `pack` and `wanted`. */
struct collector {
	struct log_read read;                   /* must be first: its callbacks cast it to this struct */
	void (*moved)(struct cluster *cluster); /* called on the loop after each read */
	struct spans wanted;
	size_t turn;           /* the index in `wanted` of the range that is being read */
	struct log_pack *pack; /* the pack that is being filled; NULL while the collector is idle */
	size_t pack_size;      /* the uncompressed size at which the pack is full */
	int status;            /* the result of adding the last read's records to the pack */
	bool out;              /* `read` is running on another thread */
	bool missed;           /* some record could not be read */
	bool failed;           /* some records were skipped for a reason other than damage */
	bool unreadable;       /* some read failed with a disk error, so its records may still be intact */
};

struct reclaim {
	uint32_t segment_size;
	uint64_t due_ms;     /* when to check next for disk space to reclaim; 0: no check is needed */
	uint64_t pause_ms;   /* after a failure, nothing is archived before this time */
	uint64_t stuck_ms;   /* after meeting damage, the first segment is not read again before this time */
	uint64_t recall_ms;  /* until this time, another member may ask again for the offsets of a batch */
	uint64_t given_up;   /* damage up to this entry cannot be repaired, so its segments are archived anyway */
	uint64_t adopted;    /* the entry of a snapshot taken from another member, until it is loaded; 0: none */
	uint64_t full_entry; /* the last applied entry when the disk was last seen to be full */
	unsigned vain;       /* tries in a row to archive the first segment that found only damage */
	bool unproven;       /* the last try missed records after a disk error, so they may still be intact */
	struct spans base;   /* each log's records from before the Raft log's first segment */
	struct spans head;   /* each log's records in the first segment */
	struct collector own;
	bool merging;              /* `own` is merging packs, not archiving the first segment */
	const struct log_job *job; /* the running job that writes a pack, or NULL */
};

struct refill {
	bool doubt;  /* the archive may lack live records */
	bool unsure; /* the missing records may have been trimmed by entries that have not arrived yet */
	bool lacks;  /* the last check found that the archive lacks live records */
	bool missed; /* since the last check, a read has failed without identifying a damaged entry */
	struct observe_limit missing_event;
	/* The pending request to another member for archived records. */
	uint64_t number, asked_ms;
	size_t turn;
	void *pack; /* the pack from the answer, until it is written to disk */
	size_t pack_size;
	size_t first_row; /* the first missing range to request, if they do not all fit into one request */
	/* What was requested: the snapshot's entry and the number of records. `asked` is for the pending request, and
	 * `refused` for the last one if it brought no records. */
	struct refill_lack {
		uint64_t entry, records;
	} asked, refused;
	unsigned vain; /* requests on behalf of a waiting snapshot that brought no records */
	/* A snapshot from the leader that waits until the archive has its records. Its type is 0 if none waits. */
	struct message install;
	struct spans wanted;
	uint64_t applied;      /* the last applied entry when `install` arrived */
	struct catalog floors; /* the catalog of the sender of `install`, which shows what is trimmed */
	/* The request from another member that is being answered. */
	struct collector serving;
	uint64_t asker, asker_number;
};

struct storage {
	struct reclaim reclaim;
	struct refill refill;
	bool full;             /* as follower: the disk is full or nearly so, which is reported to the leader */
	size_t full_size;      /* bytes of settings proposed since the disks became too full for records */
	uint64_t copy_entry;   /* the last entry of copied records that this leader admitted to a full disk */
	uint64_t removed_size; /* bytes of key removals admitted since the disks last accepted other records */
	uint64_t removal_ms;   /* until when key removals wait for disk space; 0: they are not waiting */
	uint64_t drained_ms;   /* when a leader that still lacks the reserve for moves hands over; 0: it has it */
};

/* ---- room.c ---- */

/* Whether this member's disk has room for a frame of records of that size, without using its reserves. */
bool room_for_records(const struct cluster *cluster, uint32_t size);
/* As leader: whether records cannot commit, because this member's disk or too many others are full. */
bool room_is_short(const struct cluster *cluster);
/* As leader: whether the disks are full, or this member has less than half a segment left. A disk's last bytes may
 * never be used, since large records do not fit, so followers report a full disk by the same margin. */
bool room_is_filling(const struct cluster *cluster);
/* Whether a frame with these runs only removes keys from compacted logs. */
bool room_is_removal(const struct cluster *cluster, const struct log_frame *frame, const struct log_run *runs,
                     size_t count);
/* As leader: whether the disks are full and no majority has more than its last overflow store left. Entries that
 * consumers repeat, such as acknowledgements, must then be sent less often. */
bool room_is_scarce(const struct cluster *cluster);
/* As leader: whether so many bytes are uncommitted that new records have to wait. */
bool room_is_far_ahead(const struct cluster *cluster);
/* As leader: these return 0 if a control or setting of `size` bytes leaves enough disk space for trims, or -ENOSPC. */
int room_admit(struct cluster *cluster, uint32_t size);
int room_admit_setting(struct cluster *cluster, uint32_t size);
/* As leader: 0 if the disks' reserves can take a copied record; else -ENOSPC, or VERDICT_WAIT for the last copy. */
int room_for_copy(const struct cluster *cluster, bool moves);
/* As leader: admits a frame of copied records, such as a dead letter, as the next entry, even on a full disk. `moves`
 * says that it lets the original be trimmed, so it may use more of the reserves. Returns as room_for_copy. */
int room_admit_copy(struct cluster *cluster, uint32_t size, bool moves);
/* As leader: whether a frame of key removals should wait a moment for room in the disks' reserves. */
bool room_delays_removal(struct cluster *cluster, uint32_t size);
/* As leader: admits a frame of key removals, even on a full disk. Returns as room_for_copy. */
int room_admit_removal(struct cluster *cluster, uint32_t size);
/* Call when ordinary records have found disk space: renews the share of the reserve that key removals may use. */
void room_note_records(struct cluster *cluster);
/* As follower: returns how many of an APPEND's frames fit on the disk, and updates whether to report it as full. */
size_t room_take(struct cluster *cluster, const struct message *append, struct log_frame *const *frames, size_t count);
/* As follower: fills in whether the disk is full, and its reserve, in an answer to the leader. */
void room_report(const struct cluster *cluster, struct message_append_result *result);
/* As follower with a full disk that has fallen behind: asks the leader now and then which records are trimmed. */
void room_look(struct cluster *cluster);

/* ---- collect.c ---- */

/* Fills *spans with each log's range of records in `machine`, the snapshot at `end`. If `before` is not NULL, it leaves
 * out the records in those ranges. -ENOMEM. */
int collect_spans(struct spans *spans, const struct machine *machine, const struct log_tail *end,
                  const struct spans *before);
/* Fills *lacking with the parts of `spans` that are neither trimmed nor in the archive. -ENOMEM. */
int collect_lacking(const struct cluster *cluster, const struct spans *spans, struct spans *lacking);
void collect_free(struct spans *spans);
/* Takes over `wanted`, and starts reading its untrimmed records into a pack, skipping damage. It stops at pack_size
 * uncompressed bytes, which the last read may exceed. It has finished when collector->out is false. */
void collect_start(struct cluster *cluster, struct collector *collector, struct spans *wanted, size_t pack_size,
                   void (*moved)(struct cluster *cluster));
/* Frees the pack and the ranges of a collector that has finished, which makes it idle. */
void collect_finish(struct collector *collector);

/* ---- reclaim.c ---- */

/* Sets the segment size by which disk space is reclaimed; 0 means the default. */
void reclaim_init(struct cluster *cluster, uint32_t segment_size);
size_t reclaim_pack_size(const struct cluster *cluster);
/* Whether a job or read may run at a low priority: it only compresses, that keeps up, and nothing waits for it. */
bool reclaim_has_time(struct cluster *cluster, const struct log_job *job, const struct log_read *read);
/* Schedules a check for disk space to reclaim or archived records to fetch, at most delay_ms from now. */
void reclaim_soon(struct cluster *cluster, uint64_t delay_ms);
/* Gives up repairing the damage up to this entry: its segments will be archived without those records, and deleted. */
void reclaim_give_up(struct cluster *cluster, uint64_t entry);
/* Records that the segment ending at `entry` has got its snapshot from another member; 0 once that has been loaded. */
void reclaim_adopt(struct cluster *cluster, uint64_t entry);
/* Keeps recent entries in the log for one deadline, since a member may ask again for the offsets of its batch. */
void reclaim_keep_recent(struct cluster *cluster);
/* Starts the next step of archiving, merging or fetching records, if one is due. No background job may be running. */
void reclaim_start(struct cluster *cluster);
/* Starts writing an encoded pack to the archive, and takes over `data`. `base` is the snapshot that it is for, or 0. */
void reclaim_write(struct cluster *cluster, void *data, size_t size, uint64_t base);
/* Call when any background job has ended with `status`. `wrote` says that it was the job that writes a pack. */
void reclaim_chore_done(struct cluster *cluster, bool wrote, int status);
/* Frees all that struct storage holds. */
void reclaim_finish(struct cluster *cluster);

/* ---- refill.c ---- */

/* Schedules a check of the archive for missing records, after the applied catalog was rebuilt. */
void refill_loaded(struct cluster *cluster);
/* Schedules a check of the archive for missing records, after a read has failed to find one. */
void refill_suspect(struct cluster *cluster);
/* Schedules a check of the archive for missing records, after the scrub has found a damaged pack. */
void refill_doubt(struct cluster *cluster);
/* Asks another member for the records in `spans` that the archive lacks, unless a request is pending. Returns false if
 * none are missing. */
bool refill_ask(struct cluster *cluster, const struct spans *spans);
/* Asks a member which records are trimmed, so that they can be dropped here; at most once in RECLAIM_AGAIN_MS. */
void refill_ask_trims(struct cluster *cluster, uint64_t member);
/* Starts writing the pack that another member has sent, if one has arrived. Returns whether one had. */
bool refill_write(struct cluster *cluster);
/* Whether a snapshot (`machine`) may be installed now. If not, it is set aside until the archive has its records. */
bool refill_admits(struct cluster *cluster, const struct message *install, const struct machine *machine);
/* Passes the waiting snapshot on (peer_hold) once the archive has its records, or drops it if it is outdated. */
void refill_release(struct cluster *cluster);
/* Decodes the catalog in a MESSAGE_REFILL_RESULT, which the caller finishes. Returns where it ends; 0 if invalid. */
size_t refill_decode_table(const struct message *message, struct catalog *table);
void refill_receive(struct cluster *cluster, const struct message *message);
void refill_finish(struct cluster *cluster);

#endif
