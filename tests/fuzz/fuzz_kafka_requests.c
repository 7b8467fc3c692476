/* Any requests of a Kafka client, at a real member on a disk in memory: every answer is whole, and nothing is left
 * after a stop.
 *
 * The input: a byte that says whether the client waits for its answers, and whether it leaves before the stop; then
 * requests without their sizes, with SEPARATOR between them. This file stands in for base/channel. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "net/kafka/private.h"
#include "tests/cluster/member.h"
#include "tests/net/acceptor/unlimited.h"

#define SEPARATOR "\xff<=>"
#define REQUESTS_MAX 24

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct channel {
	const struct channel_ops *ops; /* NULL: destroyed */
	void *arg;
	bool soon;
	unsigned char sum; /* so that the sanitizers see every byte read */
	size_t left; /* bytes of the answer that is being written */
} client;

static void (*on_connection)(uv_stream_t *listener, int status);

int channels_create(struct channels **channels, uv_loop_t *loop, unsigned silence_ms, struct clog_error *err)
{
	return 0;
}

void channels_destroy(struct channels *channels, void (*closed)(void *arg), void *arg)
{
	closed(arg);
}

int channel_listen(uv_tcp_t *listener, const char *service, const char *listen, bool guarded, int backlog,
                   void (*cb)(uv_stream_t *listener, int status), struct sockaddr_storage *address,
                   struct clog_error *err)
{
	on_connection = cb;
	return 0;
}

int channel_accept(struct channel **channel, struct channels *channels, uv_stream_t *listener, struct tls_context *tls,
                   enum tls_side side, const struct channel_ops *ops, void *arg)
{
	client = (struct channel){ops, arg};
	*channel = &client;
	return 0;
}

void channel_destroy(struct channel *channel)
{
	assert(channel->left == 0);
	channel->ops = NULL;
}

void channel_write(struct channel *channel, const void *data, size_t size)
{
	if (channel->left == 0 && size >= 4)
		channel->left = 4 + (size_t)schema_load(data, 4);
	assert(size <= channel->left);
	channel->left -= size;
	for (size_t i = 0; i < size; i++)
		channel->sum ^= ((const unsigned char *)data)[i];
}

void channel_soon(struct channel *channel)
{
	channel->soon = true;
}

void channel_pause(struct channel *channel, bool paused)
{
}

size_t channel_backlog(const struct channel *channel)
{
	return 0;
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

bool channel_busy(struct channel *channel)
{
	return false;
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

void channel_address_text(const struct sockaddr *address, char text[CHANNEL_ADDRESS_SIZE])
{
	text[0] = '\0';
}

int channel_split(const char *address, char host[CHANNEL_HOST_SIZE], char port[CHANNEL_PORT_SIZE],
                  struct clog_error *err)
{
	memcpy(host, "h", 2);
	memcpy(port, "1", 2);
	return 0;
}

int channel_socket(const struct channel *channel)
{
	return -1;
}

int channel_peer_uid(int socket, uid_t *uid)
{
	*uid = 0;
	return 0;
}

int uv_queue_work(uv_loop_t *loop, uv_work_t *req, uv_work_cb work_cb, uv_after_work_cb after_work_cb)
{
	work_cb(req);
	after_work_cb(req, 0);
	return 0;
}

static uv_loop_t task_loop; /* a loop of their own, since running the listener's would set its time */

static uint64_t stand_still(void)
{
	return 1;
}

/* Lets the member and the listener work, and time pass. */
static void turn(struct member *member, struct kafka *kafka, uint64_t ms)
{
	host_settle(&member->host);
	kafka->loop->time += ms;
	if (uv_is_active((uv_handle_t *)&kafka->timer))
		kafka->timer.timer_cb(&kafka->timer);
	if (client.ops != NULL && client.soon) {
		client.soon = false;
		client.ops->soon(client.arg);
	}
	uv_run(&task_loop, UV_RUN_NOWAIT);
}

static void send_request(const uint8_t *data, size_t size)
{
	unsigned char prefix[4];
	schema_store(prefix, sizeof prefix, (int64_t)size);
	client.ops->bytes(client.arg, prefix, sizeof prefix);
	if (client.ops != NULL && size > 0)
		client.ops->bytes(client.arg, data, size);
}

static void on_stopped(void *arg)
{
	*(bool *)arg = true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct auth_policy policy = {.mode = 0600};
	static struct member member;
	static uv_loop_t loop;
	struct kafka *kafka;
	bool stopped = false;
	if (size == 0 || (loop.time == 0 && uv_loop_init(&loop) != 0))
		return 0;
	if (!turn_is_open() && uv_loop_init(&task_loop) == 0) {
		turn_open(&task_loop);
		turn_use_clock(stand_still);
	}
	member_hush();
	member_found(&member);
	const struct kafka_options options = {
		{"", "h:1", &policy}, member.service, .partitions = 2, .auto_create = true};
	assert(kafka_start(&kafka, &loop, &options, NULL) == 0);
	on_connection(kafka->acceptor.tcp.stream, 0);
	client.ops->opened(client.arg);
	for (size_t at = 1, count = 0; at < size && client.ops != NULL && count < REQUESTS_MAX; count++) {
		const uint8_t *end = memmem(data + at, size - at, SEPARATOR, strlen(SEPARATOR));
		const size_t piece = (size_t)((end != NULL ? end : data + size) - data) - at;
		send_request(data + at, piece);
		at += piece + strlen(SEPARATOR);
		for (int i = 0; i < (data[0] & 3); i++)
			turn(&member, kafka, 4000);
	}
	if (data[0] & 4 && client.ops != NULL)
		client.ops->closed(client.arg, -ECONNRESET, "");
	turn(&member, kafka, 0);
	kafka_stop(kafka, on_stopped, &stopped);
	for (int i = 0; uv_is_active((uv_handle_t *)&kafka->timer); i++) {
		assert(i < 100);
		turn(&member, kafka, 1000);
	}
	assert(kafka->service->budgets[SERVICE_REQUESTS].size == 0);
	uv_run(&loop, UV_RUN_DEFAULT);
	assert(stopped);
	member_finish(&member);
	return 0;
}
