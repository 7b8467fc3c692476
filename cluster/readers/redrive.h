/* SERVICE_REDRIVE (service/readers/letters.h): sends dead letters back to their log.
 *
 * The leader keeps nothing between two commands. For each it reads one range of the dead-letter log, proposes an entry
 * for each letter there that waits (logs/letters.h), and answers with counts. It judges by the machine, which includes
 * uncommitted entries, so neither a repeated command nor a concurrent one sends a letter again. The member that was
 * asked moves the caller's range on, past all letters that are sent or trimmed.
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

/* Limits on the work of one redrive command. */
#define REDRIVE_READ_SIZE (1u << 20) /* about how many bytes of dead letters it reads */
#define REDRIVE_PASSED_MAX 2048u     /* the most records that it examines */
#define REDRIVE_SENT_MAX 256u        /* the most letters that it sends back */
#define REDRIVE_KEYS_MAX 64U         /* the most records that it examines for a compacted log */
#define REDRIVE_OUTDATED_MAX 15U     /* the most outdated letters that it passes: the answer has 4 bits for them */
/* A redrive begins no new mark once all readers have so many, so that it never takes the marks that workers need. */
#define REDRIVE_MARKS_MAX (MARKS_SHARED_MAX / 2)

/* The result of looking up a dead letter's key in the compacted log to which the letter would go back. */
struct redrive_key {
	int status;       /* 0: the letter is current; -EEXIST: it is outdated; or an error of SERVICE_KEY */
	uint64_t version; /* the offset of the key's current record, or SERVICE_VERSION_NONE */
	uint64_t as_of;
};

/* The leader's one read of dead letters for a redrive. Other redrive commands wait while it is pending. */
struct redrive {
	enum { REDRIVE_IDLE, REDRIVE_READING, REDRIVE_READ } state;
	struct service_read read;
	uint32_t log;   /* the log to which the letters go back */
	bool compacted; /* that log is compacted, so the following fields are used to look up the letters' keys */
	struct service_read lookup;
	uint32_t position, key_count; /* where in `read` the next letter to look up is; how many are done */
	struct redrive_key keys[REDRIVE_KEYS_MAX];
};

/* As leader: sends back a range of dead letters. Returns as command_take; *value has counts for redrive_finish. */
int redrive_take(struct cluster *cluster, const struct control *control, uint64_t *value);
/* Adds the counts in the leader's answer to the caller's service_redrive, and advances its offset. */
void redrive_finish(const struct cluster *cluster, struct service_command *command);

#endif
