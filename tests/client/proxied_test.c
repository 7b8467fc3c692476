/* What the client makes of answers that are not clogd's own, and of those that clogd gives with few trailers: a server
 * that answers each call as the test says, as a proxy before a member does. */
#include "base/error/error.h"
#include "client/client.h"
#include "service/service.h"
#include "tests/client/listen.h"
#include "tests/service/append.h"

#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include <cmocka.h>

#define DEADLINE_MS 60000u

/* The headers with which a call ends: HTTP's status, gRPC's, and clogd's own, as far as they are there. */
struct answer {
	const char *http, *grpc, *outcome, *error;
};

/* What is asked again is refused, by clogd itself. */
static const struct answer refusal = {"200", "7", "refused", "EACCES"};

static struct {
	struct listen listen;
	const struct answer *first; /* to the first change that is asked for */
	unsigned changes;
} server;

struct guest {
	uv_tcp_t tcp;
	nghttp2_session *session;
	char paths[256][64]; /* of its calls, by their streams */
	char input[1 << 16];
};

/* ---- The server ---- */

static ssize_t give_session(nghttp2_session *session, int32_t stream, uint8_t *data, size_t capacity, uint32_t *flags,
                            nghttp2_data_source *source, void *arg)
{
	static const uint8_t message[] = {0, 0, 0, 0, 9, 0x09, 1, 0, 0, 0, 0, 0, 0, 0};
	static const nghttp2_nv ok = {(uint8_t *)"grpc-status", (uint8_t *)"0", 11, 1, 0};
	memcpy(data, message, sizeof message);
	*flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
	nghttp2_submit_trailer(session, stream, &ok, 1);
	return sizeof message;
}

static void answer(nghttp2_session *session, int32_t stream, const char *path)
{
	if (strcmp(path, "/clog.v1.Clog/OpenSession") == 0) {
		const nghttp2_nv ok = {(uint8_t *)":status", (uint8_t *)"200", 7, 3, 0};
		const nghttp2_data_provider provider = {.read_callback = give_session};
		nghttp2_submit_response(session, stream, &ok, 1, &provider);
		return;
	}
	/* Who watches waits. */
	if (strcmp(path, "/clog.v1.Clog/Watch") == 0)
		return;
	const struct answer *given = server.changes++ == 0 ? server.first : &refusal;
	const char *const all[][2] = {{":status", given->http},
	                              {"grpc-status", given->grpc},
	                              {"clog-outcome", given->outcome},
	                              {"clog-errno", given->error}};
	nghttp2_nv fields[4];
	size_t count = 0;
	for (size_t i = 0; i < 4; i++)
		if (all[i][1] != NULL)
			fields[count++] = (nghttp2_nv){.name = (uint8_t *)all[i][0],
			                               .namelen = strlen(all[i][0]),
			                               .value = (uint8_t *)all[i][1],
			                               .valuelen = strlen(all[i][1])};
	nghttp2_submit_response(session, stream, fields, count, NULL);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_size,
                     const uint8_t *value, size_t value_size, uint8_t flags, void *arg)
{
	struct guest *guest = arg;
	if (name_size == 5 && memcmp(name, ":path", 5) == 0 && frame->hd.stream_id < 256)
		snprintf(guest->paths[frame->hd.stream_id], sizeof guest->paths[0], "%.*s", (int)value_size,
		         (const char *)value);
	return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
	struct guest *guest = arg;
	if (frame->hd.type == NGHTTP2_DATA && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
		answer(session, frame->hd.stream_id, guest->paths[frame->hd.stream_id % 256]);
	return 0;
}

static void on_gone(uv_handle_t *handle)
{
	struct guest *guest = handle->data;
	nghttp2_session_del(guest->session);
	free(guest);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
	struct guest *guest = handle->data;
	*buffer = uv_buf_init(guest->input, sizeof guest->input);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
	struct guest *guest = stream->data;
	const uint8_t *data;
	if (size < 0) {
		uv_close((uv_handle_t *)stream, on_gone);
		return;
	}
	assert_int_equal(nghttp2_session_mem_recv(guest->session, (uint8_t *)buffer->base, (size_t)size), size);
	while ((size = nghttp2_session_mem_send(guest->session, &data)) > 0) {
		const uv_buf_t said = uv_buf_init((char *)data, (unsigned)size);
		assert_int_equal(uv_try_write(stream, &said, 1), size);
	}
}

static void on_connection(uv_stream_t *listener, int status)
{
	struct guest *guest = calloc(1, sizeof *guest);
	nghttp2_session_callbacks *callbacks;
	uv_tcp_init(&server.listen.loop, &guest->tcp);
	guest->tcp.data = guest;
	uv_accept(listener, (uv_stream_t *)&guest->tcp);
	nghttp2_session_callbacks_new(&callbacks);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
	nghttp2_session_server_new(&guest->session, callbacks, guest);
	nghttp2_session_callbacks_del(callbacks);
	nghttp2_submit_settings(guest->session, NGHTTP2_FLAG_NONE, NULL, 0);
	uv_read_start((uv_stream_t *)&guest->tcp, on_alloc, on_read);
}

static int set_up(void **state)
{
	memset(&server, 0, sizeof server);
	listen_open(&server.listen, on_connection);
	return 0;
}

static int tear_down(void **state)
{
	return listen_close(&server.listen);
}

/* ---- What the client is told ---- */

struct asked {
	struct service_append append;
	struct service_command command;
	bool done, closed;
	int status;
	char sentence[CLOG_ERROR_TEXT_SIZE];
};

static void on_appended(struct service_append *append, void *arg)
{
	struct asked *asked = arg;
	asked->done = true;
	asked->status = append->status;
}

static void on_command(struct service_command *command, void *arg)
{
	struct asked *asked = arg;
	asked->done = true;
	asked->status = command->status;
}

static void on_closed(void *arg)
{
	((struct asked *)arg)->closed = true;
}

/* Appends, or changes a setting, at a server that first gives this answer; gives the status. */
static int ask(struct asked *asked, bool appends, const struct answer *first)
{
	const struct client_options options = {.servers = server.listen.address, .deadline_ms = DEADLINE_MS};
	const uint32_t size = 1;
	struct client *client;
	server.first = first;
	server.changes = 0;
	*asked = (struct asked){.command = {.kind = SERVICE_SET, .set.key = "acl", .set.value = "x", .set.size = 1}};
	assert_int_equal(client_open(&client, &server.listen.loop, &options, NULL), 0);
	struct service *service = client_service(client);
	assert_int_equal(appends ? service_append(service, &asked->append, "x", &size, 1, on_appended, asked)
	                         : service_command(service, &asked->command, on_command, asked),
	                 SERVICE_PENDING);
	while (!asked->done)
		uv_run(&server.listen.loop, UV_RUN_ONCE);
	snprintf(asked->sentence, sizeof asked->sentence, "%s", client_sentence(client));
	client_close(client, on_closed, asked);
	while (!asked->closed)
		uv_run(&server.listen.loop, UV_RUN_ONCE);
	return asked->status;
}

/* By gRPC's codes and HTTP's, from whoever is on the way: what clogd has done nobody knows. That it refuses the same
 * later tells nothing of the first time: the change may have taken the right away to make changes. */
static void without_clogds_own_word_the_outcome_is_unknown(void **state)
{
	static const struct answer all[] = {{"200", "14"}, {"200", "8"}, {"200", "7"}, {"200", "13"},
	                                    {"200", "12"}, {"200", "2"}, {"200", "1"}, {"200", "4"},
	                                    {"200", "0"},  {"502"},      {"503"},      {"403"}};
	struct asked asked;
	for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
		for (int appends = 0; appends < 2; appends++)
			assert_int_equal(ask(&asked, appends, &all[i]), -ETIMEDOUT);
}

static void with_it_the_outcome_is_as_it_says(void **state)
{
	static const struct {
		struct answer answer;
		int status;
	} all[] = {
		{{"200", "8", "refused", "ENOSPC"}, -ENOSPC},
		{{"200", "2", "unknown", "ECONNABORTED"}, -ETIMEDOUT},
		/* These are asked again. One that stops says no more than its errno, also in older versions. */
		{{"200", "14", "refused", "EHOSTUNREACH"}, -EACCES},
		{{"200", "14", NULL, "ESHUTDOWN"}, -EACCES},
	};
	struct asked asked;
	for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
		for (int appends = 0; appends < 2; appends++)
			assert_int_equal(ask(&asked, appends, &all[i].answer), all[i].status);
}

static void what_will_not_change_is_told_at_once(void **state)
{
	static const struct answer forbidden = {"403"};
	struct asked asked;
	assert_int_equal(ask(&asked, false, &forbidden), -ETIMEDOUT);
	assert_int_equal(server.changes, 1);
	assert_non_null(strstr(asked.sentence, "403"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(without_clogds_own_word_the_outcome_is_unknown),
		TEST(with_it_the_outcome_is_as_it_says),
		TEST(what_will_not_change_is_told_at_once),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
