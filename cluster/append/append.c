/* Group commit: while a round is on its way to disk, appends gather in the next batch; there is no timer in it. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

/* One deadline is enough for appends that come within so long of each other. */
#define JOINED_MS 500u
/* What an append counts for in the queue besides its bytes: its records' headers. */
#define RECORD_OVERHEAD 8u

/* Whether more may go into a batch: it is this member's own, plain, and was never given away. What comes under a caller's
 * session stays by itself: it may come again, and not with its neighbours. */
static bool is_open(const struct batch *batch)
{
	return batch->origin == 0 && batch->expected == SERVICE_ANYWHERE && !batch->exposed && !batch->frame_closed &&
	       batch->session == 0 && !batch_is_fenced(batch);
}

/* What an append brings. */
struct load {
	size_t size; /* of its records as they are stored, newlines included */
	size_t attributes_size;
	uint32_t count;
	uint32_t level; /* that it has to wait for, or 0 */
	struct service_dues dues;
	bool overtaken; /* as in enum batch_overtaken */
};

static struct load load_of(const struct cluster *cluster, const struct service_append *append,
                           const struct service_batch *records)
{
	struct load load = {.count = records->count};
	for (uint32_t i = 0; i < load.count; i++)
		load.size += records->sizes[i];
	for (uint32_t i = 0; records->attribute_sizes != NULL && i < load.count; i++) {
		const uint32_t size = records->attribute_sizes[i];
		load.size += size > 0 && service_attributes_newline((struct service_bytes){
						 (const char *)records->attributes + load.attributes_size, size});
		load.attributes_size += size;
	}
	if (load.attributes_size > 0 && service_due_may_be_in(records->attributes, load.attributes_size))
		load.dues = service_dues_of(records, cluster->host->time_ns(cluster->host));
	if (load.dues.any && level_lacks(cluster, SERVICE_AGENDA_LEVEL))
		load.level = SERVICE_AGENDA_LEVEL;
	else if ((load.attributes_size > 0 || append->producer.id != 0) && level_lacks(cluster, LEVEL_OF_ATTRIBUTES))
		load.level = LEVEL_OF_ATTRIBUTES;
	return load;
}

static bool fits_with_runs(const struct batch *batch, const struct service_append *append, const struct load *load)
{
	const size_t run_size = LOG_RUN_SIZE + (append->producer.id != 0 ? PLACE_ROW_SIZE : 0) +
	                        (append->id != NULL ? RECEIPT_SIZE : 0);
	return log_frame_fits_attributes(batch->frame, load->size + (batch->run_count + 2) * run_size, load->count,
	                                 load->attributes_size);
}

/* Whether the append may share a batch with those in it. The machine remembers one offset of a batch; those of further logs are
 * read from its entry, which may be gone after a long outage. So a batch with a patience has one log. Producers' appends
 * are all alike, so that none joins an older batch than its predecessor's. */
static bool is_alike(const struct batch *batch, const struct service_append *append)
{
	if (batch->produced || append->producer.id != 0)
		return batch->produced && append->producer.id != 0;
	if (batch->identified || append->id != NULL)
		return batch->identified && append->id != NULL && batch->patience == append->patience;
	return batch->patience == append->patience && (append->patience == NULL || batch->runs[0].log == append->log);
}

/* The newest waiting batch that is alike or empty, or NULL. */
static struct batch *last_alike(struct cluster *cluster, const struct service_append *append)
{
	struct batch *found = cluster->appends.lists[BATCH_WAITING].last;
	if (found == NULL || found->run_count == 0 || is_alike(found, append))
		return found;
	found = NULL;
	for (struct batch *batch = BATCH_FIRST(cluster, BATCH_WAITING); batch != NULL; batch = batch->next)
		if (is_alike(batch, append))
			found = batch;
	return found;
}

/* Whether this member's disk is nearly full, or another says that its own is. */
static bool any_is_full(const struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->peers.count; i++)
		if (cluster->peers.all[i].alive.condition == SERVICE_DISK_FULL)
			return true;
	return room_is_filling(cluster);
}

/* A full disk takes removals of keys, which have no bytes, but not in a batch with other records. */
static bool mixes_removals(const struct cluster *cluster, const struct batch *batch, const struct load *load)
{
	return (load->size == 0) != (log_frame_data_size(batch->frame) == 0) && any_is_full(cluster);
}

/* The batch that is open, unless it has enough, or cannot take that much more; else a new one. An empty one is as good
 * as new: those who ask for more than any can take leave no more than one behind. */
static struct batch *open_batch(struct cluster *cluster, const struct service_append *append, const struct load *load)
{
	struct batch *batch = last_alike(cluster, append);
	bool plain = append->expected == SERVICE_ANYWHERE && append->session == 0 &&
	             (append->locks[0] | append->locks[1]) == 0;
	if (batch != NULL && is_open(batch) &&
	    (batch->append_count == 0 ||
	     (plain && batch->patience == append->patience && append->deadline < batch->deadline + JOINED_MS &&
	      batch->level == load->level && batch->overtaken == BATCH_IN_TIME && !load->overtaken &&
	      batch_payload(batch) < CLUSTER_BATCH_SIZE &&
	      batch->run_count < (batch_has_parts(batch) ? BATCH_PARTS_MAX : PLACE_RUNS_MAX) &&
	      fits_with_runs(batch, append, load) && !mixes_removals(cluster, batch, load))))
		return batch;
	batch = batch_create();
	if (batch != NULL)
		batch_move(cluster, batch, BATCH_WAITING, NULL);
	return batch;
}

/* A batch has the conditions and the session of its first append. */
static void begin_batch(const struct cluster *cluster, struct batch *batch, const struct service_append *append)
{
	batch->deadline = append->deadline;
	batch->patience = append->patience;
	batch->expected = append->expected;
	/* An older leader gets the stricter condition. */
	batch->by_key = append->by_key && !level_lacks(cluster, SERVICE_KEYS_LEVEL);
	memcpy(batch->locks, append->locks, sizeof batch->locks);
	batch->session = append->session;
	batch->key = append->session_key;
	batch->sequence = append->sequence;
}

static int refused(int status)
{
	observe_refused_appends(status, 1);
	return status;
}

/* An append that may be a repetition is for the leader to judge: the first one may have been appended. That is not so
 * before the cluster has its level, which a refused append should not raise. Sets load->overtaken. */
static int judge(struct cluster *cluster, const struct service_append *append, const struct catalog_row *row,
                 struct load *load)
{
	const bool is_new = append->session == 0 && append->producer.id == 0 && append->id == NULL;
	if (append->id != NULL && level_lacks(cluster, SERVICE_IDS_LEVEL) && members_id_window_ms(cluster) == 0)
		return -ENOPROTOOPT;
	if (append->id != NULL && ids_are_stale(cluster))
		return -EHOSTUNREACH;
	if (is_new && place_is_capped(row, load->size))
		return -EDQUOT;
	if (!load->dues.any || (!is_new && load->level == 0))
		return 0;
	struct service_log log;
	served_log(cluster, append->log, &log); /* the default log may have no row yet */
	load->overtaken = due_is_overtaken(&cluster->logs.served, &log, load->dues);
	return load->overtaken && is_new ? -ERANGE : 0;
}

void append_init(struct cluster *cluster)
{
	cluster->appends.backlog = (struct service_backlog){
		.count.rule = {"appends", "too many appends waiting at this member (at most 65,536)", -EAGAIN,
	                       POOL_SIZES(CLUSTER_QUEUE_COUNT_MAX)},
		.size.rule = {"append_bytes", "too much data waiting to be appended at this member (at most 64 MiB)",
	                      -EAGAIN, POOL_SIZES(CLUSTER_QUEUE_SIZE_MAX), .bytes = 1}};
	dedup_init(&cluster->appends.dedup);
	ids_reset(cluster);
}

int append_op(struct service *service, struct service_append *append, const struct service_batch *records)
{
	struct cluster *cluster = cluster_of(service);
	if (!cluster->started || cluster->stopping || cluster->failure != 0 || service_is_stray(service))
		return refused(-ESHUTDOWN);
	if (cluster->members.removed)
		return refused(join_refuse(cluster));
	const struct catalog_row *row = catalog_offered(&cluster->logs.served, append->log);
	if (append->log != SERVICE_DEFAULT_LOG && row == NULL)
		return refused(served_absence(cluster, append->log));
	if (row != NULL && row->log.compact && !service_batch_has_keys(records))
		return refused(-ENODATA);
	struct load load = load_of(cluster, append, records);
	int rc = judge(cluster, append, row, &load);
	if (rc != 0)
		return refused(rc);
	const size_t counted = load.size + load.attributes_size + (size_t)load.count * RECORD_OVERHEAD;
	rc = service_backlog_admit(&cluster->appends.backlog, append, counted);
	if (rc != 0)
		return refused(rc);
	append->deadline = service_deadline(append->patience, cluster_now(cluster), cluster->deadline_ms);
	if (append->id != NULL && !MUTANT(ID_SENT_LATE))
		append->deadline = MIN(append->deadline, cluster_now(cluster) + SERVICE_ID_DEADLINE_MS);
	struct batch *batch = open_batch(cluster, append, &load);
	if (batch == NULL || place_reserve(batch, append) != 0)
		return refused(-ENOMEM);
	if ((append->log != SERVICE_DEFAULT_LOG || append->producer.id != 0 || append->id != NULL ||
	     load.attributes_size > 0) &&
	    !fits_with_runs(batch, append, &load))
		return -EMSGSIZE;
	rc = batch_add_records(batch, records, load.size, load.attributes_size);
	if (rc != 0)
		/* An empty batch may stay: the next append takes it. */
		return rc == -ENOBUFS ? -EMSGSIZE : refused(rc); /* interfaces count what is too large */
	append->count = load.count;
	place_add(batch, append, (uint32_t)load.size);
	if (append->producer.id != 0)
		produce_add(cluster, batch, append);
	if (append->id != NULL)
		ids_add(cluster, batch, append, records);
	append->begun_ns = cluster->host->time_ns(cluster->host);
	append->next = NULL;
	if (batch->append_count == 0) {
		begin_batch(cluster, batch, append);
		batch->level = load.level;
		batch->overtaken = load.overtaken ? BATCH_OVERTAKEN : BATCH_IN_TIME;
	}
	*batch->last = append;
	batch->last = &append->next;
	batch->append_count++;
	batch->size += counted;
	service_backlog_add(&cluster->appends.backlog, append, counted);
	cluster->host->wake_soon(cluster->host);
	return SERVICE_PENDING;
}

void append_ready_op(struct service *service)
{
	struct cluster *cluster = cluster_of(service);
	/* The queue may have drained meanwhile, or never will again: the turn looks. */
	cluster->host->wake_soon(cluster->host);
}

void append_tell_ready(struct cluster *cluster)
{
	if (service_awaits_room(&cluster->service) && service_backlog_has_drained(&cluster->appends.backlog))
		service_tell_ready(&cluster->service);
}
