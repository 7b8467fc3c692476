#include "cluster/core/propose.h"

#include "base/observe/observe.h"
#include "cluster/state.h"
#include "log/space.h"

#include <errno.h>

struct log_header propose_header(struct cluster *cluster, enum log_type type, const struct log_tail *tail)
{
	return (struct log_header){.term = core_term(cluster->core),
	                           .type = type,
	                           .commit = cluster->commit,
	                           .time_ns = clock_stamp(cluster, tail)};
}

int propose_make(struct cluster *cluster, enum log_type type, const void *data, size_t size, struct log_frame **frame)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	struct log_header header = propose_header(cluster, type, &tail);
	struct control control;
	header.extended = type == LOG_CONTROL && control_decode(data, size, &control) == 0 &&
	                  control_is_extended(&control);
	const bool raises = header.extended && control.type == CONTROL_RAISE;
	header.version = raises ? (uint8_t)control.level : catalog_frame_version(&cluster->machine.logs);
	unsigned char mark[ROSTERS_NOTE_SIZE];
	if (type == LOG_BARRIER && size == 0) {
		data = mark;
		size = groups_rosters_mark(cluster, mark);
	}
	struct log_frame *made;
	int rc = log_frame_create(&made);
	if (rc == 0 && size > 0)
		rc = log_frame_add(made, data, size);
	if (rc != 0) {
		log_frame_unref(made);
		return rc;
	}
	log_frame_close(made, &tail, &header);
	*frame = made;
	return 0;
}

int propose_entry(struct cluster *cluster, enum log_type type, const void *data, size_t size)
{
	struct log_frame *frame;
	int rc = propose_make(cluster, type, data, size, &frame);
	if (rc != 0)
		return rc;
	/* A frame that the disk has no room for is refused before it becomes an entry. */
	if (log_room_with_overflow(cluster->log, log_frame_size(frame)) == -ENOSPC) {
		disk_retry_chores(cluster);
		log_frame_unref(frame);
		return -ENOSPC;
	}
	rc = core_submit(cluster->core, cluster_now(cluster), frame);
	log_frame_unref(frame);
	return rc;
}

int propose_control(struct cluster *cluster, const struct control *control)
{
	unsigned char code[CONTROL_SIZE_MAX];
	return propose_entry(cluster, LOG_CONTROL, code, control_encode(control, code));
}

/* ---- The leader's own entries ---- */

bool propose_is_fatal(int status)
{
	return status == -ENOMEM || status == -ENOTRECOVERABLE;
}

int propose_check(struct cluster *cluster, int status)
{
	return propose_is_fatal(status) ? cluster_check(cluster, status, PROPOSE_FAILURE) : status;
}

int propose_own(struct cluster *cluster, const struct control *control, uint32_t size)
{
	int rc = room_admit(cluster, CONTROL_SIZE + size);
	if (rc == 0)
		rc = propose_check(cluster, propose_control(cluster, control));
	if (rc == 0)
		cluster->host->wake_soon(cluster->host);
	return rc;
}

bool propose_must_wait(struct cluster *cluster)
{
	return clock_waits(cluster) || room_is_far_ahead(cluster) || cluster->machine.logs.lost;
}

int propose_records(struct cluster *cluster, struct log_frame *frame)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	const struct log_header header = propose_header(cluster, LOG_RECORDS, &tail);
	log_frame_close(frame, &tail, &header);
	const int rc = core_submit(cluster->core, cluster_now(cluster), frame);
	if (rc != VERDICT_NOT_LEADER)
		cluster_check(cluster, rc, PROPOSE_FAILURE);
	if (rc == 0)
		cluster->host->wake_soon(cluster->host);
	return rc;
}

/* ---- Levels ---- */

/* Returns a member that may not support the level, or 0. An unreachable one may have been downgraded, so it counts. */
static uint64_t old_member(struct cluster *cluster, uint32_t level)
{
	const struct machine_members *members = &cluster->machine.members;
	for (size_t i = 0; i < members->count; i++) {
		const uint64_t id = members->members[i].id;
		const struct peer *peer = peer_find(cluster, id, false);
		if (id != cluster->identity.id && (peer == NULL || peer->level < level || !peer_heard(cluster, id)))
			return id;
	}
	return 0;
}

/* Proposes the first raise of the level, which creates the catalog. */
static int activate(struct cluster *cluster)
{
	struct service_log log;
	served_log(cluster, SERVICE_DEFAULT_LOG, &log);
	struct control control = {.type = CONTROL_LEVEL,
	                          .offset = log.first_offset,
	                          .time_ns = log.time_ns,
	                          .retain_bytes = log.retain_bytes,
	                          .retain_ns = log.retain_ns};
	if (cluster->machine.first_offset > control.offset)
		control.offset = cluster->machine.first_offset;
	for (size_t i = cluster->steps.first; i < cluster->steps.end; i++)
		if (cluster->steps.all[i].records)
			control.time_ns = cluster->steps.all[i].after.time_ns;
	const int rc = border_find_position(cluster, &control, &log);
	return rc == 0 ? propose_control(cluster, &control) : rc;
}

int propose_level(struct cluster *cluster, uint32_t level, uint64_t *member)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct control raise = {.type = CONTROL_RAISE, .level = level};
	if (catalog_level(table) >= level)
		return 0;
	*member = level > CATALOG_LEVEL_MAX ? cluster->identity.id : old_member(cluster, level);
	if (*member != 0)
		return -EPROTONOSUPPORT;
	int rc = catalog_active(table) ? 0 : activate(cluster);
	if (rc == 0 && level > CATALOG_LEVEL)
		rc = propose_control(cluster, &raise);
	if (rc == 0)
		observe_event(OBSERVE_INFO, "level_raised", OBSERVE_NUMBER("to", level));
	return rc;
}

int propose_move(struct cluster *cluster, const struct control *move)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, move->reader);
	const bool forward = move->offset > row->reader.offset, works = row->holder == READERS_WORKERS;
	const struct readers_place place = readers_swap(
		(struct readers_place){move->reader, READERS_SET, row->holder, works ? row->grant : 0, move->offset});
	const struct control set = {.type = CONTROL_PLACES, .value = &place, .value_size = sizeof place};
	const bool keeps = forward && (works || marks_count(row) > 0 || row->agenda != 0) && !MUTANT(MOVE_FORGETS);
	return propose_control(cluster, keeps ? &set : move);
}
