#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/machine/names.h"

#include <errno.h>
#include <string.h>

static void tell_service(struct cluster *cluster)
{
	const bool is_stray = cluster->members.stray.file.other != 0;
	service_tell_stray(&cluster->service, is_stray                 ? SERVICE_STRAY
	                                      : stray_listens(cluster) ? SERVICE_CHECKING
	                                                               : SERVICE_WELL);
}

static void report(const struct cluster *cluster, const char *caller)
{
	observe_event(OBSERVE_ERROR, "stray_member", OBSERVE_NUMBER("cluster", cluster->machine.cluster),
	              OBSERVE_NUMBER("other", cluster->members.stray.file.other), OBSERVE_TEXT("caller", caller));
}

/* ---- Listening ---- */

int stray_start(struct cluster *cluster, struct clog_error *err)
{
	struct stray *const stray = &cluster->members.stray;
	int rc = stray_file_load(&stray->file, cluster->host->disk, cluster->data, err);
	/* The member was recovered since, or an older version has let others join. Damage makes both a guess. */
	const bool is_outdated = stray->file.own != cluster->machine.cluster || !cluster_alone(cluster);
	if (rc == 0 && stray->file.other != 0 && is_outdated && !cluster->machine_broken) {
		stray->file.other = 0;
		rc = stray_file_save(&stray->file, cluster->host->disk, cluster->data, err);
	}
	if (rc != 0)
		return rc;
	stray->is_saved = true;
	if (stray->file.other != 0)
		report(cluster, "");
	if (cluster->host->listens == nullptr || cluster_address(cluster)[0] == '\0' || stray->file.other != 0)
		cluster_set_listening(cluster, false);
	tell_service(cluster);
	return 0;
}

bool stray_listens(const struct cluster *cluster)
{
	return cluster->vote.listens;
}

void stray_look(struct cluster *cluster)
{
	if (!stray_listens(cluster) || service_is_stray(&cluster->service) || cluster->host->listens(cluster->host))
		return;
	cluster_set_listening(cluster, false);
	tell_service(cluster);
}

/* ---- Calls ---- */

enum cluster_standing stray_standing(const struct cluster *cluster)
{
	const struct machine_members *const members = &cluster->machine.members;
	const uint64_t self = cluster->identity.id;
	/* The members that such a one knows may have left long ago. */
	if (!machine_members_has(members, self) || cluster_detached(cluster))
		return CLUSTER_OUTSIDE;
	size_t heard = 0;
	for (size_t i = 0; i < members->count; i++) {
		const struct peer *const peer = peer_known(cluster, members->members[i].id);
		const bool is_heard = peer != nullptr && peer->heard_ms != 0 &&
		                      cluster_now(cluster) - peer->heard_ms < cluster->election_ms;
		heard += members->members[i].role == SERVICE_VOTER && (is_heard || members->members[i].id == self);
	}
	/* Raft remembers a leader for a while after the majority has gone. */
	const bool is_led = cluster->leader != 0 && 2 * heard > machine_voters(members);
	const bool serves = !service_is_stray(&cluster->service) && !stray_listens(cluster);
	return is_led && serves ? CLUSTER_LED : CLUSTER_LEADERLESS;
}

/* A restored log never has its first entry, and the first configuration of a restored cluster has no address. */
static bool was_founded_empty(const struct cluster *cluster)
{
	const struct machine_members *const members = &cluster->machine.members;
	struct log_tail base;
	log_base(cluster->log, &base);
	return !origin_is_recovered(cluster->machine.cluster) &&
	       (base.entry == 0 || (members->entry == 1 && members->members[0].address[0] != '\0'));
}

static bool is_stopped_by(const struct cluster *cluster, const struct cluster_call *call)
{
	if (!cluster_alone(cluster) || call->cluster == 0 || call->cluster == cluster->machine.cluster ||
	    call->standing == CLUSTER_OUTSIDE || stray_file_overrides(&cluster->members.stray.file, call->cluster))
		return false;
	if (call->wanted[0] != '\0' && strcmp(call->wanted, cluster->identity.name) != 0)
		return false;
	return call->standing == CLUSTER_LED || was_founded_empty(cluster);
}

/* Returns as stray_override. */
static int save(struct cluster *cluster, struct stray_file *file)
{
	struct clog_error err;
	const int rc = stray_file_save(file, cluster->host->disk, cluster->data, &err);
	if (rc == 0 || rc == -ENOSPC || rc == -EDQUOT)
		return rc == 0 ? 0 : -ENOSPC;
	cluster_fail(cluster, rc, err.text);
	return -ECONNABORTED;
}

void cluster_called(struct cluster *cluster, const struct cluster_call *call)
{
	struct stray *const stray = &cluster->members.stray;
	if (!cluster->started || cluster->stopping || cluster->failure != 0 || !is_stopped_by(cluster, call))
		return;
	if (stray->file.other == 0) {
		stray->file.own = cluster->machine.cluster;
		stray->file.other = call->cluster;
		stray->is_saved = false;
		report(cluster, call->caller);
		tell_service(cluster);
		cluster->host->wake_soon(cluster->host);
	}
	/* Until the state is durable, the vote's flag has to make the next start listen again. */
	if (!stray->is_saved) {
		stray->is_saved = save(cluster, &stray->file) == 0;
		cluster_set_listening(cluster, !stray->is_saved);
	}
}

int stray_override(struct cluster *cluster, uint64_t *other)
{
	struct stray *const stray = &cluster->members.stray;
	struct stray_file file = stray->file;
	*other = file.other;
	if (file.other == 0)
		return 0;
	stray_file_override(&file);
	const int rc = save(cluster, &file);
	if (rc != 0)
		return rc;
	*stray = (struct stray){.file = file, .is_saved = true};
	cluster_set_listening(cluster, false);
	tell_service(cluster);
	return 0;
}
