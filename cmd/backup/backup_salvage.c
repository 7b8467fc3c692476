/* Turns the records that a restore has rescued from a damaged backup into logs without holes.
 *
 * Each log begins after its last hole. The records before each hole are copied to a fragment, as a backup does at a
 * gap. In a compacted log they join the kept records instead, so that it loses only the damaged keys. */
#include "cmd/backup/backup_code.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#define ORIGINS_FROM (UINT32_MAX / 4 * 3) /* a folder stores its companions under ids above this */

struct salvage {
	struct backup_state *state;
	struct backup_reader archive; /* reads back the records that the restore has rescued */
	struct fill *fill;
	struct clog_error *err;
	uint32_t last_id;   /* the highest log id in use, in the state or in the packs */
	uint32_t log_count; /* including companions */
	uint64_t losses;
	struct service_log *target;      /* the log that receives the records being copied */
	const struct service_log *owner; /* if `target` is a companion: the compacted log that it belongs to */
};

static bool has_name(const struct backup_state *state, const char *name)
{
	for (size_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++)
		if (strcmp(state->logs[slot].name, name) == 0)
			return true;
	return false;
}

/* Adds an empty log with an unused id to the state, and makes it salvage->target. */
static void add_target(struct salvage *salvage, const struct service_log *like, bool rename)
{
	struct service_log made;
	do
		made = backup_fragment_like(like, ++salvage->last_id, rename);
	while (backup_log(salvage->state, made.id)->name[0] != '\0' || (rename && has_name(salvage->state, made.name)));
	made.first_offset = made.next_offset = made.stream_begin = made.stream_end = 0;
	salvage->target = backup_log(salvage->state, made.id);
	*salvage->target = made;
}

static int append(struct salvage *salvage, struct fill_record *item)
{
	item->log = salvage->target->id;
	backup_state_extend(salvage->state, salvage->target, item);
	return fill_archive(salvage->fill, item, salvage->err);
}

static int note_position(void *arg, const struct fill_record *item, struct clog_error *err)
{
	*(uint64_t *)arg = item->position;
	return 0;
}

/* Makes a log begin at `offset`, which is that of a rescued record or the log's end, and looks up its position. */
static int begin_at(struct salvage *salvage, struct service_log *log, uint32_t id, uint64_t offset)
{
	const struct log_span first = {.log = id, .offset = offset, .next_offset = MIN(offset + 1, log->next_offset)};
	log->first_offset = offset;
	log->stream_begin = log->stream_end;
	return backup_walk(&salvage->archive, &first, id, note_position, &log->stream_begin, salvage->err);
}

/* ---- Fragments ---- */

static int add_to_fragment(void *arg, const struct fill_record *item, struct clog_error *err)
{
	struct fill_record moved = *item;
	struct service_bytes own = {item->attributes.data, item->attributes.size};
	if (item->record.time_ns == 1 && cluster_copy_decode(&own)) /* a kept record of an unknown log */
		moved.attributes.size = own.size;
	return append(arg, &moved);
}

static int save_fragment(struct salvage *salvage, const struct service_log *log, const struct log_span *span)
{
	struct backup_state *const state = salvage->state;
	if (salvage->log_count > SERVICE_LOGS_MAX) {
		backup_report(&salvage->losses,
		              "records %" PRIu64 " to %" PRIu64
		              " of the log '%s' were not restored: too many logs (at most %u); restore it with --log",
		              span->offset, span->next_offset - 1, log->name, SERVICE_LOGS_MAX);
		return 0;
	}
	salvage->log_count++;
	add_target(salvage, log, true);
	struct service_log *const made = salvage->target;
	if (backup_log(state, log->id) == log)
		state->fragments[made->id % SERVICE_LOG_SLOTS] = (struct backup_fragment){made->id,
		                                                                          backup_origin(state, log)};
	const int rc = backup_walk(&salvage->archive, span, span->log, add_to_fragment, salvage, salvage->err);
	return rc == 0 ? begin_at(salvage, made, span->log, span->offset) : rc;
}

/* Reports each hole in *rest, and advances *rest past the last one. If `saves`, the records before each hole become a
 * fragment. */
static int pass_holes(struct salvage *salvage, const struct service_log *log, bool saves, struct log_span *rest)
{
	int rc = 0;
	for (struct log_span lost = *rest; rc == 0 && log_archive_lacks(salvage->fill->log, &lost); lost = *rest) {
		backup_report(&salvage->losses,
		              "records %" PRIu64 " to %" PRIu64
		              " of the log '%s' are lost: they are damaged or missing in the backup",
		              lost.offset, lost.next_offset - 1, log->name);
		if (saves && rest->offset < lost.offset)
			rc = save_fragment(salvage, log, &(struct log_span){rest->log, rest->offset, lost.offset});
		rest->offset = lost.next_offset;
	}
	return rc;
}

/* For a backup whose state is lost: saves the records of one log id under a made-up name. */
static int save_unknown(struct salvage *salvage, struct log_span rest)
{
	struct service_log log = {.id = rest.log};
	(void)snprintf(log.name, sizeof log.name, "unnamed-%" PRIu32, rest.log);
	int rc = pass_holes(salvage, &log, true, &rest);
	if (rc == 0)
		rc = save_fragment(salvage, &log, &rest);
	log_archive_trim(salvage->fill->log, log.id, UINT64_MAX, 0);
	return rc;
}

/* ---- Kept records ---- */

static int add_to_companion(void *arg, const struct fill_record *item, struct clog_error *err)
{
	static unsigned char room[LOG_ATTRIBUTES_SIZE_MAX + CLUSTER_ORIGIN_SIZE];
	struct salvage *const salvage = arg;
	struct service_bytes attributes = {item->attributes.data, item->attributes.size};
	const struct service_record original = {
		.offset = item->record.offset, .time_ns = item->record.time_ns, .attributes = attributes};
	if (item->log == salvage->owner->id)
		attributes = cluster_copy_encode(&original, room);
	else if (cluster_copy_offset(attributes) >= salvage->owner->first_offset)
		return 0; /* the owner still has this record: the state that records its compaction is lost */
	struct fill_record copy = {.position = salvage->target->stream_end,
	                           .record = {salvage->target->next_offset, 1, 1, 1, item->record.size},
	                           .data = item->data,
	                           .attributes = {attributes.data, attributes.size}};
	return append(salvage, &copy);
}

/* Replaces a companion by a new one with its surviving records, followed by its owner's records below `offset`. */
static int renew_companion(struct salvage *salvage, struct service_log *old, struct service_log *owner, uint64_t offset)
{
	const struct log_span copies = {old->id, old->first_offset, old->next_offset};
	const struct log_span records = {owner->id, owner->first_offset, offset};
	add_target(salvage, old, false);
	salvage->owner = owner;
	salvage->state->owners[salvage->target->id % SERVICE_LOG_SLOTS] = owner->id;
	int rc = backup_walk(&salvage->archive, &copies, old->id, add_to_companion, salvage, salvage->err);
	if (rc == 0)
		rc = backup_walk(&salvage->archive, &records, owner->id, add_to_companion, salvage, salvage->err);
	log_archive_trim(salvage->fill->log, old->id, UINT64_MAX, 0);
	*old = (struct service_log){0};
	return rc;
}

/* ---- All logs ---- */

static int salvage_log(struct salvage *salvage, struct service_log *log, bool lacks_end)
{
	struct service_log *const companion = backup_companion(salvage->state, log);
	struct log_span rest = {log->id, log->first_offset, log->next_offset}, copies = {0};
	if (companion != NULL)
		copies = (struct log_span){companion->id, companion->first_offset, companion->next_offset};
	int rc = pass_holes(salvage, log, companion == NULL, &rest);
	const bool has_holes = rest.offset > log->first_offset || log_archive_lacks(salvage->fill->log, &copies);
	if (companion != NULL && has_holes)
		backup_report(
			&salvage->losses,
			"the compacted log '%s' has lost records, so keys may be missing or have older values, and "
			"deleted keys may be back",
			log->name);
	if (rc == 0 && companion != NULL && (has_holes || lacks_end)) {
		rc = renew_companion(salvage, companion, log, rest.offset);
		log->compacted = rest.offset - (lacks_end ? 0 : service_log_start(log));
	}
	if (rc != 0 || rest.offset == log->first_offset)
		return rc;
	rc = begin_at(salvage, log, log->id, rest.offset);
	log_archive_trim(salvage->fill->log, log->id, log->first_offset, log->stream_begin);
	return rc;
}

static int salvage_logs(struct salvage *salvage, bool lacks_end)
{
	struct backup_state *const state = salvage->state;
	struct log *const packs = salvage->fill->log;
	struct log_span span;
	int rc = 0;
	for (uint32_t id = 0; log_archive_first(packs, id, &span) && span.log < ORIGINS_FROM; id = span.log + 1)
		salvage->last_id = span.log;
	for (const struct service_log *log = state->logs; log < state->logs + SERVICE_LOG_SLOTS; log++) {
		salvage->last_id = MAX(salvage->last_id, log->id);
		salvage->log_count += log->name[0] != '\0';
	}
	const uint32_t last_old = salvage->last_id;
	for (struct service_log *log = state->logs; rc == 0 && log < state->logs + SERVICE_LOG_SLOTS; log++)
		if (log->name[0] != '\0' && log->id <= last_old && !cluster_is_companion(log->name))
			rc = salvage_log(salvage, log, lacks_end);
	for (uint64_t id = 1;
	     rc == 0 && state->size == 0 && id <= UINT32_MAX && log_archive_first(packs, (uint32_t)id, &span);
	     id = span.log + 1ULL)
		if (span.log <= last_old || span.log >= ORIGINS_FROM)
			rc = save_unknown(salvage, span);
	return rc;
}

int backup_salvage(struct backup_reader *reader, struct fill *fill, struct clog_error *err)
{
	struct salvage salvage = {
		&reader->state, {reader->path, reader->state, fill->log, .salvages = true}, fill, err};
	if (reader->state.size == 0 && !log_archive_first(fill->log, 0, &(struct log_span){0}))
		return backup_fail(reader->path, -EBADMSG, err);
	if (reader->state.size == 0)
		backup_report(&salvage.losses,
		              "the names of the logs, the readers and all settings are lost, and so is the access "
		              "list: set it again before clients can connect");
	else if (reader->lacks_end)
		backup_report(
			&salvage.losses,
			"the end of the stream is lost: every log may lack its latest records, and readers start over");
	else if (reader->lacks_slips)
		backup_report(&salvage.losses, "a part of the list of waiting jobs is lost, so jobs may run early");
	int rc = salvage_logs(&salvage, reader->lacks_end);
	if (rc == 0)
		rc = fill_finish(fill, err);
	if (rc != 0)
		return rc;
	rc = backup_state_revise(&reader->state);
	return rc == 0 ? (int)salvage.losses : backup_fail(reader->path, rc, err);
}
