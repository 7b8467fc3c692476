/* The build's flags make an initializer zero a whole union, which C itself does not promise. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SIZE 64

struct command {
	int kind;
	union {
		char small;
		char large[SIZE];
	};
};

static void soil_stack(void)
{
	volatile char bytes[4096];
	for (size_t i = 0; i < sizeof bytes; i++)
		bytes[i] = 'x';
}

static void check_command(void)
{
	static const char expected[SIZE] = {1};
	const struct command command = {.kind = 1, .small = 1};
	assert_memory_equal(command.large, expected, SIZE);
}

static void naming_a_small_member_zeroes_the_large_one(void **state)
{
	/* Called through pointers, they are not inlined, and so share their part of the stack. */
	void (*volatile const soil)(void) = soil_stack;
	void (*volatile const check)(void) = check_command;
	soil();
	check();
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(naming_a_small_member_zeroes_the_large_one)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
