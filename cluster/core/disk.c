/* Passes reads and the log's background jobs to the host's other threads. writer.c does that for writes. */
#include "cluster/state.h"

#include "log/space.h"

#include <assert.h>
#include <errno.h>

/* ---- Reads ---- */

void disk_send(struct cluster *cluster, struct log_read *read, void (*done)(void *, struct log_read *))
{
	read->done = done;
	cluster->reads_out++;
	progress_read_sent(cluster, read);
	cluster->host->run_read(cluster->host, read);
}

void cluster_read_done(struct cluster *cluster, struct log_read *read)
{
	assert(cluster->reads_out > 0);
	cluster->reads_out--;
	progress_read_done(cluster, read);
	read->done(cluster, read);
	if (cluster->stopping)
		cluster->host->wake_soon(cluster->host);
}

bool disk_read(struct cluster *cluster, struct log_read *read, void (*done)(void *, struct log_read *))
{
	log_read_run(read, false);
	if (read->status != -EAGAIN)
		return true;
	disk_send(cluster, read, done);
	return false;
}

void disk_read_failed(struct cluster *cluster, const struct log_read *read, int status)
{
	/* A failed read of a segment names the damaged entry. The archive is repaired by offset instead. */
	if ((status == -EBADMSG || status == -EIO) && read->record.entry != 0)
		mend_suspect(cluster, read->record.entry);
	else if (read->viewed)
		refill_suspect(cluster);
}

/* ---- Chores ---- */

void disk_run_chore(struct cluster *cluster, struct log_job *job)
{
	cluster->chores.out = true;
	progress_chore_sent(cluster);
	cluster->host->run_chore(cluster->host, job);
}

void disk_retry_chores(struct cluster *cluster)
{
	struct chores *chores = &cluster->chores;
	uint64_t now_ms = cluster_now(cluster);
	if (now_ms < chores->again_at)
		return;
	chores->again_at = now_ms + CLUSTER_CHORE_AGAIN_MS;
	log_chore_retry(cluster->log);
}

bool disk_lacks_room(const struct cluster *cluster)
{
	/* A frame of this size would need a new segment. */
	return log_room_for_records(cluster->log, LOG_SEGMENT_SIZE_MAX) == -ENOSPC;
}
