/* Bytes are copied and their CRC32C is made in one pass, 64 bytes at a time, by processors that have the instructions:
 * the way of Intel's "Fast CRC Computation for Generic Polynomials Using PCLMULQDQ Instruction". For records of some
 * hundred bytes that is twice as fast as a copy after crc32c, whose steps wait for each other. */
#ifndef CLOG_LOG_CRC_WIDE_H
#define CLOG_LOG_CRC_WIDE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#if defined(__x86_64__)
#include <immintrin.h>

#define CRC_SHORT __attribute__((target("sse4.2")))
#define CRC_WIDE __attribute__((target("sse4.2,avx2,pclmul,vpclmulqdq")))

/* Goes on with a checksum, without the inversions at its ends, by the processor's own instruction. */
CRC_SHORT static inline uint32_t crc_short(uint32_t crc, const unsigned char *at, size_t size)
{
	uint64_t wide = crc;
	for (; size >= 8; at += 8, size -= 8) {
		uint64_t word;
		memcpy(&word, at, sizeof word);
		wide = _mm_crc32_u64(wide, word);
	}
	crc = (uint32_t)wide;
	if (size >= 4) {
		uint32_t word;
		memcpy(&word, at, sizeof word);
		crc = _mm_crc32_u32(crc, word);
		at += 4, size -= 4;
	}
	for (; size > 0; at++, size--)
		crc = _mm_crc32_u8(crc, *at);
	return crc;
}

/* Whether the processor can. */
static inline bool crc_wide_usable(void)
{
	return __builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("avx2") &&
	       __builtin_cpu_supports("vpclmulqdq");
}

CRC_WIDE static inline __m256i crc_wide_load(const unsigned char *from)
{
	return _mm256_loadu_si256((const __m256i *)(const void *)from);
}

CRC_WIDE static inline void crc_wide_store(unsigned char *to, __m256i bytes)
{
	_mm256_storeu_si256((__m256i *)(void *)to, bytes);
}

/* Multiplies each 16 bytes, as a polynomial, by that which moves it on by a distance. */
CRC_WIDE static inline __m256i crc_wide_move(__m256i value, __m256i by)
{
	return _mm256_xor_si256(_mm256_clmulepi64_epi128(value, by, 0x00), _mm256_clmulepi64_epi128(value, by, 0x11));
}

/* The checksum of a block, given in halves, that stands for all bytes up to its end. */
CRC_WIDE static inline uint32_t crc_wide_reduce(__m256i low, __m256i high)
{
	/* What moves each 16 bytes onto the last ones: x^(8n+63) and x^(8n-1) modulo the polynomial, bits reversed, for n
	 * of 48 and 32, and of 16 bytes. */
	const __m256i by_low = _mm256_set_epi64x((int64_t)0xa2158b3400000000, 0x33ccbbbc00000000, 0x6051243f00000000,
	                                         (int64_t)0xa46ef4aa00000000);
	const __m256i by_high = _mm256_set_epi64x(0, 0, 0x3171d43000000000, 0x3743f7bd00000000);
	__m256i moved = _mm256_xor_si256(crc_wide_move(low, by_low), crc_wide_move(high, by_high));
	__m128i last = _mm_xor_si128(_mm256_castsi256_si128(moved), _mm256_extracti128_si256(moved, 1));
	last = _mm_xor_si128(last, _mm256_extracti128_si256(high, 1));
	uint64_t crc = _mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(last));
	return (uint32_t)_mm_crc32_u64(crc, (uint64_t)_mm_extract_epi64(last, 1));
}

/* Copies size bytes and gives their checksum. Touches nothing else. What is not a multiple of a
 * block comes first: its checksum is added to the first four bytes after it. */
CRC_WIDE static inline uint32_t crc_wide_copy(unsigned char *to, const unsigned char *from, size_t size)
{
	const __m256i by = _mm256_set_epi64x(0x75bba45b00000000, 0x1c19243b00000000, 0x75bba45b00000000,
	                                     0x1c19243b00000000); /* n is 64 */
	if (size < 64) {
		memcpy(to, from, size);
		return ~crc_short(UINT32_MAX, from, size);
	}
	size_t at = size % 64;
	uint32_t crc = crc_short(UINT32_MAX, from, at);
	/* The copies may go into each other. */
	crc_wide_store(to, crc_wide_load(from));
	crc_wide_store(to + 32, crc_wide_load(from + 32));
	__m256i low = crc_wide_load(from + at), high = crc_wide_load(from + at + 32);
	crc_wide_store(to + at, low);
	crc_wide_store(to + at + 32, high);
	low = _mm256_xor_si256(low, _mm256_zextsi128_si256(_mm_cvtsi32_si128((int)crc)));
	for (at += 64; at < size; at += 64) {
		__m256i next_low = crc_wide_load(from + at), next_high = crc_wide_load(from + at + 32);
		crc_wide_store(to + at, next_low);
		crc_wide_store(to + at + 32, next_high);
		low = _mm256_xor_si256(crc_wide_move(low, by), next_low);
		high = _mm256_xor_si256(crc_wide_move(high, by), next_high);
	}
	return ~crc_wide_reduce(low, high);
}
#else
#define CRC_WIDE

static inline bool crc_wide_usable(void)
{
	return false;
}

static inline uint32_t crc_wide_copy(unsigned char *to, const unsigned char *from, size_t size)
{
	return 0;
}
#endif

#endif
