#include "base/pool/pool.h"

#include "base/pool/ceiling.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- Accounts ---- */

static bool is_same(const struct pool_user *one, const struct pool_user *other)
{
	return one->id == other->id && one->use == other->use;
}

static struct pool_account *find(const struct pool *pool, const struct pool_user *user)
{
	if (pool->first.size > 0 && is_same(&pool->first.user, user))
		return (struct pool_account *)&pool->first;
	struct pool_account *account = pool->others[user->id % POOL_BUCKETS];
	while (account != NULL && !is_same(&account->user, user))
		account = account->next;
	return account;
}

/* Without memory for a new account, the units count for the first user. The total is right all the same. */
static struct pool_account *open_account(struct pool *pool, const struct pool_user *user)
{
	struct pool_account *account = find(pool, user);
	if (account != NULL)
		return account;
	if (pool->first.size == 0) {
		pool->first.user = *user;
		pool->first.pool = pool;
		return &pool->first;
	}
	account = malloc(sizeof *account);
	if (account == NULL)
		return &pool->first;
	struct pool_account **const bucket = &pool->others[user->id % POOL_BUCKETS];
	*account = (struct pool_account){.user = *user, .pool = pool, .next = *bucket};
	*bucket = account;
	return account;
}

static void close_account(struct pool_account *account)
{
	struct pool_account **at = &account->pool->others[account->user.id % POOL_BUCKETS];
	while (*at != account)
		at = &(*at)->next;
	*at = account->next;
	free(account);
}

void pool_release(struct pool_charge *charge)
{
	struct pool_account *const account = charge->account;
	if (account == NULL)
		return;
	if (account->pool->rule.unseen != 0)
		ceiling_note(0, (charge->filled - charge->size) * account->pool->rule.unseen);
	account->size -= charge->size;
	account->pool->total -= charge->size;
	if (account->size == 0 && account != &account->pool->first)
		close_account(account);
	*charge = (struct pool_charge){0};
}

void pool_fill(struct pool_charge *charge, size_t size)
{
	const size_t filled = size < charge->size ? size : charge->size;
	if (filled == charge->filled)
		return;
	const size_t unseen = charge->account->pool->rule.unseen;
	ceiling_note(filled > charge->filled ? (filled - charge->filled) * unseen : 0,
	             (charge->filled - filled) * unseen);
	charge->filled = filled;
}

void pool_force(struct pool *pool, const struct pool_user *user, struct pool_charge *charge, size_t size)
{
	if (size == 0) {
		pool_release(charge);
		return;
	}
	if (charge->account == NULL)
		charge->account = open_account(pool, user);
	assert(charge->account->pool == pool);
	if (charge->filled > size)
		pool_fill(charge, size);
	if (pool->rule.bytes != 0)
		ceiling_note(size > charge->size ? (size - charge->size) * pool->rule.bytes : 0,
		             (size - charge->size) * pool->rule.unseen);
	charge->account->size += size - charge->size;
	pool->total += size - charge->size;
	charge->size = size;
}

void pool_finish(struct pool *pool)
{
	for (size_t i = 0; i < POOL_BUCKETS; i++)
		while (pool->others[i] != NULL)
			close_account(pool->others[i]);
}

size_t pool_held(const struct pool *pool, const struct pool_user *user)
{
	const struct pool_account *const account = find(pool, user);
	return account != NULL ? account->size : 0;
}

/* ---- The rule ---- */

/* Whether a user with `own` of all `total` units has at most half of what the others leave of the `size` units above
 * `base`. */
static bool is_fair(size_t own, size_t total, size_t base, size_t size)
{
	return own + (total > base ? total - base : 0) <= size;
}

/* The pool for which the ceiling has said no, until the next question or report. */
static thread_local const struct pool *short_of_memory;

bool pool_has_memory(const struct pool *pool, const struct pool_user *user, size_t more)
{
	const size_t bytes = pool->rule.bytes;
	const bool is_small = bytes < CEILING_SMALL_SIZE / 4 && more * bytes <= CEILING_SMALL_SIZE;
	const bool has = bytes == 0 || ceiling_limit() == 0 ||
	                 more * bytes <= ceiling_room(pool_held(pool, user) * bytes) ||
	                 (is_small && ceiling_allows_small());
	short_of_memory = has ? NULL : pool;
	return has;
}

static bool rule_allows(const struct pool *pool, const struct pool_user *user, size_t more)
{
	const struct pool_rule *const rule = &pool->rule;
	if (more > rule->limit + rule->reserve + rule->owners) /* so that no sum overflows */
		return false;
	const size_t total = pool->total + more;
	if (total <= rule->limit)
		return true;
	const size_t own = pool_held(pool, user) + more;
	return is_fair(own, total, rule->limit, rule->reserve) ||
	       (user->owner && is_fair(own, total, rule->limit + rule->reserve, rule->owners));
}

bool pool_allows(const struct pool *pool, const struct pool_user *user, size_t more)
{
	short_of_memory = NULL;
	return rule_allows(pool, user, more) && pool_has_memory(pool, user, more);
}

int pool_take(struct pool *pool, const struct pool_user *user, struct pool_charge *charge, size_t size)
{
	if (charge->account != NULL)
		user = &charge->account->user;
	if (size > charge->size && !pool_allows(pool, user, size - charge->size))
		return pool_refuse(pool, user);
	pool_force(pool, user, charge, size);
	return 0;
}

/* ---- Refusals ---- */

static void (*listen_cb)(const struct pool_report *report);

/* The last refusal on this thread. */
static thread_local struct {
	const char *text; /* the rule's; NULL: there was no refusal, or pool_reason has used it */
	int error;
	uint64_t user_id;
	uint64_t holder_id;
	char holder[POOL_NAME_SIZE]; /* empty: nobody holds units */
} last;

void pool_listen(void (*listener)(const struct pool_report *report))
{
	listen_cb = listener;
}

/* Users choose their names, and the sentence goes into headers and lines. So only printable ASCII stays. */
static const char *print_name(const struct pool_user *user, char text[POOL_NAME_SIZE])
{
	if (user->name[0] == '\0' && user->id != 0)
		snprintf(text, POOL_NAME_SIZE, "user:%" PRIu64, user->id - POOL_LOCAL_ID(0));
	else
		snprintf(text, POOL_NAME_SIZE, "%s", user->id != 0 ? user->name : "clog");
	for (char *byte = text; *byte != '\0'; byte++)
		if (*byte < ' ' || *byte > '~')
			*byte = '?';
	return text;
}

static int refuse(const struct pool_rule *rule, const struct pool_user *user, const struct pool_account *holder)
{
	char name[POOL_NAME_SIZE];
	struct pool_report report = {.rule = rule, .user = user != NULL ? print_name(user, name) : NULL};
	last.text = rule->text;
	last.error = rule->error;
	last.user_id = user != NULL ? user->id : 0;
	last.holder[0] = '\0';
	if (holder != NULL && holder->size > 0) {
		last.holder_id = holder->user.id;
		report.holder = print_name(&holder->user, last.holder);
		report.held = holder->size;
	}
	if (listen_cb != NULL)
		listen_cb(&report);
	return rule->error;
}

static const struct pool_account *find_largest(const struct pool *pool)
{
	const struct pool_account *largest = &pool->first;
	for (size_t i = 0; i < POOL_BUCKETS; i++)
		for (const struct pool_account *account = pool->others[i]; account != NULL; account = account->next)
			if (account->size > largest->size)
				largest = account;
	return largest;
}

static int refuse_memory(const struct pool_user *user, int error, const struct pool_account *holder)
{
	return refuse(&(struct pool_rule){"memory", ceiling_sentence(), error}, user, holder);
}

int pool_refuse(const struct pool *pool, const struct pool_user *user)
{
	const bool is_memory = short_of_memory == pool;
	short_of_memory = NULL;
	return is_memory ? refuse_memory(user, pool->rule.error, find_largest(pool))
	                 : refuse(&pool->rule, user, find_largest(pool));
}

int pool_refuse_memory(const struct pool_user *user, int error)
{
	return refuse_memory(user, error, NULL);
}

void pool_note(const struct pool *pool, const struct pool_user *user)
{
	pool_refuse(pool, user);
	last.text = NULL;
}

void pool_note_named(const struct pool *pool, uint64_t id, struct pool_user (*name)(void *arg, uint64_t id), void *arg)
{
	struct pool_account holder = *find_largest(pool);
	const struct pool_user user = name(arg, id);
	if (holder.size > 0)
		holder.user = name(arg, holder.user.id);
	refuse(&pool->rule, &user, &holder);
	last.text = NULL;
}

int pool_refuse_fixed(const struct pool_rule *rule, const struct pool_user *user)
{
	return refuse(rule, user, NULL);
}

const char *pool_reason(const struct pool_user *user, int status, bool names_others, char text[POOL_REASON_SIZE])
{
	if (last.text == NULL || last.error != status || (last.user_id != 0 && last.user_id != user->id))
		return NULL;
	if (last.holder[0] == '\0')
		snprintf(text, POOL_REASON_SIZE, "%s", last.text);
	else if (names_others || last.holder_id == user->id)
		snprintf(text, POOL_REASON_SIZE, "%s; '%s' uses the most", last.text, last.holder);
	else
		snprintf(text, POOL_REASON_SIZE, "%s; another user uses the most", last.text);
	last.text = NULL;
	return text;
}
