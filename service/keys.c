/* Listings of keys, and the loop that changes one. */
#include "service/keys.h"

#include "service/errors.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

/* ---- Listings ---- */

/* The fixed part of a key in the answer to SERVICE_KEYS. The key's name follows it. */
struct row {
	uint64_t version, time_ns;
	uint32_t size, name_size;
};

int service_keys_add(struct buffer *answer, const struct service_key *key)
{
	const struct row row = {key->version, key->time_ns, key->size, key->name.size};
	if (buffer_reserve(answer, sizeof row + row.name_size) != 0)
		return -ENOMEM;
	buffer_add(answer, &row, sizeof row);
	return buffer_add(answer, key->name.data, key->name.size);
}

bool service_keys_next(const struct service_read *read, uint32_t *position, struct service_key *key)
{
	struct row row;
	if (*position >= read->data_size)
		return false;
	const char *const at = (const char *)read->data + *position;
	memcpy(&row, at, sizeof row);
	*key = (struct service_key){{at + sizeof row, row.name_size}, row.version, row.time_ns, row.size};
	*position += (uint32_t)sizeof row + row.name_size;
	return true;
}

/* ---- Conditions ---- */

#define TAG_FACTOR UINT64_C(0x9e3779b97f4a7c15) /* odd, so records of the same time have different tags */

uint64_t service_key_tag(uint64_t version, uint64_t time_ns)
{
	return SERVICE_TAG_BASE + (version * TAG_FACTOR + time_ns) % SERVICE_TAG_BASE;
}

int service_key_judge(uint64_t condition, uint64_t version, uint64_t time_ns)
{
	if (condition == SERVICE_VERSION_ANY || condition == version)
		return 0;
	if (version == SERVICE_VERSION_NONE)
		return condition == SERVICE_VERSION_SOME ? -ENOENT : -EEXIST;
	return condition == SERVICE_VERSION_SOME || condition == service_key_tag(version, time_ns) ? 0 : -EEXIST;
}

/* ---- The records of a change ---- */

static int add_record(struct service_key_change *change, struct service_attributes *attributes,
                      struct service_bytes key, struct service_bytes value)
{
	attributes->key = (struct service_bytes){key.data != NULL ? key.data : "", key.size};
	return service_builder_add(&change->builder, value.data, value.size, attributes);
}

static int add_tombstone(struct service_key_change *change)
{
	struct service_attributes attributes;
	service_attributes_init(&attributes);
	attributes.null = true;
	return add_record(change, &attributes, change->key, (struct service_bytes){0});
}

static int add_joined(struct service_key_change *change, struct service_attributes *attributes,
                      struct service_bytes old)
{
	struct buffer joined = {0};
	if ((size_t)old.size + change->value.size > SERVICE_RECORD_SIZE_MAX)
		return -EMSGSIZE;
	int rc = buffer_add(&joined, old.data, old.size);
	if (rc == 0)
		rc = buffer_add(&joined, change->value.data, change->value.size);
	attributes->time_ns = 0;
	if (rc == 0)
		rc = add_record(change, attributes, change->key,
		                (struct service_bytes){joined.data, (uint32_t)joined.size});
	buffer_finish(&joined);
	return rc;
}

/* Builds the change's records. `found` is the key's current value, or NULL if it has none or was not looked up. */
static int build(struct service_key_change *change, const struct service_read *found)
{
	struct service_attributes attributes;
	const struct service_bytes old = {found != NULL ? found->data : NULL, found != NULL ? found->data_size : 0};
	service_attributes_init(&attributes);
	if (change->action == SERVICE_KEY_REMOVE)
		return add_tombstone(change);
	if (change->action == SERVICE_KEY_PUT) {
		if (change->attributes != NULL)
			attributes = *change->attributes;
		attributes.null = false;
		return add_record(change, &attributes, change->key, change->value);
	}
	if (found != NULL && service_attributes_decode(&attributes, found->record.attributes) != 0)
		return -EIO;
	if (change->action == SERVICE_KEY_APPEND)
		return add_joined(change, &attributes, old);
	const int rc = add_record(change, &attributes, change->to, old);
	return rc == 0 ? add_tombstone(change) : rc;
}

/* ---- The loop ---- */

/* Each step returns SERVICE_PENDING, the change's final status, or AGAIN for another lookup. */
enum { AGAIN = SERVICE_DONE + 1 };

static void looked_up(struct service_read *read, void *arg);
static void appended(struct service_append *append, void *arg);
static int begin_try(struct service_key_change *change);

/* Whether a refusal, as at a cap, may hide a conflict that a lookup would have reported first. */
static bool may_hide_conflict(const struct service_key_change *change, int status)
{
	return change->assumes_absence && status < 0 && !service_unknown(status) && status != -EHOSTUNREACH;
}

/* Builds and appends the change's records. `found` is the key's current value, or NULL. */
static int send_records(struct service_key_change *change, const struct service_read *found)
{
	struct service_target target = {.log = change->log,
	                                .expected = change->is_trial ? SERVICE_NOWHERE : SERVICE_ANYWHERE,
	                                .by_key = service_key_change_reads(change) && !change->is_trial,
	                                .locks = {change->lock, change->to_lock},
	                                .patience = change->patience,
	                                .user = change->user};
	if (target.by_key)
		target.expected = change->as_of;
	int rc = build(change, found);
	if (rc == 0)
		rc = service_append_to(change->service, &change->append, &target, &change->builder.batch, appended,
		                       change);
	service_builder_finish(&change->builder);
	return may_hide_conflict(change, rc) ? begin_try(change) : rc;
}

static int judge_target(const struct service_key_change *change)
{
	return change->action == SERVICE_KEY_RENAME
	               ? service_key_judge(change->to_version, change->to_found, change->to_time_ns)
	               : 0;
}

static int begin_try(struct service_key_change *change)
{
	static const struct pool_rule rule = {
		"key_retries", "the key keeps changing (gave up after 256 attempts); try again", -EAGAIN};
	change->at_target = change->action == SERVICE_KEY_RENAME && change->to_version != SERVICE_VERSION_ANY;
	change->as_of = UINT64_MAX;
	change->assumes_absence = false;
	return change->tries < SERVICE_KEY_TRIES_MAX ? AGAIN : pool_refuse_fixed(&rule, &change->user);
}

/* Handles a lookup's result. A rename looks up its target first, but reports a conflict at its source first. */
static int take_lookup(struct service_key_change *change, const struct service_read *read)
{
	const int status = read->status;
	if (status != 0 && status != -ENOENT)
		return status;
	change->offset = status == 0 ? read->record.offset : SERVICE_VERSION_NONE;
	change->as_of = MIN(change->as_of, read->as_of);
	if (change->at_target) {
		change->to_found = change->offset;
		change->to_time_ns = read->record.time_ns;
		change->at_target = false;
		return AGAIN;
	}
	change->source = change->offset;
	int rc = status != 0 && change->action == SERVICE_KEY_RENAME
	                 ? status
	                 : service_key_judge(change->version, change->offset, read->record.time_ns);
	if (rc != 0)
		return rc;
	rc = judge_target(change);
	if (rc == 0)
		return send_records(change, status == 0 ? read : NULL);
	change->at_target = true;
	change->offset = change->to_found;
	return rc;
}

/* Looks up the key, or a rename's target. The read must be fresh: the leader's condition ignores trims, so a stale read
 * could revive a trimmed value. A lagging member does not even know whether the log may be trimmed. But after a fresh
 * read has found the key, any read finds that value or a later one. */
static int look_up(struct service_key_change *change)
{
	const bool needs_value = !change->at_target && judge_target(change) == 0 &&
	                         (change->action == SERVICE_KEY_APPEND || change->action == SERVICE_KEY_RENAME);
	const struct service_read **const place = change->at_target ? &change->to_known : &change->known;
	const struct service_read *const known = *place;
	*place = NULL;
	change->assumes_absence |= known != NULL && known->status == -ENOENT;
	if (known != NULL && (known->status != 0 || !needs_value || known->data != NULL))
		return take_lookup(change, known);
	change->read = (struct service_read){.kind = needs_value ? SERVICE_KEY : SERVICE_KEY_STAT,
	                                     .log = change->log,
	                                     .key = change->at_target ? change->to : change->key,
	                                     .user = change->user,
	                                     .fresh = known == NULL};
	const int rc = service_read(change->service, &change->read, looked_up, change);
	if (rc != SERVICE_DONE)
		return rc;
	const int next = take_lookup(change, &change->read);
	service_read_end(change->service, &change->read);
	return next;
}

/* Runs lookups until the change must wait or is finished. Returns true, with its status set, if it is finished. */
static bool go_on(struct service_key_change *change, int step)
{
	while (step == AGAIN)
		step = look_up(change);
	if (step == SERVICE_PENDING)
		return false;
	change->status = step == SERVICE_DONE ? 0 : step;
	return true;
}

static void looked_up(struct service_read *read, void *arg)
{
	struct service_key_change *change = arg;
	const int step = take_lookup(change, read);
	service_read_end(change->service, read);
	if (go_on(change, step))
		change->cb(change, change->arg);
}

static void appended(struct service_append *append, void *arg)
{
	struct service_key_change *change = arg;
	change->offset = append->first_offset;
	int ended = append->status == (change->is_trial ? -ENXIO : 0) ? SERVICE_DONE : append->status;
	if (change->is_trial && service_unknown(ended))
		ended = -EHOSTUNREACH;
	change->tries += append->status == -EEXIST;
	if (go_on(change, ended == -EEXIST || may_hide_conflict(change, ended) ? begin_try(change) : ended))
		change->cb(change, change->arg);
}

bool service_key_change_reads(const struct service_key_change *change)
{
	return change->version != SERVICE_VERSION_ANY || change->action == SERVICE_KEY_APPEND ||
	       change->action == SERVICE_KEY_RENAME;
}

int service_key_change(struct service *service, struct service_key_change *change, service_key_cb cb, void *arg)
{
	const struct service_bytes key = change->key, to = change->to;
	if (key.size > SERVICE_ATTRIBUTES_SIZE_MAX || to.size > SERVICE_ATTRIBUTES_SIZE_MAX)
		return -E2BIG;
	if (change->action == SERVICE_KEY_RENAME && key.size == to.size &&
	    (key.size == 0 || memcmp(key.data, to.data, key.size) == 0))
		return -EINVAL;
	change->service = service;
	change->cb = cb;
	change->arg = arg;
	change->builder = (struct service_builder){0};
	change->tries = 0;
	change->at_target = change->assumes_absence = false;
	const int step = service_key_change_reads(change) ? begin_try(change) : send_records(change, NULL);
	return go_on(change, step) ? SERVICE_DONE : SERVICE_PENDING;
}
