/* The headers of dead letters, and sending the letters back. */
#include "service/readers/letters.h"
#include "tests/cluster/queue/jobs.h"

#define TEXT(text) ((struct service_bytes){text, (uint32_t)strlen(text)})
#define ALL(...) ((struct service_redrive){.from = SERVICE_REDRIVE_OWN, .end = SERVICE_REDRIVE_ALL, __VA_ARGS__})
#define RANGE(first, after) ((struct service_redrive){.from = SERVICE_REDRIVE_OWN, .offset = (first), .end = (after)})

static struct service_attributes found;

static void found_queue(size_t members)
{
	jobs_found(members, 0);
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
}

static void count_answer(struct service_append *append, void *arg)
{
	++*(unsigned *)arg;
}

static void append(uint32_t log, struct service_builder *builder)
{
	struct sent sent = {.member = several_member(&several, 0)};
	assert_int_equal(service_append_to(many_service(0), &sent.append,
	                                   &(struct service_target){log, SERVICE_ANYWHERE}, &builder->batch,
	                                   count_answer, &sent.answers),
	                 SERVICE_PENDING);
	assert_int_equal(several_answer(&several, &sent), 0);
	service_builder_finish(builder);
}

/* Appends letters to the dead-letter log, whose values are their offsets there. The pattern repeats, and says whose
 * each is: r for the reader's, o for another reader's, l for another log's, and - for nobody's. */
static void add_letters(const char *pattern, unsigned count)
{
	struct service_builder builder = {0};
	const uint64_t first = many_log(0, jobs_failed).next_offset;
	for (unsigned i = 0; i < count; i++) {
		const char whose = pattern[i % strlen(pattern)];
		struct service_letter letter = {whose == 'l' ? "other" : "jobs", whose == 'o' ? "other" : "resize"};
		struct service_attributes attributes;
		char value[32];
		service_attributes_init(&attributes);
		if (whose != '-')
			service_letter_label(&attributes, &letter);
		snprintf(value, sizeof value, "letter %u;", (unsigned)first + i);
		assert_int_equal(service_builder_add(&builder, value, strlen(value), &attributes), 0);
	}
	append(jobs_failed, &builder);
}

/* Gives the command at a node until the range is done. Returns its status. */
static int run(size_t at, struct service_redrive *redrive)
{
	int64_t rc;
	do
		rc = MANY(at, REDRIVE, .log = jobs_log, .reader = jobs_reader, .redrive = redrive);
	while (rc == 0 && redrive->offset < redrive->end);
	return (int)rc;
}

static uint64_t sent_by(size_t at, struct service_redrive redrive)
{
	assert_int_equal(run(at, &redrive), 0);
	return redrive.sent;
}

/* Asserts that the log of jobs has the letters first, first + step and so on, and nothing else. */
static void expect_jobs(size_t at, unsigned first, unsigned step, unsigned count)
{
	assert_int_equal(many_log(at, jobs_log).next_offset, count);
	for (unsigned i = 0; i < count; i++) {
		char value[32];
		snprintf(value, sizeof value, "letter %u;", first + i * step);
		many_expect_text(at, jobs_log, i, value);
	}
}

static struct service_reader tracker(size_t at)
{
	struct service_reader reader = {0};
	service_reader_find(many_service(at), jobs_failed, SERVICE_REDRIVE_READER, &reader);
	return reader;
}

static uint64_t waiting(size_t at)
{
	const struct service_log log = many_log(at, jobs_failed);
	const struct service_reader reader = tracker(at);
	return service_reader_lag(&log, &reader);
}

/* Decodes a record's attributes into `found`, until the next call. */
static void read_attributes(uint32_t log, uint64_t offset)
{
	static unsigned char encoded[SERVICE_ATTRIBUTES_SIZE_MAX];
	struct service_read read = {.kind = SERVICE_RECORD, .log = log, .offset = offset};
	assert_int_equal(service_read(many_service(0), &read, NULL, NULL), SERVICE_DONE);
	assert_int_equal(read.status, 0);
	const struct service_bytes given = read.record.attributes;
	if (given.size > 0)
		memcpy(encoded, given.data, given.size);
	service_read_end(many_service(0), &read);
	assert_int_equal(service_attributes_decode(&found, (struct service_bytes){encoded, given.size}), 0);
}

static void expect_header(uint32_t i, const char *name, const char *value)
{
	assert_in_range(i, 0, found.header_count - 1);
	assert_int_equal(found.headers[i].name.size, strlen(name));
	assert_memory_equal(found.headers[i].name.data, name, strlen(name));
	assert_int_equal(found.headers[i].value.size, strlen(value));
	assert_memory_equal(found.headers[i].value.data, value, strlen(value));
}

/* Appends a job, and lets it fail for good. */
static void kill_job(const void *value, size_t size, const struct service_attributes *attributes)
{
	struct service_builder builder = {0};
	const uint64_t offset = many_log(0, jobs_log).next_offset;
	assert_int_equal(service_builder_add(&builder, value, size, attributes), 0);
	append(jobs_log, &builder);
	struct service_take *take = jobs_take(0, offset, 1);
	assert_int_equal(
		service_take_say(many_service(0), take, &(struct service_word){SERVICE_WORD_FAIL, 0, "no shop"}), 0);
	assert_int_equal(jobs_outcome(take), 0);
	several_agree(&several);
}

/* ---- Headers ---- */

static void a_letter_gains_its_origin_and_its_copy_loses_it(void **state)
{
	struct service_attributes attributes = {.newline = true, .time_ns = 7, .key = TEXT("key")};
	found_queue(3);
	service_attributes_add(&attributes, TEXT("clog.reason"), TEXT("an earlier one"));
	service_attributes_add(&attributes, TEXT("clog.logs"), TEXT("stays"));
	kill_job("first", 5, NULL);
	kill_job("job", 3, &attributes);
	read_attributes(jobs_failed, 1);
	assert_int_equal(found.header_count, 6);
	expect_header(0, "clog.logs", "stays");
	expect_header(1, "clog.log", "jobs");
	expect_header(2, "clog.reader", "resize");
	expect_header(3, "clog.offset", "1");
	expect_header(4, "clog.attempts", "1");
	expect_header(5, "clog.reason", "no shop");
	assert_int_equal(sent_by(1, ALL()), 2);
	read_attributes(jobs_log, 2);
	assert_int_equal(service_attributes_size(&found), 0);
	read_attributes(jobs_log, 3);
	assert_true(found.newline && found.time_ns == 7 && found.key.size == 3 && found.header_count == 1);
	expect_header(0, "clog.logs", "stays");
	many_expect_text(1, jobs_log, 3, "job");
	jobs_take(2, 2, 1);
	several_agree(&several);
	several_expect_equal(&several);
}

static void a_letter_gets_as_many_headers_as_fit(void **state)
{
	static const char bytes[SERVICE_RECORD_SIZE_MAX];
	struct service_attributes attributes = {0};
	found_queue(1);
	while (attributes.header_count < SERVICE_HEADERS_MAX - 2)
		service_attributes_add(&attributes, TEXT("h"), TEXT(""));
	kill_job("", 0, &attributes);
	read_attributes(jobs_failed, 0);
	expect_header(SERVICE_HEADERS_MAX - 1, "clog.reader", "resize");
	attributes = (struct service_attributes){.key = {bytes, SERVICE_ATTRIBUTES_SIZE_MAX - 4}};
	assert_int_equal(service_attributes_size(&attributes), SERVICE_ATTRIBUTES_SIZE_MAX);
	kill_job(bytes, sizeof bytes, &attributes);
	read_attributes(jobs_failed, 1);
	assert_true(found.header_count == 0 && found.key.size == attributes.key.size);
	attributes.key.size -= (uint32_t)strlen("..clog.logjobs");
	kill_job("", 0, &attributes);
	read_attributes(jobs_failed, 2);
	assert_int_equal(found.header_count, 1);
	struct service_redrive redrive = ALL();
	assert_int_equal(run(0, &redrive), 0);
	assert_true(redrive.sent == 1 && redrive.unlabelled == 2);
	assert_int_equal(sent_by(0, ALL(.with_unlabelled = true)), 2);
	assert_int_equal(many_log(0, jobs_log).stream_end, 2 * sizeof bytes);
}

/* ---- Which letters go back ---- */

static void only_the_readers_own_letters_go_back(void **state)
{
	struct service_redrive redrive = ALL();
	found_queue(1);
	add_letters("ol-", 3);
	assert_int_equal(sent_by(0, ALL()), 0);
	assert_int_equal(tracker(0).id, 0);
	add_letters("rol-", 8);
	assert_int_equal(run(0, &redrive), 0);
	assert_true(redrive.sent == 2 && redrive.foreign == 6 && redrive.unlabelled == 3 && redrive.damaged == 0);
	expect_jobs(0, 3, 4, 2);
	assert_int_equal(waiting(0), 9);
	assert_int_equal(sent_by(0, ALL(.with_unlabelled = true)), 3);
	assert_int_equal(waiting(0), 6);
}

static void a_range_sends_its_letters_once(void **state)
{
	found_queue(1);
	add_letters("r", 10);
	assert_int_equal(sent_by(0, RANGE(4, 6)), 2);
	assert_int_equal(sent_by(0, RANGE(5, 7)), 1);
	assert_int_equal(sent_by(0, RANGE(10, 20)), 0);
	expect_jobs(0, 4, 1, 3);
	assert_int_equal(sent_by(0, ALL()), 7);
	assert_int_equal(sent_by(0, ALL()), 0);
	assert_true(waiting(0) == 0 && tracker(0).offset == 10);
}

static void a_run_ends_where_the_log_ended_when_it_began(void **state)
{
	struct service_redrive redrive = RANGE(0, 1000000);
	found_queue(1);
	add_letters("r", REDRIVE_SENT_MAX + 1);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(MANY(0, REDRIVE, .log = jobs_log, .reader = jobs_reader, .redrive = &redrive), 0);
		assert_int_equal(redrive.sent, i * REDRIVE_SENT_MAX);
		add_letters("r", 1);
	}
	assert_int_equal(run(0, &redrive), 0);
	expect_jobs(0, 0, 1, REDRIVE_SENT_MAX + 1);
}

static void a_command_looks_at_a_bounded_number_of_records(void **state)
{
	struct service_redrive redrive = RANGE(0, REDRIVE_PASSED_MAX + 1);
	found_queue(1);
	add_letters("-", REDRIVE_PASSED_MAX + 1);
	assert_int_equal(MANY(0, REDRIVE, .log = jobs_log, .reader = jobs_reader, .redrive = &redrive), 0);
	assert_true(redrive.offset == REDRIVE_PASSED_MAX && redrive.unlabelled == REDRIVE_PASSED_MAX);
}

static void letters_that_are_skipped_passed_or_trimmed_stay(void **state)
{
	found_queue(1);
	add_letters("r", 8);
	assert_int_equal(MANY(0, TRIM, .log = jobs_failed, .offset = 1), 0);
	assert_int_equal(sent_by(0, RANGE(0, 2)), 1);
	assert_int_equal(MANY(0, TRIM, .log = jobs_failed, .offset = 3), 0);
	assert_int_equal(sent_by(0, RANGE(0, 4)), 1);
	assert_true(tracker(0).offset == 4 && tracker(0).handled == 0);
	assert_int_equal(MANY(0, MOVE_READER, .log = jobs_failed, .reader = tracker(0).id, .offset = 5), 0);
	assert_int_equal(MANY(0, SKIP, .log = jobs_failed, .reader = tracker(0).id, .offset = 6), 0);
	assert_int_equal(sent_by(0, ALL()), 2);
	expect_jobs(0, 1, 2, 4);
}

static void a_reader_without_the_setting_has_to_name_the_log(void **state)
{
	struct service_redrive redrive = ALL();
	jobs_found(1, 0);
	add_letters("-", 2);
	assert_int_equal(run(0, &redrive), -ENOENT);
	redrive.from = jobs_log;
	assert_int_equal(run(0, &redrive), -EINVAL);
	redrive.from = 99;
	assert_int_equal(run(0, &redrive), -ENOENT);
	assert_int_equal(catalog_level(&several_cluster(&several, 0)->logs.served), 2);
	assert_int_equal(sent_by(0, (struct service_redrive){jobs_failed, true, 0, SERVICE_REDRIVE_ALL}), 2);
	assert_int_equal(catalog_level(&several_cluster(&several, 0)->logs.served), SERVICE_QUEUE_LEVEL);
}

/* ---- Trouble ---- */

/* Gives one command of a run, and does not wait. */
static void tell(size_t at, struct told *told, struct service_redrive *redrive)
{
	*told = (struct told){
		.command = {.kind = SERVICE_REDRIVE, .log = jobs_log, .reader = jobs_reader, .redrive = redrive}};
	several_tell(&several, at, told);
}

static void runs_at_once_on_a_cold_disk_share_the_letters(void **state)
{
	struct service_redrive runs[] = {RANGE(0, 20), RANGE(10, 30), RANGE(0, 30)};
	struct told told[3];
	found_queue(3);
	add_letters("r", 30);
	several_agree(&several);
	memory_disk_set_resident(several_member(&several, 0)->memory, 0, 0);
	for (size_t at = 0; at < 3; at++)
		tell(at, &told[at], &runs[at]);
	several_settle(&several);
	for (size_t at = 0; at < 3; at++) {
		assert_true(told[at].answers == 1 && told[at].command.status == 0);
		assert_int_equal(run(at, &runs[at]), 0);
	}
	assert_int_equal(runs[0].sent + runs[1].sent + runs[2].sent, 30);
	assert_true(many_log(2, jobs_log).next_offset == 30 && waiting(2) == 0);
}

static void a_leader_that_dies_at_any_step_sends_no_letter_twice(void **state)
{
	bool answered = false;
	for (unsigned steps = 0; !answered; steps += 3) {
		struct service_redrive redrive = RANGE(0, 5);
		struct told told;
		found_queue(3);
		add_letters("r", 5);
		several_agree(&several);
		tell(1, &told, &redrive);
		for (unsigned i = 0; i < steps; i++)
			several_step(&several);
		answered = told.answers > 0;
		several_kill(&several, 0);
		several_pass(&several, SEVERAL_LONG_MS);
		assert_true(told.answers == 1 && told.command.status == 0);
		assert_int_equal(run(1, &redrive), 0);
		expect_jobs(1, 0, 1, 5);
		several_finish(&several);
		several_init(&several);
	}
}

static void a_damaged_letter_is_counted_and_the_others_go_back(void **state)
{
	struct service_redrive redrive = ALL();
	found_queue(1);
	for (unsigned i = 0; i < 3; i++)
		add_letters("r", 1);
	many_rot(0, ".store", "letter 1;", 2);
	memory_disk_set_resident(several_member(&several, 0)->memory, 0, 0);
	assert_int_equal(run(0, &redrive), 0);
	assert_true(redrive.sent == 2 && redrive.damaged == 1 && waiting(0) == 1);
	expect_jobs(0, 0, 2, 2);
}

static void a_full_disk_refuses_and_loses_nothing(void **state)
{
	struct service_redrive redrive = ALL();
	found_queue(1);
	add_letters("r", 2000);
	struct memory_disk *disk = several_member(&several, 0)->memory;
	memory_disk_set_capacity(disk, memory_disk_used(disk));
	assert_int_equal(run(0, &redrive), -ENOSPC);
	assert_int_equal(waiting(0) + redrive.sent, 2000);
	memory_disk_set_capacity(disk, UINT64_MAX);
	several_pass(&several, 5000);
	assert_int_equal(run(0, &redrive), 0);
	expect_jobs(0, 0, 1, 2000);
}

static void out_of_marks_it_stops_until_the_earlier_letters_are_handled(void **state)
{
	const unsigned count = SERVICE_MARKS_MAX + 10;
	struct service_redrive redrive = ALL();
	found_queue(1);
	add_letters("or", 2 * count);
	assert_int_equal(run(0, &redrive), -EOVERFLOW);
	assert_int_equal(redrive.sent, SERVICE_MARKS_MAX - 1);
	assert_int_equal(MANY(0, MOVE_READER, .log = jobs_failed, .reader = tracker(0).id, .offset = 100), 0);
	assert_int_equal(run(0, &redrive), 0);
	assert_true(redrive.sent == count && many_log(0, jobs_log).next_offset == count);
}

static void it_leaves_the_other_marks_to_workers(void **state)
{
	struct service_redrive redrive = ALL();
	found_queue(1);
	add_letters("rror", 4);
	struct readers *readers = &several_cluster(&several, 0)->machine.logs.readers;
	readers->shared_marks += REDRIVE_MARKS_MAX;
	assert_int_equal(run(0, &redrive), -EOVERFLOW);
	assert_int_equal(redrive.sent, 2);
	readers->shared_marks--;
	assert_int_equal(run(0, &redrive), 0);
}

static void a_worker_that_has_a_letter_keeps_it_from_going_back(void **state)
{
	struct service_redrive redrive = ALL();
	found_queue(1);
	add_letters("r", 3);
	assert_int_equal(sent_by(0, RANGE(0, 1)), 1);
	struct service_take *take = jobs_start(0, (struct service_take){.reader = tracker(0).id});
	jobs_expect(take, 1, 1);
	assert_int_equal(run(0, &redrive), -EBUSY);
	assert_int_equal(jobs_ok(0, take), 0);
	assert_int_equal(run(0, &redrive), 0);
	expect_jobs(0, 0, 2, 2);
}

static void a_letter_that_has_gone_back_is_no_waiting_job(void **state)
{
	static struct service_failing rows[SERVICE_FAILING_MAX];
	found_queue(1);
	add_letters("r", 4);
	assert_int_equal(sent_by(0, RANGE(0, 1)), 1);
	const uint32_t id = tracker(0).id;
	for (uint64_t offset = 1; offset <= 2; offset++) {
		struct service_take *take = jobs_start(0, (struct service_take){.reader = id});
		jobs_expect(take, offset, 1);
		assert_int_equal(jobs_say(0, take, "release 1h"), 0);
	}
	assert_int_equal(sent_by(0, RANGE(2, 3)), 1);
	assert_int_equal(MANY(0, FIND_WAITING, .log = jobs_failed, .reader = id, .failing = rows), 1);
	assert_int_equal(rows[0].offset, 1);
	assert_int_equal(tracker(0).waiting, 1);
}

static void a_redrive_keeps_the_waiting_jobs_of_an_overtaken_tracker(void **state)
{
	static struct service_failing rows[SERVICE_FAILING_MAX];
	found_queue(1);
	const uint32_t own_log = jobs_log;
	add_letters("r", 2);
	jobs_log = jobs_failed;
	jobs_append_due(0, "1h", 1);
	jobs_log = own_log;
	const uint32_t tracker = (uint32_t)MANY(0, CREATE_READER, .log = jobs_failed, .name = SERVICE_REDRIVE_READER);
	assert_int_equal(MANY(0, WAKE, .log = jobs_failed, .reader = tracker, .offset = 2), 1);
	assert_int_equal(MANY(0, TRIM, .log = jobs_failed, .offset = 1), 0);
	assert_int_equal(sent_by(0, RANGE(1, 2)), 1);
	assert_int_equal(MANY(0, FIND_WAITING, .log = jobs_failed, .reader = tracker, .failing = rows), 1);
	assert_int_equal(rows[0].pause_ns, 0); /* it is still woken */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_letter_gains_its_origin_and_its_copy_loses_it),
		several_test(a_letter_gets_as_many_headers_as_fit),
		several_test(only_the_readers_own_letters_go_back),
		several_test(a_range_sends_its_letters_once),
		several_test(a_run_ends_where_the_log_ended_when_it_began),
		several_test(a_command_looks_at_a_bounded_number_of_records),
		several_test(letters_that_are_skipped_passed_or_trimmed_stay),
		several_test(a_reader_without_the_setting_has_to_name_the_log),
		several_test(runs_at_once_on_a_cold_disk_share_the_letters),
		several_test(a_leader_that_dies_at_any_step_sends_no_letter_twice),
		several_test(a_damaged_letter_is_counted_and_the_others_go_back),
		several_test(a_full_disk_refuses_and_loses_nothing),
		several_test(out_of_marks_it_stops_until_the_earlier_letters_are_handled),
		several_test(it_leaves_the_other_marks_to_workers),
		several_test(a_worker_that_has_a_letter_keeps_it_from_going_back),
		several_test(a_letter_that_has_gone_back_is_no_waiting_job),
		several_test(a_redrive_keeps_the_waiting_jobs_of_an_overtaken_tracker),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
