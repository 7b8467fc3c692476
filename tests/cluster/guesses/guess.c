#include "tests/cluster/guesses/guess.h"

#include "log/bytes.h"

struct memory_disk *guess_disk(size_t at)
{
	return several_member(&several, at)->memory;
}

uint64_t guess_last(size_t at)
{
	return log_durable(harm_cluster(at)->log);
}

long guess_place(size_t at, uint64_t entry)
{
	const unsigned char *bytes = memory_disk_bytes(guess_disk(at), STORE, &(size_t){0});
	long place = STORE_FRAMES;
	while (--entry > 0)
		place += take_u32(bytes + place + 56);
	return place;
}

void guess_flip(size_t at, uint64_t entry, long distance)
{
	assert_true(harm_flip(at, STORE, guess_place(at, entry) + distance));
}

void guess_flip_text(size_t at, const char *text)
{
	size_t size;
	const unsigned char *bytes = memory_disk_bytes(guess_disk(at), STORE, &size);
	const unsigned char *found = memmem(bytes, size, text, strlen(text));
	assert_non_null(found);
	assert_true(harm_flip(at, STORE, found - bytes));
}

void guess_expect_no_leader(size_t one, size_t other)
{
	for (int i = 0; i < 20; i++) {
		several_pass(&several, SEVERAL_LONG_MS / 20);
		assert_false(cluster_leads(harm_cluster(one)) || cluster_leads(harm_cluster(other)));
	}
}

void guess_expect_health(size_t at, const char *name, const char *words)
{
	struct service_state state;
	struct service_health health;
	service_tell_members(many_service(at));
	service_state(many_service(at), &state);
	service_health(&state, &health);
	assert_string_equal(health.name, name);
	if (strstr(health.text, words) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", health.text, words);
}

void guess_expect_all_whole(uint64_t offset, const char *text)
{
	several_pass(&several, SEVERAL_LONG_MS);
	several_expect_equal(&several);
	for (size_t at = 0; at < several.count; at++) {
		many_expect_text(at, 0, offset, text);
		assert_false(probation_on(harm_cluster(at)) || mend_damaged(harm_cluster(at)));
	}
}
