/* Works out which records have to be archived, and reads them into a pack. */
#include "cluster/state.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

/* ---- Spans ---- */

void collect_free(struct spans *spans)
{
	free(spans->all);
	*spans = (struct spans){0};
}

static int by_log(const void *left, const void *right)
{
	const struct log_span *a = left, *b = right;
	return a->log < b->log ? -1 : a->log > b->log;
}

int collect_spans(struct spans *spans, const struct machine *machine, const struct log_tail *end,
                  const struct spans *before)
{
	const struct catalog *table = &machine->logs;
	const size_t count = catalog_active(table) ? table->count : 1;
	struct log_span *all = malloc(count * sizeof *all);
	collect_free(spans);
	if (all == NULL)
		return -ENOMEM;
	/* This position is too low after a trim; it serves only to estimate sizes. */
	all[0] = (struct log_span){SERVICE_DEFAULT_LOG, machine->first_offset, end->next_offset, 0, end->stream_size};
	for (uint32_t i = 0; i < table->count; i++) {
		const struct service_log *log = &table->rows[i]->log;
		all[i] = (struct log_span){log->id, log->first_offset, log->next_offset, log->stream_begin,
		                           log->stream_end};
	}
	qsort(all, count, sizeof *all, by_log);
	for (size_t i = 0; before != NULL && i < before->count; i++) {
		struct log_span *span = bsearch(&before->all[i], all, count, sizeof *all, by_log);
		if (span != NULL && span->offset < before->all[i].next_offset) {
			span->offset = before->all[i].next_offset;
			span->position = before->all[i].next_position;
		}
	}
	*spans = (struct spans){all, count, end->entry};
	return 0;
}

/* Appends to `lacking` a struct log_span for each range of the span that is not in the archive. */
static int add_lacking(const struct cluster *cluster, struct log_span span, struct buffer *lacking)
{
	for (const uint64_t end = span.next_offset; log_archive_lacks(cluster->log, &span); span.next_offset = end) {
		if (buffer_add(lacking, &span, sizeof span) != 0)
			return -ENOMEM;
		span.offset = span.next_offset;
	}
	return 0;
}

int collect_lacking(const struct cluster *cluster, const struct spans *spans, struct spans *lacking)
{
	struct buffer found = {0};
	*lacking = (struct spans){0};
	for (size_t i = 0; i < spans->count; i++) {
		struct log_span span = spans->all[i];
		uint64_t position;
		const uint64_t own = catalog_floor(&cluster->logs.served, span.log, &position);
		const uint64_t other = catalog_floor(&cluster->storage.refill.floors, span.log, &position);
		span.offset = MAX(span.offset, MAX(own, other));
		if (add_lacking(cluster, span, &found) != 0) {
			buffer_finish(&found);
			return -ENOMEM;
		}
	}
	*lacking = (struct spans){found.data, found.size / sizeof *lacking->all, spans->entry};
	return 0;
}

/* ---- Reading ---- */

/* Handles a failed read for a pack: skips the damaged records, or after any other error the rest of the span. */
static void miss(struct cluster *cluster, struct collector *collector, int status)
{
	struct log_span *span = &collector->wanted.all[collector->turn];
	const struct log_read *read = &collector->read;
	disk_read_failed(cluster, read, status);
	collector->missed = true;
	collector->unreadable = collector->unreadable || read->unreadable;
	/* EIO counts as damage in the archive, but in a segment only once the scrub has confirmed it. */
	if (status == -EBADMSG ||
	    (status == -EIO && (read->record.entry == 0 || log_is_damaged(cluster->log, read->record.entry)))) {
		span->offset = log_readable_after(cluster->log, span->log, span->offset);
		return;
	}
	collector->failed = true;
	collector->turn++;
}

static void read_done(void *arg, struct log_read *read);

static void read_next(struct cluster *cluster, struct collector *collector)
{
	struct log_read *read = &collector->read;
	const size_t pack_size = collector->pack_size;
	while (collector->turn < collector->wanted.count && log_pack_plain_size(collector->pack) < pack_size &&
	       !cluster->stopping && cluster->failure == 0) {
		struct log_span *span = &collector->wanted.all[collector->turn];
		struct service_log log = {0};
		served_log(cluster, span->log, &log);
		span->offset = log.first_offset > span->offset ? log.first_offset : span->offset;
		span->next_offset = log.next_offset < span->next_offset ? log.next_offset : span->next_offset;
		if (span->offset >= span->next_offset) {
			collector->turn++;
			continue;
		}
		read->log = span->log;
		read->offset = span->offset;
		read->size = pack_size < LOG_READ_SIZE_MAX ? (uint32_t)pack_size : LOG_READ_SIZE_MAX;
		const int rc = log_read_begin(cluster->log, read);
		if (rc == 0) {
			collector->out = true;
			disk_send(cluster, read, read_done);
			return;
		}
		read->record.entry = 0;
		miss(cluster, collector, rc == -ENOENT ? -EBADMSG : rc);
	}
	collector->failed = collector->failed || cluster->stopping || cluster->failure != 0;
}

/* Adds the records of a finished read to the collector's pack. Runs on the read's thread, not on the loop. */
static void add_records(struct log_read *read)
{
	struct collector *collector = (struct collector *)read;
	struct log_span *span = &collector->wanted.all[collector->turn];
	struct log_record record;
	const void *data;
	uint64_t position = MUTANT(POSITION_NOT_KEPT) ? span->position : read->record_stream;
	int rc = 0;
	if (read->compressed_end != 0)
		log_pack_compress(collector->pack);
	for (uint32_t at = 0;
	     rc == 0 && span->offset < span->next_offset && log_read_next(read, &at, &record, &data);) {
		rc = log_pack_add(collector->pack, span->log, position, &record, data, log_read_attributes(data));
		position += record.size;
		span->offset++;
	}
	const bool last = span->offset >= span->next_offset && collector->turn + 1 == collector->wanted.count;
	if (last || log_pack_plain_size(collector->pack) >= collector->pack_size)
		log_pack_end_block(collector->pack);
	collector->status = rc;
}

void collect_start(struct cluster *cluster, struct collector *collector, struct spans *wanted, size_t pack_size,
                   void (*moved)(struct cluster *cluster))
{
	*collector = (struct collector){
		.read = {.kind = LOG_READ_RANGE, .viewed = true, .attributes = true, .then = add_records},
		.moved = moved,
		.wanted = *wanted,
		.pack_size = pack_size};
	*wanted = (struct spans){0};
	if (log_pack_create(&collector->pack) != 0) {
		collect_finish(collector);
		return;
	}
	if (cluster->logs.served.compresses)
		log_pack_compress(collector->pack);
	read_next(cluster, collector);
}

static void read_done(void *arg, struct log_read *read)
{
	struct cluster *cluster = arg;
	struct collector *collector = (struct collector *)read;
	const int status = log_read_end(cluster->log, read), rc = status != 0 ? status : collector->status;
	collector->out = false;
	/* -ESTALE is no failure: the segment was deleted, and the next read finds the records in the archive. */
	if (rc != 0 && rc != -ESTALE)
		miss(cluster, collector, rc);
	read_next(cluster, collector);
	collector->moved(cluster);
	cluster->host->wake_soon(cluster->host);
}

void collect_finish(struct collector *collector)
{
	log_read_finish(&collector->read);
	collect_free(&collector->wanted);
	log_pack_destroy(collector->pack);
	collector->pack = NULL;
}
