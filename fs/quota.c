#include "fs/quota.h"

#include <errno.h>
#include <stdlib.h>

/* The total of one user's charges for one use. It is freed when that total returns to 0. */
struct quota_account {
	struct quota_charge sum;
	LIST_ENTRY(quota_account) link;
};

static struct quota_account *find(const struct quota *quota, const struct quota_charge *charge)
{
	struct quota_account *account = LIST_FIRST(&quota->accounts[charge->uid % QUOTA_BUCKETS]);
	while (account != NULL && (account->sum.uid != charge->uid || account->sum.use != charge->use))
		account = LIST_NEXT(account, link);
	return account;
}

bool quota_is_fair(size_t own, size_t total, size_t pool)
{
	return own + total <= pool;
}

int quota_ask(struct quota *quota, struct quota_charge *charge, size_t size)
{
	if (size > charge->size) {
		const struct quota_account *const account = find(quota, charge);
		const size_t own = account != NULL ? account->sum.size : 0, more = size - charge->size;
		if (!quota_is_fair(own + more, quota->size + more, QUOTA_POOL_SIZE))
			return -ENOMEM;
	}
	return quota_set(quota, charge, size);
}

int quota_set(struct quota *quota, struct quota_charge *charge, size_t size)
{
	if (size == charge->size)
		return 0;
	struct quota_account *account = find(quota, charge);
	if (account == NULL) {
		account = malloc(sizeof *account);
		if (account == NULL)
			return -ENOMEM;
		account->sum = (struct quota_charge){.uid = charge->uid, .use = charge->use};
		LIST_INSERT_HEAD(&quota->accounts[charge->uid % QUOTA_BUCKETS], account, link);
	}
	account->sum.size += size - charge->size;
	quota->size += size - charge->size;
	charge->size = size;
	if (account->sum.size == 0) {
		LIST_REMOVE(account, link);
		free(account);
	}
	return 0;
}
