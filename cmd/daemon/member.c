#include "cmd/daemon/member.h"

#include "base/error/advice.h"
#include "base/error/error.h"
#include "base/observe/observe.h"
#include "base/tls/tls.h"
#include "cluster/cluster.h"
#include "cmd/daemon/running.h"
#include "cmd/options/options.h"
#include "log/space.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* An action to run with the member's options: either opening the member, or only inspecting it. */
typedef int (*step_cb)(const struct cluster_options *options, void *arg, struct clog_error *err);

/* Runs the step. If neither the options nor the data folder name the member, runs it again with the host's name. */
static int run_named(struct cluster_options options, step_cb step, void *arg, struct clog_error *err)
{
	int status = step(&options, arg, err);
	if (status != -ENODATA)
		return status;
	char host_name[256] = "";
	char name[CONFIG_NAME_SIZE];
	gethostname(host_name, sizeof host_name - 1);
	status = options_host_name(host_name, name, err);
	if (status < 0)
		return status;
	options.name = name;
	return step(&options, arg, err);
}

/* Sets the names of the member and the cluster from the certificate, after checking that it is this member's. */
static int take_certificate(const struct tls_context *tls, const char *folder, struct cluster_options *options,
                            struct clog_error *err)
{
	const struct tls_identity *const identity = tls_context_identity(tls);
	if (identity->kind != TLS_MEMBER)
		return clog_error_set(err, -EACCES,
		                      "%s: this is a client certificate (for '%s'); clogd needs a member certificate "
		                      "(see 'clog cert member')",
		                      folder, identity->name);
	if (options->name != NULL && strcmp(options->name, identity->name) != 0)
		return clog_error_set(err, -EACCES,
		                      "%s: the certificate belongs to member '%s', but this member is named '%s'; pass "
		                      "its own folder to --tls, or correct --name",
		                      folder, identity->name, options->name);
	options->cluster = identity->cluster;
	options->name = identity->name;
	return 0;
}

/* The election timeout from a variable for tests, or 0 for the default unless it is between that and a minute. It is
 * not an option because leases are counted in election timeouts, so all members must use the same. */
static uint32_t election_ms_of_tests(void)
{
	const char *const text = getenv("CLOG_TEST_ELECTION_MS");
	const unsigned long election_ms = text != NULL ? strtoul(text, NULL, 10) : 0;
	return election_ms >= CLUSTER_ELECTION_MS && election_ms <= 60000 ? (uint32_t)election_ms : 0;
}

/* The segment size from a variable for tests, or 0 for the default unless it is smaller. A new member fills two
 * segments with zeros, and the tests start more than a thousand members. */
static uint32_t segment_size_of_tests(void)
{
	const char *const text = getenv("CLOG_TEST_SEGMENT_MIB");
	const unsigned long size_mib = text != NULL ? strtoul(text, NULL, 10) : 0;
	return size_mib < LOG_SEGMENT_SIZE_DEFAULT >> 20 ? (uint32_t)size_mib << 20 : 0;
}

uint32_t member_listen_ms_of_tests(void)
{
	const char *const text = getenv("CLOG_TEST_LISTEN_MS");
	const unsigned long listen_ms = text != NULL ? strtoul(text, NULL, 10) : 0;
	return listen_ms <= 60000 ? (uint32_t)listen_ms : 0;
}

static int run(const struct options *told, const struct tls_context *tls, step_cb step, void *arg,
               struct clog_error *err)
{
	const char *seeds[OPTIONS_JOIN_MAX];
	char *const list = strdup(told->join != NULL ? told->join : "");
	if (list == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	struct cluster_options options = {.data = told->data,
	                                  .name = told->name,
	                                  .election_ms = election_ms_of_tests(),
	                                  .segment_size = segment_size_of_tests(),
	                                  .address = told->advertise != NULL ? told->advertise : told->peer,
	                                  .seeds = seeds,
	                                  .level = told->level,
	                                  .ids = told->level == SERVICE_LEVEL_MAX,
	                                  .groups = told->kafka != NULL,
	                                  .bootstrap = told->bootstrap};
	for (char *rest = list, *seed; (seed = strsep(&rest, ",")) != NULL && told->join != NULL;)
		seeds[options.seed_count++] = seed;
	int status = tls == NULL ? 0 : take_certificate(tls, told->tls, &options, err);
	if (status == 0)
		status = run_named(options, step, arg, err);
	free(list);
	return status;
}

static int open_step(const struct cluster_options *options, void *host, struct clog_error *err)
{
	struct cluster *cluster;
	return cluster_open(&cluster, options, host, err);
}

static struct log_disk *choose_disk(const char *data)
{
	static struct log_cow_disk cow; /* static is safe: a process has only one member */
	char folder[PATH_MAX];
	struct log_disk *disk = log_disk_path(folder, data, "log", NULL) == 0 ? log_disk_for(folder, &cow)
	                                                                      : log_disk_posix();
	if (disk == &cow.calls && access(folder, F_OK) != 0)
		observe_event(OBSERVE_WARNING, "copy_on_write", OBSERVE_TEXT("data", data),
		              OBSERVE_TEXT("reason",
		                           "the data folder is on Btrfs, where a full disk can stop this member (if "
		                           "the folder has snapshots or metadata space runs out); prefer ext4 or XFS"));
	return disk;
}

static int refuse_second(const struct options *told, struct clog_error *err)
{
	char who[48] = "its process is not visible here";
	const pid_t holder = running_holder(told->data);
	if (holder != 0)
		snprintf(who, sizeof who, "process %d", (int)holder);
	return clog_error_set(
		err, -EBUSY,
		"%s: the data folder is in use by another clogd (%s); give a second member its own --data, or, to "
		"restart this one, stop it first with SIGTERM%s",
		told->data, who,
		told->mount_count > 0 && running_lost_mount(holder, told->mounts[0])
			? ". umount does not stop it while another mount namespace has a copy of its mount"
			: "");
}

int member_open(struct cluster **cluster, const struct options *told, const struct tls_context *tls,
                struct cluster_host *host, struct clog_error *err)
{
	host->disk = choose_disk(told->data);
	const int status = run(told, tls, open_step, host, err);
	*cluster = host->cluster;
	return status == -EBUSY ? refuse_second(told, err) : status;
}

/* ---- Checking ---- */

/* Checks access to the files that a start writes first, or that the data folder can be created. */
static int check_rights(const char *data, struct clog_error *err)
{
	static const char *const names[] = {"", "/lock", "/vote", "/log"};
	char path[PATH_MAX];
	struct stat attr;
	if (stat(data, &attr) == 0 && !S_ISDIR(attr.st_mode))
		return clog_error_set(err, -ENOTDIR, "%s: %s", data, strerror(ENOTDIR));
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
		snprintf(path, sizeof path, "%s%s", data, names[i]);
		if (eaccess(path, R_OK | W_OK) != 0 && (errno != ENOENT || lstat(path, &attr) == 0))
			return clog_error_set(err, -errno, "%s: %s", path, strerror(errno));
	}
	snprintf(path, sizeof path, "%s", data);
	if (eaccess(data, F_OK) != 0 && eaccess(dirname(path), W_OK | X_OK) != 0)
		return clog_error_set(err, -errno, "%s: cannot create the data folder: %s", data, strerror(errno));
	return 0;
}

struct inspection {
	struct cluster_network network;
	bool with_log;
	struct sockaddr_storage *listener;
};

static int inspect_step(const struct cluster_options *options, void *arg, struct clog_error *err)
{
	const struct inspection *const inspection = arg;
	return cluster_inspect(options, &inspection->network, log_disk_posix(), inspection->with_log,
	                       inspection->listener, err);
}

int member_check(const struct options *told, struct tls_context *tls, struct sockaddr_storage *listener,
                 struct clog_error *err)
{
	/* Only --check inspects the log: a real start reads it next anyway, and applies the same rules. */
	struct inspection inspection = {
		.network = {.listen = told->peer, .address = told->advertise, .tls_folder = told->tls, .tls = tls},
		.with_log = told->action == OPTIONS_CHECK,
		.listener = listener};
	const int status = clog_error_advise_folder(err, check_rights(told->data, err));
	return status == 0 ? run(told, tls, inspect_step, &inspection, err) : status;
}
