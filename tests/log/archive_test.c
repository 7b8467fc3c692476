/* Packs, and which of them count. */
#include "tests/disk/faulty.h"
#include "tests/log/fixture/damage.h"
#include "tests/log/fixture/many.h"
#include "tests/log/fixture/outcomes.h"

#define BASE 1000u /* an entry far past the log */

/* Log 0 has more than 40 records, all in the first segment. */
static struct many *create(void)
{
	struct many *many = many_create(1, "ppppppppaaaaaafsc");
	assert_true(many->logs[0].next > 40);
	return many;
}

static void archive(struct many *many, uint64_t offset, uint64_t next_offset, uint64_t base)
{
	assert_int_equal(many_archive(many, &(struct log_span){0, offset, next_offset}, 1, base), 0);
}

/* After the chores. */
static struct log_archive_stat stat_of(struct many *many)
{
	struct log_archive_stat stat;
	many_play(many, "c");
	log_archive_stat(many->log, &stat);
	return stat;
}

/* The first stretch that the archive lacks of log 0's first 40 records; 0 to 0: none. */
static void expect_lack(struct many *many, uint64_t offset, uint64_t next_offset)
{
	struct log_span span = {0, 0, 40};
	assert_int_equal(log_archive_lacks(many->log, &span), next_offset > 0);
	assert_true(next_offset == 0 || (span.offset == offset && span.next_offset == next_offset));
}

static void a_pack_goes_when_newer_ones_cover_it(void **state)
{
	struct many *many = create();
	archive(many, 10, 30, 0);
	expect_lack(many, 0, 10);
	archive(many, 15, 20, 0);
	archive(many, 0, 16, 0);
	expect_lack(many, 30, 40);
	assert_int_equal(stat_of(many).packs, 3);
	assert_int_equal(many_check(many), 0);
	archive(many, 20, 40, 0);
	many_play(many, "o");
	assert_int_equal(stat_of(many).packs, 3);
	assert_null(memory_disk_bytes(many->memory, MANY_PACK, &(size_t){0}));
	expect_lack(many, 0, 0);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

static void a_trimmed_pack_stays_until_its_read_has_ended(void **state)
{
	struct many *many = create();
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true, .offset = 5};
	many_play(many, "rc");
	many_trim(many, 0, 5);
	assert_int_equal(many_check_read(many, 0, 4, LOG_READ_RECORD), -ENOENT);
	assert_int_equal(log_read_begin(many->log, &read), 0);
	for (uint32_t id = 0; id < MANY_LOGS; id++)
		log_archive_trim(many->log, id, UINT64_MAX, 0);
	assert_int_equal(stat_of(many).packs, 1);
	assert_int_equal(stat_of(many).alive_bytes, 0);
	log_read_run(&read, true);
	assert_int_equal(log_read_end(many->log, &read), 0);
	assert_int_equal(stat_of(many).packs, 0);
	log_read_finish(&read);
	many_destroy(many);
}

static void a_pack_is_merged_once_it_is_mostly_dead(void **state)
{
	struct many *many = create();
	archive(many, 0, 40, 0);
	const uint64_t bytes = stat_of(many).bytes;
	many_trim(many, 0, 5);
	many_play(many, "m");
	assert_int_equal(stat_of(many).bytes, bytes);
	many_trim(many, 0, 36);
	many_play(many, "m");
	assert_in_range(stat_of(many).bytes, 1, bytes / 2);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

static void small_packs_are_merged_once_there_are_32(void **state)
{
	struct many *many = create();
	struct log_span *spans;
	for (uint32_t offset = 0; offset < 32; offset++) {
		assert_int_equal(log_archive_sparse(many->log, 1u << 20, &spans), 0);
		archive(many, offset, offset + 1, 0);
	}
	assert_int_equal(log_archive_sparse(many->log, 1u << 20, &spans), 16);
	assert_int_equal(many_archive(many, spans, 16, 0), 0);
	free(spans);
	assert_int_equal(stat_of(many).packs, 17);
	expect_lack(many, 32, 40);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

static void a_damaged_block_is_replaced_from_the_segment(void **state)
{
	struct many *many = create();
	archive(many, 0, 40, 0);
	damage_flip(many->memory, MANY_PACK, 200);
	assert_int_equal(many_check_read(many, 0, 0, LOG_READ_RECORD), -EBADMSG);
	expect_lack(many, 0, 40);
	many_play(many, "rco");
	assert_int_equal(stat_of(many).packs, 1);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

static void errors_of_the_disk_leave_no_trace(void **state)
{
	struct many *many = create();
	struct faulty_disk *faulty = faulty_disk_create(many->disk);
	many->disk = faulty_disk_door(faulty);
	many_play(many, "o");
	faulty_disk_fail(faulty, FAULTY_SYNC_FOLDER, 1, -EIO, FAULTY_ONCE);
	assert_int_equal(many_step(many, 'r'), -EIO);
	assert_null(memory_disk_bytes(many->memory, MANY_PACK, &(size_t){0}));
	many_play(many, "rc");
	faulty_disk_fail(faulty, FAULTY_READ, 1, -EIO, FAULTY_ONCE);
	assert_int_equal(many_check_read(many, 0, 0, LOG_READ_RECORD), -EIO);
	expect_lack(many, 0, 40);
	assert_int_equal(many_check(many), 0);
	expect_lack(many, 0, 0);
	/* The last read of a start is that of the pack's first directory. */
	faulty_disk_fail(faulty, FAULTY_READ, 0, 0, FAULTY_ONCE);
	many_play(many, "o");
	faulty_disk_fail(faulty, FAULTY_READ, faulty_disk_count(faulty), -EIO, FAULTY_ONCE);
	many_play(many, "o");
	assert_true(faulty_disk_fired(faulty));
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
	faulty_disk_destroy(faulty);
}

static void a_newer_pack_is_refused_and_an_unreadable_one_left_alone(void **state)
{
	struct many *many = create();
	archive(many, 0, 40, 0);
	damage_reseal(many->memory, MANY_PACK, 0, 40, 8, 3);
	assert_int_equal(many_step(many, 'o'), -EPROTONOSUPPORT);
	memory_disk_put(many->memory, MANY_PACK, "junk", 4);
	many_play(many, "orco");
	assert_int_equal(stat_of(many).unreadable, 1);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

static void a_provisional_pack_takes_no_other_records_with_it(void **state)
{
	for (unsigned restart = 0; restart < 2; restart++) {
		struct many *many = create();
		archive(many, 0, 10, 0);
		archive(many, 20, 30, 0);
		archive(many, 0, 40, BASE);
		assert_int_equal(log_archive_provisional(many->log), BASE);
		assert_int_equal(stat_of(many).packs, 3);
		expect_lack(many, 0, 0);
		assert_int_equal(many_check(many), 0);
		if (restart)
			many_play(many, "o");
		else
			log_archive_abandon(many->log);
		assert_int_equal(log_archive_provisional(many->log), 0);
		assert_int_equal(stat_of(many).packs, 2);
		expect_lack(many, 10, 20);
		many_destroy(many);
	}
}

static void an_unreadable_pack_outlives_a_provisional_copy(void **state)
{
	const struct log_install install = {.base = {BASE, 2, 5000, 90000}, .state = "s", .state_size = 1};
	for (unsigned installs = 0; installs < 2; installs++) {
		struct many *many = create();
		struct log_job *job;
		archive(many, 0, 1, 0);
		memory_disk_fail_reads(many->memory, ".pack");
		many_check_read(many, 0, 0, LOG_READ_RECORD);
		expect_lack(many, 0, 40);
		archive(many, 0, 40, BASE);
		assert_int_equal(stat_of(many).packs, 2);
		memory_disk_fail_reads(many->memory, NULL);
		if (installs) {
			assert_int_equal(log_install_begin(many->log, &install, &job, NULL), 0);
			assert_int_equal(many_run(many, job), 0);
		} else {
			many_play(many, "o");
			expect_lack(many, 1, 40);
		}
		assert_int_equal(stat_of(many).packs, 1);
		many_destroy(many);
	}
}

static void a_provisional_pack_is_not_merged(void **state)
{
	struct many *many = create();
	archive(many, 0, 40, BASE);
	many_trim(many, 0, 38);
	many_play(many, "mco");
	assert_int_equal(stat_of(many).packs, 0);
	many_destroy(many);
}

static int judge_install(struct memory_disk *disk, void *arg, struct clog_error *err)
{
	struct many *many = many_copy(arg, disk);
	many_play(many, "o");
	assert_int_equal(stat_of(many).packs, log_durable(many->log) == BASE);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
	return 0;
}

static void a_provisional_pack_survives_a_crash_only_with_its_base(void **state)
{
	const struct log_install install = {.base = {BASE, 2, 5000, 90000}, .state = "s", .state_size = 1};
	struct many *many = create();
	struct outcomes outcomes = {.judge = judge_install, .arg = many, .sectors_max = 2};
	struct log_span spans[MANY_LOGS];
	struct log_job *job, *other;
	dice_init(&outcomes.dice, 1);
	memory_disk_watch(many->memory, outcomes_watch, &outcomes);
	for (uint32_t id = 0; id < MANY_LOGS; id++)
		spans[id] = (struct log_span){id, 0, many->logs[id].next};
	assert_int_equal(many_archive(many, spans, MANY_LOGS, BASE), 0);
	assert_int_equal(log_install_begin(many->log, &install, &job, NULL), 0);
	assert_int_equal(log_archive_begin(many->log, NULL, 0, 0, &other), -EBUSY);
	assert_int_equal(many_run(many, job), 0);
	log_archive_abandon(many->log);
	assert_int_equal(many_check(many), 0);
	outcomes_look(&outcomes, many->memory, "the end");
	outcomes_finish(&outcomes);
	many_destroy(many);
}

/* Archives a pack and destroys it. Returns the job's error. */
static int hand_in(struct many *many, struct log_pack *pack)
{
	struct log_job *job;
	void *data = malloc(log_pack_size(pack));
	log_pack_encode(pack, data);
	assert_int_equal(log_archive_begin(many->log, data, log_pack_size(pack), 0, &job), 0);
	log_pack_destroy(pack);
	return many_run(many, job);
}

static void a_pack_with_damaged_attributes_is_refused(void **state)
{
	struct many *many = create();
	struct log_pack *pack;
	assert_int_equal(log_pack_create(&pack), 0);
	assert_int_equal(log_pack_add(pack, 0, 0, &(struct log_record){0}, "", (struct log_bytes){"some", 4}), 0);
	const size_t size = log_pack_size(pack);
	char *data = malloc(size);
	struct log_job *job;
	log_pack_encode(pack, data);
	log_pack_destroy(pack);
	*(char *)memmem(data, size, "some", 4) ^= 1;
	assert_int_equal(log_archive_begin(many->log, data, size, 0, &job), 0);
	assert_int_equal(many_run(many, job), -EBADMSG);
	many_play(many, "as");
	assert_int_equal(stat_of(many).packs, 0);
	many_destroy(many);
}

static void a_pack_and_its_records_are_bounded(void **state)
{
	static unsigned char bytes[LOG_RECORD_SIZE_MAX + 1];
	const struct log_bytes none = {0}, too_long = {bytes, LOG_ATTRIBUTES_SIZE_MAX + 1};
	struct many *many = many_create(1, "");
	struct log_record record = {.size = sizeof bytes};
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true, .offset = 15};
	struct log_pack *pack;
	dice_fill(&many->dice, bytes, sizeof bytes);
	assert_int_equal(log_pack_create(&pack), 0);
	assert_int_equal(log_pack_add(pack, 0, 0, &record, bytes, none), -EMSGSIZE);
	record.size--;
	assert_int_equal(log_pack_add(pack, 0, 0, &record, bytes, too_long), -EMSGSIZE);
	for (; record.offset < LOG_PACK_SIZE_MAX / LOG_RECORD_SIZE_MAX; record.offset++)
		assert_int_equal(log_pack_add(pack, 0, record.offset * record.size, &record, bytes, none), 0);
	assert_int_equal(log_pack_add(pack, 1, 0, &record, bytes, none), -ENOBUFS);
	assert_int_equal(hand_in(many, pack), 0);
	assert_int_equal(many_read(many->log, &read), 0);
	assert_int_equal(read.data_size, record.size);
	assert_memory_equal(read.data, bytes, record.size);
	log_read_finish(&read);
	many_destroy(many);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_pack_goes_when_newer_ones_cover_it),
		cmocka_unit_test(a_trimmed_pack_stays_until_its_read_has_ended),
		cmocka_unit_test(a_pack_is_merged_once_it_is_mostly_dead),
		cmocka_unit_test(small_packs_are_merged_once_there_are_32),
		cmocka_unit_test(a_damaged_block_is_replaced_from_the_segment),
		cmocka_unit_test(errors_of_the_disk_leave_no_trace),
		cmocka_unit_test(a_newer_pack_is_refused_and_an_unreadable_one_left_alone),
		cmocka_unit_test(a_provisional_pack_takes_no_other_records_with_it),
		cmocka_unit_test(an_unreadable_pack_outlives_a_provisional_copy),
		cmocka_unit_test(a_provisional_pack_is_not_merged),
		cmocka_unit_test(a_provisional_pack_survives_a_crash_only_with_its_base),
		cmocka_unit_test(a_pack_with_damaged_attributes_is_refused),
		cmocka_unit_test(a_pack_and_its_records_are_bounded),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
