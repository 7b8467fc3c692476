/* handover: from one clogd or clog mount to the next, with the mounts staying in use.
 *
 * On SIGUSR2 the process asks the program that is at its path now whether it can go on with the same options, ends as
 * on SIGTERM but for the mounts, and becomes that program. The mounts' descriptors go the way that systemd has for them
 * (sd_listen_fds(3)), so it makes no difference who passes them on. With them goes a word of shared memory that keeps
 * the next process from contradicting what the mounts have shown: the entries that a member has applied
 * (cluster_host.applied), or the id of a client's cluster. */
#ifndef CLOG_CMD_LIFECYCLE_HANDOVER_H
#define CLOG_CMD_LIFECYCLE_HANDOVER_H

#include "cmd/options/config.h"
#include "fs/fs.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct clog_error;
struct handover_check;
struct uv_loop_s;

struct handover {
	char *program; /* this one's path */
	char **arguments;
	struct fs_left mounts[CONFIG_MOUNTS_MAX];
	size_t count; /* of mounts */
	int applied;  /* a file in memory; -1: none */
	struct handover_check *check; /* under way; NULL: none */
	bool postponed;               /* until the next handover_check */
};

/* Takes the mounts that another process has left to this one, and notes how this program was started. arguments are
 * borrowed, and end with NULL. Call it first: it must not touch a mount. */
void handover_begin(struct handover *handover, char **arguments);
/* The mount that is left at a folder, as options name it, or NULL. */
struct fs_left *handover_at(struct handover *handover, const char *folder);
/* Takes off the mounts that are at none of these folders. Nobody serves them, so a path through one would wait
 * for ever. */
void handover_select(struct handover *handover, const char *const *folders, size_t count);
/* Takes off the mounts that nobody has gone on with, and removes them from systemd's store. The numbers below stored
 * are in use there for this process's mounts, and stay. */
void handover_drop(struct handover *handover, size_t stored);
/* The same for all mounts and the shared word: no process follows this one. */
void handover_end(struct handover *handover);
/* Maps the word that the previous process has left, or a new one of 0, for the rest of this process's life. NULL: no
 * memory. */
_Atomic uint64_t *handover_applied(struct handover *handover);

/* Has the program at this one's path check the options (--check), unless it is doing so. If they are right,
 * accepted(arg) is called, on the loop. Otherwise the event handover_refused is sent, and what is wrong is on
 * stderr. */
void handover_check(struct handover *handover, struct uv_loop_s *loop, void (*accepted)(void *arg), void *arg);
/* An accepted hand-over has to wait for the end of an outage (fs_awaits_outage_end): notes that, and sends the
 * event. */
void handover_postpone(struct handover *handover);
/* Ends a check that is under way, without a callback or an event. */
void handover_cancel(struct handover *handover);
/* Gives systemd copies of a mount's descriptors, for a process that it starts after this one has crashed; and has it
 * close them. Without effect where systemd has not started this one. */
void handover_store(size_t number, const struct fs_left *descriptors);
void handover_forget(size_t number);
/* The same for the shared word. */
void handover_store_applied(const struct handover *handover);
/* Whether systemd stops this process only to start it again: then it keeps what is stored. Asks over D-Bus, and blocks
 * for at most HANDOVER_ASK_MS. False where that cannot be known. */
bool handover_is_restart(void);
#define HANDOVER_ASK_MS 2000
/* Keeps a mount for the next process. */
void handover_add(struct handover *handover, const struct fs_left *left);
/* Becomes that program; only after handover_applied. Returns only when that fails, with the error and a sentence. */
int handover_become(struct handover *handover, struct clog_error *err);

#endif
