#include "base/auth/users.h"

#include "base/auth/acl.h"
#include "base/chain/chain.h"
#include "base/errand/errand.h"

#include <assert.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>

#define ENTRY_SIZE (16u << 10) /* bytes of all the texts that a machine has of a user */

struct user {
	struct user *next; /* in its set, the last used first */
	uid_t uid;
	bool answered;
	bool awaited;              /* see users_is_awaited */
	uint64_t generation;       /* when the last lookup began, */
	uint64_t until_s;          /* and when to repeat it if it finds no name */
	char name[AUTH_NAME_SIZE]; /* empty: none */
	struct errand errand;
	struct auth_wait *waits;
};

static int look_up(const void *uid, size_t size, struct buffer *name)
{
	char texts[ENTRY_SIZE];
	struct passwd entry, *found = NULL;
	if (getpwuid_r(*(const uid_t *)uid, &entry, texts, sizeof texts, &found) != 0)
		found = NULL;
	/* A user who is called by a number is not another one's number. */
	if (found == NULL || !acl_is_name(found->pw_name, strlen(found->pw_name)) ||
	    found->pw_name[strspn(found->pw_name, "0123456789")] == '\0')
		return buffer_add(name, "", 1);
	return buffer_add(name, found->pw_name, strlen(found->pw_name) + 1);
}

ERRAND_KIND(name_user, USERS_DEADLINE_MS, look_up);

static void answered(void *arg, int status, const struct buffer *name)
{
	struct user *const user = arg;
	snprintf(user->name, sizeof user->name, "%s", status == 0 ? (const char *)name->data : "");
	user->answered = true;
	user->awaited = false;
	while (user->waits != NULL) {
		struct auth_wait *const wait = user->waits;
		auth_wait_stop(wait);
		wait->over(wait->arg);
	}
}

static void ask(struct user *user)
{
	struct buffer name = {0};
	user->errand = (struct errand){.kind = &name_user,
	                               .owner = user->uid,
	                               .question = &user->uid,
	                               .size = sizeof user->uid,
	                               .done = answered,
	                               .arg = user};
	if (errand_is_open())
		errand_start(&user->errand);
	else
		answered(user, look_up(&user->uid, sizeof user->uid, &name), &name);
	buffer_finish(&name);
}

/* Makes the user the first of its set. NULL: there is no room. */
static struct user *find(struct users *users, uid_t uid)
{
	struct user **const set = &users->sets[uid % USERS_SETS], **place = set, **spare = NULL;
	unsigned count = 0;
	for (; *place != NULL && (*place)->uid != uid; place = &(*place)->next, count++)
		spare = (*place)->errand.under_way || (*place)->waits != NULL ? spare : place;
	const bool is_new = *place == NULL;
	if (is_new && count < USERS_WAYS)
		*place = calloc(1, sizeof **place);
	else if (is_new && spare != NULL)
		place = spare;
	struct user *const user = *place;
	if (user == NULL)
		return NULL;
	*place = user->next;
	if (is_new)
		*user = (struct user){.uid = uid};
	user->next = *set;
	*set = user;
	return user;
}

static const struct user *use(struct users *users, uid_t uid, uint64_t now_s)
{
	struct user *const user = find(users, uid);
	if (user == NULL || user->errand.under_way)
		return user;
	user->awaited = !user->answered || user->generation != users->generation;
	if (user->awaited || (user->name[0] == '\0' && now_s >= user->until_s)) {
		user->generation = users->generation;
		user->until_s = now_s + USERS_UNKNOWN_S;
		ask(user);
	}
	return user;
}

int users_name(struct users *users, uid_t uid, uint64_t now_s, const char **name)
{
	const struct user *const user = use(users, uid, now_s);
	*name = user != NULL ? user->name : "";
	return user != NULL && user->answered ? 0 : -EAGAIN;
}

void users_meet(struct users *users, uid_t uid, uint64_t now_s)
{
	const struct user *const user = errand_is_open() ? find(users, uid) : NULL;
	if (user != NULL && !user->answered)
		use(users, uid, now_s);
}

bool users_is_awaited(struct users *users, uid_t uid, uint64_t now_s)
{
	const struct user *const user = use(users, uid, now_s);
	return user != NULL && user->awaited;
}

void users_wait(struct users *users, uid_t uid, struct auth_wait *wait)
{
	struct user *const user = find(users, uid);
	assert(user != NULL && user->awaited);
	CHAIN_JOIN(user->waits, wait, next, place);
}

void auth_wait_stop(struct auth_wait *wait)
{
	CHAIN_LEAVE(wait, next, place);
}

void users_doubt(struct users *users)
{
	users->generation++;
}

void users_finish(struct users *users)
{
	for (size_t i = 0; i < USERS_SETS; i++) {
		for (struct user *user; (user = users->sets[i]) != NULL; free(user)) {
			assert(user->waits == NULL);
			errand_cancel(&user->errand);
			users->sets[i] = user->next;
		}
	}
}
