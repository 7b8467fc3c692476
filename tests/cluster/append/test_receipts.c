/* Receipts, and the leader's table of them. */
#include "cluster/append/receipts.h"
#include "tests/cluster/many.h"
#include "tests/disk/dice.h"

static struct receipt numbered(uint64_t number, uint32_t principal)
{
	return (struct receipt){{number * UINT64_C(0x9e3779b97f4a7c15), number}, number, 1, principal};
}

static bool has(const struct receipts *table, uint64_t number)
{
	const struct receipt wanted = numbered(number, 0), *found = receipts_find(table, &wanted);
	assert_true(found == NULL || found->offset == number);
	return found != NULL;
}

/* Python: hashlib.blake2b(fields, digest_size=16), as docs/internals/formats.md lists them. */
static void the_bytes_of_a_receipt_never_change(void **state)
{
	static const unsigned char digest[] = {0xa0, 0xae, 0xa0, 0x5c, 0xfb, 0x3e, 0x74, 0x87,
	                                       0xe7, 0xac, 0x23, 0xfe, 0xd5, 0xe6, 0x6a, 0x5a};
	const struct service_id id = {{"order-1", 7}, "token:shop", {"user:7", 6}, 0x01020304};
	const struct service_append append = {.log = 5, .id = &id, .user = &(struct pool_user){.owner = true}};
	const struct service_batch records = {"onetwo", (uint32_t[]){3, 3}, 2, "at", (uint32_t[]){0, 2}};
	unsigned char bytes[RECEIPT_SIZE];
	struct receipt receipt = receipt_make(&append, &records);
	receipt.offset = 0x0a0b;
	receipt_encode(&receipt, bytes);
	assert_memory_equal(bytes, digest, sizeof digest);
	assert_memory_equal(bytes + sizeof digest, "\x0b\x0a\0\0\0\0\0\0\4\3\2\1", 12);
	assert_int_equal(bytes[28] & 1, 1);
	const struct receipt decoded = receipt_decode(bytes);
	assert_memory_equal(&decoded, &receipt, sizeof receipt);
}

/* The numbers pass 2^32, where those in the index wrap around. Few digests make long chains. */
static void the_table_has_exactly_the_receipts_between_its_ends(void **state)
{
	static uint64_t digests[200000];
	const uint64_t base = (UINT64_C(1) << 32) - 30000;
	struct receipts table = {0};
	struct dice dice;
	dice_init(&dice, dice_seed("receipts"));
	receipts_reset(&table, base);
	while (table.end - base < sizeof digests / sizeof digests[0] - 3000) {
		for (uint64_t left = dice_below(&dice, 3000); left > 0; left--) {
			const uint64_t digest = digests[table.end - base] = dice_below(&dice, 500);
			const struct receipt receipt = {{digest % 50, digest}, table.end, 1, (uint32_t)digest};
			assert_int_equal(receipts_add(&table, &receipt), 0);
		}
		receipts_cut(&table, table.end - dice_below(&dice, (table.end - table.first) / 4 + 1));
		receipts_drop(&table, table.first + dice_below(&dice, table.end - table.first + 1));
		assert_int_equal(table.pool.total, table.end - table.first);
		for (uint64_t digest = 0; digest < 500; digest++) {
			const struct receipt *found = receipts_find(&table, &(struct receipt){{digest % 50, digest}});
			uint64_t end = table.end;
			while (end > table.first && digests[end - 1 - base] != digest)
				end--;
			assert_int_equal(found != NULL ? found->offset + 1 : table.first, end);
		}
	}
	receipts_reset(&table, 0);
}

static uint64_t fill(struct receipts *table, uint32_t principal)
{
	const uint64_t end = table->end;
	for (struct receipt next; next = numbered(table->end, principal), receipts_admit(table, &next) == 0;)
		assert_int_equal(receipts_add(table, &next), 0);
	return table->end - end;
}

static void a_full_table_has_a_reserve_for_others_and_for_owners(void **state)
{
	struct receipts table = {0};
	receipts_reset(&table, 0);
	assert_int_equal(fill(&table, 2), SERVICE_IDS_MAX);
	assert_true(fill(&table, 4) > 100000);
	for (uint32_t principal = 6; fill(&table, principal) > 0;)
		principal += 2;
	assert_true(fill(&table, 1) > 10000);
	assert_true(table.end <= RECEIPTS_CAPACITY);
	assert_true(has(&table, 0) && has(&table, table.end - 1) && !has(&table, table.end));
	receipts_drop(&table, SERVICE_IDS_MAX / 2);
	assert_true(!has(&table, SERVICE_IDS_MAX / 2 - 1) && has(&table, SERVICE_IDS_MAX / 2));
	const struct receipt next = numbered(table.end, 2);
	assert_int_equal(receipts_admit(&table, &next), 0);
	receipts_reset(&table, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_bytes_of_a_receipt_never_change),
		cmocka_unit_test(the_table_has_exactly_the_receipts_between_its_ends),
		cmocka_unit_test(a_full_table_has_a_reserve_for_others_and_for_owners),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
