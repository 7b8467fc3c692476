/* Control commands: entries of type LOG_CONTROL that change the machine. controls.def has a row for each, and
 * docs/internals/formats.md the bytes.
 *
 * A control above level 1 has a frame of version 2 or later, although it has no runs. That only serves to make an older
 * member refuse the frame: it reports a newer format, and not damage. For the same reason, a restore at level 4 or 5
 * appends a CONTROL_RETAIN_LOG that changes nothing. */
#ifndef CLOG_CLUSTER_MACHINE_CONTROL_H
#define CLOG_CLUSTER_MACHINE_CONTROL_H

#include "cluster/machine/delivery_code.h"
#include "service/service.h"

enum control_type {
#define CONTROL(name, number, owner, level, stored, has_payload, wakes_log) CONTROL_##name = (number),
#include "cluster/machine/controls.def"
#undef CONTROL
};

/* The part of the state that a control is about. The file of that name checks and applies its entries. */
enum control_owner {
	CONTROL_OF_MACHINE,
	CONTROL_OF_CATALOG,
	CONTROL_OF_READERS,
	CONTROL_OF_COMMITS,
	CONTROL_OF_KEPT,
	CONTROL_OF_AGENDAS,
};

struct control_row {
	enum control_owner owner;
	uint32_t level;   /* that the cluster needs for its entry; if it is not stored, that the leader must know */
	bool stored;      /* it becomes an entry; otherwise it is only a message to the leader */
	bool has_payload; /* key, value and texts follow its numbers */
	bool wakes_log;   /* after it a member wakes the log's watchers, and looks for space to free */
};

/* All zeros for a number that is no type. */
struct control_row control_row(enum control_type type);

struct control {
	enum control_type type;
	uint64_t offset;       /* CONTROL_TRIM; of a CONTROL_LOCK_FLOOR, an entry */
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
	uint64_t window_ms; /* CONTROL_IDS; 0: off */
	uint32_t level;    /* CONTROL_RAISE */
	uint32_t from;     /* CONTROL_REDRIVE: the dead-letter log, */
	uint64_t end;      /* and the end of its range from the offset on */
	uint32_t companion;       /* CONTROL_COMPANION: its id */
	uint64_t turn, forgotten; /* CONTROL_PASS: as in struct kept */
	uint64_t kept;            /* CONTROL_CONFIGS: as in SERVICE_CONFIGURE; 0 in an entry */
	struct service_delivery delivery;
};

/* Whether it needs a frame of version 2 or later. */
static inline bool control_is_extended(const struct control *control)
{
	return control_row(control->type).level > 1;
}

#define CONTROL_PLACE_SIZE 32u
#define CONTROL_MARK_SIZE 16u
#define CONTROL_OUTCOME_SIZE 24u
#define CONTROL_DELIVERY_SIZE_MAX (4u + DELIVERY_CODE_SIZE_MAX) /* bytes that follow its numbers */
#define CONTROL_PASS_SIZE 16u                                   /* likewise */
#define CONTROL_COMMIT_SIZE 24u
#define CONTROL_AGENDA_SIZE 48U
#define CONTROL_SIZE 32u /* bytes of a command, but for what follows its numbers */
#define CONTROL_SIZE_MAX (CONTROL_SIZE + SERVICE_KEY_SIZE - 1 + SERVICE_VALUE_SIZE_MAX) /* a name and its rows take no more than a value */

/* Encodes into CONTROL_SIZE bytes, and more for a setting, a level, a name, a delivery, a cap or rows. Returns the size. */
size_t control_encode(const struct control *control, unsigned char *data);
/* -EBADMSG when the bytes are no command. What is borrowed lies in them. */
int control_decode(const void *data, size_t size, struct control *control);

#endif
