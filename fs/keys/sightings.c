#include "fs/keys/private.h"

#include <stdlib.h>
#include <string.h>

static size_t slot_of(fuse_req_t req, uint32_t log, struct service_bytes key)
{
	return (keys_hash(log, key) + (uint64_t)keys_pid(req)) % SIGHTINGS_COUNT;
}

void sightings_finish(struct sightings *sightings)
{
	for (size_t slot = 0; slot < SIGHTINGS_COUNT; slot++)
		free(sightings->all[slot]);
}

/* ---- Making ---- */

void sightings_discard(struct fs *fs, fuse_req_t req, uint32_t log, struct service_bytes key)
{
	struct sightings *const sightings = &fs->keys->sightings;
	const size_t slot = slot_of(req, log, key);
	free(sightings->all[slot]);
	sightings->all[slot] = NULL;
	sightings->discards[slot]++;
}

void sightings_seek(struct fs *fs, fuse_req_t req, uint32_t log, struct key_query *question)
{
	question->read = (struct service_read){.kind = SERVICE_KEY_STAT, .log = log, .fresh = true};
	question->may_consume = names_may_consume(fs, access_caller(req), log);
	question->accepts_stale = true;
	if (fs->service->is_remote && question->may_consume)
		question->read.size = SIGHTINGS_VALUE_SIZE_MAX;
	question->number = fs->keys->sightings.discards[slot_of(req, log, keys_key(&question->name))];
	calls_ask(fs, req, question);
}

static struct service_bytes copy_to(char **at, struct service_bytes bytes)
{
	const struct service_bytes copy = {*at, bytes.size};
	if (bytes.size > 0)
		*at = mempcpy(*at, bytes.data, bytes.size);
	return copy;
}

void sightings_note(struct fs *fs, fuse_req_t req, const struct key_query *query, int status)
{
	const struct service_read *const read = &query->read;
	struct sightings *const sightings = &fs->keys->sightings;
	const size_t slot = slot_of(req, read->log, read->key);
	if (!read->fresh || query->number != sightings->discards[slot] ||
	    (status != 0 && status != -ENOENT && !keys_is_blind(status)))
		return;
	const size_t size = (size_t)read->data_size + read->record.attributes.size;
	const bool has_value = status == 0 && read->data != NULL && size <= (size_t)2 * SIGHTINGS_VALUE_SIZE_MAX;
	struct sighting *const made = malloc(sizeof *made + read->key.size + (has_value ? size : 0));
	free(sightings->all[slot]);
	sightings->all[slot] = made;
	if (made == NULL)
		return;
	*made = (struct sighting){
		.read = {.log = read->log, .status = status, .record = read->record, .as_of = read->as_of},
		.change_count = query->change_count,
		.thread = keys_pid(req),
		.user = fuse_req_ctx(req)->uid};
	char *at = made->bytes;
	made->read.key = copy_to(&at, read->key);
	made->read.record.attributes = copy_to(&at, has_value ? read->record.attributes : (struct service_bytes){0});
	if (has_value) {
		made->read.data = copy_to(&at, (struct service_bytes){read->data, read->data_size}).data;
		made->read.data_size = read->data_size;
	}
}

struct sighting *sightings_of_absence(uint64_t as_of)
{
	struct sighting *const made = malloc(sizeof *made);
	if (made != NULL)
		*made = (struct sighting){.read = {.status = -ENOENT, .as_of = as_of}};
	return made;
}

/* ---- Using ---- */

struct sighting *sightings_take(struct fs *fs, fuse_req_t req, uint32_t log, struct service_bytes key)
{
	struct sighting **const place = &fs->keys->sightings.all[slot_of(req, log, key)];
	struct sighting *const found = *place;
	if (found == NULL || found->thread != keys_pid(req) || found->user != fuse_req_ctx(req)->uid ||
	    found->read.log != log || found->read.key.size != key.size ||
	    memcmp(found->read.key.data, key.data, key.size) != 0)
		return NULL;
	*place = NULL;
	return found;
}

void sightings_ask(struct fs *fs, fuse_req_t req, struct key_query *question)
{
	struct sighting *const found = sightings_take(fs, req, question->read.log, keys_key(&question->name));
	if (found == NULL) {
		calls_ask(fs, req, question);
		return;
	}
	const struct service_read *const read = &found->read;
	const bool lacks_value = read->status == 0 && question->read.kind == SERVICE_KEY && read->data == NULL;
	if (lacks_value || fs->draining || calls_changed(fs, read->log, read->key, found->change_count, read->as_of)) {
		/* Any member has this value or a later one. But one that lags could show a key that has expired. */
		if (read->status == 0)
			question->read.fresh = question->accepts_stale = false;
		calls_ask(fs, req, question);
	} else {
		question->read = *read;
		question->answered(fs, req, question, calls_outcome(fs, question, read->status));
	}
	free(found);
}
