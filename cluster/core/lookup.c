#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static const struct lookup_cached *find(const struct cluster *cluster, const struct lookup_question *question)
{
	const uint64_t now_ms = cluster_now(cluster);
	for (size_t i = 0; i < LOOKUP_ANSWERS_MAX; i++) {
		const struct lookup_cached *cached = &cluster->lookups.cached[i];
		const struct lookup_question *other = &cached->question;
		if (now_ms < cached->until_ms && other->number == question->number && other->kind == question->kind &&
		    other->viewed == question->viewed && other->log == question->log)
			return cached;
	}
	return NULL;
}

/* Caches the result of a read that has ended with `status`, in place of the oldest one, and frees the read. */
static const struct lookup_cached *cache(struct cluster *cluster, struct log_read *read,
                                         const struct lookup_question *question, int status)
{
	struct lookups *lookups = &cluster->lookups;
	struct lookup_cached *cached = &lookups->cached[lookups->turn++ % LOOKUP_ANSWERS_MAX];
	const bool of_record = read->kind == LOG_READ_STAT || read->kind == LOG_READ_LOCATE;
	const size_t size = status == 0 && !of_record ? read->data_size : 0;
	free(cached->answer.data);
	*cached = (struct lookup_cached){
		.question = *question,
		.answer = {read->record, read->record_stream, size > 0 ? malloc(size) : NULL, size},
		.status = status,
		.until_ms = of_record ? UINT64_MAX : cluster_now(cluster) + LOOKUP_BYTES_MS};
	if (cached->answer.data != NULL) {
		memcpy(cached->answer.data, read->data, size);
		lookups->expire_ms = cached->until_ms;
	} else if (size > 0) {
		cached->status = -ENOMEM;
	}
	if (cached->status != 0)
		cached->until_ms = cluster_now(cluster) + LOOKUP_ERROR_MS;
	if (status != 0 && (of_record || read->kind == LOG_READ_RECORD))
		disk_read_failed(cluster, read, status);
	log_read_finish(read);
	return cached;
}

static void read_done(void *arg, struct log_read *read)
{
	struct cluster *cluster = arg;
	struct lookups *lookups = &cluster->lookups;
	lookups->out = false;
	const int status = log_read_end(cluster->log, read);
	/* Do not cache -ESTALE: the segment was just deleted, but the archive may have the record. */
	if (lookups->outdated || status == -ESTALE)
		log_read_finish(read);
	else
		cache(cluster, read, &lookups->asked, status);
	cluster->hooks->lookup_done(cluster);
	cluster->host->wake_soon(cluster->host);
}

/* Reads the answer to a question and caches it. Returns NULL if the caller has to wait for a read on another thread. */
static const struct lookup_cached *ask(struct cluster *cluster, const struct lookup_question *question)
{
	struct lookups *lookups = &cluster->lookups;
	struct log_read *read = &lookups->read;
	if (lookups->out || cluster->stopped)
		return NULL;
	*read = (struct log_read){.kind = question->kind,
	                          .viewed = question->viewed,
	                          .log = question->log,
	                          .offset = question->number,
	                          .position = question->number,
	                          .entry = question->number,
	                          .size = question->kind == LOG_READ_RANGE ? LOOKUP_GROUP_SIZE : 1};
	lookups->asked = *question;
	lookups->outdated = false;
	const int rc = log_read_begin(cluster->log, read);
	const bool yields = rc == 0 && question->kind == LOG_READ_RANGE && lookups->groups++ == LOOKUP_GROUPS_IN_A_ROW;
	if (yields)
		disk_send(cluster, read, read_done);
	lookups->out = yields || (rc == 0 && !disk_read(cluster, read, read_done));
	lookups->groups = lookups->out ? 0 : lookups->groups;
	return lookups->out ? NULL : cache(cluster, read, question, rc == 0 ? log_read_end(cluster->log, read) : rc);
}

int lookup(struct cluster *cluster, struct lookup_question question, struct lookup_answer *answer)
{
	const struct lookup_cached *cached = find(cluster, &question);
	if (cached == NULL)
		cached = ask(cluster, &question);
	*answer = cached != NULL ? cached->answer : (struct lookup_answer){0};
	return cached != NULL ? cached->status : VERDICT_WAIT;
}

int lookup_record(struct cluster *cluster, enum log_read_kind kind, uint32_t log, uint64_t number,
                  struct lookup_answer *answer)
{
	const int rc = lookup(cluster, (struct lookup_question){kind, true, log, number}, answer);
	return rc < 0 ? -EIO : rc;
}

int lookup_small(struct cluster *cluster, uint32_t log, uint64_t first, uint64_t offset, struct lookup_answer *answer)
{
	const uint64_t from = MAX(first, offset - offset % LOOKUP_GROUP);
	const int rc = lookup(cluster, (struct lookup_question){LOG_READ_RANGE, true, log, from}, answer);
	if (rc == VERDICT_WAIT)
		return rc;
	const struct log_read group = {.data = answer->data, .data_size = (uint32_t)answer->size};
	const void *data;
	for (uint32_t at = 0; rc == 0 && log_read_next(&group, &at, &answer->record, &data);) {
		if (answer->record.offset != offset)
			continue;
		*answer = (struct lookup_answer){answer->record, 0, (void *)data, answer->record.size};
		return 0;
	}
	/* The batch read misses the record if it is older or was cut short, or if a neighbour is damaged. */
	return lookup_record(cluster, LOG_READ_RECORD, log, offset, answer);
}

int lookup_machine(struct cluster *cluster, uint64_t entry, struct machine *machine)
{
	struct lookup_answer state;
	machine_init(machine);
	const int rc = lookup(cluster, (struct lookup_question){.kind = LOG_READ_STATE, .number = entry}, &state);
	return rc == 0 ? machine_decode(machine, state.data, state.size) : rc;
}

void lookup_expire(struct cluster *cluster, uint64_t now_ms)
{
	struct lookups *lookups = &cluster->lookups;
	lookups->outdated = lookups->outdated || now_ms == UINT64_MAX;
	if (lookups->expire_ms == 0 && now_ms != UINT64_MAX)
		return;
	if (now_ms >= lookups->expire_ms)
		lookups->expire_ms = 0;
	for (size_t i = 0; i < LOOKUP_ANSWERS_MAX; i++) {
		struct lookup_cached *cached = &lookups->cached[i];
		if (cached->until_ms == 0 || now_ms < cached->until_ms)
			continue;
		free(cached->answer.data);
		*cached = (struct lookup_cached){0};
	}
}

void lookup_finish(struct cluster *cluster)
{
	lookup_expire(cluster, UINT64_MAX);
}
