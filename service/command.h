/* Commands, which change anything but records: a part of service.h. */
#ifndef CLOG_SERVICE_COMMAND_H
#define CLOG_SERVICE_COMMAND_H

#include "base/pool/pool.h"
#include "service/attributes.h"
#include "service/change.h"
#include "service/errors.h"
#include "service/flags.h"

#include <stddef.h>
#include <stdint.h>

struct service;
struct service_log;
struct service_reader;
struct service_holder;
struct service_failing;
struct service_lock_row;
struct service_word;
struct service_reader_mark;
struct service_redrive;
struct service_commit;
struct service_roster;

/* A member's role: a voter votes and has the log, a standby only has the log, and a spare does neither. */
enum service_role { SERVICE_VOTER, SERVICE_STANDBY, SERVICE_SPARE };
static_assert(SERVICE_SPARE == 2, "other versions use these numbers: add new ones at the end");

struct service_command;
typedef void (*service_command_cb)(struct service_command *command, void *arg);

/* Each kind has a row in commands.def. 0 to 6 are CommandRequest.kind on the wire; the order of the others means
 * nothing. */
enum service_command_kind {
	SERVICE_END = 0,      /* finds the log's end, as of the call or later */
	SERVICE_TRIM = 1,     /* drops records below the offset, compacted ones too. -EPERM: it protects keys */
	SERVICE_RETAIN = 2,   /* sets a log's retention. -EINVAL: records would expire before a reader's delay ends */
	SERVICE_SET_ROLE = 3, /* changes a member's role */
	SERVICE_REMOVE = 4,   /* removes a member */
	SERVICE_TRANSFER = 5, /* hands the leadership to a member */
	SERVICE_SET = 6,      /* changes or removes a setting */
	SERVICE_OPEN_SESSION,
	SERVICE_CREATE_LOG,
	SERVICE_REMOVE_LOG, /* removes a log, which must be empty */
	SERVICE_FIND_LOG,   /* looks a log up by name, as of the call or later; service_log knows it then */
	SERVICE_LOG_FLAGS(SERVICE_FLAG_KIND) /* each sets its flag to `on` */
	/* Has the leader compact the log up to the offset, or as far as it can: to its last record, or to its slowest
	 * reader. The answer comes at once, with that offset in `cut`. Compaction is done when the log's first_offset
	 * reaches it. Until then repeat the command with that offset: a new leader knows nothing of it, and only the
	 * answer reports a failure, as -EIO (damage) or -ENOSPC. -EMEDIUMTYPE: the log is not compacted. */
	SERVICE_COMPACT_NOW,
	/* Commands on a log's readers (readers.h). Errors as for logs; -EINVAL for an offset past the end. */
	SERVICE_CREATE_READER, /* starts at the offset, or at the log's first offset if that is higher */
	SERVICE_REMOVE_READER,
	/* Sets a reader's offset, even while it is in use. Only a forward move keeps the results of later jobs. */
	SERVICE_MOVE_READER,
	SERVICE_READER_FLAGS(SERVICE_FLAG_KIND)
		SERVICE_FIND_READERS, /* as END, and also brings the list of the log's readers up to date */
	/* Sets a reader's delivery settings. -ENOENT: no such dead-letter log; -EINVAL: see service_change_flaw. */
	SERVICE_DELIVERY,
	SERVICE_FIND_HOLDERS, /* lists the workers that have the reader's records, by offset; the leader answers */
	SERVICE_FIND_FAILING, /* lists the reader's records that have failed and are not done, by offset */
	SERVICE_FIND_WAITING, /* as FIND_FAILING, plus postponed records. -EPROTONOSUPPORT: the leader is older */
	/* Makes the waiting record at the offset due now, or all failed ones with SERVICE_WAKE_ALL. Other records are
	 * not affected. -EINVAL: no such record yet. Raises the format level, with the errors of RAISE. */
	SERVICE_WAKE,
	/* Marks the record at the offset as done, even while a worker has it, and counts it in `skipped`. Does nothing
	 * if it is done. -EINVAL: no such record yet. -EBUSY: a consumer group holds the reader. -EOVERFLOW: too many
	 * records are done out of order. */
	SERVICE_SKIP,
	SERVICE_REDRIVE, /* sends a reader's dead letters back to its log (letters.h) */
	SERVICE_PLACES,  /* internal: a member commits the offsets of the readers that are held through it */
	/* Raises the cluster's level if that is lower. -EINVAL: no such level. -EPROTONOSUPPORT as for CREATE_LOG. */
	SERVICE_RAISE,
	SERVICE_COMPRESS,     /* turns the cluster's compression on or off. Raises the level; errors as for RAISE */
	/* Sets the window of append ids (ids.h); 0 turns them off, and forgets them. -EINVAL: out of range. Turning
	 * them on needs every member, and raises the level, with the errors of RAISE. */
	SERVICE_IDS,
	SERVICE_NEW_PRODUCER, /* issues an id for struct service_producer. Raises the level; errors as for CREATE_LOG */
	SERVICE_COMMIT,       /* a consumer group's offsets: creates or moves its readers in many logs (readers.h) */
	SERVICE_ROSTERS,      /* stores the members of consumer groups (rosters.h) */
	/* Stores a Kafka topic's settings (configs.h) with the log; only at a member. A change raises the level, with
	 * the errors of RAISE. -EINVAL: malformed. -EOVERFLOW: over SERVICE_ALL_CONFIGS_SIZE. -ENOSPC. */
	SERVICE_CONFIGURE,
	SERVICE_FIND_LOCKS,  /* lists the locks on the log's keys (locks.h) */
	SERVICE_FENCE,       /* issues a fencing token for a held lock on one of the log's keys (locks.h) */
	SERVICE_BREAK_LOCKS, /* takes a key's locks away from their holders (locks.h) */
	/* After a COMPACT_NOW has reached its cut: checks that no reader keeps a value readable that a record below the
	 * offset replaces or removes. Pass the log's end from before the COMPACT_NOW, so that later writes do not
	 * count. The result is in `check`. -ETXTBSY: a reader does, and `obstacle` names it. -EMEDIUMTYPE, -EIO. */
	SERVICE_CHECK_COMPACTION,
	/* Makes the stray member that gets it serve, and ignore the cluster that has stopped it. At any other member it
	 * does nothing. -ENOSPC. */
	SERVICE_OVERRIDE,
	SERVICE_COMMAND_KINDS
};

/* For a switch: the labels of all commands that set a flag. */
#define SERVICE_FLAG_CASE(kind, ...) case SERVICE_##kind:
#define SERVICE_FLAG_CASES SERVICE_LOG_FLAGS(SERVICE_FLAG_CASE) SERVICE_READER_FLAGS(SERVICE_FLAG_CASE)

/* The result of a SERVICE_CHECK_COMPACTION. The numbers are CommandResponse.value on the wire. */
enum service_check {
	SERVICE_CHECK_PASSED = 0,
	SERVICE_CHECK_RUNNING = 1, /* repeat the command within a second */
	SERVICE_CHECK_COMPACT_AGAIN =
		2, /* the readers have caught up since, so compact to the offset and check again */
};

/* The kind of thing that a command acts on. The comments name the fields of service_command that identify it. */
enum service_subject {
	SERVICE_OF_CLUSTER,
	SERVICE_OF_MEMBER,   /* member */
	SERVICE_OF_LOG_NAME, /* name: a log that need not exist */
	SERVICE_OF_LOG,      /* log */
	SERVICE_OF_READERS,  /* log: all its readers, or a new one with the name */
	SERVICE_OF_READER,   /* log and reader */
};

/* The right that a command requires on its log. Commands on the cluster or a member require it on the default log. */
enum service_right {
	SERVICE_RIGHT_NOBODY, /* no interface may issue the command */
	SERVICE_RIGHT_ANY,    /* any of the rights below will do, or `observe` */
	SERVICE_RIGHT_PRODUCE,
	SERVICE_RIGHT_READ,
	SERVICE_RIGHT_READ_OR_ADMIN, /* an administrator has to find a reader before changing it */
	SERVICE_RIGHT_CONSUME,
	SERVICE_RIGHT_ADMIN,
	SERVICE_RIGHT_LOCK, /* consume or produce */
};

/* What the answer to a command lists. */
enum service_listing {
	SERVICE_LISTS_NOTHING,
	SERVICE_LISTS_READERS,
	SERVICE_LISTS_HOLDERS, /* in `holders` */
	SERVICE_LISTS_JOBS,    /* in `failing` */
	SERVICE_LISTS_LOCKS,   /* in `locks` */
};

/* What older versions lack, in words for a message. */
#define SERVICE_FEATURE_LOGS "multiple logs or named readers"
#define SERVICE_FEATURE_QUEUES "work queues"
#define SERVICE_FEATURE_KEYS "compaction"
#define SERVICE_FEATURE_JOBS "retry and delay settings, pausing readers or skipping records"
#define SERVICE_FEATURE_LOCKS "locks"

struct service_command_row {
	const char *name;   /* the command's name in events */
	const char *method; /* its gRPC method's path; NULL: it is sent as a CommandRequest; empty: not in gRPC */
	enum service_subject subject;
	enum service_right right; /* the minimum; service_command_right may require more */
	unsigned level;           /* the first format level whose members know the command */
	const char *feature;      /* what members that do not know the command lack */
	bool read_only;
	bool once; /* it must not be repeated after an unknown outcome */
	enum service_listing listing;
	const char *flag, *word; /* if it sets a flag (flags.h): the flag's name, and clog's word for it; else NULL */
	unsigned bit;
};

/* Whether commands of the row's kind name a log by its id; and whether they act on that log's readers. */
bool service_command_has_log(const struct service_command_row *row);
bool service_command_has_readers(const struct service_command_row *row);
/* The row of a kind below SERVICE_COMMAND_KINDS. Static. */
const struct service_command_row *service_command_row(enum service_command_kind kind);
/* Finds the command that sets the named flag of a log (SERVICE_OF_LOG) or reader. False if there is no such flag. */
bool service_flag_find(enum service_subject subject, const char *name, enum service_command_kind *kind);
/* Whether the flag that the row's command sets is on: in `log` for a log's flag, else in `reader`. */
bool service_flag_is_on(const struct service_command_row *row, const struct service_log *log,
                        const struct service_reader *reader);
/* The lowest level that can store these flags of a log or of a reader, given as bits; 1 if none is on. */
unsigned service_flags_level(enum service_subject subject, unsigned flags);

/* A member's progress in gathering the activity figures of a log's readers (cluster/commands/survey.h). */
struct service_survey {
	uint64_t until_ms; /* the deadline; 0: gathering has not begun */
	uint64_t question; /* the number of the pending request to the leader; 0: none */
	uint32_t visited;  /* how many of the log's readers it has gone through */
	uint32_t awaited;  /* the reader whose record is being read; 0: none */
	bool finished;
};

/* The service's private state of a command in progress. cluster/core/request.h has the rules. */
struct service_transit {
	struct service_command *next;
	struct pool_charge charge;
	uint64_t number; /* identifies the command's request to the leader */
	unsigned state;
	bool forward;    /* MOVE_READER: the target was above the reader's offset when the command was issued */
	bool repeated;   /* it was sent more than once */
	bool possible;   /* this member has applied a log entry that may have carried out the command */
	uint32_t created; /* the id of the log or reader that an applied entry with `token` has created; 0: none */
	uint32_t leaders; /* how often it was sent to another member than before; 1 after its first try */
	uint64_t asked;   /* the id of the member to which the last attempt was sent */
	uint64_t token;  /* CREATE_LOG, CREATE_READER: tells a repetition from another command with the same name */
	uint64_t entry;  /* the Raft entry that this member must apply before it answers */
	uint64_t deadline_ms;
	uint64_t resend_ms;      /* when it is sent again if it has no answer */
	uint64_t resend_wait_ms; /* how long the next try may take */
	struct service_survey survey;
};

/* The caller zeroes it, and sets the kind, the subject and that kind's arguments. The service borrows the command, and
 * all that it points to, until it has answered. */
struct service_command {
	enum service_command_kind kind;
	/* What the command acts on. The kind's row says which of these fields apply (enum service_subject). */
	uint32_t log;
	uint32_t reader;
	uint64_t member;
	const char *name; /* of a log, a new reader, or the group of a COMMIT */
	struct pool_user user; /* the principal that has asked; gate_judge and gate_commit set it */
	/* If this is not NULL, a client stores the server's refusal here. Without a refusal, its code is 0. */
	struct clog_error *cause;
	/* The arguments. Check the kind before you read one. The largest is first, so an initializer zeroes all. */
	union {
		struct service_delivery delivery; /* DELIVERY */
		struct {
			const char *key;
			const void *value;
			size_t size; /* 0 removes the setting */
			bool force;  /* allows an access list that locks the caller out */
			/* The cluster is raised to this level first, with the errors of RAISE; 0: any will do.
			 * gate_judge sets it, and the service clears it once the level is reached. */
			unsigned level;
		} set;
		struct {
			/* TRIM, COMPACT_NOW, CHECK_COMPACTION, CREATE_READER, MOVE_READER, SKIP, WAKE */
			uint64_t offset;
			bool only_forward; /* MOVE_READER: never move backwards, so a repeat is safe */
		};
		struct service_retention retain;
		struct {
			const void *rows;
			size_t size; /* in bytes */
		} places;
		struct {
			struct service_commit *rows;
			size_t count;
			uint64_t term; /* the Raft term in which this member must still lead */
			bool holds;    /* the group also locks other consumers out of the readers */
		} commit;
		struct {
			struct service_roster *rows;
			size_t count;
			uint64_t term; /* the Raft term in which this member must still lead */
		} rosters;
		struct {
			const char *text;
			uint64_t kept; /* the bits of the configs that stay as they are */
		} configure;
		bool on;                          /* COMPRESS, and the kinds that set a flag */
		enum service_role role;           /* SET_ROLE */
		uint64_t level;                   /* RAISE */
		uint64_t window_ms;               /* IDS */
		uint64_t session_key;             /* OPEN_SESSION: a secret random number, not 0 */
		struct service_holder *holders;   /* FIND_HOLDERS: the caller's array of SERVICE_HOLDERS_MAX */
		uint64_t lock_token;              /* FENCE: service_lock.token */
		struct service_redrive *redrive;  /* REDRIVE */
		struct {
			/* FIND_LOCKS, BREAK_LOCKS: the caller's array of SERVICE_LOCK_ROWS_MAX rows */
			struct service_lock_row *locks;
			struct service_bytes lock_key; /* BREAK_LOCKS */
			uint32_t lock_pid;             /* BREAK_LOCKS: only holders with this process id; 0: all */
		};
		struct {
			/* FIND_FAILING, FIND_WAITING: the caller's array of SERVICE_FAILING_MAX rows */
			struct service_failing *failing;
			uint64_t failing_from; /* the lowest offset to list */
		};
		struct {
			/* FIND_READERS: NULL, or an array of SERVICE_ALL_MARKS_MAX. It gets the readers' acknowledged
			 * ranges and failure counts, as of the same entry as their offsets, by slot and offset. */
			struct service_reader_mark *marks;
			/* The page of marks begins at this reader's slot, and at this offset in it. 0 at first. */
			uint32_t marks_reader;
			uint64_t marks_from;
			bool survey; /* also gather the readers' workers, ages and other figures (activity.h) */
			/* With marks, at a client: NULL, or SERVICE_CONFIGS_SIZE bytes for the topic's settings. */
			char *configs;
		};
	};
	/* RETAIN, DELIVERY: the bits of the settings that stay as they are (change.h). The service fills these in. */
	unsigned kept;
	/* The answer. Refused: -EINVAL (past the end; leadership for a member that does not vote), -ENOENT (no such
	 * member), -EBUSY (another change of the members is under way, or the last voter would go), -ENOSPC (a setting:
	 * there is no room for it), -EHOSTUNREACH (no leader by the deadline), -ESHUTDOWN. -ETIMEDOUT, -ECONNABORTED:
	 * unknown. All commands but TRANSFER may be given again without harm.
	 * CREATE_LOG: -EEXIST (id is that log's), -EMLINK (there are SERVICE_LOGS_MAX), -EPROTONOSUPPORT. REMOVE_LOG:
	 * -ENOTEMPTY, -EBUSY (it is a reader's dead-letter log). FIND_LOG: -ENOENT. -EIDRM and -EUCLEAN as for an
	 * append. */
	int status;
	union {
		uint64_t value;         /* any of the following, for code that only passes it on */
		uint64_t next_offset;   /* END, FIND_READERS */
		uint64_t id;            /* OPEN_SESSION, CREATE_LOG, FIND_LOG, CREATE_READER, NEW_PRODUCER */
		uint64_t setting_entry; /* SET */
		uint64_t holder_count;  /* FIND_HOLDERS */
		uint64_t failing_count; /* FIND_FAILING, FIND_WAITING */
		uint64_t woken_count;   /* WAKE: records whose wait it has ended */
		uint64_t lock_count;    /* FIND_LOCKS, BREAK_LOCKS: including those that did not fit the array */
		uint64_t fence;         /* FENCE: the fencing token */
		uint64_t cluster_level; /* RAISE */
		uint64_t cut;           /* COMPACT_NOW: the offset up to which the log will be compacted */
		uint64_t check;         /* CHECK_COMPACTION: an enum service_check */
		uint64_t other_cluster; /* OVERRIDE: the id of the cluster that is ignored now; 0: it was not stray */
		uint64_t obstacle;      /* with -ETXTBSY, at a member: the id of the slowest reader */
		uint64_t old_member;    /* with -EPROTONOSUPPORT: the id of the outdated or unreachable member */
	};
	size_t mark_count;    /* FIND_READERS: rows in `marks` */
	bool more_marks;      /* FIND_READERS: the page is full, so ask again from the end of its last mark */
	bool many_marks;      /* FIND_READERS, at a member: too many marks for a backup below SERVICE_AGENDA_LEVEL */
	uint32_t spare_marks; /* FIND_READERS: how many more marks of this log a backup of that level could hold */
	unsigned lifted;   /* RETAIN, DELIVERY: the bits of the settings that went back to their defaults */
	/* Private to the service. */
	service_command_cb cb;
	void *arg;
	struct service_transit transit;
};

/* Starts a command. Returns PENDING or an error: -ESHUTDOWN (as for an append), -ENOMEM, -EAGAIN (too many are under
 * way), -EINVAL (a key or a new log's name that is invalid), -EPERM (removing the default log), -EIDRM, -EMSGSIZE (a
 * value of more than SERVICE_VALUE_SIZE_MAX bytes). */
int service_command(struct service *service, struct service_command *command, service_command_cb cb, void *arg);

/* The level that the cluster must have before it can carry out a command; 1 if any will do. */
unsigned service_command_level(const struct service_command *command);

/* The right that this command requires now. That is the one in its kind's row, but admin in three cases: to change a
 * reader that has `keep`, or to create or change SERVICE_HISTORY_READER, since that affects retention; to remove a
 * paused reader, since a new one with its name would run; and to raise the cluster's format level. */
enum service_right service_command_right(struct service *service, const struct service_command *command);

/* What a member lacks that is too old for the command with these arguments, for a message. Static. */
const char *service_command_feature(const struct service_command *command);

#endif
