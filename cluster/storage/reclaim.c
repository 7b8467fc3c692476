/* Frees disk space: archives the live records of the first segment so that it can be deleted, and merges packs.
 *
 * A segment is archived when two segments' worth of records is trimmed, and either less than a quarter of it is live,
 * or the dead bytes exceed three quarters of the live ones. Packs are merged by the same ratio. So the disk holds at
 * most about twice the live data plus four segments, and a long-lived record is copied about once. A member with a full
 * disk starts earlier. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "log/space.h"

#include <errno.h>
#include <stdlib.h>

#define RECORD_WEIGHT 32u /* the estimated overhead of a record in a segment, in bytes */

void reclaim_init(struct cluster *cluster, uint32_t segment_size)
{
	cluster->storage.reclaim.segment_size = segment_size == 0 ? LOG_SEGMENT_SIZE_DEFAULT : segment_size;
}

size_t reclaim_pack_size(const struct cluster *cluster)
{
	const size_t size = cluster->storage.reclaim.segment_size / 8;
	return size < RECLAIM_PACK_SIZE ? size : RECLAIM_PACK_SIZE;
}

void reclaim_soon(struct cluster *cluster, uint64_t delay_ms)
{
	const uint64_t at = cluster_now(cluster) + delay_ms;
	if (!served_by_views(cluster) && cluster->storage.refill.install.type == 0)
		return;
	if (cluster->storage.reclaim.due_ms == 0 || at < cluster->storage.reclaim.due_ms)
		cluster->storage.reclaim.due_ms = at > 0 ? at : 1;
}

void reclaim_give_up(struct cluster *cluster, uint64_t entry)
{
	cluster->storage.reclaim.given_up = entry;
	reclaim_soon(cluster, 0);
}

void reclaim_adopt(struct cluster *cluster, uint64_t entry)
{
	cluster->storage.reclaim.adopted = entry;
}

void reclaim_keep_recent(struct cluster *cluster)
{
	cluster->storage.reclaim.recall_ms = cluster_now(cluster) + cluster->deadline_ms;
}

/* Pauses the reclaiming of disk space after a failure, and schedules another try. */
static void back_off(struct cluster *cluster)
{
	cluster->storage.reclaim.pause_ms = cluster_now(cluster) + RECLAIM_AGAIN_MS;
	reclaim_soon(cluster, RECLAIM_AGAIN_MS);
}

/* ---- Writing ---- */

void reclaim_write(struct cluster *cluster, void *data, size_t size, uint64_t base)
{
	struct log_job *job;
	if (data == NULL || log_archive_begin(cluster->log, data, size, base, &job) != 0) {
		free(data);
		back_off(cluster);
		return;
	}
	observe_add(OBSERVE_ARCHIVED_BYTES, size);
	cluster->storage.reclaim.job = job;
	disk_run_chore(cluster, job);
}

static void write_collected(struct cluster *cluster)
{
	struct reclaim *reclaim = &cluster->storage.reclaim;
	const size_t size = log_pack_size(reclaim->own.pack);
	void *data = size == 0 ? NULL : malloc(size);
	if (data != NULL)
		log_pack_encode(reclaim->own.pack, data);
	collect_finish(&reclaim->own);
	if (!reclaim->merging) {
		const struct collector *own = &reclaim->own;
		reclaim->unproven = own->missed && !MUTANT(UNREADABLE_ABANDONED) &&
		                    (own->unreadable || scrub_unreadable(cluster, reclaim->head.entry));
		reclaim->vain = size == 0 && own->missed && !own->failed && !reclaim->unproven ? reclaim->vain + 1 : 0;
	}
	if (size > 0) {
		reclaim_write(cluster, data, size, 0);
		return;
	}
	if (!reclaim->merging)
		reclaim->stuck_ms = cluster_now(cluster) + RECLAIM_AGAIN_MS;
	if (reclaim->unproven && reclaim->stuck_ms < cluster->scrub.retry_ms)
		reclaim->stuck_ms = cluster->scrub.retry_ms;
	reclaim_soon(cluster, CHECK_MS);
}

static void collected(struct cluster *cluster)
{
	reclaim_soon(cluster, 0);
}

static void collect(struct cluster *cluster, struct spans *wanted, bool merging)
{
	cluster->storage.reclaim.merging = merging;
	collect_start(cluster, &cluster->storage.reclaim.own, wanted, reclaim_pack_size(cluster), collected);
	reclaim_soon(cluster, CHECK_MS);
}

void reclaim_chore_done(struct cluster *cluster, bool wrote, int status)
{
	cluster->storage.reclaim.job = NULL;
	/* Logs may have been trimmed while their records were copied. */
	if (wrote)
		served_trim(cluster, &cluster->logs.served);
	/* The new pack may have the record that a read failed to find. */
	cluster->storage.refill.missed = cluster->storage.refill.missed && !wrote;
	if (wrote && status != 0)
		back_off(cluster);
	reclaim_soon(cluster, 0);
}

/* ---- The first segment ---- */

/* Fills *spans with each log's range of records in the snapshot at `end`. False if it must wait, or fails. */
static bool load_spans(struct cluster *cluster, struct spans *spans, const struct log_tail *end,
                       const struct spans *before)
{
	struct machine machine;
	/* Reuse the cached spans, unless they were made without the base's snapshot and that is now readable. */
	if (spans->entry == end->entry && (spans->all != NULL || end->entry == 0 || log_base_lost(cluster->log)))
		return true;
	int rc = lookup_machine(cluster, end->entry, &machine);
	if (rc == VERDICT_WAIT) {
		reclaim_soon(cluster, CHECK_MS);
		return false;
	}
	cluster->storage.reclaim.vain = 0;
	cluster->storage.reclaim.unproven = false;
	/* The base has moved, and the deleted segment may not have been fully archived. */
	cluster->storage.refill.doubt = cluster->storage.refill.doubt || before == NULL;
	/* Without the base's snapshot, the first segment's spans begin at their logs' first offsets. */
	if (rc == -ENOENT && before == NULL && log_base_lost(cluster->log)) {
		collect_free(spans);
		spans->entry = end->entry;
		return true;
	}
	if (rc == 0)
		rc = collect_spans(spans, &machine, end, before);
	machine_finish(&machine);
	/* Scrubbing the segment rebuilds a damaged index, including its snapshot. */
	if ((rc == -EBADMSG || rc == -ENOENT) && before != NULL)
		mend_suspect(cluster, end->entry);
	if (rc != 0)
		back_off(cluster);
	return rc == 0;
}

static double weight(uint64_t count, uint64_t size)
{
	return (double)count * RECORD_WEIGHT + (double)size;
}

static double alive_in(const struct catalog *table, const struct spans *spans)
{
	double sum = 0;
	for (size_t i = 0; i < spans->count; i++) {
		const struct log_span *span = &spans->all[i];
		uint64_t position, offset = catalog_floor(table, span->log, &position);
		offset = offset > span->offset ? offset : span->offset;
		position = position > span->position ? position : span->position;
		if (offset < span->next_offset)
			sum += weight(span->next_offset - offset, span->next_position - position);
	}
	return sum;
}

static uint64_t floor_of(const void *table, uint32_t id)
{
	uint64_t position;
	return catalog_floor(table, id, &position);
}

/* Whether archiving the live records of the first segment is worth the copying. Not until two segments' worth of
 * records is trimmed, since retention may be about to empty it anyway. Then it is if few of its records are live, or if
 * it frees nearly as much as it copies. A full disk copies whatever lies before its trimmed records, or before the
 * commands that used up its overflow stores. It continues past the first segment, or the disk would soon be full
 * again. */
static bool is_worth_it(const struct cluster *cluster, const struct log_tail *base, const struct log_tail *head)
{
	const struct reclaim *reclaim = &cluster->storage.reclaim;
	const struct catalog *table = &cluster->logs.served;
	const struct log_tail *end = &cluster->applied;
	struct log_stat stat;
	log_stat(cluster->log, &stat);
	/* The sizes of streams exclude attributes, which may be nearly all that the segments hold. */
	struct log_attributes_stat attributes, first_attributes;
	log_attributes_stat(cluster->log, end->entry, floor_of, table, &attributes);
	log_attributes_stat(cluster->log, head->entry, floor_of, table, &first_attributes);
	double alive = (double)attributes.alive_bytes - alive_in(table, &reclaim->base);
	for (uint32_t i = 0; i < table->count; i++) {
		const struct service_log *log = &table->rows[i]->log;
		alive += weight(log->next_offset - log->first_offset, log->stream_end - log->stream_begin);
	}
	const double all = weight(end->next_offset - base->next_offset,
	                          end->stream_size - base->stream_size + attributes.bytes);
	const double first = weight(head->next_offset - base->next_offset,
	                            head->stream_size - base->stream_size + first_attributes.bytes);
	const double first_alive = alive_in(table, &reclaim->head) + (double)first_attributes.alive_bytes;
	const double dead = all - alive, dead_segments = dead / all * (double)stat.bytes / reclaim->segment_size;
	/* Commands, and the unused rest of a segment that was sealed early, waste space like trimmed records. */
	const bool half_dead = dead_segments >= 0.5 || 2 * first_alive < reclaim->segment_size;
	if (base->entry < reclaim->full_entry && (half_dead || log_overflow_spent(cluster->log)))
		return true;
	return dead_segments >= 2 && (4 * first_alive < first || 4 * dead > 3 * alive);
}

/* Whether a peer lacks the entry, but is reachable and healthy enough to get it soon. */
static bool is_on_its_way(const struct cluster *cluster, const struct peer *peer, uint64_t entry)
{
	if (!presence_has(cluster, peer))
		return false;
	return peer == NULL || (peer->alive.match < entry && peer->alive.condition != SERVICE_DISK_HUNG &&
	                        peer->alive.condition != SERVICE_STALLED && peer->alive.condition != SERVICE_REJECTS &&
	                        !peer->alive.deaf);
}

/* Whether to archive the first segment to compress it. Unless the disk is full, waits for members that need it. */
static bool is_due_to_shrink(struct cluster *cluster, const struct log_tail *head)
{
	const struct machine_members *members = &cluster->machine.members;
	struct log_stat stat;
	log_stat(cluster->log, &stat);
	if (!cluster->logs.served.compresses || stat.segments - 1 <= RECLAIM_PLAIN_SEGMENTS)
		return false;
	if (stat.segments - 1 > RECLAIM_WAIT_SEGMENTS || disk_lacks_room(cluster))
		return true;
	for (size_t i = 0; i < members->count; i++) {
		const struct peer *peer = peer_known(cluster, members->members[i].id);
		if (members->members[i].id != cluster->identity.id && members->members[i].role != SERVICE_SPARE &&
		    is_on_its_way(cluster, peer, head->entry)) {
			reclaim_soon(cluster, CHECK_MS);
			return false;
		}
	}
	return true;
}

bool reclaim_has_time(struct cluster *cluster, const struct log_job *job, const struct log_read *read)
{
	const struct reclaim *reclaim = &cluster->storage.reclaim;
	struct log_stat stat;
	if (!cluster->logs.served.compresses || (job != NULL ? job != reclaim->job : read != &reclaim->own.read))
		return false;
	log_stat(cluster->log, &stat);
	return stat.segments - 1 <= RECLAIM_PLAIN_SEGMENTS + 1 && cluster->storage.refill.install.type == 0 &&
	       !disk_lacks_room(cluster);
}

/* Whether any of the missing ranges is a damaged part of the archive. That needs repair at once: after a restart it
 * would pass for a good copy, and the segment would be deleted. */
static bool has_holes(const struct cluster *cluster, const struct spans *lacking)
{
	struct log_span archived;
	for (size_t i = 0; i < lacking->count; i++) {
		const struct log_span *span = &lacking->all[i];
		if (log_archive_first(cluster->log, span->log, &archived) && archived.log == span->log &&
		    span->offset < archived.next_offset)
			return true;
	}
	return false;
}

/* Whether the first segment must stay, because a member that missed an answer may still ask for its batch's offsets. */
static bool is_recalled(const struct cluster *cluster, const struct log_tail *base, const struct log_tail *head)
{
	const uint64_t now_ms = cluster_now(cluster);
	if (now_ms >= cluster->storage.reclaim.recall_ms || !cluster_leads(cluster) || disk_lacks_room(cluster))
		return false;
	const uint64_t young = age_older(&cluster->expiry.age, cluster->deadline_ms, now_ms);
	for (size_t i = 0; i < cluster->machine.session_count; i++) {
		const struct machine_session *session = cluster->machine.sessions[i];
		for (uint32_t k = 0; session->key == 0 && k < session->count; k++) {
			const uint64_t entry = session->results[k].entry;
			if (entry >= young && entry > base->entry && entry <= head->entry)
				return true;
		}
	}
	return false;
}

/* Starts archiving the first segment, or deletes it once that is done. Returns true if it did either. */
static bool reclaim_head(struct cluster *cluster, const struct log_tail *base)
{
	struct reclaim *reclaim = &cluster->storage.reclaim;
	const bool installs = cluster->storage.refill.install.type != 0;
	struct spans lacking = {0};
	struct log_tail head;
	if (!log_head(cluster->log, &head))
		return false;
	if (head.entry > cluster->applied.entry || is_recalled(cluster, base, &head) ||
	    !load_spans(cluster, &reclaim->head, &head, &reclaim->base) ||
	    collect_lacking(cluster, &reclaim->head, &lacking) != 0) {
		reclaim_soon(cluster, CHECK_MS);
		return false;
	}
	const bool wanted = lacking.count > 0 && (installs || base->entry < reclaim->given_up ||
	                                          has_holes(cluster, &lacking) || is_due_to_shrink(cluster, &head) ||
	                                          is_worth_it(cluster, base, &head));
	bool done = false;
	if (lacking.count == 0 || reclaim->vain >= RECLAIM_TRIES || (wanted && MUTANT(HEAD_NOT_ARCHIVED))) {
		if (lacking.count > 0 && reclaim->vain >= RECLAIM_TRIES)
			observe_event(OBSERVE_ERROR, "records_abandoned", OBSERVE_NUMBER("entry", head.entry));
		reclaim->unproven = false;
		done = log_trim(cluster->log, head.next_offset, NULL) == 0;
		reclaim_soon(cluster, CHECK_MS);
	} else if (wanted && cluster_now(cluster) >= reclaim->stuck_ms) {
		collect(cluster, &lacking, false);
		done = true;
	} else if (wanted && !installs) {
		if (reclaim->own.missed)
			refill_ask(cluster, &lacking);
		reclaim_soon(cluster, RECLAIM_AGAIN_MS);
	}
	collect_free(&lacking);
	return done;
}

/* ---- All ---- */

static void merge(struct cluster *cluster)
{
	struct spans sparse = {0};
	const int count = log_archive_sparse(cluster->log, reclaim_pack_size(cluster), &sparse.all);
	sparse.count = count > 0 ? (size_t)count : 0;
	if (count > 0)
		collect(cluster, &sparse, true);
	collect_free(&sparse);
}

/* Installing a snapshot discards the segments, so this archives their live records first, to save fetching them. Only
 * the leader knows which are live. No segment is deleted while a provisional pack (fetched for this install) exists or
 * is requested: it could replace the permanent pack with the same records, and then be abandoned. */
static void prepare_install(struct cluster *cluster, const struct log_tail *base)
{
	const struct spans none = {0};
	/* The leader's trims also cover the records that were applied since it told them. */
	served_trim(cluster, &cluster->storage.refill.floors);
	if (!catalog_active(&cluster->storage.refill.floors))
		refill_ask(cluster, &none);
	else if (log_archive_provisional(cluster->log) != 0 || cluster->storage.refill.number != 0 ||
	         ((!load_spans(cluster, &cluster->storage.reclaim.base, base, NULL) || !reclaim_head(cluster, base)) &&
	          !cluster->lookups.out))
		refill_ask(cluster, &cluster->storage.refill.wanted);
}

static void look(struct cluster *cluster)
{
	struct refill *refill = &cluster->storage.refill;
	struct log_tail base;
	log_base(cluster->log, &base);
	if (disk_lacks_room(cluster))
		cluster->storage.reclaim.full_entry = cluster->applied.entry;
	if (refill->install.type != 0) {
		prepare_install(cluster, &base);
		return;
	}
	/* Keep packs fetched for a snapshot until entries arrive instead: another leader's may need them. */
	if (cluster->applied.entry > refill->applied && log_archive_provisional(cluster->log) != 0)
		log_archive_abandon(cluster->log);
	if (log_archive_provisional(cluster->log) != 0 || !catalog_active(&cluster->logs.served) ||
	    !reads_settled(cluster)) {
		reclaim_soon(cluster, CHECK_MS);
		return;
	}
	if (!load_spans(cluster, &cluster->storage.reclaim.base, &base, NULL))
		return;
	refill->doubt = refill->doubt && !MUTANT(NO_REFILL) && refill_ask(cluster, &cluster->storage.reclaim.base);
	/* Segments that were given up before a restart may still be there. Their records are checked once they go. */
	refill->unsure = refill->unsure && (refill->doubt || log_trim_is_pending(cluster->log));
	/* A read missed a record, but the archive is complete. So an index that was rebuilt from a damaged segment
	 * before startup lacks it, and only a scrub can tell which. */
	if (refill->missed && !refill->doubt)
		scrub_hurry(cluster);
	refill->missed = false;
	if (!reclaim_head(cluster, &base))
		merge(cluster);
}

void reclaim_start(struct cluster *cluster)
{
	struct reclaim *reclaim = &cluster->storage.reclaim;
	if (reclaim->due_ms == 0 || reclaim->own.out || cluster_now(cluster) < reclaim->due_ms ||
	    cluster_now(cluster) < reclaim->pause_ms || core_installing(cluster->core))
		return;
	reclaim->due_ms = 0;
	if (reclaim->own.pack != NULL)
		write_collected(cluster);
	else if (!refill_write(cluster))
		look(cluster);
}

void reclaim_finish(struct cluster *cluster)
{
	collect_free(&cluster->storage.reclaim.base);
	collect_free(&cluster->storage.reclaim.head);
	collect_finish(&cluster->storage.reclaim.own);
	refill_finish(cluster);
	log_read_finish(&cluster->expiry.read);
}
