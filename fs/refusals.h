/* refusals: why the mount has refused a user's recent requests, for status/errors. The kernel passes on only an errno,
 * and users usually cannot read the server's events. The reasons live in this process's memory alone.
 *
 * Each mount has its own list, which is empty again after a restart. A call that succeeds but is probably a mistake
 * leaves a *warning*, with what it did and the safe way. Examples are reading a queue's `follow`, which finishes its
 * jobs, and a `>` that resets other settings. A warning replaces the user's earlier one of the same kind for that
 * log.
 *
 * The kernel refuses some calls without asking the mount, so these leave no line.
 * docs/reference/mount.md lists them. */
#ifndef CLOG_FS_REFUSALS_H
#define CLOG_FS_REFUSALS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define REFUSALS_MAX 128U        /* refusals stored for all users; a new one then replaces the oldest */
#define REFUSALS_USER_MAX 16U    /* refusals stored for one user; a new one then replaces that user's oldest */
#define REFUSALS_MISSES_MAX 32U  /* the same two limits for misses, which have their own slots */
#define REFUSALS_USER_MISSES_MAX 4U
#define REFUSALS_SLOTS (REFUSALS_MAX + REFUSALS_MISSES_MAX)
#define REFUSALS_LINE_SIZE 2048U /* bytes of a line, its NUL included; a longer one is cut */

/* The reasons for recently refused requests, one line each. A zeroed struct is empty. */
struct refusals {
	uint64_t count; /* refusals noted so far */
	struct {
		uint64_t number; /* sequence number of the refusal in this slot, from 1; 0: unused */
		uid_t user;
		uint64_t subject; /* of a warning or a miss; 0: the line is a refusal */
	} heads[REFUSALS_SLOTS];
	char lines[REFUSALS_SLOTS][REFUSALS_LINE_SIZE];
};

/* Notes a refusal for a path below the mount. Control characters and invalid UTF-8 in either text become \xNN. */
__attribute__((format(printf, 4, 5))) void refusals_note(struct refusals *refusals, uid_t user, const char *path,
                                                         const char *format, ...);
/* Notes a warning about a request that has succeeded. It replaces the user's earlier warning with the same subject,
 * such as a node id, so that a busy program does not push out its own refusals. Subject 0 replaces nothing. */
void refusals_warn(struct refusals *refusals, uid_t user, uint64_t subject, const char *path, const char *warning);
/* Notes a miss: an error that correct programs meet too, such as a name that does not exist. It replaces the user's
 * earlier miss with the same subject, and never a refusal or a warning. */
void refusals_miss(struct refusals *refusals, uid_t user, uint64_t subject, const char *path, const char *reason);
bool refusals_have_miss(const struct refusals *refusals, uid_t user);
/* Removes the user's miss with that subject, if there is one. */
void refusals_withdraw(struct refusals *refusals, uid_t user, uint64_t subject);
/* Sets *text to a user's lines, "TIME PATH: REASON", the newest last. The caller frees it. May return -ENOMEM. */
int refusals_render(const struct refusals *refusals, uid_t user, char **text, size_t *size);

#endif
