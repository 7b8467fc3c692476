/* Commands, which change anything but records: a part of service.h. */
#ifndef CLOG_SERVICE_COMMAND_H
#define CLOG_SERVICE_COMMAND_H

#include "service/errors.h"
#include "service/flags.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct service;
struct service_log;
struct service_reader;
struct service_holder;
struct service_reader_mark;
struct service_commit;
struct service_roster;

/* How a reader's records are handed out (queue.h). All zeros is the default. */
struct service_delivery {
	uint32_t in_flight;   /* records that are out at once by takes; 0 means 1, which keeps the order */
	uint32_t attempts;    /* after so many failed ones a record is set aside; 0: never */
	uint32_t dead_letter; /* the id of the log that gets it; counts only with attempts */
	uint64_t timeout_ns;  /* after which a record in hand goes to somebody else, also from a holder; 0: never */
};

/* What a member is to the cluster: it votes; it has the log and does not vote; it has neither. */
enum service_role { SERVICE_VOTER, SERVICE_STANDBY, SERVICE_SPARE };

struct service_command;
typedef void (*service_command_cb)(struct service_command *command, void *arg);

/* Each kind has a row in command.c. 0 to 6 are CommandRequest.kind on the wire; the order of the others means nothing. */
enum service_command_kind {
	SERVICE_END = 0,      /* the log's end, no older than the call: value is the offset of the next record */
	SERVICE_TRIM = 1,     /* records below the offset go */
	SERVICE_RETAIN = 2,   /* keep at most so many bytes, and so long */
	SERVICE_SET_ROLE = 3, /* of a member */
	SERVICE_REMOVE = 4,   /* a member */
	SERVICE_TRANSFER = 5, /* leadership to a member */
	SERVICE_SET = 6,      /* a setting; without a value it goes */
	SERVICE_OPEN_SESSION, /* value is the id of a new session with the key */
	SERVICE_CREATE_LOG,   /* value is the id of a new log with the name */
	SERVICE_REMOVE_LOG,   /* one that is trimmed to its end */
	SERVICE_FIND_LOG, /* value is the id of the log with the name, no older than the call; service_log knows it then */
	SERVICE_LOG_FLAGS(SERVICE_FLAG_KIND) /* each sets its flag to `on` */
	/* Readers (readers.h) of the log. Errors as for logs; -EINVAL for an offset past the end. */
	SERVICE_CREATE_READER, /* value is the id of a new one with the name, at the offset or at the log's first */
	SERVICE_REMOVE_READER,
	/* To the offset, also while it is held. Forward it keeps what workers have done to later records; otherwise it forgets that. With
	 * `on` it does nothing unless it is forward. That is how a forward move is repeated, since the first one may have had effect. */
	SERVICE_MOVE_READER,
	SERVICE_READER_FLAGS(SERVICE_FLAG_KIND)
		SERVICE_FIND_READERS, /* as END; then what is known of the log's readers is no older than the call */
	SERVICE_DELIVERY, /* replaces its delivery. -ENOENT: no such dead-letter log; -EINVAL: that is its own log, or a limit */
	SERVICE_FIND_HOLDERS, /* value is the number of rows that the leader has, by offset; fills `holders` */
	SERVICE_PLACES,       /* a member's own: commits the places of the readers that it holds, given in `setting` */
	SERVICE_RAISE,        /* a member's own: raises the cluster to the level in `offset` */
	SERVICE_NEW_PRODUCER, /* value is an id for struct service_producer. Raises the level; errors as for CREATE_LOG */
	SERVICE_COMMIT,       /* a consumer group's offsets: creates or moves its readers in many logs (readers.h) */
	SERVICE_ROSTERS,      /* stores the members of consumer groups (rosters.h) */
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
	SERVICE_RIGHT_CONSUME,
	SERVICE_RIGHT_ADMIN,
};

struct service_command_row {
	const char *name;   /* in events */
	const char *method; /* its path in gRPC; NULL: it travels in a CommandRequest */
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

struct service_command {
	/* Asked, set by the caller. */
	enum service_command_kind kind;
	uint32_t log; /* see enum service_subject */
	uint32_t reader;
	bool on;
	const char *name;        /* CREATE_LOG, FIND_LOG, CREATE_READER, COMMIT; borrowed until it is answered */
	uint64_t offset;         /* TRIM */
	uint64_t bytes, time_ns; /* RETAIN; 0: all, for ever */
	uint64_t member;         /* SET_ROLE, REMOVE, TRANSFER: its id */
	enum service_role role;  /* SET_ROLE */
	const char *key;         /* SET; borrowed, as the value is, until it is answered */
	const void *setting;     /* SET: the value */
	size_t setting_size;     /* SET: its bytes; 0: the setting goes */
	bool force;              /* SET: by a client, the access list also where it shuts that client out */
	uint64_t session_key;    /* OPEN_SESSION: any number but 0, that nobody guesses */
	struct service_delivery delivery; /* DELIVERY */
	struct service_holder *holders;   /* FIND_HOLDERS: the caller's room for SERVICE_HOLDERS_MAX */
	/* FIND_READERS: NULL, or the caller's room for SERVICE_ALL_MARKS_MAX. Gets the marks of the log's readers as of the same entry
	 * as their places, each reader's together and by offset. */
	struct service_reader_mark *marks;
	size_t mark_count;
	struct service_commit *commits; /* COMMIT; borrowed until it is answered */
	size_t commit_count;
	struct service_roster *rosters; /* ROSTERS; borrowed likewise */
	size_t roster_count;
	uint64_t term; /* COMMIT, ROSTERS: in which this member leads */
	/* The answer. Refused: -EINVAL (past the end; leadership for a member that does not vote), -ENOENT (no such
	 * member), -EBUSY (another change of the members is under way, or the last voter would go), -ENOSPC (a setting:
	 * there is no room for it), -EHOSTUNREACH (no leader by the deadline), -ESHUTDOWN. -ETIMEDOUT, -ECONNABORTED:
	 * unknown. All commands but TRANSFER may be given again without harm.
	 * CREATE_LOG: -EEXIST (value is the id of that log), -EMLINK (there are SERVICE_LOGS_MAX), -EPROTONOSUPPORT (the
	 * member whose id is in value runs an older version, or cannot be asked). REMOVE_LOG: -ENOTEMPTY, -EBUSY (it
	 * is a reader's dead-letter log). FIND_LOG: -ENOENT. -EIDRM and -EUCLEAN as for an append. */
	int status;
	uint64_t value;
	/* Private to the service. */
	service_command_cb cb;
	void *arg;
	struct service_command *next;
	uint64_t deadline;
	uint64_t number;
	uint64_t entry;
	uint64_t again; /* when it may be asked again, and how long that is after the time before */
	uint64_t wait;
	uint64_t token; /* tells a repetition of this command from another one like it */
	bool sent;
};

/* Always PENDING or an error: -ESHUTDOWN (as for an append), -ENOMEM, -EAGAIN (too many are under way), -EINVAL (a key
 * or a new log's name that is invalid), -EPERM (removing the default log), -EIDRM, -EMSGSIZE (a value of more than SERVICE_VALUE_SIZE_MAX bytes). */
int service_command(struct service *service, struct service_command *command, service_command_cb cb, void *arg);

/* The right that this command takes now. That is its row's, but admin to change a reader that has `keep`, which decides what
 * retention spares, and for a command that raises the cluster's level. */
enum service_right service_command_right(struct service *service, const struct service_command *command);

/* Why a command about a member (SET_ROLE, REMOVE, TRANSFER) ended with that status, for a person. NULL: strerror says it,
 * or it is another command. Static. */
const char *service_member_reason(enum service_command_kind kind, int status);

/* Why a command failed with that status, for a person, where the cause lies in a log, a reader or a name; else NULL. The sentence is
 * static or in text, and never contains the name. */
#define SERVICE_REASON_SIZE 256u
const char *service_log_reason(struct service *service, const struct service_command *command, int status,
                               char text[SERVICE_REASON_SIZE]);

#endif
