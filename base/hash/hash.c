#include "base/hash/hash.h"

#include <endian.h>
#include <errno.h>
#include <pthread.h>
#include <sodium/crypto_shorthash_siphash24.h>
#include <stdlib.h>
#include <sys/random.h>

static uint64_t key[2];
static pthread_once_t key_drawn = PTHREAD_ONCE_INIT;

/* getrandom is interrupted only while the kernel still gathers entropy at boot, and never returns fewer bytes. */
static void draw_key(void)
{
	while (getrandom(key, sizeof key, 0) < 0)
		if (errno != EINTR)
			abort();
}

/* libsodium's SipHash has no state and only one implementation, so it needs no sodium_init. */
uint64_t hash_name(uint64_t scope, const void *name, size_t size)
{
	pthread_once(&key_drawn, draw_key);
	const uint64_t scoped_key[2] = {htole64(key[0] ^ scope), htole64(key[1])};
	uint64_t hash;
	crypto_shorthash_siphash24((unsigned char *)&hash, name, size, (const unsigned char *)scoped_key);
	return le64toh(hash);
}

void hash_set_key(uint64_t low, uint64_t high)
{
	pthread_once(&key_drawn, draw_key);
	key[0] = low;
	key[1] = high;
}
