#include "cmd/history/place.h"

#include "base/error/error.h"
#include "service/service.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <unistd.h>

static int prepare_rclone(struct place *place, const char *remote, struct clog_error *err)
{
	const char *const timeout = getenv(PLACE_TIMEOUT_VARIABLE);
	/* rclone would take anything else for a local path, which it does not sync. */
	if (remote[0] == '-' || remote[strcspn(remote, ":/,")] == '\0' || remote[strcspn(remote, ":/,")] == '/' ||
	    strchr(remote, ':') == NULL)
		return clog_error_set(err, -EINVAL,
		                      "invalid place '%.200s': expected a folder, or rclone:REMOTE:PATH as in "
		                      "rclone:s3:my-bucket/clog",
		                      remote - strlen(PLACE_RCLONE));
	if (timeout != NULL && timeout[0] != '\0' &&
	    (service_parse_time(timeout, strlen(timeout), &place->timeout_ns, NULL) != 0 || place->timeout_ns == 0))
		return clog_error_set(err, -EINVAL,
		                      "invalid " PLACE_TIMEOUT_VARIABLE " '%.64s': expected a time such as 30m",
		                      timeout);
	(void)signal(SIGCHLD, SIG_DFL); /* if our parent ignored it, the kernel would drop rclone's status */
	return 0;
}

int place_open(struct place *place, const char *text, enum place_use use, struct clog_error *err)
{
	const size_t size = strlen(text);
	const bool is_remote = strncmp(text, PLACE_RCLONE, strlen(PLACE_RCLONE)) == 0;
	*place = (struct place){.ops = is_remote ? &place_rclone : &place_folder,
	                        .timeout_ns = PLACE_TIMEOUT_S * UINT64_C(1000000000)};
	if (size == 0 || size + 2 > PLACE_NAME_SIZE)
		return clog_error_set(err, -EINVAL, "invalid place: expected a name of 1 to %u bytes",
		                      PLACE_NAME_SIZE - 2);
	const bool is_open_ended = text[size - 1] == '/' || (is_remote && text[size - 1] == ':');
	(void)snprintf(place->name, sizeof place->name, "%s%s", text, is_open_ended ? "" : "/");
	const int rc = is_remote               ? prepare_rclone(place, text + strlen(PLACE_RCLONE), err)
	               : use != PLACE_FALLBACK ? place_folder_check(text, use == PLACE_WRITING, err)
	                                       : 0;
	if (rc != 0)
		return rc;
	place->cancel = eventfd(0, EFD_CLOEXEC);
	return place->cancel >= 0 ? 0 : clog_error_path(err, -errno, "%s", text);
}

void place_cancel(struct place *place)
{
	eventfd_write(place->cancel, 1);
}

void place_close(struct place *place)
{
	close(place->cancel);
}

static bool stays_inside(const char *path)
{
	return path[0] != '/' && path[0] != '.' && strstr(path, "/.") == NULL && strlen(path) < PLACE_PATH_SIZE;
}

int place_put(const struct place *place, const char *path, const struct buffer *bytes, struct clog_error *err)
{
	assert(stays_inside(path) && strchr(path, '/') != NULL);
	return place->ops->put(place, path, bytes, err);
}

int place_get(const struct place *place, const char *path, size_t size_max, bool proves, struct buffer *bytes,
              struct clog_error *err)
{
	assert(stays_inside(path) && strchr(path, '/') != NULL);
	bytes->size = 0;
	const int rc = place->ops->get(place, path, size_max, proves, bytes, err);
	return rc != -EFBIG ? rc : clog_error_set(err, -EBADMSG, "%s%s: the file is too large", place->name, path);
}

struct counting {
	place_entry_cb cb;
	void *arg;
	size_t count;
};

static int count_entry(void *arg, const struct place_entry *entry)
{
	struct counting *const counting = arg;
	return ++counting->count > PLACE_ENTRIES_MAX ? -EFBIG : counting->cb(counting->arg, entry);
}

int place_list(const struct place *place, const char *path, place_entry_cb cb, void *arg, struct clog_error *err)
{
	assert(stays_inside(path));
	const int rc = place->ops->list(place, path, count_entry, &(struct counting){cb, arg}, err);
	if (rc == -EFBIG)
		return clog_error_set(err, -E2BIG, "%s%s: too many files in one folder (at most %u)", place->name, path,
		                      PLACE_ENTRIES_MAX);
	return rc == -ENOMEM ? clog_error_set(err, rc, "out of memory") : rc;
}
