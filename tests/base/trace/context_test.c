#include "base/trace/private.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define ALL (UINT64_C(1) << 63)
#define TRACE "0af7651916cd43dd8448eb211c80319c"
#define SPAN "b7ad6b7169203331"
#define GOOD "00-" TRACE "-" SPAN "-01"

static struct trace_context parse(const char *text)
{
	struct trace_context context;
	assert_int_equal(trace_parse(text, strlen(text), &context), 0);
	return context;
}

static void a_traceparent_is_read_and_written(void **state)
{
	(void)state;
	static const unsigned char span[] = {0xb7, 0xad, 0x6b, 0x71, 0x69, 0x20, 0x33, 0x31};
	char text[TRACE_PARENT_SIZE];
	const struct trace_context context = parse(GOOD);
	assert_memory_equal(context.span, span, sizeof span);
	assert_true(context.sampled);
	trace_print(&context, text);
	assert_string_equal(text, GOOD);
	assert_false(parse("00-" TRACE "-" SPAN "-00").sampled);
	/* Other flags are not known here. */
	assert_true(parse("00-" TRACE "-" SPAN "-03").sampled);
	assert_false(parse("00-" TRACE "-" SPAN "-02").sampled);
	/* A later version begins alike, and may go on. */
	assert_true(parse("cc-" TRACE "-" SPAN "-01").sampled);
	assert_true(parse("cc-" TRACE "-" SPAN "-01-more").sampled);
}

static void what_is_no_traceparent_gives_no_context(void **state)
{
	(void)state;
	static const char *const wrong[] = {
		"",
		"00",
		"00-" TRACE "-" SPAN,
		"00-" TRACE "-" SPAN "-1",
		"00-" TRACE "-" SPAN "-0g",
		GOOD "-more",
		GOOD "0",
		"cc-" TRACE "-" SPAN "-01more",
		"ff-" TRACE "-" SPAN "-01",
		"0-0" TRACE "-" SPAN "-01",
		"00-00000000000000000000000000000000-" SPAN "-01",
		"00-" TRACE "-0000000000000000-01",
		"00-0AF7651916CD43DD8448EB211C80319C-" SPAN "-01",
		"00_" TRACE "-" SPAN "-01",
	};
	static const struct trace_context none;
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		struct trace_context context;
		memset(&context, 1, sizeof context);
		assert_int_equal(trace_parse(wrong[i], strlen(wrong[i]), &context), -EINVAL);
		assert_memory_equal(&context, &none, sizeof none);
	}
}

static void nothing_is_recorded_while_tracing_is_off(void **state)
{
	(void)state;
	const struct trace_context parent = parse(GOOD);
	context_sample(&(struct sampler){0});
	assert_false(trace_on());
	assert_false(trace_enter(&parent).context.sampled);
}

static void a_span_is_in_its_callers_trace_and_below_its_span(void **state)
{
	(void)state;
	const struct trace_context parent = parse(GOOD);
	context_sample(&(struct sampler){.on = true, .parent_based = true, .share = ALL});
	const struct trace_scope scope = trace_enter(&parent);
	assert_true(scope.context.sampled);
	assert_memory_equal(scope.context.trace, parent.trace, TRACE_ID_SIZE);
	assert_memory_equal(scope.parent, parent.span, TRACE_SPAN_SIZE);
	assert_memory_not_equal(scope.context.span, parent.span, TRACE_SPAN_SIZE);
	/* The id of a relay is known from its parent's alone. */
	const struct trace_scope relay = trace_relay(&scope.context, 1), again = trace_relay(&scope.context, 2);
	assert_memory_equal(relay.parent, scope.context.span, TRACE_SPAN_SIZE);
	assert_memory_equal(relay.context.span, again.context.span, TRACE_SPAN_SIZE);
	assert_memory_not_equal(relay.context.span, scope.context.span, TRACE_SPAN_SIZE);
}

static void a_caller_decides_unless_the_sampler_does(void **state)
{
	(void)state;
	const struct trace_context none = {0}, yes = parse(GOOD), no = parse("00-" TRACE "-" SPAN "-00");
	context_sample(&(struct sampler){.on = true, .parent_based = true, .share = 0});
	assert_true(trace_enter(&yes).context.sampled);
	assert_false(trace_enter(&no).context.sampled);
	assert_false(trace_enter(&none).context.sampled);
	context_sample(&(struct sampler){.on = true, .share = 0});
	assert_false(trace_enter(&yes).context.sampled);
	context_sample(&(struct sampler){.on = true, .share = ALL});
	assert_true(trace_enter(&no).context.sampled);
	assert_true(trace_enter(&none).context.sampled);
}

static void a_share_of_new_traces_is_recorded(void **state)
{
	(void)state;
	const struct trace_context none = {0};
	unsigned recorded = 0;
	context_sample(&(struct sampler){.on = true, .parent_based = true, .share = ALL / 4});
	for (unsigned i = 0; i < 4000; i++)
		recorded += trace_enter(&none).context.sampled;
	/* 1000 are expected; seven times the deviation of 27 is not to be seen. */
	assert_in_range(recorded, 800, 1200);
	/* The trace's id decides, as everywhere: the lower half of it, of which this one has 0.519. */
	const struct trace_context parent = parse(GOOD);
	context_sample(&(struct sampler){.on = true, .share = (uint64_t)(0.51 * (double)ALL)});
	assert_false(trace_enter(&parent).context.sampled);
	context_sample(&(struct sampler){.on = true, .share = (uint64_t)(0.52 * (double)ALL)});
	assert_true(trace_enter(&parent).context.sampled);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_traceparent_is_read_and_written),
		cmocka_unit_test(what_is_no_traceparent_gives_no_context),
		cmocka_unit_test(nothing_is_recorded_while_tracing_is_off),
		cmocka_unit_test(a_span_is_in_its_callers_trace_and_below_its_span),
		cmocka_unit_test(a_caller_decides_unless_the_sampler_does),
		cmocka_unit_test(a_share_of_new_traces_is_recorded),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
