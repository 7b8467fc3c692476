/* Damage that spans several terms: the member cannot tell which of those entries are the leader's, so they are cut. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

#define STORE MEMBER_DATA "/log/00000000000000000001.store"
#define FIRST_TERM_END 10U /* the offset at which the second term begins */

static uint64_t first_term_last; /* the last entry of the first term */

static void wipe(const char *first_text, const char *last_text)
{
	static const unsigned char zeros[8192];
	struct memory_disk *memory = several_member(&several, 2)->memory;
	size_t size;
	memory_disk_settle(memory);
	const unsigned char *bytes = memory_disk_bytes(memory, STORE, &size);
	const unsigned char *first = memmem(bytes, size, first_text, strlen(first_text));
	const unsigned char *last = memmem(bytes, size, last_text, strlen(last_text));
	assert_in_range(last - first, 1, sizeof zeros);
	memory_disk_poke(memory, STORE, (size_t)(first - bytes), zeros, (size_t)(last - first));
}

/* Node 2 loses the end of its log, from within the first of three terms to an entry that nobody else has. */
static void lose_three_terms(uint64_t trim)
{
	struct sent sent = {0};
	several_found_warm(&several, 3);
	several_append(&several, 0, "the first to go");
	several_fill(&several, 0, FIRST_TERM_END - 4, 10);
	first_term_last = several_cluster(&several, 0)->commit;
	several_elect(&several, 1);
	several_fill(&several, 1, 5, 10);
	assert_int_equal(several_trim(&several, 1, trim), 0);
	several_elect(&several, 2);
	several_isolate(&several, 2, true);
	member_send_text(several_member(&several, 2), &sent, "on the leader alone");
	several_pass(&several, 1000);
	several_close(&several, 2);
	several_lead(&several);
	assert_int_equal(several_append(&several, 0, "in its place"), FIRST_TERM_END + 5);
	wipe("the first to go", "on the leader alone");
	several_isolate(&several, 2, false);
	several_open(&several, 2);
}

static bool is_whole(struct several *all, void *arg)
{
	const struct log_damage *damage;
	return log_damage(several_cluster(all, 2)->log, &damage) == 0;
}

static struct service_log shown(void)
{
	struct service_log log;
	assert_int_equal(service_log(&several_cluster(&several, 2)->service, SERVICE_DEFAULT_LOG, &log), 0);
	return log;
}

static void they_are_replaced_although_their_records_are_trimmed(void **state)
{
	lose_three_terms(FIRST_TERM_END + 3);
	several_await(&several, is_whole, NULL, "the cut");
	several_expect_equal(&several);
	assert_int_equal(shown().first_offset, FIRST_TERM_END + 3);
	several_kill(&several, 2);
	several_open(&several, 2);
	several_expect_equal(&several);
}

/* Keeps the member from applying what replaces the damage. */
static bool hide_commits(struct several *all, size_t from, size_t to, struct message *message)
{
	if (to == 2 && message->type == MESSAGE_APPEND && message->append.commit > first_term_last)
		message->append.commit = first_term_last;
	return false;
}

static void the_cut_shows_where_the_mended_entries_end(void **state)
{
	lose_three_terms(1);
	several.filter = hide_commits;
	several_await(&several, is_whole, NULL, "the cut");
	assert_int_equal(shown().next_offset, FIRST_TERM_END);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(they_are_replaced_although_their_records_are_trimmed),
		several_test(the_cut_shows_where_the_mended_entries_end),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
