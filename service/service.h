/* service: what a log can do for its users.
 *
 * Doors (fs/, rpc/) call this interface; a member of the cluster implements it (cluster/), and so does a client over the
 * network (client/). Everything happens on the loop's thread. A request belongs to its caller, who keeps it in place
 * until it is answered.
 *
 * Asynchronous calls return a negative errno (refused, the callback is never called), SERVICE_DONE (the answer is in
 * the request already, the callback is never called) or SERVICE_PENDING (the callback is called once, later). */
#ifndef CLOG_SERVICE_SERVICE_H
#define CLOG_SERVICE_SERVICE_H

#include "service/append.h"
#include "service/budget.h"
#include "service/command.h"
#include "service/compression.h"
#include "service/health.h"
#include "service/ids.h"
#include "service/levels.h"
#include "service/logs.h"
#include "service/read.h"
#include "service/text/text.h"
#include "service/times.h"
#include "service/withheld.h"

#include <stddef.h>
#include <stdint.h>

struct clog_error;

#define SERVICE_ADDRESS_SIZE 264           /* bytes of HOST:PORT, its NUL included */
#define SERVICE_MEMBERS_MAX 16             /* members of a cluster, whatever their role */
#define SERVICE_VOTERS_MAX 7               /* of those, the ones that vote */
#define SERVICE_AWAY_SIZE 256u             /* bytes of the names of voters that cannot be reached, the NUL included */

/* What asynchronous calls return besides errors. */
enum { SERVICE_PENDING = 0, SERVICE_DONE = 1 };

struct service;
struct service_activity;
struct service_consumer;
struct service_hold;
struct service_lock;
struct service_roster;
struct service_take;

/* ---- Ask ---- */

/* The member and its cluster. service_log describes the logs. */
struct service_state {
	uint64_t start_ns;     /* when this service was started */
	uint64_t term;
	uint64_t commit;                  /* entry */
	uint64_t cluster;                 /* its id, which a restore or recovery changes; 0: not known, or in doubt */
	unsigned level;                   /* of the formats that the cluster writes (levels.h); 0: not known */
	bool compresses;                  /* the switch of compression.h is on */
	uint32_t id_window_ms;            /* for appends with ids (ids.h); 0: they are off, or the leader is older */
	uint64_t id_count, id_max;        /* the ids in the window, and how many this member admits as a leader */
	uint64_t memory_size, memory_limit; /* of a client's server (base/pool/ceiling.h); 0: no limit, or not known */
	bool roles_withheld;              /* SERVICE_WITHHELD_ROLES: the voters below may be worse off */
	uint64_t self;                    /* this member's id */
	uint64_t leader;                  /* its id, 0 while there is none */
	bool settled; /* it is known what is committed of the records that the member had when it started: until then
	               * the ends of its logs may lie below what it has acknowledged */
	bool behind; /* the leader has not confirmed in time how far the logs reach (refresh.h) */
	uint64_t unconfirmed; /* refreshes that have ended without the leader's word */
	/* Its data folder is a copy, and may be an old one: it does not count towards a majority until a leader has brought
	 * it up to date. */
	bool probation;
	bool awaits_repair; /* it does not stand for election until another member has repaired its log */
	/* HOST:PORT of another process that runs as this member, on a copy of its data folder; empty or NULL: there is none.
	 * Borrowed until the loop goes on. */
	const char *duplicate;
	/* The member that refuses this one until an earlier process's connection ends, borrowed likewise; or NULL. */
	const char *contested_at;
	/* Of a client that reaches no server: why the last attempt failed, borrowed likewise. Else NULL. */
	const char *no_server;
	bool unreached;     /* of a client: no server has told it of all its logs yet, so it is not settled */
	uint64_t principal; /* of a client: a hash of its token or its certificate's name, the same in each process */
	bool full;                        /* records find no room on the disk: here, or at a majority */
	bool removed;                     /* this member is in the cluster no more */
	bool spare;                       /* it gets no entries, so its list of members may be an old one */
	bool settings_known;              /* see service_settings */
	uint64_t settings_entry;          /* that last changed the settings; 0: none has */
	uint32_t log_count;               /* logs besides the default one */
	uint32_t log_room;                /* at a member: how many more there can be. Compacting one takes another */
	uint64_t logs_entry;              /* that last created, removed or trimmed a log, or set its retention; 0: none has been created */
	int failure;                      /* 0, or the negative errno of the failure that stopped appends here */
	int64_t clock_ahead_s; /* how far this member's clock is ahead (or, negative, behind) of the others'; 0: it is not far */
	/* When the first of this member's certificates expires, in seconds since 1970, if that is soon, or it has expired; 0: it
	 * is not soon. */
	uint64_t certificate_until_s;
	/* Why its changed certificates were refused, so that the old ones stay in use; empty or NULL: they were not. Borrowed
	 * until the loop goes on. */
	const char *certificate_refusal;
	uint64_t certificate_changes; /* rises when one of the two changes */
	bool certificate_of_mount; /* the two are about a client's own files, and not the member's */
	/* How many members vote, and how many of them cannot be reached from this one; their names, separated by commas.
	 * Borrowed until the loop goes on; NULL: nobody has told of members. */
	unsigned voters, voters_away;
	const char *away;
	enum service_condition condition; /* this member's */
	/* Another member, by its name, because of whose condition no further one may be stopped; borrowed likewise. */
	const char *weak;
	enum service_condition weak_condition; /* SERVICE_WELL: there is none */
	/* At the leader: the log whose last pass of compaction has failed, borrowed likewise, and its error. NULL: none. */
	const char *uncompacted;
	int compaction_status;
	const char *kafka_fault; /* why Kafka's clients cannot work, as a sentence; borrowed likewise. NULL: they can */
	const char *queue_fault; /* which work queue has stopped at a limit, likewise. NULL: none has */
	/* While `full`: a sentence about the reader that is to blame, or NULL. A client has it from its server, borrowed
	 * likewise. A member leaves it NULL, because not every caller may see it: use gate_space_cause. */
	const char *full_cause;
	uint32_t disk_reader; /* at a member: the id of the reader that is to blame if the disk is full; 0: none */
	const char *awaited;  /* the addresses that a member waits for to found a cluster, borrowed likewise; or NULL */
	/* At a client: the health of its server, borrowed likewise. It is NULL if the server's health is ok. */
	const struct service_health *server_health;
};
void service_state(struct service *service, struct service_state *state);

/* What a member is doing now. */
enum service_member_state { SERVICE_LEADER, SERVICE_FOLLOWER, SERVICE_CANDIDATE, SERVICE_UNREACHABLE };
static_assert(SERVICE_UNREACHABLE == 3, "other versions use these numbers: add new ones at the end");

struct service_member {
	uint64_t id; /* 1 to 2^48 - 1 */
	char name[SERVICE_NAME_SIZE];
	char address[SERVICE_ADDRESS_SIZE]; /* empty when the member listens to no peers */
	enum service_role role;
	bool pinned; /* the role was given by hand: the leader does not change it */
	enum service_member_state state;
	enum service_condition condition; /* as it has told the member that lists it, which lists itself as well */
	uint64_t match;     /* the last entry known to be durable there */
	uint64_t lag;       /* entries that it is behind the leader's last; of one that cannot be reached 1 at least */
	uint64_t silent_ms; /* since it was last heard, 1 at least; 0: not known, or it is the one that tells */
	/* Its version and the highest level that it understands, as of its last message. Empty and 0: not known. */
	char version[SERVICE_VERSION_SIZE];
	unsigned level;
	uint64_t memory_size;  /* bytes in use; 0: not known, as at a client or of an unreachable or older member */
	uint64_t memory_limit; /* bytes; 0: it has no limit, or its memory is not known */
};
/* Gives up to capacity members, in the configuration's order. Returns how many there are. */
size_t service_members(struct service *service, struct service_member *members, size_t capacity);

/* Where another member serves gRPC, HOST:PORT, as it has told this one; empty where that is not known. Borrowed until the
 * loop goes on. */
const char *service_rpc_address(struct service *service, uint64_t member);
/* The same for Kafka's protocol, but NULL while that member is not connected. */
const char *service_kafka_address(struct service *service, uint64_t member);
/* The bits of a member's id that are its id as a Kafka broker. librdkafka reads the cluster's id up to the next zero
 * byte, and a broker's id follows it. */
#define SERVICE_BROKER_ID_MASK ((1u << 24) - 1)

/* How this member serves Kafka's clients. */
struct service_broker {
	char address[SERVICE_ADDRESS_SIZE]; /* that they are sent to; empty: it does not serve them */
	bool loopback;                      /* clients on other machines cannot use that address */
	bool uncertified;                   /* the member's certificate does not name its host */
};
/* From now on service_state judges kafka_fault by this, which is copied. */
void service_tell_broker(struct service *service, const struct service_broker *broker);
/* Whether HOST:PORT is a loopback address, or localhost. */
bool service_is_loopback(const char *address);

/* The words used in files and on the command line: "voter", "leader" and so on. Static. */
const char *service_role_name(enum service_role role);
const char *service_member_state_name(enum service_member_state state);

/* ---- Settings ---- */

/* What all members keep alike besides the log: values under keys, such as who may do what (base/auth/auth.h). A key has 1 to
 * SERVICE_KEY_SIZE - 1 bytes of a-z A-Z 0-9 . _ / -. */
#define SERVICE_KEY_SIZE 96u                  /* bytes, the NUL included */
#define SERVICE_VALUE_SIZE_MAX (32u << 10)    /* bytes of one */
#define SERVICE_SETTINGS_SIZE_MAX (64u << 10) /* bytes of all, their keys and 16 for each */
#define SERVICE_SETTINGS_MAX 512u             /* how many there are at most */

struct service_setting {
	const char *key;
	const void *value;
	size_t size; /* bytes, 1 at least */
};
/* Gives up to capacity settings, by their keys, lowest first; how many there are. They are committed, or were in this
 * member's log when it started. A member that has not got the log as far as where it came in does not know them yet
 * (settings_known), nor does a spare, ever. Borrowed until the loop goes on. */
size_t service_settings(struct service *service, struct service_setting *settings, size_t capacity);

/* A number for those who watch over a member, under the name that its metrics have for it (base/observe/metrics.def). Figures of
 * one name differ in the label's value. */
struct service_figure {
	const char *name; /* static */
	double value;
	const char *label;                /* the labels' keys, separated by blanks; static; NULL: there is none */
	char text[2 * SERVICE_LOG_NAME_SIZE]; /* and their values */
};
#define SERVICE_FIGURE_LOGS_MAX 100 /* logs with figures of their own: those that keep the most bytes */
/* And readers: those that lag the most, with and without their scheduled jobs, lost the most, keep the most, or save
 * history. */
#define SERVICE_FIGURE_READERS_MAX 100
#define SERVICE_FIGURE_QUEUES_MAX 50 /* and so many each of those that fail, are paused, or have dead letters */
#define SERVICE_FIGURES_MAX                                                                                            \
	(28 + 3 * SERVICE_MEMBERS_MAX + 4 * SERVICE_FIGURE_LOGS_MAX + 36 * SERVICE_FIGURE_READERS_MAX +                \
	 11 * 3 * SERVICE_FIGURE_QUEUES_MAX)
/* Gives the member's figures, which are too large for a stack; their count. */
size_t service_figures(struct service *service, struct service_figure figures[SERVICE_FIGURES_MAX]);

/* ---- Implement ---- */

/* Bytes that a record of that size takes in the answer of a RANGE, if it has no attributes. */
size_t service_range_size(uint32_t size);
/* Writes a record with its value and attributes into such an answer, unless `to` is NULL. Returns the bytes that it takes. */
size_t service_range_put(void *to, const struct service_record *record, const void *data);
/* Gives a record its attributes, and turns its size and checksum from those of the stored bytes into those of the value. */
void service_record_show(struct service_record *record, struct service_bytes attributes, bool checksummed);
/* The reverse, for copies: its size and checksum become those of the stored bytes, with the newline that it may have. */
void service_record_store(struct service_record *record, bool checksummed);

/* What an implementation provides: the calls above, whose common checks are made, and cb and arg set, before it is
 * called. */
struct service_ops {
	int (*append)(struct service *service, struct service_append *append, const struct service_batch *batch);
	/* Somebody waits for room in the queue: service_tell_ready is called when there is some. */
	void (*ready)(struct service *service);
	int (*read)(struct service *service, struct service_read *read);
	void (*read_end)(struct service *service, struct service_read *read);
	/* PENDING: a round begins soon (refresh.h). DONE, or NULL: none is needed. -EHOSTUNREACH: there is nobody to ask. */
	int (*refresh)(struct service *service);
	void (*state)(struct service *service, struct service_state *state);
	size_t (*members)(struct service *service, struct service_member *members, size_t capacity);
	const char *(*rpc_address)(struct service *service, uint64_t member); /* NULL: it is never known */
	const char *(*kafka_address)(struct service *service, uint64_t member); /* likewise */
	size_t (*settings)(struct service *service, struct service_setting *settings, size_t capacity); /* NULL: none */
	int (*command)(struct service *service, struct service_command *command);
	const char *(*sentence)(struct service *service); /* a client's: the server's words for the last failure */
	/* Gives the log in a slot; false if it is vacant. Slot 0 always has the default log. */
	bool (*log_at)(struct service *service, uint32_t slot, struct service_log *log);
	/* Another log than that by its name, or NULL; borrowed until the loop goes on. NULL: there are no others. */
	const struct service_log *(*log_named)(struct service *service, const char *name);
	/* Likewise a reader by its id, and a log's first one at or after a name. All five NULL: there are no readers. */
	const struct service_reader *(*reader)(struct service *service, uint32_t id);
	const struct service_reader *(*reader_from)(struct service *service, uint32_t log, const char *name,
	                                            bool after);
	int (*hold)(struct service *service, struct service_hold *hold);
	void (*acknowledge)(struct service *service, struct service_hold *hold, uint64_t offset);
	void (*release)(struct service *service, struct service_hold *hold, bool stay);
	void (*commit_place)(struct service *service, struct service_hold *hold); /* NULL: places never wait */
	void (*hold_check)(struct service *service, struct service_hold *hold);   /* NULL: holds have no lease */
	bool (*roster)(struct service *service, uint32_t index, struct service_roster *roster); /* NULL: there are none */
	/* As of the last survey; or, for metrics, as far as it is known now without waiting. NULL: nothing is known. */
	struct service_activity (*activity)(struct service *service, const struct service_reader *reader, bool surveyed);
	/* Work queues (queue.h). All NULL: there are none. */
	void (*hold_busy)(struct service *service, struct service_hold *hold, bool busy);
	uint64_t (*unhandled)(struct service *service, const struct service_hold *hold, uint64_t offset, uint64_t *end);
	int (*take)(struct service *service, struct service_take *take);
	/* Any word but `working`. It can fail only for a late `ok`, whose take has no `inner`. */
	int (*take_answer)(struct service *service, struct service_take *take, const struct service_word *word);
	void (*take_working)(struct service *service, struct service_take *take);
	void (*take_end)(struct service *service, struct service_take *take, int how); /* enum service_take_end */
	/* Locks (locks.h). All NULL: there are none. */
	int (*lock)(struct service *service, struct service_lock *lock);
	void (*unlock)(struct service *service, struct service_lock *lock, bool stay);
	uint32_t (*locks_lease_ms)(struct service *service);
	uint32_t (*lock_safe_ms)(struct service *service, const struct service_lock *lock);
};

#define SERVICE_WATCH_LISTS 2048u /* that the watches of single logs are spread over */
/* Embedded in what implements it; all but ops is zero at first, and is service.c's own. */
struct service {
	const struct service_ops *ops;
	struct {
		void (*cb)(void *arg);
		void *arg;
	} ready[SERVICE_READY_MAX];
	size_t ready_count;
	bool is_remote;    /* set by a client: every read takes a round trip */
	unsigned withheld; /* set by a client: enum service_withheld */
	const char *denial; /* set by a client: why its server shows it none of the watched logs; else NULL */
	struct service_rounds rounds;
	struct service_times times;
	struct service_budget budgets[SERVICE_BUDGETS];
	struct service_watch *watches, *next_watch;
	bool marks_logs; /* set by an implementation that calls service_mark_log: else all logs count as changed */
	struct service_watch *log_watches[SERVICE_WATCH_LISTS]; /* by id modulo their number */
	uint64_t marked[SERVICE_WATCH_LISTS / 64];
	struct service_watch *list_watches;
	bool list_marked;
	uint64_t certificate_until_s, certificate_changes;
	char certificate_refusal[SERVICE_HEALTH_SIZE];
	unsigned voters, voters_away;
	char away[SERVICE_AWAY_SIZE];
	char weak[SERVICE_NAME_SIZE];
	enum service_condition weak_condition;
	uint64_t disk_free_size; /* service_tell_disk; 0: unknown */
	uint32_t disk_reader;    /* service_tell_disk_reader */
	enum service_condition stray; /* service_tell_stray */
	struct service_broker broker;
	char kafka_fault[SERVICE_HEALTH_SIZE];
	bool (*has_members)(void *coordinator, const char *name); /* service_coordinate */
	void *coordinator;
	/* service_set_roster_format */
	int (*read_roster)(const struct service_roster *roster, int (*cb)(void *, const struct service_consumer *),
	                   void *arg);
};

/* Whether a member is stray (cluster/members/stray.h). It refuses changes by itself, with -ESHUTDOWN. Each interface
 * must refuse reads in the same way, unless they are for a backup. It does so before it checks the caller, whose token
 * or rights only the other cluster may know. */
static inline bool service_is_stray(const struct service *service)
{
	return service->stray == SERVICE_STRAY;
}
/* Whether a member has yet to find out if it is stray. Interfaces let such requests wait meanwhile. */
static inline bool service_is_listening(const struct service *service)
{
	return service->stray == SERVICE_CHECKING;
}
/* Sets these two states: SERVICE_STRAY, SERVICE_CHECKING, or SERVICE_WELL for neither. A change calls the watches. */
void service_tell_stray(struct service *service, enum service_condition stray);
/* From now on service_state gives this certificate_until_s and certificate_refusal. A change calls the watches. */
void service_tell_certificate(struct service *service, uint64_t until_s, const char *refusal);
/* Tells a member how many bytes are free on its disk, so that it can name a reader before that fills it. */
void service_tell_disk(struct service *service, uint64_t free_size);
/* Sets the reader that service_excess_blame gives for a full disk; 0: none. */
void service_tell_disk_reader(struct service *service, uint32_t reader);
/* The members, or their states, may have changed: from now on service_state gives the voters as service_members has them. */
void service_tell_members(struct service *service);
/* Its part that finds kafka_fault. */
void service_judge_brokers(struct service *service, const struct service_member *members, size_t count);

/* If an answered command has failed at a limit of the cluster's replicated state, reports that (pool_refuse_fixed). */
void service_command_report(struct service *service, const struct service_command *command);
/* Whether so many bytes are the key of a setting. */
bool service_is_key(const char *key, size_t size);
/* Whether somebody waits for room in the queue; and tells those who do. */
bool service_awaits_room(const struct service *service);
void service_tell_ready(struct service *service);
/* A log has changed, or any may have: the next service_tell_more calls its watches, too. */
void service_mark_log(struct service *service, uint32_t log);
void service_mark_logs(struct service *service);
/* Likewise for service_watch_list: a log was created or removed. service_mark_logs includes this. */
void service_mark_list(struct service *service);
/* There is more to read: tells who watches. Not from within another call of it. */
void service_tell_more(struct service *service);

#endif
