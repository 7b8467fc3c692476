/* Appends with a due time: the level, the log's flag, and the rule about retention. */
#include "service/readers/letters.h"
#include "tests/cluster/queue/jobs.h"

#define TEXT(text) ((struct service_bytes){text, (uint32_t)strlen(text)})
#define HOUR_NS (3600 * UINT64_C(1000000000))
#define TO(...) ((struct service_target){.expected = SERVICE_ANYWHERE, .log = __VA_ARGS__})

static void count_answer(struct service_append *append, void *arg)
{
	++*(unsigned *)arg;
}

/* Sends a record with one header, between two plain ones. It goes round the builder, which has checks of its own. */
static void send_header(size_t at, struct sent *sent, struct service_target target, const char *name, const char *value)
{
	struct service_attributes attributes;
	char encoded[128];
	service_attributes_init(&attributes);
	service_attributes_add(&attributes, TEXT(name), TEXT(value));
	service_attributes_encode(&attributes, encoded);
	const uint32_t sizes[] = {1, 1, 1}, attribute_sizes[] = {0, (uint32_t)service_attributes_size(&attributes), 0};
	const struct service_batch batch = {"abc", sizes, 3, encoded, attribute_sizes};
	*sent = (struct sent){.member = several_member(&several, at)};
	sent->refused = service_append_to(many_service(at), &sent->append, &target, &batch, count_answer,
	                                  &sent->answers);
}

static int outcome(struct sent *sent)
{
	return sent->refused != 0 ? sent->refused : several_answer(&several, sent);
}

static int append(size_t at, struct service_target target, const char *due)
{
	struct sent sent;
	several_agree(&several);
	send_header(at, &sent, target, SERVICE_DUE_HEADER, due);
	return outcome(&sent);
}

static uint32_t level(size_t at)
{
	return catalog_level(&several_cluster(&several, at)->logs.served);
}

static uint64_t last_entry(void)
{
	return several_cluster(&several, 0)->machine.entry;
}

static void the_first_one_raises_the_level_and_flags_only_its_log(void **state)
{
	struct sent other;
	several_found_warm(&several, 3);
	const uint32_t a = many_create(0, "a"), b = many_create(0, "b");
	send_header(0, &other, TO(b), "note", SERVICE_DUE_HEADER);
	assert_int_equal(outcome(&other), 0);
	assert_int_equal(append(1, TO(a), "soon"), -EDOM);
	assert_int_equal(level(0), LEVEL_OF_ATTRIBUTES);
	assert_int_equal(append(1, TO(a), "10m"), 0);
	assert_int_equal(level(1), SERVICE_AGENDA_LEVEL);
	const uint64_t entry = last_entry();
	assert_int_equal(append(2, TO(a), "10m"), 0);
	send_header(0, &other, TO(b), "note", SERVICE_DUE_HEADER);
	assert_int_equal(outcome(&other), 0);
	assert_int_equal(last_entry(), entry + 2);
	several_agree(&several);
	several_close(&several, 2);
	several_open(&several, 2);
	several_agree(&several);
	several_expect_equal(&several);
	for (size_t at = 0; at < 3; at++)
		assert_true(many_log(at, a).has_due && !many_log(at, b).has_due && !many_log(at, 0).has_due);
}

static void no_table_ever_has_the_record_without_the_flag(void **state)
{
	struct sent sent[3], plain;
	several_found_warm(&several, 3);
	const uint32_t logs[] = {many_create(0, "a"), many_create(0, "b"), many_create(0, "c")};
	const uint32_t other = many_create(0, "other");
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_AGENDA_LEVEL), SERVICE_AGENDA_LEVEL);
	const struct service_producer producer = {.id = (uint64_t)MANY(0, NEW_PRODUCER, .log = 0)};
	several_agree(&several);
	send_header(1, &sent[0], TO(logs[0]), SERVICE_DUE_HEADER, "1h");
	many_send_text(1, &plain, other, "plain");
	send_header(1, &sent[1], TO(logs[1]), SERVICE_DUE_HEADER, "2026-01-01");
	send_header(2, &sent[2], TO(logs[2], .producer = &producer), SERVICE_DUE_HEADER, "0");
	while (several_step(&several))
		for (size_t i = 0; i < 9; i++) {
			const struct cluster *cluster = several_cluster(&several, i / 3);
			const struct service_log *stored = &catalog_known(&cluster->machine.logs, logs[i % 3])->log;
			const struct service_log served = many_log(i / 3, logs[i % 3]);
			assert_true((stored->has_due || stored->next_offset == 0) &&
			            (served.has_due || served.next_offset == 0));
		}
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(outcome(&sent[i]), 0);
		assert_int_equal(many_log(0, logs[i]).next_offset, 3);
	}
	member_expect_done(&plain, 0);
	assert_false(many_log(0, other).has_due);
}

static void the_flag_is_in_the_state_only_at_its_level(void **state)
{
	static unsigned char data[4096];
	struct catalog copy = {0}, refused = {0};
	several_found(&several, 1);
	assert_int_equal(append(0, TO(0), "1h"), 0);
	assert_int_equal(catalog_decode(&copy, data, catalog_encode(&several_cluster(&several, 0)->machine.logs, data)),
	                 0);
	assert_true(catalog_known(&copy, 0)->log.has_due);
	copy.level = SERVICE_AGENDA_LEVEL - 1;
	assert_int_equal(catalog_decode(&refused, data, catalog_encode(&copy, data)), -EBADMSG);
	catalog_finish(&copy);
}

static void a_deposed_leader_loses_the_flag_and_the_next_one_sets_it(void **state)
{
	struct sent sent;
	several_found_warm(&several, 3);
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_AGENDA_LEVEL), SERVICE_AGENDA_LEVEL);
	several_agree(&several);
	several_isolate(&several, 0, true);
	send_header(0, &sent, TO(0), SERVICE_DUE_HEADER, "1h");
	several_pass(&several, 4000);
	assert_true(catalog_known(&several_cluster(&several, 0)->machine.logs, 0)->log.has_due);
	assert_false(many_log(1, 0).has_due);
	several_isolate(&several, 0, false);
	assert_int_equal(outcome(&sent), 0);
	several_agree(&several);
	several_expect_equal(&several);
	assert_true(many_log(1, 0).has_due);
	assert_int_equal(many_log(1, 0).next_offset, 3 + 3);
}

static uint64_t free_size;

static int say_space(struct log_disk *disk, const char *path, uint64_t *size)
{
	*size = free_size;
	return 0;
}

static void a_full_disk_refuses_the_flag_with_the_record(void **state)
{
	static const char value[20000];
	struct sent plain;
	several_found(&several, 1);
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_AGENDA_LEVEL), SERVICE_AGENDA_LEVEL);
	free_size = 10 << 20;
	several_member(&several, 0)->host.door.disk->space = say_space;
	/* Ever smaller records fill the last segment. */
	for (uint32_t i = 0, size = sizeof value; size > 0; i++) {
		assert_true(i < 1000);
		many_send(0, &plain, TO(0), value, size);
		size /= outcome(&plain) == -ENOSPC ? 2 : 1;
	}
	const uint64_t entry = last_entry();
	assert_int_equal(append(0, TO(0), "1h"), -ENOSPC);
	assert_int_equal(last_entry(), entry);
	free_size = UINT64_C(1) << 40;
	several_pass(&several, 5000);
	assert_int_equal(append(0, TO(0), "1h"), 0);
	assert_true(many_log(0, 0).has_due);
}

static bool as_level_4(struct several *all, size_t from, size_t to, struct message *message)
{
	message->level = from == 2 ? 4 : message->level;
	return false;
}

static void an_older_member_stops_only_due_times(void **state)
{
	for (size_t at = 0; at < 2; at++) {
		struct sent sent, attributed, plain;
		several_found(&several, 3);
		several.filter = as_level_4;
		several_pass(&several, 1000);
		send_header(at, &sent, TO(0), SERVICE_DUE_HEADER, "1h");
		send_header(at, &attributed, TO(0), "a", "1");
		many_send_text(at, &plain, 0, "plain");
		assert_int_equal(outcome(&sent), -EPROTONOSUPPORT);
		assert_int_equal(outcome(&attributed), 0);
		assert_int_equal(outcome(&plain), 0);
		assert_int_equal(plain.append.first_offset, 3);
		assert_int_equal(level(at), LEVEL_OF_ATTRIBUTES);
		several_finish(&several);
		several_init(&several);
	}
}

static void keep(uint32_t reader)
{
	assert_int_equal(MANY(0, KEEP_READER, .log = 0, .reader = reader, .on = true), 0);
}

static void a_time_beyond_the_retention_needs_a_reader_that_keeps(void **state)
{
	several_found(&several, 3);
	const struct service_session session = {(uint64_t)MANY(0, OPEN_SESSION, .session_key = 7), 7};
	assert_int_equal(MANY(0, RETAIN, .retain.time_ns = HOUR_NS), 0);
	assert_int_equal(append(1, TO(0), "1h"), -ERANGE);
	assert_int_equal(append(1, TO(0, .session = &session, .sequence = 1), "2500-01-01"), -ERANGE);
	assert_int_equal(level(0), 1);
	assert_int_equal(append(1, TO(0), "59m"), 0);
	assert_int_equal(append(1, TO(0), "@1"), 0);
	const uint32_t first = (uint32_t)MANY(0, CREATE_READER, .name = "first");
	assert_int_equal(append(1, TO(0), "1d"), -ERANGE);
	keep(first);
	assert_int_equal(append(1, TO(0), "1d"), 0);
	const uint32_t second = (uint32_t)MANY(0, CREATE_READER, .name = "second");
	assert_int_equal(append(1, TO(0), "1d"), 0);
	/* Once the second reader is known to be the queue, the first may be a holder, whose `keep` protects no job. */
	assert_int_equal(MANY(0, DELIVERY, .log = 0, .reader = second, .delivery.in_flight = 4), 0);
	assert_int_equal(append(1, TO(0), "1d"), -ERANGE);
	assert_int_equal(MANY(0, DELIVERY, .log = 0, .reader = first, .delivery.in_flight = 4), 0);
	assert_int_equal(append(1, TO(0), "1d"), 0);
	assert_int_equal(many_log(1, 0).next_offset, 5 * 3);
}

static void workers_and_waiting_jobs_show_which_reader_must_keep(void **state)
{
	jobs_found(3, 1);
	const uint32_t audit = (uint32_t)MANY(0, CREATE_READER, .log = jobs_log, .name = "audit");
	assert_int_equal(MANY(0, KEEP_READER, .log = jobs_log, .reader = audit, .on = true), 0);
	assert_int_equal(MANY(0, RETAIN, .log = jobs_log, .retain.time_ns = HOUR_NS), 0);
	struct service_take *take = jobs_take(1, 0, 1);
	several_pass(&several, 1000);
	assert_int_equal(append(1, TO(jobs_log), "1d"), -ERANGE);
	assert_int_equal(jobs_say(1, take, "retry 10m"), 0);
	jobs_end(1, take, SERVICE_TAKE_FAILED);
	several_pass(&several, 10000);
	assert_int_equal(append(1, TO(jobs_log), "1d"), -ERANGE);
	assert_int_equal(MANY(0, KEEP_READER, .log = jobs_log, .reader = jobs_seen(0).id, .on = true), 0);
	assert_int_equal(MANY(0, KEEP_READER, .log = jobs_log, .reader = audit, .on = false), 0);
	assert_int_equal(append(1, TO(jobs_log), "1d"), 0);
}

static void a_shorter_retention_refuses_new_batches_and_still_answers_repeated_ones(void **state)
{
	several_found(&several, 3);
	const struct service_session session = {(uint64_t)MANY(0, OPEN_SESSION, .session_key = 7), 7};
	struct service_producer producer = {.id = (uint64_t)MANY(0, NEW_PRODUCER, .log = 0)};
	for (size_t at = 0; at < 3; at++) {
		assert_int_equal(append(at, TO(0, .session = &session, .sequence = 1), "1d"), 0);
		assert_int_equal(append(at, TO(0, .producer = &producer), "1d"), 0);
		assert_int_equal(MANY(0, RETAIN, .retain.time_ns = HOUR_NS), 0);
	}
	producer.sequence = 3;
	for (size_t at = 0; at < 2; at++) {
		assert_int_equal(append(at, TO(0, .session = &session, .sequence = 4), "1d"), -ERANGE);
		assert_int_equal(append(at, TO(0, .producer = &producer), "1d"), -ERANGE);
	}
	assert_int_equal(many_log(0, 0).next_offset, 2 * 3);
}

static void a_member_that_has_missed_the_new_level_does_not_refuse_a_repeated_batch(void **state)
{
	struct sent sent;
	several_found(&several, 3);
	const struct service_session session = {(uint64_t)MANY(0, OPEN_SESSION, .session_key = 7), 7};
	assert_int_equal(MANY(0, RETAIN, .retain.time_ns = HOUR_NS), 0);
	several_agree(&several);
	several_isolate(&several, 2, true);
	assert_int_equal(MANY(0, RETAIN, .retain.time_ns = 48 * HOUR_NS), 0);
	send_header(0, &sent, TO(0, .session = &session, .sequence = 1), SERVICE_DUE_HEADER, "1d");
	assert_int_equal(outcome(&sent), 0);
	send_header(2, &sent, TO(0, .session = &session, .sequence = 1), SERVICE_DUE_HEADER, "1d");
	several_isolate(&several, 2, false);
	assert_int_equal(outcome(&sent), 0);
	assert_int_equal(many_log(2, 0).next_offset, 3);
}

static void a_refused_producer_neither_flags_its_log_nor_stops_its_neighbours(void **state)
{
	struct sent sent[3];
	several_found_warm(&several, 3);
	const uint32_t logs[] = {many_create(0, "a"), many_create(0, "b"), many_create(0, "c")};
	const struct service_producer producer = {.id = (uint64_t)MANY(0, NEW_PRODUCER, .log = 0)};
	assert_int_equal(append(0, TO(0), "1d"), 0);
	assert_int_equal(MANY(0, RETAIN, .log = logs[1], .retain.time_ns = HOUR_NS), 0);
	assert_int_equal(MANY(0, RETAIN, .log = logs[2], .retain.time_ns = HOUR_NS), 0);
	for (size_t i = 0; i < 3; i++)
		send_header(1, &sent[i], TO(logs[i], .producer = &producer), SERVICE_DUE_HEADER, i < 2 ? "1d" : "1m");
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(outcome(&sent[i]), i == 1 ? -ERANGE : 0);
		assert_int_equal(many_log(1, logs[i]).has_due, i != 1);
	}
}

static bool has_header(uint32_t log, uint64_t offset)
{
	struct service_read read = {.kind = SERVICE_RECORD, .log = log, .offset = offset};
	assert_int_equal(service_read(many_service(0), &read, NULL, NULL), SERVICE_DONE);
	assert_int_equal(read.status, 0);
	const bool has = service_due_may_be_in(read.record.attributes.data, read.record.attributes.size);
	service_read_end(many_service(0), &read);
	return has;
}

static void dead_letters_and_redriven_records_lose_the_header(void **state)
{
	struct service_redrive redrive = {
		.from = SERVICE_REDRIVE_OWN, .end = SERVICE_REDRIVE_ALL, .with_unlabelled = true};
	jobs_found(1, 0);
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
	assert_int_equal(append(0, TO(jobs_log), "0"), 0);
	assert_int_equal(jobs_ok(0, jobs_take(0, 0, 1)), 0);
	assert_int_equal(jobs_say(0, jobs_take(0, 1, 1), "fail"), 0);
	several_pass(&several, 1000);
	assert_true(has_header(jobs_log, 1) && !has_header(jobs_failed, 0) && !many_log(0, jobs_failed).has_due);
	assert_int_equal(append(0, TO(jobs_failed), "1h"), 0); /* as in the letter of an older version */
	while (redrive.offset < redrive.end)
		assert_int_equal(MANY(0, REDRIVE, .log = jobs_log, .reader = jobs_reader, .redrive = &redrive), 0);
	assert_int_equal(redrive.sent, 4);
	assert_true(has_header(jobs_failed, 2) && !has_header(jobs_log, 5));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(the_first_one_raises_the_level_and_flags_only_its_log),
		several_test(no_table_ever_has_the_record_without_the_flag),
		several_test(the_flag_is_in_the_state_only_at_its_level),
		several_test(a_deposed_leader_loses_the_flag_and_the_next_one_sets_it),
		several_test(a_full_disk_refuses_the_flag_with_the_record),
		several_test(an_older_member_stops_only_due_times),
		several_test(a_time_beyond_the_retention_needs_a_reader_that_keeps),
		several_test(workers_and_waiting_jobs_show_which_reader_must_keep),
		several_test(a_shorter_retention_refuses_new_batches_and_still_answers_repeated_ones),
		several_test(a_member_that_has_missed_the_new_level_does_not_refuse_a_repeated_batch),
		several_test(a_refused_producer_neither_flags_its_log_nor_stops_its_neighbours),
		several_test(dead_letters_and_redriven_records_lose_the_header),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
