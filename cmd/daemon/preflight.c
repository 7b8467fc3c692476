#include "cmd/daemon/preflight.h"

#include "base/channel/channel.h"
#include "base/error/advice.h"
#include "base/error/error.h"
#include "base/fileset/fileset.h"
#include "base/observe/observe.h"
#include "base/tls/tls.h"
#include "cmd/daemon/fusermount.h"
#include "cmd/daemon/member.h"
#include "cmd/daemon/places.h"
#include "cmd/daemon/ports.h"
#include "cmd/daemon/running.h"
#include "cmd/daemon/tracing.h"
#include "cmd/lifecycle/handover.h"
#include "cmd/options/options.h"
#include "fs/fs.h"
#include "net/http/http.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PEER, GRPC, HTTP, KAFKA, PORT_COUNT };

static void warn_of_key(const char *sentence)
{
	observe_event(OBSERVE_WARNING, "jwt_key_ignored", OBSERVE_TEXT("reason", sentence));
}

struct auth_issuer preflight_issuer(const struct options *options, const struct tls_context *tls)
{
	const char *audience = options->jwt_audience;
	if (audience == NULL)
		audience = tls != NULL ? tls_context_identity(tls)->cluster : "clog";
	return (struct auth_issuer){.folder = options->jwt_keys,
	                            .name = options->jwt_issuer,
	                            .audience = audience,
	                            .any_audience = options->jwt_any_audience,
	                            .skipped = warn_of_key};
}

static int check_keys(const struct options *options, const struct tls_context *tls, struct clog_error *err)
{
	struct auth_issuer issuer = preflight_issuer(options, tls);
	struct auth_access *access;
	if (issuer.folder == NULL)
		return 0;
	if (options->action != OPTIONS_CHECK)
		issuer.skipped = NULL; /* a real start warns later, when it loads the keys */
	if (auth_access_create(&access) < 0)
		return clog_error_set(err, -ENOMEM, "out of memory");
	const int status = auth_access_keys(access, &issuer, err);
	auth_access_destroy(access);
	return clog_error_advise(err, status, "--jwt-keys needs a folder with the issuer's public keys");
}

static int check_listener(const char *service, const char *listen, const struct options *options, struct port *port,
                          struct clog_error *err)
{
	struct clog_error why = {0};
	if (listen == NULL)
		return 0;
	int status = channel_look_up(listen, &port->address, err);
	if (status != 0)
		return clog_error_advise(err, status, "use a name or an address of this machine, such as 127.0.0.1");
	status = channel_admit(service, listen, options->tls != NULL || options->plaintext.count > 0, &port->address,
	                       &why);
	return status < 0 ? clog_error_set(err, status,
	                                   "%s. To allow unencrypted clients, list their networks in --plaintext-from",
	                                   why.text)
	                  : 0;
}

static int check_mount(const struct options *options, const char *folder, pid_t running, struct clog_error *err)
{
	char *const path = realpath(folder, NULL);
	const bool served = path != NULL && running_has_open(running, path); /* clogd keeps the covered folder open */
	free(path);
	const int status = fs_check(folder, served, err);
	/* A real start needs no prediction: it simply tries to mount. */
	if (status < 0 || options->action != OPTIONS_CHECK)
		return status;
	return fusermount_check(folder, served, options->allow_other, err);
}

/* Refuses options that a fresh start would accept, but with which a reload would lose the running member. */
static int check_successor(const struct options *options, pid_t asker, pid_t running, const struct port *peer,
                           struct clog_error *err)
{
	struct sockaddr_storage address;
	if (asker != 0 && asker != running)
		return clog_error_set(err, -EINVAL,
		                      "%s is not the data folder of the running clogd (process %d): changing the data "
		                      "folder requires a restart, not a reload",
		                      options->data, (int)asker);
	if (asker != 0 && options->peer != NULL && peer->address.ss_family == AF_UNSPEC)
		return channel_look_up(options->peer, &address, err);
	return 0;
}

/* The files of `clog cluster init` must also work on a machine whose folders were made by hand for 0.7.0. */
static void drop_unprovided_spool(struct options *options)
{
	if (options->spool == NULL || strcmp(options->spool, CONFIG_MEMBER_SPOOL) != 0 ||
	    access(CONFIG_SPOOLS, F_OK) == 0 || errno != ENOENT)
		return;
	observe_event(OBSERVE_WARNING, "spool_unused", OBSERVE_TEXT("spool", options->spool),
	              OBSERVE_TEXT("advice", "create " CONFIG_SPOOLS " for the user of clogd, and restart"));
	options->spool = NULL;
}

int preflight_read(struct options *options, struct places *places, struct clog_error *err)
{
	drop_unprovided_spool(options);
	for (size_t i = 0; i < options->mount_count; i++)
		fileset_avoid(options->mounts[i]);
	const int status = tracing_read(options, err);
	return status == 0 ? places_check(places, options, err) : status;
}

int preflight_run(const struct options *options, struct handover *handover, pid_t asker, struct tls_context **tls,
                  struct clog_error *err)
{
	struct port ports[PORT_COUNT] = {
		[PEER] = {"--peer"}, [GRPC] = {"--grpc"}, [HTTP] = {"--http"}, [KAFKA] = {"--kafka"}};
	const pid_t running = running_holder(options->data);
	int status = options->tls == NULL ? 0 : tls_context_load(tls, options->tls, err);
	clog_error_advise(err, status,
	                  "--tls needs this member's folder with ca.pem, cert.pem and key.pem, readable by this user "
	                  "(see 'clog help cert')");
	if (status == 0)
		status = member_check(options, *tls, &ports[PEER].address, err);
	if (status == 0)
		status = check_keys(options, *tls, err);
	if (status == 0)
		status = tracing_check(err);
	if (status == 0)
		status = check_listener("gRPC", options->grpc, options, &ports[GRPC], err);
	if (status == 0)
		status = check_listener("HTTP", options->http, options, &ports[HTTP], err);
	if (status == 0)
		status = check_listener("Kafka", options->kafka, options, &ports[KAFKA], err);
	if (status == 0)
		status = http_check_names(options->http_name, err);
	if (status == 0)
		status = check_successor(options, asker, running, &ports[PEER], err);
	if (status == 0)
		status = ports_check(ports, PORT_COUNT, running, err);
	for (size_t i = 0; i < options->mount_count && options->spool != NULL && status == 0; i++)
		status = fs_check_spool(options->spool, options->mounts[i], running != 0, err);
	/* Skip inherited mounts: nothing serves them yet, so any access would block. */
	for (size_t i = 0; i < options->mount_count && status == 0; i++)
		if (handover_at(handover, options->mounts[i]) == NULL)
			status = check_mount(options, options->mounts[i], running, err);
	return status;
}
