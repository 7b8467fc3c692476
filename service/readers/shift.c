#include "service/readers/shift.h"

static bool is_outside(const struct service_shift *shift, uint64_t position)
{
	return position < shift->begin || position > shift->end;
}

uint64_t service_shift_map(struct service_shift *shift, uint64_t position)
{
	if (is_outside(shift, position))
		shift->size = shift->begin = shift->end = 0;
	return position - shift->size;
}

bool service_shift_hides_input(const struct service_shift *shift, uint64_t input_size)
{
	return shift->size > 0 && shift->end - shift->size < input_size;
}

uint64_t service_shift_read(struct service_shift *shift, uint64_t position, uint64_t input_size)
{
	/* A shell seeks back only within its last read. A position before that may count from the input's start. */
	shift->doubted |= shift->size > 0 && position > shift->begin && position < shift->last && position < shift->end;
	/* The read that ended the shift was a pread(2), if the handler jumps back to where it was before. */
	if (shift->left_at != 0 && position == shift->left_at) {
		shift->doubted |= position != shift->end;
		shift->left_at = 0;
	}
	if (is_outside(shift, position) && service_shift_hides_input(shift, input_size))
		shift->left_at = shift->end;
	shift->last = position;
	return service_shift_map(shift, position);
}

void service_shift_add(struct service_shift *shift, uint64_t position, uint64_t size)
{
	shift->size += size;
	shift->begin = shift->end = position + shift->size;
	shift->left_at = 0;
}
