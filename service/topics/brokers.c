/* brokers: detects settings that keep Kafka's clients from working. The member's health is then "kafka":
 * - The leader runs without --kafka, although another member has it. It soon hands over to a healthy voter that has it.
 * - Two members advertise the same address, or have the same broker id.
 * - --kafka is a loopback address, but the cluster spans machines.
 * - The member's certificate does not cover the host of its Kafka address.
 *
 * Only the member whose settings must change reports a fault. So an operator who updates the members one by one, and
 * waits for each to be healthy, never waits for a member that comes later. */
#include "service/service.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define HANDS_OVER_LEVEL 4u /* a leader that supports this level hands over to a voter that serves Kafka */

/* The members as this one sees them. */
struct view {
	struct service *service;
	const struct service_member *members, *end;
	const struct service_member *self, *leader; /* this member and the leader; NULL if not in the list */
};

__attribute__((format(printf, 2, 3))) static void say(struct service *service, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	vsnprintf(service->kafka_fault, sizeof service->kafka_fault, format, args);
	va_end(args);
}

/* A member's Kafka address: empty if it does not serve Kafka, NULL if it is unreachable. Works for this member too. */
static const char *address_of(const struct view *view, const struct service_member *member)
{
	if (member == view->self)
		return view->service->broker.address;
	return member->state == SERVICE_UNREACHABLE ? NULL : service_kafka_address(view->service, member->id);
}

static bool serves(const struct view *view, const struct service_member *member)
{
	const char *const address = address_of(view, member);
	return address != NULL && address[0] != '\0';
}

/* Guesses from their peer addresses whether two members run on the same machine. */
static bool share_machine(const struct service_member *one, const struct service_member *other)
{
	const char *const colon = strrchr(one->address, ':');
	return colon == NULL || service_is_loopback(one->address) || service_is_loopback(other->address) ||
	       strncasecmp(one->address, other->address, (size_t)(colon - one->address) + 1) == 0;
}

static void judge_leader(const struct view *view)
{
	const char *const address = view->leader != NULL ? address_of(view, view->leader) : NULL;
	if (address == NULL || address[0] != '\0')
		return;
	for (const struct service_member *member = view->members; member < view->end; member++) {
		/* Followers report the fault only if it will fix itself, by the leader handing over to this voter. */
		const bool heals = member->role == SERVICE_VOTER && view->leader->level >= HANDS_OVER_LEVEL;
		if (serves(view, member) && (heals || view->leader == view->self)) {
			say(view->service, "Kafka clients cannot be served: --kafka is not set on the leader '%s'",
			    view->leader->name);
			return;
		}
	}
}

static void judge_self(const struct view *view)
{
	const struct service_broker *const own = &view->service->broker;
	if (own->address[0] == '\0')
		return;
	if (own->uncertified)
		say(view->service,
		    "Kafka clients are directed to %s, but this member's certificate does not cover that host; add it "
		    "to the certificate, or set --kafka-advertise",
		    own->address);
	for (const struct service_member *other = view->members; view->self != NULL && other < view->end; other++) {
		if (other == view->self || !serves(view, other))
			continue;
		if (own->loopback && !share_machine(view->self, other))
			say(view->service,
			    "remote Kafka clients cannot reach this member at the loopback address %s (member '%s' is "
			    "on another machine); use this machine's host name in --kafka",
			    own->address, other->name);
		else if (strcasecmp(own->address, address_of(view, other)) == 0)
			say(view->service,
			    "the Kafka address %s is advertised by both this member and '%s'; give each its own "
			    "--kafka-advertise",
			    own->address, other->name);
		else if (((view->self->id ^ other->id) & SERVICE_BROKER_ID_MASK) == 0)
			say(view->service,
			    "this member and '%s' have the same Kafka broker id; replace one of the two members",
			    other->name);
	}
}

void service_judge_brokers(struct service *service, const struct service_member *members, size_t count)
{
	struct view view = {.service = service, .members = members, .end = members + count};
	struct service_state state;
	if (service->ops->kafka_address == NULL)
		return;
	service_state(service, &state);
	for (const struct service_member *member = members; member < view.end; member++) {
		if (member->id == state.self)
			view.self = member;
		if (member->id == state.leader)
			view.leader = member;
	}
	service->kafka_fault[0] = '\0';
	judge_leader(&view);
	judge_self(&view);
}

void service_tell_broker(struct service *service, const struct service_broker *broker)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	service->broker = *broker;
	service_judge_brokers(service, members, count < SERVICE_MEMBERS_MAX ? count : SERVICE_MEMBERS_MAX);
}

bool service_is_loopback(const char *address)
{
	const bool numeric = address[strspn(address, "0123456789.")] == ':';
	return (numeric && strncmp(address, "127.", 4) == 0) || strncmp(address, "[::1]:", 6) == 0 ||
	       strncasecmp(address, "localhost:", 10) == 0;
}
