/* http_history: feeds the member's ring of samples, and serves it as /v1/history. */
#include "net/http/admin/admin.h"

#include "base/clock/clock.h"
#include "net/http/protocol/protocol.h"
#include "service/topics/topics.h"

#include <errno.h>

/* Returns the time since boot. Unlike the event loop's clock, it advances while the machine is suspended. */
static uint64_t now_ms(void)
{
	return clock_ns(CLOCK_BOOTTIME) / 1000000;
}

/* Whether this member keeps up with a leader, so that the growth of its logs measures the cluster's throughput. */
static bool is_current(const struct service_state *state)
{
	const enum service_condition condition = state->condition;
	const bool applies = condition == SERVICE_WELL || condition == SERVICE_JOINING ||
	                     condition == SERVICE_DAMAGED || condition == SERVICE_READ_HUNG ||
	                     (condition == SERVICE_DISK_FULL && state->leader == state->self);
	return applies && state->leader != 0 && state->settled && !state->spare && !state->removed &&
	       state->failure == 0;
}

void http_history_look(struct http *http)
{
	const uint64_t time_ms = now_ms();
	struct service_state state;
	/* Sample at the HTTP timer's tick that is nearest to the due time, so that no extra timer is needed. */
	if (http->stopping || time_ms - http->samples.last.time_ms < HTTP_SAMPLE_MS - HTTP_SWEEP_MS / 2)
		return;
	service_state(http->service, &state);
	http_samples_take(&http->samples, http->service,
	                  &(struct http_reading){time_ms, is_current(&state), observe_append_durations(),
	                                         observe_sync_durations()});
}

static void add_log(const struct http_samples *samples, uint32_t log, uint64_t records[HTTP_SAMPLES_MAX])
{
	for (size_t i = 0; http_samples_at(samples, i) != NULL; i++)
		records[i] += http_samples_records(http_samples_at(samples, i), log);
}

/* Counts, per sample, the records appended to the requested log, topic or cluster. -ENOENT for an unknown name. */
static int count_records(const struct http_request *request, uint64_t records[HTTP_SAMPLES_MAX])
{
	const struct http_samples *samples = &request->http->samples;
	const struct http_target *target = &request->target;
	struct service *service = request->http->service;
	struct service_log log;
	if (target->scope == HTTP_OF_CLUSTER) {
		for (size_t i = 0; http_samples_at(samples, i) != NULL; i++)
			records[i] = http_samples_at(samples, i)->records;
		return 0;
	}
	if (service_log_find(service, target->name, &log) != 0)
		return -ENOENT;
	add_log(samples, log.id, records);
	if (target->scope == HTTP_OF_LOG)
		return 0;
	for (int32_t i = 1; service_partition(service, target->name, i, &log) == 0; i++)
		add_log(samples, log.id, records);
	return 0;
}

static void print_latency(struct json_out *json, const char *key, struct http_latency latency)
{
	if (latency.p99 <= 0)
		return;
	json_out_object(json, key);
	json_out_digits(json, "median", latency.median, 3);
	json_out_digits(json, "p99", latency.p99, 3);
	json_out_end(json);
}

static void print_samples(struct json_out *json, const struct http_samples *samples,
                          const uint64_t records[HTTP_SAMPLES_MAX])
{
	const uint64_t time_ms = now_ms();
	const struct http_sample *sample;
	json_out_array(json, "samples");
	for (size_t i = 0; (sample = http_samples_at(samples, i)) != NULL; i++) {
		json_out_object(json, NULL);
		json_out_number(json, "age_ms", time_ms - sample->end_ms);
		json_out_number(json, "span_ms", sample->end_ms - sample->begin_ms);
		if (sample->counted)
			json_out_number(json, "records", records[i]);
		print_latency(json, "append_seconds", sample->appends);
		print_latency(json, "sync_seconds", sample->syncs);
		json_out_end(json);
	}
	json_out_end(json);
}

void http_history_run(struct http_request *request)
{
	uint64_t records[HTTP_SAMPLES_MAX] = {0};
	if (count_records(request, records) != 0) {
		HTTP_ERROR(request, .refusal = REFUSAL_NO_SUCH_LOG, .sentence = "no such log or topic on this member",
		           .advice = "list the logs with GET /v1/logs");
		return;
	}
	struct json_out json = json_out_begin();
	print_samples(&json, &request->http->samples, records);
	http_answer_json(request, 200, NULL, &json);
}
