/* Load on the servers, and how long each request takes. */
#include "base/error/error.h"
#include "cmd/commands/load.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/json_line.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define DEFAULT_SECONDS 10u
#define DEFAULT_SIZE 100u
#define DEFAULT_OUTSTANDING 64u
#define SECONDS_MAX 86400u
#define COUNT_MAX 1000000000000u
#define RATE_MAX 10000000u
#define SECOND_NS 1000000000u

/* The most that each option's number may be; 0 for an option without one. */
static const uint64_t most[OPTION_END] = {
	[OPTION_BENCH_RECORDS] = COUNT_MAX,
	[OPTION_BENCH_SECONDS] = SECONDS_MAX,
	[OPTION_BENCH_SIZE] = SERVICE_RECORD_SIZE_MAX,
	[OPTION_BENCH_OUTSTANDING] = LOAD_OUTSTANDING_MAX,
	[OPTION_BENCH_CONNECTIONS] = REMOTE_CLIENTS_MAX,
	[OPTION_BENCH_RATE] = RATE_MAX,
};

struct words {
	uint64_t numbers[OPTION_END]; /* 0: not said */
	bool read, progress, json;
};

/* A size and a span of time may have units. */
static bool read_number(int option, const char *text, uint64_t *number, struct clog_error *reason)
{
	const uint64_t max = most[option];
	if (option == OPTION_BENCH_SIZE && service_parse_bytes(text, strlen(text), number, reason) != 0)
		return false;
	if (option != OPTION_BENCH_SIZE && !numbers_read(text, UINT64_MAX, number) &&
	    (option != OPTION_BENCH_SECONDS || !numbers_read_span(text, number, reason)))
		return false;
	return *number > 0 && *number <= max;
}

static int take_words(struct words *words, int argc, char *argv[], struct clog_error *err)
{
	*words = (struct words){.progress = isatty(STDERR_FILENO) == 1};
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_BENCH, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		words->read = words->read || found == OPTION_BENCH_READ;
		words->progress = words->progress || found == OPTION_BENCH_PROGRESS;
		words->json = words->json || found == OPTION_BENCH_JSON;
		if (most[found] == 0)
			continue;
		struct clog_error reason = {0};
		if (read_number(found, optarg, &words->numbers[found], &reason))
			continue;
		if (reason.text[0] == '\0')
			clog_error_set(&reason, -EINVAL, "expected 1 to %" PRIu64, most[found]);
		return clog_refuse(err, "invalid --%s '%s': %s", syntax_name(found), optarg, reason.text);
	}
	if (words->read && words->numbers[OPTION_BENCH_SIZE] != 0)
		return clog_refuse(err, "--size and --read cannot be used together");
	return CLOG_OK;
}

static const struct {
	const char *name;
	uint32_t millionths;
} quantiles[] = {{"p50", 500000}, {"p90", 900000}, {"p99", 990000}, {"p99.9", 999000}};
#define QUANTILE_COUNT (sizeof quantiles / sizeof quantiles[0])

static double quantile_us(const struct load *load, size_t i)
{
	return (double)histogram_quantile(&load->times_ns, quantiles[i].millionths) / 1e3;
}

static int print(const struct load *load, bool json, struct clog_error *err)
{
	const struct histogram *const times_ns = &load->times_ns;
	const double seconds = (double)load->elapsed_ns / 1e9;
	const double share = seconds > 0 ? 1 / seconds : 0;
	const double requests_per_s = (double)times_ns->count * share, bytes_per_s = (double)load->bytes * share;
	const double max_us = (double)times_ns->max / 1e3;
	const double mean_us = times_ns->count > 0 ? times_ns->sum / (double)times_ns->count / 1e3 : 0;
	if (json) {
		struct json_out out = json_out_begin();
		json_out_number(&out, "requests", times_ns->count);
		json_out_number(&out, "bytes", load->bytes);
		json_out_decimals(&out, "seconds", seconds, 3);
		json_out_decimals(&out, "requests_per_second", requests_per_s, 1);
		json_out_decimals(&out, "bytes_per_second", bytes_per_s, 1);
		json_out_object(&out, "latency_us");
		for (size_t i = 0; i < QUANTILE_COUNT; i++)
			json_out_decimals(&out, quantiles[i].name, quantile_us(load, i), 1);
		json_out_decimals(&out, "max", max_us, 1);
		json_out_decimals(&out, "mean", mean_us, 1);
		return json_line_finish(&out, err) == CLOG_OK ? output_flush(err) : CLOG_FAILED;
	}
	int status = output_print(
		err, "requests %" PRIu64 "\nbytes    %" PRIu64 "\nseconds  %.3f\nrate     %.1f/s, %.1f bytes/s\n",
		times_ns->count, load->bytes, seconds, requests_per_s, bytes_per_s);
	for (size_t i = 0; i < QUANTILE_COUNT && status == CLOG_OK; i++)
		status = output_print(err, "%-8s %.1f us\n", quantiles[i].name, quantile_us(load, i));
	if (status == CLOG_OK)
		status = output_print(err, "max      %.1f us\nmean     %.1f us\n", max_us, mean_us);
	return status == CLOG_OK ? output_flush(err) : status;
}

static uint64_t number_of(const struct words *words, int option, uint64_t otherwise)
{
	const uint64_t number = words->numbers[option];
	return number != 0 ? number : otherwise;
}

int clog_bench(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	static struct load load; /* large */
	struct words words;
	struct remote remote;
	struct target named = *target;
	int status = take_words(&words, argc, argv, err);
	if (status == CLOG_OK)
		status = target_take_log(&named, argc - optind, argv + optind, err);
	if (status == CLOG_OK)
		status = remote_open(&remote, &named, number_of(&words, OPTION_BENCH_CONNECTIONS, 1), err);
	if (status != CLOG_OK)
		return status;
	const uint64_t seconds = words.numbers[OPTION_BENCH_RECORDS] != 0 ? 0 : DEFAULT_SECONDS;
	load = (struct load){
		.count = number_of(&words, OPTION_BENCH_RECORDS, 0),
		.duration_ns = SECOND_NS * number_of(&words, OPTION_BENCH_SECONDS, seconds),
		.size = (uint32_t)number_of(&words, OPTION_BENCH_SIZE, DEFAULT_SIZE),
		.outstanding = (uint32_t)number_of(&words, OPTION_BENCH_OUTSTANDING, DEFAULT_OUTSTANDING),
		.rate = number_of(&words, OPTION_BENCH_RATE, 0),
		.read = words.read,
		.progress = words.progress,
	};
	if (load.rate != 0 &&
	    load.duration_ns != 0) { /* so many are due, and none is left out because others took long */
		const uint64_t due = load.rate * (load.duration_ns / SECOND_NS);
		load.count = load.count != 0 && load.count < due ? load.count : due;
		load.duration_ns = 0;
	}
	status = load_run(&load, &remote, err);
	const int printed = print(&load, words.json, status == CLOG_OK ? err : NULL);
	remote_close(&remote);
	return status == CLOG_OK ? printed : status;
}
