/* CRC32C (Castagnoli), as in RFC 3720, appendix B.4. */
#ifndef CLOG_LOG_CRC_H
#define CLOG_LOG_CRC_H

#include <stddef.h>
#include <stdint.h>

/* The checksum of some bytes. */
uint32_t crc32c(const void *data, size_t size);

/* Continues a checksum: crc32c_more(crc32c(a), b) is that of a and b joined. */
uint32_t crc32c_more(uint32_t crc, const void *data, size_t size);

/* Finds the one flipped bit that changes a checksum by `syndrome` (the right one XOR the wrong one). Counts from the
 * end: 1 is the highest bit of the last byte. Returns 0 if no bit among the last `bits` fits. */
uint32_t crc32c_find_bit(uint32_t syndrome, uint32_t bits);

#endif
