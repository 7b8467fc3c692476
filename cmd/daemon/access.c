#include "cmd/daemon/access.h"

#include "base/auth/auth.h"
#include "base/error/error.h"
#include "base/hash/hash.h"
#include "base/observe/observe.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

/* Whoever uses tokens that live shorter has them renewed by a program, and needs no warning. */
#define WARNED_S ((uint64_t)30 * 24 * 3600)

/* Tells what is in force now, unless only the window of append ids has changed. */
static void tell(struct access *access, const struct auth_setting *settings, size_t count, uint64_t entry)
{
	uint64_t tokens = 0, ids_hash = 0, others_hash = 0;
	bool list = false;
	for (size_t i = 0; i < count; i++) {
		const char *const key = settings[i].key;
		uint64_t *const hash = strcmp(key, SERVICE_IDS_KEY) == 0 ? &ids_hash : &others_hash;
		*hash = hash_name(hash_name(*hash, key, strlen(key)), settings[i].value, settings[i].size);
		list = list || strcmp(key, AUTH_ACL_KEY) == 0;
		tokens += strncmp(key, AUTH_TOKEN_KEY, strlen(AUTH_TOKEN_KEY)) == 0;
	}
	if (ids_hash == access->ids_hash || others_hash != access->others_hash)
		observe_event(OBSERVE_INFO, "access_changed", OBSERVE_TEXT("list", list ? "yes" : "no"),
		              OBSERVE_NUMBER("tokens", tokens), OBSERVE_NUMBER("entry", entry));
	access->ids_hash = ids_hash;
	access->others_hash = others_hash;
}

static size_t take_settings(const struct access *access, struct auth_setting taken[SERVICE_SETTINGS_MAX])
{
	struct service_setting settings[SERVICE_SETTINGS_MAX];
	size_t count = service_settings(access->service, settings, SERVICE_SETTINGS_MAX);
	count = count < SERVICE_SETTINGS_MAX ? count : SERVICE_SETTINGS_MAX;
	for (size_t i = 0; i < count; i++)
		taken[i] = (struct auth_setting){settings[i].key, settings[i].value, settings[i].size};
	return count;
}

/* Finds out when the next of the tokens ends. */
static void look_at_tokens(struct access *access)
{
	struct auth_setting settings[SERVICE_SETTINGS_MAX];
	struct auth_token token;
	const size_t count = take_settings(access, settings), prefix = strlen(AUTH_TOKEN_KEY);
	const uint64_t now_s = (uint64_t)time(NULL);
	access->until_s = 0;
	for (size_t i = 0; i < count; i++)
		if (strncmp(settings[i].key, AUTH_TOKEN_KEY, prefix) == 0 &&
		    auth_token_read(&token, settings[i].key + prefix, settings[i].value, settings[i].size) == 0 &&
		    token.until_s > now_s && token.until_s - token.created_s >= WARNED_S &&
		    (access->until_s == 0 || token.until_s < access->until_s))
			access->until_s = token.until_s;
}

/* Without memory nothing has changed, and it is tried again with the next record. */
static void load(struct access *access, uint64_t entry)
{
	struct auth_setting taken[SERVICE_SETTINGS_MAX];
	struct clog_error err = {0};
	const size_t count = take_settings(access, taken);
	const int status = auth_access_load(access->rules, taken, count, &err);
	if (status < 0)
		observe_event(OBSERVE_ERROR, "access_failed", OBSERVE_TEXT("reason", err.text),
		              OBSERVE_NUMBER("entry", entry));
	if (status == -ENOMEM)
		return;
	if (entry != 0)
		tell(access, taken, count, entry);
	access->known = true;
	access->entry = entry;
	look_at_tokens(access);
}

/* There is more to read, or the settings have changed. */
static void look(void *arg)
{
	struct access *const access = arg;
	struct service_state state;
	service_state(access->service, &state);
	if (state.settings_known && (!access->known || access->entry != state.settings_entry)) {
		load(access, state.settings_entry);
	} else if (!state.settings_known && access->known) {
		access->known = false;
		auth_access_forget(access->rules);
		observe_event(
			OBSERVE_WARNING, "access_unknown",
			OBSERVE_TEXT("reason", "this member has lost its copy of the access list and the tokens"));
	}
}

static void renew_keys(void *arg, const struct fileset *files)
{
	struct access *const access = arg;
	struct auth_issuer issuer = access->issuer;
	struct clog_error err = {0};
	issuer.files = files;
	if (auth_access_keys(access->rules, &issuer, &err) < 0)
		observe_event(OBSERVE_ERROR, "jwt_keys_kept", OBSERVE_TEXT("folder", issuer.folder),
		              OBSERVE_TEXT("reason", err.text));
	else
		observe_event(OBSERVE_INFO, "jwt_keys_loaded", OBSERVE_TEXT("folder", issuer.folder));
}

/* The stamp is older than what is read, so that no change is missed. */
static int take_keys(struct access *access, struct clog_error *err)
{
	const char *const folder = access->issuer.folder;
	access->keys = (struct fileset_watch){folder, AUTH_KEY_FILES, renew_keys, access,
	                                      fileset_stamp(folder, AUTH_KEY_FILES)};
	return auth_access_keys(access->rules, &access->issuer, err);
}

int access_init(struct access *access, struct service *service, const struct auth_issuer *issuer,
                struct clog_error *err)
{
	*access = (struct access){.service = service, .issuer = *issuer};
	snprintf(access->audience, sizeof access->audience, "%s", issuer->audience);
	access->issuer.audience = access->audience;
	int status = auth_access_create(&access->rules);
	if (status < 0)
		return clog_error_set(err, status, "out of memory");
	if (issuer->folder != NULL)
		status = take_keys(access, err);
	if (status < 0) {
		auth_access_destroy(access->rules);
		access->rules = NULL;
		return status;
	}
	service_watch(service, &access->watch, look, access);
	look(access);
	return 0;
}

void access_reload(struct access *access)
{
	fileset_look(&access->keys, true);
}

void access_look(struct access *access, const struct auth_policy *policy)
{
	const int64_t now_s = time(NULL);
	const bool were_open = access->queues_are_open;
	access->queues_are_open = auth_all_users_consume(policy);
	if (access->queues_are_open && !were_open)
		observe_event(OBSERVE_WARNING, "queues_open",
		              OBSERVE_TEXT("reason", AUTH_ALL_USERS_CONSUME "the access list 'p, user:*, *, read'"));
	if (access->until_s != 0 && (int64_t)access->until_s <= now_s)
		look_at_tokens(access);
	observe_set(OBSERVE_TOKEN_SECONDS, access->until_s == 0 ? OBSERVE_UNKNOWN : (int64_t)access->until_s - now_s);
	fileset_look(&access->keys, false);
}

void access_finish(struct access *access)
{
	if (access->rules == NULL)
		return;
	fileset_unwatch(&access->keys);
	service_unwatch(access->service, &access->watch);
	auth_access_destroy(access->rules);
	access->rules = NULL;
}
