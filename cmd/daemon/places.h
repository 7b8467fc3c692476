/* places: a member's mount points. */
#ifndef CLOG_CMD_DAEMON_PLACES_H
#define CLOG_CMD_DAEMON_PLACES_H

#include "cmd/lifecycle/handover.h"
#include "cmd/options/config.h"

#include <stddef.h>

struct auth_policy;
struct clog_error;
struct fs;
struct options;
struct service;
struct uv_loop_s;

struct place {
	struct places *places;
	struct fs *fs; /* NULL: not mounted, or being unmounted */
	bool ended;    /* the mount was ended from outside clogd, for example by umount */
};

struct places {
	struct place all[CONFIG_MOUNTS_MAX];
	struct handover handover;
	size_t mounted; /* the number of mounts, including those still being unmounted */
	char *config;   /* the effective options, as the text of a configuration file */
	/* Called when somebody else has unmounted a mount, or when clogd has finished with one. */
	void (*changed)(void *arg);
	void *arg;
};

/* Checks the mount points with folders_check_all. Skips mounts inherited from the previous process: they were checked
 * before, and nothing serves them yet. First unmounts inherited mounts that the options do not list. */
int places_check(struct places *places, const struct options *options, struct clog_error *err);
/* Mounts all folders of the options, or resumes the inherited mounts there. Fails as fs_mount, with a message; earlier
 * mounts then stay. auth must outlive the mounts. Blocks. */
int places_mount(struct places *places, struct uv_loop_s *loop, struct service *service, const struct options *options,
                 const struct auth_policy *auth, struct clog_error *err);
/* Cleans up the mounts that were unmounted from outside. If no other mount remains, returns true instead. */
bool places_look(struct places *places);
/* Unmounts all mounts or, with `leave`, puts them into places->handover for the next program. */
void places_end(struct places *places, bool leave);

/* handover_drain and handover_is_due for all mounts. */
bool places_drain(struct places *places, void (*accepted)(void *arg), void *arg);
bool places_are_due(struct places *places);

#endif
