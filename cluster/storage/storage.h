/* Getting disk space back, and working on a full disk:
 *   reclaim.c   archives live records, and deletes segments       collect.c   reads records into a pack
 *   refill.c    fetches records that the archive lacks            scrub.c     searches the disk for damage (scrub.h)
 *   room.c      decides which entries a full disk takes
 *
 * **Space** among many logs comes back through the archive (log/views.h).
 *
 * The rule: **a member has in its archive every live record from before the beginning of its Raft log.** So it archives
 * the live records of its first segment before it deletes that (reclaim.c), and those below a leader's base before it
 * installs that (refill.c). Records that it cannot read itself it asks another member for, by log and offset: members
 * archive independently, and no entry tells of it.
 *
 * **Compression** uses the same steps. While the switch is on, packs are compressed, and the first segment is archived
 * once more than RECLAIM_PLAIN_SEGMENTS are sealed and every member that makes progress has it: these would otherwise
 * need an install. Records from a compressed block are always compressed again, so no merge or refill makes them grow.
 *
 * Damaged records, here or at the leader, hold up neither step for long. The archive then has a hole, which reads as
 * EIO, and the member keeps asking all others for these records until they are trimmed. But records that its own disk
 * fails to read may be whole: their segment stays until they are read, fetched or trimmed.
 *
 * **A full disk** (room.c) still takes some entries. log/space.h tells why there is always room for commands again;
 * this is who gets it.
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
 * made.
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

#define RECLAIM_PACK_SIZE (8u << 20) /* plain bytes of a full pack, or an eighth of a segment if that is less */
#define RECLAIM_AGAIN_MS 1000u       /* after a failure, or without an answer */
#define RECLAIM_TRIES 5u             /* in vain, after which a member goes on without the records */
#define RECLAIM_PLAIN_SEGMENTS 4U    /* sealed ones that compression leaves alone */
#define RECLAIM_WAIT_SEGMENTS 16U    /* and while another member still needs the first one */

#define COMMANDS_SIZE 6144u  /* bytes that the other rows leave to the last one, besides a trim for each log */
#define SETTINGS_SIZE 40960u /* and records leave these to settings */
#define ROOM_AHEAD_SIZE_MAX (LOG_SEGMENT_SIZE_DEFAULT / 2) /* uncommitted bytes, from which on records wait */

/* Stretches of logs. */
struct spans {
	struct log_span *all;
	size_t count;
	uint64_t entry; /* of the state that they were made from; 0: they were not made yet */
};

/* Reads records into a pack and compresses them, off the loop's thread. While the read is out, its thread owns the
 * pack and the spans. */
struct collector {
	struct log_read read;                   /* first: its callback finds the collector by it */
	void (*moved)(struct cluster *cluster); /* is called after each read */
	struct spans wanted;
	size_t turn;
	struct log_pack *pack; /* NULL while it is idle */
	size_t pack_size;      /* plain bytes at which it is full */
	int status;            /* of adding the last read's records to it */
	bool out;              /* the read is */
	bool missed;           /* some record could not be read */
	bool failed;           /* for another reason than damage */
	bool unreadable;       /* the disk has failed to read it */
};

struct reclaim {
	uint32_t segment_size;
	uint64_t due_ms;   /* when to look; 0: there is no reason */
	uint64_t pause_ms; /* nothing is archived before, for a pack could not be written */
	uint64_t stuck_ms; /* the first segment is not read again before, for it is damaged */
	uint64_t recall_ms; /* until then another member may ask again for the offsets of a batch with several runs */
	uint64_t given_up;  /* damage up to this entry cannot be mended: another member has deleted those frames */
	uint64_t adopted;   /* the entry of a state from that member, until the machine is made of it; 0: none */
	uint64_t full_entry; /* the last one that was applied while the disk was full */
	unsigned vain;      /* tries to archive the first segment that found only damage */
	bool unproven;      /* the last one has missed records that may be whole */
	struct spans base; /* the records from before the Raft log */
	struct spans head; /* and those of its first segment */
	struct collector own;
	bool merging;              /* it reads packs, not that segment */
	const struct log_job *job; /* that writes a pack */
};

struct refill {
	bool doubt;  /* the archive may lack live records */
	bool unsure; /* and those may have been trimmed by entries that are not here yet */
	bool lacks;  /* it does, as of the last look */
	bool missed; /* a read has failed since the last look, and knew no entry */
	struct observe_limit missing_event;
	/* The question that is out. */
	uint64_t number, asked_ms;
	size_t turn;
	void *pack; /* its answer, until it is written */
	size_t pack_size;
	size_t first_row; /* of the stretches that it lacks, where they do not fit into one question */
	/* What the question was about, as the base and the count of records; and the same of the last one that brought
	 * none. */
	struct refill_lack {
		uint64_t entry, records;
	} asked, refused;
	unsigned vain; /* questions for an INSTALL that brought no record */
	/* An INSTALL that waits for its records; type 0: none. */
	struct message install;
	struct spans wanted;
	uint64_t applied;    /* the entry that was when it came */
	struct catalog floors; /* of its sender, once that has answered */
	/* Another member's question. */
	struct collector serving;
	uint64_t asker, asker_number;
};

struct storage {
	struct reclaim reclaim;
	struct refill refill;
	bool full;        /* there was no room for an entry of the leader's */
	size_t full_size; /* bytes of settings proposed while there is no room for records */
	uint64_t copy_entry; /* the last dead letter that this member has proposed while there was none */
	uint64_t removed_size; /* bytes of removals since the disks last took other records */
	uint64_t removal_ms;   /* until when removals wait for headroom; 0: the last one found it */
};

/* ---- room.c ---- */

/* Whether this member's disk takes a frame of records of that size. */
bool room_for_records(const struct cluster *cluster, uint32_t size);
/* As leader: whether this member, or so many others that records cannot commit, have no room for records. */
bool room_is_short(const struct cluster *cluster);
/* The same, or nearly. A disk's last bytes may never be taken, since large records no longer fit. So this is the
 * measure by which a follower reports a full disk. */
bool room_is_filling(const struct cluster *cluster);
/* Whether a frame with these runs only removes keys from compacted logs. */
bool room_is_removal(const struct cluster *cluster, const struct log_frame *frame, const struct log_run *runs,
                     size_t count);
/* As leader: whether they are also down to their last overflow store. Entries that consumers repeat must then be spaced
 * out. */
bool room_is_scarce(const struct cluster *cluster);
/* As leader: whether records have to wait until earlier ones are committed. */
bool room_is_far_ahead(const struct cluster *cluster);
/* As leader: whether a command of the readers' row, or a setting, of so many bytes may be proposed: 0, or -ENOSPC. */
int room_admit(struct cluster *cluster, uint32_t size);
int room_admit_setting(struct cluster *cluster, uint32_t size);
/* As leader: whether the reserves can take a dead letter: 0, -ENOSPC, or VERDICT_WAIT until the last is applied. */
int room_for_copy(const struct cluster *cluster, bool moves);
/* As leader: whether a dead letter's frame of that size may be the next entry, in a segment or in the reserves. Returns
 * the same. */
int room_admit_copy(struct cluster *cluster, uint32_t size, bool moves);
/* Whether a frame of removals should wait for a moment; and admits it to a full disk: 0, or as room_admit_copy. */
bool room_delays_removal(struct cluster *cluster, uint32_t size);
int room_admit_removal(struct cluster *cluster, uint32_t size);
/* Ordinary records have found room, so removals get their share of the reserve anew. */
void room_note_records(struct cluster *cluster);
/* As follower: how many of an APPEND's frames the disk takes. Notes whether to report it full. */
size_t room_take(struct cluster *cluster, const struct message *append, struct log_frame *const *frames, size_t count);
/* As follower: tells the leader of its disk. */
void room_report(const struct cluster *cluster, struct message_append_result *result);
/* As follower without room for the next entry: asks what is trimmed, now and then. */
void room_look(struct cluster *cluster);

/* ---- collect.c ---- */

/* Makes a span for each log of a machine that stands at that end: its records after those of an earlier machine (NULL
 * allowed). -ENOMEM. */
int collect_spans(struct spans *spans, const struct machine *machine, const struct log_tail *end,
                  const struct spans *before);
/* Gives the stretches of the spans that are alive and that the archive lacks. -ENOMEM. */
int collect_lacking(const struct cluster *cluster, const struct spans *spans, struct spans *lacking);
void collect_free(struct spans *spans);
/* Takes the spans, and begins to read their live records, passing over damage, until the pack has `pack_size` plain
 * bytes; its last read may add more. It is done when the read is not out. */
void collect_start(struct cluster *cluster, struct collector *collector, struct spans *wanted, size_t pack_size,
                   void (*moved)(struct cluster *cluster));
/* Makes one that is done idle. */
void collect_finish(struct collector *collector);

/* ---- reclaim.c ---- */

/* segment_size: 0 means the default. */
void reclaim_init(struct cluster *cluster, uint32_t segment_size);
size_t reclaim_pack_size(const struct cluster *cluster);
/* Whether a job or a read is for compression, which keeps up with the appends, and for which nothing waits. */
bool reclaim_has_time(struct cluster *cluster, const struct log_job *job, const struct log_read *read);
/* There may be something to do, at the latest after so long. */
void reclaim_soon(struct cluster *cluster, uint64_t delay_ms);
/* Damage up to this entry cannot be mended, so its segment is archived and deleted. */
void reclaim_give_up(struct cluster *cluster, uint64_t entry);
/* The segment that ends at this entry has another member's state; 0: the machine is made of it now. */
void reclaim_adopt(struct cluster *cluster, uint64_t entry);
/* A member may ask again for the offsets of a batch: recent entries stay until its deadline. */
void reclaim_keep_recent(struct cluster *cluster);
/* Begins what is due; no chore is out. */
void reclaim_start(struct cluster *cluster);
/* Writes a pack, and takes its bytes. */
void reclaim_write(struct cluster *cluster, void *data, size_t size, uint64_t base);
/* A chore has ended with that status; wrote: it was reclaim's job. */
void reclaim_chore_done(struct cluster *cluster, bool wrote, int status);
/* Frees all that struct storage holds. */
void reclaim_finish(struct cluster *cluster);

/* ---- refill.c ---- */

/* The served table was made anew; or a read has missed a record in the archive. */
void refill_loaded(struct cluster *cluster);
void refill_suspect(struct cluster *cluster);
/* The scrub has found a damaged pack. */
void refill_doubt(struct cluster *cluster);
/* Asks another member for what the archive lacks of the spans, unless a question is out. False when it lacks
 * nothing. */
bool refill_ask(struct cluster *cluster, const struct spans *spans);
/* Asks a member what is trimmed by now, and drops that; at most once in RECLAIM_AGAIN_MS. */
void refill_ask_trims(struct cluster *cluster, uint64_t member);
/* Writes the answer, if one has come. */
bool refill_write(struct cluster *cluster);
/* Whether an INSTALL, with that machine, may go to the core. If not, it is kept until the archive has its records. */
bool refill_admits(struct cluster *cluster, const struct message *install, const struct machine *machine);
/* Makes that INSTALL the held message once they are there, or forgets it when it is out of date. */
void refill_release(struct cluster *cluster);
/* Decodes the table of a MESSAGE_REFILL_RESULT, for the caller to finish. Returns where it ends; 0 if it is invalid. */
size_t refill_decode_table(const struct message *message, struct catalog *table);
void refill_receive(struct cluster *cluster, const struct message *message);
void refill_finish(struct cluster *cluster);

#endif
