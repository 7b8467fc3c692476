#include "cmd/options/options.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "base/pool/ceiling.h"
#include "cmd/options/guess.h"
#include "cmd/options/owner.h"
#include "cmd/options/writing.h"
#include "net/kafka/kafka.h"
#include "service/text/retention.h"

#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* clang-format off */
enum key { DATA, MOUNT, NAME, PEER, ADVERTISE, JOIN, TLS, TLS_MIN, GRPC, HTTP, HTTP_NAME, JWT_KEYS, JWT_ISSUER, JWT_AUDIENCE,
	JWT_ANY_AUDIENCE, TRACE, TRACE_SAMPLE, BOOTSTRAP, GUARD, ALLOW_OTHER, OWNER, MODE, APPEND_TIMEOUT, LONG_LINES, INOTIFY,
	STALE_KEYS, KAFKA, KAFKA_ADVERTISE, KAFKA_PARTITIONS, KAFKA_RETENTION, KAFKA_AUTO_CREATE, PLAINTEXT_FROM, LEVEL,
	MEMORY, SPOOL, SPOOL_SIZE, CONFIG, KEY_COUNT };
/* clang-format on */
enum { HELP = KEY_COUNT, VERSION, CHECK, RELOAD, BACKGROUND, OPTION_COUNT };

/* What getopt_long gives for an option is past all characters, so that it can be told from a short option. */
#define LONG 256
#define VARIABLE_SIZE 32 /* bytes of the name of an option's variable, its NUL included */

static const struct option long_options[] = {
#define OPTION(key, name, has_arg, ...) [key] = {name, has_arg, NULL, LONG + key},
#include "cmd/options/options.def"
#undef OPTION
	/* Abbreviations that released versions accept, and that later options would make ambiguous. */
	[OPTION_COUNT] = {"b", optional_argument, NULL, LONG + BOOTSTRAP},
	{"l", required_argument, NULL, LONG + LONG_LINES},
	{"s", optional_argument, NULL, LONG + STALE_KEYS},
	{NULL, 0, NULL, 0},
};

/* Where struct config has the text of an option. The others are no texts there. */
#define PLACE(key, member) [key] = offsetof(struct config, member) + 1
static const size_t places[KEY_COUNT] = {
	PLACE(DATA, data),
	PLACE(NAME, name),
	PLACE(PEER, peer),
	PLACE(ADVERTISE, advertise),
	PLACE(JOIN, join),
	PLACE(TLS, tls),
	PLACE(TLS_MIN, tls_min),
	PLACE(GRPC, grpc),
	PLACE(HTTP, http),
	PLACE(HTTP_NAME, http_name),
	PLACE(JWT_KEYS, jwt_keys),
	PLACE(JWT_ISSUER, jwt_issuer),
	PLACE(JWT_AUDIENCE, jwt_audience),
	PLACE(TRACE, trace),
	PLACE(TRACE_SAMPLE, trace_sample),
	PLACE(OWNER, owner),
	PLACE(MODE, mode),
	PLACE(APPEND_TIMEOUT, append_timeout),
	PLACE(LONG_LINES, long_lines),
	PLACE(KAFKA, kafka),
	PLACE(KAFKA_ADVERTISE, kafka_advertise),
	PLACE(KAFKA_PARTITIONS, kafka_partitions),
	PLACE(KAFKA_RETENTION, kafka_retention),
	PLACE(PLAINTEXT_FROM, plaintext_from),
	PLACE(LEVEL, level),
	PLACE(MEMORY, memory),
	PLACE(SPOOL, spool),
	PLACE(SPOOL_SIZE, spool_size),
};

/* The texts that one source gives; NULL where it gives none. The last of MOUNT's is among the texts, too. */
struct source {
	const char *texts[KEY_COUNT];
	const char *mounts[CONFIG_MOUNTS_MAX];
	size_t mount_count;
};

static const char *const switch_words[] = {[CONFIG_UNSET] = NULL, [CONFIG_YES] = "yes", [CONFIG_NO] = "no"};

/* HOST:PORT or [V6]:PORT, as far as its form tells: names are looked up when it starts. */
static bool is_address(const char *text, size_t size)
{
	size_t port = size;
	while (port > 0 && text[port - 1] != ':')
		port--;
	const size_t digits = size - port;
	uint64_t number;
	if (port < 2 || digits > 5 || size >= CONFIG_ADDRESS_SIZE ||
	    !parse_decimal(text + port, digits, UINT16_MAX, &number))
		return false;
	const bool bracketed = text[0] == '[' && text[port - 2] == ']';
	return number > 0 && (bracketed || memchr(text, ':', port - 1) == NULL);
}

static int check_join(const char *text, const char *label, struct clog_error *err)
{
	unsigned count = 0;
	for (const char *at = text;; at++) {
		size_t size = strcspn(at, ",");
		const size_t prefix = strncmp(at, "dns:", 4) == 0 ? 4 : 0;
		if (!is_address(at + prefix, size - prefix))
			return clog_error_set(err, -EINVAL,
			                      "%s: invalid address '%.*s': expected HOST:PORT or dns:NAME:PORT", label,
			                      (int)size, at);
		if (++count > OPTIONS_JOIN_MAX)
			return clog_error_set(err, -EINVAL, "%s: too many addresses (at most %u)", label,
			                      OPTIONS_JOIN_MAX);
		at += size;
		if (*at == '\0')
			return 0;
	}
}

/* 0 for a text that is not a number from 1 to max. */
static unsigned number_of(const char *text, unsigned max)
{
	uint64_t number;
	return parse_decimal(text, strlen(text), max, &number) ? (unsigned)number : 0;
}

static int memory_of(const char *text, const char *label, size_t *size, struct clog_error *err)
{
	struct clog_error cause;
	uint64_t bytes = 0;
	const bool is_none = strcmp(text, "none") == 0;
	if (!is_none && service_parse_bytes(text, strlen(text), &bytes, &cause) != 0)
		return clog_error_set(err, -EINVAL, "%s must be a size or 'none': %s", label, cause.text);
	if (!is_none && bytes < CEILING_LIMIT_MIN)
		return clog_error_set(err, -EINVAL, "%s must be at least 64MiB or 'none', not '%s'", label, text);
	*size = bytes < SIZE_MAX / 2 ? (size_t)bytes : 0;
	return 0;
}

static int retention_of(const char *text, const char *label, struct service_retention *limits, struct clog_error *err)
{
	struct retention retention;
	struct clog_error flaw;
	if (retention_parse(&retention, text, &flaw) != 0)
		return clog_error_set(err, -EINVAL, "%s: %s", label, flaw.text);
	*limits = (struct service_retention){retention.bytes, retention.time_ns, service_cap_after(retention.cap, 0)};
	return 0;
}

/* Checks a value that was given under a label, such as "--name" or "CLOG_NAME". */
static int check(enum key key, const char *text, const char *label, struct clog_error *err)
{
	if (text[0] == '\0')
		return clog_error_set(err, -EINVAL, "%s must not be empty", label);
	if ((key == GUARD || key == ALLOW_OTHER || key == JWT_ANY_AUDIENCE || key == BOOTSTRAP || key == INOTIFY ||
	     key == STALE_KEYS || key == KAFKA_AUTO_CREATE) &&
	    config_switch_of(text) == CONFIG_UNSET)
		return clog_error_set(err, -EINVAL, "%s must be yes or no, not '%s'", label, text);
	if (key == TLS_MIN && strcmp(text, "1.2") != 0 && strcmp(text, "1.3") != 0)
		return clog_error_set(err, -EINVAL, "%s must be 1.2 or 1.3, not '%s'", label, text);
	if (key == NAME && !parse_is_name(text, strlen(text), CONFIG_NAME_SIZE))
		return clog_error_set(err, -EINVAL,
		                      "%s: invalid member name '%s': use at most %d letters, digits, '.', '_' or '-', "
		                      "and do not start with a dot",
		                      label, text, CONFIG_NAME_SIZE - 1);
	if ((key == PEER || key == ADVERTISE || key == GRPC || key == HTTP || key == KAFKA || key == KAFKA_ADVERTISE) &&
	    !is_address(text, strlen(text)))
		return clog_error_set(err, -EINVAL,
		                      "%s: invalid address '%s': expected HOST:PORT, such as 127.0.0.1:8080 (no "
		                      "scheme; ports 1 to 65535)",
		                      label, text);
	if (key == KAFKA_ADVERTISE && options_is_everywhere(text))
		return clog_error_set(err, -EINVAL,
		                      "%s: clients cannot connect to the wildcard address '%s'; specify a host name or "
		                      "a reachable address",
		                      label, text);
	const unsigned max = key == LEVEL ? SERVICE_LEVEL_MAX : KAFKA_PARTITIONS_MAX;
	if ((key == KAFKA_PARTITIONS || key == LEVEL) && number_of(text, max) == 0)
		return clog_error_set(err, -EINVAL, "%s must be a number from 1 to %u, not '%s'", label, max, text);
	if (key == KAFKA_RETENTION)
		return retention_of(text, label, &(struct service_retention){0}, err);
	if (key == HTTP_NAME && strpbrk(text, "/*@ ") != NULL)
		return clog_error_set(err, -EINVAL, "%s: invalid host name '%s': expected NAME[:PORT][,...]", label,
		                      text);
	if (key == JOIN)
		return check_join(text, label, err);
	if (key == PLAINTEXT_FROM)
		return acceptor_networks_parse(&(struct acceptor_networks){0}, text, label, err);
	uid_t uid;
	gid_t gid;
	mode_t mode;
	if (key == OWNER)
		return owner_parse(text, label, &uid, &gid, err);
	if (key == MODE)
		return owner_parse_mode(text, label, &mode, err);
	uint64_t timeout_ms;
	bool split;
	if (key == APPEND_TIMEOUT)
		return writing_parse_timeout(text, label, &timeout_ms, err);
	if (key == MEMORY)
		return memory_of(text, label, &(size_t){0}, err);
	if (key == SPOOL_SIZE)
		return writing_parse_spool_size(text, label, &(uint64_t){0}, err);
	if (key == LONG_LINES)
		return writing_parse_long_lines(text, label, &split, err);
	const size_t size = key == JWT_AUDIENCE || key == JWT_ISSUER ? CONFIG_AUDIENCE_SIZE : CONFIG_PATH_SIZE;
	if (strlen(text) >= size)
		return clog_error_set(err, -EINVAL, "%s is longer than %zu bytes", label, size - 1);
	return 0;
}

static int add_mount(struct source *source, const char *text, const char *label, struct clog_error *err)
{
	if (source->mount_count == CONFIG_MOUNTS_MAX)
		return clog_error_set(err, -EINVAL, "%s: too many folders (at most %d)", label, CONFIG_MOUNTS_MAX);
	source->mounts[source->mount_count++] = text;
	return 0;
}

static int refuse_argument(int found, const char *word, struct clog_error *err)
{
	char advice[GUESS_SIZE];
	if (optopt >= LONG && found == ':')
		return clog_error_set(err, -EINVAL, "--%s needs a value; see 'clogd --help'",
		                      long_options[optopt - LONG].name);
	if (optopt >= LONG)
		return clog_error_set(err, -EINVAL, "--%s takes no value", long_options[optopt - LONG].name);
	return clog_error_set(err, -EINVAL, "unknown option '%s'; %s", word,
	                      guess_option(word, "--", "see 'clogd --help' for all options", advice));
}

static int take_reload(struct options *options, const char *text, struct clog_error *err)
{
	char *end;
	const long pid = strtol(text, &end, 10);
	if (*end != '\0' || pid <= 0 || pid > INT_MAX)
		return clog_error_set(err, -EINVAL, "--reload: '%s' is not a process id; see 'pidof clogd'", text);
	options->action = OPTIONS_RELOAD;
	options->reload = (pid_t)pid;
	return 0;
}

static int take_arguments(struct source *source, struct options *options, int argc, char *argv[],
                          struct clog_error *err)
{
	enum options_action *const action = &options->action;
	*action = OPTIONS_RUN;
	opterr = 0;
	optind = 0; /* from the beginning, for a second call */
	for (int found, at = 1; (found = getopt_long(argc, argv, "+:", long_options, NULL)) != -1; at = optind) {
		if (found < LONG)
			return refuse_argument(found, argv[at], err);
		const int option = found - LONG;
		if (option == HELP || option == VERSION) {
			*action = option == HELP ? OPTIONS_HELP : OPTIONS_VERSION;
			return 0;
		}
		if (option == RELOAD)
			return take_reload(options, optarg, err);
		if (option == CHECK)
			*action = OPTIONS_CHECK;
		if (option == BACKGROUND)
			options->background = true;
		if (option >= KEY_COUNT)
			continue;
		source->texts[option] = optarg != NULL ? optarg : switch_words[CONFIG_YES];
		char label[32];
		snprintf(label, sizeof label, "--%s", long_options[option].name);
		int status = check((enum key)option, source->texts[option], label, err);
		if (status == 0 && option == MOUNT)
			status = add_mount(source, optarg, label, err);
		if (status < 0)
			return status;
	}
	if (optind < argc)
		return clog_error_set(err, -EINVAL, "unexpected argument '%s'; %s", argv[optind],
		                      guess_argument(argv[optind], argv[optind - 1]));
	return 0;
}

/* Gives the variable of an option: CLOG_TLS_MIN of tls-min. Returns variable. */
static const char *name_variable(enum key key, char variable[static VARIABLE_SIZE])
{
	snprintf(variable, VARIABLE_SIZE, "CLOG_%s", long_options[key].name);
	for (char *byte = variable; *byte != '\0'; byte++)
		*byte = (char)(*byte == '-' ? '_' : toupper((unsigned char)*byte));
	return variable;
}

const char *options_environment(const char *variable, void *arg)
{
	return getenv(variable);
}

static int take_environment(struct source *source, options_lookup_cb lookup, void *arg, struct clog_error *err)
{
	for (int key = 0; key < KEY_COUNT; key++) {
		char variable[VARIABLE_SIZE];
		const char *const text = lookup(name_variable((enum key)key, variable), arg);
		if (text == NULL || text[0] == '\0')
			continue;
		source->texts[key] = text;
		int status = check((enum key)key, text, variable, err);
		if (status == 0 && key == MOUNT)
			status = add_mount(source, text, variable, err);
		if (status < 0)
			return status;
	}
	return 0;
}

static int take_file(struct source *source, struct config *config, const char *path, struct clog_error *err)
{
	const int status = config_load(config, path, err);
	if (status < 0)
		return status;
	for (int key = 0; key < KEY_COUNT; key++) {
		const char *const text = (const char *)config + places[key] - 1;
		source->texts[key] = places[key] != 0 && text[0] != '\0' ? text : NULL;
	}
	for (; source->mount_count < config->mount_count; source->mount_count++)
		source->mounts[source->mount_count] = config->mount[source->mount_count];
	source->texts[JWT_ANY_AUDIENCE] = switch_words[config->jwt_any_audience];
	source->texts[BOOTSTRAP] = switch_words[config->bootstrap];
	source->texts[GUARD] = switch_words[config->guard];
	source->texts[INOTIFY] = switch_words[config->inotify];
	source->texts[STALE_KEYS] = switch_words[config->stale_keys];
	source->texts[KAFKA_AUTO_CREATE] = switch_words[config->kafka_auto_create];
	source->texts[ALLOW_OTHER] = switch_words[config->allow_other];
	/* clang-format off */
	static const enum key checked[] = {NAME, PEER, ADVERTISE, JOIN, TLS_MIN, GRPC, HTTP, HTTP_NAME, OWNER, MODE,
		APPEND_TIMEOUT, LONG_LINES, KAFKA, KAFKA_ADVERTISE, KAFKA_PARTITIONS, KAFKA_RETENTION, PLAINTEXT_FROM,
		LEVEL, MEMORY, SPOOL_SIZE};
	/* clang-format on */
	for (size_t i = 0; i < sizeof checked / sizeof checked[0]; i++) {
		char label[CLOG_ERROR_TEXT_SIZE];
		if (source->texts[checked[i]] == NULL)
			continue;
		snprintf(label, sizeof label, "%s: %s", path, long_options[checked[i]].name);
		const int wrong = check(checked[i], source->texts[checked[i]], label, err);
		if (wrong < 0)
			return wrong;
	}
	return 0;
}

/* Takes what counts of the sources, the last of which is the weakest. */
static void merge(struct options *options, const struct source *sources, size_t count, const char *texts[KEY_COUNT])
{
	for (size_t source = count; source-- > 0;) {
		for (int key = 0; key < KEY_COUNT; key++)
			if (sources[source].texts[key] != NULL)
				texts[key] = sources[source].texts[key];
		if (sources[source].mount_count == 0)
			continue;
		memcpy(options->mounts, sources[source].mounts, sizeof options->mounts);
		options->mount_count = sources[source].mount_count;
	}
}

/* Whose the files are, and who may what: the texts were found right when they were taken. */
static int take_owner(struct options *options, const char *owner, const char *mode, struct clog_error *err)
{
	options->owner = owner;
	options->uid = geteuid();
	options->gid = getegid();
	int status = owner_parse_mode(mode, "--mode", &options->mode, err);
	if (status == 0 && owner != NULL)
		status = owner_parse(owner, "--owner", &options->uid, &options->gid, err);
	if (status == 0 && options->uid != geteuid() && !options->allow_other)
		return clog_error_set(
			err, -EINVAL,
			"--owner %s needs --allow-other: without it, only the user running clogd can access the mount",
			owner);
	return status;
}

static void fill(struct options *options, const char *const texts[KEY_COUNT])
{
	options->data = texts[DATA];
	options->name = texts[NAME];
	options->peer = texts[PEER];
	options->advertise = texts[ADVERTISE];
	options->join = texts[JOIN];
	options->http = texts[HTTP];
	options->tls = texts[TLS];
	options->tls_1_2 = strcmp(texts[TLS_MIN], "1.2") == 0;
	options->grpc = texts[GRPC];
	options->kafka = texts[KAFKA];
	options->kafka_advertise = texts[KAFKA_ADVERTISE];
	options->kafka_partitions = number_of(texts[KAFKA_PARTITIONS], KAFKA_PARTITIONS_MAX);
	options->level = texts[LEVEL] != NULL ? number_of(texts[LEVEL], SERVICE_LEVEL_MAX) : SERVICE_LEVEL_MAX;
	if (texts[KAFKA_RETENTION] != NULL)
		retention_of(texts[KAFKA_RETENTION], "", &options->kafka_retention, NULL);
	options->without_auto_create = config_switch_of(texts[KAFKA_AUTO_CREATE]) == CONFIG_NO;
	options->http_name = texts[HTTP_NAME];
	options->jwt_keys = texts[JWT_KEYS];
	options->jwt_issuer = texts[JWT_ISSUER];
	options->jwt_audience = texts[JWT_AUDIENCE];
	options->jwt_any_audience = config_switch_of(texts[JWT_ANY_AUDIENCE]) == CONFIG_YES;
	options->trace = texts[TRACE];
	options->trace_sample = texts[TRACE_SAMPLE];
	options->bootstrap = config_switch_of(texts[BOOTSTRAP]) == CONFIG_YES;
	options->guard = config_switch_of(texts[GUARD]) == CONFIG_YES;
	options->without_inotify = texts[INOTIFY] != NULL && config_switch_of(texts[INOTIFY]) == CONFIG_NO;
	options->stale_keys = texts[STALE_KEYS] != NULL && config_switch_of(texts[STALE_KEYS]) == CONFIG_YES;
	options->allow_other = config_switch_of(texts[ALLOW_OTHER]) == CONFIG_YES;
	/* These were checked when they were taken. */
	options->plaintext_from = texts[PLAINTEXT_FROM];
	if (texts[PLAINTEXT_FROM] != NULL)
		acceptor_networks_parse(&options->plaintext, texts[PLAINTEXT_FROM], "", NULL);
	options->append_timeout = texts[APPEND_TIMEOUT];
	if (texts[APPEND_TIMEOUT] != NULL)
		writing_parse_timeout(texts[APPEND_TIMEOUT], "", &options->append_timeout_ms, NULL);
	options->memory = texts[MEMORY];
	if (texts[MEMORY] != NULL)
		memory_of(texts[MEMORY], "", &options->memory_size, NULL);
	options->spool = texts[SPOOL];
	options->spool_size_text = texts[SPOOL_SIZE];
	if (texts[SPOOL_SIZE] != NULL)
		writing_parse_spool_size(texts[SPOOL_SIZE], "", &options->spool_size, NULL);
	if (texts[LONG_LINES] != NULL)
		writing_parse_long_lines(texts[LONG_LINES], "", &options->split_long_lines, NULL);
}

int options_read(struct options *options, int argc, char *argv[], options_lookup_cb lookup, void *arg,
                 struct clog_error *err)
{
	*options = (struct options){0};
	enum { ARGUMENTS, ENVIRONMENT, CONFIG_FILE, SOURCE_COUNT }; /* falling precedence */
	struct source sources[SOURCE_COUNT] = {0};
	int status = take_arguments(&sources[ARGUMENTS], options, argc, argv, err);
	if (status < 0 || (options->action != OPTIONS_RUN && options->action != OPTIONS_CHECK))
		return status;
	status = take_environment(&sources[ENVIRONMENT], lookup, arg, err);
	if (status < 0)
		return status;
	options->config = sources[ARGUMENTS].texts[CONFIG];
	if (options->config == NULL)
		options->config = sources[ENVIRONMENT].texts[CONFIG];
	if (options->config != NULL)
		status = take_file(&sources[CONFIG_FILE], &options->file, options->config, err);
	if (status < 0)
		return status;

	const char *texts[KEY_COUNT] = {[JWT_ANY_AUDIENCE] = "no",
	                                [BOOTSTRAP] = "no",
	                                [GUARD] = "yes",
	                                [ALLOW_OTHER] = "no",
	                                [MODE] = "644",
	                                [TLS_MIN] = "1.3",
	                                [KAFKA_PARTITIONS] = "1",
	                                [KAFKA_AUTO_CREATE] = "yes"};
	merge(options, sources, SOURCE_COUNT, texts);
	fill(options, texts);
	if (options->data == NULL)
		return clog_error_set(err, -EINVAL,
		                      "no data folder: pass --data DIR, or --config FILE with a line 'data: DIR'");
	if (options->peer == NULL && (options->join != NULL || options->advertise != NULL))
		return clog_error_set(
			err, -EINVAL,
			"--%s needs --peer HOST:PORT, the address on which this member listens for the others",
			options->join != NULL ? "join" : "advertise");
	if (options->bootstrap && (options->join == NULL || strstr(options->join, "dns:") != NULL))
		return clog_error_set(
			err, -EINVAL,
			"--bootstrap needs --join with the HOST:PORT of every initial member, including this member");
	if (options->jwt_keys == NULL && (options->jwt_audience != NULL || options->jwt_issuer != NULL))
		return clog_error_set(err, -EINVAL, "--jwt-%s needs --jwt-keys DIR",
		                      options->jwt_audience != NULL ? "audience" : "issuer");
	if (options->http_name != NULL && options->http == NULL)
		return clog_error_set(err, -EINVAL, "--http-name needs --http HOST:PORT");
	if (options->kafka_advertise != NULL && options->kafka == NULL)
		return clog_error_set(err, -EINVAL, "--kafka-advertise needs --kafka HOST:PORT");
	return take_owner(options, texts[OWNER], texts[MODE], err);
}

int options_host_name(const char *host, char name[static CONFIG_NAME_SIZE], struct clog_error *err)
{
	const size_t size = strcspn(host, ".");
	if (size < CONFIG_NAME_SIZE) {
		memcpy(name, host, size);
		name[size] = '\0';
		if (parse_is_name(name, strlen(name), CONFIG_NAME_SIZE))
			return 0;
	}
	return clog_error_set(err, -EINVAL, "the host name '%s' is not a valid member name; choose one with --name",
	                      host);
}
