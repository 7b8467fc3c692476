/* Control commands: entries of type LOG_CONTROL that change the machine. docs/internals/formats.md has the bytes. */
#ifndef CLOG_CLUSTER_MACHINE_CONTROL_H
#define CLOG_CLUSTER_MACHINE_CONTROL_H

#include "service/service.h"

enum control_type {
	CONTROL_SESSION = 1, /* opens a session, whose id is the entry's number */
	CONTROL_TRIM = 2,    /* records below the offset go */
	CONTROL_RETAIN = 3,  /* how much is kept */
	CONTROL_SETTING = 4, /* another value under a key, or none any more */
	CONTROL_RECOVER = 5, /* the log belongs to another cluster from here on; only `clog recover` appends it */
	/* For the table of logs (machine/catalog.h), in frames of version 2. */
	CONTROL_LEVEL =
		6, /* there can be many logs from here on; has the default log's beginning, time and retention */
	CONTROL_CREATE_LOG = 7, /* key is its name */
	CONTROL_REMOVE_LOG = 8,
	CONTROL_TRIM_LOG = 9, /* these two take the place of CONTROL_TRIM and CONTROL_RETAIN */
	CONTROL_RETAIN_LOG = 10,
	CONTROL_LOG_FLAG = 11,
	/* For its readers (machine/readers.h). */
	CONTROL_CREATE_READER = 12, /* key is its name */
	CONTROL_REMOVE_READER = 13,
	CONTROL_MOVE_READER = 14,
	CONTROL_READER_FLAG = 15,
	CONTROL_PLACES = 16, /* value has rows of CONTROL_PLACE_SIZE bytes */
	CONTROL_RAISE = 17,  /* the cluster has the level from here on; for all levels above CATALOG_LEVEL */
	/* For work queues (machine/marks.h). */
	CONTROL_DELIVERY = 18,
	CONTROL_MARKS = 19,   /* value has rows of CONTROL_MARK_SIZE bytes */
	CONTROL_HOLDERS = 20, /* a question to the leader, and never an entry */
	/* For consumer groups (machine/commits.h). */
	CONTROL_COMMITS =
		21, /* key is the name of new readers, or empty; value has rows of CONTROL_COMMIT_SIZE bytes */
	CONTROL_PRODUCER = 24, /* issues a producer's id (machine/producers.h) */
	/* For work queues at SERVICE_JOBS_LEVEL. */
	CONTROL_OUTCOMES = 25, /* as CONTROL_MARKS, with pauses: rows of CONTROL_OUTCOME_SIZE bytes */
	CONTROL_SKIP = 26,
	CONTROL_FAILING = 27, /* a question to the leader, and never an entry */
	CONTROL_REDRIVE = 28, /* a request to the leader, and never an entry; `on`: also unlabelled letters */
	CONTROL_CREWS = 29,   /* a question about a log (queue/crews.h), and never an entry */
	/* For compaction (machine/kept.h). */
	CONTROL_COMPANION = 30, /* gives a log one */
	CONTROL_PASS = 31,      /* trims a compacted log or its companion, and loses no current value */
	CONTROL_COMPACT = 32,   /* a request to the leader, and never an entry */
	CONTROL_COMPRESS = 33,  /* sets the cluster's switch for compression to `on` */
	CONTROL_CONFIGS = 40,   /* value is the text of a log's configs (machine/configs.h) */
};

struct control {
	enum control_type type;
	uint64_t offset;       /* CONTROL_TRIM */
	uint64_t retain_bytes; /* CONTROL_RETAIN; 0: all */
	uint64_t retain_ns;    /* CONTROL_RETAIN; 0: for ever */
	uint64_t cap;          /* CONTROL_RETAIN_LOG: as in struct service_retention */
	uint64_t session_key;  /* CONTROL_SESSION; 0: a member's own */
	uint64_t cluster;      /* CONTROL_RECOVER: its id (origin.h) */
	const char *key;       /* CONTROL_SETTING, with no NUL at the end; borrowed, as the value is */
	size_t key_size;
	const void *value;
	size_t value_size; /* 0: it goes */
	const char *texts; /* CONTROL_COMMITS: the metadata of its rows, each with a NUL; borrowed */
	size_t texts_size;
	uint32_t log, reader;
	bool on;
	unsigned flag;     /* CONTROL_LOG_FLAG, CONTROL_READER_FLAG: its bit (service/flags.h) */
	uint64_t position; /* of the offset in its stream */
	uint64_t time_ns;  /* CONTROL_LEVEL */
	uint64_t token;    /* CONTROL_CREATE_LOG, CONTROL_CREATE_READER */
	uint64_t producer; /* CONTROL_PRODUCER; 0 when it is asked for */
	uint32_t level;    /* CONTROL_RAISE */
	uint32_t from;     /* CONTROL_REDRIVE: the dead-letter log, */
	uint64_t end;      /* and the end of its range from the offset on */
	uint32_t companion;       /* CONTROL_COMPANION: its id */
	uint64_t turn, forgotten; /* CONTROL_PASS: as in struct kept */
	uint64_t kept;            /* CONTROL_CONFIGS: as in SERVICE_CONFIGURE; 0 in an entry */
	struct service_delivery delivery;
};

static inline bool control_is_extended(const struct control *control)
{
	return control->type >= CONTROL_LEVEL;
}

#define CONTROL_PLACE_SIZE 32u
#define CONTROL_MARK_SIZE 16u
#define CONTROL_OUTCOME_SIZE 24u
#define CONTROL_DELIVERY_SIZE_MAX 28u /* bytes that follow its numbers */
#define CONTROL_PASS_SIZE 16u         /* likewise */
#define CONTROL_COMMIT_SIZE 24u
#define CONTROL_SIZE 32u /* bytes of a command, but for what follows its numbers */
#define CONTROL_SIZE_MAX (CONTROL_SIZE + SERVICE_KEY_SIZE - 1 + SERVICE_VALUE_SIZE_MAX) /* a name and its rows take no more than a value */

/* Encodes into CONTROL_SIZE bytes, and more for a setting, a level, a name, a delivery, a cap or rows. Returns the size. */
size_t control_encode(const struct control *control, unsigned char *data);
/* -EBADMSG when the bytes are no command. What is borrowed lies in them. */
int control_decode(const void *data, size_t size, struct control *control);

#endif
