#include "base/observe/observe.h"
#include "base/trace/private.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define CAPACITY 4u
#define BATCH 3u

static unsigned woken, woken_full;

static void wake(void *arg, bool full)
{
	(void)arg;
	woken++;
	woken_full += full;
}

static int open_queue(void **state)
{
	(void)state;
	woken = woken_full = 0;
	context_sample(&(struct sampler){.on = true, .share = UINT64_C(1) << 63});
	return queue_open(CAPACITY, BATCH, wake, NULL);
}

static int close_queue(void **state)
{
	(void)state;
	queue_close();
	return 0;
}

static uint64_t lost(void)
{
	char *text;
	size_t size;
	assert_int_equal(observe_render(NULL, 0, &text, &size), 0);
	const char *const line = strstr(text, "\nclog_lost_spans_total ");
	assert_non_null(line);
	const uint64_t count = strtoull(line + sizeof "\nclog_lost_spans_total", NULL, 10);
	free(text);
	return count;
}

static void add(void)
{
	trace_add(
		&(struct trace_span){.scope = trace_under(NULL, 5), .ended_ns = 9, .kind = TRACE_SERVER, .name = "x"});
}

/* The span that was added first. */
static Otlp__Span *take(void)
{
	struct encoded encoded;
	assert_int_equal(queue_take(&encoded, 1), 1);
	Otlp__Span *const span = otlp__span__unpack(NULL, encoded.size, encoded.bytes);
	assert_non_null(span);
	free(encoded.bytes);
	return span;
}

static void a_span_has_what_was_told_of_it(void **state)
{
	(void)state;
	struct trace_context links[TRACE_LINKS_MAX + 2] = {{.trace = {1}, .span = {2}}};
	const struct trace_scope parent = trace_under(NULL, 1);
	trace_add(&(struct trace_span){.scope = trace_under(&parent.context, 5),
	                               .ended_ns = 9,
	                               .kind = TRACE_CLIENT,
	                               .name = "name",
	                               .attributes = {TRACE_TEXT("text", "\xc3\xa9"), TRACE_NUMBER("number", -1)},
	                               .links = links,
	                               .link_count = TRACE_LINKS_MAX + 2,
	                               .error = "why"});
	Otlp__Span *const span = take();
	assert_memory_equal(span->trace_id.data, parent.context.trace, TRACE_ID_SIZE);
	assert_memory_equal(span->parent_span_id.data, parent.context.span, TRACE_SPAN_SIZE);
	assert_string_equal(span->name, "name");
	assert_int_equal(span->kind, TRACE_CLIENT);
	assert_true(span->start_ns == 5 && span->end_ns == 9);
	assert_int_equal(span->n_attributes, 2);
	assert_string_equal(span->attributes[0]->value->text, "\xc3\xa9");
	assert_true(span->attributes[1]->value->number == -1);
	assert_int_equal(span->n_links, TRACE_LINKS_MAX);
	assert_int_equal(span->dropped_links, 2);
	assert_int_equal(span->links[0]->span_id.data[0], 2);
	assert_string_equal(span->status->message, "why");
	otlp__span__free_unpacked(span, NULL);
}

static void a_span_does_not_end_before_it_began(void **state)
{
	(void)state;
	trace_add(&(struct trace_span){.scope = trace_under(NULL, 9), .ended_ns = 5, .name = "the clock was set"});
	Otlp__Span *const span = take();
	assert_true(span->start_ns == 9 && span->end_ns == 9);
	assert_int_equal(span->parent_span_id.len, 0);
	otlp__span__free_unpacked(span, NULL);
}

static void what_is_not_recorded_is_not_added(void **state)
{
	(void)state;
	trace_add(&(struct trace_span){.name = "nothing"});
	assert_int_equal(queue_count(), 0);
	context_sample(&(struct sampler){0});
	add();
	assert_int_equal(queue_count(), 0);
}

static void a_full_queue_drops_and_counts(void **state)
{
	(void)state;
	const uint64_t before = lost();
	for (unsigned i = 0; i < CAPACITY + 2; i++)
		add();
	assert_int_equal(queue_count(), CAPACITY);
	assert_true(lost() == before + 2);
	/* It is told of the first span and of a whole batch. */
	assert_int_equal(woken, 2);
	assert_int_equal(woken_full, 1);
	/* The oldest go first, and make room. */
	otlp__span__free_unpacked(take(), NULL);
	add();
	assert_int_equal(queue_count(), CAPACITY);
	queue_close();
	assert_true(lost() == before + 2 + CAPACITY);
}

#define WITH_QUEUE(test) cmocka_unit_test_setup_teardown(test, open_queue, close_queue)

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_QUEUE(a_span_has_what_was_told_of_it),
		WITH_QUEUE(a_span_does_not_end_before_it_began),
		WITH_QUEUE(what_is_not_recorded_is_not_added),
		WITH_QUEUE(a_full_queue_drops_and_counts),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
