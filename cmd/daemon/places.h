/* places: the folders where a member's log is mounted. */
#ifndef CLOG_CMD_DAEMON_PLACES_H
#define CLOG_CMD_DAEMON_PLACES_H

#include "cmd/lifecycle/handover.h"
#include "cmd/options/config.h"

#include <stdbool.h>
#include <stddef.h>

struct auth_policy;
struct clog_error;
struct fs;
struct options;
struct service;
struct uv_loop_s;

struct place {
	struct places *places;
	struct fs *fs; /* NULL: nothing is mounted, or it is on its way out */
	bool ended;    /* from outside */
};

struct places {
	struct place all[CONFIG_MOUNTS_MAX];
	struct handover handover;
	size_t mounted; /* mounts that are there, or on their way out */
	char *config;   /* the options in effect, as text */
	/* Something has changed: a mount was ended from outside, or has ended. */
	void (*changed)(void *arg);
	void *arg;
};

/* Whether the folders may be mounted on, as folders_check_all. Of mounts that are left there it was found out before,
 * and they are not touched: nobody serves them. Those that are left elsewhere are taken off first. */
int places_check(struct places *places, const struct options *options, struct clog_error *err);
/* Mounts the log at all folders of the options, or goes on with the mounts that were left there. Errors, with a
 * sentence, as fs_mount's; what is mounted then stays so. auth must outlive the mounts. Blocks. */
int places_mount(struct places *places, struct uv_loop_s *loop, struct service *service, const struct options *options,
                 const struct auth_policy *auth, struct clog_error *err);
/* Takes off the mounts that were ended from outside, unless they are the last. True: they are. */
bool places_look(struct places *places);
/* Takes all off, or leaves them to the next program, which gets them by places->handover. */
void places_end(struct places *places, bool leave);

/* Whether a hand-over now would make writes fail (fs_awaits_outage_end). */
bool places_await_outage_end(const struct places *places);

#endif
