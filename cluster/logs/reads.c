#include "cluster/state.h"

#include "base/observe/observe.h"

#include <assert.h>
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>

/* A read of the log on behalf of one of the service. Kept for reuse, with its buffers. */
struct record_read {
	struct log_read log; /* first: the host brings back its address */
	struct record_read *next;
	struct service_read *asked;
	uint64_t deadline_ms; /* while it waits */
	bool absent;          /* it waits because the record is nowhere here */
	bool unknown_log;     /* it began before its log was applied, which may turn out to be a hidden one */
};

/* Buffers larger than this are not kept: many readers of large records would hold much memory for ever. */
#define BUFFER_KEPT_MAX ((size_t)512 << 10)
#define FREE_READS_MAX 16u
/* Reads of the service that are with the host at once: twice its threads. Further ones wait in order, without buffers. A read
 * that is begun from the callback of another takes that one's place, so that few answers are half assembled at any time. */
#define DISK_READS_MAX 8u

static struct record_read *take(struct cluster *cluster)
{
	struct record_read *read = cluster->logs.free_reads;
	if (read == NULL)
		return calloc(1, sizeof *read);
	cluster->logs.free_reads = read->next;
	cluster->logs.free_count--;
	return read;
}

static size_t memory_of(const struct record_read *read)
{
	return read->log.buffer_size + read->log.out_size + read->log.notes_size;
}

static void give_back(struct cluster *cluster, struct record_read *read)
{
	const bool kept = cluster->logs.free_count < FREE_READS_MAX;
	if (!kept || memory_of(read) > BUFFER_KEPT_MAX)
		log_read_finish(&read->log);
	if (!kept) {
		free(read);
		return;
	}
	cluster->logs.free_count++;
	read->next = cluster->logs.free_reads;
	cluster->logs.free_reads = read;
}

static void free_all(struct record_read **list)
{
	for (struct record_read *read; (read = *list) != NULL;) {
		*list = read->next;
		log_read_finish(&read->log);
		free(read);
	}
}

void reads_finish(struct cluster *cluster)
{
	free_all(&cluster->logs.waiting_reads);
	free_all(&cluster->logs.queued_reads);
	free_all(&cluster->logs.free_reads);
}

/* What is asked, as far as it is committed. -ENOENT past that, SERVICE_DONE for a stream that is read to its end. */
static int bound(const struct cluster *cluster, struct record_read *whole)
{
	const struct service_read *asked = whole->asked;
	struct log_read *read = &whole->log;
	static const enum log_read_kind kinds[] = {
		[SERVICE_STAT] = LOG_READ_STAT,     [SERVICE_RECORD] = LOG_READ_RECORD,
		[SERVICE_STREAM] = LOG_READ_STREAM, [SERVICE_RANGE] = LOG_READ_RANGE,
		[SERVICE_POSITION] = LOG_READ_STAT, [SERVICE_LOCATE] = LOG_READ_LOCATE,
		[SERVICE_BLOCK] = LOG_READ_BLOCK};
	read->kind = kinds[asked->kind];
	read->offset = asked->offset;
	read->position = asked->position;
	read->size = asked->size > 0 ? asked->size : 1; /* a range has one record at least */
	read->viewed = !service_read_is_basic(asked->kind) || served_by_views(cluster);
	read->attributes = true;
	read->log = asked->log;
	struct service_log log;
	if (!served_log(cluster, asked->log, &log) ||
	    (whole->unknown_log && catalog_offered(&cluster->logs.served, asked->log) == NULL))
		return served_absence(cluster, asked->log);
	read->end_offset = log.next_offset;
	read->begin_offset = log.first_offset;
	if (asked->kind == SERVICE_LOCATE)
		return asked->position >= log.stream_end ? -ENOENT : asked->position < log.stream_begin ? -ESTALE : 0;
	if (asked->kind != SERVICE_STREAM && asked->offset >= log.next_offset)
		return catalog_active(&cluster->logs.served) && cluster->logs.served.lost ? -EIO : -ENOENT;
	if (asked->kind != SERVICE_STREAM)
		return asked->offset < log.first_offset ? -ESTALE : 0;
	if (asked->position >= log.stream_end || asked->size == 0)
		return SERVICE_DONE;
	if (asked->position < log.stream_begin)
		return -ESTALE;
	uint64_t left = log.stream_end - asked->position;
	read->size = asked->size < left ? asked->size : (uint32_t)left;
	return 0;
}

/* What lies behind the committed records of a range is not shown. Returns how many there are. */
static uint64_t cut_range(struct service_read *asked, uint32_t found, uint64_t next_offset)
{
	struct service_record record = {0};
	const void *data;
	uint64_t count = 0;
	static_assert(offsetof(struct service_record, attributes) == sizeof(struct log_record) &&
	                      offsetof(struct service_record, crc32c) == offsetof(struct log_record, crc32c),
	              "the log's answer is the service's");
	if (asked->offset + found <= next_offset)
		return found;
	for (uint32_t position = 0, end = 0; service_read_next(asked, &position, &record, &data); end = position) {
		if (record.offset >= next_offset)
			asked->data_size = end;
		else
			count++;
	}
	return count;
}

/* Moves the answer over. */
static void finish(struct cluster *cluster, struct record_read *read, int status)
{
	struct service_read *asked = read->asked;
	asked->status = status;
	if (status != 0)
		disk_read_failed(cluster, &read->log, status);
	const struct log_record *record = &read->log.record;
	asked->record = (struct service_record){.offset = record->offset,
	                                        .entry = record->entry,
	                                        .term = record->term,
	                                        .time_ns = record->time_ns,
	                                        .size = record->size,
	                                        .crc32c = record->crc32c};
	asked->record_position = read->log.record_stream;
	asked->data = read->log.data;
	asked->data_size = read->log.data_size;
	asked->memory_size = (uint32_t)memory_of(read);
	if (status == 0) {
		const struct log_bytes attributes = read->log.record_attributes;
		service_record_show(&asked->record, (struct service_bytes){attributes.data, attributes.size},
		                    asked->kind == SERVICE_RECORD);
		asked->data_size -= asked->kind == SERVICE_RECORD && asked->record.newline;
	}
	if (asked->status == -EBADMSG) {
		scrub_tell_read(cluster, asked, &read->log);
		asked->status = -EIO;
	}
	if (asked->status == 0) {
		uint64_t range = asked->kind == SERVICE_BLOCK ? read->log.record_count : 0;
		if (asked->kind == SERVICE_RANGE)
			range = cut_range(asked, read->log.record_count, read->log.end_offset);
		observe_add(OBSERVE_READ_RECORDS, range + (asked->kind == SERVICE_RECORD));
		observe_add(OBSERVE_READ_BYTES, asked->data_size);
		if (asked->kind == SERVICE_STREAM || (asked->kind == SERVICE_RANGE && range > 1))
			ahead_follow(cluster, &read->log);
	}
}

/* Whether a record that is nowhere here may have been deleted for a trim that is not applied: the member has restarted since. */
static bool may_be_trimmed(const struct cluster *cluster)
{
	return !reads_settled(cluster) || (cluster->storage.refill.unsure && !cluster_leads(cluster));
}

static int park(struct cluster *cluster, struct record_read *read)
{
	if (cluster->stopping || cluster->failure != 0)
		return -ESHUTDOWN;
	log_read_finish(&read->log);
	read->deadline_ms = cluster_now(cluster) + cluster->deadline_ms;
	read->next = cluster->logs.waiting_reads;
	cluster->logs.waiting_reads = read;
	return SERVICE_PENDING;
}

static void back_from_disk(void *arg, struct log_read *log_read);

/* Has a read that is not in the page cache run by the host, now or in its turn. */
static void go_to_disk(struct cluster *cluster, struct record_read *read)
{
	struct logs *logs = &cluster->logs;
	if (logs->disk_reads < DISK_READS_MAX && !ahead_brings(cluster, &read->log)) {
		logs->disk_reads++;
		disk_send(cluster, &read->log, back_from_disk);
		return;
	}
	log_read_end(cluster->log, &read->log);
	log_read_finish(&read->log);
	read->next = NULL;
	*(logs->queued_reads != NULL ? &logs->last_queued->next : &logs->queued_reads) = read;
	logs->last_queued = read;
}

/* Begins a read. DONE, PENDING or an error. */
static int begin(struct cluster *cluster, struct record_read *read)
{
	int rc = bound(cluster, read);
	if (rc != 0)
		return rc;
	rc = log_read_begin(cluster->log, &read->log);
	read->absent = rc == -ENOENT && read->log.viewed;
	if (read->absent && may_be_trimmed(cluster))
		return park(cluster, read);
	if (read->absent) {
		read->log.record = (struct log_record){0};
		finish(cluster, read, -EBADMSG);
		return SERVICE_DONE;
	}
	if (rc != 0)
		return rc;
	log_read_run(&read->log, false);
	if (read->log.status == -EAGAIN) {
		go_to_disk(cluster, read);
		return SERVICE_PENDING;
	}
	finish(cluster, read, log_read_end(cluster->log, &read->log));
	return SERVICE_DONE;
}

/* Whether what is asked for is in the log that the member started with, and it is not known yet whether it is committed. */
static bool is_undecided(const struct cluster *cluster, const struct service_read *asked)
{
	if (reads_settled(cluster))
		return false;
	struct service_log log = {0}, opened = {.next_offset = cluster->logs.opened.next_offset,
	                                        .stream_end = cluster->logs.opened.stream_size};
	const struct catalog_row *row = catalog_row(&cluster->machine.logs, asked->log);
	if (!served_log(cluster, asked->log, &log))
		return asked->log >= cluster->logs.served.next_id;
	if (row != NULL)
		opened = row->log;
	if (asked->kind != SERVICE_STREAM && asked->kind != SERVICE_LOCATE)
		return asked->offset >= log.next_offset && asked->offset < opened.next_offset;
	return (asked->size > 0 || asked->kind == SERVICE_LOCATE) && asked->position >= log.stream_end &&
	       asked->position < opened.stream_end;
}

int reads_begin(struct cluster *cluster, struct service_read *asked)
{
	if (asked->kind == SERVICE_SEEK)
		return seek_op(cluster, asked);
	struct record_read *read = take(cluster);
	if (read == NULL)
		return -ENOMEM;
	read->asked = asked;
	asked->state = read;
	read->absent = false;
	read->unknown_log = asked->log != SERVICE_DEFAULT_LOG && asked->log >= cluster->logs.served.next_id;
	int rc = is_undecided(cluster, asked) ? park(cluster, read) : begin(cluster, read);
	if (rc < 0) {
		give_back(cluster, read);
		asked->state = NULL;
	}
	return rc;
}

int reads_own(struct cluster *cluster, struct service_read *read, service_read_cb cb, void *arg)
{
	read->cb = cb;
	read->arg = arg;
	return reads_begin(cluster, read);
}

/* ---- Records that may be committed ---- */

void reads_open(struct cluster *cluster)
{
	log_tail(cluster->log, &cluster->logs.opened);
}

void reads_cut(struct cluster *cluster)
{
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	if (tail.entry < cluster->logs.opened.entry)
		cluster->logs.opened = tail;
}

bool reads_settled(const struct cluster *cluster)
{
	return cluster->applied.entry >= cluster->logs.opened.entry;
}

/* Answers one that waited: with the status, or, if that is 0, with what there is. */
static void answer(struct cluster *cluster, struct record_read *read, int status)
{
	struct service_read *asked = read->asked;
	int rc = status != 0 ? status : begin(cluster, read);
	if (rc == SERVICE_PENDING)
		return;
	if (rc < 0)
		asked->status = rc;
	asked->cb(asked, asked->arg);
}

void reads_answer(struct cluster *cluster)
{
	struct record_read **at = &cluster->logs.waiting_reads;
	const uint64_t now_ms = *at != NULL ? cluster_now(cluster) : 0;
	while (*at != NULL) {
		struct record_read *read = *at;
		bool waits = read->absent ? may_be_trimmed(cluster) : is_undecided(cluster, read->asked);
		if (waits && now_ms < read->deadline_ms) {
			at = &read->next;
			continue;
		}
		*at = read->next;
		answer(cluster, read, waits ? -ETIMEDOUT : 0);
		/* The callback may have read more. */
		at = &cluster->logs.waiting_reads;
	}
}

void reads_stop(struct cluster *cluster)
{
	while (cluster->logs.waiting_reads != NULL) {
		struct record_read *read = cluster->logs.waiting_reads;
		cluster->logs.waiting_reads = read->next;
		answer(cluster, read, -ESHUTDOWN);
	}
}

static void back_from_disk(void *arg, struct log_read *log_read)
{
	struct cluster *cluster = arg;
	struct record_read *read = (struct record_read *)log_read;
	struct service_read *asked = read->asked;
	const int status = log_read_end(cluster->log, log_read);
	cluster->logs.disk_reads--;
	/* Its segment has gone meanwhile, and the record may be in the archive. */
	if (status == -ESTALE && served_by_views(cluster)) {
		answer(cluster, read, 0);
	} else {
		finish(cluster, read, status);
		asked->cb(asked, asked->arg);
	}
	reads_resume(cluster);
}

/* One that has to wait again goes to the end, so each gets one try. */
void reads_resume(struct cluster *cluster)
{
	struct logs *logs = &cluster->logs;
	const struct record_read *const last = logs->last_queued;
	for (bool more = true; more && logs->disk_reads < DISK_READS_MAX && logs->queued_reads != NULL;) {
		struct record_read *read = logs->queued_reads;
		logs->queued_reads = read->next;
		more = read != last;
		answer(cluster, read, 0);
	}
}

void reads_end(struct cluster *cluster, struct service_read *asked)
{
	if (asked->state != NULL)
		give_back(cluster, asked->state);
}

void reads_tell_more(struct cluster *cluster)
{
	uint64_t settings = settings_entry(cluster->settings);
	bool known = force_known(cluster);
	struct service_log log; /* before the second level, its trims do not go through the catalog */
	served_log(cluster, SERVICE_DEFAULT_LOG, &log);
	const bool trimmed = log.first_offset != cluster->logs.told_first;
	if (cluster->applied.next_offset == cluster->logs.told_offset && settings == cluster->logs.told_settings &&
	    known == cluster->logs.told_known && reads_settled(cluster) == cluster->logs.told_settled &&
	    cluster->logs.served.changed == cluster->logs.told_logs && !trimmed)
		return;
	if (trimmed)
		service_mark_log(&cluster->service, SERVICE_DEFAULT_LOG);
	cluster->logs.told_first = log.first_offset;
	if (settings != cluster->logs.told_settings || known != cluster->logs.told_known ||
	    reads_settled(cluster) != cluster->logs.told_settled)
		service_mark_logs(&cluster->service);
	cluster->logs.told_settled = reads_settled(cluster);
	cluster->logs.told_settings = settings;
	cluster->logs.told_known = known;
	cluster->logs.told_logs = cluster->logs.served.changed;
	cluster->logs.told_offset = cluster->applied.next_offset;
	service_tell_more(&cluster->service);
}
