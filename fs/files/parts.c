#include "fs/files/parts.h"

#include "base/search/search.h"
#include "fs/files/mapped.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define PARTS_MAX (1u << 24) /* limit on the parts of a log, 256 TiB in all; beyond it -EOVERFLOW */

static const struct pool_rule parts_rule = {"mount_parts", "too many parts in this log (at most 16,777,216)",
                                            -EOVERFLOW};

/* Cached facts about a part (a rotated file of the stream), to find where its age limit ends it. */
struct aged {
	uint64_t position, time_ns; /* stream position and time of the part's first byte */
	struct parts_border next;   /* where the next part begins by age; position 0: not known yet */
};

/* A cache of where a log's parts begin, from part number `first` on. A border with position 0 is not known yet. */
struct parts_table {
	uint32_t log;
	uint64_t first, count;
	struct parts_ages {
		uint64_t span_ns;
		struct parts_border end; /* the log's end, with the time of its last record */
		struct aged *parts;      /* sorted by position */
		size_t count;
	} ages;
	struct parts_border borders[];
};

/* Queries to the service: a numbered part's start; the time of the log's end, or of a part; a part's end by age. */
enum question { BORDER, END_TIME, PART_TIME, AGE_BORDER };

struct locating {
	struct service_read read;
	struct wait wait;
	struct settle settle;
	struct parts_waiter *waiter;
	enum question question;
	uint64_t span_ns;
};

/* ---- Borders ---- */

static struct parts_border *entry_of(const struct fs *fs, uint32_t log, uint64_t part)
{
	struct parts_table *table = fs->parts[log % SERVICE_LOG_SLOTS];
	if (table == NULL || table->log != log || part - table->first >= table->count)
		return NULL;
	return &table->borders[part - table->first];
}

/* Resizes the log's cache of borders to cover all its current parts, and drops the entries of trimmed ones. */
static int cover(const struct parts_query *query)
{
	struct fs *fs = query->fs;
	const uint32_t log = query->log.id;
	const uint64_t count = query->last - query->first + 1;
	if (count > PARTS_MAX)
		return pool_refuse_fixed(&parts_rule, NULL);
	if (fs->parts == NULL)
		fs->parts = calloc(SERVICE_LOG_SLOTS, sizeof(struct parts_table *));
	if (fs->parts == NULL)
		return -ENOMEM;
	if (entry_of(fs, log, query->first) != NULL && entry_of(fs, log, query->last) != NULL)
		return 0;
	struct parts_table *table = calloc(1, sizeof *table + count * sizeof table->borders[0]);
	if (table == NULL)
		return -ENOMEM;
	*table = (struct parts_table){.log = log, .first = query->first, .count = count};
	for (uint64_t i = 0; i < count; i++) {
		const struct parts_border *known = entry_of(fs, log, query->first + i);
		if (known != NULL)
			table->borders[i] = *known;
	}
	struct parts_table *old = fs->parts[log % SERVICE_LOG_SLOTS];
	if (old != NULL && old->log == log)
		table->ages = old->ages;
	else if (old != NULL)
		free(old->ages.parts);
	free(old);
	fs->parts[log % SERVICE_LOG_SLOTS] = table;
	return 0;
}

void parts_finish(struct fs *fs)
{
	for (uint32_t slot = 0; fs->parts != NULL && slot < SERVICE_LOG_SLOTS; slot++) {
		if (fs->parts[slot] != NULL)
			free(fs->parts[slot]->ages.parts);
		free(fs->parts[slot]);
	}
	free(fs->parts);
}

static struct parts_ages *ages_of(const struct fs *fs, uint32_t log)
{
	struct parts_table *table = fs->parts[log % SERVICE_LOG_SLOTS];
	return table != NULL && table->log == log ? &table->ages : NULL;
}

static size_t aged_from(const struct parts_ages *ages, uint64_t position)
{
	return SEARCH_FIRST(i, 0, ages->count, ages->parts[i].position >= position);
}

static struct aged *aged_at(const struct parts_ages *ages, uint64_t position)
{
	const size_t index = aged_from(ages, position);
	return index < ages->count && ages->parts[index].position == position ? &ages->parts[index] : NULL;
}

static int add_aged(struct parts_ages *ages, uint64_t position, uint64_t time_ns)
{
	const size_t index = aged_from(ages, position);
	if (ages->count == PARTS_MAX)
		return pool_refuse_fixed(&parts_rule, NULL);
	struct aged *parts = reallocarray(ages->parts, ages->count + 1, sizeof *parts);
	if (parts == NULL)
		return -ENOMEM;
	memmove(parts + index + 1, parts + index, (ages->count++ - index) * sizeof *parts);
	parts[index] = (struct aged){.position = position, .time_ns = time_ns};
	ages->parts = parts;
	return 0;
}

static int note(struct fs *fs, const struct locating *locating)
{
	const struct service_read *read = &locating->read;
	const struct parts_border found = {read->record.offset, read->record_position, read->record.time_ns};
	struct parts_border *entry = entry_of(fs, read->log, read->position / SERVICE_PART_SIZE);
	struct parts_ages *ages = ages_of(fs, read->log);
	if (read->kind == SERVICE_LOCATE && read->position - found.position >= SERVICE_RECORD_SIZE_MAX)
		return -EIO;
	if (locating->question == BORDER && entry != NULL)
		*entry = found;
	if (locating->question == BORDER || ages == NULL || ages->span_ns != locating->span_ns)
		return 0;
	struct aged *aged = aged_at(ages, read->position);
	if (locating->question == END_TIME && read->position >= ages->end.position)
		ages->end = (struct parts_border){found.offset + 1, read->position + 1, found.time_ns};
	/* If the clock has jumped back, the record found may precede the part. The part then ends by size alone. */
	if (locating->question == AGE_BORDER && aged != NULL)
		aged->next = (struct parts_border){.offset = found.offset,
		                                   .position = found.position > aged->position ? found.position
		                                                                               : UINT64_MAX,
		                                   .time_ns = read->time_ns};
	return locating->question == PART_TIME && aged == NULL ? add_aged(ages, read->position, found.time_ns) : 0;
}

static int take_answer(struct fs *fs, struct locating *locating)
{
	const int status = locating->read.status != 0 ? locating->read.status : note(fs, locating);
	service_read_end(fs->service, &locating->read);
	return status;
}

static void located(struct service_read *read, void *arg)
{
	struct locating *locating = arg;
	struct fs *fs = locating->wait.fs;
	struct service_log log;
	fuse_req_t req = wait_end(&locating->wait);
	const bool trimmed = service_log(fs->service, read->log, &log) == 0 && read->position < log.stream_begin;
	const int status = take_answer(fs, locating);
	fs->parts_resumed = true;
	if (locating->waiter != NULL) {
		locating->waiter->waits = false;
		locating->waiter->resume(locating->waiter, status == 0 || trimmed);
	} else if (req != NULL && (status == 0 || trimmed)) {
		locating->settle.again(fs, req, &locating->settle);
	} else {
		reply_error(req, status);
	}
	fs->parts_resumed = false;
	free(locating);
}

/* Asks the service for the record at a position or, for AGE_BORDER, the first one from time_ns on, and caches it.
 * Returns false if the query has failed, or must wait and is then repeated. */
static bool ask(const struct parts_query *query, enum question question, uint64_t position, uint64_t time_ns)
{
	struct fs *fs = query->fs;
	struct locating *locating = fs->draining ? NULL : calloc(1, sizeof *locating);
	if (locating == NULL) {
		reply_error(query->req, fs->draining ? -ESHUTDOWN : -ENOMEM);
		return false;
	}
	if (query->waiter == NULL)
		locating->settle = *query->settle;
	locating->waiter = query->waiter;
	locating->question = question;
	locating->span_ns = query->span_ns;
	locating->read = (struct service_read){.kind = question == AGE_BORDER ? SERVICE_SEEK : SERVICE_LOCATE,
	                                       .log = query->log.id,
	                                       .position = position,
	                                       .time_ns = time_ns};
	locating->read.user = access_requester(fs, query->req);
	int rc = service_read(fs->service, &locating->read, located, locating);
	if (rc == SERVICE_PENDING) {
		if (query->waiter != NULL)
			query->waiter->waits = true;
		wait_for_service(&locating->wait, fs, query->waiter == NULL ? query->req : NULL);
		return false;
	}
	if (rc == SERVICE_DONE)
		rc = take_answer(fs, locating);
	free(locating);
	if (rc != 0)
		reply_error(query->req, rc);
	return rc == 0;
}

bool parts_border(const struct parts_query *query, uint64_t part, struct parts_border *border)
{
	const struct service_log *log = &query->log;
	const struct parts_border *entry = entry_of(query->fs, log->id, part);
	if (part * SERVICE_PART_SIZE <= log->stream_begin)
		*border = (struct parts_border){.offset = log->first_offset, .position = log->stream_begin};
	else if (part > query->last || entry == NULL)
		*border = (struct parts_border){log->next_offset, log->stream_end, log->time_ns};
	else if (entry->position != 0 || ask(query, BORDER, part * SERVICE_PART_SIZE, 0))
		*border = *entry;
	else
		return false;
	return true;
}

/* Increments *part if the record at `position` crosses into the next part, and so is that part's first record. */
static bool pass_border(const struct parts_query *query, uint64_t position, uint64_t *part)
{
	struct parts_border next;
	if (*part >= query->last)
		return true;
	if (!parts_border(query, *part + 1, &next))
		return false;
	*part += next.position == position;
	return true;
}

bool parts_next(const struct parts_query *query, uint64_t position, struct parts_border *next)
{
	uint64_t part = position / SERVICE_PART_SIZE;
	if (!pass_border(query, position, &part) || !parts_border(query, part + 1, next))
		return false;
	if (query->span_ns == 0 || position >= next->position)
		return true;
	const struct parts_ages *ages = query->ages;
	if (aged_at(ages, position) == NULL && !ask(query, PART_TIME, position, 0))
		return false;
	const struct aged *aged = aged_at(ages, position);
	if (aged == NULL || next->time_ns < aged->time_ns + query->span_ns)
		return true;
	if (aged->next.position == 0 && !ask(query, AGE_BORDER, position, aged->time_ns + query->span_ns))
		return false;
	if (aged->next.position < next->position)
		*next = aged->next;
	return true;
}

/* If parts end by age, limits the query to records whose time is known: a network client may learn the log's end before
 * its time, so ask for that. A request that has already waited uses that answer even if the log has grown since, or it
 * might wait for ever. Returns false if the query has failed or must wait. */
static bool date_end(struct parts_query *query)
{
	struct service_log *log = &query->log;
	struct parts_ages *ages = query->ages;
	const size_t gone = ages->span_ns == query->span_ns ? aged_from(ages, log->stream_begin) : ages->count;
	if (gone > 0)
		memmove(ages->parts, ages->parts + gone, (ages->count - gone) * sizeof *ages->parts);
	ages->count -= gone;
	ages->span_ns = query->span_ns;
	if (query->span_ns == 0 || log->stream_end == log->stream_begin)
		return true;
	const bool known = query->fs->parts_resumed ? ages->end.position > log->stream_begin
	                                            : ages->end.position >= log->stream_end;
	if (!known && !ask(query, END_TIME, log->stream_end - 1, 0))
		return false;
	if (ages->end.position < log->stream_end) {
		log->next_offset = ages->end.offset;
		log->stream_end = ages->end.position;
		query->last = (log->stream_end - 1) / SERVICE_PART_SIZE;
	}
	log->time_ns = ages->end.time_ns;
	return true;
}

static bool begin_query(struct parts_query *query, uint32_t id)
{
	const struct service_log *log = &query->log;
	int rc = service_log(query->fs->service, id, &query->log) == 0 ? 0 : -ESTALE;
	query->first = log->stream_begin / SERVICE_PART_SIZE;
	query->last = log->stream_end > log->stream_begin ? (log->stream_end - 1) / SERVICE_PART_SIZE : query->first;
	query->span_ns = service_part_span_ns(log);
	if (rc == 0)
		rc = cover(query);
	if (rc != 0) {
		reply_error(query->req, rc);
		return false;
	}
	query->ages = &query->fs->parts[id % SERVICE_LOG_SLOTS]->ages;
	return date_end(query) && pass_border(query, log->stream_begin, &query->first);
}

bool parts_begin(struct parts_query *query, struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	*query = (struct parts_query){.fs = fs, .req = req, .settle = settle};
	return !settle_first(fs, req, settle) && begin_query(query, node_log(&fs->keep, settle->node));
}

bool parts_begin_waiter(struct parts_query *query, struct fs *fs, uint32_t log, struct parts_waiter *waiter)
{
	*query = (struct parts_query){.fs = fs, .waiter = waiter};
	return begin_query(query, log);
}

/* ---- Files ---- */

/* Whether another part follows the one with these attributes. */
static bool is_finished(const struct parts_query *query, uint64_t node, const struct stat *attr)
{
	return node_log_number(&query->fs->keep, node) + (uint64_t)attr->st_size < query->log.stream_end;
}

/* Fills in the attributes of a part. Returns false if the request has been refused, or waits and is served again. */
static bool describe(const struct parts_query *query, uint64_t node, struct stat *attr)
{
	const uint64_t begin = node_log_number(&query->fs->keep, node);
	struct service_state state;
	struct parts_border end;
	if (begin < query->log.stream_begin || begin > query->log.stream_end) {
		reply_error(query->req, -ESTALE);
		return false;
	}
	if (!parts_next(query, begin, &end))
		return false;
	service_state(query->fs->service, &state);
	tree_attr_begin(query->fs, node, end.time_ns != 0 ? end.time_ns : state.start_ns, attr);
	attr->st_size = (off_t)(end.position - begin);
	attr->st_blocks = (attr->st_size + 511) / 512;
	mapped_note_size(query->fs, node, is_finished(query, node, attr) ? (uint64_t)attr->st_size : 0);
	return true;
}

/* Finds the last part that begins at or below an offset, or else the first. False: it has failed or must wait. */
static bool find_part(const struct parts_query *query, uint64_t offset, struct parts_border *border)
{
	struct parts_border next, end;
	uint64_t part = query->first;
	for (uint64_t high = query->last; part < high;) {
		const uint64_t middle = high - (high - part) / 2;
		if (!parts_border(query, middle, border))
			return false;
		if (border->offset <= offset)
			part = middle;
		else
			high = middle - 1;
	}
	if (!parts_border(query, part, border) || !parts_border(query, part + 1, &end))
		return false;
	while (border->offset < offset) {
		if (!parts_next(query, border->position, &next))
			return false;
		if (next.position >= end.position || next.offset > offset)
			break;
		*border = next;
	}
	return true;
}

/* Finds the part whose first offset is settle->position. */
static void look_up(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	const uint64_t offset = (uint64_t)settle->position;
	struct parts_border border;
	struct parts_query query;
	struct stat attr;
	uint64_t node;
	if (!parts_begin(&query, fs, req, settle) || !find_part(&query, offset, &border))
		return;
	const int rc = border.offset == offset ? node_make(&fs->keep, query.log.id, NODE_PART, border.position, &node)
	                                       : -ENOENT;
	if (rc != 0)
		reply_error(req, rc);
	else if (describe(&query, node, &attr))
		reply_entry(req, node, &attr);
}

void parts_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name)
{
	if (strspn(name, "0123456789") == PARTS_DIGITS && strcmp(name + PARTS_DIGITS, PARTS_SUFFIX) == 0)
		look_up(fs, req,
		        &(struct settle){.again = look_up, .node = folder, .position = strtoll(name, NULL, 10)});
	else
		reply_error(req, -ENOENT);
}

static void stat_part(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct parts_query query;
	struct stat attr;
	if (parts_begin(&query, fs, req, settle) && describe(&query, settle->node, &attr))
		reply_attr(req, settle->node, &attr);
}

void parts_attr(struct fs *fs, fuse_req_t req, uint64_t node)
{
	stat_part(fs, req, &(struct settle){.again = stat_part, .node = node});
}

static void stat_for_read(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct parts_query query;
	struct stat attr;
	if (!parts_begin(&query, fs, req, settle) || !describe(&query, settle->node, &attr))
		return;
	mapped_note_reader(fs, req, settle->node);
	if (is_finished(&query, settle->node, &attr))
		reply_attr_for(req, settle->node, &attr, PARTS_TRUST_S);
	else
		tree_part_attr(fs, req, settle->node); /* the last part may have grown, so ask the leader first */
}

void parts_attr_for_read(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file)
{
	(void)file;
	stat_for_read(fs, req, &(struct settle){.again = stat_for_read, .node = node});
}

static void open_part(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct fuse_file_info file = settle->file;
	struct parts_query query;
	struct stat attr;
	if (!parts_begin(&query, fs, req, settle) || !describe(&query, settle->node, &attr))
		return;
	if (!query.log.whole_parts && (query.log.retain_bytes != 0 || query.log.retain_ns != 0))
		explain_warn(
			fs, fuse_req_ctx(req)->uid, settle->node, NULL,
			"the log's retention can cut a part, which makes a shipper repeat or skip records; write yes "
			"to the log's 'whole_parts'");
	file.keep_cache = is_finished(&query, settle->node, &attr);
	mapped_open(fs, req, settle->node);
	mapped_note_size(fs, settle->node, file.keep_cache ? (uint64_t)attr.st_size : 0);
	if (!stream_open(fs, req, settle->node, &file))
		mapped_close(fs, settle->node);
}

void parts_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	open_part(fs, req, &(struct settle){.again = open_part, .node = node, .file = *file});
}

/* Sets *size to the position at which reads of a part stop. Returns false if the query has failed or must wait.
 *
 * A part that a trim has cut is stale, but a mapping needs the pages that are left. The kernel asks for none past the
 * size that it knows, and the part has ended no later than what is now the first one by size. */
static bool find_size(const struct parts_query *query, const struct settle *settle, off_t *size)
{
	const uint64_t begin = node_log_number(&query->fs->keep, settle->node);
	const bool is_left = stream_is_paged(&settle->file) && begin < query->log.stream_begin &&
	                     begin + (uint64_t)settle->position >= query->log.stream_begin;
	struct parts_border end;
	struct stat attr;
	if (is_left ? !parts_border(query, query->first + 1, &end) : !describe(query, settle->node, &attr))
		return false;
	*size = is_left ? (off_t)(end.position - begin) : attr.st_size;
	return true;
}

static void read_part(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct parts_query query;
	off_t size;
	if (!parts_begin(&query, fs, req, settle) || !find_size(&query, settle, &size))
		return;
	const size_t left = settle->position < size ? (size_t)(size - settle->position) : 0;
	stream_read(fs, req, settle->node, MIN(settle->size, left), settle->position, &settle->file);
}

void parts_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                const struct fuse_file_info *file)
{
	const struct settle settle = {
		.again = read_part, .node = node, .size = size, .position = position, .file = *file};
	if (stream_is_paged(file)) {
		mapped_read(fs, req, &settle);
		return;
	}
	mapped_note_reader(fs, req, node);
	read_part(fs, req, &settle);
}
