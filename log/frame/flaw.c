#include "log/frame/flaw.h"

#include "log/crc.h"
#include "log/frame/notes.h"

#include <limits.h>
#include <sys/param.h>

#define FIELD_SIZE_MAX 8U /* bytes of a span in which every bit is tried */

/* ---- Where ---- */

static bool find_in_rows(const unsigned char *bytes, const struct frame_header *header, struct flaw *flaw)
{
	*flaw = (struct flaw){{FRAME_HEADER_SIZE, frame_items(header)},
	                      {frame_runs(header), frame_notes(header)},
	                      frame_rows_checksum(bytes, header) ^ header->sessions_checksum};
	return flaw->syndrome != 0;
}

static bool find_in_items(const unsigned char *bytes, const struct frame_header *header, struct flaw *flaw)
{
	const uint32_t end = frame_runs(header);
	uint32_t at = frame_items(header);
	for (uint32_t i = 0; i < header->shown.count && at + ITEM_HEADER_SIZE <= end; i++) {
		const uint32_t data = at + ITEM_HEADER_SIZE, size = MIN(take_u32(bytes + at), end - data);
		*flaw = (struct flaw){{at, data},
		                      {data, data + size},
		                      crc32c(bytes + data, size) ^
		                              frame_item_crc(bytes + at, frame_item_offset(header, i))};
		if (flaw->syndrome != 0 || size != take_u32(bytes + at))
			return true;
		at = data + size;
	}
	return false;
}

static bool find_in_notes(const unsigned char *bytes, const struct frame_header *header, struct flaw *flaw)
{
	const uint32_t table = frame_notes(header), size = header->attributes_size;
	uint32_t begin = (uint32_t)notes_table_size(header->shown.count);
	for (uint32_t group = 0; size > 0 && group * NOTES_GROUP < header->shown.count; group++) {
		const uint32_t row = table + group * NOTES_ROW_SIZE, end = MAX(begin, MIN(take_u32(bytes + row), size));
		const uint32_t checksum = notes_checksum(header, group, bytes + table + begin, end - begin);
		*flaw = (struct flaw){{row, row + NOTES_ROW_SIZE},
		                      {table + begin, table + end},
		                      checksum ^ take_u32(bytes + row + 4)};
		if (flaw->syndrome != 0 || end != take_u32(bytes + row))
			return true;
		begin = end;
	}
	return false;
}

static bool find_in_padding(const unsigned char *bytes, const struct frame_header *header, struct flaw *flaw)
{
	*flaw = (struct flaw){.first = {frame_notes(header) + header->attributes_size, header->shown.size}};
	return !are_zeros(bytes + flaw->first.begin, flaw->first.end - flaw->first.begin);
}

void flaw_find(const unsigned char *bytes, const struct frame_header *header, struct flaw *flaw)
{
	if (!find_in_rows(bytes, header, flaw) && !find_in_items(bytes, header, flaw) &&
	    !find_in_notes(bytes, header, flaw) && !find_in_padding(bytes, header, flaw))
		*flaw = (struct flaw){.second = {FRAME_HEADER_SIZE, header->shown.size}};
}

/* ---- One bit ---- */

static void flip(unsigned char *bytes, uint32_t bit)
{
	bytes[bit / CHAR_BIT] ^= 1U << bit % CHAR_BIT;
}

static bool is_valid_with(unsigned char *bytes, const struct frame_header *header, uint32_t bit, uint32_t *place)
{
	flip(bytes, bit);
	const bool valid = frame_check_body(bytes, header) == 0;
	flip(bytes, bit);
	*place = bit / CHAR_BIT;
	return valid;
}

bool flaw_is_one_bit(unsigned char *bytes, const struct frame_header *header, const struct flaw *flaw, uint32_t *place)
{
	const uint32_t first = (flaw->first.end - flaw->first.begin) * CHAR_BIT;
	const uint32_t second = (flaw->second.end - flaw->second.begin) * CHAR_BIT;
	/* A size or a checksum is not covered by the checksum. */
	for (uint32_t i = 0; first <= FIELD_SIZE_MAX * CHAR_BIT && i < first; i++)
		if (is_valid_with(bytes, header, flaw->first.begin * CHAR_BIT + i, place))
			return true;
	const uint32_t back = crc32c_find_bit(flaw->syndrome, first + second);
	const uint32_t bit = back <= second ? flaw->second.end * CHAR_BIT - back
	                                    : flaw->first.end * CHAR_BIT - (back - second);
	return back != 0 && is_valid_with(bytes, header, bit, place);
}

bool flaw_is_one_bit_of_header(unsigned char *bytes, const struct log_tail *tail, uint32_t *place)
{
	bool valid = false;
	for (uint32_t bit = 0; !valid && bit < FRAME_HEADER_SIZE * CHAR_BIT; bit++) {
		struct frame_header header;
		flip(bytes, bit);
		valid = frame_decode_header(bytes, &header) == 0 && frame_follows(&header, tail);
		flip(bytes, bit);
		*place = bit / CHAR_BIT;
	}
	return valid;
}
