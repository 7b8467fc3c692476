/* Packs whose directories are evicted: they free their space, and find their damage, as loaded ones do. */
#include "log/scrub.h"
#include "log/state.h"
#include "tests/log/fixture/damage.h"
#include "tests/log/fixture/many.h"

#define BASE 1000U /* an entry far past the log */

static void archive(struct many *many, uint64_t offset, uint64_t next_offset, uint64_t base)
{
	assert_int_equal(many_archive(many, &(struct log_span){0, offset, next_offset}, 1, base), 0);
}

/* Log 0's first 40 records are in evicted packs of five each, in the order of the digits. */
static struct many *create(const char *order, uint64_t base)
{
	struct many *many = many_create(1, "ppppppppaaaaaafsc");
	many->pool_size = 1;
	many_play(many, "o");
	for (; *order != '\0'; order++)
		archive(many, 5ULL * (uint64_t)(*order - '0'), 5ULL * (uint64_t)(*order - '0' + 1), base);
	assert_int_equal(many->log->archive.loaded_size, 0);
	assert_in_range(many->log->archive.logs[0].count, 1, 2);
	return many;
}

/* After the chores. */
static uint32_t packs_of(struct many *many)
{
	struct log_archive_stat stat;
	many_play(many, "c");
	log_archive_stat(many->log, &stat);
	return stat.packs;
}

static void expect_lack(struct many *many, uint64_t offset, uint64_t next_offset)
{
	struct log_span span = {0, 0, 40};
	assert_int_equal(log_archive_lacks(many->log, &span), next_offset > 0);
	assert_true(next_offset == 0 || (span.offset == offset && span.next_offset == next_offset));
}

static enum log_scrub_finding scrub_first(struct many *many)
{
	struct log_scrub scrub = {.place = {LOG_SCRUB_PACKS, 1}, .repairs = true};
	struct log_job *job = NULL;
	assert_int_equal(log_scrub_begin(many->log, &scrub, &job), 0);
	assert_int_equal(many_run(many, job), 0);
	return scrub.finding;
}

static void records_are_found_in_packs_of_any_order(void **state)
{
	struct many *many = create("52706143", 0);
	for (uint32_t offset = 2; offset < 40; offset += 6) {
		many_trim(many, 0, offset);
		assert_int_equal(packs_of(many), 8 - offset / 5);
		assert_int_equal(many_check(many), 0);
	}
	many_trim(many, 0, 40);
	assert_int_equal(packs_of(many), 0);
	many_destroy(many);
}

static void a_trim_frees_exactly_the_packs_below_it(void **state)
{
	struct many *many = create("01234567", 0);
	for (uint32_t offset = 3; offset < 40; offset += 11) {
		many_trim(many, 0, offset);
		assert_int_equal(packs_of(many), 8 - offset / 5);
		assert_int_equal(many_check(many), 0);
	}
	many_destroy(many);
}

static void a_newer_pack_frees_those_that_it_covers_also_after_a_start(void **state)
{
	for (unsigned restarts = 0; restarts < 2; restarts++) {
		struct many *many = create("01234567", 0);
		archive(many, 8, 20, 0);
		many_play(many, restarts ? "o" : "");
		assert_int_equal(packs_of(many), 7);
		assert_int_equal(many_check(many), 0);
		assert_int_equal(packs_of(many), 7);
		many_destroy(many);
	}
}

static void a_replaced_damaged_copy_is_never_read_again(void **state)
{
	struct many *many = create("01234567", 0);
	damage_flip(many->memory, MANY_PACK, 90);
	assert_int_equal(scrub_first(many), LOG_SCRUB_DAMAGED);
	expect_lack(many, 0, 5);
	archive(many, 0, 5, 0);
	many_play(many, "o");
	assert_int_equal(many_check(many), 0);
	assert_int_equal(packs_of(many), 8);
	many_destroy(many);
}

static void a_lost_pack_lacks_exactly_its_records_until_they_are_replaced(void **state)
{
	struct many *many = create("31204567", 0);
	struct log_scrub_place place;
	assert_int_equal(many->disk->remove(many->disk, MANY_PACK), 0);
	assert_int_equal(many_check_read(many, 0, 16, LOG_READ_RECORD), -EBADMSG);
	assert_int_equal(many->log->scrubbed.suspect_pack, 1);
	assert_true(log_scrub_urgent(many->log, &place));
	assert_int_equal(scrub_first(many), LOG_SCRUB_DAMAGED);
	assert_int_equal(packs_of(many), 8);
	expect_lack(many, 15, 20);
	archive(many, 15, 20, 0);
	assert_int_equal(scrub_first(many), LOG_SCRUB_WHOLE);
	assert_int_equal(packs_of(many), 8);
	expect_lack(many, 0, 0);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

static void an_unreadable_pack_comes_back(void **state)
{
	struct many *many = create("01234567", 0);
	memory_disk_fail_reads(many->memory, "01.pack");
	assert_int_equal(scrub_first(many), LOG_SCRUB_DAMAGED);
	assert_int_equal(packs_of(many), 8);
	assert_true(log_scrub_unreadable(many->log, &(struct log_scrub_place){0}));
	memory_disk_fail_reads(many->memory, NULL);
	assert_int_equal(scrub_first(many), LOG_SCRUB_WHOLE);
	expect_lack(many, 0, 0);
	many_destroy(many);
}

static void a_read_whose_pack_is_deleted_meanwhile_is_told_to_try_again(void **state)
{
	struct many *many = create("01234567", 0);
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true, .offset = 7};
	assert_int_equal(log_read_begin(many->log, &read), 0);
	log_read_run(&read, false);
	assert_int_equal(read.status, -EAGAIN);
	archive(many, 0, 10, 0);
	assert_int_equal(packs_of(many), 7);
	log_read_run(&read, true);
	assert_int_equal(log_read_end(many->log, &read), -ESTALE);
	assert_int_equal(many_read(many->log, &read), 0);
	log_read_finish(&read);
	many_destroy(many);
}

static void provisional_packs_are_evicted_and_abandoned(void **state)
{
	struct many *many = create("0123", BASE);
	archive(many, 20, 40, 0);
	assert_int_equal(many_check(many), 0);
	log_archive_abandon(many->log);
	assert_int_equal(packs_of(many), 1);
	expect_lack(many, 0, 20);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

static void a_merge_waits_for_its_packs_to_be_loaded(void **state)
{
	struct many *many = create("0", 0);
	struct log_span *spans = NULL;
	for (uint32_t offset = 5; offset < 40; offset++)
		archive(many, offset, offset + 1, 0);
	assert_int_equal(log_archive_sparse(many->log, 1U << 20, &spans), 0);
	assert_int_equal(packs_of(many), 36);
	assert_int_equal(log_archive_sparse(many->log, 1U << 20, &spans), 16);
	assert_int_equal(many_archive(many, spans, 16, 0), 0);
	free(spans);
	assert_int_equal(packs_of(many), 21);
	assert_int_equal(many_check(many), 0);
	many_destroy(many);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(records_are_found_in_packs_of_any_order),
		cmocka_unit_test(a_trim_frees_exactly_the_packs_below_it),
		cmocka_unit_test(a_newer_pack_frees_those_that_it_covers_also_after_a_start),
		cmocka_unit_test(a_replaced_damaged_copy_is_never_read_again),
		cmocka_unit_test(a_lost_pack_lacks_exactly_its_records_until_they_are_replaced),
		cmocka_unit_test(an_unreadable_pack_comes_back),
		cmocka_unit_test(a_read_whose_pack_is_deleted_meanwhile_is_told_to_try_again),
		cmocka_unit_test(provisional_packs_are_evicted_and_abandoned),
		cmocka_unit_test(a_merge_waits_for_its_packs_to_be_loaded),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
