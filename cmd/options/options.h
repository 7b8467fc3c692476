/* options: what clogd is told, by its command line, its environment and its configuration file. */
#ifndef CLOG_CMD_OPTIONS_OPTIONS_H
#define CLOG_CMD_OPTIONS_OPTIONS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "cmd/options/config.h"
#include "net/acceptor/acceptor.h"
#include "service/service.h"

struct clog_error;

#define OPTIONS_JOIN_MAX 16u /* addresses to join at */

enum { EXIT_OPTIONS = 2 }; /* besides EXIT_SUCCESS and EXIT_FAILURE */

enum options_action { OPTIONS_RUN, OPTIONS_CHECK, OPTIONS_HELP, OPTIONS_VERSION, OPTIONS_RELOAD };

/* The strings point into the command line, the environment, or file; so it is not copied. */
struct options {
	enum options_action action; /* HELP, VERSION: nothing else is set */
	pid_t reload;               /* RELOAD: the process, and nothing else */
	const char *data;
	const char *mounts[CONFIG_MOUNTS_MAX];
	size_t mount_count;
	const char *name;         /* NULL: not told */
	const char *peer;         /* NULL: none */
	const char *advertise;    /* NULL: not told */
	const char *join;         /* addresses with commas between them; NULL: none */
	bool bootstrap;           /* join has all first members */
	unsigned level;           /* of a cluster that starts for the first time */
	bool background;
	const char *http;         /* NULL: none */
	const char *tls;          /* a folder; NULL: none */
	bool tls_1_2;             /* clients may speak TLS 1.2, too */
	const char *plaintext_from; /* NULL: not told, and the next is empty */
	struct acceptor_networks plaintext;
	const char *grpc;         /* NULL: none */
	const char *kafka;        /* NULL: none */
	const char *kafka_advertise; /* NULL: not told */
	unsigned kafka_partitions;   /* of a new topic */
	struct service_retention kafka_retention; /* likewise */
	bool without_auto_create;    /* of topics */
	const char *http_name;    /* names with commas between them; NULL: none */
	const char *jwt_keys;     /* a folder; NULL: none */
	const char *jwt_issuer;   /* NULL: any */
	const char *jwt_audience; /* NULL: the cluster's name */
	bool jwt_any_audience;    /* they need not name one */
	const char *trace;        /* URL of an OpenTelemetry collector; NULL: not told */
	const char *trace_sample; /* the share of traces that it gets; NULL: not told */
	const char *config;       /* the file's path; NULL: none */
	bool guard;
	bool allow_other;
	const char *owner; /* NULL: not told, and the next two are the process's own */
	uid_t uid;
	gid_t gid;
	mode_t mode;
	const char *append_timeout; /* NULL: not told, and the next is 0 */
	uint64_t append_timeout_ms;
	const char *memory; /* NULL: not told */
	size_t memory_size; /* its bytes; 0: no limit */
	const char *spool;           /* a folder; NULL: none */
	const char *spool_size_text; /* NULL: not told, and the next is 0 */
	uint64_t spool_size;
	bool split_long_lines;
	bool without_inotify;
	bool stale_keys;
	struct config file;
};

/* Gives the value of a variable of the environment, or NULL. */
typedef const char *(*options_lookup_cb)(const char *variable, void *arg);
/* The one for this process's environment. */
const char *options_environment(const char *variable, void *arg);

/* Merges, for each option, in falling precedence: the command line, the environment, the configuration file, the
 * default. An empty variable is as good as none. The mounts of one source are not added to another's. Returns -EINVAL with a sentence that names what is wrong and where it
 * was said, or config_load's errors. Uses getopt_long, so one thread at a time. */
int options_read(struct options *options, int argc, char *argv[], options_lookup_cb lookup, void *arg,
                 struct clog_error *err);

/* Gives the name that a member takes from its host's: the first label. -EINVAL, with a sentence, when that is no name
 * for a member. */
int options_host_name(const char *host, char name[static CONFIG_NAME_SIZE], struct clog_error *err);

#define OPTIONS_CLIENTS_SIZE (CONFIG_ADDRESS_SIZE + 8) /* bytes of an address that clients are told, its NUL included */

/* Gives the address to advertise to clients when `listen` is a wildcard: the host by which the
 * other members reach this one; known is that of a member that is not told one anew, or empty. NULL: it listens at one, or
 * there is no other. */
const char *options_clients_address(const struct options *options, const char *listen, const char *known,
                                    char text[static OPTIONS_CLIENTS_SIZE]);

/* Gives the address that Kafka's clients are told: --kafka-advertise, or as above; and where there is no other member, this
 * machine's name. NULL: the one where it listens. */
const char *options_kafka_address(const struct options *options, const char *known,
                                  char text[static OPTIONS_CLIENTS_SIZE]);

/* Whether every member can be reached at any address of this machine, as far as a listener at `listen` can tell: it is a
 * wildcard, and the member has no TLS or no peers. known is as above. */
bool options_any_host(const struct options *options, const char *listen, const char *known);

/* Gives the options as lines of a configuration file that says the same, which the caller frees; NULL without memory.
 * Bytes of a path that are not UTF-8 are kept, although YAML has no place for them. */
char *options_render(const struct options *options);
/* The same for a bug report: without the URL of `trace`, which may have a password or a key. */
char *options_render_public(const struct options *options);

/* What --help prints. */
extern const char options_help[];
/* Whether HOST:PORT stands for all addresses of the machine. */
bool options_is_everywhere(const char *address);

#endif
