/* Each page of each file of a data folder becomes unreadable in turn, on one member and on three. */
#include "base/observe/observe.h"
#include "tests/cluster/harm.h"

#define PASSES_MS 8000u /* for a probation, a whole pass, and the repairs that follow */
#define PAGE_RECORDS 5u /* of the quiet log, at most, that have bytes or headers in one page of a store */
#define PACK_RECORDS 12u

enum way { RUNNING, STOPPED, KILLED, WAYS };

static struct memory_disk *memory_of(size_t at)
{
	return several_member(&several, at)->memory;
}

static unsigned may_lose(size_t count, const char *path, size_t position)
{
	if (count > 1)
		return 0;
	if (strstr(path, ".pack") != NULL)
		return PACK_RECORDS;
	return strstr(path, "/0") != NULL && strstr(path, ".store") != NULL && position > 0 ? PAGE_RECORDS : 0;
}

/* False if the file has no such page. */
static bool spoil_one(size_t count, const char *path, size_t position, enum way way)
{
	const unsigned most = may_lose(count, path, position);
	const uint64_t id = harm_cluster(0)->identity.id;
	harm_note_records(0);
	if (way == STOPPED)
		several_close(&several, 0);
	else if (way == KILLED)
		several_kill(&several, 0);
	memory_disk_settle(memory_of(0));
	if (!memory_disk_spoil(memory_of(0), path, position))
		return false;
	if (way != RUNNING)
		several_open(&several, 0);
	several_pass(&several, PASSES_MS + (strstr(path, ".index") != NULL ? LOG_PATIENCE_MS : 0));
	several_lead(&several);
	/* A running member cannot know what these said. */
	const bool stays = way == RUNNING && (strstr(path, "/birth") != NULL || strstr(path, "/stamps") != NULL);
	const unsigned lost = harm_count_lost(0);
	const bool told = mend_damaged(harm_cluster(0)), seen = harm_audit(0) > 0;
	if (lost > (told ? most : 0) || (most == 0 && (told || seen != stays)) || harm_cluster(0)->identity.id != id)
		fail_msg("%s at %zu, way %d: told %d, found %d, %u lost", path, position, way, told, seen, lost);
	harm_expect_appends(0);
	harm_restart(0);
	several_pass(&several, 1000);
	assert_in_range(harm_count_lost(0), 0, most);
	harm_expect_appends(0);
	/* Its store is used again, with the page. */
	harm_expect_trimmed_away(0);
	return true;
}

static void spoil_each(size_t count, bool many)
{
	struct harm_files files = {0};
	unsigned spoiled = 0;
	for (size_t i = 0; i == 0 || i < files.count; i++) {
		for (size_t k = 0, there = true; there; k++) {
			/* Three take longer, and meet each page in one of the ways. */
			if (count > 1 && !dice_soak() && (k + k / WAYS + i) % WAYS != 0)
				continue;
			harm_found(count, many);
			harm_scrub_often(0);
			several_pass(&several, HARM_PERIOD_MS + 200);
			harm_list(0, &files);
			there = spoil_one(count, files.paths[i], k / WAYS * MEMORY_PAGE_SIZE, (enum way)(k % WAYS));
			spoiled += there;
			harm_start_again();
		}
	}
	assert_true(spoiled >= 20);
}

static void on_one_member_each_page_costs_at_most_its_records(void **state)
{
	spoil_each(1, false);
	spoil_each(1, true);
}

static void on_three_members_each_page_is_repaired(void **state)
{
	spoil_each(3, false);
	spoil_each(3, true);
}

static void a_read_that_meets_one_has_it_repaired_at_once(void **state)
{
	harm_found(3, false);
	harm_note_records(1);
	several_pass(&several, 2 * SCRUB_DELAY_MS);
	const char *last = harm_last_store(1);
	assert_true(memory_disk_spoil(memory_of(1), last, MEMORY_PAGE_SIZE));
	assert_in_range(harm_count_lost(1), 1, PAGE_RECORDS);
	several_pass(&several, 4 * FETCH_MS);
	assert_int_equal(harm_count_lost(1), 0);
	assert_false(memory_disk_spoiled(memory_of(1), last, MEMORY_PAGE_SIZE));
}

static void expect_advice(const char *path)
{
	char *events, line[2 * HARM_PATH_SIZE];
	size_t size;
	FILE *file = open_memstream(&events, &size);
	observe_output(file, OBSERVE_ERROR);
	several_pass(&several, SCRUB_RETRY_MS_MAX);
	member_hush();
	assert_int_equal(fclose(file), 0);
	(void)snprintf(line, sizeof line, "event=file_unreadable path=%s advice=", path);
	assert_non_null(strstr(events, line));
	free(events);
}

static void reclaim_copies_the_records_around_one_once_the_operator_gives_it_up(void **state)
{
	static const unsigned char zeros[MEMORY_PAGE_SIZE];
	struct log_stat stat;
	harm_found(1, true);
	harm_note_records(0);
	const char *path = harm_last_store(0);
	/* Appends would replace a page in which the log ends. */
	many_fill(0, harm_quiet, 3, 2000);
	assert_true(memory_disk_spoil(memory_of(0), path, MEMORY_PAGE_SIZE));
	harm_churn(20);
	expect_advice(path);
	assert_true(memory_disk_spoiled(memory_of(0), path, MEMORY_PAGE_SIZE) && mend_damaged(harm_cluster(0)));
	several_close(&several, 0);
	memory_disk_unspoil(memory_of(0));
	memory_disk_poke(memory_of(0), path, MEMORY_PAGE_SIZE, zeros, sizeof zeros);
	harm_restart(0);
	harm_churn(80);
	log_stat(harm_cluster(0)->log, &stat);
	assert_in_range(stat.segments, 1, 5);
	assert_in_range(harm_count_lost(0), 1, PAGE_RECORDS);
}

static void a_member_that_cannot_read_its_vote_is_on_probation_with_a_later_start(void **state)
{
	harm_found(3, false);
	for (int i = 0; i < 2; i++) {
		harm_restart(1);
		const uint64_t start = harm_cluster(1)->start;
		const char *path = harm_find(1, "/vote");
		several_close(&several, 1);
		assert_true(memory_disk_spoil(memory_of(1), path, 0));
		several_open(&several, 1);
		assert_true(probation_on(harm_cluster(1)) && harm_cluster(1)->start > start);
		several_pass(&several, PASSES_MS);
		assert_false(probation_on(harm_cluster(1)));
	}
}

/* Pages from the second of the last store on, up to the end of its frames. */
static void spoil_end(size_t at)
{
	const char *last = harm_last_store(at);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, at);
	memory_disk_settle(memory_of(at));
	for (size_t position = MEMORY_PAGE_SIZE; memory_disk_spoil(memory_of(at), last, position);)
		position += MEMORY_PAGE_SIZE;
	several_open(&several, at);
}

static void begin_with_small_last_store(void)
{
	several_found_warm(&several, 3);
	several_fill(&several, 0, 8, 2000);
	several_append(&several, 0, "first");
	several_agree(&several);
}

static void expect_caught_up(void)
{
	several_pass(&several, 2 * PASSES_MS);
	several_append(&several, several_lead(&several), "last");
	several_agree(&several);
	several_expect_equal(&several);
	for (size_t at = 0; at < 3; at++)
		assert_false(probation_on(harm_cluster(at)) || mend_damaged(harm_cluster(at)));
}

static void damage_that_hides_an_election_does_not_lower_the_last_term(void **state)
{
	begin_with_small_last_store();
	several_elect(&several, 2);
	several_append(&several, 2, "second");
	several_agree(&several);
	const uint64_t term = harm_cluster(1)->term;
	spoil_end(1);
	assert_int_equal(log_term(harm_cluster(1)->log, log_durable(harm_cluster(1)->log)), term);
	expect_caught_up();
}

static void damage_that_hides_committed_entries_and_others_to_replace_is_repaired(void **state)
{
	struct sent sent[2];
	begin_with_small_last_store();
	several_append(&several, 0, "second");
	several_isolate(&several, 0, true);
	/* The second round's mark covers the first. */
	for (size_t i = 0; i < 2; i++) {
		member_send_text(several_member(&several, 0), &sent[i], "never committed");
		several_pass(&several, 10);
	}
	spoil_end(0);
	several_append(&several, several_lead(&several), "instead");
	several_isolate(&several, 0, false);
	expect_caught_up();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(on_one_member_each_page_costs_at_most_its_records),
		several_test(on_three_members_each_page_is_repaired),
		several_test(a_read_that_meets_one_has_it_repaired_at_once),
		several_test(reclaim_copies_the_records_around_one_once_the_operator_gives_it_up),
		several_test(a_member_that_cannot_read_its_vote_is_on_probation_with_a_later_start),
		several_test(damage_that_hides_an_election_does_not_lower_the_last_term),
		several_test(damage_that_hides_committed_entries_and_others_to_replace_is_repaired),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
