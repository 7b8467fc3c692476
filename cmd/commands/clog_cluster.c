/* clog cluster init: writes a folder for each initial member of a cluster, one for the certificate authority (CA) and
 * one for an administrator. */
#include "cmd/tool/clog.h"

#include "base/channel/channel.h"
#include "base/error/error.h"
#include "base/tls/tls.h"
#include "cmd/commands/client_files.h"
#include "cmd/options/options.h"
#include "cmd/tool/numbers.h"
#include "cmd/tool/output.h"
#include "cmd/tool/syntax.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define AUTHORITY "ca"
#define ADMIN "admin"
#define PEER_PORT "7400"
/* Distances of a member's other ports from its peer port. They give the defaults 8400, 8443 and 9092. */
#define GRPC_ABOVE 1000u
#define HTTP_ABOVE 1043u
#define KAFKA_ABOVE 1692u
#define PORT_MIN 1024u /* the lowest unprivileged port */

enum port { PEER, GRPC, HTTP, KAFKA, PORT_COUNT };

struct member {
	char name[TLS_NAME_SIZE];
	char host[CHANNEL_HOST_SIZE];
	char place[CHANNEL_HOST_SIZE + 2]; /* the host as written in HOST:PORT, so IPv6 has brackets */
	unsigned ports[PORT_COUNT];        /* 0: not chosen yet */
};

struct plan {
	const char *cluster;
	bool portable;
	bool dashboard;
	bool kafka;
	uint64_t level; /* the format level from --level; 0 if not given */
	struct member members[OPTIONS_JOIN_MAX];
	size_t count;
};

/* ---- The command line ---- */

/* Reads [NAME=]HOST[:PORT]. */
static int parse_member(struct member *member, const char *word, struct clog_error *err)
{
	char address[2 * CONFIG_ADDRESS_SIZE], port[CHANNEL_PORT_SIZE];
	const char *const equals = strchr(word, '='), *const place = equals != NULL ? equals + 1 : word;
	const char *const colon = strrchr(place, ':');
	snprintf(address, sizeof address, colon == NULL || strchr(colon, ']') != NULL ? "%s:" PEER_PORT : "%s", place);
	if (channel_split(address, member->host, port, err) != 0) {
		clog_error_advise(err, err->code,
		                  strchr(word, ',') != NULL ? "separate the members with spaces" : NULL);
		return CLOG_USAGE;
	}
	const unsigned number = (unsigned)strtoul(port, NULL, 10);
	if (number == 0 || number > UINT16_MAX - GRPC_ABOVE)
		return clog_refuse(err, "invalid port in '%s': expected 1 to %u (gRPC uses this port plus %u)", word,
		                   UINT16_MAX - GRPC_ABOVE, GRPC_ABOVE);
	if (member->host[strspn(member->host, "0.:")] == '\0')
		return clog_refuse(err, "invalid address '%s': the other members cannot connect to a wildcard address",
		                   word);
	const int size = (int)(strrchr(address, ':') - address);
	snprintf(member->place, sizeof member->place, "%.*s", size, address);
	member->ports[PEER] = number;
	member->ports[GRPC] = number + GRPC_ABOVE;
	if (equals == NULL && (place[0] == '[' || member->host[strspn(member->host, "0123456789.")] == '\0'))
		return clog_refuse(err, "the IP address '%s' needs a member name, as in n1=%s", word, word);
	const size_t length = strcspn(word, equals != NULL ? "=" : ".:");
	snprintf(member->name, sizeof member->name, "%.*s", (int)length, word);
	if (length >= sizeof member->name || !tls_name_ok(member->name))
		return clog_refuse(err,
		                   "invalid member name in '%s': expected 1 to %d characters (letters, digits, '.', "
		                   "'_' or '-'), not starting with a dot",
		                   word, TLS_NAME_SIZE - 1);
	if (strcmp(member->name, AUTHORITY) == 0 || strcmp(member->name, ADMIN) == 0)
		return clog_correct(err, "the name '%s' is reserved; choose a different member name with NAME=%s",
		                    member->name, place);
	return CLOG_OK;
}

static int add_member(struct plan *plan, const char *word, struct clog_error *err)
{
	if (plan->count == OPTIONS_JOIN_MAX)
		return clog_refuse(err, "too many members (at most %u)", OPTIONS_JOIN_MAX);
	struct member *const member = &plan->members[plan->count++];
	const int status = parse_member(member, word, err);
	for (const struct member *other = plan->members; status == CLOG_OK && other < member; other++) {
		if (strcmp(other->name, member->name) == 0)
			return clog_correct(err, "two members are named '%s'; give them different names with NAME=HOST",
			                    member->name);
		if (strcmp(other->place, member->place) == 0 &&
		    (other->ports[PEER] == member->ports[PEER] || other->ports[PEER] == member->ports[GRPC] ||
		     other->ports[GRPC] == member->ports[PEER]))
			return clog_refuse(err, "the members '%s' and '%s' would listen on the same address",
			                   other->name, member->name);
	}
	return status;
}

/* Whether a port may be in use on the member's host. Only members with equal peer ports surely have different hosts. */
static bool is_taken(const struct plan *plan, const struct member *member, unsigned number)
{
	for (const struct member *other = plan->members; other < plan->members + plan->count; other++)
		for (enum port port = PEER; port < PORT_COUNT; port++)
			if (other->ports[port] == number &&
			    (other == member || other->ports[PEER] != member->ports[PEER]))
				return true;
	return false;
}

/* Assigns each member the first free port at or after its peer port plus `above`. */
static void choose_ports(struct plan *plan, enum port port, unsigned above)
{
	for (struct member *member = plan->members; member < plan->members + plan->count; member++) {
		unsigned number = member->ports[PEER] + above;
		while (number > UINT16_MAX || is_taken(plan, member, number))
			number = number > UINT16_MAX ? number - UINT16_MAX + PORT_MIN : number + 1;
		member->ports[port] = number;
	}
}

static int take_words(struct plan *plan, int argc, char *argv[], struct clog_error *err)
{
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_CLUSTER, argc, argv)) != -1;) {
		if (found == OPTION_CLUSTER_NAME)
			plan->cluster = optarg;
		else if (found == OPTION_CLUSTER_PORTABLE)
			plan->portable = true;
		else if (found == OPTION_CLUSTER_KAFKA)
			plan->kafka = true;
		else if (found == OPTION_CLUSTER_NO_DASHBOARD)
			plan->dashboard = false;
		else if (found != OPTION_CLUSTER_LEVEL)
			return clog_refuse_option(found, argv, err);
		else if (!numbers_read(optarg, SERVICE_LEVEL_MAX, &plan->level) || plan->level == 0)
			return clog_refuse(err, "invalid format level '%s': expected 1 to %u", optarg,
			                   SERVICE_LEVEL_MAX);
	}
	if (argc - optind < 2 || strcmp(argv[optind], "init") != 0)
		return clog_refuse_as(
			err, REFUSAL_USAGE_OF_VERBS,
			"expected 'init HOST...' (such as 'clog cluster init n1 n2 n3') or 'raise [LEVEL]'");
	int status = CLOG_OK;
	for (int i = optind + 1; i < argc && status == CLOG_OK; i++)
		status = add_member(plan, argv[i], err);
	return status;
}

/* ---- The folders ---- */

/* Writes HOST:PORT of each member, with commas between. Returns text. */
static const char *list_addresses(const struct plan *plan, enum port port, char text[static CLIENT_FILES_BROKERS_SIZE])
{
	static_assert(OPTIONS_JOIN_MAX * (sizeof plan->members->place + sizeof ":65535") <= CLIENT_FILES_BROKERS_SIZE,
	              "all addresses fit");
	size_t size = 0;
	for (const struct member *member = plan->members; member < plan->members + plan->count; member++)
		size += (size_t)snprintf(text + size, CLIENT_FILES_BROKERS_SIZE - size, "%s%s:%u", size > 0 ? "," : "",
		                         member->place, member->ports[port]);
	return text;
}

static void print_address(FILE *file, const char *key, const struct member *member, enum port port)
{
	fprintf(file, "%s: \"%s:%u\"\n", key, member->place, member->ports[port]);
}

static void print_member(FILE *file, const struct plan *plan, const struct member *member)
{
	const char *const name = member->name;
	char addresses[CLIENT_FILES_BROKERS_SIZE];
	fprintf(file, "# Configuration of member %s in cluster %s. Each key is an option of clogd(8).\n", name,
	        plan->cluster);
	if (plan->portable)
		fprintf(file, "data: %s/data\nmount: %s/mnt\nspool: %s/spool\ntls: \"%s\"\n", name, name, name, name);
	else
		fputs("data: /var/lib/clog\nmount: /mnt/clog\nspool: " CONFIG_MEMBER_SPOOL "\n"
		      "allow-other: yes\nmode: 660\ntls: /etc/clog\n",
		      file);
	print_address(file, "peer", member, PEER);
	print_address(file, "grpc", member, GRPC);
	print_address(file, plan->dashboard ? "http" : "#http", member, HTTP);
	print_address(file, plan->kafka ? "kafka" : "#kafka", member, KAFKA);
	fputs("\n# The initial members; keep this list the same on each. They create the cluster once all of them are "
	      "running.\nbootstrap: yes\n",
	      file);
	fprintf(file, "join: \"%s\"\n", list_addresses(plan, PEER, addresses));
	if (plan->level != 0)
		fprintf(file, "level: %u\n", (unsigned)plan->level);
}

/* Writes a member's folder with its certificate and configuration, or the administrator's if `member` is NULL. */
static int write_folder(const struct plan *plan, const struct member *member, struct clog_error *err)
{
	char path[2 * TLS_NAME_SIZE];
	const char *const host = member != NULL ? member->host : NULL;
	const struct tls_issue issue = {.kind = member != NULL ? TLS_MEMBER : TLS_CLIENT,
	                                .name = member != NULL ? member->name : ADMIN,
	                                .hosts = &host,
	                                .host_count = member != NULL,
	                                .days = TLS_LEAF_DAYS};
	const int rc = tls_issue(AUTHORITY, &issue, issue.name, err);
	if (rc != 0 || member == NULL)
		return rc;
	snprintf(path, sizeof path, "%s/clogd.yaml", issue.name);
	FILE *const file = fopen(path, "wxe");
	if (file == NULL)
		return clog_error_path(err, -errno, "%s", path);
	print_member(file, plan, member);
	const int error = fflush(file) != 0 || fsync(fileno(file)) != 0 ? errno : 0;
	fclose(file);
	return error == 0 ? 0 : clog_error_path(err, -error, "%s", path);
}

static int check_absent(const char *folder, struct clog_error *err)
{
	struct stat found;
	if (lstat(folder, &found) != 0)
		return 0;
	return clog_error_set(err, -EEXIST,
	                      "./%s already exists and will not be overwritten; run this command in an empty folder",
	                      folder);
}

static int write_for_clients(const struct plan *plan, struct clog_error *err)
{
	char addresses[CLIENT_FILES_BROKERS_SIZE];
	int rc = client_files_remember(AUTHORITY, CLIENT_FILES_SERVERS, list_addresses(plan, GRPC, addresses), err);
	if (rc == 0 && plan->kafka)
		rc = client_files_remember(AUTHORITY, CLIENT_FILES_BROKERS, list_addresses(plan, KAFKA, addresses),
		                           err);
	if (rc == 0)
		rc = client_files_configure(ADMIN, AUTHORITY, err);
	return rc == 0 ? client_files_write(ADMIN, AUTHORITY, err) : rc;
}

static int write_all(const struct plan *plan, struct clog_error *err)
{
	int rc = check_absent(AUTHORITY, err);
	if (rc == 0)
		rc = check_absent(ADMIN, err);
	for (size_t i = 0; i < plan->count && rc == 0; i++)
		rc = check_absent(plan->members[i].name, err);
	umask(022); /* clogd's user must be able to read the files; folders and keys get their own modes */
	if (rc == 0)
		rc = tls_authority_create(AUTHORITY, plan->cluster, TLS_ROOT_DAYS, err);
	for (size_t i = 0; i < plan->count && rc == 0; i++)
		rc = write_folder(plan, &plan->members[i], err);
	if (rc == 0)
		rc = write_folder(plan, NULL, err);
	return rc == 0 ? write_for_clients(plan, err) : rc;
}

/* Prints each dashboard's URL and fingerprint. Browsers do not trust the new CA, so users must compare by hand. */
static int print_dashboards(const struct plan *plan, struct clog_error *err)
{
	int status = output_print(err, "Each member has a dashboard. Your browser will warn about the certificate; "
	                               "continue if its SHA-256 fingerprint matches:\n");
	for (size_t i = 0; i < plan->count && status == CLOG_OK; i++) {
		const struct member *const member = &plan->members[i];
		char fingerprint[TLS_FINGERPRINT_SIZE];
		struct tls_context *tls;
		if (tls_context_load(&tls, member->name, err) != 0)
			return CLOG_FAILED;
		tls_context_fingerprint(tls, fingerprint);
		tls_context_unref(tls);
		status = output_print(err, "  https://%s:%u/ui  %s\n", member->place, member->ports[HTTP], fingerprint);
	}
	if (status != CLOG_OK)
		return status;
	return output_print(err,
	                    "To sign in, create a token: clog token create browser --grant observe,read --ttl 30d\n");
}

static int print_steps(const struct plan *plan, struct clog_error *err)
{
	int status = output_print(err, "%s (in any order):\n",
	                          plan->portable ? "Copy each member's folder to its machine and start clogd there"
	                                         : "Copy each member's files to its machine and start clogd there");
	for (size_t i = 0; i < plan->count && status == CLOG_OK; i++) {
		const struct member *const member = &plan->members[i];
		status = plan->portable ? output_print(err, "  clogd --config %s/clogd.yaml\n", member->name)
		                        : output_print(err,
		                                       "  scp %s/* %s:/etc/clog/ && ssh %s 'systemctl enable clogd; "
		                                       "systemctl restart clogd'\n",
		                                       member->name, member->place, member->host);
	}
	if (status == CLOG_OK && plan->dashboard)
		status = print_dashboards(plan, err);
	if (status == CLOG_OK && plan->kafka)
		status = output_print(err, "For Kafka clients, " ADMIN
		                           "/ contains librdkafka.json, java.properties and a kcat wrapper. Try: " ADMIN
		                           "/kcat.sh -L\n");
	if (status == CLOG_OK)
		status = output_print(err,
		                      "To use the cluster from another machine, copy " ADMIN
		                      "/ to ~/.config/clog there.\nKeep " AUTHORITY
		                      "/ safe: anyone who has it can access the cluster. You will need it to renew the "
		                      "certificates, which expire in %u days.\n",
		                      TLS_LEAF_DAYS);
	return status == CLOG_OK ? output_flush(err) : status;
}

int clog_cluster(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	if (argc > 1 && strcmp(argv[1], "raise") == 0)
		return clog_raise(target, argc - 1, argv + 1, err);
	if (argc > 1 && strcmp(argv[1], "override") == 0)
		return clog_override(target, argc - 1, argv + 1, err);
	/* A member without certificates also names its cluster "clog", so it can be one of the founders. */
	struct plan plan = {.cluster = "clog", .dashboard = true};
	const int status = take_words(&plan, argc, argv, err);
	if (status != CLOG_OK)
		return status;
	choose_ports(&plan, HTTP, HTTP_ABOVE);
	choose_ports(&plan, KAFKA, KAFKA_ABOVE);
	const int rc = write_all(&plan, err);
	return rc == 0 ? print_steps(&plan, err) : rc == -EINVAL ? CLOG_USAGE : CLOG_FAILED;
}
