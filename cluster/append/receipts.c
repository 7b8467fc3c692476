#include "cluster/append/receipts.h"

#include "base/hash/hash.h"
#include "base/pool/ceiling.h"
#include "cluster/mutant.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#ifndef CLOG_SIMULATED
#define CHUNK_BITS 14U
#define BUCKET_BITS 21U
#else /* A simulation has few receipts, which should still share buckets and fill chunks. */
#define CHUNK_BITS 10U
#define BUCKET_BITS 6U
#endif
#define CHUNK_COUNT (1U << CHUNK_BITS) /* receipts in a chunk */
#define HELD_MAX (2 * (uint64_t)RECEIPTS_CAPACITY)
#define CHUNKS (HELD_MAX / CHUNK_COUNT + 1)
#define SHARES 8192U /* principals whose hashes are equal modulo this have one share */
#define OWNERS_RESERVE 32768U
#define ROW_SIZE (RECEIPT_SIZE + sizeof(uint32_t)) /* bytes of memory for a receipt */
#define PAGE_BYTES 4096U                           /* of the buckets, that a receipt may bring into memory */

/* ---- Receipts ---- */

static void hash_number(crypto_generichash_state *state, uint32_t number)
{
	number = htole32(number);
	crypto_generichash_update(state, (const unsigned char *)&number, sizeof number);
}

/* The size goes first, so that no two sequences of fields give the same bytes. */
static void hash_field(crypto_generichash_state *state, const void *data, uint32_t size)
{
	hash_number(state, size);
	if (size > 0)
		crypto_generichash_update(state, data, size);
}

static void hash_records(crypto_generichash_state *state, const struct service_batch *records)
{
	size_t position = 0, attributes_position = 0;
	for (uint32_t i = 0; i < records->count; i++) {
		const uint32_t size = records->sizes[i];
		const uint32_t attributes_size = records->attribute_sizes != NULL ? records->attribute_sizes[i] : 0;
		hash_field(state, size > 0 ? (const char *)records->data + position : NULL, size);
		hash_field(state, attributes_size > 0 ? (const char *)records->attributes + attributes_position : NULL,
		           attributes_size);
		position += size;
		attributes_position += attributes_size;
	}
}

/* The key is fixed, since all members must agree. Choosing a name for its hash gains only another's share. */
uint32_t receipt_principal(const char *name, bool is_owner)
{
	static const unsigned char key[crypto_shorthash_KEYBYTES];
	uint64_t hash;
	crypto_shorthash((unsigned char *)&hash, (const unsigned char *)name, strlen(name), key);
	return (uint32_t)le64toh(hash) << 1 | is_owner;
}

uint64_t receipt_user(uint32_t principal)
{
	return principal % SHARES + 1;
}

struct receipt receipt_make(const struct service_append *append, const struct service_batch *records)
{
	const struct service_id *id = append->id;
	crypto_generichash_state state;
	uint64_t digest[2];
	crypto_generichash_init(&state, NULL, 0, sizeof digest);
	hash_number(&state, MUTANT(ID_IGNORES_LOG) ? 0 : append->log);
	hash_field(&state, id->principal, MUTANT(ID_IGNORES_PRINCIPAL) ? 0 : (uint32_t)strlen(id->principal));
	hash_field(&state, id->scope.data, id->scope.size);
	hash_field(&state, id->text.data, id->text.size);
	if (!MUTANT(ID_IGNORES_CONTENT))
		hash_records(&state, records);
	crypto_generichash_final(&state, (unsigned char *)digest, sizeof digest);
	return (struct receipt){.digest = {le64toh(digest[0]), le64toh(digest[1])},
	                        .caller = id->caller,
	                        .principal = receipt_principal(id->principal, append->user->owner)};
}

/* Converts between host byte order and little-endian, in either direction. */
static struct receipt swap(struct receipt receipt)
{
	static_assert(sizeof receipt == RECEIPT_SIZE, "no gaps");
	return (struct receipt){{htole64(receipt.digest[0]), htole64(receipt.digest[1])},
	                        htole64(receipt.offset),
	                        htole32(receipt.caller),
	                        htole32(receipt.principal)};
}

void receipt_encode(const struct receipt *receipt, void *to)
{
	const struct receipt encoded = swap(*receipt);
	memcpy(to, &encoded, sizeof encoded);
}

struct receipt receipt_decode(const void *from)
{
	struct receipt encoded;
	memcpy(&encoded, from, sizeof encoded);
	return swap(encoded);
}

/* ---- The table ---- */

struct chunk {
	struct receipt receipts[CHUNK_COUNT];
	uint32_t links[CHUNK_COUNT]; /* how far back the previous receipt of the bucket is; 0: there is none */
};

struct receipts_index {
	uint64_t multiplier;          /* odd and secret, so that nobody can choose ids that share a bucket */
	struct chunk *chunks[CHUNKS]; /* a ring */
	struct pool_charge shares[SHARES];
	/* The low 32 bits of the number of each bucket's newest receipt. An empty bucket may happen to name a receipt
	 * of another bucket, which only makes a search longer. */
	uint32_t buckets[1U << BUCKET_BITS];
};

static struct chunk **chunk_of(const struct receipts *table, uint64_t number)
{
	return &table->index->chunks[number / CHUNK_COUNT % CHUNKS];
}

static struct receipt *receipt_at(const struct receipts *table, uint64_t number)
{
	return &(*chunk_of(table, number))->receipts[number % CHUNK_COUNT];
}

static uint32_t *link_at(const struct receipts *table, uint64_t number)
{
	return &(*chunk_of(table, number))->links[number % CHUNK_COUNT];
}

static uint32_t *bucket_of(const struct receipts *table, const struct receipt *receipt)
{
	return &table->index->buckets[receipt->digest[0] * table->index->multiplier >> (64 - BUCKET_BITS)];
}

/* How far a bucket's newest receipt is from the table's end; 0 if the bucket is empty. */
static uint32_t distance_of(const struct receipts *table, const uint32_t *bucket)
{
	const uint32_t distance = (uint32_t)table->end - *bucket;
	return distance <= table->end - table->first ? distance : 0;
}

static struct pool_user user_of(const struct receipt *receipt)
{
	return (struct pool_user){.id = receipt_user(receipt->principal), .owner = receipt->principal & 1};
}

static void count(struct receipts *table, const struct receipt *receipt, bool adds)
{
	struct pool_charge *share = &table->index->shares[receipt->principal % SHARES];
	const struct pool_user user = user_of(receipt);
	pool_force(&table->pool, &user, share, adds ? share->size + 1 : share->size - 1);
}

/* With the reserves. */
static size_t capacity_now(void)
{
	const size_t size = ceiling_table_size() - MIN(ceiling_table_size() / 2, sizeof(struct receipts_index));
	return MIN(size / ROW_SIZE, (size_t)RECEIPTS_CAPACITY);
}

static struct pool_rule make_rule(void)
{
	const size_t limit = (size_t)((uint64_t)capacity_now() * SERVICE_IDS_MAX / RECEIPTS_CAPACITY);
	const size_t owners = capacity_now() / (RECEIPTS_CAPACITY / OWNERS_RESERVE);
	const char *const text = limit == SERVICE_IDS_MAX ? refusal_of(-ETOOMANYREFS)->sentence
	                                                  : "too many append ids in the window for the leader's memory";
	return (struct pool_rule){"ids", text, -ETOOMANYREFS, limit, capacity_now() - limit - owners, owners};
}

void receipts_reset(struct receipts *table, uint64_t first)
{
	for (size_t i = 0; table->index != NULL && i < CHUNKS; i++)
		free(table->index->chunks[i]);
	pool_finish(&table->pool);
	free(table->index);
	*table = (struct receipts){.first = first, .end = first, .pool.rule = make_rule()};
}

const struct receipt *receipts_find(const struct receipts *table, const struct receipt *receipt)
{
	uint64_t number = table->end;
	uint32_t distance = table->index != NULL ? distance_of(table, bucket_of(table, receipt)) : 0;
	while (distance != 0 && distance <= number - table->first) {
		number -= distance;
		const struct receipt *found = receipt_at(table, number);
		if (found->digest[0] == receipt->digest[0] && found->digest[1] == receipt->digest[1])
			return found;
		distance = *link_at(table, number);
	}
	return NULL;
}

void receipts_follow_ceiling(struct receipts *table)
{
	if (table->memory_limit != ceiling_limit())
		table->pool.rule = make_rule();
	table->memory_limit = ceiling_limit();
}

int receipts_admit(const struct receipts *table, const struct receipt *receipt)
{
	const struct pool_user user = user_of(receipt);
	return pool_allows(&table->pool, &user, 1) ? 0 : table->pool.rule.error;
}

bool receipts_fit(const struct receipts *table, uint64_t more)
{
	const size_t index_size = table->index == NULL ? MIN(more * PAGE_BYTES, sizeof *table->index) : 0;
	return ceiling_limit() == 0 ||
	       ((capacity_now() == RECEIPTS_CAPACITY || table->end - table->first + more <= capacity_now()) &&
	        more * ROW_SIZE + index_size <= ceiling_left());
}

int receipts_add(struct receipts *table, const struct receipt *receipt)
{
	if (table->end - table->first == HELD_MAX)
		return -ETOOMANYREFS;
	if (table->index == NULL) {
		table->index = calloc(1, sizeof *table->index);
		if (table->index == NULL)
			return -ENOMEM;
		table->index->multiplier = hash_name(0, NULL, 0) | 1;
	}
	struct chunk **chunk = chunk_of(table, table->end);
	if (*chunk == NULL)
		*chunk = malloc(sizeof **chunk);
	if (*chunk == NULL)
		return -ENOMEM;
	uint32_t *bucket = bucket_of(table, receipt);
	*receipt_at(table, table->end) = *receipt;
	*link_at(table, table->end) = distance_of(table, bucket);
	*bucket = (uint32_t)table->end++;
	count(table, receipt, true);
	return 0;
}

void receipts_cut(struct receipts *table, uint64_t end)
{
	assert(end >= table->first);
	while (table->end > end) {
		const struct receipt *receipt = receipt_at(table, --table->end);
		const uint32_t distance = *link_at(table, table->end);
		*bucket_of(table, receipt) = (uint32_t)(distance != 0 ? table->end - distance : table->first - 1);
		count(table, receipt, false);
	}
}

void receipts_drop(struct receipts *table, uint64_t first)
{
	assert(first <= table->end);
	for (; table->first < first; table->first++) {
		count(table, receipt_at(table, table->first), false);
		if (table->first % CHUNK_COUNT != CHUNK_COUNT - 1)
			continue;
		free(*chunk_of(table, table->first));
		*chunk_of(table, table->first) = NULL;
	}
}
