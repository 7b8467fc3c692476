#include "cluster/logs/letters.h"

#include "base/observe/observe.h"
#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static int add_attributes(struct log_frame *frame, const struct service_attributes *attributes)
{
	const int size = service_attributes_size(attributes);
	if (size <= 0)
		return size;
	void *encoded = malloc((size_t)size);
	if (encoded == NULL)
		return -ENOMEM;
	service_attributes_encode(attributes, encoded);
	const int rc = log_frame_add_attributes(frame, (struct log_bytes){encoded, (uint32_t)size});
	free(encoded);
	return rc;
}

int letters_frame(const struct cluster *cluster, const struct letters_copy *copy, struct log_frame **frame)
{
	const struct catalog_row *log = catalog_row(&cluster->machine.logs, copy->log);
	if (log == NULL)
		return -EIDRM;
	const uint32_t size = copy->original->size + copy->original->newline;
	const struct log_run run = {log->log.id, 1, size, log->log.next_offset, log->log.stream_end};
	const struct log_session session = {
		.session = CATALOG_ASIDE | copy->reader, .sequence = copy->original->offset + 1, .count = 1};
	int rc = log_frame_create(frame);
	if (rc == 0)
		rc = log_frame_add(*frame, size > 0 ? copy->value : "", size);
	if (rc == 0)
		rc = add_attributes(*frame, copy->attributes);
	if (rc == 0)
		rc = log_frame_add_runs(*frame, &run, 1);
	if (rc == 0)
		rc = log_frame_add_session(*frame, &session);
	return rc;
}

struct readers_row *letters_tracker(const struct catalog *table, uint32_t log)
{
	return readers_named(&table->readers, log, SERVICE_REDRIVE_READER, strlen(SERVICE_REDRIVE_READER));
}

int letters_place_tracker(struct cluster *cluster, const struct service_log *letters)
{
	const struct readers_row *tracker = letters_tracker(&cluster->machine.logs, letters->id);
	struct control control = {.type = CONTROL_MOVE_READER, .log = letters->id, .offset = letters->first_offset};
	if (tracker != NULL) {
		control.reader = tracker->reader.id;
		const bool overtaken = tracker->reader.offset < control.offset && marks_count(tracker) == 0;
		return overtaken ? propose_move(cluster, &control) : 0;
	}
	control.type = CONTROL_CREATE_READER;
	control.key = SERVICE_REDRIVE_READER;
	control.key_size = strlen(control.key);
	control.reader = readers_free_id(&cluster->machine.logs.readers, 0, 0);
	return control.reader == 0 ? -EMLINK : propose_control(cluster, &control);
}

int letters_protect(struct cluster *cluster, uint32_t log)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct service_log *letters = &catalog_known(table, log)->log;
	if (letters_tracker(table, log) != NULL || !readers_set_aside_to(&table->readers, log) ||
	    MUTANT(PASS_HIDES_LETTERS))
		return 0;
	int rc = room_admit(cluster, CONTROL_SIZE + sizeof SERVICE_REDRIVE_READER);
	if (rc == 0)
		rc = letters_place_tracker(cluster, letters);
	if (rc == 0)
		observe_event(OBSERVE_WARNING, "compaction_held", OBSERVE_TEXT("log", letters->name),
		              OBSERVE_TEXT("reader", SERVICE_REDRIVE_READER));
	cluster->host->wake_soon(cluster->host);
	return rc;
}
