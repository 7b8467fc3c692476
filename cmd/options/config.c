#include "cmd/options/config.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "cmd/options/guess.h"
#include "cmd/options/misread.h"
#include "cmd/options/portable.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cyaml/cyaml.h>

/* The words of parse_switch, as libcyaml needs them. */
static const cyaml_strval_t switches[] = {
	{"yes", CONFIG_YES}, {"true", CONFIG_YES}, {"on", CONFIG_YES}, {"1", CONFIG_YES},
	{"no", CONFIG_NO},   {"false", CONFIG_NO}, {"off", CONFIG_NO}, {"0", CONFIG_NO},
};
#define SWITCH_COUNT (sizeof switches / sizeof switches[0])

enum config_switch config_switch_of(const char *text)
{
	bool on;
	if (!parse_switch(text, strlen(text), &on))
		return CONFIG_UNSET;
	return on ? CONFIG_YES : CONFIG_NO;
}

#define TEXT(key, member) CYAML_FIELD_STRING(key, CYAML_FLAG_OPTIONAL, struct config, member, 1)
#define SWITCH(key, member)                                                                                            \
	CYAML_FIELD_ENUM(key, CYAML_FLAG_OPTIONAL | CYAML_FLAG_STRICT | CYAML_FLAG_CASE_INSENSITIVE, struct config,    \
	                 member, switches, SWITCH_COUNT)
#define MOUNTS_KEY "mount"
static const cyaml_schema_value_t mount_entry = {
	CYAML_VALUE_STRING(CYAML_FLAG_DEFAULT, char[CONFIG_PATH_SIZE], 1, CONFIG_PATH_SIZE - 1),
};
/* A schema has one type for a key: a file is read by the first, and where mount is no text there, by the second. */
#define FIELDS(mounts)                                                                                                 \
	TEXT("data", data), mounts, TEXT("name", name), TEXT("peer", peer), TEXT("advertise", advertise),              \
		TEXT("join", join), TEXT("tls", tls), TEXT("tls-min", tls_min), TEXT("grpc", grpc),                    \
		TEXT("http", http), TEXT("http-name", http_name), TEXT("jwt-keys", jwt_keys),                          \
		TEXT("jwt-issuer", jwt_issuer), TEXT("jwt-audience", jwt_audience),                                    \
		SWITCH("jwt-any-audience", jwt_any_audience), TEXT("trace", trace),                                    \
		TEXT("trace-sample", trace_sample), SWITCH("bootstrap", bootstrap), SWITCH("guard", guard),            \
		SWITCH("allow-other", allow_other), TEXT("owner", owner), TEXT("mode", mode),                          \
		TEXT("append-timeout", append_timeout), TEXT("long-lines", long_lines), SWITCH("inotify", inotify),    \
		SWITCH("stale-keys", stale_keys), TEXT("kafka", kafka), TEXT("kafka-advertise", kafka_advertise),      \
		TEXT("kafka-partitions", kafka_partitions), SWITCH("kafka-auto-create", kafka_auto_create),            \
		TEXT("kafka-retention", kafka_retention), TEXT("plaintext-from", plaintext_from),                      \
		TEXT("level", level), TEXT("memory", memory), TEXT("spool", spool), TEXT("spool-size", spool_size),    \
		CYAML_FIELD_END
static const cyaml_schema_field_t fields[] = {FIELDS(TEXT(MOUNTS_KEY, mount[0]))};
static const cyaml_schema_field_t list_fields[] = {FIELDS(CYAML_FIELD_SEQUENCE(
	MOUNTS_KEY, CYAML_FLAG_OPTIONAL, struct config, mount, &mount_entry, 1, CONFIG_MOUNTS_MAX))};
static const cyaml_schema_value_t schemas[] = {
	{CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct config, fields)},
	{CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct config, list_fields)},
};

/* What libcyaml said about a file, in lines to its log: the reason, and then the place. */
struct complaint {
	char reason[256];
	char key[32];  /* empty outside of any value */
	unsigned line; /* 0 where unknown. For all but a wrong value it is that of what stands before. */
};

static void take_log(cyaml_log_t level, void *arg, const char *format, va_list args)
	__attribute__((format(printf, 3, 0)));
static void take_log(cyaml_log_t level, void *arg, const char *format, va_list args)
{
	(void)level;
	struct complaint *const complaint = arg;
	char text[sizeof complaint->reason];
	vsnprintf(text, sizeof text, format, args);
	text[strcspn(text, "\n")] = '\0';
	char key[sizeof complaint->key];
	unsigned line;
	if (sscanf(text, " in mapping field '%31[^']' (line: %u", key, &line) == 2) {
		memcpy(complaint->key, key, sizeof key);
		complaint->line = line;
	} else if (sscanf(text, " in mapping (line: %u", &line) == 1) {
		complaint->line = line;
	} else if (complaint->reason[0] == '\0' && strstr(text, "Backtrace") == NULL) {
		memcpy(complaint->reason, text, sizeof text);
	}
}

/* What follows the words in the reason, or all of it. */
static const char *after(const char *reason, const char *words)
{
	const char *const found = strstr(reason, words);
	return found != NULL ? found + strlen(words) : reason;
}

static const cyaml_schema_field_t *field_of(const char *key)
{
	for (const cyaml_schema_field_t *field = fields; field->key != NULL; field++)
		if (strcmp(field->key, key) == 0)
			return field;
	return NULL;
}

static int refuse_value(cyaml_err_t status, const struct complaint *complaint, const char *place,
                        struct clog_error *err)
{
	const cyaml_schema_field_t *const field = field_of(complaint->key);
	if (field == NULL)
		return clog_error_set(err, -EINVAL,
		                      "%s: expected lines of the form 'key: value', such as 'data: /var/lib/clog'",
		                      place);
	if (field->value.type == CYAML_ENUM)
		return clog_error_set(err, -EINVAL, "%s: %s must be yes or no", place, field->key);
	if (status == CYAML_ERR_STRING_LENGTH_MAX)
		return clog_error_set(err, -EINVAL, "%s: %s is longer than %u bytes", place, field->key,
		                      (unsigned)field->value.string.max);
	if (status == CYAML_ERR_STRING_LENGTH_MIN)
		return clog_error_set(err, -EINVAL, "%s: %s must not be empty", place, field->key);
	if (strcmp(field->key, MOUNTS_KEY) == 0)
		return clog_error_set(err, -EINVAL, "%s: %s must be one folder, or a list of at most %d", place,
		                      field->key, CONFIG_MOUNTS_MAX);
	return clog_error_set(err, -EINVAL, "%s: %s must be a single value, not a list or a mapping; write '%s: %s'",
	                      place, field->key, field->key,
	                      strcmp(field->key, "join") == 0 ? "HOST:PORT,HOST:PORT" : "VALUE");
}

/* The line of a fault that is not in a value, for which libcyaml names the key before it. 0: not known. */
static unsigned exact_line(cyaml_err_t status, const struct complaint *complaint, const char *text, size_t size)
{
	if (status == CYAML_ERR_INVALID_KEY)
		return misread_line(text, size, after(complaint->reason, "key: "), 1);
	if (status == CYAML_ERR_UNEXPECTED_EVENT)
		return misread_line(text, size, complaint->key, 2);
	return status == CYAML_ERR_LIBYAML_PARSER || status == CYAML_ERR_ALIAS ? misread_line(text, size, NULL, 0) : 0;
}

static int refuse(cyaml_err_t status, const struct complaint *complaint, unsigned exact, const char *path,
                  struct clog_error *err)
{
	const bool value = status == CYAML_ERR_INVALID_VALUE || status == CYAML_ERR_STRING_LENGTH_MIN ||
	                   status == CYAML_ERR_STRING_LENGTH_MAX || status == CYAML_ERR_SEQUENCE_ENTRIES_MIN ||
	                   status == CYAML_ERR_SEQUENCE_ENTRIES_MAX;
	const char *const key = after(complaint->reason, "key: ");
	char place[CLOG_ERROR_TEXT_SIZE], advice[GUESS_SIZE];
	if (exact > 0)
		snprintf(place, sizeof place, "%s, line %u", path, exact);
	else if (complaint->line > 0)
		snprintf(place, sizeof place, "%s, %sline %u", path, value ? "" : "near ", complaint->line);
	else
		snprintf(place, sizeof place, "%s", path);
	if (value)
		return refuse_value(status, complaint, place, err);
	switch (status) {
	case CYAML_ERR_INVALID_KEY:
		return clog_error_set(err, -EINVAL, "%s: unknown key '%s'; %s", place, key,
		                      guess_option(key, "", "the keys are the options in 'clogd --help'", advice));
	case CYAML_ERR_LIBYAML_PARSER:
		return clog_error_set(err, -EINVAL, "%s: invalid YAML: %s; write one 'key: value' per line, unindented",
		                      place, after(complaint->reason, "libyaml: "));
	case CYAML_ERR_UNEXPECTED_EVENT:
		return clog_error_set(err, -EINVAL, "%s: %s is set more than once; keep one line", place,
		                      complaint->key);
	case CYAML_ERR_ALIAS:
		return clog_error_set(err, -EINVAL, "%s: YAML aliases are not supported", place);
	case CYAML_ERR_OOM:
		return clog_error_set(err, -ENOMEM, "%s: out of memory", place);
	case CYAML_OK:
		return clog_error_set(err, -EINVAL, "%s: the file must contain only one YAML document", place);
	default:
		return clog_error_set(err, -EINVAL, "%s: invalid configuration: %s", place, cyaml_strerror(status));
	}
}

static cyaml_err_t parse_by(const cyaml_schema_value_t *schema, struct config *config, const char *text, size_t size,
                            struct complaint *complaint)
{
	const cyaml_config_t cyaml = {
		.log_fn = take_log,
		.log_ctx = complaint,
		.log_level = CYAML_LOG_WARNING,
		.mem_fn = cyaml_mem,
		.flags = CYAML_CFG_NO_ALIAS,
	};
	struct config *loaded = NULL;
	*complaint = (struct complaint){0};
	const cyaml_err_t status = cyaml_load_data((const uint8_t *)text, size, &cyaml, schema,
	                                           (cyaml_data_t **)&loaded, NULL);
	if (status == CYAML_OK && loaded != NULL) /* an empty file gives none */
		*config = *loaded;
	cyaml_free(&cyaml, schema, loaded, 0);
	return status;
}

static int parse(struct config *config, const char *path, const char *text, size_t size, struct clog_error *err)
{
	*config = (struct config){0};
	struct complaint complaint;
	const int misread = misread_check(path, text, size, err);
	if (misread < 0)
		return misread;
	cyaml_err_t status = parse_by(&schemas[0], config, text, size, &complaint);
	if (status == CYAML_ERR_INVALID_VALUE && strcmp(complaint.key, MOUNTS_KEY) == 0)
		status = parse_by(&schemas[1], config, text, size, &complaint);
	else if (config->mount[0][0] != '\0')
		config->mount_count = 1;
	/* What a program makes of 0644 that takes it for a number, and writes it anew. Others like it are no modes in octal. */
	if (status == CYAML_OK && strcmp(config->mode, "420") == 0)
		return clog_error_set(err, -EINVAL,
		                      "%s: 'mode: 420' looks like 0644 converted to decimal; write 644 (or 0420 if you "
		                      "really mean octal 420)",
		                      path);
	/* The one warning there is tells that what follows the first document was passed over. */
	if (status == CYAML_OK && complaint.reason[0] == '\0')
		return 0;
	return refuse(status, &complaint, exact_line(status, &complaint, text, size), path, err);
}

/* clog cluster init writes the key http, and scripts that are older than that append their own. So this key alone
 * may be given a second time, and the first becomes a comment. */
int config_parse(struct config *config, const char *path, const char *text, size_t size, struct clog_error *err)
{
	static const char line[] = "\nhttp: ";
	const char *const first = size > 0 ? memmem(text, size, line, strlen(line)) : NULL;
	if (first == NULL || memmem(first + 1, size - (size_t)(first + 1 - text), line, strlen(line)) == NULL)
		return parse(config, path, text, size, err);
	char *const copy = malloc(size);
	if (copy == NULL)
		return clog_error_set(err, -ENOMEM, "%s: out of memory", path);
	memcpy(copy, text, size);
	copy[first + 1 - text] = '#';
	const int status = parse(config, path, copy, size, err);
	free(copy);
	return status;
}

static int read_file(int file, char *text, size_t capacity, size_t *size)
{
	*size = 0;
	while (*size < capacity) {
		const ssize_t count = read(file, text + *size, capacity - *size);
		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0)
			return -errno;
		if (count == 0)
			return 0;
		*size += (size_t)count;
	}
	return -EFBIG;
}

int config_load(struct config *config, const char *path, struct clog_error *err)
{
	char *const text = malloc(CONFIG_FILE_SIZE_MAX + 1);
	if (text == NULL)
		return clog_error_set(err, -ENOMEM, "%s: out of memory", path);
	const int file = open(path, O_RDONLY | O_CLOEXEC);
	int status = file < 0 ? -errno : 0;
	size_t size = 0;
	if (status == 0) {
		status = read_file(file, text, CONFIG_FILE_SIZE_MAX + 1, &size);
		close(file);
	}
	if (status == -EFBIG)
		clog_error_set(err, status, "%s: the configuration file is too large (at most %u bytes)", path,
		               CONFIG_FILE_SIZE_MAX);
	else if (status < 0)
		clog_error_set(err, status,
		               "%s: cannot read the configuration file: %s; pass a readable YAML file to --config",
		               path, strerror(-status));
	else
		status = config_parse(config, path, text, size, err);
	if (status == 0)
		portable_locate(config, path);
	free(text);
	return status;
}
