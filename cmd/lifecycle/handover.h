/* handover: replaces a running clogd or clog mount by a new program, while its mounts stay in use.
 *
 * On SIGUSR2 the process first has the binary that is now at its path check the options. It then drains `buffered`,
 * shuts down as on SIGTERM but leaves the mounts, and executes that binary. The mounts' descriptors are passed by
 * systemd's protocol (sd_listen_fds(3)), so they can come from the old process or from systemd. A shared 64-bit *word*
 * goes with them, so that the next process cannot contradict anything that the mounts have shown. It holds the last
 * entry that a member has applied (cluster_host.applied), or the id of a client's cluster.
 *
 * The word's file may continue with the leases of HTTP's clients. Every version cuts the file after the word when it
 * starts, so they reach only the very next process. */
#ifndef CLOG_CMD_LIFECYCLE_HANDOVER_H
#define CLOG_CMD_LIFECYCLE_HANDOVER_H

#include "base/buffer/buffer.h"
#include "base/error/error.h"
#include "cmd/options/config.h"
#include "fs/fs.h"

#include <stddef.h>
#include <stdint.h>

struct handover_check;
struct uv_loop_s;

struct handover {
	char *program; /* the path of this program */
	char **arguments;
	struct fs_left mounts[CONFIG_MOUNTS_MAX];
	size_t count; /* of mounts */
	int applied;  /* the memfd with the 64-bit word that the next process inherits; -1: none */
	struct buffer leases;         /* from the previous process, or for the next (http_options.leases) */
	struct handover_check *check; /* the running --check of the new binary; NULL: none */
	char next_spool[CONFIG_PATH_SIZE]; /* that the last check has named; empty: none */
	char refusal[2 * CLOG_ERROR_TEXT_SIZE]; /* the notice of the last one, */
	unsigned refusal_count;            /* and how often to send it again */
	bool postponed;               /* an accepted hand-over waits for an outage to end; handover_check resets this */
};

/* Collects the mounts and leases of the previous process, and records how this program was started. Borrows the
 * NULL-terminated `arguments`. Call it first, before anything can touch a mount. */
void handover_begin(struct handover *handover, char **arguments);
/* Returns the inherited mount at a folder, given as in the options, or NULL. */
struct fs_left *handover_at(struct handover *handover, const char *folder);
/* Unmounts inherited mounts that are at none of these folders. Nothing serves them, so any path through one would block
 * forever. */
void handover_select(struct handover *handover, const char *const *folders, size_t count);
/* Unmounts the inherited mounts that this process has not resumed, and removes them from systemd's descriptor store.
 * The store's entries numbered below `stored` belong to this process's own mounts, and stay. */
void handover_drop(struct handover *handover, size_t stored);
/* Drops all mounts as handover_drop does, and the shared word. Call it when no process will follow this one. */
void handover_end(struct handover *handover);
/* Maps the 64-bit word inherited from the previous process, or a new one that is 0. It is never unmapped. Returns NULL
 * if out of memory. */
_Atomic uint64_t *handover_applied(struct handover *handover);
/* Moves `leases` into the word's file, for the next process. Without memory they are lost, as in a crash. */
void handover_save_leases(struct handover *handover);

/* Runs the binary at this program's path with --check, unless a check is already running. If it accepts the options,
 * calls accepted(arg) on the loop. Otherwise logs the event handover_refused; the reason is on stderr. */
void handover_check(struct handover *handover, struct uv_loop_s *loop, void (*accepted)(void *arg), void *arg);
/* Call at the end of a --check that has succeeded: tells the process that has started it, if one has, which spool this
 * program would use. NULL: none. */
void handover_tell_spool(const char *spool);
/* Call from accepted(): returns true if the mounts can be left now without a loss. Otherwise accepted(arg) is called
 * again in a moment, or the hand-over is postponed with an event, and the mounts serve on. It is refused if the new
 * binary would leave files of spool/ behind. NULL stands for no mount. */
bool handover_drain(struct handover *handover, struct fs *const *mounts, size_t count, void (*accepted)(void *arg),
                    void *arg);
/* Call about once a second: whether a postponed hand-over can now begin again, with handover_check. While lines of
 * `buffered` hold it up, tells `clogd --reload` the cause (notice.h). */
bool handover_is_due(struct handover *handover, struct fs *const *mounts, size_t count);
/* Kills a running check, without a callback or an event. */
void handover_cancel(struct handover *handover);
/* The first stores copies of a mount's descriptors in systemd, for the process that it starts if this one crashes. The
 * second removes them. Both do nothing unless systemd started this process. */
void handover_store(size_t number, const struct fs_left *descriptors);
void handover_forget(size_t number);
/* As handover_store, for the memfd of the shared word. */
void handover_store_applied(const struct handover *handover);
/* Whether systemd is stopping this process only to restart it, and so keeps the stored descriptors. Asks over D-Bus,
 * and blocks for at most HANDOVER_ASK_MS. Returns false if it cannot find out. */
bool handover_is_restart(void);
#define HANDOVER_ASK_MS 2000
/* Adds a mount to those that the next process inherits. */
void handover_add(struct handover *handover, const struct fs_left *left);
/* Executes the new binary. Call handover_applied first. Returns only on failure, with the error and a message. */
int handover_become(struct handover *handover, struct clog_error *err);

#endif
