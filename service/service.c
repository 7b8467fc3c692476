#include "service/readers/readers.h"

#include "base/chain/chain.h"
#include "service/locks.h"
#include "service/topics/configs.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

bool service_is_key(const char *key, size_t size)
{
	static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/-";
	if (size == 0 || size >= SERVICE_KEY_SIZE)
		return false;
	for (size_t i = 0; i < size; i++)
		if (memchr(letters, key[i], sizeof letters - 1) == NULL)
			return false;
	return true;
}

/* The label in the event limit_reached of the fixed limit that a refusal stands for, or NULL. */
static const char *limit_of(enum refusal refusal)
{
	switch (refusal) {
	case REFUSAL_TOO_MANY_LOGS:
		return "logs";
	case REFUSAL_TOO_MANY_READERS:
		return "readers";
	case REFUSAL_TOO_MANY_MARKS:
		return "marks";
	case REFUSAL_TOPIC_SETTINGS_FULL:
		return "topic_settings";
	case REFUSAL_SETTINGS_FULL:
		return "settings";
	default:
		return NULL;
	}
}

void service_command_report(struct service *service, const struct service_command *command)
{
	struct clog_error cause;
	if (command->status != 0 && service_explain(service, command, command->status, &cause) &&
	    limit_of(cause.refusal) != NULL)
		pool_refuse_fixed(
			&(struct pool_rule){limit_of(cause.refusal), refusal_row(cause.refusal)->sentence, cause.code},
			&command->user);
}

static bool has_valid_configs(const struct service_command *command)
{
	struct service_configs configs;
	return command->configure.kept <= SERVICE_CONFIGS_ALL &&
	       service_configs_decode(&configs, command->configure.text, service_configs_size(command->configure.text));
}

int service_command(struct service *service, struct service_command *command, service_command_cb cb, void *arg)
{
	if (command->kind == SERVICE_SET && !service_is_key(command->set.key, strlen(command->set.key)))
		return -EINVAL;
	if (command->kind == SERVICE_SET && command->set.size > SERVICE_VALUE_SIZE_MAX)
		return -EMSGSIZE;
	if (command->kind == SERVICE_OPEN_SESSION && command->session_key == 0)
		return -EINVAL;
	if (command->kind == SERVICE_RAISE && service_level(command->level) == NULL)
		return -EINVAL;
	if (command->kind == SERVICE_CREATE_LOG && service_log_name_flaw(command->name, strlen(command->name)) != NULL)
		return -EINVAL;
	if ((command->kind == SERVICE_CREATE_READER || command->kind == SERVICE_COMMIT) &&
	    service_reader_name_flaw(command->name, strlen(command->name)) != NULL)
		return -EINVAL;
	if (command->kind == SERVICE_CONFIGURE && !has_valid_configs(command))
		return -EINVAL;
	if (command->kind == SERVICE_REMOVE_LOG && command->log == SERVICE_DEFAULT_LOG)
		return -EPERM;
	if ((command->kind == SERVICE_COMMIT && strcmp(command->name, SERVICE_HISTORY_READER) == 0) ||
	    (command->kind == SERVICE_SKIP && service_reader_is_reserved(service, command->reader)))
		return -EPERM;
	if (command->kind == SERVICE_BREAK_LOCKS && command->lock_key.size > SERVICE_LOCK_KEY_MAX)
		return -ESRCH; /* nobody can lock such a key */
	command->status = 0;
	command->value = 0;
	command->cb = cb;
	command->arg = arg;
	return service->ops->command(service, command);
}

void service_ready(struct service *service, void (*cb)(void *arg), void *arg)
{
	assert(service->ready_count < SERVICE_READY_MAX);
	service->ready[service->ready_count].cb = cb;
	service->ready[service->ready_count++].arg = arg;
	service->ops->ready(service);
}

bool service_awaits_room(const struct service *service)
{
	return service->ready_count > 0;
}

void service_tell_ready(struct service *service)
{
	/* Who is told may ask again at once, or take back what others asked. */
	for (size_t left = service->ready_count; left > 0 && service->ready_count > 0; left--) {
		void (*cb)(void *arg) = service->ready[0].cb;
		void *arg = service->ready[0].arg;
		service->ready_count--;
		memmove(service->ready, service->ready + 1, service->ready_count * sizeof service->ready[0]);
		cb(arg);
	}
}

void service_unready(struct service *service, void (*cb)(void *arg), void *arg)
{
	size_t kept = 0;
	for (size_t i = 0; i < service->ready_count; i++)
		if (service->ready[i].cb != cb || service->ready[i].arg != arg)
			service->ready[kept++] = service->ready[i];
	service->ready_count = kept;
}

static void add_watch(struct service_watch **list, struct service_watch *watch, void (*cb)(void *arg), void *arg)
{
	*watch = (struct service_watch){.cb = cb, .arg = arg, .next = *list, .place = list};
	if (watch->next != NULL)
		watch->next->place = &watch->next;
	*list = watch;
}

void service_watch(struct service *service, struct service_watch *watch, void (*cb)(void *arg), void *arg)
{
	add_watch(&service->watches, watch, cb, arg);
}

void service_watch_log(struct service *service, struct service_watch *watch, uint32_t log, void (*cb)(void *arg),
                       void *arg)
{
	add_watch(service->marks_logs ? &service->log_watches[log % SERVICE_WATCH_LISTS] : &service->watches, watch, cb,
	          arg);
}

void service_watch_list(struct service *service, struct service_watch *watch, void (*cb)(void *arg), void *arg)
{
	add_watch(&service->list_watches, watch, cb, arg);
}

void service_unwatch(struct service *service, struct service_watch *watch)
{
	CHAIN_LEAVE(watch, next, place);
	if (service->next_watch == watch)
		service->next_watch = watch->next;
}

void service_mark_log(struct service *service, uint32_t log)
{
	service->marked[log % SERVICE_WATCH_LISTS / 64] |= (uint64_t)1 << log % 64;
}

void service_mark_logs(struct service *service)
{
	memset(service->marked, 0xff, sizeof service->marked);
	service_mark_list(service);
}

void service_mark_list(struct service *service)
{
	service->list_marked = true;
}

uint32_t service_changed_slot(const struct service *service, uint32_t slot)
{
	static_assert(SERVICE_LOG_SLOTS % SERVICE_WATCH_LISTS == 0, "the logs of one slot share a list");
	for (; service->marks_logs && slot < SERVICE_LOG_SLOTS; slot = (slot | 63) + 1) {
		const uint64_t marked = service->marked[slot % SERVICE_WATCH_LISTS / 64] >> slot % 64;
		if (marked != 0)
			return slot + (uint32_t)__builtin_ctzll(marked);
	}
	return slot;
}

static void call_watches(struct service *service, struct service_watch *first)
{
	for (struct service_watch *watch = first; watch != NULL; watch = service->next_watch) {
		service->next_watch = watch->next;
		watch->cb(watch->arg);
	}
}

void service_tell_more(struct service *service)
{
	call_watches(service, service->watches);
	if (service->list_marked) {
		service->list_marked = false;
		call_watches(service, service->list_watches);
	}
	for (size_t i = 0; i < SERVICE_WATCH_LISTS / 64; i++) {
		uint64_t marked = service->marked[i];
		for (service->marked[i] = 0; marked != 0; marked &= marked - 1)
			call_watches(service, service->log_watches[64 * i + (size_t)__builtin_ctzll(marked)]);
	}
}

static bool finds_end(struct service *service, const struct service_read *read)
{
	struct service_log log;
	if (service_read_is_by_key(read->kind) || service_log(service, read->log, &log) != 0)
		return false;
	if (read->kind == SERVICE_STREAM || read->kind == SERVICE_LOCATE)
		return read->position >= log.stream_end;
	return read->kind == SERVICE_SEEK || read->offset >= log.next_offset;
}

static int begin_read(struct service *service, struct service_read *read)
{
	if (read->refresh.freshness == SERVICE_LAGGING && read->kind != SERVICE_SEEK && finds_end(service, read))
		return service_absence(SERVICE_LAGGING);
	return service->ops->read(service, read);
}

static void read_refreshed(void *arg)
{
	struct service_read *read = arg;
	const int rc = begin_read(read->service, read);
	if (rc < 0)
		read->status = rc;
	if (rc != SERVICE_PENDING)
		read->cb(read, read->arg);
}

int service_read(struct service *service, struct service_read *read, service_read_cb cb, void *arg)
{
	assert((!service_read_gives_bytes(read->kind) && read->kind != SERVICE_RANGE) ||
	       read->size <= SERVICE_READ_SIZE_MAX);
	read->status = 0;
	read->data = NULL;
	read->data_size = 0;
	read->cb = cb;
	read->arg = arg;
	read->state = NULL;
	read->service = service;
	read->refresh.freshness = SERVICE_CONFIRMED;
	if (read->fresh && finds_end(service, read) &&
	    service_refresh(service, &read->refresh, read->log, read_refreshed, read) == SERVICE_PENDING)
		return SERVICE_PENDING;
	return begin_read(service, read);
}

void service_read_end(struct service *service, struct service_read *read)
{
	service->ops->read_end(service, read);
}

void service_state(struct service *service, struct service_state *state)
{
	service->ops->state(service, state);
	if (service->certificate_until_s != 0)
		state->certificate_until_s = service->certificate_until_s;
	if (service->certificate_refusal[0] != '\0')
		state->certificate_refusal = service->certificate_refusal;
	state->certificate_changes = service->certificate_changes;
	state->disk_reader = service->disk_reader;
	state->behind = service->rounds.behind && !state->spare; /* which asks no more, and so would stay behind */
	state->unconfirmed = service->rounds.unconfirmed;
	state->roles_withheld = service_withholds(service, SERVICE_WITHHELD_ROLES);
	state->voters = service->voters;
	state->voters_away = state->spare ? 0 : service->voters_away;
	state->weak = service->weak;
	state->weak_condition = state->spare ? SERVICE_WELL : service->weak_condition;
	state->away = service->away;
	if (service->kafka_fault[0] != '\0' && !state->spare)
		state->kafka_fault = service->kafka_fault;
	if (service->stray == SERVICE_WELL)
		return;
	/* Nothing may bind itself to this cluster, such as a client or the lines of a spool. */
	state->cluster = 0;
	state->settled = state->settled && !service_is_listening(service);
	if (service_is_stray(service) || state->condition == SERVICE_WELL)
		state->condition = service->stray;
}

void service_tell_stray(struct service *service, enum service_condition stray)
{
	if (stray == service->stray)
		return;
	service->stray = stray;
	service_mark_logs(service);
	service_tell_more(service);
}

void service_tell_certificate(struct service *service, uint64_t until_s, const char *refusal)
{
	const char *const text = refusal != NULL ? refusal : "";
	if (until_s == service->certificate_until_s && strcmp(text, service->certificate_refusal) == 0)
		return;
	service->certificate_until_s = until_s;
	snprintf(service->certificate_refusal, sizeof service->certificate_refusal, "%s", text);
	service->certificate_changes++;
	service_tell_more(service);
}

void service_tell_disk(struct service *service, uint64_t free_size)
{
	service->disk_free_size = free_size > 0 ? free_size : 1;
}

void service_tell_disk_reader(struct service *service, uint32_t reader)
{
	service->disk_reader = reader;
}

size_t service_members(struct service *service, struct service_member *members, size_t capacity)
{
	return service->ops->members(service, members, capacity);
}

const char *service_rpc_address(struct service *service, uint64_t member)
{
	return service->ops->rpc_address == NULL ? "" : service->ops->rpc_address(service, member);
}

const char *service_kafka_address(struct service *service, uint64_t member)
{
	return service->ops->kafka_address == NULL ? "" : service->ops->kafka_address(service, member);
}

size_t service_settings(struct service *service, struct service_setting *settings, size_t capacity)
{
	return service->ops->settings == NULL ? 0 : service->ops->settings(service, settings, capacity);
}

const char *service_role_name(enum service_role role)
{
	static const char *const names[] = {
		[SERVICE_VOTER] = "voter", [SERVICE_STANDBY] = "standby", [SERVICE_SPARE] = "spare"};
	return names[role];
}

const char *service_member_state_name(enum service_member_state state)
{
	static const char *const names[] = {[SERVICE_LEADER] = "leader",
	                                    [SERVICE_FOLLOWER] = "follower",
	                                    [SERVICE_CANDIDATE] = "candidate",
	                                    [SERVICE_UNREACHABLE] = "unreachable"};
	return names[state];
}
