/* How a member comes into the cluster and goes out of it: the member's own side. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/machine/configuration.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define REFUSED_AGAIN_MS 60000u /* after which it is told again why this member is not let in */

int join_init(struct cluster *cluster, const struct cluster_options *options, struct clog_error *err)
{
	const char *address = options->address == NULL ? "" : options->address;
	if (strlen(address) >= SERVICE_ADDRESS_SIZE)
		return clog_error_set(err, -EINVAL, "this member's address is too long (at most %d bytes)",
		                      SERVICE_ADDRESS_SIZE - 1);
	if (options->seed_count > CLUSTER_SEEDS_MAX)
		return clog_error_set(err, -EINVAL, "too many addresses in --join: %zu (at most %u)",
		                      options->seed_count, CLUSTER_SEEDS_MAX);
	cluster->members.voters = options->voters == 0 ? CLUSTER_VOTERS : options->voters;
	cluster->members.bootstrap = options->bootstrap;
	cluster->members.first_level = options->level;
	cluster->members.first_ids = options->ids;
	memcpy(cluster->members.address, address, strlen(address) + 1);
	for (size_t i = 0; i < options->seed_count; i++) {
		cluster->members.seeds[i] = strdup(options->seeds[i]);
		if (cluster->members.seeds[i] == NULL)
			return clog_error_set(err, -ENOMEM, "out of memory");
		cluster->members.seed_count++;
	}
	return 0;
}

void join_finish(struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->members.seed_count; i++)
		free(cluster->members.seeds[i]);
}

void join_confirm(struct cluster *cluster)
{
	cluster->members.spare = cluster->members.removed = false;
}

/* Having entries proves nothing: a leader sends them as soon as it has proposed the admission, which the next leader
 * may overwrite. But no configuration follows one that is not committed. */
static bool is_admitted(const struct cluster *cluster)
{
	const uint64_t id = cluster->identity.id;
	return cluster->members.admitted || cluster->members.spare || cluster->applied_member ||
	       machine_members_has(&cluster->machine.before, id) || machine_is_voter(&cluster->machine.members, id);
}

/* The request: this member as a configuration of one. */
static void make_request(struct cluster *cluster, unsigned char data[CONFIGURATION_SIZE_MAX], struct message *message)
{
	struct service_member self = {.id = cluster->identity.id, .role = SERVICE_STANDBY};
	memcpy(self.name, cluster->identity.name, sizeof self.name);
	memcpy(self.address, cluster->members.address, sizeof self.address);
	cluster->members.join_number = request_number(cluster);
	*message = (struct message){.type = MESSAGE_JOIN,
	                            .term = core_term(cluster->core),
	                            .request = {.number = cluster->members.join_number,
	                                        .session = is_admitted(cluster) ? cluster->machine.members.entry : 0,
	                                        .sequence = MESSAGE_KNOWS_IDS},
	                            .data = data,
	                            .size = configuration_encode(&self, 1, data)};
}

/* Asks a member, or whoever is there; the list of all members' addresses has this one's own, too. */
static void ask_to_join(struct cluster *cluster, const char *address)
{
	if (strcmp(address, cluster->members.address) == 0)
		return;

	unsigned char data[CONFIGURATION_SIZE_MAX];
	struct message message;
	make_request(cluster, data, &message);
	peer_send_to(cluster, address, &message);
}

/* A member that became a spare never gets the entry that says so. */
static void become_spare(struct cluster *cluster, const struct message *message)
{
	struct machine_members told = {0};
	/* A later configuration here that a leader of a later term lacks was never committed, and no entry will replace it. */
	const uint64_t own_term = log_term(cluster->log, cluster->machine.members.entry);
	const bool abandoned = own_term != 0 && message->term > own_term;
	if ((message->configuration < cluster->machine.members.entry && !abandoned) ||
	    configuration_decode(message->data, message->size, told.members, &told.count) != 0 ||
	    !machine_members_has(&told, message->from))
		return;
	cluster->members.spare = false;
	for (size_t i = 0; i < told.count; i++)
		if (told.members[i].id == cluster->identity.id)
			cluster->members.spare = told.members[i].role == SERVICE_SPARE;
	cluster->members.spare_leader = message->from;
	cluster->members.spare_term = message->term;
}

/* A member that hears of no leader may know the others by addresses that they had once: at those to join at it finds some of
 * them, and they find out where it is. Or it was removed, and only a leader that it does not know can say so. */
static bool is_lost(const struct cluster *cluster)
{
	return cluster->leader == 0 && !cluster_alone(cluster);
}

/* It may have learnt of its admission before it has got any entry. */
static bool is_in(const struct cluster *cluster)
{
	return cluster->machine.members.count > 0 && is_admitted(cluster);
}

void join_pointed(struct cluster *cluster, const struct message *message)
{
	struct service_member leader[SERVICE_MEMBERS_MAX];
	size_t count;
	if (message->configuration > 0)
		become_spare(cluster, message);
	else if (cluster->members.join_at != 0 && (!is_in(cluster) || is_lost(cluster)) && !cluster->members.pointed &&
	         configuration_decode(message->data, message->size, leader, &count) == 0 && count == 1) {
		/* Once each time: two that take each other for the leader would send it to and fro without end. */
		cluster->members.pointed = true;
		ask_to_join(cluster, leader[0].address);
	}
}

static bool is_known_elsewhere(const struct cluster *cluster)
{
	size_t i = member_index(cluster, cluster->identity.id);
	return i < cluster->machine.members.count && cluster->members.address[0] != '\0' &&
	       strcmp(cluster->machine.members.members[i].address, cluster->members.address) != 0;
}

void join_start(struct cluster *cluster)
{
	departed_load(cluster);
	if ((cluster->members.seed_count > 0 && cluster->machine.members.count == 0) || is_known_elsewhere(cluster))
		cluster->members.join_at = cluster_now(cluster);
}

/* A member that has another address now tells the leader, or, being it, itself. */
static void announce(struct cluster *cluster)
{
	unsigned char data[CONFIGURATION_SIZE_MAX];
	struct message message;
	uint64_t entry;
	make_request(cluster, data, &message);
	message.from = cluster->identity.id;
	if (cluster_ready(cluster))
		member_join(cluster, &message, &entry); /* refused, it is asked again */
	else if (cluster->leader != 0)
		peer_send(cluster, cluster->leader, &message);
}

/* Whoever leads sends the log once it has been told of this member. The addresses to join at may name only the leader
 * that was lost together with the admission, so a new member also tries those in its log. So does one that has no
 * addresses to join at. */
static void ask_next(struct cluster *cluster)
{
	const struct machine_members *known = &cluster->machine.members;
	const size_t seeds = cluster->members.seed_count;
	const size_t count = seeds + (is_in(cluster) && seeds > 0 ? 0 : known->count);
	if (count == 0)
		return;
	const size_t i = cluster->members.seed_turn++ % count;
	ask_to_join(cluster, i < seeds ? cluster->members.seeds[i] : known->members[i - seeds].address);
}

static void look_whether_in(struct cluster *cluster, uint64_t now_ms)
{
	cluster->members.admitted = is_admitted(cluster);
	const bool in = is_in(cluster);
	if (cluster->members.removed || (in && !is_known_elsewhere(cluster) && !is_lost(cluster))) {
		cluster->members.join_at = 0;
		return;
	}
	if (cluster->machine.members.count > 0 && cluster->members.join_at == 0)
		cluster->members.join_at = now_ms + JOIN_MS;
	if (cluster->members.join_at == 0 || now_ms < cluster->members.join_at)
		return;
	cluster->members.join_at = now_ms + JOIN_MS;
	cluster->members.pointed = false;
	if (in && cluster->leader != 0)
		announce(cluster);
	else
		ask_next(cluster);
}

static void leave(struct cluster *cluster)
{
	if (cluster->members.removed)
		return;
	cluster->members.removed = true;
	observe_event(OBSERVE_WARNING, "member_removed", OBSERVE_NUMBER("member", cluster->identity.id));
	cluster->hooks->removed(cluster);
}

/* What is refused again and again is told now and then. */
static bool is_told(struct cluster *cluster, int status)
{
	uint64_t now_ms = cluster_now(cluster);
	if (status == cluster->members.refused_status && now_ms < cluster->members.refused_ms + REFUSED_AGAIN_MS)
		return true;
	cluster->members.refused_status = status;
	cluster->members.refused_ms = now_ms;
	return false;
}

int join_refuse(struct cluster *cluster)
{
	if (!is_told(cluster, -ESHUTDOWN))
		observe_event(OBSERVE_WARNING, "member_removed", OBSERVE_NUMBER("member", cluster->identity.id),
		              OBSERVE_TEXT("reason",
		                           "this member was removed from the cluster and no longer accepts appends"));
	return -ESHUTDOWN;
}

static void tell_refusal(struct cluster *cluster, int status, const char *reason)
{
	if (is_told(cluster, status))
		return;
	observe_event(OBSERVE_ERROR, "join_refused", OBSERVE_TEXT("name", cluster->identity.name),
	              OBSERVE_TEXT("reason", reason));
}

bool join_result(struct cluster *cluster, const struct message_result *result)
{
	if (cluster->members.join_number == 0 || result->number != cluster->members.join_number)
		return false;
	cluster->members.join_number = 0;
	if (result->status == -ENOENT && !is_in(cluster))
		tell_refusal(cluster, result->status,
		             "this member was removed from the cluster; to join again, start it with --join and an "
		             "empty data folder");
	if (result->status == 0)
		cluster->members.admitted = true;
	else if (result->status == -ENOENT)
		leave(cluster);
	else if (result->status == -EEXIST)
		tell_refusal(cluster, result->status,
		             "a running member of the cluster already has this name; choose another --name, and a new "
		             "--data folder for it");
	else if (result->status == -ENOSPC)
		tell_refusal(cluster, result->status,
		             "the cluster already has the maximum number of members; check --join, or remove one that "
		             "is no longer needed");
	else if (result->status == -ESHUTDOWN)
		tell_refusal(cluster, result->status,
		             "a member in --join is stray, and admits nobody; read its health, or add another member's "
		             "address to --join");
	return true;
}

void join_removed(struct cluster *cluster, const struct message *message)
{
	/* The configuration that this member knows itself in may be newer than the sender's. And a leader says
	 * this to any stranger, so a new member goes by the answer to its request. */
	if (is_in(cluster) && message->configuration > cluster->machine.members.entry)
		leave(cluster);
}

void join_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	const struct machine_members *members = &cluster->machine.members;
	look_whether_in(cluster, now_ms);
	/* Its own log may say that it is gone. A new member's log goes by many a configuration that it is not in yet. */
	if (members->entry <= cluster->applied.entry &&
	    machine_members_has(&cluster->machine.before, cluster->identity.id) &&
	    !machine_members_has(members, cluster->identity.id))
		leave(cluster);
}
