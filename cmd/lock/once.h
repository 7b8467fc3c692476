/* once: the key of `clog key lock --once`, which lists the labels of the latest successful runs, one on each line.
 *
 * A list is needed because a run may be late. If the key had only the last label, a waiter with yesterday's would run
 * again, and then make today's run again, too. Labels are not compared by order, since one run with a wrong clock would
 * then suppress all later ones. */
#ifndef CLOG_CMD_LOCK_ONCE_H
#define CLOG_CMD_LOCK_ONCE_H

#include "cmd/tool/remote.h"
#include "service/locks.h"

#define ONCE_LABEL_MAX 255U /* bytes of a label */
#define ONCE_LIST_MAX 4096U /* bytes of the key's value; the oldest labels make room for new ones */

struct once {
	bool done;   /* the key already lists the label */
	size_t size; /* of the list */
	/* The value to store after a success, with room for the labels that will be dropped. */
	char list[ONCE_LIST_MAX + ONCE_LABEL_MAX + sizeof "\n\n"];
};

/* Reads the key of a held lock. Unless it lists the label, also checks that once_store would be accepted. Returns false
 * with a message if either fails. */
bool once_prepare(struct once *once, struct remote *remote, const struct service_lock *lock, const char *label,
                  struct clog_error *err);
/* Adds the label to the key, provided that the lock is still held. Returns false with a message. */
bool once_store(const struct once *once, struct remote *remote, const struct service_lock *lock,
                struct clog_error *err);

#endif
