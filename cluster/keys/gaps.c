/* Reads that include kept records.
 *
 * A read looks for the first copy at or above its offset or time: by bisection in the companion's new part, then in its
 * old part, and else it goes to the log itself (machine/kept.h). It uses the bounds from its start, and begins again if
 * a pass has trimmed the records that it wanted. That can also happen to a log that had no companion at first.
 *
 * An index knows where the copy is, and its guess is tried first. */
#include "cluster/state.h"

#include <errno.h>
#include <sys/param.h>

/* The applied offsets of a compacted log and of its hidden log of kept records. All zeros if it has no hidden log. */
struct bounds {
	uint64_t first, turn, next; /* the hidden log's first offset, where the last pass's copies begin, its end */
	uint64_t start, log_first;  /* the log's first offset with and without the kept records */
};

struct gaps_read {
	LIST_ENTRY(gaps_read) link;
	struct cluster *cluster;
	struct service_read *asked, probe;
	uint64_t *copy; /* the caller's hint, which the answer updates (see gaps_read); or NULL */
	uint32_t companion;
	struct bounds bounds;
	enum { GUESSING, IN_NEW_PART, IN_OLD_PART, FETCHING_COPIES, IN_LOG, ANSWERED } stage;
	uint64_t low, high, end; /* the bisection's range; it finds no copy if `high` stays at `end` */
	uint64_t found;          /* the original offset of the copy at `high` */
};

static void find_bounds(struct gaps_read *read, struct bounds *bounds)
{
	const struct catalog *const table = &read->cluster->logs.served;
	const struct catalog_row *const row = catalog_row(table, read->asked->log);
	const struct catalog_row *const companion = row != NULL ? kept_companion(table, row) : NULL;
	*bounds = (struct bounds){0};
	if (companion == NULL)
		return;
	read->companion = companion->log.id;
	*bounds = (struct bounds){companion->trimmed_offset, MAX(companion->kept.turn, companion->trimmed_offset),
	                          companion->log.next_offset, companion->kept.start, row->trimmed_offset};
}

static bool searches(const struct gaps_read *read)
{
	return read->stage == IN_NEW_PART || read->stage == IN_OLD_PART;
}

static void answer(struct gaps_read *read, int status)
{
	read->asked->status = status;
	read->stage = ANSWERED;
}

static void begin(struct gaps_read *read)
{
	const struct service_read *const asked = read->asked;
	const struct bounds *const bounds = &read->bounds;
	const bool seeks = asked->kind == SERVICE_SEEK;
	find_bounds(read, &read->bounds);
	read->stage = (seeks ? bounds->start : asked->offset) < bounds->log_first ? IN_NEW_PART : IN_LOG;
	read->low = bounds->turn;
	read->high = read->end = bounds->next;
	/* If damage has cost the catalog some entries, kept records may be missing from it. */
	if (read->stage == IN_NEW_PART && read->cluster->logs.served.lost)
		answer(read, -EIO);
	else if (!seeks && asked->offset < bounds->start)
		answer(read, -ESTALE);
}

/* Makes a new read try the hinted offset of the copy first, if it would have to search and the hint is in range. */
static void guess(struct gaps_read *read, uint64_t copy)
{
	const struct bounds *const bounds = &read->bounds;
	if (read->stage != IN_NEW_PART || copy < bounds->first || copy >= bounds->next)
		return;
	read->stage = GUESSING;
	read->low = read->high = copy;
	read->end = copy < bounds->turn ? bounds->turn : bounds->next;
}

/* Chooses the next stage after a bisection: search the older copies, read the log itself, or use the copy found. */
static void conclude(struct gaps_read *read)
{
	if (read->high == read->end && read->stage == IN_NEW_PART && !MUTANT(OLD_PART_NOT_READ)) {
		read->stage = IN_OLD_PART;
		read->low = read->bounds.first;
		read->high = read->end = read->bounds.turn;
	} else if (read->high == read->end || read->found >= read->bounds.log_first) {
		read->stage = IN_LOG;
	} else if (read->asked->kind == SERVICE_SEEK) {
		read->asked->record = (struct service_record){.offset = read->found};
		answer(read, 0);
	} else {
		read->stage = FETCHING_COPIES;
	}
}

/* Gives a range of copies their original offsets, times and attributes. It works in place, as records only shrink. */
static int restore_originals(const struct gaps_read *read, struct service_read *range)
{
	struct service_record record;
	struct kept_origin origin;
	const void *data;
	uint32_t size = 0;
	for (uint32_t position = 0; service_read_next(range, &position, &record, &data) && record.offset < read->end;) {
		if (!kept_decode(&record.attributes, &origin))
			return -EIO;
		if (origin.offset >= read->bounds.log_first)
			break;
		record.offset = origin.offset;
		record.time_ns = origin.time_ns;
		size += (uint32_t)service_range_put((char *)range->data + size, &record, data);
	}
	range->data_size = size;
	return size > 0 ? 0 : -EIO;
}

/* Answers the caller's read with the result of `probe`, and hands over its memory. */
static void pass_on(struct gaps_read *read)
{
	struct service_read *const asked = read->asked, *const probe = &read->probe;
	asked->record = probe->record;
	asked->record_position = probe->record_position;
	asked->data = probe->data;
	asked->data_size = probe->data_size;
	asked->memory_size = probe->memory_size;
	asked->state = probe->state;
	probe->state = NULL;
	if (read->copy != NULL)
		*read->copy = read->stage == IN_LOG ? GAPS_NO_COPY : probe->offset;
	answer(read, 0);
}

/* Uses the hinted copy if it is the right one. After any error it searches: the hint may have hit unrelated damage. */
static void take_guess(struct gaps_read *read, int status)
{
	struct service_record record;
	const void *data;
	if (status == 0 && restore_originals(read, &read->probe) == 0 &&
	    service_read_next(&read->probe, &(uint32_t){0}, &record, &data) && record.offset == read->asked->offset)
		pass_on(read);
	else
		begin(read);
	service_read_end(&read->cluster->service, &read->probe);
}

static int narrow(struct gaps_read *read)
{
	const struct service_read *const asked = read->asked;
	struct kept_origin origin;
	if (!kept_decode(&read->probe.record.attributes, &origin))
		return -EIO;
	/* A trimmed record's copy stays until the next pass. Its time does not count: the clock may have been ahead. */
	if (origin.offset < read->bounds.start ||
	    (asked->kind == SERVICE_SEEK ? origin.time_ns < asked->time_ns : origin.offset < asked->offset)) {
		read->low = read->probe.offset + 1;
	} else {
		read->high = read->probe.offset;
		read->found = origin.offset;
	}
	return 0;
}

static uint64_t first_offset_now(const struct gaps_read *read)
{
	struct service_log log;
	return served_log(read->cluster, read->asked->log, &log) ? log.first_offset : 0;
}

/* Whether compaction may have kept some of the records that are trimmed here. A member that is full or far behind trims
 * before it applies the entries, even those that create the catalog and the hidden log of kept records. */
static bool may_have_kept(const struct gaps_read *read)
{
	const struct cluster *const cluster = read->cluster;
	const struct catalog_row *const row = catalog_row(&cluster->logs.served, read->asked->log);
	if (row == NULL)
		return !progress_keeps_up(cluster) && first_offset_now(read) > cluster->machine.first_offset;
	return row->companion != 0 || row->log.first_offset > row->trimmed_offset;
}

/* Whether the log was compacted during a seek by time, which then skipped records that may still exist as copies. */
static bool was_overtaken(const struct gaps_read *read)
{
	const uint64_t first = first_offset_now(read);
	return may_have_kept(read) && first > read->bounds.log_first && read->probe.record.offset <= first &&
	       !MUTANT(SEEK_OVERTAKEN);
}

static void take(struct gaps_read *read, int status)
{
	const bool searched = searches(read);
	struct bounds now;
	if (read->stage == GUESSING) {
		take_guess(read, status);
		return;
	}
	if (status == 0 && searched)
		status = narrow(read);
	if (status == 0 && read->stage == FETCHING_COPIES)
		status = restore_originals(read, &read->probe);
	if (status == 0 && read->probe.kind == SERVICE_SEEK && was_overtaken(read))
		status = -ESTALE;
	if (status == 0 && !searched)
		pass_on(read);
	service_read_end(&read->cluster->service, &read->probe);
	if (status == -ESTALE)
		find_bounds(read, &now);
	if (status == -ESTALE && memcmp(&now, &read->bounds, sizeof now) != 0)
		begin(read);
	else if (status == -ESTALE && may_have_kept(read))
		answer(read, -EHOSTUNREACH); /* this member does not have the newer copies yet */
	else if (status != 0)
		answer(read, status);
}

static void probed(struct service_read *probe, void *arg);

static int ask(struct gaps_read *read)
{
	const struct service_read *const asked = read->asked;
	struct service_read *const probe = &read->probe;
	*probe = (struct service_read){.kind = SERVICE_STAT,
	                               .log = read->companion,
	                               .offset = read->low + (read->high - read->low) / 2,
	                               .size = asked->size,
	                               .time_ns = asked->time_ns};
	if (!searches(read))
		probe->kind = asked->kind;
	if (read->stage == IN_LOG) {
		probe->log = asked->log;
		probe->offset = MAX(asked->offset, read->bounds.log_first);
	}
	return reads_own(read->cluster, probe, probed, read);
}

/* Runs a read until it has to wait (SERVICE_PENDING), or is answered. In that case frees it and gives SERVICE_DONE. */
static int go_on(struct gaps_read *read)
{
	while (read->stage != ANSWERED) {
		if (searches(read) && read->low == read->high) {
			conclude(read);
			continue;
		}
		const int rc = ask(read);
		if (rc == SERVICE_PENDING)
			return rc;
		take(read, rc < 0 ? rc : read->probe.status);
	}
	LIST_REMOVE(read, link);
	free(read);
	return SERVICE_DONE;
}

static void probed(struct service_read *probe, void *arg)
{
	struct gaps_read *const read = arg;
	struct service_read *const asked = read->asked;
	take(read, probe->status);
	if (go_on(read) == SERVICE_DONE)
		asked->cb(asked, asked->arg);
}

int gaps_read(struct cluster *cluster, struct service_read *asked, uint64_t *copy, service_read_cb cb, void *arg)
{
	struct gaps_read *const read = malloc(sizeof *read);
	if (read == NULL)
		return -ENOMEM;
	*read = (struct gaps_read){.cluster = cluster, .asked = asked};
	read->copy = copy;
	asked->cb = cb;
	asked->arg = arg;
	LIST_INSERT_HEAD(&cluster->keys.gaps_reads, read, link);
	begin(read);
	if (copy != NULL)
		guess(read, *copy);
	return go_on(read);
}

void gaps_finish(struct cluster *cluster)
{
	for (struct gaps_read *read = LIST_FIRST(&cluster->keys.gaps_reads), *next; read != NULL; read = next) {
		next = LIST_NEXT(read, link);
		free(read);
	}
}
