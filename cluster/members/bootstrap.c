/* Founds one cluster from members that start together. All have the same list of addresses. The first in the list
 * founds the cluster, once all others have asked to join and said that they have no log. A member with a log never says
 * that. So a member that has lost its disk, even the first, does not found a second cluster: it joins the others, or
 * waits for them. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/machine/configuration.h"

#include <stdio.h>
#include <string.h>

#define TELL_FIRST_MS 5000u  /* the wait before the first warning about a member that is missing for bootstrap */
#define TELL_AGAIN_MS 60000u /* between repeats of the warning about a missing member */

void bootstrap_asked(struct cluster *cluster, const struct message *message)
{
	struct service_member fresh[SERVICE_MEMBERS_MAX];
	size_t count;
	bool has_log = message->request.session != 0;
	if (!cluster->members.bootstrap || has_log ||
	    configuration_decode(message->data, message->size, fresh, &count) != 0 || count != 1)
		return;
	for (size_t i = 0; i < cluster->members.seed_count; i++) {
		if (strcmp(cluster->members.seeds[i], fresh[0].address) != 0)
			continue;
		cluster->members.seeds_new |= UINT32_C(1) << i;
		if (message->level < cluster->members.first_level) /* an older version, which must be able to join */
			cluster->members.first_level = message->level;
		if (message->request.sequence != MESSAGE_KNOWS_IDS)
			cluster->members.first_ids = false;
	}
}

/* Lists the members that this one has to wait for in `awaited`. Returns the first one's address, or NULL if it can
 * found the cluster now. */
static const char *find_missing(struct cluster *cluster)
{
	char *const *const seeds = cluster->members.seeds;
	char *const text = cluster->members.awaited;
	const bool is_first = strcmp(seeds[0], cluster->members.address) == 0;
	const char *missing = NULL;
	for (size_t i = 0; i < cluster->members.seed_count; i++) {
		if (is_first ? i == 0 || (cluster->members.seeds_new & UINT32_C(1) << i) != 0
		             : strcmp(seeds[i], cluster->members.address) == 0)
			continue;
		const size_t size = strlen(text);
		(void)snprintf(text + size, sizeof cluster->members.awaited - size, "%s%s", size > 0 ? ", " : "",
		               seeds[i]);
		missing = missing != NULL ? missing : seeds[i];
	}
	return missing;
}

static void tell_missing(struct cluster *cluster, const char *address)
{
	uint64_t now_ms = cluster_now(cluster);
	if (cluster->members.bootstrap_tell_at == 0)
		cluster->members.bootstrap_tell_at = now_ms + TELL_FIRST_MS;
	if (now_ms < cluster->members.bootstrap_tell_at)
		return;
	cluster->members.bootstrap_tell_at = now_ms + TELL_AGAIN_MS;
	observe_event(OBSERVE_WARNING, "bootstrap_waits", OBSERVE_TEXT("address", address));
}

void bootstrap_look(struct cluster *cluster)
{
	struct clog_error err = {0};
	cluster->members.awaited[0] = '\0';
	/* A term after the first shows that the cluster already exists. */
	if (!cluster->members.bootstrap || cluster->machine.members.count > 0 || core_term(cluster->core) > FIRST_TERM)
		return;
	const char *const missing = find_missing(cluster);
	if (missing != NULL)
		tell_missing(cluster, missing);
	if (missing != NULL || cluster_log_busy(cluster))
		return;
	int rc = open_founded(cluster, &err);
	if (rc == 0)
		rc = cluster_start_core(cluster, &err);
	if (rc == 0) {
		observe_event(OBSERVE_INFO, "cluster_founded", OBSERVE_TEXT("name", cluster->identity.name),
		              OBSERVE_NUMBER("members", cluster->members.seed_count));
		return;
	}
	cluster_fail(cluster, rc, err.text);
}
