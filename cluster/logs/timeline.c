#include "cluster/state.h"

#include "log/crc.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define VERSION 1U
#define SAVE_SHARE 1024U /* the file is rewritten once 1/SAVE_SHARE of the spans are new, and at least one */

/* The header of the file "times". The checksum covers the rest of the file. */
struct head {
	uint32_t checksum, version;
	uint64_t cluster;
};
static_assert(sizeof(struct head) == 16 && sizeof(struct service_span) == 32, "no gaps");

/* Converts a span between host byte order and little-endian, in either direction. */
static struct service_span swap(struct service_span span)
{
	return (struct service_span){htole64(span.begin), htole64(span.end), htole64(span.latest_ns), htole32(span.log),
	                             htole32(span.size)};
}

void timeline_take(struct cluster *cluster, const struct log_frame *frame)
{
	const struct log_header *const header = log_frame_header(frame);
	if (!cluster->logs.timeline.wanted || header->type != LOG_RECORDS)
		return;
	const struct log_run *runs;
	const struct log_run whole = {SERVICE_DEFAULT_LOG, log_frame_count(frame), (uint32_t)log_frame_data_size(frame),
	                              header->first_offset};
	const uint32_t count = header->extended ? log_frame_runs(frame, &runs) : 1;
	const bool has_notes = log_frame_attributes_size(frame) > 0;
	struct log_bytes notes = has_notes ? log_frame_notes(frame) : (struct log_bytes){0};
	for (uint32_t i = 0; i < count; i++) {
		const struct log_run *const run = header->extended ? &runs[i] : &whole;
		struct service_span span = {run->offset, run->offset + run->count, has_notes ? 0 : header->time_ns,
		                            run->log, run->size + run->count * SERVICE_SPAN_RECORD_SIZE};
		for (uint32_t k = 0; has_notes && k < run->count; k++) {
			const struct log_bytes note = log_notes_next(&notes);
			const uint64_t time_ns = service_attributes_time((struct service_bytes){note.data, note.size},
			                                                 header->time_ns);
			span.latest_ns = MAX(span.latest_ns, time_ns);
		}
		if (run->offset < LOG_RUN_VOID)
			service_times_add(&cluster->service.times, span);
	}
}

/* Drops the index's spans of trimmed records and removed logs; with `applied`, also those of unapplied records. */
static void tidy(struct cluster *cluster, bool applied)
{
	const struct service_times *const times = &cluster->service.times;
	const struct service_span *spans;
	struct service_log log;
	for (uint32_t slot = 0; times->count > 0 && slot < SERVICE_LOG_SLOTS; slot++) {
		if (service_times_at(times, slot, &spans) == 0)
			continue;
		if (served_log(cluster, spans->log, &log))
			service_times_keep(&cluster->service.times, log.id, service_log_start(&log),
			                   applied ? log.next_offset : UINT64_MAX);
		else if (applied || spans->log < cluster->logs.served.next_id)
			service_times_keep(&cluster->service.times, spans->log, 0, 0);
	}
}

void timeline_cut(struct cluster *cluster)
{
	tidy(cluster, true);
}

void *timeline_encode(struct cluster *cluster, size_t *size)
{
	const struct service_times *const times = &cluster->service.times;
	struct head head = {.version = htole32(VERSION), .cluster = htole64(cluster->machine.cluster)};
	const struct service_span *spans;
	struct service_log log;
	if (times->added_size - cluster->logs.timeline.saved_size < (times->count / SAVE_SHARE + 1) * SERVICE_SPAN_SIZE)
		return NULL;
	tidy(cluster, false);
	const size_t capacity = sizeof head + times->count * sizeof *spans;
	char *const data = capacity <= TIMELINE_FILE_SIZE_MAX ? malloc(capacity) : NULL;
	if (data == NULL)
		return NULL;
	*size = sizeof head;
	for (uint32_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++) {
		const size_t count = service_times_at(times, slot, &spans);
		const uint64_t end = count > 0 && served_log(cluster, spans->log, &log) ? log.next_offset : 0;
		for (size_t i = 0; i < count && spans[i].end <= end; i++, *size += sizeof *spans)
			memcpy(data + *size, (struct service_span[]){swap(spans[i])}, sizeof *spans);
	}
	memcpy(data, &head, sizeof head);
	head.checksum = htole32(crc32c(data + sizeof head.checksum, *size - sizeof head.checksum));
	cluster->logs.timeline.saved_size = times->added_size;
	return memcpy(data, &head, sizeof head);
}

void timeline_begin(struct cluster *cluster, const void *data, size_t size)
{
	const char *const bytes = data;
	struct service_span span;
	struct head head;
	cluster->logs.timeline.wanted = true;
	if (size < sizeof head)
		return;
	memcpy(&head, bytes, sizeof head);
	if (le32toh(head.checksum) != crc32c(bytes + sizeof head.checksum, size - sizeof head.checksum) ||
	    le32toh(head.version) != VERSION || le64toh(head.cluster) != cluster->machine.cluster)
		return;
	for (size_t at = sizeof head; size - at >= sizeof span; at += sizeof span) {
		memcpy(&span, bytes + at, sizeof span);
		service_times_add(&cluster->service.times, swap(span));
	}
	tidy(cluster, true); /* the log may have lost its end */
	cluster->logs.timeline.saved_size = cluster->service.times.added_size;
}
