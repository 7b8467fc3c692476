/* figures: the values of a member's metrics. */
#include "service/cursor.h"
#include "service/readers/activity.h"

#include "base/pool/ceiling.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#define SIZE_CLASSES 65

struct figures {
	struct service_figure *all;
	size_t count;
	unsigned withheld;
};

static void add_labelled(struct figures *figures, const char *name, double value, const char *label, const char *text)
{
	assert(figures->count < SERVICE_FIGURES_MAX);
	struct service_figure *const figure = &figures->all[figures->count++];
	*figure = (struct service_figure){.name = name, .value = value, .label = label};
	snprintf(figure->text, sizeof figure->text, "%s", text);
}

static void add(struct figures *figures, const char *name, double value)
{
	add_labelled(figures, name, value, NULL, "");
}

/* Whether the caller may see this part of the metrics. If not, adds one sample that says it is withheld. */
static bool shows(struct figures *figures, enum service_withheld part)
{
	if (figures->withheld & part)
		add_labelled(figures, "withheld", 1, "part", service_withheld_name(part));
	return !(figures->withheld & part);
}

static void add_state(struct figures *figures, const struct service_state *state, const struct service_log *log)
{
	struct service_health health;
	service_health(state, &health);
	add_labelled(figures, "health", 1, "state", health.name);
	add(figures, "ready", health.ready);
	add(figures, "failed", state->failure != 0);
	if (shows(figures, SERVICE_WITHHELD_DEFAULT_LOG)) {
		add(figures, "first_offset", (double)log->first_offset);
		add(figures, "next_offset", (double)log->next_offset);
		add(figures, "stream_bytes", (double)(log->stream_end - log->stream_begin));
	}
	/* A member that has failed no longer learns of leader changes, so its `leader` may be stale. */
	const bool led = state->leader != 0 && state->failure == 0;
	add(figures, "has_leader", led);
	add(figures, "is_leader", led && state->leader == state->self);
	add(figures, "level", state->level);
	add(figures, "compression", state->compresses);
	add(figures, "id_window_seconds", state->id_window_ms / 1e3);
	add(figures, "ids", (double)state->id_count);
	add(figures, "ids_max", (double)state->id_max);
	add(figures, "memory_used_bytes", (double)ceiling_used());
	add(figures, "memory_limit_bytes", (double)ceiling_limit());
	add(figures, "term", (double)state->term);
	add(figures, "commit_entry", (double)state->commit);
	add(figures, "unconfirmed_reads_total", (double)state->unconfirmed);
	add(figures, "clock_ahead_seconds", (double)state->clock_ahead_s);
	add(figures, "disk_full", state->full);
	add(figures, "start_time_seconds", (double)state->start_ns / 1e9);
}

/* Adds the metrics about each other member: whether it is reachable, when it was last heard, and its lag. */
static void add_peers(struct figures *figures, const struct service_member *members, size_t count, uint64_t self)
{
	const bool has_roles = shows(figures, SERVICE_WITHHELD_ROLES);
	for (size_t i = 0; i < count; i++)
		if (members[i].id != self && has_roles)
			add_labelled(figures, "peer_up", members[i].state != SERVICE_UNREACHABLE, "peer",
			             members[i].name);
	if (!shows(figures, SERVICE_WITHHELD_MEMBERS))
		return;
	for (size_t i = 0; i < count; i++)
		if (members[i].silent_ms != 0)
			add_labelled(figures, "peer_last_contact_seconds", (double)members[i].silent_ms / 1000, "peer",
			             members[i].name);
	/* A spare does not replicate the log, so it has no lag. */
	for (size_t i = 0; i < count; i++)
		if (members[i].id != self && members[i].role != SERVICE_SPARE)
			add_labelled(figures, "peer_lag_entries", (double)members[i].lag, "peer", members[i].name);
}

/* The rank of an amount, by powers of two. Only the top logs and readers get their own metrics, and with exact amounts
 * similar ones would swap places at each scrape. */
static size_t class_of(uint64_t amount)
{
	return amount == 0 ? SIZE_CLASSES - 1 : (size_t)__builtin_clzll(amount); /* the largest first */
}

static size_t size_class(const struct service_log *log)
{
	return class_of(service_log_size(log));
}

/* Reduces the counts of the size classes so that they add up to at most `room`. The first classes have priority. */
static void ration(size_t shown[SIZE_CLASSES], size_t room)
{
	for (size_t i = 0; i < SIZE_CLASSES; i++) {
		shown[i] = shown[i] < room ? shown[i] : room;
		room -= shown[i];
	}
}

static void add_logs(struct figures *figures, struct service *service)
{
	struct service_log log;
	size_t shown[SIZE_CLASSES] = {0}, count = 0;
	uint64_t bytes = 0, records = 0;
	for (uint32_t slot = 0; service_log_next(service, &slot, &log); count++) {
		shown[size_class(&log)]++;
		bytes += service_log_size(&log);
		records += log.next_offset - log.first_offset + log.kept_count;
	}
	if (shows(figures, SERVICE_WITHHELD_LOGS)) {
		add(figures, "logs", (double)count);
		add(figures, "kept_bytes", (double)bytes);
		add(figures, "kept_records", (double)records);
	}
	ration(shown, SERVICE_FIGURE_LOGS_MAX);
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);) {
		if (shown[size_class(&log)] == 0 || service_withholds_log(service, log.id))
			continue;
		shown[size_class(&log)]--;
		add_labelled(figures, "log_first_offset", (double)log.first_offset, "log", log.name);
		add_labelled(figures, "log_next_offset", (double)log.next_offset, "log", log.name);
		add_labelled(figures, "log_kept_bytes", (double)service_log_size(&log), "log", log.name);
	}
}

/* Ranks a log by how much of its size cap it uses, in 64ths. The fullest get class 0. */
static size_t fullness_class(const struct service_log *log)
{
	const double share = MIN((double)service_log_size(log) / (double)log->cap, 1);
	return SIZE_CLASSES - 1 - (size_t)(share * (SIZE_CLASSES - 1));
}

static void add_caps(struct figures *figures, struct service *service)
{
	struct service_log log;
	size_t shown[SIZE_CLASSES] = {0}, count = 0;
	for (uint32_t slot = 0; service_log_next(service, &slot, &log); count += log.cap != 0)
		if (log.cap != 0)
			shown[fullness_class(&log)]++;
	ration(shown, SERVICE_FIGURE_LOGS_MAX);
	for (uint32_t slot = 0; count > 0 && service_log_next(service, &slot, &log);) {
		if (log.cap == 0 || shown[fullness_class(&log)] == 0)
			continue;
		shown[fullness_class(&log)]--;
		add_labelled(figures, "log_cap_used_ratio", (double)service_log_size(&log) / (double)log.cap, "log",
		             log.name);
	}
}

uint64_t service_reader_lag(const struct service_log *log, const struct service_reader *reader)
{
	const uint64_t done = MAX(reader->offset, log->first_offset) + reader->handled;
	return service_cursor_kept_ahead(log, reader->offset) + (done < log->next_offset ? log->next_offset - done : 0);
}

/* Whether the size class of this amount still has a free place in `shown`. If so, uses it up. */
static bool is_shown(size_t shown[SIZE_CLASSES], uint64_t amount)
{
	if (shown[class_of(amount)] == 0)
		return false;
	shown[class_of(amount)]--;
	return true;
}

/* The rankings that select readers for their own metrics. There are several, so large lags hide no failing queue. */
enum ranking { BY_LAG, BY_UNSCHEDULED, BY_FAILING, BY_PAUSED, BY_DEAD, BY_SKIPPED, BY_EXCESS, BY_HISTORY, RANKINGS };

/* Computes the reader's amount in each ranking. An amount of 0 excludes it from a ranking, except from BY_LAG,
 * which has all readers that BY_HISTORY does not have. */
static void rank(struct service *service, const struct service_log *log, const struct service_reader *reader,
                 uint64_t amounts[RANKINGS])
{
	const int64_t dead = service_dead_letters(service, reader);
	amounts[BY_LAG] = service_reader_lag(log, reader);
	amounts[BY_UNSCHEDULED] = amounts[BY_LAG] - MIN(amounts[BY_LAG], reader->put_off);
	amounts[BY_FAILING] = reader->failing;
	amounts[BY_PAUSED] = reader->paused ? amounts[BY_LAG] + 1 : 0;
	amounts[BY_DEAD] = dead > 0 ? (uint64_t)dead : 0;
	amounts[BY_SKIPPED] = reader->skipped;
	amounts[BY_EXCESS] = reader->excess.urgent ? UINT64_MAX : reader->excess.size;
	amounts[BY_HISTORY] = 0;
	/* History's readers always lag, so they would crowd out the others. Their ages would be a better rank, but each
	 * takes a read. A quiet log whose saving has stopped comes first once its retention waits. */
	if (service_reader_is_history(reader)) {
		amounts[BY_HISTORY] = reader->excess.size > 0 ? UINT64_MAX : amounts[BY_LAG] + 1;
		amounts[BY_LAG] = amounts[BY_UNSCHEDULED] = 0;
	}
}

/* Adds a reader's sample, unless the value is negative, which means unknown. */
static void add_known(struct figures *figures, const char *name, double value, const char *text)
{
	if (value >= 0)
		add_labelled(figures, name, value, "log reader", text);
}

static void add_activity(struct figures *figures, struct service *service, const struct service_reader *reader,
                         const char *text)
{
	const struct service_activity activity = service_activity_now(service, reader);
	add_known(figures, "reader_offset", (double)reader->offset, text);
	add_known(figures, "reader_paused", reader->paused, text);
	add_known(figures, "reader_workers", (double)activity.workers, text);
	add_known(figures, "reader_in_flight_records", (double)activity.in_flight, text);
	add_known(figures, "reader_failing_records", (double)activity.failing, text);
	add_known(figures, "reader_failing_offset", (double)activity.failing_offset, text);
	add_known(figures, "reader_scheduled_records", reader->put_off, text);
	add_known(figures, "reader_waiting_records", (double)activity.waiting, text);
	add_known(figures, "reader_age_seconds", (double)activity.age_ms / 1000, text);
	if (reader->delivery.attempts != 0)
		add_known(figures, "reader_dead_records", (double)activity.dead, text);
}

static void add_reader(struct figures *figures, struct service *service, const struct service_log *log,
                       const struct service_reader *reader, size_t shown[RANKINGS][SIZE_CLASSES])
{
	uint64_t amounts[RANKINGS];
	bool picked = false;
	rank(service, log, reader, amounts);
	const enum ranking own = amounts[BY_HISTORY] > 0 ? BY_HISTORY : BY_LAG;
	for (enum ranking by = BY_LAG; by < RANKINGS; by++)
		if (by != BY_SKIPPED && by != BY_EXCESS)
			picked = ((by == own || amounts[by] > 0) && is_shown(shown[by], amounts[by])) || picked;
	const bool lost = reader->skipped > 0 && is_shown(shown[BY_SKIPPED], reader->skipped);
	const bool keeps = reader->excess.size > 0 && is_shown(shown[BY_EXCESS], amounts[BY_EXCESS]);
	char text[sizeof figures->all->text];
	if (picked || lost || keeps)
		snprintf(text, sizeof text, "%s %s", log->name, reader->name);
	if (picked) {
		const uint64_t lag = service_reader_lag(log, reader);
		/* A trim lowers the lag and raises `skipped` equally, so it does not count as progress. */
		const int64_t progress = (int64_t)(log->next_offset - lag - reader->skipped);
		add_labelled(figures, "reader_lag_records", (double)lag, "log reader", text);
		add_labelled(figures, "reader_progress_records", (double)progress, "log reader", text);
		add_activity(figures, service, reader, text);
	}
	if (lost)
		add_labelled(figures, "reader_skipped_records", (double)reader->skipped, "log reader", text);
	if (keeps) {
		add_labelled(figures, "reader_excess_bytes", (double)reader->excess.size, "log reader", text);
		add_labelled(figures, "reader_excess_urgent", reader->excess.urgent, "log reader", text);
	}
}

static void add_readers(struct figures *figures, struct service *service)
{
	struct service_log log;
	size_t shown[RANKINGS][SIZE_CLASSES] = {0}, count = 0, paused = 0;
	uint64_t amounts[RANKINGS], most = 0, failing = 0, waiting = 0;
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);)
		for (struct service_reader reader = {0}; service_reader_next(service, log.id, reader.name, &reader);) {
			rank(service, &log, &reader, amounts);
			for (enum ranking by = BY_LAG; by < RANKINGS; by++)
				shown[by][class_of(amounts[by])]++;
			most = MAX(amounts[BY_LAG], most);
			failing += reader.failing;
			waiting += reader.waiting;
			paused += reader.paused;
			count++;
		}
	if (shows(figures, SERVICE_WITHHELD_READERS)) {
		add(figures, "readers", (double)count);
		add(figures, "readers_max_lag_records", (double)most);
		add(figures, "readers_failing_records", (double)failing);
		add(figures, "readers_waiting_records", (double)waiting);
		add(figures, "readers_paused", (double)paused);
	}
	for (enum ranking by = BY_LAG; by < RANKINGS; by++)
		ration(shown[by], by == BY_FAILING || by == BY_PAUSED || by == BY_DEAD ? SERVICE_FIGURE_QUEUES_MAX
		                                                                       : SERVICE_FIGURE_READERS_MAX);
	for (uint32_t slot = 0; count > 0 && service_log_next(service, &slot, &log);)
		for (struct service_reader reader = {0}; service_reader_next(service, log.id, reader.name, &reader);)
			add_reader(figures, service, &log, &reader, shown);
}

size_t service_figures(struct service *service, struct service_figure figures[SERVICE_FIGURES_MAX])
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state state;
	struct service_log log;
	struct figures found = {.all = figures, .withheld = service->withheld};
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	service_state(service, &state);
	service_log(service, SERVICE_DEFAULT_LOG, &log);
	add_state(&found, &state, &log);
	add(&found, "members", (double)count);
	add_peers(&found, members, count < SERVICE_MEMBERS_MAX ? count : SERVICE_MEMBERS_MAX, state.self);
	add_logs(&found, service);
	add_caps(&found, service);
	add_readers(&found, service);
	return found.count;
}
