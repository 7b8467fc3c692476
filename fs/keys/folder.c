/* folder: listings of keys/.
 *
 * An open folder holds one page of keys, and asks for the next by the last key. So a key that exists throughout is
 * listed once, whatever else changes. Entries are numbered as they come: "." is 0, ".." is 1. To go back before the
 * page, the listing starts again and skips.
 *
 * Programs stat the entries while they list, or afterwards in the same order. Their lookups are answered from a
 * *window* of keys: the page at first, and another one from the name on if that lies elsewhere, was changed through
 * this mount, or if the leader's last answer is TRUST_MS old. So their round trips go by pages, and not by keys.
 *
 * glob(3) takes a listing that fails for an empty folder, and a server that reloads then drops its configuration. So
 * without a leader the mount lists the member's last known keys, and without any member the last listing's start. */
#include "fs/keys/private.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#define PAGE_SIZE_ASKED (32U << 10) /* bytes */
#define TRUST_MS 1000U
#define DOTS 2U

/* The position of a listing of keys/. A hand-over saves it, followed by the current page of keys. */
struct folder_state {
	uint64_t first, end; /* the range of entry numbers in the page; 0: there is no page */
	uint32_t last;       /* the byte position of the page's last key */
	bool more;           /* further pages follow */
	bool told;           /* an event has reported keys that have no valid file name */
};
FORMAT(folder_state, 24, AT(first, 0) && AT(end, 8) && AT(last, 16) && AT(more, 20) && AT(told, 21));

struct window {
	struct buffer keys;         /* in the format of SERVICE_KEYS. If it is empty, the window is the folder's page */
	struct pools_charge charge; /* their memory */
	uint64_t as_of;
	uint64_t change_count; /* keys.change_count when it was requested */
	uint64_t until_ms;     /* when the leader must be asked again */
	uint32_t found;        /* the position of the key that the last lookup found */
	bool is_first;         /* no key comes before it */
	bool is_last;
};

struct key_folder {
	struct handle handle;
	struct folder_state state;
	struct buffer page; /* the current page of keys, in the format of SERVICE_KEYS */
	struct window window;
	pid_t process;              /* the process that is listing the folder */
	bool asking;                /* list_from is inside its call that reads a page */
	bool has_page;              /* that page has arrived before the call returned */
	struct pools_charge charge; /* the page's memory */
	LIST_ENTRY(key_folder) link;
};

static bool next_key(const struct buffer *keys, uint32_t *position, struct service_key *key)
{
	const struct service_read page = {.data = keys->data, .data_size = (uint32_t)keys->size};
	return service_keys_next(&page, position, key);
}

/* ---- The handle ---- */

static void begin(struct fs *fs, struct key_folder *folder)
{
	folder->charge = (struct pools_charge){.uid = folder->handle.opener.uid, .kind = POOLS_KEY_BYTES};
	folder->window.charge = folder->charge;
	LIST_INSERT_HEAD(&fs->keys->folders, folder, link);
}

static void finish(struct handle *handle)
{
	struct key_folder *const folder = (struct key_folder *)handle;
	LIST_REMOVE(folder, link);
	nodes_empty(handle->fs, &folder->page, &folder->charge);
	nodes_empty(handle->fs, &folder->window.keys, &folder->window.charge);
}

static int save(struct handle *handle)
{
	const struct key_folder *const folder = (const struct key_folder *)handle;
	const int rc = handle_add(handle, &folder->state, sizeof folder->state);
	return rc != 0 ? rc : handle_add(handle, folder->page.data, folder->page.size);
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	struct key_folder *const folder = (struct key_folder *)handle;
	begin(handle->fs, folder);
	if (bytes == NULL)
		return 0;
	if (size < sizeof folder->state)
		return -EPROTO;
	memcpy(&folder->state, bytes, sizeof folder->state);
	return nodes_restore(handle->fs, &folder->page, &folder->charge, bytes + sizeof folder->state,
	                     size - sizeof folder->state);
}

const struct handle_type handle_keys = {
	.kind = HANDLE_KEYS, .size = sizeof(struct key_folder), .finish = finish, .save = save, .load = load};

void folder_keys_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info)
{
	struct key_folder *const folder = handle_create(req, &handle_keys, node, access_caller(req));
	if (folder == NULL)
		return;
	begin(fs, folder);
	handle_open(req, info, &folder->handle);
}

/* ---- Lookups ---- */

static int compare(struct service_bytes one, struct service_bytes other)
{
	const int order = memcmp(one.data, other.data, MIN(one.size, other.size));
	return order != 0 ? order : (int)one.size - (int)other.size;
}

/* Returns whether the name lies within the window. If the key exists there, sets *stamp. */
static bool find(struct key_folder *folder, struct service_bytes name, struct key_stamp *stamp)
{
	struct window *const window = &folder->window;
	const struct buffer *const keys = window->keys.size > 0 ? &window->keys : &folder->page;
	struct service_key key;
	uint32_t position = window->found;
	position = next_key(keys, &position, &key) && compare(key.name, name) <= 0 ? window->found : 0;
	/* Temporary files come last, and have no version. */
	for (uint32_t at = position; next_key(keys, &position, &key) && key.version != SERVICE_VERSION_NONE;
	     at = position) {
		const int order = compare(key.name, name);
		if (order > 0)
			return at > 0 || window->is_first;
		if (order == 0) {
			*stamp = (struct key_stamp){key.version, key.time_ns, key.size};
			window->found = at;
			return true;
		}
	}
	return window->is_last;
}

/* Notes that the window now has the keys of this answer. */
static void open_window(struct key_folder *folder, const struct key_query *query, bool more)
{
	struct window *const window = &folder->window;
	window->as_of = query->read.as_of;
	window->change_count = query->change_count;
	window->found = 0;
	window->is_first = query->read.key.data == NULL;
	window->is_last = !more;
	if (query->accepts_stale) /* it has asked the leader, or there is none */
		window->until_ms = uv_now(folder->handle.fs->poll.loop) + TRUST_MS;
}

/* Only the leader can say that a key is absent. */
static void reply_stamp(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name,
                        struct key_stamp stamp)
{
	if (stamp.version != SERVICE_VERSION_NONE)
		names_reply_listed(fs, req, log, name, stamp);
	else
		names_ask(fs, req, log, name);
}

static void window_read(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct key_folder *const folder = (struct key_folder *)query->handle;
	const struct service_read *const read = &query->read;
	struct key_stamp stamp = {.version = SERVICE_VERSION_NONE};
	if (status == 0 && read->data_size > 0 && settle_done(fs) &&
	    nodes_fill(fs, &folder->window.keys, &folder->window.charge, read->data, read->data_size) == 0) {
		open_window(folder, query, read->more);
		find(folder, keys_key(&query->name), &stamp);
	}
	if (keys_is_outage(status))
		reply_error(req, status);
	else
		reply_stamp(fs, req, read->log, &query->name, stamp);
}

/* Returns a key just before this one, in `room`, since a listing begins after a key. Null before the empty key. */
static struct service_bytes key_before(struct service_bytes key, unsigned char room[SERVICE_KEY_NAME_MAX + 1])
{
	if (key.size == 0)
		return (struct service_bytes){0};
	memcpy(room, key.data, key.size);
	if (room[key.size - 1]-- == 0)
		return (struct service_bytes){room, key.size - 1};
	room[key.size] = UINT8_MAX;
	return (struct service_bytes){room, key.size + 1};
}

static void read_window(struct key_folder *folder, fuse_req_t req, uint32_t log, const struct service_key_name *name,
                        bool fresh)
{
	unsigned char room[SERVICE_KEY_NAME_MAX + 1];
	calls_ask(folder->handle.fs, req,
	          &(struct key_query){.read = {.kind = SERVICE_KEYS,
	                                       .log = log,
	                                       .size = PAGE_SIZE_ASKED,
	                                       .key = key_before(keys_key(name), room),
	                                       .fresh = fresh},
	                              .answered = window_read,
	                              .handle = &folder->handle,
	                              .name = *name,
	                              .may_consume = true,
	                              .accepts_stale = fresh});
}

bool folder_keys_look_up(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	struct key_folder *folder = LIST_FIRST(&fs->keys->folders);
	const pid_t process = folder != NULL ? caller_process(keys_pid(req)) : 0;
	struct service_log known;
	while (folder != NULL && (folder->process != process || node_log(&fs->keep, folder->handle.kept->node) != log))
		folder = LIST_NEXT(folder, link);
	if (folder == NULL || process == 0 || service_log(fs->service, log, &known) != 0 || !known.compact)
		return false;
	const struct window *const window = &folder->window;
	struct key_stamp stamp = {.version = SERVICE_VERSION_NONE};
	const bool has_expired = uv_now(fs->poll.loop) >= window->until_ms;
	if (!find(folder, keys_key(name), &stamp) ||
	    (stamp.version != SERVICE_VERSION_NONE &&
	     (has_expired || calls_changed(fs, log, keys_key(name), window->change_count, window->as_of))))
		read_window(folder, req, log, name, has_expired);
	else
		reply_stamp(fs, req, log, name, stamp);
	return true;
}

/* ---- Listing ---- */

static bool add_entry(struct fs *fs, fuse_req_t req, size_t *used, size_t room, const char *name, struct stat attr,
                      uint64_t number)
{
	const size_t size = fuse_add_direntry(req, fs->listing + *used, room - *used, name, &attr, (off_t)number + 1);
	if (size > room - *used)
		return false;
	*used += size;
	return true;
}

static void report_unnamed(struct key_folder *folder, const char *beginning)
{
	struct service_log log;
	if (!folder->state.told && logs_of(folder->handle.fs, folder->handle.kept->node, &log) == 0)
		observe_event(OBSERVE_WARNING, "key_unlisted", OBSERVE_TEXT("log", log.name),
		              OBSERVE_TEXT("key", beginning));
	folder->state.told = true;
}

/* Writes the page's directory entries, from number `from` on, into fs->listing. Returns the bytes used. */
static size_t list_page(struct key_folder *folder, fuse_req_t req, size_t room, uint64_t from)
{
	struct fs *const fs = folder->handle.fs;
	const uint32_t log = node_log(&fs->keep, folder->handle.kept->node);
	const uint64_t dots[DOTS] = {folder->handle.kept->node, node_in(log, NODE_LOG, 0)};
	char name[SERVICE_KEY_NAME_MAX + 1];
	struct service_key key;
	uint32_t position = 0;
	size_t used = 0;
	for (uint64_t number = from; number < DOTS; number++) {
		const struct stat attr = {.st_ino = node_log_ino(&fs->keep, dots[number]), .st_mode = S_IFDIR};
		if (!add_entry(fs, req, &used, room, number == 0 ? "." : "..", attr, number))
			return used;
	}
	for (uint64_t number = folder->state.first; next_key(&folder->page, &position, &key); number++) {
		if (number < from)
			continue;
		const struct stat attr = {.st_ino = names_ino(keys_hash(log, key.name), 0), .st_mode = S_IFREG};
		if (!service_key_name_print(key.name, name))
			report_unnamed(folder, name);
		else if (!add_entry(fs, req, &used, room, name, attr, number))
			break;
	}
	return used;
}

/* Appends the temporary files that the folder's opener may see to the last page of a listing. */
static int add_temporary(struct key_folder *folder, struct buffer *page)
{
	struct fs *const fs = folder->handle.fs;
	const uint32_t log = node_log(&fs->keep, folder->handle.kept->node);
	int rc = 0;
	for (const struct key_node *node = TAILQ_FIRST(&fs->keys->lists[KEY_TEMPORARY]); node != NULL && rc == 0;
	     node = TAILQ_NEXT(node, link))
		if (node->state.log == log && temporary_is_visible(node, folder->handle.opener.uid))
			rc = service_keys_add(page, &(struct service_key){.name = {node->key, node->key_size},
			                                                  .version = SERVICE_VERSION_NONE});
	return rc;
}

static int store_page(struct key_folder *folder, const struct service_read *read, bool empty)
{
	struct folder_state *const state = &folder->state;
	struct buffer page = {0};
	struct service_key key;
	const bool more = !empty && read->more;
	int rc = empty ? 0 : buffer_add(&page, read->data, read->data_size);
	if (rc == 0 && !more)
		rc = add_temporary(folder, &page);
	if (rc == 0)
		rc = nodes_fill(folder->handle.fs, &folder->page, &folder->charge, page.data, page.size);
	buffer_finish(&page);
	if (rc != 0)
		return rc;
	state->more = more;
	state->first = state->end = read->key.data != NULL ? state->end : DOTS;
	folder->window.keys.size = folder->window.found = 0;
	for (uint32_t at = 0, position = 0; next_key(&folder->page, &position, &key); at = position) {
		state->last = at;
		state->end++;
	}
	return 0;
}

static void list_from(struct key_folder *folder, fuse_req_t req, size_t size, uint64_t number);

/* Makes the read's result the current page. Caches a listing's first page, and uses that cache in an outage. */
static int store_answer(struct key_folder *folder, const struct key_query *query, int status)
{
	const struct service_read *const read = &query->read;
	struct key_page *const last = &folder->handle.fs->keys->last_pages[read->log % KEYS_LAST_PAGES];
	const bool first = read->key.data == NULL;
	if (first && status == 0) {
		last->keys.size = 0;
		last->log = read->log;
		last->more = buffer_add(&last->keys, read->data, read->data_size) == 0 && read->more;
	}
	if (first && keys_is_outage(status) && query->may_consume && last->log == read->log && last->keys.size > 0)
		return store_page(folder,
		                  &(struct service_read){.data = last->keys.data,
		                                         .data_size = (uint32_t)last->keys.size,
		                                         .more = last->more},
		                  false);
	return status == 0 || status == -EMEDIUMTYPE ? store_page(folder, read, status != 0) : status;
}

static void page_read(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct key_folder *const folder = (struct key_folder *)query->handle;
	const int rc = store_answer(folder, query, status);
	(void)fs;
	if (rc == 0)
		open_window(folder, query, folder->state.more);
	if (status != 0) /* the page is from an earlier listing */
		folder->window.until_ms = 0;
	if (rc != 0)
		reply_error(req, rc);
	else if (folder->asking)
		folder->has_page = true;
	else
		list_from(folder, req, query->size, query->number);
}

static void read_page(struct key_folder *folder, fuse_req_t req, size_t size, uint64_t number, bool first)
{
	struct fs *const fs = folder->handle.fs;
	const uint32_t log = node_log(&fs->keep, folder->handle.kept->node);
	struct service_key last = {0};
	uint32_t position = folder->state.last;
	if (!first)
		next_key(&folder->page, &position, &last);
	calls_ask(fs, req,
	          &(struct key_query){.read = {.kind = SERVICE_KEYS,
	                                       .log = log,
	                                       .size = PAGE_SIZE_ASKED,
	                                       .key = last.name,
	                                       .fresh = first},
	                              .answered = page_read,
	                              .handle = &folder->handle,
	                              .number = number,
	                              .size = size,
	                              .may_consume = names_may_consume(fs, folder->handle.opener, log),
	                              .accepts_stale = first});
}

static void list_from(struct key_folder *folder, fuse_req_t req, size_t size, uint64_t number)
{
	size_t used;
	while ((used = list_page(folder, req, MIN(size, FS_LISTING_SIZE), number)) == 0 && folder->state.more) {
		folder->asking = true;
		folder->has_page = false;
		read_page(folder, req, size, number, false);
		folder->asking = false;
		if (!folder->has_page)
			return;
	}
	reply_data(req, folder->handle.fs->listing, used);
}

/* Starts a listing. A log that is not compacted shows only temporary files, and needs no leader for that. */
static void list_refreshed(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct key_folder *const folder = handle_of(fs, &settle->file);
	struct service_log log;
	int rc = logs_of(fs, settle->node, &log);
	if (rc == 0 && !log.compact)
		rc = store_page(folder, &(struct service_read){0}, true);
	if (rc != 0)
		reply_error(req, rc);
	else if (log.compact)
		read_page(folder, req, settle->size, (uint64_t)settle->position, true);
	else
		list_from(folder, req, settle->size, (uint64_t)settle->position);
}

void folder_keys_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                      const struct fuse_file_info *info)
{
	struct key_folder *const folder = handle_of(fs, info);
	const uint64_t number = (uint64_t)position;
	struct service_log log;
	folder->process = caller_process(keys_pid(req));
	if (number > 0 && folder->state.end > 0 && MAX(number, DOTS) >= folder->state.first)
		list_from(folder, req, size, number);
	else if (logs_of(fs, node, &log) == 0 && log.compact)
		read_page(folder, req, size, number, true);
	else
		settle_fresh(fs, req,
		             &(struct settle){.again = list_refreshed,
		                              .node = node,
		                              .size = size,
		                              .position = position,
		                              .file = {.fh = info->fh}});
}
