/* figures: a member's state in numbers. */
#include "service/readers.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define SIZE_CLASSES 65

struct figures {
	struct service_figure *all;
	size_t count;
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

static void add_state(struct figures *figures, const struct service_state *state, const struct service_log *log)
{
	struct service_health health;
	service_health(state, &health);
	add_labelled(figures, "health", 1, "state", health.name);
	add(figures, "ready", health.ready);
	add(figures, "failed", state->failure != 0);
	add(figures, "first_offset", (double)log->first_offset);
	add(figures, "next_offset", (double)log->next_offset);
	add(figures, "stream_bytes", (double)(log->stream_end - log->stream_begin));
	/* One that has failed hears of no other leader. */
	const bool led = state->leader != 0 && state->failure == 0;
	add(figures, "has_leader", led);
	add(figures, "is_leader", led && state->leader == state->self);
	add(figures, "term", (double)state->term);
	add(figures, "commit_entry", (double)state->commit);
	add(figures, "unconfirmed_reads_total", (double)state->unconfirmed);
	add(figures, "clock_ahead_seconds", (double)state->clock_ahead_s);
	add(figures, "disk_full", state->full);
	add(figures, "start_time_seconds", (double)state->start_ns / 1e9);
}

/* What this member knows of each other one. */
static void add_peers(struct figures *figures, const struct service_member *members, size_t count, uint64_t self)
{
	for (size_t i = 0; i < count; i++)
		if (members[i].id != self)
			add_labelled(figures, "peer_up", members[i].state != SERVICE_UNREACHABLE, "peer",
			             members[i].name);
	for (size_t i = 0; i < count; i++)
		if (members[i].silent_ms != 0)
			add_labelled(figures, "peer_last_contact_seconds", (double)members[i].silent_ms / 1000, "peer",
			             members[i].name);
	/* A spare gets no log. */
	for (size_t i = 0; i < count; i++)
		if (members[i].id != self && members[i].role != SERVICE_SPARE)
			add_labelled(figures, "peer_lag_entries", (double)members[i].lag, "peer", members[i].name);
}

/* Logs and readers are ranked by powers of two, and then as they are listed: by exact amounts, similar ones would change places
 * at each scrape. */
static size_t class_of(uint64_t amount)
{
	return amount == 0 ? SIZE_CLASSES - 1 : (size_t)__builtin_clzll(amount); /* the largest first */
}

static size_t size_class(const struct service_log *log)
{
	return class_of(log->stream_end - log->stream_begin);
}

/* Cuts the counts of the classes down to a total. */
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
		bytes += log.stream_end - log.stream_begin;
		records += log.next_offset - log.first_offset;
	}
	add(figures, "logs", (double)count);
	add(figures, "kept_bytes", (double)bytes);
	add(figures, "kept_records", (double)records);
	ration(shown, SERVICE_FIGURE_LOGS_MAX);
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);) {
		if (shown[size_class(&log)] == 0)
			continue;
		shown[size_class(&log)]--;
		add_labelled(figures, "log_first_offset", (double)log.first_offset, "log", log.name);
		add_labelled(figures, "log_next_offset", (double)log.next_offset, "log", log.name);
		add_labelled(figures, "log_kept_bytes", (double)(log.stream_end - log.stream_begin), "log", log.name);
	}
}

uint64_t service_reader_lag(const struct service_log *log, const struct service_reader *reader)
{
	const uint64_t done = MAX(reader->offset, log->first_offset) + reader->handled;
	return done < log->next_offset ? log->next_offset - done : 0;
}

/* Takes one of the places that a ration has for this amount. */
static bool is_shown(size_t shown[SIZE_CLASSES], uint64_t amount)
{
	if (shown[class_of(amount)] == 0)
		return false;
	shown[class_of(amount)]--;
	return true;
}

static void add_reader(struct figures *figures, const struct service_log *log, const struct service_reader *reader,
                       size_t by_lag[SIZE_CLASSES], size_t by_skipped[SIZE_CLASSES])
{
	const uint64_t lag = service_reader_lag(log, reader);
	const bool lags = is_shown(by_lag, lag), lost = reader->skipped > 0 && is_shown(by_skipped, reader->skipped);
	char text[sizeof figures->all->text];
	if (lags || lost)
		snprintf(text, sizeof text, "%s %s", log->name, reader->name);
	if (lags) {
		/* A trim adds as much to skipped as it takes from the lag, so it is no progress. */
		const int64_t progress = (int64_t)(log->next_offset - lag - reader->skipped);
		add_labelled(figures, "reader_lag_records", (double)lag, "log reader", text);
		add_labelled(figures, "reader_progress_records", (double)progress, "log reader", text);
	}
	if (lost)
		add_labelled(figures, "reader_skipped_records", (double)reader->skipped, "log reader", text);
}

static void add_readers(struct figures *figures, struct service *service)
{
	struct service_log log;
	size_t by_lag[SIZE_CLASSES] = {0}, by_skipped[SIZE_CLASSES] = {0}, count = 0;
	uint64_t most = 0;
	for (uint32_t slot = 0; service_log_next(service, &slot, &log);)
		for (struct service_reader reader = {0}; service_reader_next(service, log.id, reader.name, &reader);) {
			const uint64_t lag = service_reader_lag(&log, &reader);
			most = MAX(lag, most);
			by_lag[class_of(lag)]++;
			by_skipped[class_of(reader.skipped)]++;
			count++;
		}
	add(figures, "readers", (double)count);
	add(figures, "readers_max_lag_records", (double)most);
	ration(by_lag, SERVICE_FIGURE_READERS_MAX);
	ration(by_skipped, SERVICE_FIGURE_READERS_MAX);
	for (uint32_t slot = 0; count > 0 && service_log_next(service, &slot, &log);)
		for (struct service_reader reader = {0}; service_reader_next(service, log.id, reader.name, &reader);)
			add_reader(figures, &log, &reader, by_lag, by_skipped);
}

size_t service_figures(struct service *service, struct service_figure figures[SERVICE_FIGURES_MAX])
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state state;
	struct service_log log;
	struct figures found = {.all = figures};
	const size_t count = service_members(service, members, SERVICE_MEMBERS_MAX);
	service_state(service, &state);
	service_log(service, SERVICE_DEFAULT_LOG, &log);
	add_state(&found, &state, &log);
	add(&found, "members", (double)count);
	add_peers(&found, members, count < SERVICE_MEMBERS_MAX ? count : SERVICE_MEMBERS_MAX, state.self);
	add_logs(&found, service);
	add_readers(&found, service);
	return found.count;
}
