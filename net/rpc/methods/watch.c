/* watch: Watch and SetPace of clog.v1.Clog: the state of the log and of the cluster. New records of the watched logs
 * are reported at the request's pace, all else at the tick; and nothing until the client has taken the last report. */
#include "net/rpc/methods/methods.h"

#include "base/buffer/buffer.h"
#include "base/pool/ceiling.h"
#include "net/rpc/methods/changes.h"
#include "proto/clog.pb-c.h"
#include "service/mounts.h"
#include "service/readers/notes.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define QUIET_MS 1000u /* between two reports of appends: see WatchRequest.Pace */
#define IDLE_MS 250u
#define CROWD 16u

struct watch {
	Clog__V1__WatchRequest__Pace pace;
	uint64_t id; /* as in the request */
	uint64_t told_ms, urgent;
	struct service_watch watch;
	bool watching;
	struct service_state told;
	struct service_log told_log; /* the default one, which a State describes in fields of its own */
	unsigned withheld;           /* as it was told */
	uint64_t members; /* the version that was told; 0: nothing was told yet */
	struct changes changes;
	bool with_mounts;           /* the client has asked for State.local_mounts */
	bool takes_denials;         /* as in the request */
	bool wants_notes;           /* the next State is to have State.reader_notes */
	struct service_mount mount; /* the client's own, if it cannot lock for the cluster */
};

/* ---- What has changed ---- */

static bool has_duplicate(const struct service_state *state)
{
	return state->duplicate != NULL && state->duplicate[0] != '\0';
}

static bool same_state(const struct service_state *a, const struct service_state *b)
{
	return a->term == b->term && a->commit == b->commit && a->leader == b->leader && a->removed == b->removed &&
	       a->settings_entry == b->settings_entry && a->failure == b->failure &&
	       a->clock_ahead_s == b->clock_ahead_s && a->settled == b->settled && a->probation == b->probation &&
	       has_duplicate(a) == has_duplicate(b) && a->full == b->full &&
	       (!a->full || a->disk_reader == b->disk_reader) && a->certificate_changes == b->certificate_changes &&
	       a->cluster == b->cluster && a->condition == b->condition && a->level == b->level &&
	       a->compresses == b->compresses && a->id_window_ms == b->id_window_ms &&
	       (a->kafka_fault == NULL) == (b->kafka_fault == NULL) &&
	       (a->queue_fault == NULL) == (b->queue_fault == NULL);
}

static bool same_member(const struct service_member *a, const struct service_member *b)
{
	return a->id == b->id && strcmp(a->name, b->name) == 0 && strcmp(a->address, b->address) == 0 &&
	       a->role == b->role && a->pinned == b->pinned && a->state == b->state && a->condition == b->condition &&
	       a->level == b->level && strcmp(a->version, b->version) == 0;
}

/* Looks whether the members have changed. */
static void look(struct rpc *rpc)
{
	struct service_member all[SERVICE_MEMBERS_MAX];
	struct watch_members *known = &rpc->members;
	struct service_state state;
	struct service_log log;
	struct service_health health;
	service_state(rpc->service, &state);
	service_log(rpc->service, SERVICE_DEFAULT_LOG, &log);
	size_t count = service_members(rpc->service, all, SERVICE_MEMBERS_MAX);
	count = count < SERVICE_MEMBERS_MAX ? count : SERVICE_MEMBERS_MAX;
	bool same = known->version != 0 && known->count == count, level = true;
	for (size_t i = 0; i < count; i++) {
		const char *address = all[i].id == state.self ? rpc->acceptor.address
		                                              : service_rpc_address(rpc->service, all[i].id);
		same = same && same_member(&known->all[i], &all[i]) && strcmp(known->rpc_addresses[i], address) == 0;
		level = level && known->all[i].match == all[i].match && known->all[i].lag == all[i].lag;
		known->all[i] = all[i];
		snprintf(known->rpc_addresses[i], sizeof known->rpc_addresses[i], "%s", address);
	}
	known->count = count;
	service_health(&state, &health);
	same = same && strcmp(known->health, health.text) == 0;
	if (!same)
		memcpy(known->health, health.text, strlen(health.text) + 1);
	known->version += same && level ? 0 : 1;
	log.next_offset = state.commit = 0;
	state.duplicate = has_duplicate(&state) ? "some" : NULL;
	same = same && same_state(&known->state, &state) && changes_same_log(&known->log, &log);
	known->urgent += same && known->state.logs_entry == state.logs_entry ? 0 : 1;
	known->log = log;
	known->state = state;
}

/* ---- Telling ---- */

/* Every client gets what it needs to choose a server and to judge the health. Kafka's metadata and each member's own
 * State tell it as much. */
static void put_members(struct call *call, Clog__V1__State *told, Clog__V1__Member *members, Clog__V1__Member **places,
                        char addresses[][SERVICE_ADDRESS_SIZE])
{
	const struct connection *connection = call->connection;
	struct watch_members *known = &call->rpc->members;
	for (size_t i = 0; i < known->count; i++) {
		struct service_member *from = &known->all[i];
		clog__v1__member__init(&members[i]);
		members[i].id = from->id;
		members[i].name = from->name;
		members[i].rpc_address = (char *)acceptor_address_for(&connection->client, connection->channel,
		                                                      known->rpc_addresses[i], addresses[i]);
		members[i].role = from->role;
		members[i].state = from->state;
		members[i].condition = from->condition;
		if (!(told->withheld & SERVICE_WITHHELD_MEMBERS)) {
			members[i].address = from->address;
			members[i].pinned = from->pinned;
			members[i].match = from->match;
			members[i].lag = from->lag;
			members[i].version = from->version;
			members[i].level = from->level;
		}
		places[i] = &members[i];
	}
	told->members = places;
	told->n_members = known->count;
}

/* Gathers State.local_mounts in `reports`. Returns 0 or -ENOMEM. */
static int put_mounts(const struct watch_members *known, Clog__V1__State *told, struct buffer *reports)
{
	const char *name = "?"; /* until this member has joined */
	for (size_t i = 0; i < known->count; i++)
		if (known->all[i].id == told->self)
			name = known->all[i].name;
	const int rc = service_mounts_gather(name, reports);
	if (rc == 0)
		told->local_mounts = reports->data;
	return rc;
}

static void put_state(const struct service_state *state, const struct service_log *log, Clog__V1__State *told)
{
	told->first_offset = log->first_offset;
	told->next_offset = log->next_offset;
	told->stream_begin = log->stream_begin;
	told->stream_end = log->stream_end;
	told->time_ns = log->time_ns;
	told->start_ns = state->start_ns;
	told->term = state->term;
	told->commit = state->commit;
	told->cluster = state->cluster;
	told->level = state->level;
	told->compresses = state->compresses;
	told->chains = true;
	told->id_window_ms = state->id_window_ms;
	told->id_count = state->id_count;
	told->id_max = state->id_max;
	told->memory_size = ceiling_used();
	told->memory_limit = ceiling_limit();
	told->self = state->self;
	told->leader = state->leader;
	told->retain_bytes = log->retain_bytes;
	told->retain_ns = log->retain_ns;
	told->cap = log->cap;
	told->removed = state->removed;
	told->failure = state->failure;
	told->clock_ahead_s = state->clock_ahead_s;
	told->settings_entry = state->settings_entry;
	told->unsettled = !state->settled;
	told->probation = state->probation;
	told->duplicate = (char *)(state->duplicate != NULL ? state->duplicate : "");
	told->kafka_fault = (char *)(state->kafka_fault != NULL ? state->kafka_fault : "");
	told->queue_fault = (char *)(state->queue_fault != NULL ? state->queue_fault : "");
	told->full = state->full;
	told->condition = state->condition;
	told->whole_parts = log->whole_parts;
	told->flags = service_log_flags(log);
	told->has_due = log->has_due;
	told->compacted = log->compacted;
	told->kept_count = log->kept_count;
	told->kept_size = log->kept_size;
	told->certificate_until_s = state->certificate_until_s;
	told->certificate_refusal = (char *)(state->certificate_refusal != NULL ? state->certificate_refusal : "");
}

/* The parts that depend on all logs are looked at again only after a change other than an append. */
static unsigned find_withheld(const struct call *call)
{
	const struct watch *watch = call->state;
	const unsigned parts = SERVICE_WITHHELD_MEMBERS | SERVICE_WITHHELD_DEFAULT_LOG;
	const char *const name = watch->changes.name;
	if (!watch->changes.all && watch->takes_denials && name[0] != '\0')
		return gate_withheld(&call->caller, parts) |
		       (gate_has(&call->caller, GATE_ANY, name) ? 0 : SERVICE_WITHHELD_LOGS);
	if (watch->changes.all && (watch->members == 0 || watch->urgent != call->rpc->members.urgent))
		return gate_withheld(&call->caller, parts | SERVICE_WITHHELD_OF_LISTS);
	return gate_withheld(&call->caller, parts) | (watch->withheld & SERVICE_WITHHELD_OF_LISTS);
}

/* State.reader_notes, with the memory that it points to. */
struct notes {
	struct service_notes found;
	Clog__V1__ReaderNote rows[SERVICE_NOTES_MAX], *places[SERVICE_NOTES_MAX];
};

static void put_notes(const struct gate_caller *caller, Clog__V1__State *told, struct notes *notes)
{
	struct service_log log;
	notes->found = (struct service_notes){0};
	for (uint32_t slot = 0; service_log_next(caller->service, &slot, &log);) {
		struct service_reader reader;
		bool more = service_reader_next(caller->service, log.id, "", &reader) &&
		            gate_has(caller, GATE_SEE_READERS, log.name);
		for (; more; more = service_reader_next(caller->service, log.id, reader.name, &reader))
			service_notes_add(&notes->found, caller->service, &log, &reader);
	}
	for (size_t i = 0; i < notes->found.count; i++) {
		struct service_note *const note = &notes->found.all[i];
		Clog__V1__ReaderNote *const row = notes->places[i] = &notes->rows[i];
		clog__v1__reader_note__init(row);
		row->kind = note->kind;
		row->log = note->log;
		row->reader = note->reader;
		row->offset = note->offset;
		row->due_ns = note->due_ns;
		row->urgent = note->urgent;
		row->text = note->text;
	}
	told->reader_notes = notes->places;
	told->n_reader_notes = notes->found.count;
	told->reader_notes_omitted = notes->found.omitted;
}

/* Sends a State. Its members come with the mounts, if the client wants these and may see them. */
static void send_state(struct call *call, Clog__V1__State *told)
{
	struct watch *watch = call->state;
	struct buffer reports = {0};
	struct notes notes;
	struct service_health health;
	char room[SERVICE_HEALTH_SIZE];
	const char *const cause = told->full ? gate_space_cause(&call->caller, -ENOSPC, 0, room) : NULL;
	if (cause != NULL)
		told->full_cause = (char *)cause;
	gate_health(&call->caller, &health);
	if (strcmp(health.name, "ok") != 0) {
		told->health = (char *)health.name;
		told->health_text = health.text;
	}
	if (watch->wants_notes)
		put_notes(&call->caller, told, &notes);
	watch->wants_notes = false;
	if (watch->with_mounts && told->n_members > 0 && !(told->withheld & SERVICE_WITHHELD_MEMBERS) &&
	    put_mounts(&call->rpc->members, told, &reports) != 0)
		call_fail(call, -ENOMEM);
	else
		call_reply(call, &told->base);
	buffer_finish(&reports);
}

static void on_more(void *arg);

/* Tells what has changed, if the client has taken what it was told before. */
static void tell(struct call *call)
{
	struct watch *watch = call->state;
	Clog__V1__State told = CLOG__V1__STATE__INIT;
	Clog__V1__Member members[SERVICE_MEMBERS_MAX], *places[SERVICE_MEMBERS_MAX];
	char addresses[SERVICE_MEMBERS_MAX][SERVICE_ADDRESS_SIZE];
	struct service_state state;
	struct service_log log = {0};
	struct changes_report report;
	if (call->output_begin < call->output_end || !call_room(call)) {
		call->wants_room = true;
		return;
	}
	told.withheld = find_withheld(call);
	watch->urgent = call->rpc->members.urgent;
	service_state(call->rpc->service, &state);
	if (!(told.withheld & SERVICE_WITHHELD_DEFAULT_LOG))
		service_log(call->rpc->service, SERVICE_DEFAULT_LOG, &log);
	else if (gate_is_undecided(&call->caller, RPC_LOG)) /* no denial: its followers go on at another member */
		told.withheld &= watch->withheld | ~(unsigned)SERVICE_WITHHELD_DEFAULT_LOG;
	if (watch->takes_denials && watch->withheld != told.withheld)
		watch->changes.begun = false; /* the log may have been removed while it was hidden */
	const bool new_members = watch->members != call->rpc->members.version || watch->withheld != told.withheld;
	const uint32_t watched = watch->changes.told.id;
	if (changes_next(&watch->changes, call, &report))
		told.changes = &report.message;
	else if (!new_members && same_state(&watch->told, &state) && changes_same_log(&watch->told_log, &log))
		return;
	if (watch->changes.told.id != watched) {
		service_unwatch(call->rpc->service, &watch->watch);
		service_watch_log(call->rpc->service, &watch->watch, watch->changes.told.id, on_more, call);
	}
	call->wants_room = told.changes != NULL && told.changes->more;
	put_state(&state, &log, &told);
	if (rpc_now(call->rpc) < call->rpc->backup_warning_until_ms)
		told.backup_warning = call->rpc->backup_warning;
	if (call->rpc->mount_caveats != NULL && !(told.withheld & SERVICE_WITHHELD_MEMBERS))
		told.mount_caveats = (char *)call->rpc->mount_caveats();
	if (new_members)
		put_members(call, &told, members, places, addresses);
	watch->told = state;
	watch->told_log = log;
	watch->withheld = told.withheld;
	watch->told.duplicate = has_duplicate(&state) ? "some" : NULL; /* the address was borrowed */
	watch->members = call->rpc->members.version;
	watch->told_ms = rpc_now(call->rpc);
	/* To a caller whose token has ended, all logs would look removed. Check last: it can expire at any moment. */
	if ((told.changes == NULL && gate_is_undecided(&call->caller, NULL)) || allow_call(call))
		send_state(call, &told);
}

static bool is_due(const struct call *call)
{
	const struct watch *watch = call->state;
	const struct rpc *rpc = call->rpc;
	if (watch->pace == CLOG__V1__WATCH_REQUEST__PACE__EAGER || watch->urgent != rpc->members.urgent)
		return true;
	if (watch->pace == CLOG__V1__WATCH_REQUEST__PACE__IDLE)
		return rpc->followed_count <= CROWD || rpc_now(rpc) >= watch->told_ms + IDLE_MS;
	return rpc_now(rpc) >= watch->told_ms + QUIET_MS;
}

static void on_more(void *arg)
{
	struct call *call = arg;
	const struct watch *watch = call->state;
	if (watch->pace == CLOG__V1__WATCH_REQUEST__PACE__FOLLOWING || is_due(call))
		tell(call);
}

void watch_tick(struct rpc *rpc)
{
	if (rpc->followed != NULL)
		look(rpc);
	changes_tick(rpc);
	for (struct call *call = rpc->followed, *next; call != NULL; call = next) {
		next = call->waiting_next;
		watch_tell(call);
	}
}

void watch_tell(struct call *call)
{
	if (is_due(call))
		tell(call);
}

/* ---- The method ---- */

void watch_lapse(struct call *call)
{
	Clog__V1__State told = CLOG__V1__STATE__INIT;
	Clog__V1__LogChanges changes = CLOG__V1__LOG_CHANGES__INIT;
	const uint64_t entry = call->connection->lapsed_entry;
	if (entry == 0 || gate_is_undecided(&call->caller, NULL))
		return;
	call->connection->lapsed_entry = 0;
	changes.complete_entry = entry - 1;
	told.changes = &changes;
	told.withheld = SERVICE_WITHHELD_MEMBERS | SERVICE_WITHHELD_DEFAULT_LOG | SERVICE_WITHHELD_OF_LISTS;
	if (!gate_has(&call->caller, GATE_ANY, NULL))
		call_reply(call, &told.base);
}

static void begin(struct call *call)
{
	call->unconfirmed = true;
}

/* Lists the caller if it is a `clog mount` that cannot lock for the cluster. Those of 0.5.0 and older do not say what
 * they are, but no other command of clog watches all logs, except a backup of a damaged cluster. 0 or -ENOMEM. */
static int list_mount(struct call *call, const Clog__V1__WatchRequest *request)
{
	struct watch *watch = call->state;
	const bool is_old = request->all_logs && !request->describes_mount && !call->request.has_agent;
	if (!is_old && request->mount.len == 0)
		return 0;
	char user[AUTH_TEXT_SIZE];
	char place[SERVICE_MOUNT_PLACE_SIZE];
	/* The caller's own words come last, so that they cannot displace its identity. */
	(void)snprintf(place, sizeof place, "the 'clog mount' of %s from %s%s%.*s",
	               auth_text(&call->caller.principal, user), call->connection->client.address,
	               request->mount.len > 0 ? " at " : "", (int)MIN(request->mount.len, sizeof place),
	               request->mount.len > 0 ? (char *)request->mount.data : "");
	const enum service_mount_cause cause = request->old_mount ? SERVICE_MOUNT_OLD_MOUNT : SERVICE_MOUNT_LOW_LEVEL;
	return service_mount_add(&watch->mount, call->rpc->service, is_old ? SERVICE_MOUNT_OLD_CLIENT : cause, place);
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct watch *watch = call->state;
	const Clog__V1__WatchRequest *request = call_unpack(call, &clog__v1__watch_request__descriptor, data, size);
	if (request == NULL || !changes_start(&watch->changes, call, request))
		return true;
	watch->watching = true;
	watch->pace = request->pace;
	watch->id = request->id;
	watch->with_mounts = request->with_mounts;
	watch->takes_denials = request->takes_denials;
	watch->wants_notes = request->with_notes;
	call->rpc->followed_count++;
	service_watch_log(call->rpc->service, &watch->watch, SERVICE_DEFAULT_LOG, on_more, call);
	call_wait(call, &call->rpc->followed);
	look(call->rpc);
	if (list_mount(call, request) == 0)
		tell(call);
	else
		call_fail(call, -ENOMEM);
	return true;
}

static void more(struct call *call)
{
	const struct watch *watch = call->state;
	if (watch->watching)
		tell(call);
}

static void stop(struct call *call)
{
	struct watch *watch = call->state;
	if (watch == NULL || !watch->watching)
		return;
	if (call->error == -EACCES && !watch->takes_denials && !call->request.has_agent)
		call->connection->lapsed_entry = call->rpc->members.state.logs_entry + 1;
	service_unwatch(call->rpc->service, &watch->watch);
	changes_stop(&watch->changes, call->rpc);
	service_mount_remove(&watch->mount);
	watch->watching = false;
	call->rpc->followed_count--;
}

const struct method watch_state = {.path = "/clog.v1.Clog/Watch",
                                   .leave = METHOD_ANY,
                                   .lasts = true,
                                   .state_size = sizeof(struct watch),
                                   .begin = begin,
                                   .message = message,
                                   .more = more,
                                   .drain = call_shut_down,
                                   .stop = stop};

/* ---- SetPace ---- */

/* A proxy may send this call on another connection than the Watch, so the random id alone names that. */
static bool set_pace(struct call *call, const void *data, size_t size)
{
	Clog__V1__SetPaceResponse response = CLOG__V1__SET_PACE_RESPONSE__INIT;
	const Clog__V1__SetPaceRequest *request = call_unpack(call, &clog__v1__set_pace_request__descriptor, data,
	                                                      size);
	if (request == NULL)
		return true;
	struct call *found = request->id != 0 ? call->rpc->followed : NULL;
	while (found != NULL && ((const struct watch *)found->state)->id != request->id)
		found = found->waiting_next;
	response.found = found != NULL;
	if (found != NULL) {
		((struct watch *)found->state)->pace = request->pace;
		watch_tell(found);
	}
	call_reply(call, &response.base);
	call_succeed(call);
	return true;
}

const struct method watch_pace = {.path = "/clog.v1.Clog/SetPace", .leave = METHOD_ANY, .message = set_pace};
