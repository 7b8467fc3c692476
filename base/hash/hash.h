/* hash: a keyed hash for tables of names that users choose.
 *
 * It is SipHash-2-4 with a random key for each process, so nobody can pick names that fall into one bucket. The values
 * therefore differ between processes, also across a hand-over: never save, send or show one, and never let the order
 * of a table's buckets decide anything. */
#ifndef CLOG_BASE_HASH_HASH_H
#define CLOG_BASE_HASH_HASH_H

#include <stddef.h>
#include <stdint.h>

/* Hashes a name within a scope, such as a log's id or a node's number. All 64 bits are equally good. `name` may be
 * NULL if `size` is 0. Safe on any thread. */
uint64_t hash_name(uint64_t scope, const void *name, size_t size);

/* Replaces the random key, so that a test or the simulator can repeat a run. Call it before any table is filled, and
 * while no other thread hashes. */
void hash_set_key(uint64_t low, uint64_t high);

#endif
