/* audience: hides the key names in the inotify events of keys/ from users who may not list that folder.
 *
 * The kernel checks a watch by the mode alone, and gives each event to all watchers. But this folder's attributes are
 * not cached, so it first asks for them in the watcher's name, and an error refuses the watch. That keeps out the users
 * who may not enter the folder.
 *
 * A producer must enter keys/, and the kernel's question is the same for a path as for a watch. So every user who has
 * asked may have a watch, until the kernel forgets the folder. These users are the folder's audience. */
#include "fs/inotify/private.h"

#include <errno.h>
#include <stdio.h>

static bool may_list(const struct fs *fs, uint64_t user, const char *log)
{
	const struct auth_principal principal = access_unpack(user);
	return log[0] != '\0' && auth_authorize(fs->auth, &principal, node_type(NODE_KEYS)->action, log) == 0;
}

/* Records a possible watcher of keys/ who is not allowed to list the keys. The record survives a hand-over. */
static void set_blind(struct watched_log *log, uint64_t user)
{
	log->keys->blind_user = user;
	watched_set(log->inotify, log->keys, log->keys->value);
}

static int join(struct inotify *inotify, uint64_t node, uint64_t user)
{
	const uint32_t id = node_log(&inotify->fs->keep, node);
	struct service_log now;
	const bool blind = service_log(inotify->fs->service, id, &now) != 0 || !may_list(inotify->fs, user, now.name);
	watched_note(inotify, node);
	struct watched_log *const log = watched_find(inotify, id);
	if (log == NULL || log->keys == NULL)
		return blind ? -ESTALE : 0;
	if (blind)
		set_blind(log, user);
	const uint64_t *const users = log->audience.data;
	const size_t count = log->audience.size / sizeof user;
	for (size_t i = 0; i < count; i++)
		if (users[i] == user)
			return 0;
	return count < WATCHED_AUDIENCE_MAX ? buffer_add(&log->audience, &user, sizeof user) : 0;
}

int audience_admit(struct fs *fs, struct auth_principal caller, uint64_t node)
{
	const int rc = access_ask(fs, caller, node, false);
	if (rc != 0 || fs->inotify == NULL || caller.uid == 0)
		return rc;
	return join(fs->inotify, node, access_pack(caller));
}

static bool has_blind_user(struct watched_log *log)
{
	const uint64_t *const users = log->audience.data;
	if (log->keys->blind_user != 0 && !may_list(log->inotify->fs, log->keys->blind_user, log->name))
		return true;
	for (size_t i = 0; i < log->audience.size / sizeof *users; i++)
		if (!may_list(log->inotify->fs, users[i], log->name)) {
			set_blind(log, users[i]);
			return true;
		}
	return false;
}

bool audience_gets_names(struct watched_log *log)
{
	const bool hides = has_blind_user(log);
	if (hides && !log->told_nameless) {
		char reason[SERVICE_LOG_NAME_SIZE + 160];
		snprintf(reason, sizeof reason,
		         "inotify events for %s/keys will omit key names to hide them from user %u, who is not allowed "
		         "to list keys; give that user a separate mount",
		         log->name, (unsigned)access_unpack(log->keys->blind_user).uid);
		inotify_warn(log->inotify->fs, reason);
	}
	log->told_nameless = hides;
	return !hides;
}
