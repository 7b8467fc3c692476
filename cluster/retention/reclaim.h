/* How space comes back among many logs, and how the archive (log/views.h) stays whole.
 *
 * The rule: **a member has in its archive every live record from before the beginning of its Raft log.** So it archives the
 * live records of its first segment before it deletes that (reclaim.c), and those below a leader's base before it installs that
 * (refill.c). Records that it cannot read itself it asks another member for, by log and offset: members archive independently,
 * and no entry tells of it.
 *
 * Records that cannot be read, here or at the leader, hold up neither step for long. The archive then has a hole, which reads as
 * EIO, and the member keeps asking all others for these records until they are trimmed. */
#ifndef CLOG_CLUSTER_RETENTION_RECLAIM_H
#define CLOG_CLUSTER_RETENTION_RECLAIM_H

#include "cluster/machine/catalog.h"
#include "cluster/message.h"

struct cluster;
struct machine;

#define RECLAIM_PACK_SIZE (8u << 20) /* bytes at which a pack is full, or an eighth of a segment if that is less */
#define RECLAIM_AGAIN_MS 1000u       /* after a failure, or without an answer */
#define RECLAIM_TRIES 5u             /* in vain, after which a member goes on without the records */

/* Stretches of logs. */
struct spans {
	struct log_span *all;
	size_t count;
	uint64_t entry; /* of the state that they were made from; 0: they were not made yet */
};

/* Reads records into a pack, off the loop's thread. */
struct collector {
	struct log_read read;
	struct spans wanted;
	size_t turn;
	struct log_pack *pack; /* NULL while it is idle */
	bool out;              /* the read is */
	bool missed;           /* some record could not be read */
	bool failed;           /* for another reason than damage */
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
	uint64_t tell_ms;
	/* The question that is out. */
	uint64_t number, asked_ms;
	size_t turn;
	void *pack; /* its answer, until it is written */
	size_t pack_size;
	size_t first_row; /* of the stretches that it lacks, where they do not fit into one question */
	/* What the question was about, as the base and the count of records; and the same of the last one that brought none. */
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

/* ---- collect.c ---- */

/* Makes a span for each log of a machine that stands at that end: its records after those of an earlier machine (NULL
 * allowed). -ENOMEM. */
int collect_spans(struct spans *spans, const struct machine *machine, const struct log_tail *end,
                  const struct spans *before);
/* Gives the stretches of the spans that are alive and that the archive lacks. -ENOMEM. */
int collect_lacking(const struct cluster *cluster, const struct spans *spans, struct spans *lacking);
void collect_free(struct spans *spans);
/* Takes the spans, and begins to read their live records, passing over damage, until the pack is full. It is done when the read is not out. */
void collect_start(struct cluster *cluster, struct collector *collector, struct spans *wanted);
/* Its read is back. */
void collect_resume(struct cluster *cluster, struct collector *collector);
/* Makes one that is done idle. */
void collect_finish(struct collector *collector);

/* ---- reclaim.c ---- */

size_t reclaim_pack_size(const struct cluster *cluster);
/* There may be something to do, at the latest after so long. */
void reclaim_soon(struct cluster *cluster, uint64_t delay_ms);
/* Begins what is due; no chore is out. */
void reclaim_start(struct cluster *cluster);
/* Writes a pack, and takes its bytes. */
void reclaim_write(struct cluster *cluster, void *data, size_t size, uint64_t base);
/* A chore has ended with that status; wrote: it was reclaim's job. */
void reclaim_chore_done(struct cluster *cluster, bool wrote, int status);
/* A read is back. True if it was a collector's. */
bool reclaim_read_done(struct cluster *cluster, const struct log_read *read);
void reclaim_finish(struct cluster *cluster);

/* ---- refill.c ---- */

/* The served table was made anew; or a read has missed a record in the archive. */
void refill_loaded(struct cluster *cluster);
void refill_suspect(struct cluster *cluster);
/* Asks another member for what the archive lacks of the spans, unless a question is out. False when it lacks nothing. */
bool refill_ask(struct cluster *cluster, const struct spans *spans);
/* Asks a member what is trimmed by now, and drops that; at most once in RECLAIM_AGAIN_MS. */
void refill_ask_trims(struct cluster *cluster, uint64_t member);
/* Writes the answer, if one has come. */
bool refill_write(struct cluster *cluster);
/* Whether an INSTALL, with that machine, may go to the core. If not, it is kept until the archive has its records. */
bool refill_admits(struct cluster *cluster, const struct message *install, const struct machine *machine);
/* Makes that INSTALL the held message once they are there, or forgets it when it is out of date. */
void refill_release(struct cluster *cluster);
void refill_receive(struct cluster *cluster, const struct message *message);
/* Answers the other member, if its records are read. */
void refill_serve(struct cluster *cluster);
void refill_finish(struct cluster *cluster);

#endif
