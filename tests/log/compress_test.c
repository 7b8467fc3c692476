/* Packs with compressed blocks. */
#include "log/archive/unpacked.h"
#include "log/blocks.h"
#include "log/bytes.h"
#include "log/crc.h"
#include "log/scrub.h"
#include "tests/log/fixture/damage.h"
#include "tests/log/fixture/many.h"

#define RECORD_SIZE 1000U
#define BLOCK_COUNT 260U /* records in a full block */
#define HEAD_SIZE 40U
#define ROW_SIZE 44U

/* A line of text; from `noisy` on, random bytes. Every third record has attributes. */
struct source {
	uint32_t count, noisy;
};

static struct log_bytes make(const struct source *source, uint32_t offset, unsigned char data[RECORD_SIZE])
{
	struct dice dice;
	dice_init(&dice, offset);
	memset(data, 'x', RECORD_SIZE);
	dice_fill(&dice, data, offset >= source->noisy ? RECORD_SIZE : 40);
	return (struct log_bytes){data, offset % 3 == 0 ? 8 : 0};
}

static unsigned char *encode(const struct source *source, size_t *size)
{
	struct log_pack *pack;
	unsigned char data[RECORD_SIZE];
	assert_int_equal(log_pack_create(&pack), 0);
	log_pack_compress(pack);
	for (uint32_t offset = 0; offset < source->count; offset++) {
		const struct log_record record = {offset, 1 + offset / 1000, 1, 7, RECORD_SIZE};
		const struct log_bytes attributes = make(source, offset, data);
		assert_int_equal(log_pack_add(pack, 0, (uint64_t)offset * RECORD_SIZE, &record, data, attributes), 0);
	}
	log_pack_end_block(pack);
	*size = log_pack_size(pack);
	assert_true(log_pack_plain_size(pack) > (size_t)source->count * RECORD_SIZE);
	unsigned char *const bytes = malloc(*size);
	assert_non_null(bytes);
	log_pack_encode(pack, bytes);
	log_pack_destroy(pack);
	return bytes;
}

static void archive(struct many *many, const struct source *source)
{
	struct log_job *job;
	size_t size;
	unsigned char *const bytes = encode(source, &size);
	assert_int_equal(log_archive_begin(many->log, bytes, size, 0, &job), 0);
	assert_int_equal(many_run(many, job), 0);
}

static struct many *create(const struct source *source)
{
	struct many *const many = many_create(1, "");
	archive(many, source);
	return many;
}

/* Reads a record, and checks it. Returns the error, which is -EAGAIN if it needs the disk and may not wait. */
static int read_record(struct many *many, const struct source *source, uint32_t offset, bool wait)
{
	unsigned char data[RECORD_SIZE];
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true, .attributes = true, .offset = offset};
	assert_int_equal(log_read_begin(many->log, &read), 0);
	log_read_run(&read, wait);
	const int rc = log_read_end(many->log, &read);
	const struct log_bytes attributes = make(source, offset, data);
	if (rc == 0) {
		assert_int_equal(read.data_size, RECORD_SIZE);
		assert_memory_equal(read.data, data, RECORD_SIZE);
		assert_int_equal(read.record.crc32c, crc32c(data, RECORD_SIZE));
		assert_int_equal(read.record_attributes.size, attributes.size);
		assert_true(attributes.size == 0 || memcmp(read.record_attributes.data, data, attributes.size) == 0);
	}
	log_read_finish(&read);
	return rc;
}

static bool lacks(struct many *many, const struct source *source)
{
	return log_archive_lacks(many->log, &(struct log_span){0, 0, source->count});
}

/* Changes a number in the first row of both directories, and makes the checksums around it right. */
static void forge_row(unsigned char *bytes, size_t size, size_t place, uint32_t value)
{
	const size_t rows_size = (size_t)take_u32(bytes + 12) * ROW_SIZE;
	put_u32(bytes + HEAD_SIZE + place, value);
	put_u32(bytes + 20, crc32c(bytes + HEAD_SIZE, rows_size));
	put_u32(bytes + 36, crc32c(bytes, 36));
	memcpy(bytes + size - HEAD_SIZE - rows_size, bytes + HEAD_SIZE, rows_size);
	memcpy(bytes + size - HEAD_SIZE, bytes, HEAD_SIZE);
}

static void text_shrinks_and_noise_stays_plain_in_the_same_pack(void **state)
{
	const struct source source = {3 * BLOCK_COUNT, 2 * BLOCK_COUNT};
	struct many *const many = create(&source);
	struct log_archive_stat stat;
	many_play(many, "o");
	log_archive_stat(many->log, &stat);
	assert_in_range(stat.plain_bytes, source.count * RECORD_SIZE, source.count * (RECORD_SIZE + 10));
	assert_in_range(stat.bytes, BLOCK_COUNT * RECORD_SIZE, BLOCK_COUNT * RECORD_SIZE * 5 / 4);
	for (uint32_t offset = 0; offset < source.count; offset++)
		assert_int_equal(read_record(many, &source, offset, true), 0);
	assert_int_equal(read_record(many, &source, 0, false), 0);
	assert_int_equal(read_record(many, &source, source.count - 1, false), -EAGAIN);
	many_destroy(many);
}

static void a_pack_in_which_nothing_shrinks_has_the_first_version(void **state)
{
	size_t size;
	unsigned char *const bytes = encode(&(struct source){BLOCK_COUNT / 2, 0}, &size);
	assert_int_equal(take_u32(bytes + 8), 1);
	assert_int_equal(log_pack_check(bytes, size), 0);
	free(bytes);
}

static void the_stream_has_the_plain_bytes_at_their_positions(void **state)
{
	const struct source source = {2 * BLOCK_COUNT, UINT32_MAX};
	struct many *const many = create(&source);
	struct log_read read = {.kind = LOG_READ_STREAM, .viewed = true, .position = 7, .size = 100003};
	unsigned char data[RECORD_SIZE];
	for (; read.position < (uint64_t)source.count * RECORD_SIZE; read.position += read.data_size) {
		assert_int_equal(many_read(many->log, &read), 0);
		for (uint32_t i = 0; i < read.data_size; i += 97) {
			make(&source, (uint32_t)((read.position + i) / RECORD_SIZE), data);
			assert_int_equal(((const unsigned char *)read.data)[i],
			                 data[(read.position + i) % RECORD_SIZE]);
		}
	}
	assert_int_equal(read.position, source.count * RECORD_SIZE);
	log_read_finish(&read);
	many_destroy(many);
}

static void the_cache_keeps_the_latest_blocks_and_an_answer_outlasts_them(void **state)
{
	const struct source source = {(UNPACKED_COUNT_MAX + 2) * BLOCK_COUNT, UINT32_MAX};
	struct many *const many = create(&source);
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true, .offset = 1};
	unsigned char data[RECORD_SIZE];
	assert_int_equal(read_record(many, &source, 0, false), -EAGAIN);
	assert_int_equal(many_read(many->log, &read), 0);
	for (uint32_t offset = 0; offset < source.count; offset += BLOCK_COUNT / 2)
		assert_int_equal(read_record(many, &source, offset, true), 0);
	assert_int_equal(read_record(many, &source, source.count - BLOCK_COUNT, false), 0);
	assert_int_equal(read_record(many, &source, 0, false), -EAGAIN);
	make(&source, 1, data);
	assert_memory_equal(read.data, data, RECORD_SIZE);
	log_read_finish(&read);
	many_destroy(many);
}

static void a_flipped_bit_costs_its_block_until_that_is_replaced(void **state)
{
	const struct source source = {2 * BLOCK_COUNT, UINT32_MAX};
	struct many *const many = create(&source);
	damage_flip(many->memory, MANY_PACK, 1000);
	assert_int_equal(read_record(many, &source, 0, true), -EBADMSG);
	assert_int_equal(read_record(many, &source, source.count - 1, true), 0);
	assert_true(lacks(many, &source));
	archive(many, &source);
	assert_false(lacks(many, &source));
	assert_int_equal(read_record(many, &source, 0, true), 0);
	many_destroy(many);
}

static void a_flipped_bit_anywhere_costs_at_most_256_kib_of_consecutive_records(void **state)
{
	const struct source source = {3 * BLOCK_COUNT, UINT32_MAX};
	uint32_t most = 0;
	size_t size;
	free(encode(&source, &size));
	for (size_t step = 0; step <= 16; step++) {
		struct many *const many = create(&source);
		uint32_t lost = 0, last = 0;
		damage_flip(many->memory, MANY_PACK, (size - 1) * step / 16);
		for (uint32_t offset = 0; offset < source.count; offset++) {
			if (read_record(many, &source, offset, true) == 0)
				continue;
			assert_true(lost == 0 || offset == last + 1);
			last = offset;
			lost++;
		}
		most = lost > most ? lost : most;
		many_destroy(many);
	}
	assert_in_range(most * RECORD_SIZE, 250 << 10, 256 << 10);
}

static void scrub(struct many *many)
{
	struct log_scrub pass = {0};
	struct log_job *job;
	do {
		assert_int_equal(log_scrub_begin(many->log, &pass, &job), 0);
		assert_int_equal(many_run(many, job), 0);
	} while (job != NULL && pass.place.stage != LOG_SCRUB_DONE);
}

/* Its stored bytes pass their checksum. */
static void a_block_that_unpacks_wrongly_is_damage_to_reads_and_to_the_scrub(void **state)
{
	const struct source source = {BLOCK_COUNT / 2, UINT32_MAX};
	for (size_t place = 36; place <= 40; place += 4) { /* the plain size, and the plain checksum */
		struct many *const many = many_create(1, "");
		size_t size;
		unsigned char *const bytes = encode(&source, &size);
		forge_row(bytes, size, place, take_u32(bytes + HEAD_SIZE + place) + 1);
		assert_int_equal(log_pack_check(bytes, size), -EBADMSG);
		memory_disk_put(many->memory, MANY_PACK, bytes, size);
		free(bytes);
		many_play(many, "o");
		assert_false(lacks(many, &source));
		scrub(many);
		assert_true(lacks(many, &source));
		assert_int_equal(read_record(many, &source, 0, true), -EBADMSG);
		many_destroy(many);
	}
}

static void a_cached_block_does_not_hide_damage_that_the_scrub_has_found(void **state)
{
	const struct source source = {BLOCK_COUNT / 2, UINT32_MAX};
	struct many *const many = create(&source);
	assert_int_equal(read_record(many, &source, 0, true), 0);
	damage_flip(many->memory, MANY_PACK, 1000);
	scrub(many);
	assert_int_equal(read_record(many, &source, 0, true), -EBADMSG);
	assert_true(lacks(many, &source));
	many_destroy(many);
}

static void an_unknown_codec_or_a_huge_plain_size_is_refused(void **state)
{
	size_t size;
	unsigned char *const bytes = encode(&(struct source){BLOCK_COUNT / 2, UINT32_MAX}, &size);
	const uint32_t word = take_u32(bytes + HEAD_SIZE + 36);
	const uint32_t forged[] = {word & 0xffffff, word + (1U << 24), word | 0xffffff, word};
	for (size_t i = 0; i < sizeof forged / sizeof forged[0]; i++) {
		forge_row(bytes, size, 36, forged[i]);
		assert_int_equal(log_pack_check(bytes, size), forged[i] == word ? 0 : -EBADMSG);
	}
	free(bytes);
}

static void packs_that_have_shrunk_well_do_not_count_as_small(void **state)
{
	struct many *const many = many_create(1, "");
	static const unsigned char zeros[100000];
	struct log_span *spans;
	for (uint32_t offset = 0; offset < 40; offset++) {
		struct log_pack *pack;
		struct log_job *job;
		const struct log_record record = {offset, 1, 1, 1, sizeof zeros};
		assert_int_equal(log_pack_create(&pack), 0);
		log_pack_compress(pack);
		assert_int_equal(log_pack_add(pack, 0, offset * sizeof zeros, &record, zeros, (struct log_bytes){0}),
		                 0);
		log_pack_end_block(pack);
		void *const bytes = malloc(log_pack_size(pack));
		log_pack_encode(pack, bytes);
		assert_int_equal(log_archive_begin(many->log, bytes, log_pack_size(pack), 0, &job), 0);
		assert_int_equal(many_run(many, job), 0);
		log_pack_destroy(pack);
	}
	assert_int_equal(log_archive_sparse(many->log, sizeof zeros, &spans), 0);
	many_destroy(many);
}

/* Both reads unpack the block, and the second copy is freed when its read ends. */
static void two_ranges_of_one_block_borrow_nothing_from_it(void **state)
{
	const struct source source = {BLOCK_COUNT, UINT32_MAX};
	struct many *const many = create(&source);
	struct log_read reads[2];
	for (unsigned i = 0; i < 2; i++) {
		reads[i] = (struct log_read){.kind = LOG_READ_RANGE, .viewed = true, .attributes = true, .size = 5000};
		assert_int_equal(log_read_begin(many->log, &reads[i]), 0);
	}
	for (unsigned i = 0; i < 2; i++) {
		log_read_run(&reads[i], true);
		assert_int_equal(log_read_end(many->log, &reads[i]), 0);
		assert_int_equal(reads[i].record_count, 4);
		assert_null(reads[i].record_attributes.data);
	}
	assert_memory_equal(reads[0].data, reads[1].data, reads[0].data_size);
	log_read_finish(&reads[0]);
	log_read_finish(&reads[1]);
	many_destroy(many);
}

static int read_block(struct many *many, struct log_read *read, uint64_t begin, uint64_t end, struct log_block *block)
{
	read->kind = LOG_READ_BLOCK;
	read->viewed = read->attributes = true;
	read->size = 64 * RECORD_SIZE;
	read->begin_offset = begin;
	read->end_offset = end;
	const int rc = many_read(many->log, read);
	return rc == 0 ? log_block_decode(block, read->data, read->data_size) : rc;
}

static void a_block_is_read_as_it_is_stored_unless_that_shows_too_much(void **state)
{
	const struct source source = {2 * BLOCK_COUNT, UINT32_MAX};
	struct many *const many = create(&source);
	struct log_read read = {.offset = BLOCK_COUNT + 5};
	struct log_block block = {0};
	assert_int_equal(read_block(many, &read, BLOCK_COUNT, source.count, &block), 0);
	assert_true(block.codec == PACK_ZSTD && block.offset == BLOCK_COUNT && block.count == BLOCK_COUNT);
	const size_t place = damage_find(many->memory, MANY_PACK, (const char *)read.data + LOG_BLOCK_HEAD_SIZE,
	                                 block.size, 0);
	assert_int_equal(read_block(many, &read, BLOCK_COUNT + 1, source.count, &block), 0);
	assert_true(block.codec == PACK_PLAIN && block.offset == read.offset);
	assert_int_equal(read_block(many, &read, 0, BLOCK_COUNT + 8, &block), 0);
	assert_true(block.codec == PACK_PLAIN && block.offset == read.offset && block.count == 3);
	damage_flip(many->memory, MANY_PACK, place + 100);
	assert_int_equal(read_block(many, &read, 0, source.count, &block), -EBADMSG);
	assert_true(lacks(many, &source));
	log_read_finish(&read);
	many_destroy(many);
}

static void a_pack_of_blocks_that_were_read_equals_the_original(void **state)
{
	const struct source source = {3 * BLOCK_COUNT, 2 * BLOCK_COUNT};
	struct many *const many = create(&source);
	struct log_read read = {0};
	struct log_block block = {0};
	struct log_pack *pack;
	size_t size;
	assert_int_equal(log_pack_create(&pack), 0);
	for (; read.offset < source.count; read.offset += block.count) {
		assert_int_equal(read_block(many, &read, 0, source.count, &block), 0);
		assert_int_equal(log_pack_add_block(pack, &block, (const char *)read.data + LOG_BLOCK_HEAD_SIZE), 0);
	}
	unsigned char *const original = encode(&source, &size), *const copy = test_malloc(size);
	assert_int_equal(log_pack_size(pack), size);
	log_pack_encode(pack, copy);
	assert_memory_equal(copy, original, size);
	test_free(copy);
	free(original);
	log_pack_destroy(pack);
	log_read_finish(&read);
	many_destroy(many);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(text_shrinks_and_noise_stays_plain_in_the_same_pack),
		cmocka_unit_test(a_pack_in_which_nothing_shrinks_has_the_first_version),
		cmocka_unit_test(the_stream_has_the_plain_bytes_at_their_positions),
		cmocka_unit_test(the_cache_keeps_the_latest_blocks_and_an_answer_outlasts_them),
		cmocka_unit_test(a_flipped_bit_costs_its_block_until_that_is_replaced),
		cmocka_unit_test(a_flipped_bit_anywhere_costs_at_most_256_kib_of_consecutive_records),
		cmocka_unit_test(a_block_that_unpacks_wrongly_is_damage_to_reads_and_to_the_scrub),
		cmocka_unit_test(a_cached_block_does_not_hide_damage_that_the_scrub_has_found),
		cmocka_unit_test(an_unknown_codec_or_a_huge_plain_size_is_refused),
		cmocka_unit_test(packs_that_have_shrunk_well_do_not_count_as_small),
		cmocka_unit_test(two_ranges_of_one_block_borrow_nothing_from_it),
		cmocka_unit_test(a_block_is_read_as_it_is_stored_unless_that_shows_too_much),
		cmocka_unit_test(a_pack_of_blocks_that_were_read_equals_the_original),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
