/* settings: reads the OTEL_* variables as OpenTelemetry specifies: an unsupported value causes a warning, and the
 * variable counts as unset. An invalid option of clogd is an error. */
#include "base/trace/private.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "base/observe/observe.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define ALL_TRACES (UINT64_C(1) << 63)
#define TRACES_PATH "/v1/traces"
#define VARIABLE_SIZE 64 /* bytes of a variable's name, its NUL included */

struct environment {
	trace_lookup_cb lookup;
	void *arg;
};

/* Returns a variable's value, or NULL if it is unset or empty. */
static const char *look_up(struct environment *environment, const char *name)
{
	const char *const value = environment->lookup(name, environment->arg);
	return value != NULL && value[0] != '\0' ? value : NULL;
}

/* Parses a variable's text into *to. After an error, *to is unchanged. */
typedef int (*parse_cb)(void *to, const char *name, const char *text, struct clog_error *err);

/* Parses a variable into *to, and returns whether it has a supported value. An unsupported one causes a warning. */
static bool take(struct environment *environment, const char *name, parse_cb parse, void *to)
{
	struct clog_error err = {0};
	const char *const text = look_up(environment, name);
	if (text == NULL)
		return false;
	if (parse(to, name, text, &err) == 0)
		return true;
	observe_event(OBSERVE_WARNING, "trace_setting_ignored", OBSERVE_TEXT("reason", err.text));
	return false;
}

/* Reads one of the exporter's variables. The one for traces overrides the one for all signals. */
static void take_exporter(struct environment *environment, const char *what, parse_cb parse, void *to)
{
	char own[VARIABLE_SIZE], common[VARIABLE_SIZE];
	snprintf(own, sizeof own, "OTEL_EXPORTER_OTLP_TRACES_%s", what);
	snprintf(common, sizeof common, "OTEL_EXPORTER_OTLP_%s", what);
	if (!take(environment, own, parse, to))
		take(environment, common, parse, to);
}

/* ---- The endpoint ---- */

/* Validates and stores the collector's URL. Appends `path` if the URL has no path, or if `always` is set. */
static int take_url(struct trace_settings *settings, const char *name, const char *text, const char *path, bool always,
                    struct clog_error *err)
{
	const size_t scheme = strncasecmp(text, "http://", 7) == 0 ? 7 : strncasecmp(text, "https://", 8) == 0 ? 8 : 0;
	const size_t host = strcspn(text + scheme, "/?#");
	/* Refuse credentials, because the URL is shown in events and in the mount. */
	if (memchr(text + scheme, '@', scheme == 0 ? strlen(text) : host) != NULL)
		return clog_error_set(
			err, -EINVAL,
			"%s: the URL must not contain credentials; put them in OTEL_EXPORTER_OTLP_HEADERS", name);
	if (scheme == 0 || host == 0 || text[strcspn(text, " \t\r\n\"?#")] != '\0')
		return clog_error_set(err, -EINVAL,
		                      "%s: invalid URL '%s': expected a URL such as http://127.0.0.1:4318", name, text);
	size_t size = strlen(text);
	const bool bare = text[scheme + host] == '\0' || text[scheme + host + 1] == '\0';
	const bool extended = bare || always;
	while (extended && text[size - 1] == '/')
		size--;
	const int length = snprintf(settings->url, sizeof settings->url, "%.*s%s", (int)size, text,
	                            extended ? path : "");
	if (length < (int)sizeof settings->url)
		return 0;
	settings->url[0] = '\0';
	return clog_error_set(err, -EINVAL, "%s is too long (at most %u bytes)", name, TRACE_URL_SIZE - 1);
}

static int parse_endpoint(void *settings, const char *name, const char *text, struct clog_error *err)
{
	const bool own = strstr(name, "_TRACES_") != NULL;
	return take_url(settings, name, text, own ? "/" : TRACES_PATH, !own, err);
}

/* ---- Lists of names and values ---- */

/* Copies a text, trimming blanks and decoding %XX escapes. Returns the position after the copy's NUL, or NULL if the
 * text has a control character. */
static char *decode(char *to, const char *from, size_t size)
{
	while (size > 0 && from[0] == ' ')
		from++, size--;
	while (size > 0 && from[size - 1] == ' ')
		size--;
	for (size_t i = 0; i < size; i++) {
		const int escaped = parse_percent_escape(from + i, size - i);
		const bool coded = escaped >= 0;
		const int byte = coded ? escaped : (unsigned char)from[i];
		if (byte < ' ' || byte == 0x7f)
			return NULL;
		*to++ = (char)byte;
		i += coded ? 2 : 0;
	}
	*to++ = '\0';
	return to;
}

/* A collector refuses a whole batch of spans if one string in it is not UTF-8. */
static bool is_utf8(const char *text)
{
	return parse_is_utf8(text, strlen(text));
}

/* Parses a list of the form NAME=VALUE,NAME=VALUE. */
static int take_values(struct trace_values *values, const char *name, const char *text, struct clog_error *err)
{
	char *to = values->text;
	if (strlen(text) + 2 * (size_t)TRACE_VALUES_MAX > sizeof values->text)
		return clog_error_set(err, -EINVAL, "%s is too long (at most %zu bytes)", name,
		                      sizeof values->text - 2 * (size_t)TRACE_VALUES_MAX);
	for (const char *at = text;; at++) {
		const size_t size = strcspn(at, ","), key = strcspn(at, "=,");
		if (size > 0 && values->count == TRACE_VALUES_MAX)
			return clog_error_set(err, -EINVAL, "%s has too many values (at most %d)", name,
			                      TRACE_VALUES_MAX);
		if (size > 0) {
			char *const value = key < size ? decode(to, at, key) : NULL;
			char *const end = value != NULL ? decode(value, at + key + 1, size - key - 1) : NULL;
			if (end == NULL || to[0] == '\0' || !is_utf8(to) || !is_utf8(value))
				return clog_error_set(err, -EINVAL,
				                      "%s is invalid: expected a list such as name=value,name=value",
				                      name);
			values->all[values->count].name = to;
			values->all[values->count++].value = value;
			to = end;
		}
		at += size;
		if (*at == '\0')
			return 0;
	}
}

/* Parses a list of names and values. One invalid element discards the whole list. */
static int parse_values(void *to, const char *name, const char *text, struct clog_error *err)
{
	struct trace_values *const values = to;
	const int rc = take_values(values, name, text, err);
	if (rc != 0)
		values->count = 0;
	return rc;
}

static int parse_service(void *to, const char *name, const char *text, struct clog_error *err)
{
	struct trace_settings *const settings = to;
	if (strlen(text) >= sizeof settings->service || !is_utf8(text))
		return clog_error_set(err, -EINVAL, "%s is too long (at most %zu bytes) or not valid UTF-8", name,
		                      sizeof settings->service - 1);
	memcpy(settings->service, text, strlen(text) + 1);
	return 0;
}

/* Reads the resource attributes and the service name, which describe this process to the collector. */
static void take_resource(struct trace_settings *settings, struct environment *environment)
{
	const char *service = "clogd";
	take(environment, "OTEL_RESOURCE_ATTRIBUTES", parse_values, &settings->resource);
	for (size_t i = 0; i < settings->resource.count; i++)
		if (strcmp(settings->resource.all[i].name, "service.name") == 0)
			service = settings->resource.all[i].value;
	snprintf(settings->service, sizeof settings->service, "%s", service);
	take(environment, "OTEL_SERVICE_NAME", parse_service, settings);
}

/* ---- Sampling ---- */

static int parse_share(void *to, const char *name, const char *text, struct clog_error *err)
{
	char *end;
	const double share = strtod(text, &end);
	if (end == text || *end != '\0' || !(share >= 0 && share <= 1))
		return clog_error_set(err, -EINVAL,
		                      "%s: invalid sampling ratio '%s': expected a number from 0 to 1, such as 0.01",
		                      name, text);
	*(uint64_t *)to = (uint64_t)(share * (double)ALL_TRACES);
	return 0;
}

struct sampling {
	bool parent_based, off, ratio;
};

static int parse_sampler(void *to, const char *name, const char *text, struct clog_error *err)
{
	static const char prefix[] = "parentbased_";
	const bool parent_based = strncasecmp(text, prefix, sizeof prefix - 1) == 0;
	const char *const kind = parent_based ? text + sizeof prefix - 1 : text;
	const struct sampling found = {parent_based, strcasecmp(kind, "always_off") == 0,
	                               strcasecmp(kind, "traceidratio") == 0};
	if (!found.off && !found.ratio && strcasecmp(kind, "always_on") != 0)
		return clog_error_set(err, -EINVAL,
		                      "%s: unknown sampler '%s': expected always_on, always_off or traceidratio, "
		                      "optionally with the prefix parentbased_",
		                      name, text);
	*(struct sampling *)to = found;
	return 0;
}

static void take_sampler(struct trace_settings *settings, struct environment *environment)
{
	struct sampling sampling = {.parent_based = true};
	take(environment, "OTEL_TRACES_SAMPLER", parse_sampler, &sampling);
	settings->parent_based = sampling.parent_based;
	settings->share = sampling.off ? 0 : ALL_TRACES;
	if (sampling.ratio)
		take(environment, "OTEL_TRACES_SAMPLER_ARG", parse_share, &settings->share);
}

/* ---- Timeouts, batches and transport ---- */

static int take_number(uint32_t *number, const char *name, const char *text, uint32_t most, struct clog_error *err)
{
	uint64_t value;
	if (!parse_decimal(text, strlen(text), most, &value) || value == 0)
		return clog_error_set(err, -EINVAL, "%s: invalid value '%s': expected a number from 1 to %u", name,
		                      text, most);
	*number = (uint32_t)value;
	return 0;
}

static int parse_count(void *to, const char *name, const char *text, struct clog_error *err)
{
	return take_number(to, name, text, TRACE_QUEUE_MAX, err);
}

static int parse_time(void *to, const char *name, const char *text, struct clog_error *err)
{
	return take_number(to, name, text, TRACE_TIME_MAX_MS, err);
}

/* Parses a timeout. 0 means no limit, which becomes TRACE_TIME_MAX_MS. */
static int parse_timeout(void *to, const char *name, const char *text, struct clog_error *err)
{
	if (strcmp(text, "0") != 0)
		return parse_time(to, name, text, err);
	*(uint32_t *)to = TRACE_TIME_MAX_MS;
	return 0;
}

static void take_numbers(struct trace_settings *settings, struct environment *environment)
{
	take_exporter(environment, "TIMEOUT", parse_timeout, &settings->timeout_ms);
	take(environment, "OTEL_BSP_EXPORT_TIMEOUT", parse_timeout, &settings->export_ms);
	take(environment, "OTEL_BSP_SCHEDULE_DELAY", parse_time, &settings->delay_ms);
	take(environment, "OTEL_BSP_MAX_QUEUE_SIZE", parse_count, &settings->queue_max);
	take(environment, "OTEL_BSP_MAX_EXPORT_BATCH_SIZE", parse_count, &settings->batch_max);
	if (settings->batch_max > settings->queue_max)
		settings->batch_max = settings->queue_max;
}

static int parse_path(void *to, const char *name, const char *text, struct clog_error *err)
{
	if (strlen(text) >= TRACE_PATH_SIZE)
		return clog_error_set(err, -EINVAL, "%s is too long (at most %u bytes)", name, TRACE_PATH_SIZE - 1);
	memcpy(to, text, strlen(text) + 1);
	return 0;
}

/* Parses a setting that has only one supported value; `to` points to that value. */
static int parse_only(void *to, const char *name, const char *text, struct clog_error *err)
{
	const char *const only = to;
	return strcasecmp(text, only) == 0
	               ? 0
	               : clog_error_set(err, -EINVAL, "%s: unsupported value '%s': only %s is supported", name, text,
	                                only);
}

static int parse_disabled(void *off, const char *name, const char *text, struct clog_error *err)
{
	if (strcasecmp(text, "true") == 0)
		*(bool *)off = true;
	else if (strcasecmp(text, "false") != 0)
		return clog_error_set(err, -EINVAL, "%s: invalid value '%s': expected true or false", name, text);
	return 0;
}

/* Parses OTEL_TRACES_EXPORTER. Any value but "none", even a list without otlp, leaves the OTLP exporter on. */
static int parse_exporter(void *off, const char *name, const char *text, struct clog_error *err)
{
	if (strcasecmp(text, "none") == 0)
		*(bool *)off = true;
	else if (strcasecmp(text, "otlp") != 0)
		return clog_error_set(err, -EINVAL, "%s: unsupported exporter '%s': expected otlp or none", name, text);
	return 0;
}

static void take_way(struct trace_settings *settings, struct environment *environment)
{
	char protocol[] = "http/protobuf", compression[] = "none";
	take_exporter(environment, "PROTOCOL", parse_only, protocol);
	take_exporter(environment, "COMPRESSION", parse_only, compression);
	take_exporter(environment, "HEADERS", parse_values, &settings->headers);
	take_exporter(environment, "CERTIFICATE", parse_path, settings->certificate);
	take_exporter(environment, "CLIENT_CERTIFICATE", parse_path, settings->client_certificate);
	take_exporter(environment, "CLIENT_KEY", parse_path, settings->client_key);
}

int trace_settings_read(struct trace_settings *settings, const struct trace_told *told, trace_lookup_cb lookup,
                        void *arg, struct clog_error *err)
{
	struct environment environment = {.lookup = lookup, .arg = arg};
	bool off = false;
	*settings = (struct trace_settings){.parent_based = true,
	                                    .timeout_ms = 10000,
	                                    .export_ms = 30000,
	                                    .delay_ms = 5000,
	                                    .queue_max = 2048,
	                                    .batch_max = 512};
	take(&environment, "OTEL_SDK_DISABLED", parse_disabled, &off);
	take(&environment, "OTEL_TRACES_EXPORTER", parse_exporter, &off);
	if (off)
		return 0;
	if (told->url == NULL)
		take_exporter(&environment, "ENDPOINT", parse_endpoint, settings);
	const int rc = told->url == NULL ? 0 : take_url(settings, "trace", told->url, TRACES_PATH, false, err);
	/* Without a collector, ignore the other variables: they may be meant for other programs. */
	if (rc != 0 || settings->url[0] == '\0')
		return rc;
	take_way(settings, &environment);
	take_resource(settings, &environment);
	take_numbers(settings, &environment);
	if (told->sample != NULL)
		return parse_share(&settings->share, "trace-sample", told->sample, err);
	take_sampler(settings, &environment);
	return 0;
}
