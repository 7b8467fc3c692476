#include "cmd/daemon/renew.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "base/tls/tls.h"

void renew(struct tls_context **tls, const char *folder, uint64_t *stamp)
{
	struct clog_error err = {0};
	*stamp = tls_folder_stamp(folder);
	if (tls_context_renew(tls, folder, &err) == 0)
		observe_certificates_loaded(folder);
	else
		observe_certificates_kept(folder, err.text, *stamp);
}

void renew_look(struct tls_context **tls, const char *folder, uint64_t *stamp)
{
	if (tls_folder_stamp(folder) != *stamp || observe_certificates_refusal() != NULL)
		renew(tls, folder, stamp);
}
