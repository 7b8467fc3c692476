/* node: a member of the cluster under test, and the machine it runs on: a disk, clocks, threads, and its life: opened,
 * stopped, killed, without power, wiped.
 *
 * The member is a whole struct cluster. Its host is host.c. What it gives to other threads takes virtual time; what they
 * do to the disk happens at one moment, which a crash may come before, after, or into the midst of. */
#ifndef CLOG_TESTS_SIM_NODE_H
#define CLOG_TESTS_SIM_NODE_H

#include "base/error/error.h"
#include "cluster/cluster.h"
#include "log/log.h"
#include "service/service.h"
#include "tests/disk/faulty.h"
#include "tests/disk/memory.h"
#include "tests/sim/features/early.h"
#include "tests/sim/waits.h"

struct sim;

#define NODE_READS_MAX 256 /* out at a time */
#define NODE_NAME_SIZE 24
#define NODE_DATA "data"
#define NODE_TRUE_RATE 1000U /* microseconds of a right clock in a millisecond */

/* How a life ends. */
enum node_death { NODE_KILLED, NODE_POWER };

/* A file in which a byte has rotted that the member can restore by itself. */
struct node_flaw {
	char path[MEMORY_PATH_SIZE]; /* empty: there was none */
	size_t size, checked;
	uint32_t checksum; /* of so many first bytes, with the rot */
};

struct node {
	struct cluster_host door; /* first: the member gives its address back */
	struct sim *sim;
	unsigned index;
	char name[NODE_NAME_SIZE], address[NODE_NAME_SIZE];

	struct memory_disk *memory;
	struct faulty_disk *faulty;
	bool full;              /* the disk has no room */
	uint64_t slow_until_us; /* the disk is slow */
	struct waits waits;
	struct node_flaw flaw;

	struct cluster *cluster; /* NULL while it is down */
	struct service *service;
	struct service_patience patience; /* of appends without a deadline; they get the usual one when it stops */
	uint64_t id;   /* of the member; 0 until it was opened once on this disk */
	uint64_t life; /* how often it was opened: what belongs to an earlier life is dropped */
	bool wanted;   /* it is down, and will be opened again */
	bool away;     /* but not yet */
	bool joined;   /* it was in the configuration */
	bool founder;  /* the cluster was founded on this disk: it is not told to join another */

	bool stopping, stopped;  /* in order */
	bool dying;              /* what it says now, nobody hears */
	bool doomed;             /* the call that the disk fails is where power is lost */
	bool troubled;           /* the disk was given cause to fail it */
	bool copied;             /* its disk has been, and it is on probation, or will be */
	bool mixed;              /* it may refuse to start: its folder mixes old and new files, or lost metadata */
	bool chowned;
	bool lossy;              /* it has lost pages or files, and is not whole again yet */
	uint64_t overwritten;    /* the last durable entry when its files were overwritten or lost; 0 once it was opened */
	struct memory_disk *old; /* a copy of its disk; NULL: none was made of this member's */
	struct node *original;   /* it runs on a copy of that one's disk, and nobody hears it; NULL: it is a member */
	struct clog_error failure;

	uint64_t base_ms;       /* of its clock that never goes back */
	uint64_t rate;          /* of both clocks, as NODE_TRUE_RATE */
	uint64_t time_shift_ns; /* of its time of day */
	uint64_t clock_set_us;  /* when that was last changed */
	uint64_t paused_until_us;
	uint64_t paused_us; /* in all */
	uint64_t wake;      /* which call of wake_at counts */
	bool turn_wanted;
	struct log_job *write, *chore; /* out */
	bool write_ran, chore_ran;
	unsigned reclaim_overtaken;          /* by so many chores in a row */
	uint64_t write_due_us, chore_due_us; /* when the job ends, if the disk goes on crawling */
	struct log_read *reads[NODE_READS_MAX];
	size_t read_count;

	/* What the checker has seen of it. */
	uint64_t checked;              /* committed entries, in this life */
	uint64_t kept;                 /* the last committed entry that was ever on its disk */
	uint64_t opened_entry;         /* the last one in its log when it was opened */
	struct log_term *opened_terms; /* and the terms of that log */
	size_t opened_term_count;
	uint64_t logs_checked, base_checked; /* its applied entry and its base when its logs were last looked at */
	uint64_t next_offset;                /* of the default log */
	uint64_t acknowledged_us, committed_us; /* when an append that was given to it last was */
	uint64_t repaired_us;                   /* when it last began to write a pack in place of lost records */
	uint64_t durable; /* when it went down */
	bool log_noted;   /* look_log_noted, then */
	uint64_t first_entry; /* of its log then */
	bool rotted;          /* its disk has, and is not whole again yet */
	uint64_t whole_us;    /* when it last became whole again */
	/* Its configuration when it died, and what it knew committed by it. */
	struct service_member last_members[SERVICE_MEMBERS_MAX];
	size_t last_count;
	uint64_t last_commit;
	bool was_on_probation;
	struct log_term *durable_terms;
	size_t durable_term_count;
	struct early_witness early;
};

void node_init(struct node *node, struct sim *sim, unsigned index);
void node_finish(struct node *node);

/* Opens and starts it, now; a failure for which there was cause has it tried again later. */
void node_open(struct node *node);
void node_open_later(struct node *node, uint64_t us);
/* Stops it in order; it is opened again that long after it has stopped. */
void node_stop(struct node *node);
/* It dies now, and is opened again after a while. */
void node_die(struct node *node, enum node_death death);
/* Its disk is lost: the member is gone for ever, and a new one starts on the machine. It is down. */
void node_wipe(struct node *node);
/* The machine gets that disk, which is the same member's. It is down. */
void node_change_disk(struct node *node, struct memory_disk *memory);
/* The disk fails the nth call that changes it: with an error, or because power is lost there. */
void node_arm(struct node *node, unsigned nth, bool power);
void node_disarm(struct node *node);

/* Whether what it says is heard no more. */
bool node_mute(const struct node *node);
bool node_up(const struct node *node);
/* Until when its process gets no time, or its event loop is blocked; and whether that is yet to come. */
uint64_t node_wakes_us(const struct node *node);
bool node_asleep(const struct node *node);
/* The time as the member has it: later than the world's when its event loop has been blocked in this step. */
uint64_t node_now_us(const struct node *node);
struct node *node_of_disk(const struct log_disk *disk);
/* Has a call into the member ended: looks what has become of it. */
void node_after(struct node *node);

/* ---- host.c ---- */

/* Fills the door. */
void host_init(struct node *node);
/* In one life of eleven, some members serve Kafka's clients and the others do not. */
bool host_serves_kafka(const struct node *node);
/* Tells that to a member that has just been opened. */
void host_tell_broker(struct node *node);
/* Brings back all that is out with other threads; or only the reads. */
void host_drain(struct node *node);
void host_drain_reads(struct node *node);
/* Whether a repair or a pack is being written, or entries are being deleted. Until that is synced, reads say nothing
 * about the bytes on the disk. */
bool host_rewrites(const struct node *node);
/* A message has come; it is borrowed. */
void host_receive(struct node *node, const struct message *message);
/* A part of it has come. */
void host_arriving(struct node *node, const struct message *message);
/* Tells the member that more can be sent. */
void host_writable(struct node *node, uint64_t member);

#endif
