/* Retention among many logs, by the rules of retain.h. The leader takes the logs in turns, and searches each for its first record
 * to keep, with reads that do not block. */
#include "cluster/state.h"

#include <errno.h>

#define SEARCHES_MAX 256u /* in one look */
#define SIZE_SLACK 8u     /* a log is trimmed to its limit when it has an eighth more */

static enum verdict judge(struct cluster *cluster, const struct log_record *record)
{
	const struct expiry *expiry = &cluster->expiry;
	if (record->entry < age_older(&expiry->age, expiry->log.retain_ns / 1000000u + 1, cluster_now(cluster)))
		return PAST;
	if (record->entry > expiry->start_entry || !retain_trusts_clock(cluster))
		return FRESH;
	return retain_judge(expiry->log.retain_ns, record->time_ns, cluster->host->time_ns(cluster->host));
}

/* Narrows the search by the read's answer. */
static void take(struct cluster *cluster, int status)
{
	struct expiry *expiry = &cluster->expiry;
	const struct log_read *read = &expiry->read;
	if (status != 0)
		reads_failed(cluster, read, status);
	if (read->kind == LOG_READ_LOCATE) {
		/* Where the record is damaged, the log's growth brings another one to that place. */
		expiry->trim.offset = status == 0 ? read->record.offset : 0;
		expiry->trim.position = read->record_stream;
		expiry->low = expiry->high;
		return;
	}
	const enum verdict verdict = status == 0 ? judge(cluster, &read->record) : WRONG;
	if (verdict == FRESH)
		expiry->high = read->offset;
	else
		expiry->low = read->offset + 1;
	if (verdict == PAST) {
		expiry->trim.offset = read->offset + 1;
		expiry->trim.position = read->record_stream + read->record.size;
	}
	expiry->read.offset = expiry->low + (expiry->high - expiry->low) / 2;
}

/* Begins the search of a log, if one is due. By age it looks at the first record first: nothing is past while that one is not. */
static bool begin(struct cluster *cluster, struct catalog_row *row, uint64_t now_ms)
{
	struct expiry *expiry = &cluster->expiry;
	const struct service_log *log = &row->log;
	const uint64_t size = log->stream_end - log->stream_begin, limit = log->retain_bytes;
	const bool aged = log->retain_ns > 0 && now_ms >= row->look_ms && log->first_offset < log->next_offset;
	const bool grown = limit > 0 && size > limit && size - limit > limit / SIZE_SLACK;
	if (!aged && (!grown || row->sized_end == log->stream_end))
		return false;
	if (aged)
		row->look_ms = now_ms + retain_step_ms(log->retain_ns);
	expiry->log = *log;
	expiry->low = expiry->read.offset = log->first_offset;
	expiry->high = log->next_offset;
	expiry->trim = (struct control){.type = CONTROL_TRIM_LOG, .log = log->id};
	expiry->read.kind = aged ? LOG_READ_STAT : LOG_READ_LOCATE;
	expiry->read.position = log->stream_end - limit;
	expiry->read.viewed = true;
	expiry->read.log = log->id;
	return true;
}

static bool may_trim(const struct cluster *cluster)
{
	return cluster->failure == 0 && !cluster->stopping && cluster_ready(cluster) && !cluster->machine.logs.lost &&
	       !cluster->logs.served.lost;
}

static void propose(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, expiry->log.id);
	struct catalog_row *served = catalog_row(&cluster->logs.served, expiry->log.id);
	if (row == NULL || served == NULL || row->log.retain_bytes != expiry->log.retain_bytes ||
	    row->log.retain_ns != expiry->log.retain_ns)
		return;
	if (expiry->read.kind == LOG_READ_LOCATE && expiry->trim.offset <= served->log.first_offset)
		served->sized_end = expiry->log.stream_end;
	const uint64_t kept = MUTANT(KEEP_IGNORED) ? UINT64_MAX
	                                           : readers_kept(&cluster->machine.logs.readers, row->log.id);
	const bool found = expiry->trim.offset <= kept;
	if (!found)
		expiry->trim.offset = kept;
	int rc = room_admit(cluster, CONTROL_SIZE);
	if (rc == 0)
		rc = command_trim(cluster, &expiry->trim, &row->log, found);
	/* What cannot be proposed now is looked at again. */
	if (rc == -ENOMEM || rc == -ENOTRECOVERABLE)
		cluster_check(cluster, rc, "a trim could not be proposed");
}

/* Goes on with the search until it ends, or a read has to wait. */
static void search(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	while (expiry->low < expiry->high) {
		const int rc = log_read_begin(cluster->log, &expiry->read);
		expiry->out = rc == 0 && !reads_run(cluster, &expiry->read);
		if (expiry->out)
			return;
		take(cluster, rc == 0 ? log_read_end(cluster->log, &expiry->read) : rc);
	}
	propose(cluster);
}

static void go_on(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	const struct catalog *table = &cluster->logs.served;
	const uint64_t now_ms = cluster_now(cluster);
	while (expiry->turn < table->count && expiry->left > 0 && !expiry->out && may_trim(cluster)) {
		if (!begin(cluster, table->rows[expiry->turn++], now_ms))
			continue;
		expiry->left--;
		search(cluster);
	}
}

void expiry_look(struct cluster *cluster)
{
	struct expiry *expiry = &cluster->expiry;
	age_note(&expiry->age, cluster->applied.entry + 1, cluster_now(cluster));
	expiry->left = cluster->logs.served.retained > 0 ? SEARCHES_MAX : 0;
	if (expiry->turn >= cluster->logs.served.count)
		expiry->turn = 0;
	go_on(cluster);
}

bool expiry_read_done(struct cluster *cluster, const struct log_read *read)
{
	struct expiry *expiry = &cluster->expiry;
	if (read != &expiry->read)
		return false;
	expiry->out = false;
	take(cluster, log_read_end(cluster->log, &expiry->read));
	if (may_trim(cluster))
		search(cluster);
	go_on(cluster);
	return true;
}
