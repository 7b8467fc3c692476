#include "cmd/tool/settings.h"

#include "base/error/error.h"
#include "client/client.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <string.h>

struct question {
	int (*cb)(void *arg, const struct service_setting *settings, size_t count, struct clog_error *err);
	void *arg;
	struct clog_error *err;
	int rc;     /* of the call */
	int status; /* of cb */
	bool done;
};

static void take_settings(void *arg, int status, const struct service_setting *settings, size_t count)
{
	struct question *const question = arg;
	question->rc = status;
	if (status == 0)
		question->status = question->cb(question->arg, settings, count, question->err);
	question->done = true;
}

int settings_read(struct remote *remote,
                  int (*cb)(void *arg, const struct service_setting *settings, size_t count, struct clog_error *err),
                  void *arg, struct clog_error *err)
{
	struct question question = {.cb = cb, .arg = arg, .err = err};
	uv_update_time(&remote->loop);
	question.rc = client_settings(remote->clients[0], take_settings, &question);
	if (question.rc == 0)
		remote_wait(remote, &question.done);
	if (question.rc == 0)
		return question.status;
	return remote_fail(remote, question.rc, "cannot read the cluster's settings", err);
}

int settings_write(struct remote *remote, const char *key, const void *value, size_t size, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_SET, .set = {key, value, size}};
	return settings_command(remote, &command, err);
}

int settings_command(struct remote *remote, struct service_command *command, struct clog_error *err)
{
	const int status = remote_command(remote, command);
	if (status == 0)
		return CLOG_OK;
	if (status == -ENOSPC) {
		/* The member says of what there is no room: on its disk, or among the settings. */
		clog_error_set(err, status, "nothing was changed: %s", client_sentence(remote->clients[0]));
		return CLOG_FAILED;
	}
	return remote_fail(remote, status,
	                   service_unknown(status) ? "the outcome is unknown (the change may still take effect)"
	                                           : "nothing was changed",
	                   err);
}

const struct service_setting *settings_find(const struct service_setting *settings, size_t count, const char *key)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(settings[i].key, key) == 0)
			return &settings[i];
	return NULL;
}
