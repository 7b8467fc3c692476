#include "cmd/daemon/renew.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "base/tls/tls.h"
#include "cluster/cluster.h"
#include "net/http/http.h"
#include "service/service.h"

static void report(const struct renew *renew)
{
	const struct tls_expiry *const expiry = tls_context_expiry(renew->tls);
	observe_certificate(expiry->file, expiry->begin_s, expiry->end_s);
	service_tell_certificate(renew->service, observe_certificate_due() != NULL ? (uint64_t)expiry->end_s : 0,
	                         observe_certificates_refusal());
}

static void take_files(void *arg, const struct fileset *files)
{
	struct renew *const renew = arg;
	struct clog_error err = {0};
	if (tls_context_renew(&renew->tls, renew->watch.path, files, &err) != 0) {
		observe_certificates_kept(renew->watch.path, err.text, files->stamp);
		report(renew);
		return;
	}
	cluster_loop_renew(renew->host, renew->tls);
	if (renew->http != NULL)
		http_reload(renew->http, files);
	observe_certificates_loaded(renew->watch.path);
	report(renew);
}

void renew_init(struct renew *renew, const char *folder)
{
	*renew = (struct renew){
		.watch = {folder, TLS_FILES, take_files, renew, folder != NULL ? fileset_stamp(folder, TLS_FILES) : 0}};
}

void renew_look(struct renew *renew, bool force)
{
	const char *const refusal = observe_certificates_refusal();
	if (renew->tls == NULL)
		return;
	fileset_look(&renew->watch, force || refusal != NULL); /* the cause may be outside the files, as with a clock */
	report(renew);
}

struct tls_context *renew_tls(void *renew)
{
	return ((const struct renew *)renew)->tls;
}

void renew_finish(struct renew *renew)
{
	fileset_unwatch(&renew->watch);
	tls_context_unref(renew->tls);
}
