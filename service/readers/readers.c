#include "service/readers/readers.h"

#include "service/readers/rosters.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

int service_reader(struct service *service, uint32_t id, struct service_reader *reader)
{
	const struct service_reader *found = service->ops->reader == NULL ? NULL : service->ops->reader(service, id);
	if (found == NULL)
		return -EIDRM;
	*reader = *found;
	return 0;
}

static const struct service_reader *from(struct service *service, uint32_t log, const char *name, bool after)
{
	return service->ops->reader_from == NULL ? NULL : service->ops->reader_from(service, log, name, after);
}

int service_reader_find(struct service *service, uint32_t log, const char *name, struct service_reader *reader)
{
	const struct service_reader *found = from(service, log, name, false);
	if (found == NULL || strcmp(found->name, name) != 0)
		return -ENOENT;
	*reader = *found;
	return 0;
}

bool service_reader_is_reserved(struct service *service, uint32_t id)
{
	struct service_reader reader;
	return service_reader(service, id, &reader) == 0 && service_reader_is_history(&reader);
}

bool service_reader_next(struct service *service, uint32_t log, const char *after, struct service_reader *reader)
{
	const struct service_reader *found = from(service, log, after, true);
	if (found != NULL)
		*reader = *found;
	return found != NULL;
}

bool service_moves_forward(struct service *service, const struct service_command *command)
{
	struct service_reader reader;
	return service_reader(service, command->reader, &reader) == 0 && command->offset > reader.offset;
}

int service_hold(struct service *service, struct service_hold *hold, void (*cb)(struct service_hold *hold, void *arg),
                 void *arg)
{
	*hold = (struct service_hold){.reader = hold->reader,
	                              .token = hold->token,
	                              .proof = hold->proof,
	                              .worker = hold->worker,
	                              .user = hold->user,
	                              .checks = hold->checks,
	                              .saves = hold->saves,
	                              .cb = cb,
	                              .arg = arg};
	if (hold->token == 0)
		return -EINVAL;
	if (!hold->saves && service_reader_is_reserved(service, hold->reader))
		return -EPERM;
	return service->ops->hold == NULL ? -EIDRM : service->ops->hold(service, hold);
}

void service_acknowledge(struct service *service, struct service_hold *hold, uint64_t offset)
{
	service->ops->acknowledge(service, hold, offset);
}

void service_commit_place(struct service *service, struct service_hold *hold)
{
	if (service->ops->commit_place != NULL)
		service->ops->commit_place(service, hold);
}

void service_hold_check(struct service *service, struct service_hold *hold)
{
	if (hold->held && service->ops->hold_check != NULL)
		service->ops->hold_check(service, hold);
}

void service_hold_busy(struct service *service, struct service_hold *hold, bool busy)
{
	if (service->ops->hold_busy != NULL)
		service->ops->hold_busy(service, hold, busy);
}

uint64_t service_hold_unhandled(struct service *service, const struct service_hold *hold, uint64_t offset,
                                uint64_t *end)
{
	*end = UINT64_MAX;
	return service->ops->unhandled == NULL ? offset : service->ops->unhandled(service, hold, offset, end);
}

void service_release(struct service *service, struct service_hold *hold, bool stay)
{
	service->ops->release(service, hold, stay);
}

enum service_right service_commit_right(struct service *service, const char *name, const struct service_commit *commit)
{
	struct service_reader reader;
	const bool found = service_reader_find(service, commit->log, name, &reader) == 0;
	return found && reader.keep && commit->offset < reader.offset ? SERVICE_RIGHT_ADMIN : SERVICE_RIGHT_CONSUME;
}

bool service_roster(struct service *service, uint32_t index, struct service_roster *roster)
{
	return service->ops->roster != NULL && service->ops->roster(service, index, roster);
}

bool service_roster_find(struct service *service, const char *name, struct service_roster *roster)
{
	for (uint32_t i = 0; service_roster(service, i, roster); i++)
		if (strcmp(roster->name, name) == 0)
			return true;
	return false;
}

void service_set_roster_format(struct service *service, service_roster_cb read)
{
	service->read_roster = read;
}

int service_roster_read(struct service *service, const struct service_roster *roster, service_consumer_cb cb, void *arg)
{
	return service->read_roster != NULL ? service->read_roster(roster, cb, arg) : -EOPNOTSUPP;
}

bool service_knows_members(struct service *service)
{
	struct service_state state;
	service_state(service, &state);
	return service->read_roster != NULL || state.leader == state.self;
}

bool service_has_members(struct service *service, const char *name)
{
	return service->has_members != NULL && service->has_members(service->coordinator, name);
}

void service_coordinate(struct service *service, bool (*has_members)(void *arg, const char *name), void *arg)
{
	service->has_members = has_members;
	service->coordinator = arg;
}

/* ---- Where a receipt comes from. This guards against accidents, not forgery: a receipt grants no right. ---- */

/* The bits of a token that hold a checksum of its cluster, its reader and its other bits, which are random. */
#define CHECK_MASK ((UINT64_C(1) << 20) - 1)

/* Each bit of the result depends on all bits of the number. Receipts outlive upgrades, so this must not change. */
static uint64_t mix(uint64_t number)
{
	for (int round = 0; round < 3; round++)
		number = (number ^ number >> 32) * UINT64_C(0x9e3779b97f4a7c15);
	return number ^ number >> 32;
}

uint32_t service_origin(struct service *service, uint32_t reader)
{
	struct service_state state;
	service_state(service, &state);
	return (uint32_t)(mix(mix(state.cluster) + reader) % UINT32_MAX) + 1;
}

static uint64_t seal(struct service *service, uint32_t reader, uint64_t token)
{
	const uint64_t random = token & ~CHECK_MASK;
	return random | (mix(mix(random) + service_origin(service, reader)) & CHECK_MASK);
}

uint64_t service_token(struct service *service, uint32_t reader)
{
	uint64_t random = 0;
	while (random <= CHECK_MASK)
		arc4random_buf(&random, sizeof random);
	return seal(service, reader, random);
}

enum service_proof service_token_proof(struct service *service, uint32_t reader, uint64_t token)
{
	return seal(service, reader, token) == token ? SERVICE_PROOF_FULL : SERVICE_PROOF_READER;
}

bool service_reader_resets(const struct service_reader *reader)
{
	return reader->of_group && !reader->keep && !reader->paused &&
	       service_delivery_settings(&reader->delivery) == 0;
}
