/* Deciding when the first segment goes and when packs are merged, and doing it. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "log/space.h"

#include <errno.h>
#include <stdlib.h>

#define RECORD_WEIGHT 32u /* bytes that a record is taken to need in a segment besides its own */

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

/* Something failed: it is tried again, but not at once. */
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
	/* The pack may have brought what a read missed. */
	cluster->storage.refill.missed = cluster->storage.refill.missed && !wrote;
	if (wrote && status != 0)
		back_off(cluster);
	reclaim_soon(cluster, 0);
}

/* ---- The first segment ---- */

/* Makes the spans of the state at an end, unless they are made. False also while the state is looked up. */
static bool load_spans(struct cluster *cluster, struct spans *spans, const struct log_tail *end,
                       const struct spans *before)
{
	struct machine machine;
	/* The state at the base may have become readable since they were made without it. */
	if (spans->entry == end->entry && (spans->all != NULL || end->entry == 0 || log_base_lost(cluster->log)))
		return true;
	int rc = lookup_machine(cluster, end->entry, &machine);
	if (rc == VERDICT_WAIT) {
		reclaim_soon(cluster, CHECK_MS);
		return false;
	}
	cluster->storage.reclaim.vain = 0;
	cluster->storage.reclaim.unproven = false;
	/* The segment may have gone without some of its records. */
	cluster->storage.refill.doubt = cluster->storage.refill.doubt || before == NULL;
	/* Without the state at the base, the first segment's spans begin where their logs do. */
	if (rc == -ENOENT && before == NULL && log_base_lost(cluster->log)) {
		collect_free(spans);
		spans->entry = end->entry;
		return true;
	}
	if (rc == 0)
		rc = collect_spans(spans, &machine, end, before);
	machine_finish(&machine);
	/* A damaged index is made anew, with its state, when its segment is verified. */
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

/* Whether to copy the live records of the first segment. Not while less than two segments are dead: the logs that fill
 * it may just be losing it by their retention. Then at once if it has few; else when that frees nearly as much as is
 * copied. A full disk copies whatever lies before its dead records, or before the commands that have used up its
 * overflow stores; and it goes on after the first segment is free, or appends would meet the full disk again and
 * again. */
static bool is_worth_it(const struct cluster *cluster, const struct log_tail *base, const struct log_tail *head)
{
	const struct reclaim *reclaim = &cluster->storage.reclaim;
	const struct catalog *table = &cluster->logs.served;
	const struct log_tail *end = &cluster->applied;
	struct log_stat stat;
	log_stat(cluster->log, &stat);
	/* No stream counts attributes, and they may be nearly all that the segments hold. */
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
	/* Commands, and the unused rest of a segment that has ended early, take space like dead records. */
	const bool half_dead = dead_segments >= 0.5 || 2 * first_alive < reclaim->segment_size;
	if (base->entry < reclaim->full_entry && (half_dead || log_overflow_spent(cluster->log)))
		return true;
	return dead_segments >= 2 && (4 * first_alive < first || 4 * dead > 3 * alive);
}

/* Whether a member lacks an entry, and can be expected to get it. */
static bool is_on_its_way(const struct cluster *cluster, const struct peer *peer, uint64_t entry)
{
	if (!presence_has(cluster, peer))
		return false;
	return peer == NULL || (peer->alive.match < entry && peer->alive.condition != SERVICE_DISK_HUNG &&
	                        peer->alive.condition != SERVICE_STALLED && !peer->alive.deaf);
}

/* Whether compression calls for the first segment. A disk that is full waits for no other member. */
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

/* Whether the archive has damage among these. It is repaired at once: after a restart it would be taken for a good
 * copy, and the segment would go. */
static bool has_holes(const struct cluster *cluster, const struct spans *lacking)
{
	struct log_span kept;
	for (size_t i = 0; i < lacking->count; i++) {
		const struct log_span *span = &lacking->all[i];
		if (log_archive_first(cluster->log, span->log, &kept) && kept.log == span->log &&
		    span->offset < kept.next_offset)
			return true;
	}
	return false;
}

/* Whether place_recall may still need the first segment: a member that has missed an answer asks until its deadline. */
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

/* Archives the first segment, or lets it go when that is done. True when it did either. */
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

/* Installing throws the segments away: what is alive in them is archived first, so that it need not come over the
 * network. Only the leader knows what that is. Nothing may go on the strength of a provisional pack, nor while one may
 * be on its way: it would replace the pack that has the same records for good. */
static void prepare_install(struct cluster *cluster, const struct log_tail *base)
{
	const struct spans none = {0};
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
	/* Another leader may send a base that they serve for, unless it sends entries. */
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
	refill->unsure = refill->unsure && refill->doubt;
	/* The archive need not have what a read has missed. An index that was made of a damaged store before the start
	 * lacks the runs that were lost there, and nothing tells which one it is. */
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
