/* Records with attributes: the level that they need, and every way of reading and keeping them. */
#include "cluster/state.h"
#include "log/crc.h"
#include "tests/cluster/harm.h"
#include "tests/cluster/queue/jobs.h"

#define VALUE_SIZE 32u

/* A record of these tests follows from its offset. */
struct model {
	char value[VALUE_SIZE], key[VALUE_SIZE];
	uint32_t size;
	struct service_attributes attributes;
};

static void model_of(uint64_t offset, struct model *model)
{
	static const char large[300];
	const unsigned kind = offset %
	                      5; /* 0: a line with a key, 1: plain, 2: a tombstone, 3: an empty line, 4: a header */
	struct service_attributes *attributes = &model->attributes;
	const int size = snprintf(model->value, VALUE_SIZE, "value %u", (unsigned)offset);
	const int key_size = snprintf(model->key, VALUE_SIZE, "<key %u>", (unsigned)offset);
	model->size = kind == 2 || kind == 3 ? 0 : (uint32_t)size;
	service_attributes_init(attributes);
	attributes->newline = kind == 0 || kind == 3;
	attributes->null = kind == 2;
	attributes->time_ns = kind == 1 ? 0 : offset + 1;
	if (kind == 0 || kind == 2)
		attributes->key = (struct service_bytes){model->key, (uint32_t)key_size};
	if (kind == 4)
		service_attributes_add(attributes, (struct service_bytes){"name", 4},
		                       (struct service_bytes){large, sizeof large});
}

static void count_answer(struct service_append *append, void *arg)
{
	++*(unsigned *)arg;
}

static void send_built(size_t at, struct sent *sent, uint32_t log, struct service_builder *builder)
{
	*sent = (struct sent){.member = several_member(&several, at)};
	sent->refused = service_append_to(many_service(at), &sent->append,
	                                  &(struct service_target){log, SERVICE_ANYWHERE}, &builder->batch,
	                                  count_answer, &sent->answers);
	service_builder_finish(builder);
}

static void send_models(size_t at, struct sent *sent, uint32_t log, uint64_t first, uint32_t count)
{
	struct service_builder builder = {0};
	struct model model;
	for (uint32_t i = 0; i < count; i++) {
		model_of(first + i, &model);
		assert_int_equal(service_builder_add(&builder, model.value, model.size, &model.attributes), 0);
	}
	send_built(at, sent, log, &builder);
}

static void append_models(size_t at, uint32_t log, uint32_t count)
{
	struct sent sent;
	send_models(at, &sent, log, many_log(at, log).next_offset, count);
	assert_int_equal(several_answer(&several, &sent), 0);
}

/* Compares a record with its model; its value too, unless that is NULL. */
static void expect_record(const struct service_record *record, const char *value, uint64_t offset)
{
	unsigned char encoded[400];
	struct model model;
	model_of(offset, &model);
	service_attributes_encode(&model.attributes, encoded);
	assert_int_equal(record->offset, offset);
	assert_int_equal(record->size, model.size);
	assert_int_equal(record->newline, model.attributes.newline);
	assert_int_equal(record->attributes.size, service_attributes_size(&model.attributes));
	assert_memory_equal(record->attributes.data, encoded, record->attributes.size);
	if (value == NULL)
		return;
	assert_memory_equal(value, model.value, model.size);
	assert_int_equal(record->crc32c, crc32c(model.value, model.size));
	assert_true(!record->newline || value[model.size] == '\n');
}

static void count_read(struct service_read *read, void *arg)
{
	++*(unsigned *)arg;
}

static bool is_counted(struct several *all, void *arg)
{
	return *(unsigned *)arg > 0;
}

/* Reads with success. The caller ends the read. */
static void begin_read(size_t at, struct service_read *read)
{
	unsigned answers = 0;
	const int rc = service_read(many_service(at), read, count_read, &answers);
	assert_true(rc >= 0);
	if (rc == SERVICE_PENDING)
		several_await(&several, is_counted, &answers, "the read's answer");
	assert_int_equal(read->status, 0);
}

/* Checks each read of one record. Returns the position after it. */
static uint64_t expect_single(size_t at, uint32_t log, uint64_t offset, uint64_t position)
{
	static const enum service_read_kind kinds[] = {SERVICE_STAT, SERVICE_RECORD, SERVICE_POSITION, SERVICE_LOCATE};
	struct model model;
	model_of(offset, &model);
	const uint32_t stored = model.size + model.attributes.newline;
	for (size_t i = 0; i < (stored > 0 ? 4 : 3); i++) {
		struct service_read read = {
			.kind = kinds[i], .log = log, .offset = offset, .position = position + stored - 1};
		begin_read(at, &read);
		expect_record(&read.record, kinds[i] == SERVICE_RECORD ? read.data : NULL, offset);
		assert_int_equal(read.data_size, kinds[i] == SERVICE_RECORD ? model.size : 0);
		assert_true(kinds[i] < SERVICE_POSITION || read.record_position == position);
		service_read_end(many_service(at), &read);
	}
	struct service_read read = {.kind = SERVICE_STREAM, .log = log, .position = position, .size = stored};
	model.value[model.size] = '\n';
	assert_int_equal(many_read(at, &read), 0);
	assert_int_equal(read.data_size, stored);
	assert_memory_equal(read.data, model.value, stored);
	return position + stored;
}

static void expect_models(size_t at, uint32_t log, uint64_t count)
{
	const struct service_log ends = many_log(at, log);
	uint64_t position = ends.stream_begin;
	assert_int_equal(ends.next_offset, count);
	for (uint64_t offset = ends.first_offset; offset < count; offset++)
		position = expect_single(at, log, offset, position);
	assert_int_equal(position, ends.stream_end);
	for (uint64_t offset = ends.first_offset; offset < count;) {
		struct service_read read = {.kind = SERVICE_RANGE, .log = log, .offset = offset, .size = 3000};
		struct service_record record;
		const void *value;
		begin_read(at, &read);
		for (uint32_t place = 0; service_read_next(&read, &place, &record, &value);)
			expect_record(&record, value, offset++);
		service_read_end(many_service(at), &read);
	}
}

static uint32_t level(size_t at)
{
	return catalog_level(&harm_cluster(at)->logs.served);
}

/* ---- The level ---- */

static void the_first_attributes_raise_the_level_at_any_member_and_keep_their_place(void **state)
{
	for (size_t at = 0; at < 3; at++) {
		struct sent sent[4];
		several_found(&several, at == 0 ? 1 : 3);
		const size_t member = at == 2 ? 1 : 0;
		many_send_text(member, &sent[0], 0, "plain");
		send_models(member, &sent[1], 0, 1, 40);
		many_send_text(member, &sent[2], 0, "value 41");
		send_models(member, &sent[3], 0, 42, 3);
		assert_int_equal(level(member), 1);
		for (size_t i = 0; i < 4; i++)
			assert_int_equal(several_answer(&several, &sent[i]), 0);
		assert_int_equal(sent[0].append.first_offset, 0);
		assert_int_equal(level(member), 3);
		assert_int_equal(several_trim(&several, 0, 1), 0);
		several_agree(&several);
		for (size_t i = 0; i < several.count; i++)
			expect_models(i, 0, 45);
		harm_restart(0);
		several_agree(&several);
		expect_models(0, 0, 45);
		harm_start_again();
	}
}

static bool as_level_2(struct several *all, size_t from, size_t to, struct message *message)
{
	message->level = from == 2 ? 2 : message->level;
	assert_true(message->size == 0 || memmem(message->data, message->size, "<key", 4) == NULL);
	return false;
}

static void an_older_member_sees_no_attributes_and_plain_appends_go_on(void **state)
{
	several_found(&several, 3);
	several.filter = as_level_2;
	several_pass(&several, 1000);
	for (size_t at = 0; at < 2; at++) {
		struct sent before, sent, after;
		many_send_text(at, &before, 0, "before");
		send_models(at, &sent, 0, 0, 5);
		many_send_text(at, &after, 0, "after");
		assert_int_equal(several_answer(&several, &sent), -EPROTONOSUPPORT);
		assert_int_equal(several_answer(&several, &before), 0);
		assert_int_equal(several_answer(&several, &after), 0);
		assert_int_equal(after.append.first_offset, 2 * at + 1);
		assert_int_equal(level(at), 1);
	}
	several.filter = NULL;
	several_pass(&several, 1000);
	append_models(1, 0, 5);
}

/* ---- Times and copies ---- */

static void a_seek_counts_the_newline(void **state)
{
	several_found(&several, 1);
	append_models(0, 0, 1);
	struct service_read read = {.kind = SERVICE_SEEK, .time_ns = UINT64_MAX};
	assert_int_equal(many_read(0, &read), 0);
	assert_int_equal(read.record_position, strlen("value 0\n"));
}

static void dead_letters_come_back_with_their_attributes(void **state)
{
	jobs_found(3, 0);
	append_models(0, jobs_log, 5);
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
	for (unsigned i = 0; i < 5; i++)
		jobs_end(1, jobs_take(1, i, 1), SERVICE_TAKE_FAILED);
	several_agree(&several);
	/* A new log of that name gets them, so that they have their offsets again. */
	struct service_redrive redrive = {.from = jobs_failed, .end = 5};
	assert_int_equal(MANY(0, TRIM, .log = jobs_log, .offset = 5), 0);
	assert_int_equal(MANY(0, REMOVE_LOG, .log = jobs_log), 0);
	jobs_log = many_create(2, "jobs");
	jobs_reader = (uint32_t)MANY(2, CREATE_READER, .log = jobs_log, .name = "resize");
	assert_int_equal(MANY(2, REDRIVE, .log = jobs_log, .reader = jobs_reader, .redrive = &redrive), 0);
	expect_models(2, jobs_log, 5);
}

/* ---- Space ---- */

static struct log_stat stat_of(size_t at)
{
	struct log_stat stat;
	log_stat(harm_cluster(at)->log, &stat);
	return stat;
}

static uint32_t packs(size_t at)
{
	struct log_archive_stat stat;
	log_archive_stat(harm_cluster(at)->log, &stat);
	return stat.packs;
}

/* Appends tombstones whose keys have that size. */
static void append_tombstones(uint32_t log, uint32_t count, uint32_t key_size)
{
	static const char key[SERVICE_ATTRIBUTES_SIZE_MAX];
	const struct service_attributes attributes = {.null = true, .key = {key, key_size}};
	struct service_builder builder = {0};
	struct sent sent;
	for (uint32_t i = 0; i < count; i++)
		assert_int_equal(service_builder_add(&builder, NULL, 0, &attributes), 0);
	send_built(0, &sent, log, &builder);
	assert_int_equal(several_answer(&several, &sent), 0);
}

static void trim_all(uint32_t log)
{
	assert_true(MANY(0, TRIM, .log = log, .offset = many_log(0, log).next_offset) >= 0);
	several_pass(&several, 5000);
}

static void dead_attributes_are_reclaimed_and_live_ones_reach_packs_and_new_members(void **state)
{
	several_found(&several, 2);
	const uint32_t kept = many_create(0, "kept"), dead = many_create(0, "dead");
	for (unsigned i = 0; i < 12; i++) {
		append_models(0, kept, 4);
		append_tombstones(dead, 1, 11000);
	}
	assert_true(stat_of(0).segments >= 11);
	harm_restart(0); /* the indexes remember the sizes */
	several_elect(&several, 0);
	trim_all(dead);
	assert_in_range(stat_of(0).segments, 1, 4);
	assert_true(packs(0) > 0);
	several_join(&several, 2);
	several_agree(&several);
	assert_true(packs(2) > 0);
	for (size_t at = 0; at < 3; at++)
		expect_models(at, kept, 48);
	many_rot(1, ".pack", "<key 5>", 2);
	struct service_read read = {.kind = SERVICE_STAT, .log = kept, .offset = 5};
	assert_int_equal(many_read(1, &read), -EIO);
	several_pass(&several, 5000);
	expect_models(1, kept, 48);
}

static void live_attributes_are_not_copied_for_a_few_dead_bytes(void **state)
{
	several_found(&several, 1);
	const uint32_t kept = many_create(0, "kept"), dead = many_create(0, "dead");
	for (unsigned i = 0; i < 12; i++) {
		append_tombstones(kept, 1, 10000);
		many_fill(0, dead, 1, 1000);
	}
	trim_all(dead);
	assert_int_equal(packs(0), 0);
}

static void retention_by_bytes_ignores_attributes_and_tombstones_free_their_space(void **state)
{
	several_found(&several, 1);
	const uint32_t kept = many_create(0, "kept"), log = many_create(0, "tombstones");
	assert_int_equal(MANY(0, RETAIN, .log = log, .retain.bytes = 100), 0);
	for (unsigned i = 0; i < 12; i++) {
		many_fill(0, kept, 1, 500);
		append_tombstones(log, 900, 1);
	}
	several_pass(&several, 5000);
	assert_int_equal(many_log(0, log).first_offset, 0);
	trim_all(log);
	assert_in_range(stat_of(0).segments, 1, 4);
	many_expect_filled(0, kept);
}

static void attributes_count_against_the_queue_and_the_frame(void **state)
{
	static const char key[SERVICE_ATTRIBUTES_SIZE_MAX];
	const struct service_attributes largest = {.key = {key, sizeof key - 4}};
	struct service_builder builder = {0};
	struct sent sent;
	several_found(&several, 1);
	while (service_builder_add(&builder, NULL, 0, &largest) == 0)
		continue;
	send_built(0, &sent, 0, &builder);
	assert_int_equal(sent.refused, -EMSGSIZE);
	assert_int_equal(service_builder_add(&builder, "x", 1, &largest), 0);
	send_built(0, &sent, 0, &builder);
	assert_true(harm_cluster(0)->appends.backlog.size.total > SERVICE_ATTRIBUTES_SIZE_MAX);
	assert_int_equal(several_answer(&several, &sent), 0);
	struct service_read read = {.kind = SERVICE_STAT};
	assert_int_equal(many_read(0, &read), 0);
	assert_int_equal(read.record.attributes.size, SERVICE_ATTRIBUTES_SIZE_MAX);
}

/* ---- Damage ---- */

static int stat_status(size_t at, uint64_t offset)
{
	return many_read(at, &(struct service_read){.kind = SERVICE_STAT, .offset = offset});
}

static void rot_in_attributes_costs_their_group_and_no_byte_of_the_stream(void **state)
{
	several_found(&several, 1);
	append_models(0, 0, 50);
	append_models(0, 0, 1);
	many_rot(0, ".store", "<key 20>", 2);
	for (unsigned life = 0; life < 2; life++) {
		for (uint64_t offset = 0; offset < 51; offset++)
			assert_int_equal(stat_status(0, offset), offset / 16 == 1 ? -EIO : 0);
		struct service_read read = {.kind = SERVICE_STREAM, .size = 4096};
		assert_int_equal(many_read(0, &read), 0);
		assert_int_equal(read.data_size, many_log(0, 0).stream_end);
		harm_restart(0);
	}
	assert_int_equal(harm_audit(0), 1);
}

static void rot_in_attributes_is_repaired_after_a_read_or_by_the_scrub(void **state)
{
	several_found(&several, 3);
	for (unsigned i = 0; i < 8; i++)
		append_models(0, 0, 50);
	several_agree(&several);
	many_rot(1, ".store", "<key 20>", 2);
	many_rot(2, ".store", "<key 70>", 2);
	assert_int_equal(stat_status(1, 20), -EIO);
	harm_scrub_often(2);
	several_pass(&several, 5000);
	for (size_t at = 1; at < 3; at++) {
		assert_int_equal(harm_audit(at), 0);
		expect_models(at, 0, 400);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(the_first_attributes_raise_the_level_at_any_member_and_keep_their_place),
		several_test(an_older_member_sees_no_attributes_and_plain_appends_go_on),
		several_test(a_seek_counts_the_newline),
		several_test(dead_letters_come_back_with_their_attributes),
		several_test(dead_attributes_are_reclaimed_and_live_ones_reach_packs_and_new_members),
		several_test(live_attributes_are_not_copied_for_a_few_dead_bytes),
		several_test(retention_by_bytes_ignores_attributes_and_tombstones_free_their_space),
		several_test(attributes_count_against_the_queue_and_the_frame),
		several_test(rot_in_attributes_costs_their_group_and_no_byte_of_the_stream),
		several_test(rot_in_attributes_is_repaired_after_a_read_or_by_the_scrub),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
