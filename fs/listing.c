/* listing: what is in a folder.
 *
 * The place after an entry is its number in the folder plus one; "." is 0, ".." is 1, and the record at offset N is
 * N + 2, so that a listing of records can go on at any place, whatever has been appended or trimmed meanwhile. At the
 * top the logs follow the fixed names, each at LOGS_NUMBER plus its slot. A reader is at its slot plus 2, and
 * a part at its position in the stream plus 2. */
#include "fs/listing.h"

#include "fs/file.h"
#include "fs/files/parts.h"
#include "fs/files/readers.h"
#include "fs/files/stream_inode.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define LOGS_NUMBER ((unsigned)NODE_EXTENDED)
#define LEVEL_FROM_THE_START 5U /* the first that clusters start at, */
#define ENTRIES_AT_THE_START                                                                                           \
	4U /* which takes so many entries, with the setting for ids or the first leader's barrier */

/* An answer being filled. */
struct listing {
	struct fs *fs;
	fuse_req_t req;
	const struct settle *settle; /* what is asked */
	size_t room;
	size_t used;
	bool full;
	bool is_answered; /* or will be served again */
	int error;
	struct service_log log; /* that the folder belongs to */
};

/* Adds an entry. Returns false when there is no room for it. */
static bool add(struct listing *listing, const char *name, uint64_t node, uint64_t number)
{
	const struct stat attr = {.st_ino = node_kind(node) == NODE_STREAM
	                                            ? stream_inode(listing->fs, listing->req, node)
	                                            : node_log_ino(&listing->fs->keep, node),
	                          .st_mode = node_type(node_kind(node))->mode};
	size_t left = listing->room - listing->used;
	size_t size = fuse_add_direntry(listing->req, listing->fs->listing + listing->used, left, name, &attr,
	                                (off_t)(number + 1));
	listing->full = size > left;
	if (listing->full)
		return false;
	listing->used += size;
	return true;
}

void listing_add_records(struct listing *listing, uint64_t number)
{
	const struct service_log *log = &listing->log;
	uint64_t node;
	char name[24];
	uint64_t offset = number - 2 < log->first_offset ? log->first_offset : number - 2;
	for (; offset < log->next_offset; offset++) {
		snprintf(name, sizeof name, "%" PRIu64, offset);
		listing->error = node_make(&listing->fs->keep, log->id, NODE_RECORD, offset, &node);
		if (listing->error != 0 || !add(listing, name, node, offset + 2))
			return;
	}
}

/* Returns false when the request is answered, or will be served again. */
static bool add_parts(struct listing *listing, uint64_t number)
{
	struct parts_query query;
	struct parts_border border, end;
	uint64_t node;
	char name[PARTS_DIGITS + sizeof PARTS_SUFFIX];
	if (!parts_begin(&query, listing->fs, listing->req, listing->settle))
		return false;
	for (uint64_t part = MAX(query.first, (number - 2) / SERVICE_PART_SIZE); part <= query.last; part++) {
		if (!parts_border(&query, part, &border) || !parts_border(&query, part + 1, &end))
			return false;
		do {
			snprintf(name, sizeof name, "%0*" PRIu64 PARTS_SUFFIX, PARTS_DIGITS, border.offset);
			listing->error = node_make(&listing->fs->keep, query.log.id, NODE_PART, border.position, &node);
			if (listing->error != 0 ||
			    (border.position + 2 >= number && !add(listing, name, node, border.position + 2)))
				return true;
			if (!parts_next(&query, border.position, &border))
				return false;
		} while (border.position < end.position);
	}
	return true;
}

void listing_add_parts(struct listing *listing, uint64_t number)
{
	listing->is_answered = !add_parts(listing, number);
}

void listing_add_readers(struct listing *listing, uint64_t number)
{
	struct service *service = listing->fs->service;
	struct service_reader reader = {0};
	uint64_t node;
	uint32_t *ids = calloc(SERVICE_READER_SLOTS, sizeof *ids);
	if (ids == NULL) {
		listing->error = -ENOMEM;
		return;
	}
	while (service_reader_next(service, listing->log.id, reader.name, &reader))
		ids[reader.id % SERVICE_READER_SLOTS] = reader.id;
	for (uint64_t slot = number - 2; slot < SERVICE_READER_SLOTS; slot++) {
		if (ids[slot] == 0 || service_reader(service, ids[slot], &reader) != 0)
			continue;
		listing->error = node_make(&listing->fs->keep, reader.log, NODE_READER, reader.id, &node);
		if (listing->error != 0 || !add(listing, reader.name, node, slot + 2))
			break;
	}
	free(ids);
}

void listing_add_members(struct listing *listing, uint64_t number)
{
	struct service_member members[SERVICE_MEMBERS_MAX];
	size_t count = service_members(listing->fs->service, members, SERVICE_MEMBERS_MAX);
	for (uint64_t i = number - 2; i < count && i < SERVICE_MEMBERS_MAX; i++)
		if (!add(listing, members[i].name, node_id(NODE_MEMBER, members[i].id), i + 2))
			return;
}

void listing_add_spool(struct listing *listing, uint64_t number)
{
	const uint64_t folder = listing->settle->node;
	struct keep *const keep = &listing->fs->keep;
	uint64_t node;
	for (const char *name; (name = spool_next_name(listing->fs, folder, &number)) != NULL; number++) {
		listing->error = node_make(keep, node_log(keep, folder), NODE_SPOOL_FILE, number, &node);
		if (listing->error != 0 || !add(listing, name, node, number))
			return;
	}
}

/* A cluster that uses nothing newer lists what the first release did, so that a copy of log/ does not grow by its parts. */
static enum node_kind listed_end(const struct fs *fs)
{
	struct service_state state;
	service_state(fs->service, &state);
	return state.logs_entry == 0 ? NODE_READERS : NODE_KIND_LIMIT;
}

/* For the same reason, a new cluster lists no parts/ until somebody creates or changes a log, or adds a reader. */
static bool hides_parts(const struct fs *fs)
{
	struct service_state state;
	struct service_reader reader = {0};
	service_state(fs->service, &state);
	return state.level >= LEVEL_FROM_THE_START && state.logs_entry <= ENTRIES_AT_THE_START &&
	       !service_reader_next(fs->service, SERVICE_DEFAULT_LOG, reader.name, &reader);
}

/* Adds the nodes that have a name of their own; each one's number is its kind's. */
static void add_named(struct listing *listing, uint64_t number)
{
	const uint64_t folder = listing->settle->node;
	struct keep *const keep = &listing->fs->keep;
	const enum node_kind end = node_kind(folder) == NODE_LOG ? listed_end(listing->fs) : NODE_KIND_LIMIT;
	for (uint64_t kind = number > NODE_ROOT ? number : NODE_ROOT + 1; kind < end; kind++) {
		const struct node_type *type = node_type((enum node_kind)kind);
		if (type->folder != node_kind(folder) || type->name == NULL ||
		    (node_needs_spool(kind) && listing->fs->spool.spool == NULL))
			continue;
		bool of_member = node_kind(folder) == NODE_MEMBER;
		uint64_t node = node_in(listing->log.id, kind,
		                        of_member ? node_number(folder) : tree_number(listing->fs, kind));
		/* These only give the inode number, so a failure can wait for the lookup. */
		if (node_kind(folder) == NODE_READER)
			(void)node_make(keep, listing->log.id, kind, node_log_number(keep, folder), &node);
		if (kind == NODE_STREAM)
			(void)node_make(keep, listing->log.id, kind, listing->log.stream_begin, &node);
		/* Who reads all files of a folder would wait in follow for ever, and consume a reader's records. */
		if (node_is_follow(node) || kind == NODE_READER_TAKE || kind == NODE_READER_PENDING ||
		    (kind == NODE_LEADER && node_number(node) == 0) || (kind == NODE_PARTS && hides_parts(listing->fs)))
			continue;
		if (!add(listing, type->name, node, kind))
			return;
	}
}

/* Adds the fixed names, among them the default log, and the other logs on which the opener has some right. */
void listing_add_top(struct listing *listing, uint64_t number)
{
	const struct auth_principal principal = access_unpack(listing->settle->file.fh);
	struct service_log log;
	add_named(listing, number);
	if (number >= LOGS_NUMBER + SERVICE_LOG_SLOTS)
		return;
	uint32_t slot = number > LOGS_NUMBER ? (uint32_t)(number - LOGS_NUMBER) : 1;
	uint32_t id = 0;
	/* Without a server, a client knows only the logs of its spool. */
	if (presence_is_blank(listing->fs))
		for (const char *name; !listing->full && (name = spool_next_log(listing->fs, &slot, &id)) != NULL;)
			if (access_any(listing->fs, principal, name))
				add(listing, name, node_in(id, NODE_LOG, 0), LOGS_NUMBER + slot - 1);
	while (!listing->full && service_log_next(listing->fs->service, &slot, &log))
		if (access_any(listing->fs, principal, log.name))
			add(listing, log.name, node_in(log.id, NODE_LOG, 0), LOGS_NUMBER + slot - 1);
}

static uint64_t parent(uint32_t log, uint64_t folder)
{
	enum node_kind above = node_type(node_kind(folder))->folder;
	return above == NODE_NONE || above == NODE_ROOT ? node_id(NODE_ROOT, 0) : node_in(log, above, 0);
}

static void list(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	const uint64_t folder = settle->node;
	if (node_kind(folder) == NODE_RECORDS && settle_first(fs, req, settle))
		return;
	struct listing listing = {.fs = fs, .req = req, .settle = settle, .room = MIN(settle->size, FS_LISTING_SIZE)};
	listing.log.id = node_log(&fs->keep, folder);
	if (node_kind(folder) != NODE_SPOOL && logs_of(fs, folder, &listing.log) != 0) {
		reply_error(req, -EIDRM);
		return;
	}
	uint64_t number = (uint64_t)settle->position;
	if (number == 0 && add(&listing, ".", folder, 0))
		number = 1;
	if (number == 1 && add(&listing, "..", parent(listing.log.id, folder), 1))
		number = 2;
	if (number >= 2)
		(node_ops(fs, folder)->list != NULL ? node_ops(fs, folder)->list : add_named)(&listing, number);
	if (listing.is_answered)
		return;
	if (listing.error != 0)
		reply_error(req, listing.error);
	else
		reply_data(req, fs->listing, listing.used);
}

void listing_read(struct fs *fs, fuse_req_t req, uint64_t folder, size_t size, off_t position,
                  const struct fuse_file_info *file)
{
	const struct settle settle = {.again = list, .node = folder, .size = size, .position = position, .file = *file};
	const enum node_kind kind = node_kind(folder);
	if (position == 0 && (kind == NODE_RECORDS || kind == NODE_PARTS || kind == NODE_ROOT) &&
	    !presence_is_blank(fs))
		settle_fresh(fs, req, &settle);
	else
		list(fs, req, &settle);
}
