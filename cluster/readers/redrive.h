/* SERVICE_REDRIVE (service/readers/letters.h): sends dead letters back to their log.
 *
 * The leader keeps nothing between two commands. For each it reads one range of the dead-letter log, proposes an entry
 * for each letter there that waits (logs/letters.h), and answers with counts. It judges by the machine, which includes
 * uncommitted entries, so neither a repeated command nor a concurrent one sends a letter again. The member that was
 * asked moves the caller's range on, past all that is sent or trimmed.
 *
 * A letter for a compacted log is a conditional change (service/keys.h). The leader first looks up the keys of the
 * range, and then sends a letter that was current unless the guard has seen its key since (core/guard.c).
 *
 * A redrive leaves half of the shared marks alone: other readers' letters between the sent ones cost a mark each,
 * and must not take the marks that workers need. */
#ifndef CLOG_CLUSTER_READERS_REDRIVE_H
#define CLOG_CLUSTER_READERS_REDRIVE_H

#include "cluster/machine/marks.h"
#include "service/readers/letters.h"

struct cluster;

/* The work of one command. */
#define REDRIVE_READ_SIZE (1u << 20) /* bytes that it reads, about */
#define REDRIVE_PASSED_MAX 2048u     /* records that it looks at */
#define REDRIVE_SENT_MAX 256u        /* letters that it sends */
#define REDRIVE_KEYS_MAX 64U         /* records that it looks at, for a compacted log */
#define REDRIVE_OUTDATED_MAX 15U     /* letters that it leaves as outdated: the answer has four bits for them */
/* A redrive begins no new mark once all readers have so many, so that it never takes the marks that workers need. */
#define REDRIVE_MARKS_MAX (MARKS_SHARED_MAX / 2)

/* What the lookup of a letter's key has found. */
struct redrive_key {
	int status;       /* 0: the letter is current; -EEXIST: it is outdated; or an error of SERVICE_KEY */
	uint64_t version; /* or SERVICE_VERSION_NONE */
	uint64_t as_of;
};

/* The leader's one read. Commands are parked while it is with the host. */
struct redrive {
	enum { REDRIVE_IDLE, REDRIVE_READING, REDRIVE_READ } state;
	struct service_read read;
	uint32_t log;   /* that the letters are for */
	bool compacted; /* that log was, so the rest applies */
	struct service_read lookup;
	uint32_t position, key_count; /* of the range's next record to look up, and how many lie before it */
	struct redrive_key keys[REDRIVE_KEYS_MAX];
};

/* As leader: decides a CONTROL_REDRIVE, as command_take does. *value is for redrive_finish. */
int redrive_take(struct cluster *cluster, const struct control *control, uint64_t *value);
/* Updates the command's argument with the leader's answer. */
void redrive_finish(const struct cluster *cluster, struct service_command *command);

#endif
