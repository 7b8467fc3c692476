/* Any bytes as a note about a roster, and as a roster before it is compressed. A group that is accepted can be stored
 * again, and gives the same bytes from then on. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "cluster/machine/rosters.h"
#include "net/kafka/groups/group.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void take_note(const uint8_t *data, size_t size)
{
	struct rosters rosters = {0};
	struct log_frame *frame;
	assert(log_frame_create(&frame) == 0);
	if (log_frame_add(frame, data, size) == 0) {
		log_frame_close(frame, &(struct log_tail){.entry = 100, .term = 1},
		                &(struct log_header){.term = 1, .type = LOG_BARRIER});
		rosters_take(&rosters, frame);
		rosters_take(&rosters, frame);
		assert(rosters.count <= 1 && rosters.size <= size);
	}
	log_frame_unref(frame);
	rosters_finish(&rosters);
}

/* Frees the roster. Gives that of the group which it makes, or none. */
static struct service_bytes pass_on(struct service_bytes roster)
{
	static struct group_table table;
	struct service_bytes next = {0};
	group_table_init(&table);
	if (group_decode(&table, "g", roster, 1) == 0)
		assert(group_encode(group_find(&table, "g"), &next) == 0);
	group_clear(&table);
	assert(table.members.total == 0 && table.data.total == 0);
	free((void *)roster.data);
	return next;
}

static int look_at(void *arg, const struct service_consumer *member)
{
	volatile size_t sum = strlen(member->id) + (member->topic != NULL ? strlen(member->topic) : 0);
	for (uint32_t i = 0; i < member->partition_count; i++)
		sum += (size_t)member->partitions[i];
	(void)sum;
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	take_note(data, size);
	void *packed = malloc(ZSTD_compressBound(size));
	assert(packed != NULL);
	const size_t packed_size = ZSTD_compress(packed, ZSTD_compressBound(size), data, size, 1);
	group_read(&(struct service_roster){"g", packed, (uint32_t)packed_size}, look_at, NULL);
	const struct service_bytes first = pass_on((struct service_bytes){packed, (uint32_t)packed_size});
	if (first.size == 0)
		return 0;
	void *copy = malloc(first.size);
	assert(copy != NULL);
	const struct service_bytes second = pass_on(
		(struct service_bytes){memcpy(copy, first.data, first.size), first.size});
	assert(second.size == first.size && memcmp(first.data, second.data, first.size) == 0);
	free((void *)first.data);
	free((void *)second.data);
	return 0;
}
