/* SERVICE_REDRIVE (service/letters.h): sends dead letters back to their log.
 *
 * The leader keeps nothing between two commands. For each it reads one range of the dead-letter log, proposes an entry
 * for each letter there that waits (queue/aside.h), and answers with counts. It judges by the machine, which includes
 * uncommitted entries, so neither a repeated command nor a concurrent one sends a letter again. The member that was
 * asked moves the caller's range on, past all that is sent or trimmed. */
#ifndef CLOG_CLUSTER_LOGS_REDRIVE_H
#define CLOG_CLUSTER_LOGS_REDRIVE_H

#include "cluster/machine/marks.h"
#include "service/letters.h"

struct cluster;

/* The work of one command. */
#define REDRIVE_READ_SIZE (1u << 20) /* bytes that it reads, about */
#define REDRIVE_PASSED_MAX 2048u     /* records that it looks at */
#define REDRIVE_SENT_MAX 256u        /* letters that it sends */
/* A redrive begins no new mark once all readers have so many, so that it never takes the marks that workers need. */
#define REDRIVE_MARKS_MAX (MARKS_SHARED_MAX / 2)

/* The leader's one read. Commands are parked while it is with the host. */
struct redrive {
	enum { REDRIVE_IDLE, REDRIVE_READING, REDRIVE_READ } state;
	struct service_read read;
};

/* As leader: decides a CONTROL_REDRIVE, as command_take does. *value is for redrive_finish. */
int redrive_take(struct cluster *cluster, const struct control *control, uint64_t *value);
/* Updates the command's argument with the leader's answer. */
void redrive_finish(const struct cluster *cluster, struct service_command *command);

#endif
