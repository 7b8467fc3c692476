/* What a client may ask for, and what waits for it, has bounds. The client is nghttp2's own, or frames by hand. */
#include "tests/net/rpc/client.h"

#include "proto/log.pb-c.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void an_append_is_answered_when_it_is_done(void **state)
{
	struct client *client = *state;
	unsigned char bytes[128];
	struct body body = client_message(bytes, 10);
	int32_t stream = client_call(client, "/log.v1.Log/Produce", &body, NULL, NULL);
	client_exchange(client);
	assert_int_equal(client->door.count, 1);
	assert_false(client->calls[stream].closed);
	door_answer(&client->door);
	client_exchange(client);
	assert_true(client->calls[stream].closed);
	assert_string_equal(client->calls[stream].status, "0");
}

static void what_is_under_way_at_its_deadline_is_unknown(void **state)
{
	struct client *client = *state;
	unsigned char bytes[128];
	struct body body = client_message(bytes, 10);
	int32_t stream = client_call(client, "/log.v1.Log/Produce", &body, "grpc-timeout", "1S");
	client_exchange(client);
	calls_tick(&client->door.rpc, rpc_now(&client->door.rpc) + 999);
	client_exchange(client);
	assert_false(client->calls[stream].closed);
	calls_tick(&client->door.rpc, rpc_now(&client->door.rpc) + 1000);
	client_exchange(client);
	assert_string_equal(client->calls[stream].status, "4");
	assert_string_equal(client->calls[stream].outcome, "unknown");
	/* The answer comes to nobody. */
	door_answer(&client->door);
}

static void refused_and_unknown_are_kept_apart(void **state)
{
	static const struct {
		int failure;
		const char *status, *outcome;
	} all[] = {{-EEXIST, "6", "refused"},
	           {-EHOSTUNREACH, "14", "refused"},
	           {-ENOSPC, "8", "refused"},
	           {-ETIMEDOUT, "4", "unknown"},
	           {-ECONNABORTED, "2", "unknown"}};
	struct client *client = *state;
	for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
		unsigned char bytes[128];
		struct body body = client_message(bytes, 10);
		client->door.failure = all[i].failure;
		int32_t stream = client_call(client, "/log.v1.Log/Produce", &body, NULL, NULL);
		client_exchange(client);
		door_answer(&client->door);
		client_exchange(client);
		assert_string_equal(client->calls[stream].status, all[i].status);
		assert_string_equal(client->calls[stream].outcome, all[i].outcome);
	}
}

static void who_finds_the_queue_full_waits_for_room(void **state)
{
	struct client *client = *state;
	unsigned char bytes[128];
	struct body body = client_message(bytes, 10);
	client->door.full = 2;
	int32_t stream = client_call(client, "/log.v1.Log/Produce", &body, NULL, NULL);
	client_exchange(client);
	door_make_room(&client->door); /* and it is full again */
	client_exchange(client);
	assert_int_equal(client->door.count, 0);
	assert_false(client->calls[stream].closed);
	door_make_room(&client->door);
	assert_int_equal(client->door.count, 1);
	door_answer(&client->door);
	client_exchange(client);
	assert_string_equal(client->calls[stream].status, "0");
}

static void who_waits_too_long_for_room_is_refused(void **state)
{
	struct client *client = *state;
	unsigned char bytes[128];
	struct body body = client_message(bytes, 10);
	client->door.full = 1;
	int32_t stream = client_call(client, "/log.v1.Log/Produce", &body, NULL, NULL);
	client_exchange(client);
	produce_tick(&client->door.rpc, rpc_now(&client->door.rpc) + RPC_ROOM_MS);
	client_exchange(client);
	assert_false(client->calls[stream].closed);
	produce_tick(&client->door.rpc, rpc_now(&client->door.rpc) + RPC_ROOM_MS + 1);
	client_exchange(client);
	assert_string_equal(client->calls[stream].status, "8");
	assert_string_equal(client->calls[stream].outcome, "refused");
	assert_int_equal(client->door.count, 0);
}

static void no_more_is_taken_from_a_stream_than_may_be_under_way(void **state)
{
	struct client *client = *state;
	const size_t count = DOOR_RECORDS_MAX, one = 9 + 90;
	unsigned char *all = malloc(count * one);
	for (size_t i = 0; i < count; i++)
		client_message(all + i * one, 90);
	struct body body = {.data = all, .size = count * one};
	int32_t stream = client_call(client, "/log.v1.Log/ProduceStream", &body, NULL, NULL);
	client->door.full = UINT32_MAX;
	client_exchange(client);
	/* What the window lets through, and nothing else: it is not given back. */
	assert_true(client->door.rpc.input.total <= 4 * RPC_WINDOW_SIZE);
	assert_int_equal(client->door.count, 0);
	client->door.full = 0;
	door_make_room(&client->door);
	for (int i = 0; i < 100 && !client->calls[stream].closed; i++) {
		client_exchange(client);
		door_answer(&client->door);
	}
	client_exchange(client);
	assert_string_equal(client->calls[stream].status, "0");
	assert_int_equal(client->door.count, count);
	free(all);
}

static void who_sends_more_than_there_is_a_window_for_is_refused(void **state)
{
	struct client *client = *state;
	static unsigned char frame[9 + (16u << 10)] = {0, 0x40, 0, NGHTTP2_DATA, 0, 0, 0, 0, 1};
	unsigned char bytes[128];
	struct body body = client_message(bytes, 10);
	body.open = true;
	/* Its record waits for room, and nothing else is taken in. */
	client->door.full = UINT32_MAX;
	assert_int_equal(client_call(client, "/log.v1.Log/ProduceStream", &body, NULL, NULL), 1);
	client_exchange(client);
	for (size_t size = 0; size < RPC_WINDOW_SIZE - (16u << 10); size += 16u << 10)
		door_feed(&client->door, frame, sizeof frame);
	client_exchange(client);
	assert_false(client->calls[1].closed);
	assert_int_equal(client->goaway, NGHTTP2_NO_ERROR);
	door_feed(&client->door, frame, sizeof frame);
	client_exchange(client);
	assert_true(client->door.destroyed || client->calls[1].closed);
	assert_true(client->goaway == NGHTTP2_FLOW_CONTROL_ERROR ||
	            client->calls[1].reset == NGHTTP2_FLOW_CONTROL_ERROR);
}

static void no_more_is_read_than_the_client_takes(void **state)
{
	struct client *client = *state;
	struct door *door = &client->door;
	unsigned char bytes[FRAMING_HEAD_SIZE];
	client_exchange(client);
	for (size_t i = 0; i < 100; i++) {
		door->records[door->count].data = calloc(1, 1 << 16);
		door->records[door->count++].size = 1 << 16;
	}
	/* Its window is closed after 64 KiB. */
	nghttp2_session_set_local_window_size(client->session, NGHTTP2_FLAG_NONE, 0, 65535);
	struct body body = client_message(bytes, 0);
	int32_t stream = client_call(client, "/log.v1.Log/ConsumeStream", &body, NULL, NULL);
	const uint8_t *data;
	ssize_t size;
	while ((size = nghttp2_session_mem_send(client->session, &data)) > 0)
		door_feed(door, data, (size_t)size);
	const struct connection *connection = door->rpc.connections;
	assert_in_range(connection->output_size, 1, RPC_OUTPUT_SIZE + (1 << 16) + 64);
	client_exchange(client);
	/* Who takes it gets it all. */
	assert_true(client->calls[stream].size > 100u << 16);
	assert_int_equal(connection->output_size, 0);
}

static void who_watches_is_told_when_there_is_room(void **state)
{
	struct client *client = *state;
	struct door *door = &client->door;
	unsigned char bytes[2][FRAMING_HEAD_SIZE];
	struct body watch = client_message(bytes[0], 0), follow = client_message(bytes[1], 0);
	int32_t watched = client_call(client, "/grpc.health.v1.Health/Watch", &watch, NULL, NULL);
	client_exchange(client);
	const size_t told = client->calls[watched].size;
	assert_int_equal(told, FRAMING_HEAD_SIZE + 2);
	for (size_t i = 0; i < 20; i++) {
		door->records[door->count].data = calloc(1, 1 << 19);
		door->records[door->count++].size = 1 << 19;
	}
	client_call(client, "/log.v1.Log/ConsumeStream", &follow, NULL, NULL);
	const uint8_t *data;
	ssize_t size;
	while ((size = nghttp2_session_mem_send(client->session, &data)) > 0)
		door_feed(door, data, (size_t)size);
	door->leader = 0;
	health_tick(&door->rpc);
	client_exchange(client);
	assert_int_equal(client->calls[watched].size, told);
	health_tick(&door->rpc);
	client_exchange(client);
	assert_int_equal(client->calls[watched].size, 2 * told);
}

static void too_large_headers_are_refused(void **state)
{
	struct client *client = *state;
	static char value[REQUEST_HEADERS_SIZE_MAX];
	unsigned char bytes[FRAMING_HEAD_SIZE];
	memset(value, 'v', sizeof value - 1);
	struct body body = client_message(bytes, 0);
	int32_t stream = client_call(client, "/log.v1.Log/Consume", &body, "large", value);
	client_exchange(client);
	assert_string_equal(client->calls[stream].status, "8");
}

static void no_more_calls_are_under_way_than_may_be(void **state)
{
	struct client *client = *state;
	unsigned char bytes[FRAMING_HEAD_SIZE];
	for (size_t i = 0; i < RPC_STREAMS_MAX + 50; i++) {
		struct body body = client_message(bytes, 0);
		client_call(client, "/log.v1.Log/ConsumeStream", &body, NULL, NULL);
		client_exchange(client);
	}
	assert_int_equal(client->door.rpc.connections->call_count, RPC_STREAMS_MAX);
}

static void who_resets_too_many_calls_is_told_to_be_calm(void **state)
{
	struct client *client = *state;
	client_exchange(client);
	for (size_t i = 0; i < RPC_RESETS_MAX; i++) {
		struct body body = {.open = true};
		int32_t stream = client_call(client, "/log.v1.Log/Produce", &body, NULL, NULL);
		client_exchange(client);
		nghttp2_submit_rst_stream(client->session, NGHTTP2_FLAG_NONE, stream, NGHTTP2_CANCEL);
		client_exchange(client);
		assert_false(client->door.rpc.connections->leaving);
	}
	struct body body = {.open = true};
	int32_t stream = client_call(client, "/log.v1.Log/Produce", &body, NULL, NULL);
	client_exchange(client);
	nghttp2_submit_rst_stream(client->session, NGHTTP2_FLAG_NONE, stream, NGHTTP2_CANCEL);
	client_exchange(client);
	assert_true(client->door.destroyed);
}

static void who_only_chatters_is_told_to_be_calm(void **state)
{
	struct client *client = *state;
	client_exchange(client);
	size_t count = 0;
	for (; !client->door.destroyed && count < 2 * RPC_CHATTER_MAX; count++) {
		nghttp2_submit_ping(client->session, NGHTTP2_FLAG_NONE, NULL);
		client_exchange(client);
	}
	/* The settings of the greeting are one, too. */
	assert_int_equal(count, RPC_CHATTER_MAX);
	assert_int_equal(client->goaway, NGHTTP2_ENHANCE_YOUR_CALM);
	assert_string_equal(client->reason, "too_many_pings");
}

/* An idle stream's keepalives, for a day: once in 10 s as grpc-js sends them, and once a second as clog's client does. */
static void who_pings_slowly_stays(void **state)
{
	struct client *client = *state;
	unsigned char bytes[FRAMING_HEAD_SIZE];
	struct body body = client_message(bytes, 0);
	int32_t stream = client_call(client, "/log.v1.Log/ConsumeStream", &body, NULL, NULL);
	static const uint64_t intervals_ms[] = {10000, 1000};
	client_exchange(client);
	for (size_t i = 0; i < sizeof intervals_ms / sizeof intervals_ms[0]; i++)
		for (uint64_t ms = 0; ms < 24 * 3600000u; ms += intervals_ms[i]) {
			door_wait(&client->door, intervals_ms[i]);
			nghttp2_submit_ping(client->session, NGHTTP2_FLAG_NONE, NULL);
			client_exchange(client);
			assert_false(client->door.destroyed);
		}
	assert_false(client->calls[stream].closed);
}

/* Begins a Work call, which stays open. */
static int32_t work(struct client *client, Log__V1__WorkRequest *request)
{
	request->reader_id = 1;
	const size_t size = log__v1__work_request__pack(request, client->packed + FRAMING_HEAD_SIZE);
	framing_head((uint32_t)size, client->packed);
	client->body = (struct body){.data = client->packed, .size = FRAMING_HEAD_SIZE + size, .open = true};
	const int32_t stream = client_call(client, "/log.v1.Log/Work", &client->body, NULL, NULL);
	client_exchange(client);
	return stream;
}

static void a_call_has_no_more_takes_than_it_may(void **state)
{
	struct client *client = *state;
	Log__V1__WorkRequest request = LOG__V1__WORK_REQUEST__INIT;
	Log__V1__Receipt receipt = {
		.base = PROTOBUF_C_MESSAGE_INIT(&log__v1__receipt__descriptor), .token = 7, .attempt = 1};
	request.take = 4097;
	assert_string_equal(client->calls[work(client, &request)].error, "EINVAL");
	request.take = 4096;
	request.action_case = LOG__V1__WORK_REQUEST__ACTION_RESUME;
	request.resume = &receipt;
	assert_string_equal(client->calls[work(client, &request)].error, "EAGAIN");
	assert_int_equal(client->door.take_count, 0);
	request.refusals = true;
	const int32_t stream = work(client, &request);
	Log__V1__WorkResponse *response = client_answer(client, stream, &log__v1__work_response__descriptor);
	assert_string_equal(response->error, "EAGAIN");
	assert_false(client->calls[stream].closed);
	assert_int_equal(client->door.take_count, 4096);
	log__v1__work_response__free_unpacked(response, NULL);
}

static void a_silent_worker_keeps_only_the_records_that_were_sent(void **state)
{
	struct client *client = *state;
	struct door *door = &client->door;
	Log__V1__WorkRequest request = LOG__V1__WORK_REQUEST__INIT;
	for (request.take = 0; request.take < 10; request.take++) {
		door->records[door->count].data = calloc(1, RPC_OUTPUT_SIZE);
		door->records[door->count++].size = RPC_OUTPUT_SIZE;
	}
	const int32_t stream = work(client, &request);
	door_answer(door);
	assert_int_equal(door->served, 1);
	work_tick(&door->rpc, rpc_now(&door->rpc) + RPC_PING_MS);
	work_tick(&door->rpc, rpc_now(&door->rpc) + RPC_PING_MS + RPC_PONG_MS - 1);
	assert_int_equal(door->take_count, 10);
	work_tick(&door->rpc, rpc_now(&door->rpc) + RPC_PING_MS + RPC_PONG_MS);
	assert_int_equal(door->ends[SERVICE_TAKE_VANISHED], 1);
	assert_int_equal(door->ends[SERVICE_TAKE_UNSENT], 9);
	client_exchange(client);
	assert_string_equal(client->calls[stream].status, "14");
}

static void a_call_whose_job_another_call_takes_over_is_asked_to_resume(void **state)
{
	struct client *client = *state;
	Log__V1__WorkRequest request = LOG__V1__WORK_REQUEST__INIT;
	request.take = 1;
	request.token = 7;
	const int32_t live = work(client, &request), stale = work(client, &request);
	assert_string_equal(client->calls[live].status, "14");
	assert_false(client->calls[stale].closed);
	assert_int_equal(client->door.take_count, 1);
}

/* Begins a call that confirms an `ok` and waits for a record, and takes its right away. */
static int32_t deny_worker(struct client *client)
{
	struct connection *connection = client->door.rpc.connections;
	Log__V1__WorkRequest request = LOG__V1__WORK_REQUEST__INIT;
	Log__V1__Receipt receipt = {
		.base = PROTOBUF_C_MESSAGE_INIT(&log__v1__receipt__descriptor), .token = 7, .attempt = 1};
	request.take = 1;
	request.action_case = LOG__V1__WORK_REQUEST__ACTION_OK;
	request.ok = &receipt;
	const int32_t stream = work(client, &request);
	connection->calls->caller.principal.kind = AUTH_NOBODY;
	allow_again(connection, connection->allowed_ms + RPC_ALLOW_MS);
	client_exchange(client);
	assert_false(client->calls[stream].closed);
	return stream;
}

static void a_denied_worker_learns_the_outcome_of_its_ok_but_gets_no_record(void **state)
{
	struct client *client = *state;
	struct door *door = &client->door;
	door->records[door->count].data = calloc(1, 1);
	door->records[door->count++].size = 1;
	int32_t stream = deny_worker(client);
	door_answer(door);
	door_answer(door);
	client_exchange(client);
	assert_string_equal(client->calls[stream].status, "16");
	assert_int_equal(door->served, 0);
	assert_int_equal(door->ends[SERVICE_TAKE_UNSENT], 1);
	/* If the cluster does not answer, the next check ends the call. */
	stream = deny_worker(client);
	allow_again(door->rpc.connections, door->rpc.connections->allowed_ms + RPC_ALLOW_MS);
	client_exchange(client);
	assert_string_equal(client->calls[stream].status, "16");
}

static void a_blocked_call_replaces_a_revoked_record_only_when_it_has_room(void **state)
{
	struct client *client = *state;
	struct door *door = &client->door;
	Log__V1__WorkRequest request = LOG__V1__WORK_REQUEST__INIT;
	for (request.take = 0; request.take < 2; request.take++) {
		door->records[door->count].data = calloc(1, RPC_OUTPUT_SIZE);
		door->records[door->count++].size = RPC_OUTPUT_SIZE;
	}
	work(client, &request);
	door_answer(door);
	struct service_take *unsent = door->takes[door->takes[0]->delayed ? 0 : 1];
	unsent->state = SERVICE_TAKE_OVER;
	unsent->status = -ECANCELED;
	unsent->cb(unsent, unsent->arg);
	assert_int_not_equal(door->takes[1]->state, SERVICE_TAKE_WAITING);
	client_exchange(client);
	assert_true(door->served == 1 && door->takes[1]->state == SERVICE_TAKE_WAITING);
}

static void a_member_without_a_leader_sends_its_workers_away(void **state)
{
	struct client *client = *state;
	Log__V1__WorkRequest request = LOG__V1__WORK_REQUEST__INIT;
	request.take = 1;
	const int32_t stream = work(client, &request);
	client->door.leader = 0;
	work_tick(&client->door.rpc, rpc_now(&client->door.rpc) + RPC_UNHELD_MS - 1);
	assert_int_equal(client->door.take_count, 1);
	work_tick(&client->door.rpc, rpc_now(&client->door.rpc) + RPC_UNHELD_MS);
	client_exchange(client);
	assert_string_equal(client->calls[stream].error, "EHOSTUNREACH");
}

static void a_tick_does_not_overtake_the_reason_for_a_refusal(void **state)
{
	struct client *client = *state;
	client_exchange(client);
	connection_refuse(client->door.connection, NGHTTP2_STREAM_CLOSED, "the reason");
	door_wait(&client->door, 1);
	client_exchange(client);
	assert_int_equal(client->goaway, NGHTTP2_STREAM_CLOSED);
	assert_true(client->door.destroyed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(an_append_is_answered_when_it_is_done, client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(what_is_under_way_at_its_deadline_is_unknown, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(refused_and_unknown_are_kept_apart, client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(who_finds_the_queue_full_waits_for_room, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(who_waits_too_long_for_room_is_refused, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(no_more_is_taken_from_a_stream_than_may_be_under_way, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(who_sends_more_than_there_is_a_window_for_is_refused, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(no_more_is_read_than_the_client_takes, client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(who_watches_is_told_when_there_is_room, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(too_large_headers_are_refused, client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(no_more_calls_are_under_way_than_may_be, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(who_resets_too_many_calls_is_told_to_be_calm, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(who_only_chatters_is_told_to_be_calm, client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(a_tick_does_not_overtake_the_reason_for_a_refusal, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(who_pings_slowly_stays, client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(a_call_has_no_more_takes_than_it_may, client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(a_call_whose_job_another_call_takes_over_is_asked_to_resume,
	                                        client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(a_denied_worker_learns_the_outcome_of_its_ok_but_gets_no_record,
	                                        client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(a_blocked_call_replaces_a_revoked_record_only_when_it_has_room,
	                                        client_set_up, client_tear_down),
		cmocka_unit_test_setup_teardown(a_silent_worker_keeps_only_the_records_that_were_sent, client_set_up,
	                                        client_tear_down),
		cmocka_unit_test_setup_teardown(a_member_without_a_leader_sends_its_workers_away, client_set_up,
	                                        client_tear_down),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
