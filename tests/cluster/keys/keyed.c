#include "tests/cluster/keys/keyed.h"

#include "service/cursor.h"

uint32_t keyed_log;

void keyed_found(size_t count)
{
	several_found(&several, count);
	keyed_log = many_create(0, "cfg");
	assert_int_equal(MANY(0, COMPACT, .log = keyed_log, .on = true), 0);
	several_agree(&several);
}

static void count_change(struct service_key_change *change, void *arg)
{
	++*(unsigned *)arg;
}

static void count_append(struct service_append *append, void *arg)
{
	++*(unsigned *)arg;
}

static bool is_counted(struct several *all, void *arg)
{
	return *(unsigned *)arg > 0;
}

void keyed_begin(size_t at, struct changed *changed, struct service_key_change change)
{
	*changed = (struct changed){.change = change};
	changed->change.log = keyed_log;
	const int rc = service_key_change(many_service(at), &changed->change, count_change, &changed->answers);
	changed->answers += rc != SERVICE_PENDING;
	if (rc < 0)
		changed->change.status = rc;
}

int64_t keyed_answer(struct changed *changed)
{
	several_await(&several, is_counted, &changed->answers, "the change's answer");
	assert_int_equal(changed->answers, 1);
	return changed->change.status != 0 ? changed->change.status : (int64_t)changed->change.offset;
}

int64_t keyed_change(size_t at, struct service_key_change change)
{
	struct changed changed;
	keyed_begin(at, &changed, change);
	return keyed_answer(&changed);
}

uint64_t keyed_put(size_t at, const char *key, const char *value)
{
	const int64_t offset = value != NULL
	                               ? CHANGE(at, PUT, key, .version = SERVICE_VERSION_ANY, .value = TEXT(value))
	                               : CHANGE(at, REMOVE, key, .version = SERVICE_VERSION_ANY);
	assert_in_range(offset, 0, INT64_MAX);
	return (uint64_t)offset;
}

void keyed_put_many(size_t at, unsigned first, unsigned count, uint32_t size, char fill)
{
	static char value[SERVICE_RECORD_SIZE_MAX];
	const struct service_target target = {.log = keyed_log, .expected = SERVICE_ANYWHERE};
	struct service_builder builder = {0};
	struct service_attributes attributes;
	struct service_append append;
	unsigned answers = 0;
	char key[16];
	memset(value, fill, size);
	service_attributes_init(&attributes);
	for (unsigned i = first; i < first + count; i++) {
		attributes.key = (struct service_bytes){key, (uint32_t)snprintf(key, sizeof key, "k%u", i)};
		assert_int_equal(service_builder_add(&builder, value, size, &attributes), 0);
	}
	assert_int_equal(service_append_to(many_service(at), &append, &target, &builder.batch, count_append, &answers),
	                 0);
	service_builder_finish(&builder);
	several_await(&several, is_counted, &answers, "the append's answer");
	assert_int_equal(append.status, 0);
}

void keyed_expect(size_t at, const char *key, const char *value)
{
	struct service_read read = {.kind = SERVICE_KEY, .log = keyed_log, .key = TEXT(key), .fresh = true};
	assert_int_equal(many_read(at, &read), value != NULL ? 0 : -ENOENT);
	assert_int_equal(read.data_size, value != NULL ? strlen(value) : 0);
	if (read.data_size > 0)
		assert_memory_equal(read.data, value, read.data_size);
}

static void fetched(void *arg)
{
}

static bool has_fetched(struct several *all, void *arg)
{
	return !((struct service_cursor *)arg)->waiting;
}

void keyed_expect_records(size_t at, const char *expected)
{
	struct service_cursor cursor = {
		.service = many_service(at), .log = keyed_log, .range_size = 200, .kept = true, .cb = fetched};
	char text[1024] = "";
	size_t size = 0;
	bool null;
	service_cursor_skip(&cursor);
	for (; cursor.offset < many_log(at, keyed_log).next_offset; cursor.offset++) {
		while (service_cursor_peek(&cursor, 100) == SERVICE_PENDING)
			several_await(&several, has_fetched, &cursor, "the range");
		assert_int_equal(service_cursor_peek(&cursor, 100), SERVICE_DONE);
		const struct service_bytes key = service_attributes_key(cursor.record.attributes, &null);
		size += (size_t)snprintf(text + size, sizeof text - size, "%s%u:%.*s%s%.*s", size > 0 ? " " : "",
		                         (unsigned)cursor.offset, (int)key.size,
		                         key.size > 0 ? (const char *)key.data : "", null ? "" : "=",
		                         (int)cursor.record.size, (const char *)cursor.data);
		assert_in_range(size, 0, sizeof text - 1);
	}
	service_cursor_drop(&cursor);
	assert_string_equal(text, expected);
}

int64_t keyed_compact(size_t at)
{
	int64_t cut = MANY(at, COMPACT_NOW, .log = keyed_log, .offset = UINT64_MAX);
	for (unsigned looks = 0; cut >= 0 && many_log(at, keyed_log).first_offset < (uint64_t)cut; looks++) {
		assert_in_range(looks, 0, 2000);
		several_pass(&several, CHECK_MS);
		cut = MANY(at, COMPACT_NOW, .log = keyed_log, .offset = (uint64_t)cut);
	}
	return cut;
}

static uint64_t last_sent;

static bool lose_later_entries(struct several *all, size_t from, size_t to, struct message *message)
{
	struct log_frame *frame;
	if (message->type != MESSAGE_APPEND || message->append.count == 0)
		return false;
	assert_int_equal(log_frame_parse(&frame, message->data, message->size, &message->size), 0);
	const bool lost = log_frame_header(frame)->entry > last_sent;
	log_frame_unref(frame);
	message->append.count = 1;
	return lost;
}

void keyed_send_up_to(uint64_t entry)
{
	last_sent = entry;
	several.filter = lose_later_entries;
}

uint32_t keyed_add_reader(const char *name, uint64_t offset)
{
	const int64_t id = MANY(0, CREATE_READER, .log = keyed_log, .name = name, .offset = offset);
	assert_in_range(id, 1, UINT32_MAX);
	return (uint32_t)id;
}
