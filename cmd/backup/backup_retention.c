/* Finds where retention (cluster/retention/retention.h) would trim a backup's logs. Where the backup says too little to
 * be sure, it keeps more, and leaves the rest to the restored cluster. */
#include "cmd/backup/backup_retention.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "base/search/search.h"
#include "cmd/backup/backup_code.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define FOREVER_NS (UINT64_C(86400000000000) * 365 * 100)
#define LISTED_MAX 10U /* the most logs that a report names */

int backup_retention_remove(struct backup_state *state, struct clog_error *err)
{
	for (struct service_log *log = state->logs; log < state->logs + SERVICE_LOG_SLOTS; log++) {
		log->retain_bytes = log->cap = 0;
		log->retain_ns = log->compact ? FOREVER_NS : 0;
		log->expire_keys = false;
	}
	const int rc = backup_state_revise(state);
	return rc == 0 ? 0 : clog_error_set(err, rc, "cannot remove the retentions: %s", strerror(-rc));
}

uint64_t backup_retention_moment_ns(const struct backup_state *state)
{
	const uint64_t future_ns = clock_ns(CLOCK_REALTIME) + CLOCK_FAR_NS;
	uint64_t newest_ns = 0;
	for (const struct service_log *log = state->logs; log < state->logs + SERVICE_LOG_SLOTS; log++)
		if (log->time_ns <= future_ns)
			newest_ns = MAX(newest_ns, log->time_ns);
	return newest_ns;
}

/* ---- One log ---- */

/* A search for the first record to keep. A record goes if it is below `kept`, and past one of the two bounds. */
struct search {
	const struct backup_reader *reader;
	struct log_span rest; /* the records that stay, as far as known */
	bool copies;          /* they are a companion's */
	uint64_t kept;        /* the first offset that a reader protects */
	uint64_t position;    /* records that end at or below it go; 0: no bound */
	uint64_t time_ns;     /* older records go; 0: no bound */
};

/* Judges one record, and stops the walk. */
static int judge(void *arg, const struct fill_record *item, struct clog_error *err)
{
	struct search *const search = arg;
	const struct service_bytes attributes = {item->attributes.data, item->attributes.size};
	const uint64_t offset = search->copies ? cluster_copy_offset(attributes) : item->record.offset;
	const uint64_t time_ns = search->copies ? cluster_copy_time_ns(attributes) : item->record.time_ns;
	const uint64_t end = item->position + item->record.size;
	const bool is_old = time_ns >= CLOCK_SET_NS && time_ns < search->time_ns;
	if (offset < search->kept && (is_old || (search->position != 0 && end <= search->position))) {
		search->rest.offset = item->record.offset + 1;
		search->rest.position = end;
	}
	return -ECANCELED;
}

/* Moves search->rest past the records that go. It tries the first record first: if that stays, all do. */
static void bisect(struct search *search, uint64_t position, uint64_t time_ns)
{
	struct log_span probe = search->rest;
	search->position = position;
	search->time_ns = time_ns;
	while ((position != 0 || time_ns != 0) && search->rest.offset < probe.next_offset) {
		backup_walk(search->reader, &probe, probe.log, judge, search, NULL);
		if (search->rest.offset <= probe.offset)
			probe.next_offset = probe.offset;
		probe.offset = search->rest.offset + (probe.next_offset - search->rest.offset) / 2;
	}
}

struct parts {
	struct log_span *rest; /* begins with the latest part */
	uint64_t span_ns;
	uint64_t time_ns; /* of the record with that part's first byte; 0: not seen yet */
};

static int follow_parts(void *arg, const struct fill_record *item, struct clog_error *err)
{
	struct parts *const parts = arg;
	const bool by_size = roundup(item->position, SERVICE_PART_SIZE) < item->position + item->record.size;
	if (by_size ||
	    (parts->span_ns != 0 && parts->time_ns != 0 && item->record.time_ns >= parts->time_ns + parts->span_ns)) {
		parts->rest->offset = item->record.offset;
		parts->rest->position = item->position;
		parts->time_ns = 0;
	}
	if (parts->time_ns == 0 && item->record.size > 0)
		parts->time_ns = item->record.time_ns;
	return 0;
}

/* Moves search->rest back to the beginning of its part, by reading on from the last part that began by size. */
static void spare_part(struct search *search, const struct log_span *whole, uint64_t span_ns)
{
	const struct log_span cut = search->rest;
	search->rest = *whole;
	bisect(search, (MAX(cut.position, 1) - 1) / SERVICE_PART_SIZE * SERVICE_PART_SIZE, 0);
	const struct log_span passed = {cut.log, search->rest.offset, MIN(cut.offset + 1, cut.next_offset)};
	backup_walk(search->reader, &passed, cut.log, follow_parts, &(struct parts){&search->rest, span_ns}, NULL);
}

/* Narrows search->rest to what the retention of `log` keeps at now_ns. The records may also precede the log's own. */
static void find_rest(struct search *search, struct service_log log, uint64_t now_ns)
{
	const struct log_span whole = search->rest;
	bisect(search, 0, log.retain_ns != 0 ? now_ns - MIN(now_ns, log.retain_ns) : 0);
	if (search->copies)
		return;
	log.stream_begin = search->rest.position;
	bisect(search, service_log_has_grown(&log) ? log.stream_end - log.retain_bytes : 0, 0);
	if (log.whole_parts && search->rest.offset > whole.offset && search->rest.position < log.stream_end)
		spare_part(search, &whole, service_part_span_ns(&log));
}

/* ---- All logs ---- */

enum purpose {
	ASKING,   /* whether a folder has expired records */
	TRIMMING, /* leaving them out */
	WARNING,  /* of the records that will expire in a restored log */
};

struct survey {
	enum purpose purpose;
	struct backup_reader reader; /* a copy that skips damage; it shares the logs with the original */
	uint64_t now_ns;
	uint64_t kept[SERVICE_LOG_SLOTS];     /* by log: the first offset that a reader protects */
	bool has_slips[SERVICE_READER_SLOTS]; /* by reader */
	uint64_t log_count;                   /* the logs with expired records, */
	uint64_t record_count;                /* and those records */
};

static int note_slip(void *arg, uint32_t reader, const struct service_slip *slip)
{
	struct survey *const survey = arg;
	survey->has_slips[reader % SERVICE_READER_SLOTS] = true;
	return 0;
}

/* Notes the offsets of readers with `keep`, and of those whose waiting jobs may become dead letters. */
static void note_readers(struct survey *survey, const struct cluster_saved *saved)
{
	memset(survey->kept, 0xff, sizeof survey->kept);
	for (const struct service_reader *row = saved->readers; row < saved->readers + saved->reader_count; row++) {
		uint64_t *const kept = &survey->kept[row->log % SERVICE_LOG_SLOTS];
		const bool waits = row->waiting > 0 || survey->has_slips[row->id % SERVICE_READER_SLOTS] ||
		                   backup_log(&survey->reader.state, row->log)->has_due;
		if (row->keep || (waits && row->delivery.attempts != 0 && survey->purpose != WARNING))
			*kept = MIN(*kept, row->offset);
	}
}

/* Whether the backup may be of a cluster at level 1, which trims by size only in whole segments. */
static bool trims_segments(const struct backup_state *state, const struct cluster_saved *saved)
{
	for (size_t i = 0; i < saved->setting_count; i++)
		if (strcmp(saved->settings[i].key, SERVICE_IDS_KEY) == 0)
			return false;
	return !state->many && !state->attributes;
}

/* Returns the records of `piece` that the retention of `log` keeps. It is that log, its fragment or its companion. */
static struct log_span rest_of(const struct survey *survey, const struct service_log *piece,
                               const struct service_log *log)
{
	const bool copies = cluster_is_companion(piece->name);
	struct search search = {
		.reader = &survey->reader,
		.rest = {copies ? piece->id : log->id, piece->first_offset, piece->next_offset, piece->stream_begin},
		.copies = copies,
		.kept = survey->kept[log->id % SERVICE_LOG_SLOTS]};
	find_rest(&search, *log, survey->now_ns);
	return search.rest;
}

static void count(struct survey *survey, const struct service_log *log, uint64_t records, uint64_t size)
{
	char text[SERVICE_SIZE_TEXT_SIZE];
	survey->record_count += records;
	if (records == 0 || ++survey->log_count > LISTED_MAX || survey->purpose == ASKING)
		return;
	(void)fprintf(stderr, "clog: %s %" PRIu64 " records (%s) of the log '%s'\n",
	              survey->purpose == WARNING ? "retention will trim" : "leaving out", records,
	              service_size_print_rounded(size, text), log->name);
}

static void warn_of_log(struct survey *survey, const struct service_log *piece, const struct service_log *log)
{
	const struct service_log *const companion = log->compacted > 0 ? backup_companion(&survey->reader.state, log)
	                                                               : NULL;
	const struct log_span rest = rest_of(survey, piece, log);
	uint64_t records = rest.offset - log->first_offset;
	uint64_t size = rest.position - log->stream_begin;
	if (companion != NULL) {
		const struct log_span copies = rest_of(survey, companion, log);
		records += copies.offset - companion->first_offset;
		size += copies.position - companion->stream_begin;
	}
	count(survey, log, records, size);
}

static void trim_log(struct survey *survey, struct service_log *piece, const struct service_log *log)
{
	const struct backup_state *const state = &survey->reader.state;
	const struct log_span rest = rest_of(survey, piece, log);
	count(survey, piece, rest.offset - piece->first_offset, rest.position - piece->stream_begin);
	if (survey->purpose != TRIMMING)
		return;
	piece->first_offset = rest.offset;
	piece->stream_begin = rest.position;
	if (backup_is_fragment(state, piece) && rest.offset == rest.next_offset) {
		state->fragments[piece->id % SERVICE_LOG_SLOTS] = (struct backup_fragment){0};
		*piece = (struct service_log){0};
	}
}

static int visit_logs(void *arg, const struct cluster_saved *saved)
{
	struct survey *const survey = arg;
	const struct backup_state *const state = &survey->reader.state;
	const uint64_t slack = trims_segments(state, saved) ? LOG_SEGMENT_SIZE_DEFAULT : 0;
	note_readers(survey, saved);
	for (struct service_log *piece = state->logs; piece < state->logs + SERVICE_LOG_SLOTS; piece++) {
		const uint32_t id = survey->purpose == WARNING ? piece->id : backup_origin(state, piece);
		struct service_log log = *backup_log(state, id);
		if (piece->name[0] == '\0' || log.id != id || (log.retain_bytes == 0 && log.retain_ns == 0))
			continue;
		if (log.retain_bytes != 0)
			log.retain_bytes += MIN(slack, UINT64_MAX - log.retain_bytes);
		if (survey->purpose == WARNING && !service_log_spares_keys(piece))
			warn_of_log(survey, piece, &log);
		else if (!backup_is_compacted(piece))
			trim_log(survey, piece, &log);
	}
	return 0;
}

/* Visits the logs, whose records are in `records`. Returns the number of those with expired records, or an error. */
static int survey_logs(const struct backup_reader *reader, struct log *records, enum purpose purpose, uint64_t now_ns)
{
	if (records == NULL || reader->state.size == 0)
		return 0;
	struct survey *const survey = calloc(1, sizeof *survey);
	if (survey == NULL)
		return -ENOMEM;
	survey->purpose = purpose;
	survey->reader = (struct backup_reader){reader->path, reader->state, records, .salvages = true};
	survey->now_ns = now_ns;
	int rc = backup_slips_each(&reader->state.slips, note_slip, survey);
	if (rc == 0)
		rc = cluster_saved_decode(reader->state.data, reader->state.size, visit_logs, survey);
	if (survey->log_count > LISTED_MAX && purpose != ASKING)
		(void)fprintf(stderr, "clog: and so on: %" PRIu64 " records of %" PRIu64 " logs in all\n",
		              survey->record_count, survey->log_count);
	rc = rc == 0 ? (int)survey->log_count : rc;
	free(survey);
	return rc;
}

bool backup_retention_would_trim(const struct backup_reader *reader, uint64_t moment_ns)
{
	return survey_logs(reader, reader->log, ASKING, moment_ns) > 0;
}

void backup_retention_warn(const struct backup_reader *reader, struct log *restored)
{
	if (survey_logs(reader, restored, WARNING, clock_ns(CLOCK_REALTIME)) > 0)
		(void)fprintf(stderr, "clog: to keep these records, restore with --no-retention%s\n",
		              reader->log != NULL ? "; --trim leaves out those that had expired before the backup"
		                                  : "");
}

/* ---- Readers ---- */

/* Adds the records that a trim from `first` on takes from a reader to its `skipped`. *mark is moved past its marks.
 *
 * The cluster's own trims have moved a reader that has marks. Any other has stayed behind, so its `skipped` may
 * already include these records. */
static void count_skipped(struct service_reader *reader, uint64_t first, uint64_t cut,
                          const struct service_reader_mark **mark, const struct service_reader_mark *end)
{
	const bool has_marks = *mark < end && (*mark)->reader == reader->id;
	uint64_t lost = cut - MIN(cut, MAX(first, reader->offset));
	for (; *mark < end && (*mark)->reader == reader->id; ++*mark) {
		const struct service_mark *const range = &(*mark)->mark;
		if (range->failures == 0 && range->offset < cut)
			lost -= MIN(lost, MIN(range->count, cut - range->offset));
	}
	reader->skipped = has_marks ? reader->skipped + lost : MAX(reader->skipped, lost);
}

/* Encodes the state, whose logs are trimmed, in place of `old`. That also moves the readers that have marks. */
static int encode_trimmed(void *arg, const struct cluster_saved *old)
{
	struct backup_state *const state = arg;
	struct service_reader *const readers = calloc(old->reader_count + 1, sizeof *readers);
	const struct service_reader_mark *mark = old->marks;
	if (readers == NULL)
		return -ENOMEM;
	for (size_t i = 0; i < old->reader_count; i++) {
		readers[i] = old->readers[i];
		const size_t at = SEARCH_FIRST(k, 0, old->log_count, old->logs[k].id >= readers[i].log);
		count_skipped(&readers[i], old->logs[at].first_offset, backup_log(state, readers[i].log)->first_offset,
		              &mark, old->marks + old->mark_count);
	}
	struct backup_state trimmed = *state;
	trimmed.readers = readers;
	trimmed.reader_count = old->reader_count;
	trimmed.marks = old->marks;
	trimmed.mark_count = old->mark_count;
	const int rc = backup_state_encode(&trimmed, old);
	state->size = trimmed.size;
	free(readers);
	return rc;
}

int backup_retention_trim(struct backup_reader *reader, uint64_t moment_ns, struct clog_error *err)
{
	int rc = survey_logs(reader, reader->log, TRIMMING, moment_ns);
	if (rc == 0)
		(void)fprintf(stderr, "clog: --trim has nothing to leave out: %s\n",
		              reader->log != NULL ? "retention would have kept all records"
		                                  : "a stream holds only what the cluster had");
	if (rc > 0)
		rc = cluster_saved_decode(reader->state.data, reader->state.size, encode_trimmed, &reader->state);
	return rc == 0 ? 0 : backup_fail(reader->path, rc, err);
}
