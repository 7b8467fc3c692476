/* Packing records whose offsets have gaps, as those of a compacted log do. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "net/kafka/records/batch.h"
#include "net/kafka/schema.h"

enum { AT_OFFSET = 0, AT_LAST_DELTA = 23, AT_COUNT = 57 };

static int pack(struct batch_packer *packer, uint64_t offset)
{
	return batch_pack(packer, &(struct service_record){.offset = offset, .size = 1}, "x", SIZE_MAX);
}

static void a_batch_ends_before_a_gap_that_its_deltas_cannot_span(void **state)
{
	(void)state;
	struct batch_packer packer = {0};
	const uint64_t first = UINT64_C(1) << 40;
	assert_int_equal(pack(&packer, first), 0);
	assert_int_equal(pack(&packer, first + INT32_MAX), 0);
	assert_int_equal(pack(&packer, first + INT32_MAX + 1), -ENOBUFS);
	batch_close(&packer);
	assert_int_equal(schema_load(packer.data + AT_OFFSET, 8), first);
	assert_int_equal(schema_load(packer.data + AT_LAST_DELTA, 4), INT32_MAX);
	assert_int_equal(schema_load(packer.data + AT_COUNT, 4), 2);
	const size_t second = packer.size;
	assert_int_equal(pack(&packer, first + INT32_MAX + 1), 0);
	batch_close(&packer);
	assert_int_equal(schema_load(packer.data + second + AT_OFFSET, 8), first + INT32_MAX + 1);
	assert_int_equal(schema_load(packer.data + second + AT_LAST_DELTA, 4), 0);
	free(packer.data);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_batch_ends_before_a_gap_that_its_deltas_cannot_span)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
