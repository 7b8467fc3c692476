/* cluster: a member: the log, Raft over it, and the service that doors use.
 *
 * struct cluster is pure: its clock, disk, network and threads come in through struct cluster_host, so that the same
 * code runs on a libuv loop (cluster_loop_create) and under a simulator. Everything belongs to one thread, the loop's,
 * but for log jobs and reads, which the host runs elsewhere and brings back. */
#ifndef CLOG_CLUSTER_CLUSTER_H
#define CLOG_CLUSTER_CLUSTER_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct clog_error;
struct log;
struct log_disk;
struct log_job;
struct log_read;
struct log_tail;
struct message;
struct service;
struct service_bytes;
struct service_log;
struct service_member;
struct service_reader;
struct service_reader_mark;
struct service_record;
struct service_setting;
struct uv_loop_s;
struct cluster;

#define CLUSTER_HEARTBEAT_MS 75             /* default */
#define CLUSTER_ELECTION_MS 500             /* default; each wait is drawn from this to twice this */
#define CLUSTER_BATCH_SIZE (1u << 20)       /* bytes: a batch is closed for more once it has these */
#define CLUSTER_QUEUE_SIZE_MAX (64u << 20)  /* bytes appended and not yet answered; past it -EAGAIN */
#define CLUSTER_QUEUE_COUNT_MAX (64u << 10) /* appends not yet answered; past it -EAGAIN */
#define CLUSTER_RESERVE_SIZE (64u << 20)    /* bytes of the disk that appends leave free: past it -ENOSPC */
#define CLUSTER_IDLE_MS 50                  /* after that long without appends the durable mark is written */
#define CLUSTER_CHORE_AGAIN_MS 250          /* a segment could not be prepared: after that long it is tried again */
#define CLUSTER_CHORE_TELL_MS 60000         /* and after that long it is told of again */
#define CLUSTER_DEADLINE_MS 10000           /* default; an append that is not committed by then is answered */
#define CLUSTER_VOTERS 5                    /* default; standbys are made voters up to that many */
#define CLUSTER_PIECE_SIZE (1u << 20)       /* bytes of frames in one message to a follower, but for one larger frame */
#define CLUSTER_SEEDS_MAX 16                /* addresses that a new member tries */
#define CLUSTER_CLOCK_STEADY_MS 3600000 /* after a start or a leap the time of day counts once it is steady that long */

/* The way to another member. */
enum cluster_way {
	CLUSTER_WAY_FREE,
	CLUSTER_WAY_BUSY, /* much is on it already */
	CLUSTER_WAY_NONE, /* the member cannot be reached: what is sent to it is lost */
};

/* How a member stands in its own cluster, as it tells those that it greets. The values go over the network. */
enum cluster_standing {
	CLUSTER_UNSAID,  /* it is too old to say */
	CLUSTER_OUTSIDE, /* it is still joining, is a spare, or was removed */
	CLUSTER_LEADERLESS,
	CLUSTER_LED, /* it knows a leader, and hears a majority */
};

/* An authenticated member's attempt to reach a member of its cluster at this one's address. */
struct cluster_call {
	uint64_t cluster;   /* the caller's; 0: it has none */
	const char *caller; /* its name; empty for the members on the join list together */
	const char *wanted; /* the name of the member that it wants; empty: it does not say */
	enum cluster_standing standing;
};

/* What a member takes from the machine it runs on. Each call gets the host itself. */
struct cluster_host {
	struct log_disk *disk;
	/* Milliseconds that never go back. */
	uint64_t (*now_ms)(struct cluster_host *host);
	/* Nanoseconds since 1970. */
	uint64_t (*time_ns)(struct cluster_host *host);
	/* Calls cluster_timeout at that time (of now_ms), once. A later call replaces an earlier one. */
	void (*wake_at)(struct cluster_host *host, uint64_t at_ms);
	/* Calls cluster_turn once, when the input that is at hand has been taken in. Asking twice is asking once. */
	void (*wake_soon)(struct cluster_host *host);
	/* Runs log_job_run(job) elsewhere, then cluster_job_done(job) on this thread. Write jobs go by a thread of
	 * their own, in order; chores by another. */
	void (*run_write)(struct cluster_host *host, struct log_job *job);
	void (*run_chore)(struct cluster_host *host, struct log_job *job);
	/* Runs log_read_run(read, true) elsewhere, then cluster_read_done(read) on this thread. */
	void (*run_read)(struct cluster_host *host, struct log_read *read);
	/* Sends a message (message.h) to a member: by its id, and where that is not known, 0, by its address. Copied before
	 * it returns. May be lost. */
	void (*send)(struct cluster_host *host, uint64_t member, const char *address, const struct message *message);
	/* Whether more can be sent to the member now. Asked before what is large is made ready; when the way has become
	 * free, the host calls cluster_writable. Messages that are small are sent regardless. */
	enum cluster_way (*way)(struct cluster_host *host, uint64_t member, const char *address);
	/* The member cannot go on: its disk failed, or its log is not what it must be. Called once. The sentence is
	 * borrowed for the call. */
	void (*fail)(struct cluster_host *host, int status, const char *sentence);
	/* Where another member serves gRPC; empty where that is not known. Borrowed until the loop goes on. NULL: none does. */
	const char *(*rpc_address)(struct cluster_host *host, uint64_t member);
	const char *(*kafka_address)(struct cluster_host *host, uint64_t member); /* the same for Kafka */
	/* Where another process listens that would be the same member, and was kept out; NULL where there was none lately. The
	 * same of the pointer. */
	const char *(*twin)(struct cluster_host *host, uint64_t member);
	/* Whether a call from another cluster may still be on its way, because the host has not listened for long enough
	 * (members/stray.h). NULL: nobody calls. */
	bool (*listens)(struct cluster_host *host);
	/* The bytes of memory that the process uses; 0: not known. NULL: the host does not measure them. */
	uint64_t (*memory_size)(void);
	/* A random number. */
	uint64_t (*random)(struct cluster_host *host);
	uint64_t clock_steady_ms; /* 0: CLUSTER_CLOCK_STEADY_MS; tests have less time */
	/* A word of memory that outlives the process, at first 0; NULL: there is none. The member notes there what it has
	 * applied, and the next process starts from there instead of waiting for a leader's word. */
	_Atomic uint64_t *applied;
	uint64_t scrub_ms;        /* from one pass of the scrub to the next; 0: a day */
	struct cluster *cluster;  /* set by cluster_open: whom to call back */
};

struct cluster_options {
	const char *data; /* the member's folder; made when it is not there */
	const char
		*name; /* of a new member: [A-Za-z0-9._-], not starting with a dot, at most 63; NULL: the one it has */
	const char *cluster;   /* of a new cluster; NULL means "clog" */
	uint32_t segment_size; /* bytes; 0 means the log's default */
	uint32_t reserve_size; /* bytes; 0 means CLUSTER_RESERVE_SIZE */
	uint32_t heartbeat_ms; /* 0 means CLUSTER_HEARTBEAT_MS */
	uint32_t election_ms;  /* 0 means CLUSTER_ELECTION_MS */
	uint32_t deadline_ms;  /* 0 means CLUSTER_DEADLINE_MS */
	uint32_t voters;       /* 0 means CLUSTER_VOTERS; the leader's counts */
	const char *address;   /* HOST:PORT where the other members reach this one; NULL: they cannot */
	/* A new member joins the cluster that is found at these addresses; none: it is a cluster of its own. Copied. */
	const char *const *seeds;
	size_t seed_count;
	/* The seeds are the addresses of all first members, this one's too, and the same for each: the first of them founds the
	 * cluster once all others have asked it to join and have no log either. */
	bool bootstrap;
	/* The level of a cluster that has never run: a new one, or a restored one unless its data needs more. With
	 * bootstrap it is lowered to what all first members understand. 0 means the lowest. */
	uint32_t level;
	bool ids;    /* append ids are on in a new cluster, if all its first members know them */
	bool groups; /* it may coordinate consumer groups, so it looks for their rosters in its log */
};

/* Opens the member in a data folder; an empty folder bootstraps a cluster of one. Takes the folder's lock: -EBUSY when
 * another process has it. -EINVAL for a bad name, or another than the folder's member has; -ENODATA when the member is
 * new and has no name; -EBADMSG for a file that is corrupt, -ENOTEMPTY for a folder with other things in it, or the
 * disk's error; each with a sentence. Blocks. host must outlive the cluster. */
int cluster_open(struct cluster **cluster, const struct cluster_options *options, struct cluster_host *host,
                 struct clog_error *err);
/* Starts Raft: from here on the host is called. */
int cluster_start(struct cluster *cluster, struct clog_error *err);
/* A member that is to stop, and leads, hands over to another voter. To be called again, every few ms, until it is false:
 * another one leads, or no other can, or the second that it has for that is over. */
bool cluster_leave(struct cluster *cluster);
/* Takes no more appends; when those under way are answered and no job or read is out, makes the durable mark current
 * and calls done(arg). */
void cluster_stop(struct cluster *cluster, void (*done)(void *arg), void *arg);
/* Frees the cluster. Stopped, failed, or never started; with no job or read out. NULL is allowed. */
void cluster_close(struct cluster *cluster);

/* The service; valid until cluster_close. */
struct service *cluster_service(struct cluster *cluster);
/* This member's name, borrowed. */
const char *cluster_name(const struct cluster *cluster);

/* What the host calls. */
void cluster_timeout(struct cluster *cluster);
void cluster_turn(struct cluster *cluster);
void cluster_job_done(struct cluster *cluster, struct log_job *job);
void cluster_read_done(struct cluster *cluster, struct log_read *read);
/* A message has come. It is borrowed for the call. */
void cluster_receive(struct cluster *cluster, const struct message *message);
/* More of a large message has come, but not all; it has no data yet. Heartbeats and answers wait behind it, so this counts as one. */
void cluster_arriving(struct cluster *cluster, const struct message *message);
/* A call has come, which may make this member stray (members/stray.h). It is borrowed. */
void cluster_called(struct cluster *cluster, const struct cluster_call *call);
/* More can be sent to the member. */
void cluster_writable(struct cluster *cluster, uint64_t member);

/* The address where others reach it: as it was opened with, else as the cluster knows it; empty when there is none. */
const char *cluster_address(const struct cluster *cluster);

/* Whether a log below is a *companion*, which stores the kept records of a compacted log (machine/kept.h). Its name is
 * that log's, perhaps cut, then a slash and more. Each of its records is a *copy* of a kept one. */
static inline bool cluster_is_companion(const char *name)
{
	return strchr(name, '/') != NULL;
}
/* Whether such a log is instead a reader's agenda, whose records are slips (machine/agendas.h). Only members have
 * these. */
static inline bool cluster_is_agenda(const char *name)
{
	return strstr(name, "/agenda.") != NULL;
}
/* The name under which the log with the receipts of append ids is listed below. Only members have it. */
#define CLUSTER_RECEIPTS_NAME "clog/ids"
/* Whether a log below has none of the users' records, nor copies of them. */
static inline bool cluster_is_internal(const char *name)
{
	return cluster_is_agenda(name) || strcmp(name, CLUSTER_RECEIPTS_NAME) == 0;
}
#define CLUSTER_ORIGIN_SIZE 21u /* bytes that a copy's attributes have more than the original's */
/* Writes the attributes of a record's copy, and returns them. */
struct service_bytes cluster_copy_encode(const struct service_record *original, void *to);
/* Turns a copy's attributes into the original's. False if they are not a copy's. */
bool cluster_copy_decode(struct service_bytes *attributes);
/* The original's offset, from a copy's attributes; UINT64_MAX if they are not a copy's. */
uint64_t cluster_copy_offset(struct service_bytes attributes);
/* The original's time, from a copy's attributes; 0 if they are not a copy's. */
uint64_t cluster_copy_time_ns(struct service_bytes attributes);

/* What a log's entries say about its cluster. */
struct cluster_contents {
	uint64_t id;              /* differs where clusters were founded apart, or one was recovered; 0: not known */
	struct service_log *logs; /* at the last entry, by id, with companions; the caller frees them */
	size_t log_count;         /* 0 until the first log is created */
};
/* Reads that from a log, which may be open read-only. -EBADMSG when damage hides it, -ENOMEM, or the disk's error; with a
 * sentence. Blocks. */
int cluster_of_log(struct log *log, struct cluster_contents *contents, struct clog_error *err);

/* What is wrong with a folder, besides the stretches of log_damage. The caller sets the callbacks, which may be NULL. */
struct cluster_findings {
	void (*file_cb)(void *arg, const char *path, bool repairable); /* a file is damaged; repairable without others */
	void (*refusal_cb)(void *arg, const char *sentence);           /* why clogd would not start */
	void *arg;
	uint32_t files; /* that are damaged, but for stores with damaged entries */
	uint32_t packs; /* of these: packs with damage to live records */
	bool refused;
};
/* Checks every byte of a log, and of the member's data folder that it is in (NULL: of a backup), and all that a start needs. It
 * writes nothing, and drops trimmed records from the archive in memory. Damage is no error. Blocks. */
int cluster_audit(struct log *log, struct log_disk *disk, const char *data, struct cluster_findings *findings,
                    struct clog_error *err);

/* ---- Recovering, once a majority of the voters is gone for good ---- */

struct cluster_recovery;

/* What a stopped member has. Borrowed from the recovery. */
struct cluster_remains {
	const char *name, *cluster;
	uint64_t cluster_id;
	const struct service_member *members; /* by its last configuration: id, name, address and role */
	size_t member_count;
	size_t self; /* its own place among them; member_count: it is none of them */
	uint64_t last_entry, last_term;
	uint64_t commit; /* the last entry that it knows to be committed, or a lower one */
	uint64_t next_offset; /* of the default log */
	uint32_t log_count;   /* the default one included; 0 until the first log is created */
	uint64_t records;     /* that these logs keep */
	uint64_t time_ns; /* of the last record; 0: not known */
	uint64_t heard_s; /* when it last heard a leader, within a minute, in seconds since 1970; 0: not known */
	bool has_keys;    /* a log is compacted */
	bool unfinished;  /* a recovery of it was interrupted */
	bool probation;   /* it was put back from an old copy, and no leader has brought it up to date since */
	size_t damage;    /* stretches of the log that cannot be read */
	uint64_t damage_first_offset, damage_next_offset; /* from the first to the last of them, without log_count */
	uint64_t damage_first_entry, damage_last_entry;
	uint32_t damaged_packs;
	uint32_t lacking;         /* logs of which records are missing */
	const char *lacking_name; /* the first of them */
	bool lacks_kept;          /* that one lacks records that compaction has kept */
	uint32_t lacking_agendas; /* readers of which slips are missing */
};

/* Opens a stopped member's data folder, and takes its lock: -EBUSY while clogd is running on it. Like any start it cuts a
 * torn tail; else nothing is changed. -ENOENT for a folder without a member, -ENODATA when its log is empty, -EBADMSG for
 * a file that is corrupt, or the disk's error; each with a sentence. Blocks. */
int cluster_recovery_open(struct cluster_recovery **recovery, struct log_disk *disk, const char *data,
                          struct clog_error *err);
/* NULL is allowed. */
void cluster_recovery_close(struct cluster_recovery *recovery);
/* What it has; the damage as far as it is known by now. */
const struct cluster_remains *cluster_recovery_remains(struct cluster_recovery *recovery);
/* Checks every byte of the log: opening has read the last segment alone. Damage is no error. Blocks. */
int cluster_recovery_check(struct cluster_recovery *recovery, struct clog_error *err);
/* Makes a cluster of it that has no other member, and an id of its own: members of the old one are refused there. All
 * entries of its log stay, also those that were not committed. Durable when it returns 0. After an error or a crash the
 * member may not start until this has been done again, in a recovery that was opened anew. Blocks. */
int cluster_recovery_finish(struct cluster_recovery *recovery, uint64_t time_ns, uint64_t random,
                            struct clog_error *err);

/* ---- Restoring a backup into a new cluster ---- */

/* What a cluster has besides its records, as a backup keeps it. */
struct cluster_saved {
	uint64_t entry;                     /* as of which; not 0 */
	const struct service_log *logs; /* the default one first; those without a name are skipped */
	const uint32_t *owners;         /* in the same order: of each companion among them, the id of its log */
	size_t log_count;
	const struct service_reader *readers; /* those of other logs are skipped; a place is lowered to its log's end */
	size_t reader_count;
	/* Each reader's by offset. Those of other readers, of records that its log lacks, or past the limits are skipped. */
	const struct service_reader_mark *marks;
	size_t mark_count;
	unsigned level; /* set by decoding: the lowest that can store the logs and readers, but at least 2 */
	const struct service_setting *settings; /* each key once */
	size_t setting_count;
	bool compresses; /* the switch of service/compression.h */
};
#define CLUSTER_SAVED_SIZE_MAX (16u << 20) /* bytes of the largest, encoded */
/* Encodes it, as a state machine without members and sessions (docs/internals/formats.md). Returns the size, -EINVAL for settings or logs
 * that no cluster can have, or -ENOMEM. */
int cluster_saved_encode(const struct cluster_saved *saved, unsigned char data[CLUSTER_SAVED_SIZE_MAX]);
/* Calls cb(arg, saved) with what such bytes hold, the logs by id, and returns what it returns; -EBADMSG when they are invalid,
 * -EPROTONOSUPPORT when they are of a newer version, -ENOMEM. */
int cluster_saved_decode(const void *data, size_t size, int (*cb)(void *arg, const struct cluster_saved *saved), void *arg);

struct cluster_restore;
struct log_span;
struct service_slip;
struct cluster_restore_options {
	struct log_disk *disk;
	const char *data;    /* the folder of the new member: made when it is not there; else it must be empty */
	const char *name;    /* of the member, as in cluster_options */
	const char *cluster; /* likewise */
	uint64_t random;
};
/* Begins a data folder in which a member founds a new cluster with an old one's records: members of the old one are refused there.
 * Takes its lock. -ENOTEMPTY, -EBUSY, -EINVAL for a name, or the disk's error; each with a sentence. Blocks. */
int cluster_restore_open(struct cluster_restore **restore, const struct cluster_restore_options *options,
                         struct clog_error *err);
/* Takes a state that cluster_saved_encode has made, in place of any earlier one. many: the state's logs exist, and
 * their records are in the archive. Otherwise there is only the default log, whose records the caller appends after
 * cluster_restore_begin. level: what many's records and settings need. -EBADMSG for a corrupt state, -ENOMEM; with a
 * sentence. */
int cluster_restore_load(struct cluster_restore *restore, const void *state, size_t size, bool many, unsigned level,
                         struct clog_error *err);
/* After that, with many: adds a slip to its reader's agenda, which raises the level. Each job may have one. Sets where
 * the caller must put the encoded slip into the archive. -ENOENT: the slip is not needed, because the state lacks its
 * job, or has it as done, or has a later failure of it. -ENOSPC: there is no room for it or for an agenda. -ENOMEM. */
int cluster_restore_add_slip(struct cluster_restore *restore, uint32_t reader, const struct service_slip *slip,
                             struct log_span *place);
/* Lets the log begin at a base with that state, once for each. The base need not count the slips. No job may be out.
 * The disk's error, with a sentence. Blocks. */
int cluster_restore_begin(struct cluster_restore *restore, const struct log_tail *base, struct clog_error *err);
/* The log, to which the caller adds frames or packs; valid until cluster_restore_close. */
struct log *cluster_restore_log(struct cluster_restore *restore);
/* Makes a member of the folder, once all frames are durable. clogd does not start on a folder for which this has not returned
 * 0. Blocks. */
int cluster_restore_finish(struct cluster_restore *restore, struct clog_error *err);
/* NULL is allowed. */
void cluster_restore_close(struct cluster_restore *restore);

/* ---- The host on a libuv loop ---- */

struct cluster_loop;

/* File descriptors that others leave to a member: to its log, which ends the member when it cannot open its next segment, and
 * to its connections with other members. */
#define CLUSTER_LOG_DESCRIPTORS 128u
#define CLUSTER_PEER_DESCRIPTORS 64u

/* Creates the host that runs a member on a libuv loop, over the operating system's files: a timer, a writer thread, and
 * the loop's pool. failed(arg, status, sentence) is called, on the loop, when the member cannot go on. */
int cluster_loop_create(struct cluster_loop **host, struct uv_loop_s *loop,
                        void (*failed)(void *arg, int status, const char *sentence), void *arg, struct clog_error *err);
struct cluster_host *cluster_loop_host(struct cluster_loop *host);

struct tls_context;
struct cluster_network {
	const char *listen;      /* HOST:PORT for the other members */
	const char *address;     /* HOST:PORT where they reach this one; NULL: where it listens */
	const char *rpc_address; /* HOST:PORT where it serves gRPC, which it tells them; NULL: it does not */
	const char *kafka_address; /* the same for Kafka */
	/* The folder of the certificates, and what was loaded from it; NULL: none, and then all members must be on this
	 * machine. A reference to the context is taken. */
	const char *tls_folder;
	struct tls_context *tls;
	uint32_t listen_ms; /* how long a new folder listens for calls (members/stray.h); only tests give another than 0 */
};
/* Connects the member that was opened with this host to the others. After cluster_start. -EADDRINUSE and the like, -EINVAL
 * for an address that is none, -EACCES where others could reach it without certificates, or where these are for another
 * member or cluster; each with a sentence. Blocks: the name to listen at is looked up. */
int cluster_loop_connect(struct cluster_loop *host, const struct cluster_network *network, struct clog_error *err);
/* Has the member keep an index of producers' times (service/times.h), also on disk. Blocks. */
int cluster_loop_index_times(struct cluster_loop *loop, struct clog_error *err);
struct sockaddr_storage;
/* Tells whether cluster_open and cluster_loop_connect would accept these options, with their errors, and changes nothing: the
 * member may be running. The lock and the port are not tried. with_log: reads the log's last segment for what it says of the
 * members. network->listen NULL: where the cluster knows the member. *listener is set if it listens at a known address. Blocks. */
int cluster_inspect(const struct cluster_options *options, const struct cluster_network *network, struct log_disk *disk,
                    bool with_log, struct sockaddr_storage *listener, struct clog_error *err);
/* Takes a reference to other certificates of this member, for new connections to members. */
void cluster_loop_renew(struct cluster_loop *host, struct tls_context *tls);

/* Ends the thread and closes the handles; the memory is freed once the loop has run their close callbacks. After
 * cluster_close. */
void cluster_loop_destroy(struct cluster_loop *host);

#endif
