/* Any bytes as a spool's state file, as the text of its links, and as a name in its folder: what is accepted is written
 * again as it was read. */
#include "fs/spool/private.h"

#include <assert.h>

#define CHECKSUM_PLACE 8U
#define CHECKED_PLACE 12U

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The checksum is made right, so that the fuzzer gets past it. */
static void try_state(char *bytes, size_t size)
{
	struct progress progress;
	struct buffer pieces = {0};
	struct buffer rows = {0};
	struct buffer again = {0};
	if (size >= CHECKED_PLACE) {
		const uint32_t checksum = progress_checksum(bytes + CHECKED_PLACE, size - CHECKED_PLACE);
		memcpy(bytes + CHECKSUM_PLACE, &checksum, sizeof checksum);
	}
	if (progress_decode(bytes, size, &progress, &pieces, &rows) == 0) {
		const int rc = progress_encode(&progress, &pieces, &rows, &again);
		assert(rc == 0 && again.size <= size && memcmp(again.data, bytes, again.size) == 0);
		assert(strlen(progress.loss.name) <= SPOOL_NAME_MAX &&
		       strlen(progress.batch.host) < sizeof progress.batch.host);
	}
	buffer_finish(&pieces);
	buffer_finish(&rows);
	buffer_finish(&again);
}

static void try_text(const char *text)
{
	struct about about;
	struct about again;
	struct spool_name name;
	struct directory_queue queue;
	char printed[DIRECTORY_TEXT_SIZE];
	if (known_parse(text, &about)) {
		known_print(&about, printed);
		const bool is_valid = known_parse(printed, &again);
		assert(is_valid && strcmp(again.name, about.name) == 0 && again.user_count == about.user_count);
	}
	assert(!names_parse(text, &name) || name.mode <= 0777);
	assert(!directory_parse_queue(&queue, "folder", text) || strcmp(queue.path + strlen("folder/"), text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *const copy = calloc(1, size + 1);
	assert(copy != NULL);
	if (size > 0)
		memcpy(copy, data, size);
	try_text(copy);
	try_state(copy, size);
	free(copy);
	return 0;
}
