#include "cmd/lock/once.h"

#include "base/error/error.h"
#include "service/keys.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define NOT_RUN "the command was not run"

/* Copies the key's value into the list, and ends its last line. */
static int read_list(struct once *once, struct remote *remote, const struct service_lock *lock)
{
	struct remote_question question = {
		.read = {.kind = SERVICE_KEY, .log = lock->log, .key = lock->key, .fresh = true}};
	remote_begin(remote, &question);
	int rc = remote_await(remote, &question);
	if (rc == 0 && question.read.data_size > ONCE_LIST_MAX) {
		rc = -EFBIG;
	} else if (rc == 0 && question.read.data_size > 0) {
		once->size = question.read.data_size;
		memcpy(once->list, question.read.data, once->size);
		if (once->list[once->size - 1] != '\n')
			once->list[once->size++] = '\n';
	}
	remote_forget(remote, &question);
	return rc == -ENOENT ? 0 : rc;
}

/* The size of the line that begins at `position`, with its newline. */
static size_t line_size(const struct once *once, size_t position)
{
	const char *const line = once->list + position;
	return (size_t)((const char *)memchr(line, '\n', once->size - position) - line) + 1;
}

static void add_label(struct once *once, const char *label)
{
	char *const line = once->list + once->size;
	const size_t size = (size_t)snprintf(line, sizeof once->list - once->size, "%s\n", label);
	for (size_t position = 0; position < once->size; position += line_size(once, position))
		once->done = once->done || memcmp(once->list + position, line, size) == 0;
	once->size += size;
	size_t dropped = 0;
	while (once->size - dropped > ONCE_LIST_MAX)
		dropped += line_size(once, dropped);
	once->size -= dropped;
	memmove(once->list, once->list + dropped, once->size);
}

static int write_list(const struct once *once, struct remote *remote, const struct service_lock *lock, bool is_trial)
{
	struct service_key_change change = {.action = SERVICE_KEY_PUT,
	                                    .log = lock->log,
	                                    .key = lock->key,
	                                    .version = SERVICE_VERSION_ANY,
	                                    .value = {once->list, (uint32_t)once->size},
	                                    .lock = lock->token,
	                                    .is_trial = is_trial};
	return remote_change_key(remote, &change);
}

bool once_prepare(struct once *once, struct remote *remote, const struct service_lock *lock, const char *label,
                  struct clog_error *err)
{
	*once = (struct once){0};
	int rc = read_list(once, remote, lock);
	if (rc == -EMEDIUMTYPE)
		clog_error_set(err, rc,
		               NOT_RUN ": --once needs a compacted log; name one with --log, or create one with 'clog "
		                       "log create NAME --compact'");
	else if (rc == -EFBIG)
		clog_error_set(err, rc, NOT_RUN ": the key has over %u bytes, so it is not a list of labels for --once",
		               ONCE_LIST_MAX);
	else if (rc != 0)
		remote_fail(remote, rc, NOT_RUN ", because --once cannot read the key", err);
	if (rc != 0)
		return false;
	add_label(once, label);
	rc = once->done ? 0 : write_list(once, remote, lock, true);
	if (rc != 0)
		remote_fail(remote, rc, NOT_RUN ", because --once could not store its label", err);
	return rc == 0;
}

bool once_store(const struct once *once, struct remote *remote, const struct service_lock *lock, struct clog_error *err)
{
	const int rc = write_list(once, remote, lock, false);
	if (rc != 0)
		remote_fail(remote, rc,
		            "the command succeeded, but may run again, because --once could not store its label", err);
	return rc == 0;
}
