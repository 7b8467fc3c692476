/* The log as files on a machine that is no member: what clogd mounts (fs/), over the network.
 *
 * It is stopped, replaced and watched as clogd is (cmd/lifecycle/). */
#include "base/auth/auth.h"
#include "base/channel/channel.h"
#include "base/error/error.h"
#include "base/fileset/fileset.h"
#include "base/observe/observe.h"
#include "base/tls/tls.h"
#include "base/turn/turn.h"
#include "client/client.h"
#include "cmd/lifecycle/background.h"
#include "cmd/lifecycle/handover.h"
#include "cmd/lifecycle/notify.h"
#include "cmd/lifecycle/signals.h"
#include "cmd/mount/mount_metrics.h"
#include "cmd/mount/mount_options.h"
#include "cmd/mount/mount_wait.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/target.h"
#include "fs/fs.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOOK_MS 1000u
/* How long a mount with a spool waits for a server before it goes without: a new one, and one with open files. */
#define NEW_MOUNT_WAIT_MS 1000U
#define OLD_MOUNT_WAIT_MS 2000U

/* What follows the present mount. */
enum sequel {
	SEQUEL_NEW_MOUNT, /* the cluster was replaced: open files and the kernel's cache hold the old one's records */
	SEQUEL_NONE,
	SEQUEL_PROGRAM, /* the program at this one's path goes on with it */
	SEQUEL_RESTART, /* so does the process that systemd starts next */
};

struct mounted {
	struct remote remote;
	struct mount_options told;
	const char *tls_folder; /* empty: none */
	struct mount_metrics metrics;
	struct fs *fs;
	struct handover handover;
	_Atomic uint64_t
		*cluster; /* the id of the one that the mount shows, shared with the next process; 0: unknown */
	struct signals signals;
	struct notify notify;
	uv_timer_t timer; /* to look at the client */
	enum sequel sequel;
	bool served; /* since this process started */
	bool lost;   /* server_lost is the last event about servers */
	bool ending, unmounted;
};

static void end(struct mounted *mounted, enum sequel sequel)
{
	mounted->sequel = sequel;
	mounted->ending = true;
	handover_cancel(&mounted->handover);
	signals_close(&mounted->signals); /* further ones are for the next mount or program */
	uv_timer_stop(&mounted->timer);
	uv_stop(&mounted->remote.loop);
}

static void hand_over(void *arg)
{
	struct mounted *const mounted = arg;
	if (!mounted->ending && handover_drain(&mounted->handover, &mounted->fs, 1, hand_over, mounted))
		end(mounted, SEQUEL_PROGRAM);
}

static void take_signal(void *arg, int number)
{
	struct mounted *const mounted = arg;
	if (number == SIGUSR2)
		handover_check(&mounted->handover, &mounted->remote.loop, hand_over, mounted);
	else
		end(mounted, number == SIGTERM && handover_is_restart() ? SEQUEL_RESTART : SEQUEL_NONE);
}

static void take_end(void *arg)
{
	end(arg, SEQUEL_NONE);
}

static void take_unmounted(void *arg)
{
	struct mounted *const mounted = arg;
	mounted->unmounted = true;
}

static void take_left(void *arg, const struct fs_left *left)
{
	struct mounted *const mounted = arg;
	handover_add(&mounted->handover, left);
	mounted->unmounted = true;
}

/* Whether the client has reached another cluster than the one that the mount shows. Says so. */
static bool notice_replaced(struct mounted *mounted)
{
	struct service_state state;
	client_state(mounted->remote.clients[0], &state);
	if (*mounted->cluster == 0)
		*mounted->cluster = state.cluster;
	if (!remote_replaced(&mounted->remote) && (state.cluster == 0 || state.cluster == *mounted->cluster))
		return false;
	observe_event(OBSERVE_WARNING, "cluster_replaced", OBSERVE_TEXT("folder", mounted->told.fs.folder));
	*mounted->cluster = 0;
	return true;
}

/* reason: why no server answers; NULL: one does. */
static void report_servers(struct mounted *mounted, const char *reason)
{
	if (reason != NULL && !mounted->lost)
		observe_event(OBSERVE_WARNING, "server_lost", OBSERVE_TEXT("folder", mounted->told.fs.folder),
		              OBSERVE_TEXT("reason", reason));
	if (reason == NULL && mounted->lost)
		observe_event(OBSERVE_INFO, "server_found", OBSERVE_TEXT("folder", mounted->told.fs.folder));
	mounted->lost = reason != NULL;
}

/* The client takes renewed certificates by itself. */
static void report_credentials(struct client *client, const char *folder)
{
	const struct tls_expiry *const expiry = client_expiry(client);
	if (expiry != NULL)
		observe_certificate(expiry->file, expiry->begin_s, expiry->end_s);
	if (client_stale_reason(client) != NULL)
		observe_certificates_kept(folder, client_stale_reason(client), 0);
	else if (observe_certificates_refusal() != NULL)
		observe_certificates_loaded(folder);
	client_warn(client, expiry != NULL && observe_certificate_due() != NULL ? (uint64_t)expiry->end_s : 0,
	            observe_certificates_refusal());
}

static void look(uv_timer_t *timer)
{
	struct mounted *const mounted = timer->data;
	struct service_state state;
	report_credentials(mounted->remote.clients[0], mounted->tls_folder);
	if (notice_replaced(mounted)) {
		end(mounted, SEQUEL_NEW_MOUNT);
		return;
	}
	client_state(mounted->remote.clients[0], &state);
	report_servers(mounted, state.no_server);
	notify_health(&mounted->notify, &state);
	if (handover_is_due(&mounted->handover, &mounted->fs, 1))
		handover_check(&mounted->handover, timer->loop, hand_over, mounted);
}

static struct fs_left *left_of(struct mounted *mounted)
{
	return handover_at(&mounted->handover, mounted->told.fs.folder);
}

/* A new client knows no readers, and open files would take theirs for removed. This needs a leader, and waits for one. */
static void find_readers(struct mounted *mounted, const struct fs_left *left)
{
	uint32_t log = 0;
	for (uint64_t from = 0; !signals_stop_pending() && fs_left_reader_log(left, from, &log);) {
		struct service_command command = {.kind = SERVICE_FIND_READERS, .log = log};
		const int rc = remote_command(&mounted->remote, &command);
		if (rc != -EHOSTUNREACH && !service_unknown(rc))
			from = log + UINT64_C(1);
	}
}

static bool is_unreached(const struct mounted *mounted)
{
	struct service_state state;
	client_state(mounted->remote.clients[0], &state);
	return state.unreached;
}

/* Mounts, or goes on with the mount that the previous process has left, and tells those who wait for that. */
static int start(struct mounted *mounted, struct clog_error *err)
{
	struct remote *const remote = &mounted->remote;
	if (left_of(mounted) == NULL)
		*mounted->cluster = 0;
	else if (notice_replaced(mounted))
		handover_drop(&mounted->handover, 0);
	else
		find_readers(mounted, left_of(mounted));
	mounted->told.fs.left = left_of(mounted);
	int rc = signals_open(&mounted->signals, &remote->loop, take_signal, mounted, err);
	if (rc == 0)
		rc = mount_metrics_open(&mounted->metrics, &remote->loop, mounted->told.metrics, err);
	if (rc == 0)
		rc = fs_mount(&mounted->fs, &remote->loop, remote->service, &mounted->told.fs, take_end, mounted, err);
	if (rc != 0)
		return rc;
	mounted->told.fs.device = 0;
	if (*mounted->cluster == 0 && is_unreached(mounted)) /* it shows the logs of its spool */
		*mounted->cluster = fs_spool_cluster();
	if (mounted->told.fs.allow_other && auth_all_users_consume(&mounted->told.auth))
		observe_event(
			OBSERVE_WARNING, "queues_open",
			OBSERVE_TEXT("reason", AUTH_ALL_USERS_CONSUME "credentials that lack the right 'consume'"));
	const struct fs_left descriptors = fs_descriptors(mounted->fs);
	handover_store(0, &descriptors);
	handover_drop(&mounted->handover, 1);
	handover_store_applied(&mounted->handover);
	background_ready();
	if (!mounted->served)
		observe_start(); /* for whoever uses the mount must not wait for a reader of events */
	mounted->served = true;
	notify_ready(&mounted->notify, NULL);
	uv_timer_start(&mounted->timer, look, 0, LOOK_MS);
	return 0;
}

static void stop(struct mounted *mounted)
{
	const enum sequel sequel = mounted->sequel;
	notify_stopping(&mounted->notify, sequel == SEQUEL_PROGRAM || sequel == SEQUEL_NEW_MOUNT);
	if (sequel == SEQUEL_PROGRAM || sequel == SEQUEL_RESTART) {
		fs_leave(mounted->fs, take_left, mounted);
	} else {
		handover_forget(0);
		fs_unmount(mounted->fs, take_unmounted, mounted);
	}
	remote_wait(&mounted->remote, &mounted->unmounted);
}

/* Serves one mount to its end. */
static int run(struct mounted *mounted, struct clog_error *err)
{
	struct remote *const remote = &mounted->remote;
	mounted->ending = mounted->unmounted = false;
	notify_init(&mounted->notify, &remote->loop);
	uv_timer_init(&remote->loop, &mounted->timer);
	mounted->timer.data = mounted;
	errand_open(&remote->loop);
	turn_open(&remote->loop);
	const int rc = start(mounted, err);
	if (rc == 0) {
		remote_wait(remote, &mounted->ending);
		stop(mounted);
	}
	signals_close(&mounted->signals);
	mount_metrics_close(&mounted->metrics);
	errand_close();
	turn_close();
	notify_close(&mounted->notify);
	uv_close((uv_handle_t *)&mounted->timer, NULL);
	return rc == 0 ? CLOG_OK : CLOG_FAILED;
}

/* A spool lets a mount go without a server, unless a reader's files are open: those need find_readers. */
static uint32_t wait_ms(struct mounted *mounted)
{
	const struct fs_left *const left = left_of(mounted);
	if (mounted->told.fs.spool.folder == NULL || (left != NULL && fs_left_reader_log(left, 0, &(uint32_t){0})))
		return 0;
	return left != NULL ? OLD_MOUNT_WAIT_MS : NEW_MOUNT_WAIT_MS;
}

/* A mount that is left to this process outlasts an outage: its users wait with it for a server. */
static int connect_to(struct mounted *mounted, const struct target *target, struct clog_error *err)
{
	const bool waits = left_of(mounted) != NULL || (mounted->told.waits && !mounted->told.only_checks);
	for (const char *reason = target->servers;; reason = err->text) {
		if (waits)
			mount_wait_report(reason);
		*err = (struct clog_error){0};
		const int status = remote_open(&mounted->remote, target, 1, err);
		if (status == CLOG_OK || !waits || !remote_may_connect(&mounted->remote) || signals_stop_pending())
			return status;
		report_servers(mounted, err->text);
	}
}

/* Connects, and serves one mount to its end. A stop during the wait is no failure. */
static int connect_and_run(struct mounted *mounted, const struct target *whole, struct clog_error *err)
{
	struct target target = *whole;
	target.goes_without_ms = wait_ms(mounted);
	/* An unusable folder is reported now, and not when the servers are back. */
	if (mounted->told.waits && left_of(mounted) == NULL && mounted->told.fs.device == 0 &&
	    fs_check(mounted->told.fs.folder, false, err) != 0)
		return CLOG_FAILED;
	int status = connect_to(mounted, &target, err);
	if (status == CLOG_OK) {
		status = run(mounted, err);
		remote_close(&mounted->remote);
	} else if (signals_stop_pending()) {
		*err = (struct clog_error){0};
		mounted->sequel = left_of(mounted) != NULL && handover_is_restart() ? SEQUEL_RESTART : SEQUEL_NONE;
		status = CLOG_OK;
	}
	return status;
}

/* Serves until the process is to end, or to become the next program. */
static int serve(struct mounted *mounted, const struct target *target, char **arguments, struct clog_error *err)
{
	int status = CLOG_OK;
	signal(SIGHUP, SIG_IGN);
	handover_begin(&mounted->handover, arguments);
	handover_select(&mounted->handover, &mounted->told.fs.folder, 1);
	signals_hold(left_of(mounted) != NULL);
	if (left_of(mounted) != NULL)
		fs_left_requeue(left_of(mounted)); /* it may be long until a server answers */
	mounted->cluster = handover_applied(&mounted->handover);
	if (mounted->cluster == NULL) {
		clog_error_set(err, -errno, "cannot allocate shared memory: %s", strerror(errno));
		status = CLOG_FAILED;
	}
	while (status == CLOG_OK && mounted->sequel == SEQUEL_NEW_MOUNT)
		status = connect_and_run(mounted, target, err);
	observe_finish();
	if (status == CLOG_OK && mounted->sequel == SEQUEL_RESTART)
		return status;
	if (status == CLOG_OK && mounted->sequel == SEQUEL_PROGRAM) {
		handover_become(&mounted->handover, err);
		status = CLOG_FAILED;
	}
	handover_end(&mounted->handover);
	return status;
}

/* A mount of clog at the folder counts as the one to be replaced. */
static int check(struct mounted *mounted, const struct target *target, struct clog_error *err)
{
	const struct fs_options *const told = &mounted->told.fs;
	struct sockaddr_storage address;
	if (fs_check(told->folder, true, err) != 0 ||
	    (told->spool.folder != NULL && fs_check_spool(told->spool.folder, told->folder, true, err) != 0) ||
	    (mounted->told.metrics != NULL && channel_look_up(mounted->told.metrics, &address, err) != 0))
		return CLOG_FAILED;
	const int status = remote_open(&mounted->remote, target, 1, err);
	if (status != CLOG_OK)
		return status;
	remote_close(&mounted->remote);
	handover_tell_spool(told->spool.folder);
	return CLOG_OK;
}

int clog_mount(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	static struct mounted mounted;
	int status = mount_options_read(&mounted.told, argc, argv, err);
	if (status != CLOG_OK)
		return status;
	fileset_avoid(mounted.told.fs.folder);
	struct target whole = *target;
	char found[NEARBY_SERVERS_SIZE];
	/* The mount stays with the servers that it finds now, also in the next program. */
	if (target->search) {
		status = connect_to(&mounted, target, err);
		if (status != CLOG_OK)
			return status;
		whole.servers = memcpy(found, mounted.remote.found, sizeof found);
		whole.search = false;
		remote_close(&mounted.remote);
	}
	char *const config = mount_options_config(&mounted.told, &whole);
	char **const arguments = mount_options_arguments(&whole, argc, argv);
	mounted.told.fs.config = config;
	mounted.tls_folder = whole.tls_folder != NULL ? whole.tls_folder : "";
	whole.patient = true;
	whole.gives_up = signals_stop_pending;
	whole.all_logs = true;
	whole.pace = CLIENT_ADAPTIVE;
	if (config == NULL || arguments == NULL) {
		clog_error_set(err, -ENOMEM, "out of memory");
		status = CLOG_FAILED;
	} else {
		status = mounted.told.only_checks ? check(&mounted, &whole, err) : serve(&mounted, &whole, arguments, err);
	}
	free(arguments);
	free(config);
	return status;
}
