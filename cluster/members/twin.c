#include "cluster/state.h"

#include "base/observe/observe.h"

#include <stdio.h>
#include <string.h>

#define TWIN_MS 5000u        /* a duplicate of this member counts as gone after this long without a report */
#define TWIN_AGAIN_MS 60000u /* between events about the same duplicate of this member */

static bool is_recent(const struct cluster *cluster, uint64_t at_ms)
{
	return at_ms != 0 && cluster_now(cluster) - at_ms < TWIN_MS;
}

static void note(struct cluster *cluster, const char *address, size_t size)
{
	struct twin_seen *twin = &cluster->members.twin;
	uint64_t now_ms = cluster_now(cluster);
	if (size == 0 || size >= sizeof twin->address)
		return;
	for (size_t i = 0; i < size; i++)
		if (address[i] <= ' ' || address[i] > '~')
			return;
	bool known = strlen(twin->address) == size && memcmp(twin->address, address, size) == 0;
	twin->heard_ms = now_ms;
	if (known && now_ms - twin->told_ms < TWIN_AGAIN_MS)
		return;
	memcpy(twin->address, address, size);
	twin->address[size] = '\0';
	twin->told_ms = now_ms;
	observe_event(OBSERVE_ERROR, "duplicate_member", OBSERVE_TEXT("name", cluster->identity.name),
	              OBSERVE_TEXT("address", twin->address));
}

void twin_told(struct cluster *cluster, const char *address, size_t size)
{
	const char *const own = cluster_address(cluster);
	/* An older peer that made this process wait has taken it for a duplicate of its previous run. */
	const bool means_self = is_recent(cluster, cluster->members.twin.contested_ms) && size > 0 &&
	                        strlen(own) == size && memcmp(own, address, size) == 0;
	if (!means_self)
		note(cluster, address, size);
}

void twin_refused(struct cluster *cluster, const char *address)
{
	struct twin_seen *twin = &cluster->members.twin;
	const uint64_t now_ms = cluster_now(cluster);
	note(cluster, address, strlen(address));
	if (!is_recent(cluster, twin->refused_ms))
		twin->first_refused_ms = now_ms;
	twin->refused_ms = now_ms;
	const bool copy = probation_on(cluster) && strcmp(address, cluster_address(cluster)) != 0;
	if (twin->shut_out || (!copy && now_ms - twin->first_refused_ms < TWIN_OUTLIVED_MS))
		return;
	twin->shut_out = true;
	observe_event(OBSERVE_ERROR, "duplicate_shut_out", OBSERVE_TEXT("name", cluster->identity.name),
	              OBSERVE_TEXT("address", twin->address));
}

void twin_contested(struct cluster *cluster, const char *name, bool waits)
{
	struct twin_seen *twin = &cluster->members.twin;
	if (waits) {
		twin->contested_ms = cluster_now(cluster);
		snprintf(twin->waits_for, sizeof twin->waits_for, "%s", name);
	} else if (strcmp(twin->waits_for, name) == 0) {
		twin->waits_for[0] = '\0';
	}
}

const char *twin_waits_for(const struct cluster *cluster)
{
	const struct twin_seen *twin = &cluster->members.twin;
	return twin->waits_for[0] != '\0' && is_recent(cluster, twin->contested_ms) ? twin->waits_for : NULL;
}

const char *twin_address(const struct cluster *cluster)
{
	const struct twin_seen *twin = &cluster->members.twin;
	return twin->shut_out || is_recent(cluster, twin->heard_ms) ? twin->address : "";
}
