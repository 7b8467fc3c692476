#include "fs/files/parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define PARTS_MAX (1u << 24) /* of a log: 256 TiB. Past it -EOVERFLOW */

/* The borders of a log's parts from first on. Position 0: not known yet. */
struct parts_table {
	uint32_t log;
	uint64_t first, count;
	struct parts_border borders[];
};

struct locating {
	struct service_read read;
	struct pending pending;
	struct settle settle;
};

/* ---- Borders ---- */

static struct parts_border *entry_of(const struct fs *fs, uint32_t log, uint64_t part)
{
	struct parts_table *table = fs->parts[log % SERVICE_LOG_SLOTS];
	if (table == NULL || table->log != log || part - table->first >= table->count)
		return NULL;
	return &table->borders[part - table->first];
}

/* Makes the log's table cover its parts, and forgets those that are trimmed. */
static int cover(const struct parts_query *query)
{
	struct fs *fs = query->fs;
	const uint32_t log = query->log.id;
	const uint64_t count = query->last - query->first + 1;
	if (count > PARTS_MAX)
		return -EOVERFLOW;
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
	free(fs->parts[log % SERVICE_LOG_SLOTS]);
	fs->parts[log % SERVICE_LOG_SLOTS] = table;
	return 0;
}

void parts_finish(struct fs *fs)
{
	for (uint32_t slot = 0; fs->parts != NULL && slot < SERVICE_LOG_SLOTS; slot++)
		free(fs->parts[slot]);
	free(fs->parts);
}

/* Notes the answer of a LOCATE, and ends the read. */
static int note(struct fs *fs, struct service_read *read)
{
	struct parts_border *entry = entry_of(fs, read->log, read->position / SERVICE_PART_SIZE);
	const bool plausible = read->position - read->record_position < SERVICE_RECORD_SIZE_MAX;
	const int status = read->status == 0 && !plausible ? -EIO : read->status;
	if (status == 0 && entry != NULL)
		*entry = (struct parts_border){read->record.offset, read->record_position, read->record.time_ns};
	service_read_end(fs->service, read);
	return status;
}

static void located(struct service_read *read, void *arg)
{
	struct locating *locating = arg;
	struct fs *fs = locating->pending.fs;
	struct service_log log;
	fuse_req_t req = pending_end(&locating->pending);
	const bool trimmed = service_log(fs->service, read->log, &log) == 0 && read->position < log.stream_begin;
	const int status = note(fs, read);
	if (req != NULL && (status == 0 || trimmed))
		locating->settle.again(fs, req, &locating->settle);
	else
		reply_error(req, status);
	free(locating);
	session_answered(fs);
}

static bool locate(const struct parts_query *query, uint64_t part)
{
	struct fs *fs = query->fs;
	struct locating *locating = fs->draining ? NULL : calloc(1, sizeof *locating);
	if (locating == NULL) {
		reply_error(query->req, fs->draining ? -ESHUTDOWN : -ENOMEM);
		return false;
	}
	locating->settle = *query->settle;
	locating->read = (struct service_read){
		.kind = SERVICE_LOCATE, .log = query->log.id, .position = part * SERVICE_PART_SIZE};
	int rc = service_read(fs->service, &locating->read, located, locating);
	if (rc == SERVICE_PENDING) {
		session_wait(fs);
		pending_start(&locating->pending, fs, query->req);
		return false;
	}
	if (rc == SERVICE_DONE)
		rc = note(fs, &locating->read);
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
	else if (entry->position != 0 || locate(query, part))
		*border = *entry;
	else
		return false;
	return true;
}

/* Moves on to the next part if the record at the position reaches into it, and so begins it. */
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

bool parts_begin(struct parts_query *query, struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	if (settle_first(fs, req, settle))
		return false;
	*query = (struct parts_query){.fs = fs, .req = req, .settle = settle};
	const struct service_log *log = &query->log;
	int rc = logs_of(fs, settle->node, &query->log) == 0 ? 0 : -ESTALE;
	query->first = log->stream_begin / SERVICE_PART_SIZE;
	query->last = log->stream_end > log->stream_begin ? (log->stream_end - 1) / SERVICE_PART_SIZE : query->first;
	if (rc == 0)
		rc = cover(query);
	if (rc != 0)
		reply_error(req, rc);
	return rc == 0 && pass_border(query, log->stream_begin, &query->first);
}

/* ---- Files ---- */

/* Gives the attributes of a part. False as of parts_border. */
static bool describe(const struct parts_query *query, uint64_t node, struct stat *attr)
{
	const uint64_t begin = node_log_number(&query->fs->keep, node);
	uint64_t part = begin / SERVICE_PART_SIZE;
	struct service_state state;
	struct parts_border end;
	if (begin < query->log.stream_begin || begin > query->log.stream_end) {
		reply_error(query->req, -ESTALE);
		return false;
	}
	if (!pass_border(query, begin, &part) || !parts_border(query, part + 1, &end))
		return false;
	service_state(query->fs->service, &state);
	tree_attr_begin(query->fs, node, end.time_ns != 0 ? end.time_ns : state.start_ns, attr);
	attr->st_size = (off_t)(end.position - begin);
	attr->st_blocks = (attr->st_size + 511) / 512;
	return true;
}

/* Finds the part whose first offset is settle->position, by bisection. */
static void look_up(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	const uint64_t offset = (uint64_t)settle->position;
	struct parts_border border = {.offset = UINT64_MAX};
	struct parts_query query;
	struct stat attr;
	uint64_t node;
	if (!parts_begin(&query, fs, req, settle))
		return;
	for (uint64_t low = query.first, high = query.last + 1; low < high && border.offset != offset;) {
		const uint64_t middle = low + (high - low) / 2;
		if (!parts_border(&query, middle, &border))
			return;
		if (border.offset < offset)
			low = middle + 1;
		else
			high = middle;
	}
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

void parts_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	struct service_log log;
	if (logs_of(fs, node, &log) != 0 || node_log_number(&fs->keep, node) < log.stream_begin)
		reply_error(req, -ESTALE);
	else
		stream_open(req, file);
}

static void read_part(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct parts_query query;
	struct stat attr;
	if (!parts_begin(&query, fs, req, settle) || !describe(&query, settle->node, &attr))
		return;
	const size_t left = settle->position < attr.st_size ? (size_t)(attr.st_size - settle->position) : 0;
	stream_read(fs, req, settle->node, MIN(settle->size, left), settle->position);
}

void parts_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position)
{
	read_part(fs, req, &(struct settle){.again = read_part, .node = node, .size = size, .position = position});
}
