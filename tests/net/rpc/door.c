#include "tests/net/rpc/door.h"

#include "service/keys.h"
#include "tests/net/acceptor/unlimited.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Memory that does not run out where a test has malloc fail. */
static void *room_for(size_t size)
{
	void *room = aligned_alloc(alignof(max_align_t),
	                           (size + alignof(max_align_t) - 1) & ~(alignof(max_align_t) - 1));
	assert(room != NULL);
	return room;
}

/* ---- The channel ---- */

struct channel {
	struct door *door;
};

int channels_create(struct channels **channels, struct uv_loop_s *loop, unsigned silence_ms, struct clog_error *err)
{
	*channels = (struct channels *)((char *)loop - offsetof(struct door, loop));
	return 0;
}

void channels_destroy(struct channels *channels, void (*closed)(void *arg), void *arg)
{
}

static uv_connection_cb on_connection;

int channel_listen(uv_tcp_t *listener, const char *service, const char *listen, bool guarded, int backlog,
                   uv_connection_cb cb, struct sockaddr_storage *address, struct clog_error *err)
{
	on_connection = cb;
	return 0;
}

void channel_address_text(const struct sockaddr *address, char text[CHANNEL_ADDRESS_SIZE])
{
	text[0] = '\0';
}

int channel_accept(struct channel **channel, struct channels *channels, struct uv_stream_s *listener,
                   struct tls_context *tls, enum tls_side side, const struct channel_ops *ops, void *arg)
{
	struct door *door = (struct door *)channels;
	*channel = room_for(sizeof **channel);
	(*channel)->door = door;
	door->ops = ops;
	door->connection = arg;
	return 0;
}

void channel_destroy(struct channel *channel)
{
	channel->door->destroyed = true;
	free(channel);
}

void channel_write(struct channel *channel, const void *data, size_t size)
{
	struct door *door = channel->door;
	if (size == 0)
		return;
	if (door->out_size + size > door->out_capacity) {
		door->out_capacity = 2 * (door->out_size + size);
		unsigned char *out = room_for(door->out_capacity);
		if (door->out_size > 0)
			memcpy(out, door->out, door->out_size);
		free(door->out);
		door->out = out;
	}
	memcpy(door->out + door->out_size, data, size);
	door->out_size += size;
}

void channel_soon(struct channel *channel)
{
	channel->door->soon = true;
}

size_t channel_backlog(const struct channel *channel)
{
	return channel->door->out_size;
}

size_t channel_memory(const struct channel *channel, size_t more)
{
	return channel_backlog(channel);
}

uint64_t channel_sent(const struct channel *channel)
{
	return 0;
}

void channel_throttle(struct channel *channel, bool throttled)
{
}

enum channel_delivery channel_delivery(const struct channel *channel)
{
	return CHANNEL_PROMPT;
}

bool channel_busy(struct channel *channel)
{
	return channel->door->out_size >= channel->door->room;
}

const struct tls_identity *channel_identity(const struct channel *channel)
{
	return NULL;
}

void channel_hold(struct channel *channel, bool held)
{
	abort(); /* no client here has to wait for an errand */
}

void channel_allow_plain(struct channel *channel)
{
}

void channel_refuse_plain(struct channel *channel, const char *sentence)
{
}

enum refusal channel_failure(const struct channel *channel)
{
	return REFUSAL_NONE;
}

bool channel_is_plain(const struct channel *channel)
{
	return true;
}

void channel_ends(const struct channel *channel, struct sockaddr_storage *there, struct sockaddr_storage *here)
{
	there->ss_family = here->ss_family = AF_UNSPEC;
}

void channel_address(const struct channel *channel, char text[CHANNEL_ADDRESS_SIZE])
{
	text[0] = '\0';
}

int channel_socket(const struct channel *channel)
{
	return -1;
}

/* Root's, who may do everything. */
int channel_peer_uid(int socket, uid_t *uid)
{
	*uid = 0;
	return 0;
}

/* ---- The log ---- */

static int append(struct service *service, struct service_append *asked, const struct service_batch *records)
{
	const void *const data = records->data;
	const uint32_t *const sizes = records->sizes, count = records->count;
	struct door *door = (struct door *)service;
	const unsigned char *from = data;
	if (door->full > 0 || door->append_count == DOOR_HELD_MAX || door->count + count > DOOR_RECORDS_MAX) {
		door->full -= door->full > 0;
		return -EAGAIN;
	}
	asked->status = door->failure;
	asked->first_offset = door->count;
	asked->count = count;
	for (uint32_t i = 0; i < count && door->failure == 0; i++) {
		unsigned char *copy = room_for(sizes[i] + 1);
		memcpy(copy, from, sizes[i]);
		from += sizes[i];
		door->records[door->count].data = copy;
		door->records[door->count++].size = sizes[i];
	}
	door->appends[door->append_count++] = asked;
	return SERVICE_PENDING;
}

static void ready(struct service *service)
{
}

/* Every key but the empty one has the first record as its value, and a listing has the prefix as its only key. */
static int read_by_key(struct door *door, struct service_read *read)
{
	static struct buffer listing;
	assert(read->key.size <= SERVICE_ATTRIBUTES_SIZE_MAX && read->prefix.size <= SERVICE_ATTRIBUTES_SIZE_MAX);
	read->as_of = door->count;
	if (read->kind == SERVICE_KEYS) {
		listing.size = 0;
		read->status = service_keys_add(&listing, &(struct service_key){.name = read->prefix});
		read->data = listing.data;
		read->data_size = (uint32_t)listing.size;
	} else if (read->key.size == 0 || door->count == 0) {
		read->status = -ENOENT;
	} else {
		read->record = (struct service_record){.size = door->records[0].size};
		read->data = door->records[0].data;
		read->data_size = read->kind == SERVICE_KEY ? read->record.size : 0;
	}
	return SERVICE_DONE;
}

static int read_record(struct service *service, struct service_read *read)
{
	struct door *door = (struct door *)service;
	if (read->kind >= SERVICE_KEY)
		return read_by_key(door, read);
	if (read->kind != SERVICE_STREAM && read->offset >= door->count - door->behind)
		return -ENOENT;
	door->served++;
	if (read->kind == SERVICE_STREAM)
		return SERVICE_DONE;
	read->record = (struct service_record){.offset = read->offset, .size = door->records[read->offset].size};
	if (read->kind == SERVICE_STAT)
		return SERVICE_DONE;
	read->data = door->records[read->offset].data;
	read->data_size = door->records[read->offset].size;
	if (read->kind == SERVICE_RANGE) {
		static unsigned char range[sizeof read->record + SERVICE_RECORD_SIZE_MAX];
		read->data_size = (uint32_t)service_range_put(range, &read->record, read->data);
		read->data = range;
	}
	return SERVICE_DONE;
}

static void read_end(struct service *service, struct service_read *read)
{
}

static bool log_at(struct service *service, uint32_t slot, struct service_log *log)
{
	const struct door *door = (const struct door *)service;
	*log = (struct service_log){.name = SERVICE_DEFAULT_LOG_NAME, .next_offset = door->count - door->behind};
	return slot == 0;
}

static void state(struct service *service, struct service_state *told)
{
	const struct door *door = (const struct door *)service;
	*told = (struct service_state){.settled = true,
	                               .self = 1,
	                               .level = SERVICE_QUEUE_LEVEL,
	                               .leader = door->leader,
	                               .settings_known = !door->settings_unknown,
	                               .settings_entry = door->setting_count};
}

static size_t members(struct service *service, struct service_member *all, size_t capacity)
{
	all[0] = (struct service_member){.id = 1, .name = "one", .address = "one:7400", .state = SERVICE_LEADER};
	return 1;
}

static int command(struct service *service, struct service_command *asked)
{
	struct door *door = (struct door *)service;
	if (door->command_count == DOOR_HELD_MAX)
		return -EAGAIN;
	door->commands[door->command_count++] = asked;
	return SERVICE_PENDING;
}

static size_t settings(struct service *service, struct service_setting *all, size_t capacity)
{
	const struct door *door = (const struct door *)service;
	memcpy(all, door->settings, door->setting_count * sizeof *all);
	return door->setting_count;
}

static const struct service_reader *reader_at(struct service *service, uint32_t id)
{
	static const struct service_reader only = {.id = 1, .name = "r"};
	return id == 1 ? &only : NULL;
}

static const struct service_reader *reader_from(struct service *service, uint32_t log, const char *name, bool after)
{
	return reader_at(service, log == 0 && strcmp("r", name) >= (after ? 1 : 0) ? 1 : 0);
}

static int take(struct service *service, struct service_take *asked)
{
	struct door *door = (struct door *)service;
	assert(asked->reader == 1 && door->take_count < SERVICE_TAKES_MAX);
	asked->inner = &door->takes[door->take_count];
	door->takes[door->take_count++] = asked;
	return 0;
}

static void take_note(struct service *service, struct service_take *asked)
{
}

static int take_answer(struct service *service, struct service_take *asked, const struct service_word *word)
{
	return 0;
}

static void take_end(struct service *service, struct service_take *asked, int how)
{
	struct door *door = (struct door *)service;
	struct service_take **place = asked->inner;
	door->ends[how] += asked->state == SERVICE_TAKE_IN_HAND;
	*place = door->takes[--door->take_count];
	(*place)->inner = place;
}

static void answer_take(struct door *door, struct service_take *asked)
{
	const bool lacks = asked->attempt == 0 && door->taken == door->count;
	if (asked->state == SERVICE_TAKE_CONFIRMING || door->take_failure != 0) {
		asked->state = SERVICE_TAKE_OVER;
		asked->status = door->take_failure;
	} else if (asked->state == SERVICE_TAKE_WAITING && !lacks) {
		asked->state = SERVICE_TAKE_IN_HAND;
		asked->offset = asked->attempt == 0 ? door->taken++ : asked->offset;
		asked->attempt += asked->attempt == 0;
	} else {
		return;
	}
	asked->cb(asked, asked->arg);
}

static int lock(struct service *service, struct service_lock *asked)
{
	struct door *door = (struct door *)service;
	assert(asked->log == SERVICE_DEFAULT_LOG && asked->mode <= SERVICE_LOCK_CREATION);
	if (door->lock_count == DOOR_LOCKS_MAX)
		return -EOVERFLOW;
	asked->inner = &door->locks[door->lock_count];
	door->locks[door->lock_count++] = asked;
	return 0;
}

static void unlock(struct service *service, struct service_lock *asked, bool stay)
{
	struct door *door = (struct door *)service;
	struct service_lock **place = asked->inner;
	*place = door->locks[--door->lock_count];
	(*place)->inner = place;
}

static void answer_lock(struct door *door, struct service_lock *asked)
{
	asked->status = door->take_failure;
	asked->state = asked->status == 0 ? SERVICE_LOCK_HELD : SERVICE_LOCK_OVER;
	asked->grant++;
	asked->cb(asked, asked->arg);
}

static const struct service_ops service_ops = {.append = append,
                                               .ready = ready,
                                               .read = read_record,
                                               .read_end = read_end,
                                               .state = state,
                                               .log_at = log_at,
                                               .members = members,
                                               .settings = settings,
                                               .reader = reader_at,
                                               .reader_from = reader_from,
                                               .take = take,
                                               .take_answer = take_answer,
                                               .take_working = take_note,
                                               .take_end = take_end,
                                               .lock = lock,
                                               .unlock = unlock,
                                               .command = command};

void door_answer(struct door *door)
{
	while (door->append_count > 0) {
		struct service_append *asked = door->appends[0];
		memmove(door->appends, door->appends + 1, --door->append_count * sizeof door->appends[0]);
		asked->cb(asked, asked->arg);
	}
	while (door->command_count > 0) {
		struct service_command *asked = door->commands[--door->command_count];
		const bool of_locks = asked->kind == SERVICE_FIND_LOCKS || asked->kind == SERVICE_BREAK_LOCKS;
		asked->value = of_locks || asked->kind == SERVICE_FIND_HOLDERS ? 0 : door->count;
		asked->status = door->command_failure;
		asked->cb(asked, asked->arg);
	}
	for (size_t i = door->take_count; i-- > 0;)
		if (i < door->take_count)
			answer_take(door, door->takes[i]);
	for (size_t i = door->lock_count; i-- > 0;)
		if (i < door->lock_count)
			answer_lock(door, door->locks[i]);
	service_tell_more(&door->service);
}

void door_make_room(struct door *door)
{
	service_tell_ready(&door->service);
}

/* ---- The door ---- */

static void send_all(struct door *door)
{
	while (door->soon && !door->destroyed) {
		door->soon = false;
		door->ops->soon(door->connection);
	}
}

void door_open(struct door *door)
{
	*door = (struct door){.service.ops = &service_ops, .room = 256u << 10, .leader = 1};
	struct rpc *rpc = &door->rpc;
	uv_loop_init(&door->loop);
	rpc->loop = &door->loop;
	rpc->service = &door->service;
	rpc->auth = &door->rules;
	int rc = http2_init(rpc);
	assert(rc == 0);
	rc = arena_init(&rpc->arena);
	assert(rc == 0);
	uv_timer_init(&door->loop, &rpc->timer);
	calls_init(rpc);
	const struct acceptor_options options = {.listen = "", .auth = rpc->auth};
	rc = acceptor_start(&rpc->acceptor, rpc->loop, &connection_protocol, &options, rpc, NULL);
	assert(rc == 0);
	(void)rc;
	on_connection(rpc->acceptor.tcp.stream, 0);
	door->ops->opened(door->connection);
	send_all(door);
}

void door_wait(struct door *door, uint64_t ms)
{
	/* The loop is never run, so that its clock stands still but for this. */
	door->loop.time += ms;
	connections_tick(&door->rpc, rpc_now(&door->rpc));
	send_all(door);
}

void door_feed(struct door *door, const void *data, size_t size)
{
	if (!door->destroyed)
		door->ops->bytes(door->connection, data, size);
	send_all(door);
}

void door_take(struct door *door)
{
	door->out_size = 0;
	if (!door->destroyed)
		door->ops->drained(door->connection);
	send_all(door);
}

void door_close(struct door *door)
{
	if (!door->destroyed)
		connection_destroy(door->connection);
	door_answer(door);
	door_make_room(door);
	const struct rpc *rpc = &door->rpc;
	assert(rpc->connections == NULL && rpc->acceptor.connection_count == 0 &&
	       TAILQ_EMPTY(&rpc->acceptor.strangers));
	assert(rpc->call_count == 0 && rpc->calls.total == 0 && rpc->input.total == 0 && !rpc->awaits_room);
	assert(rpc->timed == NULL && rpc->blocked == NULL && rpc->watched == NULL);
	assert(door->service.watches == NULL && door->take_count == 0 && rpc->working == NULL && rpc->job_tree == NULL);
	assert(door->lock_count == 0 && rpc->locking == NULL && rpc->lock_tree == NULL);
	http2_finish(&door->rpc);
	arena_finish(&door->rpc.arena);
	for (uint64_t i = 0; i < door->count; i++)
		free(door->records[i].data);
	free(door->out);
	acceptor_finish(&door->rpc.acceptor, NULL, NULL);
	uv_close((uv_handle_t *)&door->rpc.timer, NULL);
	uv_run(&door->loop, UV_RUN_NOWAIT);
	int left = uv_loop_close(&door->loop);
	assert(left == 0);
	(void)left;
}
