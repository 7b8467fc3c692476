/* Any bytes as the message of a call, or as the authorization header of one: what comes through to the log is within its
 * bounds, and nothing is left when the client is gone.
 *
 * The input: a byte for the method, with 0x80 where the rest is the header's; one for how the log answers; and the bytes. For
 * Work they are many messages, each behind a byte with its size, and with 0x80 there where the log then answers. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "tests/net/rpc/door.h"

#define FRAME_SIZE 9u
#define PIECE_SIZE (16u << 10)
#define PAYLOAD_SIZE_MAX (FRAMING_SIZE_MAX + 100)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const paths[] = {
	"/log.v1.Log/Produce",
	"/log.v1.Log/ProduceStream",
	"/log.v1.Log/Consume",
	"/log.v1.Log/ConsumeStream",
	"/log.v1.Log/GetServers",
	"/grpc.health.v1.Health/Check",
	"/grpc.health.v1.Health/Watch",
	"/clog.v1.Clog/OpenSession",
	"/clog.v1.Clog/Read",
	"/clog.v1.Clog/Watch",
	"/clog.v1.Clog/Command",
	"/clog.v1.Clog/GetSettings",
	"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
	"/clog.v1.Clog/CreateLog",
	"/clog.v1.Clog/RemoveLog",
	"/clog.v1.Clog/FindLog",
	"/clog.v1.Clog/ListLogs",
	"/log.v1.Log/ProduceTo",
	"/log.v1.Log/ConsumeReader",
	"/clog.v1.Clog/ReadFrom",
	"/clog.v1.Clog/CommandOn",
	"/clog.v1.Clog/SetWholeParts",
	"/clog.v1.Clog/ListReaders",
	"/clog.v1.Clog/CreateReader",
	"/clog.v1.Clog/RemoveReader",
	"/clog.v1.Clog/MoveReader",
	"/clog.v1.Clog/KeepReader",
	"/clog.v1.Clog/HoldReader",
	"/clog.v1.Clog/SetDelivery",
	"/clog.v1.Clog/ListHolders",
	"/log.v1.Log/Work",
	"/clog.v1.Clog/RaiseLevel",
	"/clog.v1.Clog/Redrive",
	"/clog.v1.Clog/Topics",
	"/log.v1.Log/GetKey",
	"/log.v1.Log/ListKeys",
	"/log.v1.Log/PutKey",
	"/log.v1.Log/DeleteKey",
	"/log.v1.Log/RenameKey",
	"/log.v1.Log/ProduceByKey",
	"/clog.v1.Clog/ReadCompacted",
	"/clog.v1.Clog/CompactLog",
	"/clog.v1.Clog/SetFlag",
	"/clog.v1.Clog/SetCompression",
	"/clog.v1.Clog/Lock",
	"/clog.v1.Clog/ListLocks",
	"/log.v1.Log/ProduceFenced",
	"/clog.v1.Clog/ListFailing",
	"/clog.v1.Clog/ListWaiting",
	"/clog.v1.Clog/WakeRecords",
	"/clog.v1.Clog/Fence",
	"/clog.v1.Clog/BreakLocks",
	"/clog.v1.Clog/CheckCompaction",
};
#define PATHS (sizeof paths / sizeof paths[0])

static void send_frame(struct door *door, uint8_t type, uint8_t flags, const uint8_t *payload, size_t size)
{
	uint8_t head[FRAME_SIZE] = {
		(uint8_t)(size >> 16), (uint8_t)(size >> 8), (uint8_t)size, type, flags, 0, 0, 0, 1};
	door_feed(door, head, sizeof head);
	door_feed(door, payload, size);
}

/* Adds a header that is not indexed, of HPACK. */
static size_t put_text(uint8_t *to, const void *text, size_t size)
{
	size_t at = 0, rest = size;
	to[at++] = size < 127 ? (uint8_t)size : 127;
	if (size >= 127) {
		for (rest -= 127; rest >= 128; rest >>= 7)
			to[at++] = (uint8_t)(rest | 128);
		to[at++] = (uint8_t)rest;
	}
	memcpy(to + at, text, size);
	return at + size;
}

static size_t put_header(uint8_t *to, const char *name, const void *value, size_t size)
{
	size_t at = 0;
	to[at++] = 0;
	at += put_text(to + at, name, strlen(name));
	return at + put_text(to + at, value, size);
}

static void send_headers(struct door *door, const char *path, const uint8_t *value, size_t size)
{
	static uint8_t block[PIECE_SIZE];
	static const char *const fields[][2] = {{":method", "POST"},
	                                        {":scheme", "http"},
	                                        {":authority", "a"},
	                                        {"content-type", "application/grpc"},
	                                        {"te", "trailers"}};
	size_t at = put_header(block, ":path", path, strlen(path));
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
		at += put_header(block + at, fields[i][0], fields[i][1], strlen(fields[i][1]));
	if (value != NULL && size < sizeof block - 1000)
		at += put_header(block + at, "authorization", value, size);
	send_frame(door, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, block, at);
}

static void send_message(struct door *door, const uint8_t *data, size_t size, bool last)
{
	uint8_t *framed = malloc(FRAMING_HEAD_SIZE + size);
	assert(framed != NULL);
	framing_head((uint32_t)size, framed);
	if (size > 0)
		memcpy(framed + FRAMING_HEAD_SIZE, data, size);
	for (size_t at = 0; at < FRAMING_HEAD_SIZE + size; at += PIECE_SIZE) {
		const size_t left = FRAMING_HEAD_SIZE + size - at;
		send_frame(door, NGHTTP2_DATA, last && left <= PIECE_SIZE ? NGHTTP2_FLAG_END_STREAM : 0, framed + at,
		           left < PIECE_SIZE ? left : PIECE_SIZE);
	}
	free(framed);
}

static void send_messages(struct door *door, const uint8_t *data, size_t size)
{
	for (size_t at = 0; at < size;) {
		const uint8_t head = data[at++];
		const size_t count = (head & 0x7fu) < size - at ? head & 0x7fu : size - at;
		send_message(door, data + at, count, at + count == size);
		at += count;
		if ((head & 0x80) != 0)
			door_answer(door);
	}
}

/* What the log was asked for is what it may be asked for. */
static void check(const struct door *door, const char *path)
{
	static const char *const only_by[SERVICE_COMMAND_KINDS] = {
		[SERVICE_CREATE_LOG] = "CreateLog",       [SERVICE_REMOVE_LOG] = "RemoveLog",
		[SERVICE_WHOLE_PARTS] = "SetWholeParts",  [SERVICE_CREATE_READER] = "CreateReader",
		[SERVICE_REMOVE_READER] = "RemoveReader", [SERVICE_MOVE_READER] = "MoveReader",
		[SERVICE_KEEP_READER] = "KeepReader",     [SERVICE_DELIVERY] = "SetDelivery",
		[SERVICE_FIND_HOLDERS] = "ListHolders",   [SERVICE_RAISE] = "RaiseLevel",
		[SERVICE_COMPACT_NOW] = "CompactLog",     [SERVICE_COMPRESS] = "SetCompression",
		[SERVICE_FIND_WAITING] = "ListWaiting",   [SERVICE_WAKE] = "WakeRecords"};
	const char *const method = strrchr(path, '/') + 1;
	for (size_t i = 0; i < door->command_count; i++) {
		const struct service_command *asked = door->commands[i];
		assert(service_command_row(asked->kind)->right != SERVICE_RIGHT_NOBODY);
		assert(asked->kind != SERVICE_SET_ROLE || asked->role <= SERVICE_SPARE);
		assert(only_by[asked->kind] == NULL || strcmp(method, only_by[asked->kind]) == 0 ||
		       (service_command_row(asked->kind)->flag != NULL && strcmp(method, "SetFlag") == 0));
		assert((asked->kind == SERVICE_OPEN_SESSION) == (strcmp(path, "/clog.v1.Clog/OpenSession") == 0));
		assert(asked->kind != SERVICE_OPEN_SESSION || asked->session_key != 0);
		if (asked->kind == SERVICE_SET)
			assert(strlen(asked->set.key) < SERVICE_KEY_SIZE && asked->set.size <= SERVICE_VALUE_SIZE_MAX);
	}
	for (size_t i = 0; i < door->append_count; i++) {
		const struct service_append *asked = door->appends[i];
		assert(asked->session == 0 || (asked->session_key != 0 && asked->sequence != 0));
		assert(asked->expected == SERVICE_ANYWHERE || asked->by_key == (strstr(method, "Key") != NULL) ||
		       strcmp(method, "ProduceFenced") == 0);
	}
}

static void call(struct door *door, const uint8_t *data, size_t size)
{
	static const int failures[] = {0, -EEXIST, -EKEYEXPIRED, -EINVAL, -ETIMEDOUT, -EHOSTUNREACH, -EBUSY, -ENOENT};
	static const int take_failures[] = {0, 0, 0, -ECANCELED, -ETIMEDOUT, -ENODATA, -ENOSPC, -EIDRM};
	const char *path = paths[(data[0] & 0x7f) % PATHS];
	const bool is_header = (data[0] & 0x80) != 0;
	door->failure = door->command_failure = failures[data[1] & 7];
	door->take_failure = take_failures[data[1] >> 5];
	door->behind = data[1] >> 3 & 1;
	door->full = data[1] >> 4 & 1;
	send_headers(door, path, is_header ? data + 2 : NULL, size - 2);
	if (!is_header && (strcmp(path, "/log.v1.Log/Work") == 0 || strcmp(path, "/clog.v1.Clog/Lock") == 0))
		send_messages(door, data + 2, size - 2);
	else
		send_message(door, data + 2, is_header ? 0 : size - 2, true);
	check(door, path);
	for (int i = 0; i < 3; i++) {
		door_answer(door);
		door_make_room(door);
		door_take(door);
		watch_tick(&door->rpc);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	/* The preface, settings, and that those of the server are known. */
	static const char greeting[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0\0\0\0\4\1\0\0\0\0";
	static struct door door;
	if (size < 2 || size > PAYLOAD_SIZE_MAX)
		return 0;
	door_open(&door);
	int rc = auth_access_create(&door.rules.access);
	assert(rc == 0);
	rc = auth_access_load(door.rules.access, NULL, 0, NULL);
	assert(rc == 0);
	(void)rc;
	door.records[0].data = calloc(1, 10);
	door.records[0].size = 10;
	door.count = 1;
	door_feed(&door, greeting, sizeof greeting - 1);
	call(&door, data, size);
	struct auth_access *access = door.rules.access;
	door_close(&door);
	auth_access_destroy(access);
	return 0;
}
