/* Writes to a channel under TLS: small ones share a record, and all arrive in order however the channel ends. */
#include "base/channel/channel.h"
#include "tests/base/tls/certificates.h"
#include "tests/log/fixture/folder.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>

#include <cmocka.h>
#include <uv.h>

static char folder[FOLDER_PATH_SIZE];
static struct tls_context *tls;
static unsigned char text[2u << 20];

struct scene {
	const size_t *sizes; /* of the writes, up to a 0; NULL: all of the text, pausing whenever it is busy */
	void (*end)(struct channel *channel);
	struct channels *channels;
	struct channel *sender, *receiver;
	uv_tcp_t listener;
	size_t written, received, records;
};

static void ignore(void *arg)
{
}

static void write_until_busy(void *arg)
{
	struct scene *scene = arg;
	const size_t before = scene->written, piece = 16u << 10;
	for (; scene->written < sizeof text && !channel_busy(scene->sender); scene->written += piece)
		channel_write(scene->sender, text + scene->written, piece);
	assert_true(scene->written - before <= CHANNEL_BUSY_SIZE);
	if (before == 0)
		assert_true(channel_backlog(scene->sender) < scene->written);
	if (scene->written == sizeof text)
		scene->end(scene->sender);
}

static void write_all(void *arg)
{
	struct scene *scene = arg;
	if (scene->sizes == NULL) {
		write_until_busy(scene);
		return;
	}
	for (const size_t *size = scene->sizes; *size > 0; size++) {
		channel_write(scene->sender, text + scene->written, *size);
		scene->written += *size;
	}
	assert_true(channel_backlog(scene->sender) >= scene->written);
	scene->end(scene->sender);
}

static void receive(void *arg, const void *data, size_t size)
{
	struct scene *scene = arg;
	assert_memory_equal(data, text + scene->received, size);
	scene->received += size;
	scene->records++;
}

static void closed(void *arg, int status, const char *sentence)
{
	struct scene *scene = arg;
	if (scene->end == channel_shut)
		channel_destroy(scene->sender);
	channel_destroy(scene->receiver);
	channels_destroy(scene->channels, ignore, NULL);
	uv_close((uv_handle_t *)&scene->listener, NULL);
}

static void accept_sender(uv_stream_t *listener, int status)
{
	static const struct channel_ops ops = {.opened = write_all, .drained = write_until_busy, .closed = closed};
	struct scene *scene = listener->data;
	assert_int_equal(channel_accept(&scene->sender, scene->channels, listener, tls, TLS_ACCEPT, &ops, scene), 0);
}

/* Gives the number of records that the writes arrived in. */
static size_t transfer(const size_t *sizes, void (*end)(struct channel *channel))
{
	static const struct channel_ops ops = {.opened = ignore, .bytes = receive, .closed = closed};
	struct scene scene = {.sizes = sizes, .end = end, .listener.data = &scene};
	struct sockaddr_in loopback = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct sockaddr *address = (struct sockaddr *)&loopback;
	uv_loop_t loop;
	assert_int_equal(uv_loop_init(&loop), 0);
	assert_int_equal(channels_create(&scene.channels, &loop, 20000, NULL), 0);
	assert_int_equal(uv_tcp_init(&loop, &scene.listener), 0);
	assert_int_equal(uv_tcp_bind(&scene.listener, address, 0), 0);
	assert_int_equal(uv_listen((uv_stream_t *)&scene.listener, 1, accept_sender), 0);
	assert_int_equal(uv_tcp_getsockname(&scene.listener, address, &(int){sizeof loopback}), 0);
	assert_int_equal(channel_connect(&scene.receiver, scene.channels, address, tls, &ops, &scene), 0);
	uv_run(&loop, UV_RUN_DEFAULT);
	assert_int_equal(uv_loop_close(&loop), 0);
	assert_int_equal(scene.received, scene.written);
	return scene.records;
}

static void small_writes_share_a_record_that_precedes_the_end(void **state)
{
	static const size_t sizes[] = {40, 100, 1, 2000, 0};
	assert_int_equal(transfer(sizes, channel_shut), 1);
	assert_int_equal(transfer(sizes, channel_destroy), 1);
	assert_int_equal(transfer(sizes, channel_reset), 1);
}

static void large_and_small_writes_keep_their_order(void **state)
{
	static const size_t sizes[] = {1, 16383, 1, 40000, 8192, 8191, 9000, 7, 0};
	assert_int_equal(transfer(sizes, channel_shut), 9);
}

static void much_leaves_before_the_end_of_the_turn_and_still_makes_it_busy(void **state)
{
	assert_int_equal(transfer(NULL, channel_shut), sizeof text / (16u << 10));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(small_writes_share_a_record_that_precedes_the_end),
		cmocka_unit_test(large_and_small_writes_keep_their_order),
		cmocka_unit_test(much_leaves_before_the_end_of_the_turn_and_still_makes_it_busy),
	};
	(void)signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < sizeof text; i++)
		text[i] = (unsigned char)(i % 251);
	folder_enter(folder);
	certificates_authority("ca", "prod");
	certificates_issue("ca", TLS_MEMBER, "n1", "n1");
	tls = certificates_load("n1");
	const int failed = cmocka_run_group_tests(tests, NULL, NULL);
	tls_context_unref(tls);
	folder_leave(folder);
	return failed;
}
