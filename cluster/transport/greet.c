/* Connections that came. Who is there has to say so, and be a member of this cluster by its certificate, or one that would
 * be; until then it gets no more than a few hundred bytes and seconds.
 *
 * The accepting member makes these checks in order, and refuses the connection at the first that fails:
 * 1. The Hello can be read (else there is no Welcome), and has version 1.
 * 2. `member` is not the accepting member itself.
 * 3. The certificate is a member's, of this cluster, for `name`.
 * 4. `cluster_name` is the same.
 * 5. `cluster` is the same, or 0 on one side. In a recovered cluster `level` is at least 1, and a member that is still
 *    receiving the log may have the id from before the recovery. In a cluster at level 2 or higher, `level` is at least
 *    the cluster's level.
 * 6. `wanted` is this member or 0.
 * 7. No other member has this id under another name.
 * 8. No process with another `run` has sent a message as this member within TRANSPORT_TWIN_MS. A process that runs on a
 *    copy of the data folder gives way to one that does not. The refusal names a duplicate only once the other process
 *    is known to live (challenge.c).
 *
 * A Hello that passes 3 and wants a certain member is a *call*, which may make this one stray (members/stray.h).
 *
 * An unknown member with a valid certificate passes, since it may want to join. The dialling member checks the Welcome
 * likewise (link.c). A new connection of a member replaces its earlier one of the same kind. */
#include "cluster/transport/transport_state.h"

#include "base/observe/observe.h"
#include "cluster/data/origin.h"
#include "cluster/machine/configuration.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void destroy(struct guest *guest)
{
	struct transport *transport = guest->transport;
	struct guest **at = &transport->guests;
	while (*at != guest)
		at = &(*at)->next;
	*at = guest->next;
	observe_connections(OBSERVE_PEER, --transport->guest_count);
	channel_destroy(guest->channel);
	wire_reader_finish(&guest->reader);
	service_mount_remove(&guest->report);
	free(guest);
}

static void complain(struct guest *guest, enum observe_refusal refusal, const char *sentence)
{
	uint64_t count;
	observe_refused_connection(OBSERVE_PEER, refusal);
	if (notice_due(guest->transport, guest->from, sentence, &count))
		observe_event(OBSERVE_WARNING, "peer_refused", OBSERVE_TEXT("address", guest->from),
		              OBSERVE_TEXT("name", guest->name), OBSERVE_TEXT("reason", sentence),
		              OBSERVE_NUMBER("count", count));
}

/* ---- The greeting ---- */

static bool is_member(const struct transport *transport, uint64_t id)
{
	struct machine_members members;
	members.count = transport->ops->members(transport->arg, members.members, SERVICE_MEMBERS_MAX);
	return machine_members_has(&members, id);
}

/* Whether the logs of the two belong to different clusters, or this cluster's has what the other one cannot read. */
static bool is_apart(const struct transport *transport, const struct wire_hello *hello, const struct wire_hello *self,
                     char sentence[WIRE_REFUSAL_SIZE])
{
	const struct origin_side own = {self->cluster, is_member(transport, self->member)};
	const struct origin_side other = {hello->cluster, is_member(transport, hello->member)};
	if (hello->cluster != 0 && self->cluster != 0 && !origin_agrees(own, other))
		snprintf(sentence, WIRE_REFUSAL_SIZE,
		         "members '%s' and '%s' belong to different clusters, which cannot be merged; check --join and "
		         "--data. To make a member give up its records and switch clusters, move its data folder to a "
		         "safe place and restart it with --join",
		         hello->name, self->name);
	else if (origin_is_recovered(self->cluster) && hello->level == 0)
		snprintf(
			sentence, WIRE_REFUSAL_SIZE,
			"member '%s' runs a version of clogd that is too old for a recovered cluster; upgrade it first",
			hello->name);
	else if (hello->level < self->needed_level)
		snprintf(sentence, WIRE_REFUSAL_SIZE,
		         "member '%s' cannot join: its clogd is too old for this cluster's format level (%u); "
		         "upgrade it to " CLOG_VERSION,
		         hello->name, self->needed_level);
	else
		return false;
	return true;
}

/* Why this hello is not welcome; false when it is. */
static bool is_refused(struct guest *guest, const struct wire_hello *hello, const struct wire_hello *self,
                       char sentence[WIRE_REFUSAL_SIZE])
{
	struct transport *transport = guest->transport;
	if (!transport_trusts(transport, guest->channel, hello->name, sentence))
		return true;
	if (hello->wanted != 0)
		transport->ops->called(transport->arg, &(struct cluster_call){hello->cluster, hello->name,
		                                                              hello->wanted_name, hello->standing});
	if (strcmp(hello->cluster_name, self->cluster_name) != 0) {
		snprintf(sentence, WIRE_REFUSAL_SIZE,
		         "member '%s' belongs to cluster '%s', but '%s' belongs to cluster '%s'", hello->name,
		         hello->cluster_name, self->name, self->cluster_name);
		return true;
	}
	if (is_apart(transport, hello, self, sentence))
		return true;
	if (hello->wanted != 0 && hello->wanted != self->member) {
		snprintf(sentence, WIRE_REFUSAL_SIZE,
		         "reached the wrong member: this address belongs to member '%s'", self->name);
		return true;
	}
	return transport_knows_other(transport, hello->member, hello->name, sentence);
}

/* ---- Two processes that are the same member ---- */

static void note_twin(struct transport *transport, uint64_t member, const char *address)
{
	struct twin *twin = &transport->twins[0];
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		if (transport->twins[i].member == member) {
			twin = &transport->twins[i];
			break;
		}
		if (transport->twins[i].at_ms < twin->at_ms)
			twin = &transport->twins[i];
	}
	twin->member = member;
	twin->at_ms = transport_now(transport);
	snprintf(twin->address, sizeof twin->address, "%s", address);
}

const char *transport_twin(const struct transport *transport, uint64_t member)
{
	uint64_t now_ms = transport_now(transport);
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++)
		if (transport->twins[i].member == member && now_ms - transport->twins[i].at_ms < 2 * TRANSPORT_TWIN_MS)
			return transport->twins[i].address;
	return NULL;
}

/* Refuses the hello if another process is here as the same member, and was heard lately. The first one stays, unless it
 * runs on a copy of the data folder. Only a process that is known to live is reported as a duplicate. */
static void refuse_twin(struct guest *guest, const struct wire_hello *hello, struct wire_hello *welcome)
{
	struct transport *transport = guest->transport;
	const uint64_t now_ms = transport_now(transport), first = challenge_greeted(guest, hello);
	for (struct guest *other = transport->guests; other != NULL; other = other->next) {
		bool same = other == guest || other->member != hello->member || other->run == hello->run;
		if (same || other->run == 0 || hello->run == 0 || now_ms - other->heard_ms >= TRANSPORT_TWIN_MS ||
		    (other->copy && !hello->copy))
			continue;
		welcome->contested = !challenge_outlived(other, first);
		if (welcome->contested) {
			snprintf(welcome->refused, sizeof welcome->refused,
			         "'%.63s' is still connected from %.200s; checking whether that clogd has ended",
			         hello->name, other->address);
			continue;
		}
		note_twin(transport, hello->member, hello->address);
		snprintf(welcome->twin, sizeof welcome->twin, "%s", other->address);
		snprintf(welcome->refused, sizeof welcome->refused,
		         "'%.63s' is already connected from %.200s: two clogd processes are running on copies of one "
		         "data folder",
		         hello->name, other->address);
		return;
	}
}

/* The same member has come anew: what it said on the connection before is over. */
static void replace(struct guest *guest)
{
	for (struct guest *other = guest->transport->guests, *next; other != NULL; other = next) {
		next = other->next;
		if (other != guest && other->member == guest->member && other->seeking == guest->seeking)
			destroy(other);
	}
}

static int greet(struct guest *guest, const void *header, size_t header_size, size_t data_size)
{
	struct wire_hello hello, welcome;
	unsigned char head[WIRE_HEAD_SIZE_MAX];
	transport_self(guest->transport, &welcome);
	welcome.takes_reports = true;
	int rc = data_size > 0 ? -EBADMSG : wire_decode_hello(header, header_size, &hello);
	if (rc == -EPROTONOSUPPORT) {
		snprintf(welcome.refused, sizeof welcome.refused,
		         "the connecting member uses protocol version %u, but '%s' uses version %u", hello.version,
		         welcome.name, WIRE_VERSION);
	} else if (rc != 0) {
		return rc;
	} else {
		memcpy(guest->name, hello.name, sizeof guest->name);
		memcpy(guest->address, hello.address, sizeof guest->address);
		memcpy(guest->rpc_address, hello.rpc_address, sizeof guest->rpc_address);
		memcpy(guest->kafka_address, hello.kafka_address, sizeof guest->kafka_address);
		memcpy(guest->release, hello.release, sizeof guest->release);
		if (hello.member == welcome.member)
			snprintf(welcome.refused, sizeof welcome.refused,
			         "the connecting member has the same id as '%s': either the member connected to "
			         "itself, or one data folder is a copy of the other",
			         welcome.name);
		else if (!is_refused(guest, &hello, &welcome, welcome.refused))
			refuse_twin(guest, &hello, &welcome);
	}
	channel_write(guest->channel, head, wire_encode_welcome(&welcome, head));
	if (welcome.refused[0] != '\0') {
		if (rc != 0 || hello.run != guest->transport->run) /* a join list may name its own member */
			complain(guest, OBSERVE_UNTRUSTED, welcome.refused);
		guest->leaving = true;
		return 0;
	}
	guest->member = hello.member;
	guest->run = hello.run;
	guest->copy = hello.copy;
	guest->seeking = hello.wanted == 0;
	guest->reader.data_size_max = MESSAGE_SIZE_MAX;
	replace(guest);
	link_hurry(guest->transport, guest->member);
	return 0;
}

/* Who asks to join does so under the name that it has greeted with, which is its certificate's. */
static bool is_for_other(const struct guest *guest, const struct message *message)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	size_t count;
	return message->type == MESSAGE_JOIN &&
	       (configuration_decode(message->data, message->size, members, &count) != 0 || count != 1 ||
	        members[0].id != guest->member || strcmp(members[0].name, guest->name) != 0);
}

static int take_unit(void *arg, const void *header, size_t header_size, const void *data, size_t data_size)
{
	struct guest *guest = arg;
	struct transport *transport = guest->transport;
	struct message message;
	if (guest->leaving)
		return WIRE_CLOSING;
	if (guest->member == 0)
		return greet(guest, header, header_size, data_size);
	int rc = wire_decode_message(header, header_size, &message);
	if (rc != 0 && wire_is_answer(header, header_size)) {
		challenge_answered(guest);
		return 0;
	}
	if (rc != 0)
		return wire_is_report(header, header_size) ? service_mount_add_report(&guest->report, data, data_size)
		                                           : rc;
	message.from = guest->member;
	message.version = guest->release[0] != '\0' ? guest->release : NULL;
	message.data = data;
	message.size = data_size;
	if (is_for_other(guest, &message))
		return WIRE_IMPOSTOR;
	transport->ops->receive(transport->arg, &message);
	return 0;
}

/* Tells of the unit that is not whole, if the last bytes have completed another part of it. */
static void tell_arriving(struct guest *guest, size_t last_size)
{
	const size_t size = guest->reader.size, before = size > last_size ? size - last_size : 0;
	if (guest->member == 0 || guest->leaving || size / TRANSPORT_PART_SIZE == before / TRANSPORT_PART_SIZE)
		return;
	struct message message;
	size_t header_size;
	const void *header = wire_reader_header(&guest->reader, &header_size);
	if (header == NULL || wire_decode_message(header, header_size, &message) != 0)
		return;
	message.from = guest->member;
	guest->transport->ops->arriving(guest->transport->arg, &message);
}

/* ---- The channel's callbacks ---- */

static void on_opened(void *arg)
{
}

static void on_bytes(void *arg, const void *data, size_t size)
{
	struct guest *guest = arg;
	guest->heard_ms = transport_now(guest->transport);
	int rc = wire_reader_take(&guest->reader, data, size, take_unit, guest);
	if (rc == 0)
		tell_arriving(guest, size);
	if (rc == 0 || rc == WIRE_CLOSING)
		return;
	complain(guest, rc == WIRE_IMPOSTOR ? OBSERVE_UNTRUSTED : OBSERVE_MALFORMED,
	         rc == -ENOMEM         ? "out of memory while receiving a message"
	         : rc == -EMSGSIZE     ? "the peer sent a message that is too large"
	         : rc == WIRE_IMPOSTOR ? "the peer asked to join under another member's identity"
	                               : "protocol error: the peer sent invalid data");
	destroy(guest);
}

static void on_drained(void *arg)
{
}

static void on_closed(void *arg, int status, const char *sentence)
{
	struct guest *guest = arg;
	if (guest->member == 0 && !guest->leaving)
		complain(guest, status == -EACCES ? OBSERVE_UNTRUSTED : OBSERVE_MALFORMED, sentence);
	destroy(guest);
}

static const struct channel_ops channel_ops = {.opened = on_opened,
                                               .bytes = on_bytes,
                                               .drained = on_drained,
                                               .closed = on_closed,
                                               .not_http = CHANNEL_NOT_HTTP("--peer")};

/* ---- Coming in ---- */

static bool same_host(const char *a, const char *b)
{
	size_t size = (size_t)(strrchr(a, ':') - a);
	return size == (size_t)(strrchr(b, ':') - b) && memcmp(a, b, size) == 0;
}

/* Whether there is room for one more, made where need be. */
static bool make_room(struct guest *fresh)
{
	struct transport *transport = fresh->transport;
	struct guest *oldest = NULL;
	size_t strangers = 0;
	for (struct guest *guest = transport->guests; guest != NULL; guest = guest->next) {
		if (guest == fresh || guest->member != 0)
			continue;
		oldest = guest;
		strangers += same_host(guest->from, fresh->from);
	}
	if (strangers >= TRANSPORT_STRANGERS_MAX) {
		complain(fresh, OBSERVE_CROWDED,
		         "too many connections from this host have not completed the handshake");
		return false;
	}
	if (transport->guest_count > TRANSPORT_GUESTS_MAX && oldest != NULL) {
		complain(oldest, OBSERVE_CROWDED,
		         "too many connections; closed the oldest one that had not completed the handshake");
		destroy(oldest);
	}
	return transport->guest_count <= TRANSPORT_GUESTS_MAX;
}

void guests_accept(uv_stream_t *listener, int status)
{
	struct transport *transport = listener->data;
	if (status < 0)
		return;
	struct guest *guest = calloc(1, sizeof *guest);
	int rc = guest == NULL ? -ENOMEM
	                       : channel_accept(&guest->channel, transport->channels, listener, transport->tls,
	                                        TLS_ACCEPT, &channel_ops, guest);
	/* One that is not taken must be, or the loop listens no more. */
	transport->accept_again = rc == -ENOMEM;
	if (rc == -EMFILE)
		observe_refused_connection(OBSERVE_PEER, OBSERVE_FILES);
	if (rc != 0) {
		free(guest);
		return;
	}
	guest->transport = transport;
	guest->since_ms = transport_now(transport);
	channel_address(guest->channel, guest->from);
	guest->next = transport->guests;
	transport->guests = guest;
	observe_connections(OBSERVE_PEER, ++transport->guest_count);
	if (!make_room(guest))
		destroy(guest);
}

const char *guest_address(const struct transport *transport, uint64_t member)
{
	for (const struct guest *guest = transport->guests; guest != NULL; guest = guest->next)
		if (guest->member == member && guest->address[0] != '\0')
			return guest->address;
	return NULL;
}

const char *transport_rpc_address(const struct transport *transport, uint64_t member)
{
	for (const struct guest *guest = transport->guests; guest != NULL; guest = guest->next)
		if (guest->member == member && guest->rpc_address[0] != '\0')
			return guest->rpc_address;
	return "";
}

const char *transport_kafka_address(const struct transport *transport, uint64_t member)
{
	for (const struct guest *guest = transport->guests; guest != NULL; guest = guest->next)
		if (guest->member == member)
			return guest->kafka_address;
	return NULL;
}

void guests_tick(struct transport *transport, uint64_t now_ms)
{
	for (struct guest *guest = transport->guests, *next; guest != NULL; guest = next) {
		next = guest->next;
		if (guest->member != 0 || now_ms < guest->since_ms + TRANSPORT_GREET_MS)
			continue;
		if (!guest->leaving)
			complain(guest, OBSERVE_LATE, "timed out waiting for the peer's handshake");
		destroy(guest);
	}
}

void guests_close(struct transport *transport)
{
	while (transport->guests != NULL)
		destroy(transport->guests);
}
