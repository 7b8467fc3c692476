/* Names the principals that fill the table of receipts. A receipt has only a hash of the name, and the leader may never
 * have seen the principal. So each member remembers the names that it has seen lately, and tries those of tokens. */
#include "cluster/state.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TOKEN_KEY "token/" /* begins the key of a token's setting (base/auth/auth.h) */

static struct pool_user *slot_of(struct cluster *cluster, uint64_t id)
{
	return &cluster->appends.ids.writers[id % IDS_WRITERS];
}

void writers_note(struct cluster *cluster, const struct receipt *receipt, const char *principal)
{
	const uint64_t id = receipt_user(receipt->principal);
	struct pool_user *const slot = slot_of(cluster, id);
	const size_t size = strnlen(principal, sizeof slot->name - 1);
	slot->id = id;
	*(char *)mempcpy(slot->name, principal, size) = '\0';
}

static void find_token(struct cluster *cluster, struct pool_user *user)
{
	static struct service_setting settings[SERVICE_SETTINGS_MAX];
	const size_t count = service_settings(&cluster->service, settings, SERVICE_SETTINGS_MAX);
	for (size_t i = 0; i < count && i < SERVICE_SETTINGS_MAX; i++) {
		char name[SERVICE_ID_PRINCIPAL_SIZE];
		if (strncmp(settings[i].key, TOKEN_KEY, strlen(TOKEN_KEY)) != 0)
			continue;
		(void)snprintf(name, sizeof name, "token:%.200s", settings[i].key + strlen(TOKEN_KEY));
		if (receipt_user(receipt_principal(name, false)) == user->id)
			(void)snprintf(user->name, sizeof user->name, "%.*s", (int)sizeof user->name - 1, name);
	}
}

static struct pool_user name_user(void *cluster, uint64_t id)
{
	struct pool_user *const slot = slot_of(cluster, id);
	if (slot->id != id) {
		slot->id = id;
		(void)snprintf(slot->name, sizeof slot->name, "writer %" PRIu64 " at another member", id);
		find_token(cluster, slot);
	}
	return *slot;
}

void writers_report(struct cluster *cluster, const struct receipt *receipt)
{
	pool_note_named(&cluster->appends.ids.table.pool, receipt_user(receipt->principal), name_user, cluster);
}

void writers_report_forwarded(struct cluster *cluster, const struct receipt *receipt)
{
	const struct pool_user known = name_user(cluster, receipt_user(receipt->principal));
	struct pool_user user = known;
	(void)snprintf(user.name, sizeof user.name, "%.38s (writer %u)", known.name, (unsigned)(uint16_t)known.id);
	pool_note(&(struct pool){.rule = cluster->appends.ids.table.pool.rule}, &user);
}
