#include "base/auth/auth.h"

#include "base/auth/access.h"
#include "base/hash/hash.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

mode_t auth_classes(const struct auth_policy *policy, enum auth_action action)
{
	switch (action) {
	case AUTH_PRODUCE:
		return policy->mode >> 1 & 0111;
	case AUTH_READ:
	case AUTH_CONSUME:
	case AUTH_OBSERVE:
		return policy->mode >> 2 & 0111;
	default:
		return 0100;
	}
}

static bool is_shut_out(const struct auth_policy *policy, const struct auth_principal *principal)
{
	return policy->closed && principal->kind == AUTH_USER && principal->uid != policy->owner;
}

static bool mode_admits(const struct auth_policy *policy, const struct auth_principal *user, enum auth_action action)
{
	const mode_t class = user->uid == policy->owner ? 0100 : user->gid == policy->group ? 0010 : 0001;
	return (auth_classes(policy, action) & class) != 0;
}

int auth_authorize_some(const struct auth_policy *policy, const struct auth_principal *principal, unsigned actions,
                        const char *log)
{
	if (principal->kind == AUTH_USER) {
		if (principal->uid == 0)
			return 0;
		for (enum auth_action action = 0; action < AUTH_ACTION_COUNT; action++)
			if (!mode_admits(policy, principal, action))
				actions &= ~AUTH_BIT(action);
		if (is_shut_out(policy, principal) || actions == 0)
			return -EACCES;
		if (principal->uid == policy->owner)
			return 0;
	}
	if (actions & AUTH_BIT(AUTH_READ))
		actions |= AUTH_BIT(AUTH_CONSUME);
	return access_permits(policy->access, principal, actions, log);
}

int auth_authorize(const struct auth_policy *policy, const struct auth_principal *principal, enum auth_action action,
                   const char *log)
{
	return auth_authorize_some(policy, principal, AUTH_BIT(action), log);
}

int auth_authorize_any(const struct auth_policy *policy, const struct auth_principal *principal, const char *log)
{
	return auth_authorize_some(policy, principal, AUTH_ALL_ACTIONS, log);
}

/* Names a principal as the subject of a sentence. */
static const char *describe(const struct auth_principal *principal, char text[AUTH_TEXT_SIZE + 32])
{
	static const char *const kinds[] = {[AUTH_USER] = "user",
	                                    [AUTH_CERTIFICATE] = "certificate",
	                                    [AUTH_TOKEN] = "token",
	                                    [AUTH_JWT] = "JWT subject"};
	if (principal->kind == AUTH_NOBODY)
		return "an unauthenticated client";
	if (principal->kind == AUTH_ANONYMOUS)
		return "an anonymous client";
	if (principal->name == NULL)
		snprintf(text, AUTH_TEXT_SIZE + 32, "user %u", (unsigned)principal->uid);
	else
		snprintf(text, AUTH_TEXT_SIZE + 32, "the %s '%s'", kinds[principal->kind], principal->name);
	return text;
}

/* Whether the mode denies the named action. For NULL: whether it denies all actions, or one that a rule grants. */
static bool mode_excludes(const struct auth_policy *policy, const struct auth_principal *user, const char *name,
                          const char *log)
{
	bool all = true;
	for (enum auth_action action = 0; action < AUTH_ACTION_COUNT; action++) {
		if (name != NULL && strcmp(name, auth_action_name(action)) != 0)
			continue;
		if (mode_admits(policy, user, action))
			all = false;
		else if (access_permits(policy->access, user, AUTH_BIT(action), log) == 0)
			return true;
	}
	return all;
}

static const char *advise_user(const struct auth_policy *policy, const struct auth_principal *user, const char *action,
                               const char *log)
{
	if (is_shut_out(policy, user))
		return ": clogd was started without --allow-other, so other users have no access; run as its user, or "
		       "restart it with that option";
	if (!mode_excludes(policy, user, action, log))
		return "; ask an administrator to add a rule to the access list (see 'clog help acl')";
	if (action != NULL && strcmp(action, auth_action_name(AUTH_ADMIN)) == 0)
		return ": among local users, only root and clogd's --owner have it; run as one of them, or use a token";
	if (user->gid == (gid_t)-1)
		return ": clogd's --mode excludes this user, whatever the access list says (over TCP, its group bits "
		       "do not count); use a token from 'clog token create'";
	return ": clogd's --mode excludes this user, whatever the access list says; admit the user's group with "
	       "--owner USER:GROUP --mode 660, or use a token";
}

char *auth_refusal_on(const struct auth_policy *policy, const struct auth_principal *principal, const char *action,
                      const char *log, char text[AUTH_REFUSAL_SIZE])
{
	char name[AUTH_TEXT_SIZE + 32], lack[32] = "has no rights", where[272] = "";
	const char *advice = "";
	if (action != NULL)
		snprintf(lack, sizeof lack, "lacks the right '%s'", action);
	if (log != NULL && strcmp(log, "log") != 0)
		snprintf(where, sizeof where, " on the log '%.255s'", log);
	if (principal->kind == AUTH_USER)
		advice = advise_user(policy, principal, action, log);
	else if (principal->kind == AUTH_ANONYMOUS)
		advice = "; send a token, or add a rule for 'anonymous' to the access list";
	snprintf(text, AUTH_REFUSAL_SIZE, "%s %s%s%s", describe(principal, name), lack, where, advice);
	return text;
}

const char *auth_action_name(enum auth_action action)
{
	static const char *const names[AUTH_ACTION_COUNT] = {[AUTH_PRODUCE] = "produce",
	                                                     [AUTH_READ] = "read",
	                                                     [AUTH_CONSUME] = "consume",
	                                                     [AUTH_OBSERVE] = "observe",
	                                                     [AUTH_ADMIN] = "admin"};
	return names[action];
}

/* Writes KIND:NAME. Each network request needs that, so it avoids the cost of snprintf. */
static void join(char text[AUTH_TEXT_SIZE], const char *kind, const char *name)
{
	char *const rest = mempcpy(mempcpy(text, kind, strlen(kind)), ":", 1);
	const size_t size = strnlen(name, AUTH_TEXT_SIZE - 1 - (size_t)(rest - text));
	*(char *)mempcpy(rest, name, size) = '\0';
}

char *auth_text(const struct auth_principal *principal, char text[AUTH_TEXT_SIZE])
{
	static const char *const kinds[] = {
		[AUTH_USER] = "user", [AUTH_CERTIFICATE] = "cert", [AUTH_TOKEN] = "token", [AUTH_JWT] = "jwt"};
	if (principal->kind == AUTH_NOBODY)
		snprintf(text, AUTH_TEXT_SIZE, "nobody");
	else if (principal->kind == AUTH_ANONYMOUS)
		snprintf(text, AUTH_TEXT_SIZE, AUTH_ANONYMOUS_NAME);
	else if (principal->name == NULL)
		snprintf(text, AUTH_TEXT_SIZE, "user:%u", (unsigned)principal->uid);
	else
		join(text, kinds[principal->kind], principal->name);
	return text;
}

struct pool_user auth_pool_user(const struct auth_policy *policy, const struct auth_principal *principal,
                                const char *address)
{
	if (principal->kind == AUTH_USER)
		return (struct pool_user){.id = POOL_LOCAL_ID(principal->uid),
		                          .owner = principal->uid == 0 || principal->uid == policy->owner};
	char text[AUTH_TEXT_SIZE];
	size_t size = strlen(auth_text(principal, text));
	const char *const port = address != NULL ? strrchr(address, ':') : NULL;
	if (port != NULL && (principal->kind == AUTH_NOBODY || principal->kind == AUTH_ANONYMOUS)) {
		snprintf(text + size, sizeof text - size, "@%.*s", (int)(port - address), address);
		size = strlen(text);
	}
	struct pool_user user = {.id = hash_name(0, text, size) | UINT64_C(1) << 63}; /* above all local users */
	memcpy(user.name, text, size < sizeof user.name ? size : sizeof user.name - 1);
	return user;
}
