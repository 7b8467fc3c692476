#include "cluster/state.h"

#include <errno.h>

/* Ends a read-ahead. Errors are ignored: the real read of that block will meet and report them. */
static void done(void *arg, struct log_read *read)
{
	struct cluster *const cluster = arg;
	log_read_end(cluster->log, read);
	log_read_finish(read);
	((struct ahead_read *)read)->out = false;
	reads_resume(cluster);
}

bool ahead_brings(const struct cluster *cluster, const struct log_read *read)
{
	for (const struct ahead_read *each = cluster->logs.ahead; each < cluster->logs.ahead + AHEAD_READS_MAX; each++)
		if (each->out && each->read.log == read->log && each->read.compressed_end == read->compressed_end)
			return true;
	return false;
}

/* Starts decompressing the block at an offset, unless it is cached or under way. Returns its end, or 0 to stop. */
static uint64_t fetch(struct cluster *cluster, uint32_t log, uint64_t offset)
{
	struct ahead_read *idle = NULL;
	for (struct ahead_read *each = cluster->logs.ahead; each < cluster->logs.ahead + AHEAD_READS_MAX; each++)
		idle = each->out ? idle : each;
	if (idle == NULL)
		return 0;
	struct log_read *const read = &idle->read;
	*read = (struct log_read){.kind = LOG_READ_STAT, .viewed = true, .log = log, .offset = offset};
	const bool begun = log_read_begin(cluster->log, read) == 0;
	read->status = -EAGAIN; /* so that log_read_end does not take a read that never ran for a good one */
	idle->out = begun && read->compressed_end != 0 && !ahead_brings(cluster, read) &&
	            !disk_read(cluster, read, done);
	if (idle->out)
		return read->compressed_end;
	if (begun)
		log_read_end(cluster->log, read);
	log_read_finish(read);
	return read->compressed_end;
}

void ahead_follow(struct cluster *cluster, const struct log_read *read)
{
	uint64_t offset = read->compressed_end;
	for (unsigned i = 0; i < AHEAD_READS_MAX && offset != 0 && !cluster->stopping && cluster->failure == 0; i++)
		offset = fetch(cluster, read->log, offset);
}
