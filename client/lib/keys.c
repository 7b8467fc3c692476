/* keys: libclog's calls on the keys of a compacted log, and on its compaction. */
#include "client/lib/private.h"

#include "service/keys.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#define PAGE_SIZE (256u << 10) /* bytes of a listing that are fetched at once */

static_assert(CLOG_KEY_ANY == SERVICE_VERSION_ANY && CLOG_KEY_ABSENT == SERVICE_VERSION_NONE &&
                      CLOG_KEY_PRESENT == SERVICE_VERSION_SOME,
              "conditions are passed on");

/* Ends a library call. What is known of an error replaces the client's message, which may be out of date. */
static int leave(struct clog_log *log, const struct signals *signals, int status)
{
	struct clog_error cause;
	lib_leave(log, signals, status);
	if (service_explain_key(status, &cause) || status == -E2BIG || status == -EMSGSIZE)
		log->cause = cause;
	return status;
}

/* ---- Reading ---- */

int clog_key_get(struct clog_log *log, struct clog_bytes key, unsigned flags, struct clog_record *record)
{
	const struct service_read read = {
		.kind = SERVICE_KEY, .log = log->id, .key = lib_bytes(key), .fresh = (flags & CLOG_STALE) == 0};
	struct signals signals;
	if (flags > CLOG_STALE)
		return clog_error_set(&log->cause, -EINVAL, "invalid flags: expected 0 or CLOG_STALE");
	lib_enter(log, &signals);
	const int status = lib_read(log, &read);
	if (status == 0)
		lib_give(log, &log->read.record, log->read.data, record);
	return leave(log, &signals, status);
}

/* Fetches a page of keys, as a complete library call. After success the page needs service_read_end. It is moved out of
 * log->read, so that other calls do not overwrite it. */
static int fetch_page(struct clog_log *log, struct service_read *page)
{
	struct signals signals;
	lib_enter(log, &signals);
	const int status = lib_read(log, page);
	if (status == 0) {
		*page = log->read;
		log->read_open = false;
	}
	return leave(log, &signals, status);
}

int clog_key_list(struct clog_log *log, struct clog_bytes prefix, unsigned flags,
                  int (*each)(const struct clog_key_info *info, void *arg), void *arg)
{
	struct service_read page = {.kind = SERVICE_KEYS,
	                            .log = log->id,
	                            .prefix = lib_bytes(prefix),
	                            .size = PAGE_SIZE,
	                            .fresh = (flags & CLOG_STALE) == 0};
	struct service_read next = page;
	clog_error_set(&log->cause, -EINVAL, "invalid flags: expected 0 or CLOG_STALE");
	int status = flags > CLOG_STALE ? -EINVAL : fetch_page(log, &page);
	for (bool more = status == 0; more;) {
		struct service_key key;
		for (uint32_t position = 0; status == 0 && service_keys_next(&page, &position, &key);) {
			const struct clog_key_info info = {
				{key.name.data, key.name.size}, key.version, key.time_ns, key.size, page.as_of};
			next.key = key.name;
			status = each(&info, arg);
		}
		if (status == 0 && page.more)
			status = fetch_page(log, &next);
		more = status == 0 && page.more;
		service_read_end(log->service, &page);
		page = next;
	}
	return status;
}

/* ---- Changing ---- */

uint64_t clog_key_tag(uint64_t version, uint64_t time_ns)
{
	return service_key_tag(version, time_ns);
}

static void take_change(struct service_key_change *change, void *arg)
{
	struct clog_log *const log = arg;
	log->done = true;
}

static int change_key(struct clog_log *log, struct service_key_change *change, uint64_t *version)
{
	struct signals signals;
	change->log = log->id;
	lib_enter(log, &signals);
	int status = service_key_change(log->service, change, take_change, log);
	if (status == -EINVAL) {
		leave(log, &signals, status);
		return clog_error_set(&log->cause, status, "the old and new keys are the same");
	}
	if (status == SERVICE_PENDING)
		lib_wait(log);
	if (status >= 0)
		status = change->status;
	if ((status == 0 || status == -EEXIST) && version != NULL)
		*version = change->offset;
	return leave(log, &signals, status);
}

int clog_key_put(struct clog_log *log, struct clog_bytes key, struct clog_bytes value,
                 const struct clog_attributes *attributes, uint64_t condition, uint64_t *version)
{
	struct service_attributes taken;
	struct service_key_change change = {.action = SERVICE_KEY_PUT,
	                                    .key = lib_bytes(key),
	                                    .version = condition,
	                                    .value = lib_bytes(value),
	                                    .attributes = attributes != NULL ? &taken : NULL};
	int status = attributes != NULL ? lib_attributes(&taken, attributes) : 0;
	if (status == 0 && attributes != NULL && taken.null)
		status = -EINVAL;
	clog_error_set(&log->cause, status, "%s",
	               status == -E2BIG ? refusal_of(status)->sentence
	                                : "invalid flags: only CLOG_NEWLINE is allowed for a key's value");
	return status != 0 ? status : change_key(log, &change, version);
}

int clog_key_append(struct clog_log *log, struct clog_bytes key, struct clog_bytes value, uint64_t condition,
                    uint64_t *version)
{
	struct service_key_change change = {
		.action = SERVICE_KEY_APPEND, .key = lib_bytes(key), .version = condition, .value = lib_bytes(value)};
	return change_key(log, &change, version);
}

int clog_key_remove(struct clog_log *log, struct clog_bytes key, uint64_t condition, uint64_t *version)
{
	struct service_key_change change = {.action = SERVICE_KEY_REMOVE, .key = lib_bytes(key), .version = condition};
	return change_key(log, &change, version);
}

int clog_key_rename(struct clog_log *log, struct clog_bytes key, uint64_t condition, struct clog_bytes new_key,
                    uint64_t new_condition, uint64_t *version)
{
	struct service_key_change change = {.action = SERVICE_KEY_RENAME,
	                                    .key = lib_bytes(key),
	                                    .version = condition,
	                                    .to = lib_bytes(new_key),
	                                    .to_version = new_condition};
	return change_key(log, &change, version);
}

/* ---- Compaction ---- */

int clog_compact(struct clog_log *log, int on)
{
	return lib_command(log, &(struct service_command){.kind = SERVICE_COMPACT, .log = log->id, .on = on != 0});
}

int clog_expire_keys(struct clog_log *log, int on)
{
	return lib_command(log, &(struct service_command){.kind = SERVICE_EXPIRE_KEYS, .log = log->id, .on = on != 0});
}

int clog_compact_now(struct clog_log *log, uint64_t *first_offset)
{
	struct service_command command;
	struct service_log state;
	struct signals signals;
	lib_enter(log, &signals);
	const int rc = client_compact(&log->loop, log->service, log->id, &command);
	const int status = rc == CLIENT_UNCHECKED ? 0 : rc;
	if (first_offset != NULL && service_log(log->service, log->id, &state) == 0)
		*first_offset = state.first_offset;
	leave(log, &signals, status);
	lib_explain(log, &command, status);
	return status;
}
