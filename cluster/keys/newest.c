#include "cluster/keys/newest.h"

#include "base/pool/ceiling.h"
#include "log/views.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define PRIME 0x7fffffffU
#ifndef CLOG_SIMULATED
#define HASH_MASK UINT32_MAX
#else /* In the simulator (mutant.h), hashes should collide all the time. */
#define HASH_MASK 1U
#endif

/* A slot is 0 if free. Else its top byte is the hash's, and the rest is 1 + the row's position / ROW_ALIGNMENT. */
#define SLOT_ROW 0xffffffU
#define ROW_ALIGNMENT 4U
#define KEY_SIZE_BITS 17
#define KEY_SIZE_END (1U << KEY_SIZE_BITS)
#define MARKS_PER_BYTE 4U

/* An entry of the table of keys. The key's bytes follow it. */
struct row {
	uint64_t number : 64 - KEY_SIZE_BITS; /* the number of the key's newest record */
	uint64_t key_size : KEY_SIZE_BITS;
} __attribute__((packed));

static_assert(NEWEST_ROWS_SIZE_MAX / ROW_ALIGNMENT < SLOT_ROW, "a slot can name every row");
static_assert(LOG_ATTRIBUTES_SIZE_MAX < KEY_SIZE_END, "a row can hold every key");

enum { MARK_NOTED = 1, MARK_REPLACED = 2 };

/* ---- Marks ---- */

static unsigned mark_of(const struct newest *newest, uint64_t number)
{
	const uint64_t at = (number - newest->first_marked) / MARKS_PER_BYTE;
	return at < newest->marks_size ? newest->marks[at] >> number % MARKS_PER_BYTE * 2 & 3U : 0;
}

static void add_mark(struct newest *newest, uint64_t number, unsigned mark)
{
	const uint64_t at = (number - newest->first_marked) / MARKS_PER_BYTE;
	if (at < newest->marks_size)
		newest->marks[at] |= (uint8_t)(mark << number % MARKS_PER_BYTE * 2);
}

/* ---- The table ---- */

/* Evaluates the key as a polynomial at the seed, modulo a prime. Keys of n bytes collide for at most n/3 + 1 seeds. */
static uint32_t hash_of(uint32_t seed, struct service_bytes key)
{
	const uint8_t *const bytes = key.data;
	uint64_t sum = key.size + 1;
	for (uint32_t i = 0; i < key.size; i += 3) {
		const uint32_t second = i + 1 < key.size ? bytes[i + 1] : 0;
		const uint32_t third = i + 2 < key.size ? bytes[i + 2] : 0;
		sum = sum * seed + (bytes[i] | second << 8 | third << 16);
		sum = (sum & PRIME) + (sum >> 31); /* stays below 2^33, since the seed is at most 2^30 */
	}
	/* Mix the bits, so that consecutive keys do not fill neighbouring slots. */
	sum *= UINT64_C(0x9e3779b97f4a7c15);
	return (uint32_t)((sum ^ sum >> 32) * UINT64_C(0x9e3779b97f4a7c15) >> 32) & HASH_MASK;
}

static uint32_t row_size(uint32_t key_size)
{
	return roundup((uint32_t)sizeof(struct row) + key_size, ROW_ALIGNMENT);
}

static struct row *row_of(const struct newest *newest, uint32_t slot)
{
	return (struct row *)(newest->rows + (size_t)((slot & SLOT_ROW) - 1) * ROW_ALIGNMENT);
}

static bool has_key(const struct row *row, struct service_bytes key)
{
	return row->key_size == key.size && memcmp(row + 1, key.data, key.size) == 0;
}

/* Returns the key's slot in the hash table, or the free slot that it would get. */
static uint32_t *find_slot(const struct newest *newest, struct service_bytes key, uint32_t hash)
{
	for (uint32_t at = hash;; at++) {
		uint32_t *const slot = &newest->slots[at & (newest->slot_count - 1)];
		if (*slot == 0 || ((*slot ^ hash) <= SLOT_ROW && has_key(row_of(newest, *slot), key)))
			return slot;
	}
}

/* Whether a new key fits. After one has not, even shorter keys are refused, so a caller may skip records from there. */
static bool has_room(const struct newest *newest, struct service_bytes key)
{
	return newest->end == UINT64_MAX && newest->key_count < newest->slot_count / 2 &&
	       row_size(key.size) <= newest->rows_capacity - newest->rows_size;
}

/* Stores a new key, and returns the value for its slot in the hash table. */
static uint32_t add_row(struct newest *newest, struct service_bytes key, uint32_t hash)
{
	const uint32_t slot = (hash & ~SLOT_ROW) | (newest->rows_size / ROW_ALIGNMENT + 1);
	struct row *const row = row_of(newest, slot);
	*row = (struct row){.key_size = key.size & (KEY_SIZE_END - 1)};
	memcpy(row + 1, key.data, key.size);
	newest->rows_size += row_size(key.size);
	newest->key_count++;
	return slot;
}

/* ---- Rounds ---- */

int newest_init(struct newest *newest, uint64_t count, uint64_t random)
{
	*newest = (struct newest){.seed = (uint32_t)(random % (1U << 30)) + 1,
	                          .slot_count = 2,
	                          .end = UINT64_MAX,
	                          .marks_size = (size_t)MIN(count, NEWEST_MARKS_MAX - 1) / MARKS_PER_BYTE + 1};
	const size_t share_size = ceiling_part(NEWEST_ROWS_SIZE_MAX, CEILING_CACHE_PARTS);
	const size_t rows_size_max = MAX(share_size, row_size(KEY_SIZE_END));
	const size_t keys_max = MIN(NEWEST_KEYS_MAX, rows_size_max / row_size(2 * sizeof(uint64_t)));
	while (newest->slot_count / 2 < MIN(count, keys_max))
		newest->slot_count *= 2;
	const uint64_t rows_size = (uint64_t)newest->slot_count / 2 * row_size(KEY_SIZE_END);
	/* Nothing grows later, which would hold up the loop. Pages take memory only once they are used. */
	newest->slots = calloc(newest->slot_count, sizeof *newest->slots);
	newest->rows_capacity = (uint32_t)MIN(rows_size, rows_size_max);
	newest->rows = malloc(newest->rows_capacity);
	newest->marks = calloc(newest->marks_size, 1);
	return newest->slots != NULL && newest->rows != NULL && newest->marks != NULL ? 0 : -ENOMEM;
}

void newest_finish(struct newest *newest)
{
	free(newest->slots);
	free(newest->rows);
	free(newest->marks);
	*newest = (struct newest){0};
}

bool newest_note(struct newest *newest, uint64_t number, struct service_bytes key)
{
	assert(key.data != NULL && key.size < KEY_SIZE_END);
	if (mark_of(newest, number) != 0)
		return false;
	const uint32_t hash = hash_of(newest->seed, key);
	uint32_t *const slot = find_slot(newest, key, hash);
	const bool replaces = *slot != 0;
	if (replaces) {
		add_mark(newest, row_of(newest, *slot)->number, MARK_REPLACED);
	} else if (has_room(newest, key)) {
		*slot = add_row(newest, key, hash);
	} else {
		newest->end = MIN(newest->end, number);
		return false;
	}
	row_of(newest, *slot)->number = number & UINT64_MAX / KEY_SIZE_END;
	add_mark(newest, number, MARK_NOTED);
	return replaces;
}

bool newest_has(const struct newest *newest, struct service_bytes key)
{
	return *find_slot(newest, key, hash_of(newest->seed, key)) != 0;
}

bool newest_is_replaced(const struct newest *newest, uint64_t number, struct service_bytes key)
{
	assert(number >= newest->first_marked && number < newest->end);
	const unsigned mark = mark_of(newest, number);
	if (mark != 0)
		return mark & MARK_REPLACED;
	const uint32_t slot = *find_slot(newest, key, hash_of(newest->seed, key));
	return slot != 0 && row_of(newest, slot)->number > number;
}

void newest_next_round(struct newest *newest)
{
	assert(newest->end != UINT64_MAX);
	const size_t passed = (size_t)MIN((newest->end - newest->first_marked) / MARKS_PER_BYTE, newest->marks_size);
	memmove(newest->marks, newest->marks + passed, newest->marks_size - passed);
	memset(newest->marks + newest->marks_size - passed, 0, passed);
	memset(newest->slots, 0, newest->slot_count * sizeof *newest->slots);
	newest->first_marked = newest->end - newest->end % MARKS_PER_BYTE;
	newest->rows_size = newest->key_count = 0;
	newest->end = UINT64_MAX;
}
