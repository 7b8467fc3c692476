/* clogd: a member of a log's cluster, which is also the log's mount: one process, one loop.
 *
 * Whatever ends it takes the same way, in the order of enum phase. All that may happen on the way (a signal, a callback
 * of a room) only notes the fact and wakes the loop; advance, which the loop then calls with no room's function on the
 * stack, looks at the facts and takes the next step. */
#include "base/auth/auth.h"
#include "base/channel/channel.h"
#include "base/errand/errand.h"
#include "base/error/error.h"
#include "base/observe/observe.h"
#include "base/tls/tls.h"
#include "base/trace/trace.h"
#include "base/turn/turn.h"
#include "cluster/cluster.h"
#include "cmd/daemon/access.h"
#include "cmd/daemon/check.h"
#include "cmd/daemon/disk.h"
#include "cmd/daemon/leave.h"
#include "cmd/daemon/member.h"
#include "cmd/daemon/memory.h"
#include "cmd/daemon/open_files.h"
#include "cmd/daemon/places.h"
#include "cmd/daemon/preflight.h"
#include "cmd/daemon/renew.h"
#include "cmd/daemon/report.h"
#include "cmd/daemon/running.h"
#include "cmd/daemon/tracing.h"
#include "cmd/lifecycle/background.h"
#include "cmd/lifecycle/notify.h"
#include "cmd/lifecycle/signals.h"
#include "cmd/options/init.h"
#include "cmd/options/options.h"
#include "cmd/options/process.h"
#include "net/http/http.h"
#include "net/kafka/kafka.h"
#include "net/rpc/rpc.h"
#include "service/service.h"

#include <assert.h>
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#define FILES_LOOK_MS 1000u

enum phase {
	PHASE_RUNNING,
	PHASE_UNMOUNTING, /* until the requests under way are answered, the mount is gone and the doors are shut */
	PHASE_DRAINING,   /* until the appends under way are answered and the log is at rest */
	PHASE_CLOSED,     /* the loop runs out of handles */
};

struct clogd {
	struct options options;
	struct auth_policy auth;
	struct access access;
	uv_loop_t loop;
	uv_async_t wake;
	uv_timer_t memory;
	uv_timer_t files; /* to look at them */
	struct notify notify;
	struct disk disk;
	struct signals signals;
	struct cluster_loop *host;
	struct renew renew;
	struct cluster *cluster;
	struct places places;
	struct rpc *rpc;
	struct http *http;   /* NULL: none */
	struct kafka *kafka; /* likewise */
	struct leave leave;
	enum phase phase;
	/* The facts. */
	bool started;      /* cluster_start returned 0 */
	bool up;           /* all that was asked for runs; without that there is one sentence, and no event */
	const char *cause; /* why to stop; NULL: it shall not */
	bool leaving;      /* the mounts are left to the next program */
	bool restarting;   /* by systemd, which keeps them */
	size_t doors;      /* to be shut: gRPC's, HTTP's and Kafka's; and one more while leadership is handed over */
	bool drained;      /* the cluster has stopped, or was never started */
	int status;        /* to exit with */
};

static void stop(struct clogd *clogd, const char *cause)
{
	if (clogd->cause == NULL)
		clogd->cause = cause;
	handover_cancel(&clogd->places.handover);
	uv_async_send(&clogd->wake);
}

/* Another program is to go on with the mounts. */
static void hand_over(void *arg)
{
	struct clogd *const clogd = arg;
	if (clogd->cause != NULL || !places_drain(&clogd->places, hand_over, clogd))
		return;
	clogd->leaving = true;
	signals_close(&clogd->signals); /* further ones are the next program's */
	stop(clogd, "SIGUSR2");
}

static void take_change_of_places(void *arg)
{
	struct clogd *const clogd = arg;
	uv_async_send(&clogd->wake);
}

static void take_signal(void *arg, int number)
{
	struct clogd *const clogd = arg;
	if (number == SIGUSR2) {
		if (clogd->cause == NULL && clogd->up)
			handover_check(&clogd->places.handover, &clogd->loop, hand_over, clogd);
		return;
	}
	const char *const name = number == SIGTERM ? "SIGTERM" : number == SIGINT ? "SIGINT" : "SIGHUP";
	if (number == SIGHUP && (clogd->options.tls != NULL || clogd->options.jwt_keys != NULL)) {
		if (!clogd->up)
			return;
		access_reload(&clogd->access);
		renew_look(&clogd->renew, true);
		return;
	}
	if (number == SIGTERM && clogd->cause == NULL && clogd->up)
		clogd->leaving = clogd->restarting = handover_is_restart();
	/* One asks for all there is to do. Who cannot wait has SIGKILL, which loses nothing that was acknowledged. */
	if (clogd->cause != NULL)
		observe_event(OBSERVE_INFO, "stopping_already", OBSERVE_TEXT("signal", name));
	stop(clogd, name);
}

static void take_failure(void *arg, int status, const char *sentence)
{
	struct clogd *const clogd = arg;
	observe_event(OBSERVE_ERROR, "failed", OBSERVE_TEXT("error", strerror(-status)),
	              OBSERVE_TEXT("reason", sentence));
	clogd->status = EXIT_FAILURE;
	stop(clogd, "failure");
}

static void take_end_of_door(void *arg)
{
	struct clogd *const clogd = arg;
	clogd->doors--;
	uv_async_send(&clogd->wake);
}

static void take_drained(void *arg)
{
	struct clogd *const clogd = arg;
	clogd->drained = true;
	uv_async_send(&clogd->wake);
}

static void begin_unmounting(struct clogd *clogd)
{
	clogd->phase = PHASE_UNMOUNTING;
	if (clogd->up)
		observe_event(OBSERVE_INFO, "stopping", OBSERVE_TEXT("cause", clogd->cause));
	notify_stopping(&clogd->notify, clogd->leaving && !clogd->restarting);
	places_end(&clogd->places, clogd->leaving);
	clogd->doors = (size_t)(clogd->rpc != NULL) + (size_t)(clogd->http != NULL) + (size_t)(clogd->kafka != NULL);
	if (clogd->started)
		clogd->doors += leave_start(&clogd->leave, &clogd->loop, clogd->cluster, take_end_of_door, clogd);
	if (clogd->rpc != NULL)
		rpc_stop(clogd->rpc, take_end_of_door, clogd);
	clogd->rpc = NULL;
	if (clogd->kafka != NULL)
		kafka_stop(clogd->kafka, take_end_of_door, clogd);
	clogd->kafka = NULL;
	if (clogd->http != NULL)
		http_stop(clogd->http, take_end_of_door, clogd);
}

static void begin_draining(struct clogd *clogd)
{
	clogd->phase = PHASE_DRAINING;
	if (clogd->http != NULL) {
		http_leave(clogd->http, &clogd->places.handover.leases);
		handover_save_leases(&clogd->places.handover);
	}
	if (clogd->started)
		cluster_stop(clogd->cluster, take_drained, clogd);
	else
		clogd->drained = true;
}

static void close_all(struct clogd *clogd)
{
	clogd->phase = PHASE_CLOSED;
	http_close(clogd->http);
	trace_stop();
	access_finish(&clogd->access);
	cluster_close(clogd->cluster);
	if (clogd->host != NULL)
		cluster_loop_destroy(clogd->host);
	renew_finish(&clogd->renew);
	errand_close();
	turn_close();
	signals_close(&clogd->signals);
	uv_close((uv_handle_t *)&clogd->memory, NULL);
	uv_close((uv_handle_t *)&clogd->files, NULL);
	notify_close(&clogd->notify);
	disk_unwatch(&clogd->disk);
	uv_close((uv_handle_t *)&clogd->wake, NULL);
}

static void advance(uv_async_t *wake)
{
	struct clogd *const clogd = wake->data;
	/* Whoever ends a mount from outside ends that one; with the last one the member stops. */
	if (clogd->phase == PHASE_RUNNING && places_look(&clogd->places) && clogd->cause == NULL)
		clogd->cause = "umount";
	if (clogd->phase == PHASE_RUNNING && clogd->cause != NULL)
		begin_unmounting(clogd);
	if (clogd->phase == PHASE_UNMOUNTING && clogd->places.mounted == 0 && clogd->doors == 0)
		begin_draining(clogd);
	if (clogd->phase == PHASE_DRAINING && clogd->drained)
		close_all(clogd);
}

/* Signals that come while it starts are kept by the loop and taken once it runs. */
static int open_loop(struct clogd *clogd, struct clog_error *err)
{
	int status = uv_loop_init(&clogd->loop);
	if (status < 0)
		return clog_error_set(err, status, "cannot create the event loop: %s", uv_strerror(status));
	status = uv_async_init(&clogd->loop, &clogd->wake, advance);
	if (status < 0) {
		uv_loop_close(&clogd->loop);
		return clog_error_set(err, status, "cannot set up the event loop: %s", uv_strerror(status));
	}
	clogd->wake.data = clogd;
	clogd->places.changed = take_change_of_places;
	clogd->places.arg = clogd;
	memory_watch(&clogd->loop, &clogd->memory, &clogd->options);
	uv_timer_init(&clogd->loop, &clogd->files);
	clogd->files.data = clogd;
	notify_init(&clogd->notify, &clogd->loop);
	errand_open(&clogd->loop);
	turn_open(&clogd->loop);
	return 0;
}

static struct acceptor_options accept_at(struct clogd *clogd, const char *listen, const char *address)
{
	const bool any_host = options_any_host(&clogd->options, listen, cluster_address(clogd->cluster));
	return (struct acceptor_options){.listen = listen,
	                                 .address = address,
	                                 .auth = &clogd->auth,
	                                 .service = cluster_service(clogd->cluster),
	                                 .tls = clogd->renew.tls,
	                                 .tls_now = renew_tls,
	                                 .tls_arg = &clogd->renew,
	                                 .tls_1_2 = clogd->options.tls_1_2,
	                                 .plaintext = clogd->options.plaintext,
	                                 .any_host = any_host};
}

static int serve_rpc(struct clogd *clogd, struct clog_error *err)
{
	char address[OPTIONS_CLIENTS_SIZE];
	const char *const listen = clogd->options.grpc;
	const char *told = options_clients_address(&clogd->options, listen, cluster_address(clogd->cluster), address);
	const struct rpc_options options = {accept_at(clogd, listen, told), cluster_service(clogd->cluster), fs_caveats,
	                                    report_write};
	report_init(&clogd->options);
	const int status = rpc_start(&clogd->rpc, &clogd->loop, &options, err);
	const int local = status == 0 ? rpc_listen_locally(clogd->rpc, clogd->options.name, clogd->options.data) : 0;
	if (local != 0)
		observe_event(OBSERVE_WARNING, "no_local_socket", OBSERVE_TEXT("error", strerror(-local)));
	if (status == 0 && listen != NULL)
		observe_event(OBSERVE_INFO, "serving", OBSERVE_TEXT("grpc", rpc_address(clogd->rpc)),
		              OBSERVE_TEXT("tls", clogd->renew.tls != NULL ? "yes" : "no"));
	return status;
}

static int serve_kafka(struct clogd *clogd, struct clog_error *err)
{
	const struct options *const told = &clogd->options;
	char address[OPTIONS_CLIENTS_SIZE];
	if (told->kafka == NULL)
		return 0;
	struct kafka_options options = {
		.acceptor = accept_at(clogd, told->kafka,
	                              options_kafka_address(told, cluster_address(clogd->cluster), address)),
		.service = cluster_service(clogd->cluster),
		.partitions = told->kafka_partitions,
		.auto_create = !told->without_auto_create,
		.retention = told->kafka_retention,
	};
	options.acceptor.any_host &= told->kafka_advertise == NULL;
	int status = cluster_loop_index_times(clogd->host, err);
	if (status == 0)
		status = kafka_start(&clogd->kafka, &clogd->loop, &options, err);
	if (status == 0)
		observe_event(OBSERVE_INFO, "kafka_listening", OBSERVE_TEXT("address", kafka_address(clogd->kafka)),
		              OBSERVE_TEXT("tls", clogd->renew.tls != NULL ? "yes" : "no"));
	return status;
}

/* A member that the others know listens where they do, also when it is not told to. */
static int connect_member(struct clogd *clogd, struct clog_error *err)
{
	const struct options *const told = &clogd->options;
	const struct cluster_network network = {
		.listen = told->peer != NULL ? told->peer : cluster_address(clogd->cluster),
		.address = told->advertise,
		.rpc_address = told->grpc != NULL ? rpc_address(clogd->rpc) : NULL,
		.kafka_address = clogd->kafka != NULL ? kafka_address(clogd->kafka) : NULL,
		.tls_folder = told->tls,
		.tls = clogd->renew.tls,
		.listen_ms = member_listen_ms_of_tests(),
	};
	return network.listen[0] == '\0' ? 0 : cluster_loop_connect(clogd->host, &network, err);
}

static int serve_http(struct clogd *clogd, struct clog_error *err)
{
	const struct http_options options = {.acceptor = accept_at(clogd, clogd->options.http, NULL),
	                                     .names = clogd->options.http_name,
	                                     .leases = &clogd->places.handover.leases,
	                                     .split_long_lines = clogd->options.split_long_lines,
	                                     .tls_folder = clogd->options.tls};
	return clogd->options.http == NULL
	               ? 0
	               : http_open(&clogd->http, &clogd->loop, cluster_service(clogd->cluster), &options, err);
}

/* Who may do what. */
static int take_rules(struct clogd *clogd, struct clog_error *err)
{
	const struct options *const told = &clogd->options;
	const struct auth_issuer issuer = preflight_issuer(told, clogd->renew.tls);
	const int status = access_init(&clogd->access, cluster_service(clogd->cluster), &issuer, err);
	clogd->auth = (struct auth_policy){.owner = told->uid,
	                                   .group = told->gid,
	                                   .mode = told->mode,
	                                   .closed = !told->allow_other,
	                                   .access = clogd->access.rules};
	return status;
}

/* Others replace them while it runs. */
static void look_at_files(uv_timer_t *timer)
{
	struct clogd *const clogd = timer->data;
	if (clogd->phase != PHASE_RUNNING)
		return;
	if (places_are_due(&clogd->places))
		handover_check(&clogd->places.handover, &clogd->loop, hand_over, clogd);
	access_look(&clogd->access, &clogd->auth);
	renew_look(&clogd->renew, false);
}

static int open_member(struct clogd *clogd, struct clog_error *err)
{
	struct cluster_host *const host = cluster_loop_host(clogd->host);
	host->applied = handover_applied(&clogd->places.handover);
	if (host->applied == NULL)
		return clog_error_set(err, -errno, "cannot allocate the shared memory that a reload needs: %s",
		                      strerror(errno));
	return member_open(&clogd->cluster, &clogd->options, clogd->renew.tls, host, err);
}

static int start(struct clogd *clogd, struct clog_error *err)
{
	int status = signals_open(&clogd->signals, &clogd->loop, take_signal, clogd, err);
	if (status == 0)
		status = cluster_loop_create(&clogd->host, &clogd->loop, take_failure, clogd, err);
	renew_init(&clogd->renew, clogd->options.tls);
	if (status == 0)
		status = preflight_run(&clogd->options, &clogd->places.handover, 0, &clogd->renew.tls, err);
	if (status == 0)
		status = open_member(clogd, err);
	if (status == 0)
		status = cluster_start(clogd->cluster, err);
	if (status < 0)
		return status;
	clogd->started = true;
	clogd->options.name = cluster_name(clogd->cluster);
	status = take_rules(clogd, err);
	if (status == 0)
		status = tracing_start(&clogd->loop, clogd->options.name, err);
	if (status == 0)
		status = serve_rpc(clogd, err);
	if (status == 0)
		status = serve_kafka(clogd, err);
	if (status == 0)
		status = connect_member(clogd, err);
	if (status == 0)
		status = places_mount(&clogd->places, &clogd->loop, cluster_service(clogd->cluster), &clogd->options,
		                      &clogd->auth, err);
	if (status == 0)
		status = serve_http(clogd, err);
	if (status < 0)
		return status;
	clogd->up = true;
	clogd->renew.host = clogd->host;
	clogd->renew.service = cluster_service(clogd->cluster);
	clogd->renew.http = clogd->http;
	uv_timer_start(&clogd->files, look_at_files, 0, FILES_LOOK_MS);
	uv_unref((uv_handle_t *)&clogd->files);
	disk_watch(&clogd->disk, &clogd->loop, clogd->options.data, cluster_service(clogd->cluster));
	observe_event(OBSERVE_INFO, "started", OBSERVE_TEXT("version", CLOG_VERSION),
	              OBSERVE_TEXT("name", clogd->options.name), OBSERVE_TEXT("data", clogd->options.data));
	if (clogd->options.mount_count == 0)
		observe_event(OBSERVE_INFO, "not_mounted", OBSERVE_TEXT("reason", "no --mount was given"));
	if (clogd->options.plaintext_from != NULL)
		observe_event(OBSERVE_WARNING, "plaintext_allowed",
		              OBSERVE_TEXT("networks", clogd->options.plaintext_from),
		              OBSERVE_TEXT("reason", "--plaintext-from is set, so records and tokens are sent "
		                                     "unencrypted on these networks"));
	access_look(&clogd->access, &clogd->auth);
	notify_ready(&clogd->notify, cluster_service(clogd->cluster));
	background_ready();
	return 0;
}

/* Runs the member to its end, and returns what to exit with. */
static int run(struct clogd *clogd)
{
	struct clog_error err = {0};
	process_prepare();
	open_files_prepare();
	if (open_loop(clogd, &err) < 0) {
		observe_say("clogd", err.text);
		return EXIT_FAILURE;
	}
	if (start(clogd, &err) < 0) {
		observe_say("clogd", err.text);
		clogd->status = EXIT_FAILURE;
		stop(clogd, "failure");
	}
	uv_run(&clogd->loop, UV_RUN_DEFAULT);
	http_free(clogd->http);
	[[maybe_unused]] const int left = uv_loop_close(&clogd->loop);
	assert(left == 0);
	if (clogd->up)
		observe_event(OBSERVE_INFO, "stopped", OBSERVE_NUMBER("status", (uint64_t)clogd->status));
	free(clogd->places.config);
	return clogd->status;
}

static int detach(const struct clogd *clogd, struct clog_error *err)
{
	if (clogd->places.handover.applied >= 0) /* after a hand-over it is in the background already */
		return 0;
	if (clogd->options.mount_count > 0)
		running_await_stop(clogd->options.data, clogd->options.mounts[0]);
	return background_begin_member(err);
}

static int run_action(int argc, char *argv[])
{
	static struct clogd clogd;
	struct clog_error err = {0};
	process_occupy();
	process_keep_buffers();
	handover_begin(&clogd.places.handover, argv);
	int status = options_read(&clogd.options, argc, argv, options_environment, NULL, &err);
	if (status == 0 && clogd.options.action == OPTIONS_RUN && clogd.options.background)
		status = detach(&clogd, &err);
	observe_start();
	if (status == 0 && clogd.options.action != OPTIONS_RUN)
		return check_run(&clogd.options, &clogd.places, argv);
	if (status == 0)
		status = preflight_read(&clogd.options, &clogd.places, &err);
	if (status < 0)
		observe_say("clogd", err.text);
	umask(077); /* what the member keeps is its owner's alone */
	status = status < 0 ? EXIT_OPTIONS : run(&clogd);
	observe_finish();
	if (clogd.restarting && status == EXIT_SUCCESS)
		return status;
	if (clogd.leaving && status == EXIT_SUCCESS) {
		handover_become(&clogd.places.handover, &err);
		observe_say("clogd", err.text);
		status = EXIT_FAILURE;
	}
	handover_end(&clogd.places.handover);
	return status;
}

int main(int argc, char *argv[])
{
	/* The pool's threads load indexes of megabytes. With an arena each, what they free stays with them. */
	mallopt(M_ARENA_MAX, 1);
	return init_run(run_action, argc, argv);
}
