/* Any bytes as a pack, from another member and on the disk: one that passes the check can be read, and any can be
 * trimmed away.
 *
 * The input: a byte of flags (1: the checksums are made right), and the pack. */
#include <assert.h>

#include "tests/fuzz/seal.h"
#include "tests/fuzz/viewed.h"
#include "tests/log/fixture/many.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_and_trim(struct log *log, bool valid)
{
	struct log_archive_stat stat;
	struct log_span span, *sparse;
	for (unsigned i = 0; log_archive_first(log, 0, &span); i++) {
		const bool first = viewed_read(log, span.log, span.offset, span.position);
		const bool last = viewed_read(log, span.log, span.next_offset - 1, span.next_position - 1);
		assert(!valid || (first && last));
		log_archive_trim(log, span.log, i % 4 < 3 ? span.offset + 1 : UINT64_MAX, span.position + 1);
		const int count = log_archive_sparse(log, 64, &sparse);
		assert(count >= 0);
		free(sparse);
	}
	log_archive_stat(log, &stat);
	assert(stat.alive_bytes == 0 && (!valid || stat.unreadable == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size < 2)
		return 0;
	struct many *many = many_create(1, "");
	unsigned char *bytes = malloc(size - 1);
	assert(bytes != NULL);
	memcpy(bytes, data + 1, size - 1);
	if (data[0] & 1)
		seal_pack(bytes, size - 1);
	const int checked = log_pack_check(bytes, size - 1);
	assert(checked == 0 || checked == -EBADMSG || checked == -EPROTONOSUPPORT);
	memory_disk_put(many->memory, MANY_PACK, bytes, size - 1);
	free(bytes);
	const int rc = many_step(many, 'o');
	assert(rc == 0 || (rc == -EPROTONOSUPPORT && checked != 0));
	if (rc == 0)
		read_and_trim(many->log, checked == 0);
	many_destroy(many);
	return 0;
}
