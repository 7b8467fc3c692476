/* access: tokens, the access list and keys, as they are in force here. */
#include "base/auth/access.h"

#include "base/auth/acl.h"
#include "base/auth/keys.h"
#include "base/auth/token.h"
#include "base/auth/users.h"
#include "base/auth/verified.h"
#include "base/error/error.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <openssl/crypto.h>

#define TOKEN_BUCKETS 1024U /* twice as many as a cluster can have tokens */

struct token_row {
	struct token token;
	const struct token_row *next; /* in its bucket */
};

/* What the cluster's settings say. */
struct rules {
	bool known;
	struct acl *acl; /* NULL: there is none */
	struct token_row *tokens;
	size_t token_count;
	const struct token_row *buckets[TOKEN_BUCKETS]; /* by serial */
};

struct auth_access {
	struct rules rules;
	struct keys *keys;        /* NULL: none */
	struct verified verified; /* by these keys */
	struct users users;
};

static uint64_t now_s(void)
{
	const time_t now = time(NULL);
	return now > 0 ? (uint64_t)now : 0;
}

static bool is_over(uint64_t until_s)
{
	return until_s != 0 && now_s() >= until_s;
}

int auth_access_create(struct auth_access **access)
{
	*access = calloc(1, sizeof **access);
	return *access != NULL ? 0 : -ENOMEM;
}

static void clear(struct rules *rules)
{
	acl_destroy(rules->acl);
	free(rules->tokens);
	memset(rules, 0, sizeof *rules);
}

void auth_access_destroy(struct auth_access *access)
{
	if (access == NULL)
		return;
	clear(&access->rules);
	users_finish(&access->users);
	verified_clear(&access->verified);
	keys_destroy(access->keys);
	free(access);
}

void auth_access_forget(struct auth_access *access)
{
	clear(&access->rules);
	users_doubt(&access->users);
}

int auth_access_keys(struct auth_access *access, const struct auth_issuer *issuer, struct clog_error *err)
{
	struct keys *keys;
	const int status = keys_create(&keys, issuer, err);
	if (status < 0)
		return status;
	verified_clear(&access->verified);
	keys_destroy(access->keys);
	access->keys = keys;
	return 0;
}

/* ---- Loading ---- */

/* Keeps the first of what went wrong. */
static void tell(struct clog_error *first, const char *key, const char *reason)
{
	if (first->code == 0)
		clog_error_set(first, -EBADMSG, "%s: %s", key, reason);
}

static int take_list(struct rules *rules, const struct auth_setting *setting, struct clog_error *first)
{
	struct clog_error reason = {0};
	if (rules->acl != NULL)
		return 0;
	int status = acl_create(&rules->acl, setting->value, setting->size, &reason);
	if (status < 0 && status != -ENOMEM) {
		tell(first, setting->key, reason.text);
		status = acl_create(&rules->acl, "", 0, NULL); /* which permits nothing */
	}
	return status;
}

/* A serial consists of bits of a SHA-256, but its lowest bit is always set. */
static size_t bucket_of(uint64_t serial)
{
	return (serial >> 1) % TOKEN_BUCKETS;
}

static int take(struct rules *rules, const struct auth_setting *setting, struct clog_error *first)
{
	const size_t prefix = strlen(AUTH_TOKEN_KEY);
	if (strcmp(setting->key, AUTH_ACL_KEY) == 0)
		return take_list(rules, setting, first);
	if (strncmp(setting->key, AUTH_TOKEN_KEY, prefix) != 0)
		return 0;
	struct token_row *const row = &rules->tokens[rules->token_count];
	if (token_decode(&row->token, setting->key + prefix, setting->value, setting->size) != 0) {
		tell(first, setting->key, "the stored token is corrupt");
		return 0;
	}
	const struct token_row **const bucket = &rules->buckets[bucket_of(token_serial(row->token.hash))];
	row->next = *bucket;
	*bucket = row;
	rules->token_count++;
	return 0;
}

int auth_access_load(struct auth_access *access, const struct auth_setting *settings, size_t count,
                     struct clog_error *err)
{
	struct clog_error first = {0};
	struct rules loaded = {.known = true, .tokens = calloc(count + 1, sizeof loaded.tokens[0])};
	int status = loaded.tokens == NULL ? -ENOMEM : 0;
	for (size_t i = 0; i < count && status == 0; i++)
		status = take(&loaded, &settings[i], &first);
	if (status < 0) {
		clear(&loaded);
		return clog_error_set(err, status, "out of memory");
	}
	auth_access_forget(access);
	access->rules = loaded;
	return first.code == 0 ? 0 : clog_error_set(err, first.code, "%s", first.text);
}

int auth_setting_check(const struct auth_setting *setting, struct clog_error *err)
{
	struct token token;
	const size_t prefix = strlen(AUTH_TOKEN_KEY);
	if (setting->size == 0)
		return 0;
	if (strcmp(setting->key, AUTH_ACL_KEY) == 0)
		return auth_acl_check(setting->value, setting->size, err);
	if (strncmp(setting->key, AUTH_TOKEN_KEY, prefix) != 0 ||
	    token_decode(&token, setting->key + prefix, setting->value, setting->size) == 0)
		return 0;
	return clog_error_set(err, -EINVAL, "cannot store the token: its format is not recognized");
}

int auth_setting_level(const struct auth_setting *setting)
{
	struct token token;
	struct acl *acl = NULL;
	const size_t prefix = strlen(AUTH_TOKEN_KEY);
	bool names_read = false;
	if (setting->size == 0)
		return 0;
	if (strcmp(setting->key, AUTH_ACL_KEY) == 0) {
		if (acl_create(&acl, setting->value, setting->size, NULL) == -ENOMEM)
			return -ENOMEM;
		names_read = acl != NULL && acl_names_read(acl);
		acl_destroy(acl);
	} else if (strncmp(setting->key, AUTH_TOKEN_KEY, prefix) == 0) {
		names_read = token_decode(&token, setting->key + prefix, setting->value, setting->size) == 0 &&
		             token.granted[AUTH_READ];
	}
	return names_read ? (int)AUTH_READ_LEVEL : 0;
}

/* ---- Who has a bearer token ---- */

static int check_token(const struct auth_access *access, const char *text, size_t size, char name[AUTH_NAME_SIZE],
                       struct auth_principal *principal, struct clog_error *err)
{
	unsigned char hash[TOKEN_HASH_SIZE];
	if (!access->rules.known)
		return clog_error_set(err, -EAGAIN,
		                      "cannot check the token: this member has not received the cluster's tokens yet");
	if (token_hash(text, size, hash) < 0)
		return clog_error_set(err, -ENOMEM, "out of memory");
	/* The time that this takes can reveal only a few bits of a hash, which are of no use for guessing a token. */
	const uint64_t serial = token_serial(hash);
	const struct token_row *row = access->rules.buckets[bucket_of(serial)];
	while (row != NULL && CRYPTO_memcmp(row->token.hash, hash, sizeof hash) != 0)
		row = row->next;
	if (row == NULL)
		return clog_error_set(err, -EACCES, "invalid token: it does not exist or was revoked");
	const struct token *const found = &row->token;
	if (is_over(found->until_s))
		return clog_error_set(err, -EACCES, "the token has expired");
	snprintf(name, AUTH_NAME_SIZE, "%s", found->name);
	*principal = (struct auth_principal){
		.kind = AUTH_TOKEN, .name = name, .serial = serial, .until_s = found->until_s};
	return 0;
}

static int check_web_token(struct auth_access *access, const char *text, size_t size, char name[AUTH_NAME_SIZE],
                           struct auth_principal *principal, struct clog_error *err)
{
	struct web_token_span span;
	if (access->keys == NULL || access->keys->count == 0)
		return clog_error_set(err, -EACCES,
		                      "JSON Web Tokens are not accepted: no verification keys are configured on this "
		                      "member");
	const int status = verified_check(&access->verified, access->keys, text, size, now_s(), name, &span, err);
	if (status == 0)
		*principal = (struct auth_principal){.kind = AUTH_JWT, .name = name, .until_s = span.until_s};
	return status;
}

int auth_access_bearer(struct auth_access *access, const char *text, size_t size, char name[AUTH_NAME_SIZE],
                       struct auth_principal *principal, struct clog_error *err)
{
	*principal = (struct auth_principal){.kind = AUTH_NOBODY};
	name[0] = '\0';
	if (access == NULL)
		return clog_error_set(err, -EACCES, "this member does not accept tokens");
	if (size > AUTH_BEARER_SIZE_MAX)
		return clog_error_set(err, -EACCES, "the token is malformed: too long (at most %u bytes)",
		                      AUTH_BEARER_SIZE_MAX);
	if (size == AUTH_TOKEN_SIZE - 1 && memcmp(text, TOKEN_PREFIX, strlen(TOKEN_PREFIX)) == 0)
		return check_token(access, text, size, name, principal, err);
	if (web_token_is(text, size))
		return check_web_token(access, text, size, name, principal, err);
	return clog_error_set(err, -EACCES, "the token is malformed: it is neither a clog token nor a JSON Web Token");
}

/* ---- What they may ---- */

bool auth_names_matter(const struct auth_policy *policy)
{
	return !policy->closed && policy->access != NULL && policy->access->rules.acl != NULL &&
	       acl_names_users(policy->access->rules.acl);
}

bool auth_name_is_awaited(const struct auth_policy *policy, uid_t uid)
{
	return uid != 0 && uid != policy->owner && auth_names_matter(policy) &&
	       users_is_awaited(&policy->access->users, uid, now_s());
}

void auth_wait_start(struct auth_wait *wait, const struct auth_policy *policy, uid_t uid, void (*over)(void *arg),
                     void *arg)
{
	*wait = (struct auth_wait){.over = over, .arg = arg};
	users_wait(&policy->access->users, uid, wait);
}

static int judge_user(struct auth_access *access, const struct auth_principal *principal, unsigned actions,
                      const char *log)
{
	const char *name;
	char number[16];
	snprintf(number, sizeof number, "%u", (unsigned)principal->uid);
	if (acl_permits_some(access->rules.acl, AUTH_USER, number, actions, log))
		return 0;
	if (!acl_names_users(access->rules.acl))
		return -EACCES;
	const int rc = users_name(&access->users, principal->uid, now_s(), &name);
	if (rc != 0)
		return rc;
	return name[0] != '\0' && acl_permits_some(access->rules.acl, AUTH_USER, name, actions, log) ? 0 : -EACCES;
}

bool auth_all_users_see(const struct auth_policy *policy, const char *log)
{
	const struct auth_access *const access = policy->access;
	if (policy->closed || access == NULL)
		return true;
	mode_t blind = (auth_classes(policy, AUTH_PRODUCE) | auth_classes(policy, AUTH_READ)) & 011;
	for (enum auth_action action = 0; action < AUTH_ACTION_COUNT && access->rules.known; action++)
		if (access->rules.acl == NULL || acl_permits(access->rules.acl, AUTH_USER, "*", action, log))
			blind &= ~auth_classes(policy, action);
	return blind == 0;
}

bool auth_all_users_consume(const struct auth_policy *policy)
{
	const struct auth_access *const access = policy->access;
	return !policy->closed && (auth_classes(policy, AUTH_CONSUME) & 0001) != 0 &&
	       (access == NULL || (access->rules.known && access->rules.acl == NULL));
}

/* The principal's serial leads straight to its token's row, which is gone after a revocation. */
static bool token_grants(const struct rules *rules, const struct auth_principal *principal, unsigned actions)
{
	const struct token_row *row = rules->buckets[bucket_of(principal->serial)];
	while (row != NULL &&
	       (token_serial(row->token.hash) != principal->serial || strcmp(row->token.name, principal->name) != 0))
		row = row->next;
	for (enum auth_action action = 0; row != NULL && action < AUTH_ACTION_COUNT; action++)
		if (row->token.granted[action] && (actions & AUTH_BIT(action)))
			return true;
	return false;
}

int access_permits(struct auth_access *access, const struct auth_principal *principal, unsigned actions,
                   const char *log)
{
	const enum auth_kind kind = principal->kind;
	bool permitted = false;
	if (kind == AUTH_NOBODY || (kind != AUTH_USER && principal->name == NULL) || is_over(principal->until_s))
		return -EACCES;
	if (access == NULL)
		return kind == AUTH_USER || kind == AUTH_CERTIFICATE ? 0 : -EACCES;
	if (kind == AUTH_USER)
		users_meet(&access->users, principal->uid, now_s());
	if (!access->rules.known)
		return -EAGAIN;
	if (kind == AUTH_TOKEN)
		permitted = token_grants(&access->rules, principal, actions);
	else if (access->rules.acl == NULL)
		permitted = kind == AUTH_USER || kind == AUTH_CERTIFICATE;
	else if (kind == AUTH_USER)
		return judge_user(access, principal, actions, log);
	else
		permitted = acl_permits_some(access->rules.acl, kind, principal->name, actions, log);
	return permitted ? 0 : -EACCES;
}
