/* view: the state of the log and of the cluster, which one server tells as it changes; where that one is gone, another. */
#include "client/private.h"

#include "client/pace.h"
#include "proto/clog.pb-c.h"
#include "service/readers/notes.h"
#include "service/text/printable.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define MOVE_MS 1000u              /* how often it is looked whether the leader can be asked */
#define LOST_MS 1000u              /* after which a cluster that no server tells of is taken to be out of reach */
#define UNUSED_MS 10000u           /* see CLIENT_ADAPTIVE */
#define STATE_SIZE_MAX (128u << 10) /* bytes of a message with a state, all members and a page of logs */

static void message(struct exchange *exchange, const void *data, size_t size);
static void ended(struct exchange *exchange);

static const struct exchange_kind kind = {
	.path = "/clog.v1.Clog/Watch", .answer_size_max = STATE_SIZE_MAX, .message = message, .ended = ended};

/* ---- What is told ---- */

static void take_members(struct view *view, const Clog__V1__State *told)
{
	if (told->n_members == 0)
		return;
	if (told->local_mounts[0] != '\0') { /* otherwise the Watch may have moved to an older member */
		free(view->local_mounts);
		view->local_mounts = strdup(told->local_mounts);
	}
	view->member_count = told->n_members < SERVICE_MEMBERS_MAX ? told->n_members : SERVICE_MEMBERS_MAX;
	for (size_t i = 0; i < view->member_count; i++) {
		const Clog__V1__Member *from = told->members[i];
		struct service_member *member = &view->members[i];
		char host[CHANNEL_HOST_SIZE], port[CHANNEL_PORT_SIZE];
		*member = (struct service_member){
			.id = from->id,
			.role = from->role <= SERVICE_SPARE ? (enum service_role)from->role : SERVICE_SPARE,
			.pinned = from->pinned,
			.state = from->state <= SERVICE_UNREACHABLE ? (enum service_member_state)from->state
		                                                    : SERVICE_UNREACHABLE,
			.condition = service_condition_of(from->condition),
			.match = from->match,
			.lag = from->lag,
			.level = from->level};
		service_version_copy(member->version, from->version);
		snprintf(member->name, sizeof member->name, "%s", from->name);
		snprintf(member->address, sizeof member->address, "%s", from->address);
		const char *address = from->rpc_address;
		const bool good = strlen(address) < SERVICE_ADDRESS_SIZE &&
		                  channel_split(address, host, port, NULL) == 0;
		snprintf(view->rpc_addresses[i], SERVICE_ADDRESS_SIZE, "%s", good ? address : "");
	}
}

void view_withhold(struct client *client, unsigned parts, unsigned withheld)
{
	const unsigned before = client->service.withheld;
	client->service.withheld = (before & ~parts) | (withheld & parts);
	client->table.news |= client->service.withheld != before;
}

/* An older member marks nothing. But to an observer it tells its own progress, at least. */
static bool is_unmarked(const Clog__V1__State *told)
{
	for (size_t i = 0; i < told->n_members; i++)
		if (told->members[i]->match != 0 || told->members[i]->address[0] != '\0' ||
		    told->members[i]->level != 0)
			return false;
	return told->withheld == 0;
}

static void take_withheld(struct client *client, const Clog__V1__State *told)
{
	struct view *view = &client->view;
	unsigned withheld = told->withheld;
	if (told->n_members > 0)
		view->unmarked = is_unmarked(told);
	if (view->unmarked)
		withheld = SERVICE_WITHHELD_MEMBERS | (view->member_count > 1 ? SERVICE_WITHHELD_ROLES : 0);
	view->doubts_log = view->unmarked && told->next_offset == 0;
	view_withhold(client, SERVICE_WITHHELD_MEMBERS | SERVICE_WITHHELD_ROLES, withheld);
	if (view->doubts_log)
		return;
	view->probed = 0;
	view_withhold(client, SERVICE_WITHHELD_DEFAULT_LOG | (client->table.all ? SERVICE_WITHHELD_OF_LISTS : 0),
	              withheld);
}

static void take_probe(struct service_command *command, void *arg)
{
	struct client *client = arg;
	command->name = NULL;
	if (client->view.doubts_log && (command->status == 0 || command->status == -EACCES))
		view_withhold(client, SERVICE_WITHHELD_DEFAULT_LOG | SERVICE_WITHHELD_OF_LISTS,
		              command->status == 0 ? 0 : ~0U);
	client_soon(client);
}

bool client_probe(struct client *client)
{
	struct view *view = &client->view;
	if (view->probe.name != NULL || !view->doubts_log || view->probed == view->state.settings_entry + 1 ||
	    view->state.leader == 0)
		return view->probe.name != NULL;
	view->probed = view->state.settings_entry + 1;
	view->probe = (struct service_command){.kind = SERVICE_FIND_LOG, .name = SERVICE_DEFAULT_LOG_NAME};
	if (service_command(&client->service, &view->probe, take_probe, client) != SERVICE_PENDING)
		view->probe.name = NULL;
	return view->probe.name != NULL;
}

void view_learn_compression(struct client *client, bool on, uint64_t entry)
{
	if (entry < client->view.compression_entry)
		return;
	client->view.compression_entry = entry;
	client->view.state.compresses = on;
}

void view_learn_ids(struct client *client, uint32_t window_ms, uint64_t entry)
{
	if (entry < client->view.ids_entry)
		return;
	client->view.ids_entry = entry;
	client->view.state.id_window_ms = window_ms;
}

/* The default log as it is told, if it is not older than what was told before, by another. */
static void take_log(struct client *client, const Clog__V1__State *told)
{
	struct service_state *state = &client->view.state;
	if (told->commit < state->commit)
		return;
	state->commit = told->commit;
	state->settings_entry = told->settings_entry;
	state->settled = !told->unsettled;
	state->id_count = told->id_count;
	state->id_max = told->id_max;
	state->memory_size = told->memory_size;
	state->memory_limit = told->memory_limit;
	view_learn_compression(client, told->compresses, told->commit);
	view_learn_ids(client, told->id_window_ms, told->commit);
	struct service_log log = {.first_offset = told->first_offset,
	                          .next_offset = told->next_offset,
	                          .stream_begin = told->stream_begin,
	                          .stream_end = told->stream_end,
	                          .time_ns = told->time_ns,
	                          .retain_bytes = told->retain_bytes,
	                          .retain_ns = told->retain_ns,
	                          .cap = told->cap,
	                          .has_due = told->has_due,
	                          .compacted = MIN(told->compacted, told->first_offset),
	                          .kept_count = told->kept_count,
	                          .kept_size = told->kept_size};
	service_log_set_flags(&log, ~0u, told->flags | told->whole_parts);
	table_merge(&client->table, &log, told->commit);
}

static void take_notes(struct view *view, const Clog__V1__State *told)
{
	if (told->n_reader_notes == 0 || !view->with_notes)
		return;
	free(view->notes);
	struct service_notes *const notes = view->notes = calloc(1, sizeof *notes);
	if (notes == NULL)
		return;
	notes->count = MIN(told->n_reader_notes, SERVICE_NOTES_MAX);
	notes->omitted = told->reader_notes_omitted + (told->n_reader_notes - notes->count);
	for (size_t i = 0; i < notes->count; i++) {
		const Clog__V1__ReaderNote *const from = told->reader_notes[i];
		struct service_note *const note = &notes->all[i];
		*note = (struct service_note){.offset = from->offset, .due_ns = from->due_ns, .urgent = from->urgent};
		service_printable_copy(note->kind, sizeof note->kind, from->kind);
		(void)snprintf(note->log, sizeof note->log, "%s", from->log);
		(void)snprintf(note->reader, sizeof note->reader, "%s", from->reader);
		service_printable_copy(note->text, sizeof note->text, from->text);
	}
}

static void take(struct view *view, const Clog__V1__State *told)
{
	struct service_state *state = &view->state;
	take_notes(view, told);
	if (!view->known || told->term >= state->term) {
		state->term = told->term;
		state->leader = told->leader;
	}
	state->start_ns = told->start_ns;
	state->self = told->self;
	state->removed = told->removed;
	state->failure = told->failure;
	state->clock_ahead_s = told->clock_ahead_s;
	state->probation = told->probation;
	snprintf(view->duplicate, sizeof view->duplicate, "%s", told->duplicate);
	state->duplicate = view->duplicate;
	snprintf(view->kafka_fault, sizeof view->kafka_fault, "%s", told->kafka_fault);
	state->kafka_fault = view->kafka_fault[0] != '\0' ? view->kafka_fault : NULL;
	snprintf(view->queue_fault, sizeof view->queue_fault, "%s", told->queue_fault);
	state->queue_fault = view->queue_fault[0] != '\0' ? view->queue_fault : NULL;
	(void)snprintf(view->backup_warning, sizeof view->backup_warning, "%s", told->backup_warning);
	(void)snprintf(view->mount_caveats, sizeof view->mount_caveats, "%s", told->mount_caveats);
	state->full = told->full;
	service_printable_copy(view->full_cause, sizeof view->full_cause, told->full_cause);
	state->full_cause = view->full_cause[0] != '\0' ? view->full_cause : NULL;
	service_printable_copy(view->health_name, sizeof view->health_name, told->health);
	service_printable_copy(view->health.text, sizeof view->health.text, told->health_text);
	view->health.name = view->health_name;
	state->server_health = view->health_name[0] != '\0' ? &view->health : NULL;
	state->level = told->level > state->level ? told->level : state->level;
	state->condition = service_condition_of(told->condition);
	state->certificate_until_s = told->certificate_until_s;
	snprintf(view->certificate_refusal, sizeof view->certificate_refusal, "%s", told->certificate_refusal);
	state->certificate_refusal = view->certificate_refusal;
	view->known = true;
	view->chains = told->chains;
	take_members(view, told);
}

/* Shows the watched logs again, or withholds them for the reason in the client's sentence. */
static void set_denied(struct client *client, bool denied)
{
	client->table.news |= denied || client->service.denial != NULL;
	client->service.denial = denied ? memcpy(client->view.denial, client->cause.text, sizeof client->cause.text)
	                                : NULL;
}

/* Whether a State hides the one log that the options name. That log then stays in the table, as withheld. */
static bool hides_named_log(struct client *client, const Clog__V1__State *told)
{
	return !client->table.all && (told->withheld & SERVICE_WITHHELD_LOGS) != 0 &&
	       table_named(&client->service, client->table.name) != NULL;
}

/* A State that may show less than the last one counts as a denial, since a hidden log can look like a removed one. */
static bool stands(struct client *client, const Clog__V1__State *told)
{
	const struct table *const table = &client->table;
	const bool named = hides_named_log(client, told);
	const bool loses_default = (told->withheld & ~client->service.withheld & SERVICE_WITHHELD_DEFAULT_LOG) != 0;
	const bool may_vacate = told->changes != NULL && (told->changes->n_vacated > 0 || table->unreported);
	char lack[SERVICE_LOG_NAME_SIZE + 32];
	if (!client->view.known || !(named || loses_default || may_vacate))
		return true;
	(void)snprintf(lack, sizeof lack, "has no rights on the log '%s'",
	               named ? table->name : SERVICE_DEFAULT_LOG_NAME);
	return denial_stands(&client->view.exchange, named || loses_default ? lack : NULL);
}

static int take_changes(struct client *client, const Clog__V1__State *told)
{
	const bool hidden = hides_named_log(client, told);
	set_denied(client, hidden);
	if (hidden)
		table_rewatch(&client->table);
	return told->changes != NULL && !hidden ? table_changes(&client->table, told->changes) : 0;
}

static void message(struct exchange *exchange, const void *data, size_t size)
{
	struct client *client = exchange->client;
	struct view *view = &client->view;
	Clog__V1__State *told = clog__v1__state__unpack(NULL, size, data);
	if (told != NULL && !stands(client, told)) {
		clog__v1__state__free_unpacked(told, NULL);
		return;
	}
	if (told == NULL || take_changes(client, told) != 0) {
		/* What it says cannot be read: another may be clearer. */
		clog__v1__state__free_unpacked(told, NULL);
		exchange_cancel(exchange);
		ended(exchange);
		return;
	}
	const bool members = told->n_members > 0;
	take_log(client, told);
	take(view, told);
	take_withheld(client, told);
	binding_told(client, told->cluster);
	clog__v1__state__free_unpacked(told, NULL);
	view->wait_ms = view->lost_ms = 0;
	if (view->behind && view->asked_pace == view->pace) {
		view->behind = false;
		client->table.news = true;
	}
	if (members) {
		service_tell_members(&client->service);
		roster_members(client);
	}
	client_soon(client);
}

void view_learn(struct client *client, uint32_t log, uint64_t offset)
{
	table_appended(&client->table, log, offset + 1, 0, 0);
	client_soon(client);
}

void view_tell(struct client *client)
{
	struct view *view = &client->view;
	if (!view->known || (!client->table.news && view->state.settings_entry == view->told_settings))
		return;
	if (client->table.list_news)
		service_mark_list(&client->service);
	client->table.news = client->table.list_news = false;
	view->told_settings = view->state.settings_entry;
	service_tell_more(&client->service);
}

/* ---- Who tells it ---- */

static void ended(struct exchange *exchange)
{
	struct client *client = exchange->client;
	struct view *view = &client->view;
	const int error = outcome_error(&exchange->outcome);
	if (view->lost_ms == 0)
		view->lost_ms = client_now(client);
	struct server *const server = roster_find(client, view->asked);
	if (error == -EACCES && server != NULL)
		server->refuses = true;
	if (error != 0) {
		client->ready_error = error;
		exchange_say(exchange, view->asked);
	}
	if (error == -EACCES && !exchange->outcome.broken && view->known && roster_decides(client, view->asked))
		set_denied(client, true);
	view->again_ms = client_now(client) +
	                 client_wait(client, &view->wait_ms, CLIENT_AGAIN_MIN_MS, CLIENT_AGAIN_MAX_MS);
	client_soon(client);
}

bool view_lost(const struct client *client)
{
	const uint64_t lost_ms = client->view.lost_ms;
	return lost_ms != 0 && client_now(client) - lost_ms >= LOST_MS;
}

/* The leader is the first to know: where another tells the state, it is moved. */
static void move(struct client *client)
{
	struct view *view = &client->view;
	if (view->exchange.server == NULL || client_now(client) < view->moved_ms + MOVE_MS)
		return;
	view->moved_ms = client_now(client);
	if (!binding_searches(client) && (view->exchange.server->member == view->state.leader || !roster_leads(client)))
		return;
	exchange_cancel(&view->exchange);
	view->wait_ms = 0;
}

void view_use(struct client *client)
{
	if (client->view.pace == CLIENT_ADAPTIVE)
		client->view.used_ms = client_now(client);
	if (client->view.asked_pace == CLIENT_ADAPTIVE)
		client_soon(client);
}

static bool is_watched(const struct service *service)
{
	for (size_t i = 0; i < SERVICE_WATCH_LISTS; i++)
		if (service->log_watches[i] != NULL)
			return true;
	return service->watches != NULL;
}

static enum client_pace choose_pace(struct client *client)
{
	struct view *view = &client->view;
	if (view->pace != CLIENT_ADAPTIVE)
		return view->pace;
	if (client_now(client) >= view->used_ms + UNUSED_MS) {
		if (!is_watched(&client->service))
			return CLIENT_ADAPTIVE;
		view->used_ms = client_now(client);
	}
	return CLIENT_EAGER;
}

bool client_follow(struct client *client)
{
	if (client->view.pace != CLIENT_QUIET)
		return false;
	client->view.pace = CLIENT_FOLLOWING;
	client->view.behind = true;
	client_soon(client);
	return true;
}

bool client_behind(const struct client *client)
{
	return client->view.behind;
}

/* Tells the member of this process's mount, if that cannot lock for the cluster. */
static void describe_mount(struct view *view, Clog__V1__WatchRequest *request)
{
	const struct service_mount *const mount = service_mounts_first();
	view->described_changes = service_mounts_changes();
	request->describes_mount = true;
	if (mount == NULL)
		return;
	request->mount = (ProtobufCBinaryData){.len = strlen(mount->text), .data = (uint8_t *)mount->text};
	request->old_mount = mount->cause == SERVICE_MOUNT_OLD_MOUNT;
}

void view_turn(struct client *client)
{
	struct view *view = &client->view;
	const enum client_pace pace = choose_pace(client);
	const bool outdated = view->described_changes != service_mounts_changes() || client->binding.replaced;
	if (view->exchange.server != NULL && (outdated || !pace_keep(client, pace)))
		exchange_cancel(&view->exchange);
	denial_update(&view->exchange); /* the new credential may see more */
	move(client);
	refresh_turn(client);
	if (client->table.all || (pace == CLIENT_FOLLOWING && client->table.name[0] == '\0'))
		client_probe(client);
	if (client_refusal(client) != 0 || exchange_active(&view->exchange) || client_now(client) < view->again_ms)
		return;
	struct server *server = binding_searches(client)
	                                ? roster_next(client, view->asked)
	                                : roster_pick(client, true, view->wait_ms > 0 ? view->asked : 0);
	if (server == NULL)
		return;
	view->asked = server->serial;
	Clog__V1__WatchRequest request = CLOG__V1__WATCH_REQUEST__INIT;
	request.log = client->table.name;
	request.all_logs = client->table.all;
	request.long_names = request.takes_denials = true;
	request.pace = (Clog__V1__WatchRequest__Pace)pace;
	request.id = pace_begin(client);
	request.with_mounts = view->with_mounts;
	request.with_notes = view->with_notes;
	describe_mount(view, &request);
	view->asked_pace = pace;
	const size_t size = clog__v1__watch_request__pack(&request, view->body + FRAMING_HEAD_SIZE);
	framing_head((uint32_t)size, view->body);
	table_rewatch(&client->table);
	if (exchange_start(&view->exchange, &kind, server, view->body, FRAMING_HEAD_SIZE + size, 0) != 0)
		view->again_ms = client_now(client) + CLIENT_AGAIN_MAX_MS;
}

void view_end(struct client *client)
{
	refresh_turn(client);
	if (client->view.exchange.client != NULL)
		exchange_cancel(&client->view.exchange);
	exchange_finish(&client->view.exchange);
	pace_end(client);
	free(client->view.local_mounts);
	client->view.local_mounts = NULL;
	free(client->view.notes);
	client->view.notes = NULL;
}

const struct service_notes *client_reader_notes(const struct client *client)
{
	static struct service_notes none;
	return client->view.notes != NULL ? client->view.notes : &none;
}

const char *client_local_mounts(const struct client *client)
{
	return client->view.local_mounts != NULL ? client->view.local_mounts : "";
}

const char *client_mount_caveats(const struct client *client)
{
	return client->view.mount_caveats;
}

const char *client_backup_warning(const struct client *client)
{
	return client->view.backup_warning;
}
