/* known: the client's cache of readers, filled from servers' answers. Answers may arrive out of order, so the commit
 * index in each decides which is newer. */
#include "client/private.h"

#include "base/search/search.h"
#include "proto/clog.pb-c.h"
#include "service/readers/activity.h"
#include "service/topics/configs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A cached reader. It stays in its slot after the reader is removed, so that an older answer cannot revive it. */
struct known_reader {
	struct service_reader reader;
	char dead_letter[SERVICE_LOG_NAME_SIZE];
	struct service_activity activity; /* from the last SERVICE_FIND_READERS with `survey` */
	uint64_t entry;
	uint64_t answer; /* the serial number of the last answer that listed this reader */
	bool exists;
};

/* Orders readers by log, then by name. */
static int compare_reader(const struct service_reader *reader, uint32_t log, const char *name)
{
	if (reader->log != log)
		return reader->log < log ? -1 : 1;
	return strcmp(reader->name, name);
}

/* The index of the first reader at or after a log and a name; with `after`, strictly after them. */
static size_t search(const struct known_readers *known, uint32_t log, const char *name, bool after)
{
	return SEARCH_FIRST(i, 0, known->count,
	                    compare_reader(&known->sorted[i]->reader, log, name) >= (after ? 1 : 0));
}

static struct known_reader *at(const struct known_readers *known, uint32_t log, size_t index)
{
	return index < known->count && known->sorted[index]->reader.log == log ? known->sorted[index] : NULL;
}

static struct known_reader *with_id(const struct known_readers *known, uint32_t id)
{
	struct known_reader *row = known->slots[id % SERVICE_READER_SLOTS];
	return row != NULL && row->exists && row->reader.id == id ? row : NULL;
}

/* Returns the row's reader, or NULL if there is no row or the reader's log was removed. */
static const struct service_reader *show(struct service *service, const struct known_reader *row)
{
	struct service_log log;
	return row != NULL && service_log(service, row->reader.log, &log) == 0 ? &row->reader : NULL;
}

const struct service_reader *known_reader(struct service *service, uint32_t id)
{
	return show(service, with_id(&client_of(service)->readers, id));
}

const struct service_reader *known_from(struct service *service, uint32_t log, const char *name, bool after)
{
	const struct known_readers *known = &client_of(service)->readers;
	return show(service, at(known, log, search(known, log, name, after)));
}

struct service_activity known_activity(struct service *service, const struct service_reader *reader, bool surveyed)
{
	const struct known_reader *row = with_id(&client_of(service)->readers, reader->id);
	return row != NULL && surveyed ? row->activity : SERVICE_NO_ACTIVITY;
}

const char *client_dead_letter(const struct client *client, uint32_t reader)
{
	const struct known_reader *row = with_id(&client->readers, reader);
	return row != NULL ? row->dead_letter : "";
}

void known_remove(struct known_readers *known, uint32_t id)
{
	struct known_reader *row = with_id(known, id);
	if (row == NULL)
		return;
	const size_t i = search(known, row->reader.log, row->reader.name, false);
	memmove(&known->sorted[i], &known->sorted[i + 1], (--known->count - i) * sizeof(void *));
	row->exists = false;
}

/* Adds a reader to the cache, unless it was removed, or a newer one (with a higher id) has its slot or name. */
static int insert(struct known_readers *known, uint32_t log, const Clog__V1__ReaderInfo *info)
{
	const size_t size = strlen(info->name);
	if (info->id == 0 || service_reader_name_flaw(info->name, size) != NULL)
		return -EPROTO;
	struct known_reader **slot = &known->slots[info->id % SERVICE_READER_SLOTS];
	if (*slot == NULL)
		*slot = calloc(1, sizeof **slot);
	struct known_reader *row = *slot;
	if (row == NULL)
		return -ENOMEM;
	const struct known_reader *near = at(known, log, search(known, log, info->name, false));
	const uint32_t namesake = near != NULL && strcmp(near->reader.name, info->name) == 0 ? near->reader.id : 0;
	if (row->reader.id >= info->id || namesake > info->id)
		return 0;
	known_remove(known, namesake);
	known_remove(known, row->reader.id);
	free((void *)row->reader.metadata);
	*row = (struct known_reader){
		.reader = {.id = info->id, .log = log}, .activity = SERVICE_NO_ACTIVITY, .exists = true};
	memcpy(row->reader.name, info->name, size + 1);
	const size_t i = search(known, log, info->name, false);
	memmove(&known->sorted[i + 1], &known->sorted[i], (known->count++ - i) * sizeof(void *));
	known->sorted[i] = row;
	return 0;
}

/* After a full list of a log's readers: drops those that no answer numbered above `answers` has listed. */
static void sweep(struct known_readers *known, uint32_t log, uint64_t answers)
{
	size_t i = search(known, log, "", false);
	for (struct known_reader *row; (row = at(known, log, i)) != NULL;) {
		if (row->answer <= answers)
			known_remove(known, row->reader.id);
		else
			i++;
	}
}

static void describe(struct known_reader *row, const Clog__V1__ReaderInfo *info)
{
	static const Clog__V1__Delivery defaults = CLOG__V1__DELIVERY__INIT;
	const Clog__V1__Delivery *message = info->delivery != NULL ? info->delivery : &defaults;
	struct service_delivery *delivery = &row->reader.delivery;
	row->reader.offset = info->offset;
	row->reader.handled = info->handled;
	row->reader.skipped = info->skipped;
	row->reader.failing = info->failing;
	row->reader.held = info->held;
	row->reader.has_agenda = info->has_agenda;
	row->reader.excess = (struct service_excess){info->excess_bytes, info->excess_offset, info->excess_due_ns,
	                                             info->excess_urgent};
	row->reader.waiting = MAX(info->waiting, info->failing); /* at an older server only failed jobs wait */
	SERVICE_DELIVERY_FIELDS(SERVICE_DELIVERY_FROM_MESSAGE)
	snprintf(row->dead_letter, sizeof row->dead_letter, "%s", message->dead_letter);
	service_reader_set_flags(&row->reader, ~0u, info->flags | info->keep);
}

static int take_metadata(struct service_reader *reader, ProtobufCBinaryData bytes)
{
	free((void *)reader->metadata);
	char *const copy = bytes.len > 0 ? calloc(1, bytes.len + 1) : NULL;
	reader->metadata = copy != NULL ? memcpy(copy, bytes.data, bytes.len) : NULL;
	return bytes.len > 0 && copy == NULL ? -ENOMEM : 0;
}

static int take_configs(char text[SERVICE_CONFIGS_SIZE], ProtobufCBinaryData bytes)
{
	struct service_configs configs;
	if (!service_configs_decode(&configs, (const char *)bytes.data, bytes.len))
		return -EPROTO;
	service_configs_encode(configs.values, text);
	return 0;
}

static struct service_activity activity_of(const Clog__V1__ReaderInfo *info)
{
	const Clog__V1__Activity *told = info->activity;
	if (told == NULL)
		return SERVICE_NO_ACTIVITY;
	return (struct service_activity){.workers = told->workers,
	                                 .in_flight = told->in_flight,
	                                 .failing = info->failing,
	                                 .dead = told->dead,
	                                 .age_ms = told->age_ms,
	                                 .waiting = MAX(info->waiting, info->failing)};
}

int known_take(struct known_readers *known, const struct service_command *command,
               const Clog__V1__CommandResponse *response, uint64_t answers)
{
	known->answers++;
	for (size_t i = 0; i < response->n_readers; i++) {
		const Clog__V1__ReaderInfo *info = response->readers[i];
		const int rc = with_id(known, info->id) != NULL ? 0 : insert(known, command->log, info);
		struct known_reader *row = with_id(known, info->id);
		if (rc != 0)
			return rc;
		if (row != NULL)
			row->answer = known->answers;
		if (row != NULL && command->kind == SERVICE_FIND_READERS && command->survey)
			row->activity = activity_of(info);
		if (row == NULL || row->entry > response->commit)
			continue;
		row->entry = response->commit;
		describe(row, info);
		if (take_metadata(&row->reader, info->metadata) != 0)
			return -ENOMEM;
	}
	if (command->kind == SERVICE_FIND_READERS)
		sweep(known, command->log, answers);
	if (command->kind == SERVICE_REMOVE_READER)
		known_remove(known, command->reader);
	if (command->kind == SERVICE_FIND_READERS && command->marks != NULL && command->configs != NULL)
		return take_configs(command->configs, response->configs);
	return 0;
}

void known_finish(struct known_readers *known)
{
	for (size_t i = 0; i < SERVICE_READER_SLOTS; i++) {
		if (known->slots[i] != NULL)
			free((void *)known->slots[i]->reader.metadata);
		free(known->slots[i]);
	}
}
