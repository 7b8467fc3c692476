#include "net/rpc/methods/changes.h"

#include "base/chain/chain.h"
#include "net/rpc/methods/methods.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK_SLOTS 64U
#define SWEEP_SLOTS 256U /* that each tick compares */

struct changes_table {
	struct service_watch watch;
	struct changes *watches;
	uint64_t version, access_version; /* the version of the last change, and of the last change of access rules */
	uint64_t logs_entry, settings_entry;
	uint32_t top; /* the highest slot that has ever had a log */
	uint32_t swept; /* the last slot that a tick has compared */
	uint64_t versions[SERVICE_LOG_SLOTS];
	uint64_t block_versions[SERVICE_LOG_SLOTS / BLOCK_SLOTS]; /* the highest of each block's */
	struct service_log logs[SERVICE_LOG_SLOTS]; /* id 0: vacant */
};

bool changes_same_log(const struct service_log *a, const struct service_log *b)
{
	return a->id == b->id && a->first_offset == b->first_offset && a->next_offset == b->next_offset &&
	       a->stream_begin == b->stream_begin && a->retain_bytes == b->retain_bytes &&
	       a->retain_ns == b->retain_ns && a->cap == b->cap && service_log_flags(a) == service_log_flags(b) &&
	       a->compacted == b->compacted && a->kept_count == b->kept_count && a->kept_size == b->kept_size &&
	       a->has_due == b->has_due;
}

/* ---- The shared table ---- */

/* Updates one row. The default log has none. */
static void compare(struct rpc *rpc, uint32_t slot)
{
	struct changes_table *table = rpc->table;
	struct service_log log;
	if (slot == 0 || !service_log_at(rpc->service, slot, &log))
		log = (struct service_log){0};
	if (changes_same_log(&table->logs[slot], &log))
		return;
	table->logs[slot] = log;
	table->versions[slot] = table->block_versions[slot / BLOCK_SLOTS] = ++table->version;
	table->top = slot > table->top ? slot : table->top;
}

/* Call it when the table has all logs that exist. */
static void note_entry(struct rpc *rpc)
{
	struct service_state state;
	service_state(rpc->service, &state);
	rpc->table->logs_entry = state.logs_entry;
}

static void on_more(void *arg)
{
	struct rpc *rpc = arg;
	for (uint32_t slot = 0; (slot = service_changed_slot(rpc->service, slot + 1)) < SERVICE_LOG_SLOTS;)
		compare(rpc, slot);
	note_entry(rpc);
	for (struct changes *changes = rpc->table->watches, *next; changes != NULL; changes = next) {
		next = changes->next;
		watch_tell(changes->call);
	}
}

void changes_tick(struct rpc *rpc)
{
	struct changes_table *table = rpc->table;
	struct service_state state;
	if (table == NULL)
		return;
	/* A member that catches up may learn of a trim before its entry, and the service does not announce that. */
	for (uint32_t i = 0; i < SWEEP_SLOTS && i < table->top; i++) {
		table->swept = table->swept % table->top + 1;
		compare(rpc, table->swept);
	}
	/* Check the access rules here: on_more may run before the new ones are loaded. */
	service_state(rpc->service, &state);
	if (table->settings_entry != state.settings_entry)
		table->access_version = ++table->version;
	table->settings_entry = state.settings_entry;
}

bool changes_start(struct changes *changes, struct call *call, const Clog__V1__WatchRequest *request)
{
	struct rpc *rpc = call->rpc;
	const size_t size = strlen(request->log);
	if (size > 0 && strcmp(request->log, SERVICE_DEFAULT_LOG_NAME) != 0) {
		const char *const flaw = service_log_name_flaw(request->log, size);
		if (flaw != NULL) {
			call_refuse(call, -EINVAL, flaw);
			return false;
		}
		memcpy(changes->name, request->log, size + 1);
	}
	if (!request->all_logs)
		return true;
	if (rpc->table == NULL) {
		rpc->table = calloc(1, sizeof *rpc->table);
		if (rpc->table == NULL) {
			call_fail(call, -ENOMEM);
			return false;
		}
		for (uint32_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++)
			compare(rpc, slot);
		note_entry(rpc);
		service_watch(rpc->service, &rpc->table->watch, on_more, rpc);
	}
	CHAIN_JOIN(rpc->table->watches, changes, next, place);
	changes->call = call;
	changes->all = true;
	changes->long_names = request->long_names;
	changes_tick(rpc);
	return true;
}

void changes_stop(struct changes *changes, struct rpc *rpc)
{
	CHAIN_LEAVE(changes, next, place);
	if (changes->all && rpc->table->watches == NULL) {
		service_unwatch(rpc->service, &rpc->table->watch);
		free(rpc->table);
		rpc->table = NULL;
	}
	changes->all = false;
}

/* ---- Reports ---- */

static void report_row(struct changes *changes, const struct call *call, struct changes_report *report)
{
	const struct changes_table *table = call->rpc->table;
	const uint32_t slot = changes->slot;
	const struct service_log *log = &table->logs[slot];
	const uint8_t bit = (uint8_t)(1u << slot % 8);
	const bool shown = (changes->shown[slot / 8] & bit) != 0;
	const bool listed = log->id != 0 && list_shows(log->name, changes->long_names);
	const bool visible = listed && gate_has(&call->caller, GATE_ANY, log->name);
	changes->hides |= listed && !visible;
	if (visible && (!shown || table->versions[slot] > changes->since))
		list_page_add(&report->page, log);
	else if (!visible && shown)
		report->vacated[report->message.n_vacated++] = slot;
	if (visible != shown)
		changes->shown[slot / 8] ^= bit;
}

static bool report_all(struct changes *changes, const struct call *call, struct changes_report *report)
{
	const struct changes_table *table = call->rpc->table;
	if (changes->slot == 0) {
		if (changes->begun && changes->since == table->version && changes->entry == table->logs_entry)
			return false;
		changes->slot = 1;
		changes->until = table->version;
		changes->entry = table->logs_entry;
		/* New access rules change nothing for a caller who saw all logs, and still does. */
		changes->rechecks = table->access_version > changes->since &&
		                    (changes->hides || !gate_has_all(&call->caller, GATE_ANY));
		changes->hides &= !changes->rechecks;
	}
	for (size_t count = 0; count < LIST_PAGE_COUNT && changes->slot <= table->top; changes->slot++) {
		if (!changes->rechecks && table->block_versions[changes->slot / BLOCK_SLOTS] <= changes->since) {
			changes->slot |= BLOCK_SLOTS - 1;
		} else if (changes->rechecks || table->versions[changes->slot] > changes->since) {
			report_row(changes, call, report);
			count++;
		}
	}
	report->message.logs_entry = table->logs_entry;
	report->message.more = changes->slot <= table->top;
	if (!report->message.more) {
		changes->slot = 0;
		changes->since = changes->until;
	}
	return true;
}

static bool report_one(struct changes *changes, const struct call *call, struct changes_report *report)
{
	struct service_state state;
	struct service_log log;
	service_state(call->rpc->service, &state);
	if (service_log_find(call->rpc->service, changes->name, &log) != 0 ||
	    !gate_has(&call->caller, GATE_ANY, log.name))
		log = (struct service_log){0};
	if (changes->begun && changes->entry == state.logs_entry && changes_same_log(&changes->told, &log))
		return false;
	if (changes->told.id != 0 && changes->told.id != log.id)
		report->vacated[report->message.n_vacated++] = changes->told.id % SERVICE_LOG_SLOTS;
	if (log.id != 0)
		list_page_add(&report->page, &log);
	changes->told = log;
	changes->entry = report->message.logs_entry = state.logs_entry;
	return true;
}

bool changes_next(struct changes *changes, const struct call *call, struct changes_report *report)
{
	if (!changes->all && changes->name[0] == '\0')
		return false;
	clog__v1__log_changes__init(&report->message);
	report->page.count = 0;
	if (!(changes->all ? report_all : report_one)(changes, call, report))
		return false;
	changes->begun = true;
	report->message.logs = report->page.places;
	report->message.n_logs = report->page.count;
	report->message.vacated = report->vacated;
	report->message.complete_entry = changes->entry;
	return true;
}
