/* Commands, which change anything but records: a part of service.h. */
#ifndef CLOG_SERVICE_COMMAND_H
#define CLOG_SERVICE_COMMAND_H

#include "service/change.h"
#include "service/errors.h"
#include "service/flags.h"

#include <stdbool.h>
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

/* What a member is to the cluster: it votes; it has the log and does not vote; it has neither. */
enum service_role { SERVICE_VOTER, SERVICE_STANDBY, SERVICE_SPARE };
_Static_assert(SERVICE_SPARE == 2, "other versions use these numbers: add new ones at the end");

struct service_command;
typedef void (*service_command_cb)(struct service_command *command, void *arg);

/* Each kind has a row in command.c. 0 to 6 are CommandRequest.kind on the wire; the order of the others means
 * nothing. */
enum service_command_kind {
	SERVICE_END = 0,      /* finds the log's end, no older than the call */
	SERVICE_TRIM = 1,     /* drops the records below the offset, kept ones too. -EPERM: service_log_spares_keys */
	SERVICE_RETAIN = 2,   /* sets how much of a log is kept. -EINVAL: it would overtake a delay (change.h) */
	SERVICE_SET_ROLE = 3, /* of a member */
	SERVICE_REMOVE = 4,   /* a member */
	SERVICE_TRANSFER = 5, /* leadership to a member */
	SERVICE_SET = 6,      /* changes or removes a setting */
	SERVICE_OPEN_SESSION,
	SERVICE_CREATE_LOG,
	SERVICE_REMOVE_LOG, /* one that is trimmed to its end */
	SERVICE_FIND_LOG,   /* finds a log by its name, no older than the call; service_log knows it then */
	SERVICE_LOG_FLAGS(SERVICE_FLAG_KIND) /* each sets its flag to `on` */
	/* Has the leader compact the log up to the offset, or as far as it can: to its last record, or to its slowest
	 * reader. It answers at once with that `cut`. The pass is over when the log's first_offset has reached it.
	 * Until then give the command again, with that offset: a new leader knows nothing of it, and it reports a pass
	 * that has failed, with -EIO (damage) or -ENOSPC. -EMEDIUMTYPE: the log is not compacted. */
	SERVICE_COMPACT_NOW,
	/* Readers (readers.h) of the log. Errors as for logs; -EINVAL for an offset past the end. */
	SERVICE_CREATE_READER, /* at the offset, or at the log's first if that is higher */
	SERVICE_REMOVE_READER,
	/* Moves it also while it is held. Only a forward move keeps what workers have done to later records. */
	SERVICE_MOVE_READER,
	SERVICE_READER_FLAGS(SERVICE_FLAG_KIND)
		SERVICE_FIND_READERS, /* as END; then what is known of the log's readers is no older than the call */
	/* Sets its delivery. -ENOENT: no such dead-letter log; -EINVAL: service_change_flaw says why. */
	SERVICE_DELIVERY,
	SERVICE_FIND_HOLDERS, /* lists who has the reader's records at the leader, by offset */
	SERVICE_FIND_FAILING, /* lists its records that have failed and are not done, by offset */
	SERVICE_FIND_WAITING, /* the same with those that were put off. -EPROTONOSUPPORT: the leader is older */
	/* Makes the record at the offset, or SERVICE_WAKE_ALL, due now; nothing happens to one that does not wait.
	 * -EINVAL: no such record yet. Raises the level, with the errors of RAISE. */
	SERVICE_WAKE,
	/* Makes the record at the offset done, also while a worker has it, and counts it in `skipped`; nothing happens
	 * if it is done. -EINVAL: no such record yet. -EBUSY: a group holds the reader. -EOVERFLOW: no room for a
	 * mark. */
	SERVICE_SKIP,
	SERVICE_REDRIVE,      /* sends its dead letters back to its log (letters.h) */
	SERVICE_PLACES,       /* a member's own: commits the places of the readers that it holds */
	/* Raises the cluster's level if that is lower. -EINVAL: no such level. -EPROTONOSUPPORT as for CREATE_LOG. */
	SERVICE_RAISE,
	SERVICE_COMPRESS,     /* sets the switch of compression.h to `on`. Raises the level; errors as for RAISE */
	SERVICE_NEW_PRODUCER, /* issues an id for struct service_producer. Raises the level; errors as for CREATE_LOG */
	SERVICE_COMMIT,       /* a consumer group's offsets: creates or moves its readers in many logs (readers.h) */
	SERVICE_ROSTERS,      /* stores the members of consumer groups (rosters.h) */
	/* Stores configs (configs.h) with the log, at a member. If that changes any it raises the level, with the
	 * errors of RAISE. -EINVAL: they are malformed. -EOVERFLOW: SERVICE_ALL_CONFIGS_SIZE. -ENOSPC. */
	SERVICE_CONFIGURE,
	SERVICE_FIND_LOCKS, /* lists the locks on the log's keys (locks.h) */
	SERVICE_COMMAND_KINDS
};

/* What a command is about, and so which of its fields count. */
enum service_subject {
	SERVICE_OF_CLUSTER,
	SERVICE_OF_MEMBER,   /* member */
	SERVICE_OF_LOG_NAME, /* name: a log that need not exist */
	SERVICE_OF_LOG,      /* log */
	SERVICE_OF_READERS,  /* log: all its readers, or a new one with the name */
	SERVICE_OF_READER,   /* log and reader */
};

/* The right that a command takes on its log. One about the cluster or a member is judged on the default log. */
enum service_right {
	SERVICE_RIGHT_NOBODY, /* no interface may give it */
	SERVICE_RIGHT_ANY,    /* any of the others, or observe */
	SERVICE_RIGHT_PRODUCE,
	SERVICE_RIGHT_READ,
	SERVICE_RIGHT_READ_OR_ADMIN, /* an administrator has to find a reader before changing it */
	SERVICE_RIGHT_CONSUME,
	SERVICE_RIGHT_ADMIN,
};

struct service_command_row {
	const char *name;   /* in events */
	const char *method; /* its path in gRPC; NULL: it travels in a CommandRequest; empty: gRPC lacks it */
	enum service_subject subject;
	enum service_right right; /* the least: service_command_right has the whole rule */
	bool read_only;
	bool repeatable; /* it may be given again after an unknown outcome */
	unsigned level;  /* of the first format whose members know it */
	const char *flag, *word; /* of a command that sets a flag (flags.h), else NULL */
	unsigned bit;
};

/* Whether a command with the row names a log by its id; whether it is about that log's readers. */
bool service_command_has_log(const struct service_command_row *row);
bool service_command_has_readers(const struct service_command_row *row);
/* The row of a kind below SERVICE_COMMAND_KINDS. Static. */
const struct service_command_row *service_command_row(enum service_command_kind kind);
/* Gives the command that sets the flag of that name, of SERVICE_OF_LOG or SERVICE_OF_READER. False if there is none. */
bool service_flag_find(enum service_subject subject, const char *name, enum service_command_kind *kind);
/* Whether a row's flag is on in its subject: the log or the reader. */
bool service_flag_is_on(const struct service_command_row *row, const struct service_log *log,
                        const struct service_reader *reader);
/* The lowest level that can store these flags of a log or of a reader, given as bits; 1 if none is on. */
unsigned service_flags_level(enum service_subject subject, unsigned flags);

/* How far a member has come with a survey (cluster/commands/survey.h). */
struct service_survey {
	uint64_t until_ms; /* 0: it has not begun */
	uint64_t question; /* the number of its request to the leader; 0: none is open */
	uint32_t visited;  /* readers of the log */
	uint32_t awaited;  /* the reader whose record is being read; 0: none */
	bool finished;
};

/* The fields that only the service uses, while a command is under way. cluster/core/request.h has the rules. */
struct service_transit {
	struct service_command *next;
	uint64_t number; /* of its request */
	unsigned state;
	bool forward;    /* MOVE_READER: it went forward when it was given */
	bool repeated;   /* it was sent more than once */
	bool possible;   /* an entry that may have carried it out has been applied here */
	uint32_t created; /* the id that an applied entry with its token has given out; 0: none */
	uint64_t asked;   /* the member that was sent the last try */
	uint64_t token;  /* CREATE_LOG, CREATE_READER: tells a repetition from another command with the same name */
	uint64_t entry;  /* that this member must apply before it answers */
	uint64_t deadline_ms;
	uint64_t resend_ms;      /* when it is sent again if it has no answer */
	uint64_t resend_wait_ms; /* how long the next try may take */
	struct service_survey survey;
};

/* The caller zeroes it, and sets the kind, the subject and that kind's arguments. The service borrows the command, and
 * all that it points to, until it has answered. */
struct service_command {
	enum service_command_kind kind;
	/* The subject. The kind's row says which of these count (enum service_subject). */
	uint32_t log;
	uint32_t reader;
	uint64_t member;
	const char *name; /* of a log, a new reader, or the group of a COMMIT */
	/* The arguments. Check the kind before you read one. The largest is first, so an initializer zeroes all. */
	union {
		struct service_delivery delivery; /* DELIVERY */
		struct {
			const char *key;
			const void *value;
			size_t size; /* 0 removes the setting */
			bool force;  /* a client may set an access list that shuts it out */
			/* The cluster is raised to this level first, with the errors of RAISE; 0: any will do.
			 * gate_judge sets it, and the service clears it once the level is reached. */
			unsigned level;
		} set;
		struct {
			uint64_t offset;   /* TRIM, COMPACT_NOW, CREATE_READER, MOVE_READER, SKIP, WAKE */
			bool only_forward; /* MOVE_READER does nothing unless it goes forward: safe to repeat */
		};
		struct service_retention retain;
		struct {
			const void *rows;
			size_t size; /* in bytes */
		} places;
		struct {
			struct service_commit *rows;
			size_t count;
			uint64_t term; /* in which this member leads */
			bool holds;    /* the group also holds the readers */
		} commit;
		struct {
			struct service_roster *rows;
			size_t count;
			uint64_t term; /* in which this member leads */
		} rosters;
		struct {
			const char *text;
			uint64_t kept; /* the bits of the configs that stay as they are */
		} configure;
		bool on;                          /* COMPRESS, and the kinds that set a flag */
		enum service_role role;           /* SET_ROLE */
		uint64_t level;                   /* RAISE */
		uint64_t session_key;             /* OPEN_SESSION: any number but 0, that nobody guesses */
		struct service_holder *holders;   /* FIND_HOLDERS: the caller's room for SERVICE_HOLDERS_MAX */
		struct service_lock_row *locks;   /* FIND_LOCKS: likewise, for SERVICE_LOCK_ROWS_MAX */
		struct service_redrive *redrive;  /* REDRIVE */
		struct {
			/* FIND_FAILING, FIND_WAITING: the caller's room for SERVICE_FAILING_MAX rows */
			struct service_failing *failing;
			uint64_t failing_from; /* the lowest offset to list */
		};
		struct {
			/* FIND_READERS: NULL, or the caller's room for SERVICE_ALL_MARKS_MAX. It gets the marks of the
			 * log's readers as of the same entry as their places: by the reader's slot, then by offset. */
			struct service_reader_mark *marks;
			/* Where that page begins: at this reader's slot, and there at this offset. 0 at first. */
			uint32_t marks_reader;
			uint64_t marks_from;
			bool survey; /* it also gathers their activity (activity.h) */
			/* With marks, at a client: NULL, or room for SERVICE_CONFIGS_SIZE. It gets the log's. */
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
		uint64_t lock_count;    /* FIND_LOCKS: of all, also those that had no room */
		uint64_t cluster_level; /* RAISE */
		uint64_t cut;           /* COMPACT_NOW */
		uint64_t old_member;    /* with -EPROTONOSUPPORT: it runs an older version, or cannot be asked */
	};
	size_t mark_count; /* FIND_READERS */
	bool more_marks;   /* likewise: the page is full, so ask again from the end of its last mark */
	bool many_marks;   /* likewise, at a member: they do not fit a backup below SERVICE_AGENDA_LEVEL */
	uint32_t spare_marks; /* likewise: how many more of this log would fit such a backup of all logs */
	unsigned lifted;   /* RETAIN, DELIVERY: the bits of the settings that went back to their defaults */
	/* Private to the service. */
	service_command_cb cb;
	void *arg;
	struct service_transit transit;
};

/* Always PENDING or an error: -ESHUTDOWN (as for an append), -ENOMEM, -EAGAIN (too many are under way), -EINVAL (a key
 * or a new log's name that is invalid), -EPERM (removing the default log), -EIDRM, -EMSGSIZE (a value of more than
 * SERVICE_VALUE_SIZE_MAX bytes). */
int service_command(struct service *service, struct service_command *command, service_command_cb cb, void *arg);

/* The level that the cluster must have before it can carry out a command; 1 if any will do. */
unsigned service_command_level(const struct service_command *command);

/* The right that this command takes now. That is its row's, but admin to change a reader that has `keep`, which decides
 * what retention spares; to remove a paused reader, since a new one of its name would run; and for a command that
 * raises the cluster's level. */
enum service_right service_command_right(struct service *service, const struct service_command *command);

/* Why a command about a member (SET_ROLE, REMOVE, TRANSFER) ended with that status, for a person. NULL: strerror says
 * it, or it is another command. Static. */
const char *service_member_reason(enum service_command_kind kind, int status);

/* Why a command failed with that status, for a person, where the cause lies in a log, a reader, a name or a level; else
 * NULL. The sentence is static or in text, and never contains the name. */
#define SERVICE_REASON_SIZE 256u
const char *service_log_reason(struct service *service, const struct service_command *command, int status,
                               char text[SERVICE_REASON_SIZE]);

#endif
