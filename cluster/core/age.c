#include "cluster/core/age.h"

#include <string.h>

/* Frees a slot by dropping the least useful sample: the one whose neighbours are closest in time, for their age. */
static void thin(struct age *age, uint64_t now_ms)
{
	const struct age_mark *marks = age->marks;
	size_t least = 1;
	double least_gap = 0;
	for (size_t i = 1; i + 1 < age->count; i++) {
		double gap = (double)(marks[i + 1].at_ms - marks[i - 1].at_ms) /
		             (double)(now_ms - marks[i - 1].at_ms + 1);
		if (i == 1 || gap < least_gap) {
			least = i;
			least_gap = gap;
		}
	}
	age->count--;
	memmove(&age->marks[least], &age->marks[least + 1], (age->count - least) * sizeof *marks);
}

void age_note(struct age *age, uint64_t next_offset, uint64_t now_ms)
{
	/* If the log has not grown, the earlier sample already gives a better bound on the age. */
	if (next_offset == 0 || (age->count > 0 && age->marks[age->count - 1].next_offset >= next_offset))
		return;
	if (age->count == AGE_MARKS)
		thin(age, now_ms);
	age->marks[age->count++] = (struct age_mark){.next_offset = next_offset, .at_ms = now_ms};
}

uint64_t age_older(const struct age *age, uint64_t limit_ms, uint64_t now_ms)
{
	size_t i = age->count;
	while (i > 0 && now_ms - age->marks[i - 1].at_ms <= limit_ms)
		i--;
	return i == 0 ? 0 : age->marks[i - 1].next_offset;
}
