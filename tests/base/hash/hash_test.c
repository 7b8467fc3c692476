#include "base/hash/hash.h"

#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define BUCKETS 256U
#define NAMES_PER_BUCKET 64U

static uint64_t hash_in_a_child(void)
{
	int ends[2], status;
	uint64_t hash = 0;
	assert_int_equal(pipe(ends), 0);
	const pid_t child = fork();
	assert_true(child >= 0);
	if (child == 0) {
		hash = hash_name(1, "name", 4);
		_exit(hash != hash_name(1, "name", 4) || write(ends[1], &hash, sizeof hash) != sizeof hash);
	}
	close(ends[1]);
	assert_int_equal(read(ends[0], &hash, sizeof hash), sizeof hash);
	close(ends[0]);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	return hash;
}

/* This test runs first, because a child inherits a key that its parent has drawn. */
static void each_process_draws_its_own_key_once(void **state)
{
	const uint64_t first = hash_in_a_child();
	assert_int_not_equal(first, hash_in_a_child());
}

/* The key and the message are those of SipHash's published test vectors. */
static void a_set_key_gives_the_values_of_siphash(void **state)
{
	static const uint8_t message[] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14};
	hash_set_key(0x0706050403020100, 0x0f0e0d0c0b0a0908);
	assert_int_equal(hash_name(0, message, sizeof message), 0xa129ca6149be45e5);
	assert_int_equal(hash_name(0, NULL, 0), 0x726fdb47dd0e0e31);
}

static void similar_names_and_scopes_spread_over_the_buckets(void **state)
{
	unsigned by_name[BUCKETS] = {0}, by_scope[BUCKETS] = {0};
	hash_set_key(1, 2);
	for (unsigned i = 0; i < BUCKETS * NAMES_PER_BUCKET; i++) {
		char name[16];
		by_name[hash_name(1, name, (size_t)snprintf(name, sizeof name, "key-%u", i)) % BUCKETS]++;
		by_scope[hash_name((uint64_t)i << 32, NULL, 0) % BUCKETS]++;
	}
	for (unsigned i = 0; i < BUCKETS; i++) {
		assert_in_range(by_name[i], NAMES_PER_BUCKET / 2, NAMES_PER_BUCKET * 2);
		assert_in_range(by_scope[i], NAMES_PER_BUCKET / 2, NAMES_PER_BUCKET * 2);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_process_draws_its_own_key_once),
		cmocka_unit_test(a_set_key_gives_the_values_of_siphash),
		cmocka_unit_test(similar_names_and_scopes_spread_over_the_buckets),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
