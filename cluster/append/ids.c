/* Batches of appends with ids, and the leader's verdicts on their parts. ids.h has the rules. */
#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>

/* Election timeouts for which appends wait for the repair of a receipt. Later ones are refused at once. */
#define REPAIR_TIMEOUTS 4U

/* ---- Batches ---- */

static uint32_t next_caller(struct cluster *cluster)
{
	struct ids *ids = &cluster->appends.ids;
	if (ids->caller == 0 || ids->caller == UINT32_MAX)
		ids->caller = (uint32_t)cluster->host->random(cluster->host) >> 1;
	return ++ids->caller;
}

bool ids_are_stale(struct cluster *cluster)
{
	struct ids *ids = &cluster->appends.ids;
	const uint64_t now_ms = cluster_now(cluster), due_ms = cluster->due.check_at;
	if (due_ms != 0 && now_ms >= due_ms + IDS_STILL_MS) {
		if (now_ms >= ids->wary_ms)
			observe_event(OBSERVE_WARNING, "stood_still",
			              OBSERVE_NUMBER("seconds", (now_ms - due_ms) / 1000));
		ids->wary_ms = now_ms + cluster->deadline_ms;
	}
	return now_ms < ids->wary_ms;
}

void ids_add(struct cluster *cluster, struct batch *batch, const struct service_append *append,
             const struct service_batch *records)
{
	struct part *part = &batch->parts[append->run];
	batch->identified = true;
	*part = (struct part){.receipt = receipt_make(append, records)};
	if (part->receipt.caller == 0)
		part->receipt.caller = next_caller(cluster);
	writers_note(cluster, &part->receipt, append->id->principal);
}

static bool is_late(const struct cluster *cluster, const struct batch *batch)
{
	return cluster_now(cluster) >= batch->deadline && !MUTANT(ID_SENT_LATE);
}

bool ids_withhold(struct cluster *cluster, struct batch *batch)
{
	if (!batch->identified || !(is_late(cluster, batch) || members_leader_lacks_ids(cluster)))
		return false;
	batch->exposed_before = batch->exposed;
	append_settle(cluster, batch, is_late(cluster, batch) ? -EHOSTUNREACH : -ENOPROTOOPT, 0, 0);
	return true;
}

int ids_pack(const struct batch *batch, const void *frame, size_t size, struct buffer *data)
{
	if (buffer_reserve(data, size + (size_t)batch->run_count * RECEIPT_SIZE) != 0)
		return -ENOMEM;
	buffer_add(data, frame, size);
	for (uint32_t i = 0; i < batch->run_count; i++) {
		receipt_encode(&batch->parts[i].receipt, buffer_end(data));
		data->size += RECEIPT_SIZE;
	}
	return 0;
}

int ids_receive(const struct cluster *cluster, struct batch *batch, const void *data, size_t size)
{
	if (size != (size_t)batch->run_count * RECEIPT_SIZE || batch->run_count > BATCH_PARTS_MAX ||
	    batch->expected != SERVICE_ANYWHERE || batch->session != 0 || batch->key != 0 || batch_is_fenced(batch))
		return -EBADMSG;
	if (batch_reserve_parts(batch, batch->run_count) != 0)
		return -ENOMEM;
	for (uint32_t i = 0; i < batch->run_count; i++)
		batch->parts[i] = (struct part){
			.receipt = receipt_decode((const char *)data + (size_t)i * RECEIPT_SIZE)};
	batch->identified = true;
	batch->deadline = cluster_now(cluster) + SERVICE_ID_DEADLINE_MS / 4;
	return 0;
}

/* ---- The leader's verdicts ---- */

static int refuse_for_memory(void)
{
	char unused[POOL_REASON_SIZE]; /* taking it keeps the sentence from a later answer */
	pool_reason(&(struct pool_user){0}, pool_refuse_memory(NULL, -ETOOMANYREFS), false, unused);
	return -ETOOMANYREFS;
}

/* The error with which the leader refuses a batch without looking at its parts; else 0. */
static int obstacle_of(const struct cluster *cluster, const struct batch *batch)
{
	const struct ids *ids = &cluster->appends.ids;
	const uint64_t now_ms = cluster_now(cluster);
	if (is_late(cluster, batch))
		return -EHOSTUNREACH;
	if (ids_window_ms(cluster) == 0)
		return -ENOPROTOOPT;
	if (ids->failed_ms != 0 && now_ms - ids->failed_ms >= cluster_timeouts_ms(cluster, REPAIR_TIMEOUTS))
		return -EREMOTEIO;
	return ids->refusal;
}

bool ids_delay(const struct cluster *cluster, const struct batch *batch)
{
	return batch->identified && !ids_are_loaded(cluster) && !cluster->machine.logs.lost &&
	       obstacle_of(cluster, batch) == 0;
}

/* The outcome of a part whose receipt is in the table, as in struct part; else LOG_RUN_VOID. */
static uint64_t recall(const struct cluster *cluster, const struct receipt *receipt)
{
	const struct ids *ids = &cluster->appends.ids;
	const struct receipt *found = receipts_find(&ids->table, receipt);
	if (found == NULL || found->offset >= PART_REPEATED)
		return LOG_RUN_VOID;
	const bool is_own = found->caller == receipt->caller && !MUTANT(RESEND_IS_REPEAT);
	return found->offset | (is_own ? 0 : PART_REPEATED);
}

/* Gives a new part's run its offset, and gathers its receipt. Returns 0, or the error that refuses it. */
static int place_new(struct cluster *cluster, struct log_run *run, struct receipt receipt, struct service_dues dues)
{
	struct ids *ids = &cluster->appends.ids;
	const struct catalog *const catalog = &cluster->machine.logs;
	const struct catalog_row *const log = catalog_known(catalog, run->log);
	if (place_is_capped(log, run->size))
		return -EDQUOT;
	if (due_is_overtaken(catalog, &log->log, dues))
		return -ERANGE;
	receipt.offset = log->log.next_offset;
	if (receipts_admit(&ids->table, &receipt) != 0) {
		writers_report(cluster, &receipt);
		return -ETOOMANYREFS;
	}
	if (!receipts_fit(&ids->table, 1))
		return refuse_for_memory();
	if (buffer_reserve(&ids->gathered, RECEIPT_SIZE) != 0)
		return -ENOMEM;
	const int rc = receipts_add(&ids->table, &receipt);
	if (rc != 0)
		return rc;
	receipt_encode(&receipt, buffer_end(&ids->gathered));
	ids->gathered.size += RECEIPT_SIZE;
	catalog_place(&cluster->machine.logs, run);
	return 0;
}

/* Returns a part's outcome, as in struct part. Its run is void unless it is new. */
static uint64_t place_part(struct cluster *cluster, struct log_run *run, const struct receipt *receipt,
                           struct service_dues dues)
{
	const struct catalog_row *const log = catalog_offered(&cluster->machine.logs, run->log);
	run->offset = LOG_RUN_VOID;
	run->position = 0;
	if (log == NULL)
		return LOG_RUN_VOID;
	const uint64_t known = recall(cluster, receipt);
	if (known != LOG_RUN_VOID && !(MUTANT(CAP_REFUSES_REPEAT) && place_is_capped(log, run->size)))
		return known;
	const int rc = place_new(cluster, run, *receipt, dues);
	return rc == 0 ? run->offset : LOG_RUN_VOID + (uint64_t)-rc;
}

/* Answers a batch that has no new parts. The receipts of its repeats may not be committed yet. And a part that is
 * refused may repeat one that a newer leader has appended, so a majority must confirm the term first. */
static void settle(struct cluster *cluster, struct batch *batch)
{
	const uint64_t entry = MUTANT(REPEAT_ANSWERED_EARLY) ? 0 : cluster->machine.entry;
	bool refuses = false;
	for (uint32_t i = 0; i < batch->run_count; i++)
		refuses = refuses || batch->parts[i].outcome > LOG_RUN_VOID;
	(refuses ? append_doubt : append_settle)(cluster, batch, 0, entry, batch->parts[0].outcome);
}

bool ids_place(struct cluster *cluster, struct batch *batch, bool first)
{
	struct log_bytes notes = due_notes(cluster, batch);
	bool appends = false;
	batch->exposed_before = batch->exposed;
	const int refusal = obstacle_of(cluster, batch);
	if (refusal != 0) {
		append_settle(cluster, batch, refusal == -ETOOMANYREFS ? refuse_for_memory() : refusal, 0, 0);
		return false;
	}
	for (uint32_t i = 0; i < batch->run_count; i++) {
		catalog_prefetch(&cluster->machine.logs, batch->runs, i, batch->run_count);
		batch->parts[i].outcome = place_part(cluster, &batch->runs[i], &batch->parts[i].receipt,
		                                     due_of_run(cluster, &notes, &batch->runs[i]));
		appends = appends || batch->runs[i].offset != LOG_RUN_VOID;
	}
	/* If other batches are gathered, these answers may depend on them, so the batch must share their entry. */
	if (appends || !first)
		return true;
	settle(cluster, batch);
	return false;
}

void ids_refuse(struct cluster *cluster, struct batch *batch, int status)
{
	for (uint32_t i = 0; i < batch->run_count; i++) {
		struct part *part = &batch->parts[i];
		if (part->outcome == LOG_RUN_VOID)
			continue;
		const uint64_t known = recall(cluster, &part->receipt);
		part->outcome = known != LOG_RUN_VOID ? known : LOG_RUN_VOID + (uint64_t)-status;
	}
	settle(cluster, batch);
}

/* ---- The gathered receipts ---- */

struct log_run ids_place_receipts(struct cluster *cluster)
{
	const struct ids *ids = &cluster->appends.ids;
	struct log_run run = {.log = ids->log, .count = ids->gathered.size > 0, .size = (uint32_t)ids->gathered.size};
	if (run.count > 0) {
		catalog_place(&cluster->machine.logs, &run);
		catalog_unplace(&cluster->machine.logs, &run);
	}
	return run;
}

void ids_accepted(struct cluster *cluster, const struct log_frame *frame)
{
	struct ids *ids = &cluster->appends.ids;
	const struct log_run *runs;
	const uint32_t count = log_frame_runs(frame, &runs);
	/* An older member shows the hidden log, so its users' records may have come first. Then all are read back. */
	if (ids->gathered.size == 0 || runs[count - 1].offset != ids->offset)
		return;
	ids->offset++;
	ids->position += ids->gathered.size;
	ids->gathered.size = 0;
}

void ids_forget(struct cluster *cluster)
{
	struct ids *ids = &cluster->appends.ids;
	if (ids->gathered.size > 0 && !MUTANT(REFUSED_RECEIPT_KEPT))
		receipts_cut(&ids->table, ids->position / RECEIPT_SIZE);
	ids->gathered.size = 0;
}
